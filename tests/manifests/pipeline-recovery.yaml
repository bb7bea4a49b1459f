# Recovery rules.
case: an empty recovery rule
base: pipeline
manifest: {spec: {recovery: {}}}
---
case: every field of a recovery rule
base: pipeline
manifest:
  spec:
    replayPolicy: {maxRate: 500}
    recovery:
      delays: [1m, 1h, 1d]
      select: {causes: [kqzmwhtbxb], newerThan: 7d}
      pace: {messagesPerSecond: 500, ramp: {from: 5, factor: 2, every: 10s}}
      circuitBreaker: {mode: Report, failurePercent: 95, minDeliveries: 100, closeAfter: 1m}
---
case: recovery of an External dead-letter queue
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External}, recovery: {}}}
---
case: a circuit breaker for an External dead-letter queue
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External}, recovery: {circuitBreaker: {}}}}
refused:
  - 'spec: the circuit breaker pauses the retry queues of mode Broker: leave out recovery.circuitBreaker, or use that mode'
---
case: a circuit breaker without retries
base: pipeline
manifest: {spec: {retry: {mode: None}, recovery: {circuitBreaker: {}}}}
refused:
  - 'spec: the circuit breaker pauses the retry queues of mode Broker: leave out recovery.circuitBreaker, or use that mode'
---
case: recovery where the work queue is no allowed target
base: pipeline
manifest: {spec: {replayPolicy: {allowedTargets: [ParkingLot]}, recovery: {}}}
refused:
  - 'spec: recovery replays to the work queue: add WorkQueue to replayPolicy.allowedTargets, or leave out recovery'
---
case: recovery above the maximum rate
base: pipeline
manifest: {spec: {recovery: {pace: {messagesPerSecond: 101}}}}
refused:
  - 'spec: recovery.pace.messagesPerSecond is above replayPolicy.maxRate, by default 100: lower the rate, or raise the limit'
---
case: recovery without a delay
base: pipeline
manifest: {spec: {recovery: {delays: []}}}
refused:
  - 'spec.recovery.delays: spec.recovery.delays in body should have at least 1 items'
