# Delays, jitter and modes that contradict themselves.
case: delays and a backoff
base: pipeline
manifest: {spec: {retry: {delays: [5s], backoff: {initial: 5s, factor: 4, steps: 4}}}}
refused:
  - 'spec.retry: delays and backoff are mutually exclusive: keep one'
---
case: no delay at all
base: pipeline
manifest: {spec: {retry: {delays: []}}}
refused:
  - 'spec.retry: delays is empty: list at least one, or choose mode None, or Application if the client never retries'
---
case: a delay of zero
base: pipeline
manifest: {spec: {retry: {delays: [0s]}}}
refused:
  - 'spec.retry.delays[0]: a duration of zero has no meaning here: write 1ms or more'
---
case: a delay that adds up to zero
base: pipeline
manifest: {spec: {retry: {delays: [0h0m0ms]}}}
refused:
  - 'spec.retry.delays[0]: a duration of zero has no meaning here: write 1ms or more'
---
case: a delay in microseconds
base: pipeline
manifest: {spec: {retry: {delays: [500us]}}}
refused:
  - 'spec.retry.delays[0]: a duration of zero has no meaning here: write 1ms or more'
  - 'spec.retry.delays[0]: spec.retry.delays[0] in body should match ''^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$'''
---
case: a delay with a fraction
base: pipeline
manifest: {spec: {retry: {delays: [1.5s]}}}
refused:
  - 'spec.retry.delays[0]: spec.retry.delays[0] in body should match ''^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$'''
---
case: a negative delay
base: pipeline
manifest: {spec: {retry: {delays: [-5s]}}}
refused:
  - 'spec.retry.delays[0]: a duration of zero has no meaning here: write 1ms or more'
  - 'spec.retry.delays[0]: spec.retry.delays[0] in body should match ''^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$'''
---
case: a delay with its units in the wrong order
base: pipeline
manifest: {spec: {retry: {delays: [30m1h]}}}
refused:
  - 'spec.retry.delays[0]: spec.retry.delays[0] in body should match ''^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$'''
---
case: a delay without a unit
base: pipeline
manifest: {spec: {retry: {delays: ["5000"]}}}
refused:
  - 'spec.retry.delays[0]: spec.retry.delays[0] in body should match ''^(a duration such as 5s, 1h30m or 14d){0}([0-9]{1,4}d)?([0-9]{1,5}h)?([0-9]{1,7}m)?([0-9]{1,9}s)?([0-9]{1,12}ms)?$'''
  - 'spec.retry.delays[0]: spec.retry.delays[0] in body must be of type duration: "5000"'
---
case: thirty-three delays
base: pipeline
manifest: {spec: {retry: {delays: [1s, 2s, 3s, 4s, 5s, 6s, 7s, 8s, 9s, 10s, 11s, 12s, 13s, 14s, 15s, 16s, 17s, 18s, 19s, 20s, 21s, 22s, 23s, 24s, 25s, 26s, 27s, 28s, 29s, 30s, 31s, 32s, 33s]}}}
refused:
  - 'spec.retry.delays: Too many: 33: must have at most 32 items'
---
case: thirty-three steps
base: pipeline
manifest: {spec: {retry: {backoff: {initial: 5s, factor: 4, steps: 33}}}}
refused:
  - 'spec.retry.backoff.steps: spec.retry.backoff.steps in body should be less than or equal to 32'
---
case: no step
base: pipeline
manifest: {spec: {retry: {backoff: {initial: 5s, factor: 4, steps: 0}}}}
refused:
  - 'spec.retry.backoff.steps: spec.retry.backoff.steps in body should be greater than or equal to 1'
---
case: a backoff whose longest delay is shorter than its first, compared by value
base: pipeline
manifest: {spec: {retry: {backoff: {initial: 1h, factor: 4, max: 90s, steps: 4}}}}
refused:
  - 'spec.retry.backoff: backoff.max is shorter than backoff.initial: make it longer'
---
case: too many shards for the default delays
base: pipeline
manifest: {spec: {retry: {jitter: {percent: 10, shards: 17}}}}
refused:
  - 'spec.retry: retries times jitter.shards is more than 64 queues: use fewer retries or fewer shards'
---
case: too many shards for a list of delays
base: pipeline
manifest: {spec: {retry: {delays: [1s, 2s, 3s], jitter: {percent: 10, shards: 22}}}}
refused:
  - 'spec.retry: retries times jitter.shards is more than 64 queues: use fewer retries or fewer shards'
---
case: too many shards for a backoff
base: pipeline
manifest: {spec: {retry: {backoff: {initial: 5s, factor: 2, steps: 32}, jitter: {percent: 10, shards: 3}}}}
refused:
  - 'spec.retry: retries times jitter.shards is more than 64 queues: use fewer retries or fewer shards'
---
case: more than 100 percent
base: pipeline
manifest: {spec: {retry: {jitter: {percent: 101, shards: 3}}}}
refused:
  - 'spec.retry.jitter.percent: spec.retry.jitter.percent in body should be less than or equal to 100'
---
case: less than 0 percent
base: pipeline
manifest: {spec: {retry: {jitter: {percent: -1, shards: 3}}}}
refused:
  - 'spec.retry.jitter.percent: spec.retry.jitter.percent in body should be greater than or equal to 0'
---
case: replicas of classic retry queues
base: pipeline
manifest: {spec: {retry: {queueType: classic, groupSize: 3}}}
refused:
  - 'spec.retry: classic queues have no replicas: leave out retry.groupSize, or make the queues quorum'
---
case: mode Native without its numbers
base: pipeline
manifest: {spec: {retry: {mode: Native}}}
refused:
  - 'spec.retry: mode Native needs native with min, max and attempts, and no other mode takes it'
---
case: the numbers of mode Native in the default mode
base: pipeline
manifest: {spec: {retry: {native: {min: 5s, max: 10m, attempts: 8}}}}
refused:
  - 'spec.retry: mode Native needs native with min, max and attempts, and no other mode takes it'
---
case: mode Native with delays
base: pipeline
manifest: {spec: {retry: {mode: Native, native: {min: 5s, max: 10m, attempts: 8}, delays: [5s]}}}
refused:
  - 'spec.retry: mode Native has no list of delays: use native.min, native.max and native.attempts instead'
---
case: mode Native with jitter
base: pipeline
manifest: {spec: {retry: {mode: Native, native: {min: 5s, max: 10m, attempts: 8}, jitter: {percent: 10, shards: 3}}}}
refused:
  - 'spec.retry: mode Native has no retry queues: leave out jitter, naming, queueType and groupSize'
---
case: mode Native with a range upside down
base: pipeline
manifest: {spec: {retry: {mode: Native, native: {min: 10m, max: 5s, attempts: 8}}}}
refused:
  - 'spec.retry.native: native.max is shorter than native.min: make it longer'
---
case: mode Native on a classic queue
base: pipeline
manifest: {spec: {source: {queue: {type: classic}}, retry: {mode: Native, native: {min: 5s, max: 10m, attempts: 8}}}}
refused:
  - 'spec: mode Native needs a quorum queue: set source.queue.type to quorum, or use mode Broker'
---
case: mode Native with a delivery limit
base: pipeline
manifest: {spec: {source: {deliveryLimit: 5}, retry: {mode: Native, native: {min: 5s, max: 10m, attempts: 8}}}}
refused:
  - 'spec: in mode Native retry.native.attempts sets the delivery limit: leave out source.deliveryLimit'
---
case: mode None with delays
base: pipeline
manifest: {spec: {retry: {mode: None, delays: [5s]}}}
refused:
  - 'spec.retry: mode None has no retries: leave out everything else below retry, or choose another mode'
---
case: an unknown mode
base: pipeline
manifest: {spec: {retry: {mode: Magic}}}
refused:
  - 'spec.retry.mode: Unsupported value: "Magic": supported values: "Broker", "Application", "Native", "None"'
---
case: recent errors
base: pipeline
manifest: {spec: {recentErrors: true}}
---
case: recent errors without retries
base: pipeline
manifest: {spec: {retry: {mode: None}, recentErrors: true}}
refused:
  - 'spec: recentErrors explains the messages in the retry queues of the modes Broker and Application: leave it out, or use one of these modes'
---
case: the pods of the consumer
base: pipeline
manifest: {spec: {consumerSelector: {matchLabels: {app.kubernetes.io/name: orders}}}}
