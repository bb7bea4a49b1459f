# The dead-letter queue and its quarantine.
case: a full dead-letter queue behind a classic work queue
base: pipeline
manifest: {spec: {source: {queue: {type: classic}}, deadLetter: {maxLength: 1000}}}
refused:
  - 'spec: classic queues lose what a full dead-letter queue refuses: leave out deadLetter.maxLength, or make source and retry queues quorum'
---
case: a full dead-letter queue behind classic retry queues
base: pipeline
manifest: {spec: {retry: {queueType: classic}, deadLetter: {maxLength: 1000}}}
refused:
  - 'spec: classic queues lose what a full dead-letter queue refuses: leave out deadLetter.maxLength, or make source and retry queues quorum'
---
case: replicas of a classic dead-letter queue
base: pipeline
manifest: {spec: {deadLetter: {queueType: classic, groupSize: 3}}}
refused:
  - 'spec.deadLetter: classic queues have no replicas: leave out deadLetter.groupSize, or make the queues quorum'
---
case: a retention of zero
base: pipeline
manifest: {spec: {deadLetter: {retention: 0s}}}
refused:
  - 'spec.deadLetter.retention: a duration of zero has no meaning here: write 1ms or more'
---
case: a category in capitals
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: Poison, reasons: [rejected]}]}}}
refused:
  - 'spec.deadLetter.quarantine[0].category: a category consists of lower case letters, digits and hyphens, and starts with a letter or digit'
---
case: a category that starts with a hyphen
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: -poison, reasons: [rejected]}]}}}
refused:
  - 'spec.deadLetter.quarantine[0].category: a category consists of lower case letters, digits and hyphens, and starts with a letter or digit'
---
case: a category of 41 characters
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: ccccccccccccccccccccccccccccccccccccccccc, reasons: [rejected]}]}}}
refused:
  - 'spec.deadLetter.quarantine[0].category: Too long: may not be more than 40 bytes'
---
case: the reserved category
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: replay-limit, reasons: [rejected]}]}}}
refused:
  - 'spec.deadLetter.quarantine[0]: the category replay-limit is reserved for messages that were replayed too often: choose another name'
---
case: a category twice
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: poison, reasons: [delivery_limit]}, {category: poison, reasons: [rejected], headers: {x-error: poison}}]}}}
refused:
  - 'spec.deadLetter.quarantine: a category is listed twice in quarantine: give each entry a category of its own'
---
case: an entry that matches nothing
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: poison}]}}}
refused:
  - 'spec.deadLetter.quarantine[0]: the entry matches nothing: give reasons, headers or both'
---
case: an entry with empty lists
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: poison, reasons: [], headers: {}}]}}}
refused:
  - 'spec.deadLetter.quarantine[0]: the entry matches nothing: give reasons, headers or both'
---
case: a reason the broker doesn't have
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: poison, reasons: [unlucky]}]}}}
refused:
  - 'spec.deadLetter.quarantine[0].reasons[0]: Unsupported value: "unlucky": supported values: "rejected", "expired", "maxlen", "delivery_limit"'
---
case: a header without a name
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: poison, headers: {"": x}}]}}}
refused:
  - 'spec.deadLetter.quarantine[0].headers: a header''s name has 1 to 127 characters'
---
case: the broker's word for how headers match
base: pipeline
manifest: {spec: {deadLetter: {quarantine: [{category: poison, headers: {x-match: any}}]}}}
refused:
  - 'spec.deadLetter.quarantine[0].headers: x-match isn''t a header but sets how headers are matched: remove it (all of them must match)'
---
case: an External dead-letter queue behind a managed work queue
base: pipeline
manifest: {spec: {deadLetter: {ownership: External}}}
refused:
  - 'spec: an External dead-letter queue needs an External work queue: set source.ownership to External'
---
case: an External dead-letter queue with retries
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External}, retry: {delays: [5s]}}}
refused:
  - 'spec: a pipeline with an External dead-letter queue has no retries: leave out retry'
---
case: an External dead-letter queue with a retention
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External, retention: 24h}}}
refused:
  - 'spec: Redrive does not change an External dead-letter queue: leave out retention, groupSize, maxLength and quarantine'
---
case: an External dead-letter queue with a limit on the work queue
base: pipeline
manifest: {spec: {source: {ownership: External, deliveryLimit: 5}, deadLetter: {ownership: External}}}
refused:
  - 'spec: with an External dead-letter queue Redrive does not change the work queue: keep only ownership, queue.name and queue.type in source'
---
case: an External dead-letter queue that is adopted
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External}, adopt: true}}
refused:
  - 'spec: with an External dead-letter queue Redrive writes no policy and adopts nothing: leave out settings, mergePolicy and adopt'
---
case: additional queues of a managed dead-letter queue
base: pipeline
manifest: {spec: {deadLetter: {additionalQueues: ['{queue}_skipped']}}}
refused:
  - 'spec.deadLetter: additionalQueues needs ownership External: use quarantine for queues that Redrive declares'
---
case: an additional queue that other work queues could share
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External, additionalQueues: [skipped]}}}
refused:
  - 'spec.deadLetter: an additional queue belongs to one work queue: write {queue} in each name of additionalQueues'
---
case: edits with no further setting
base: pipeline
manifest: {spec: {replayPolicy: {allowEdit: true}}}
---
case: kept originals without a named queue
base: pipeline
manifest: {spec: {replayPolicy: {keepOriginals: true}, deadLetter: {parkingLot: true}}}
---
case: a retention for the originals
base: pipeline
manifest: {spec: {replayPolicy: {keepOriginals: true, originalsRetention: 14d}}}
---
case: a retention for the originals in the user's queue
base: pipeline
manifest: {spec: {replayPolicy: {keepOriginals: true, originalsQueue: kept, originalsRetention: 14d}}}
refused:
  - 'spec: replayPolicy.originalsRetention applies to the queue that Redrive declares for originals: leave it out, or leave out originalsQueue'
---
case: a trace link that is a script
base: pipeline
manifest: {spec: {replayPolicy: {traceUrl: "javascript:open({traceId})"}}}
refused:
  - 'spec.replayPolicy.traceUrl: write an http or https URL with {traceId} after the host, such as https://jaeger.example.com/trace/{traceId}: at most 2048 ASCII characters, without spaces or credentials'
---
case: a trace link whose host comes from the message
base: pipeline
manifest: {spec: {replayPolicy: {traceUrl: "https://{traceId}/"}}}
refused:
  - 'spec.replayPolicy.traceUrl: write an http or https URL with {traceId} after the host, such as https://jaeger.example.com/trace/{traceId}: at most 2048 ASCII characters, without spaces or credentials'
---
case: a framework without headers
base: pipeline
manifest: {spec: {frameworkHeaders: {}}}
refused:
  - 'spec.frameworkHeaders: no header is named: write at least one, such as errorMessage: x-failure-reason'
---
case: an error message that is also the type
base: pipeline
manifest: {spec: {frameworkHeaders: {errorType: why, errorMessage: why}}}
refused:
  - 'spec.frameworkHeaders: two fields name the same header: keep one of them'
---
case: Redrive's own header as the retry counter
base: pipeline
manifest: {spec: {frameworkHeaders: {retryCount: x-redrive-replay-count}}}
refused:
  - 'spec.frameworkHeaders.retryCount: Redrive or the broker manages this header: leave it out'
---
case: a key that is no pointer
base: pipeline
manifest: {spec: {messageKey: {body: orderId}}}
refused:
  - 'spec.messageKey.body: write a JSON Pointer of at most 127 bytes, such as /orderId or /order/id'
---
case: a key without a field
base: pipeline
manifest: {spec: {messageKey: {body: /}}}
refused:
  - 'spec.messageKey.body: write a JSON Pointer of at most 127 bytes, such as /orderId or /order/id'
---
case: a key in two places
base: pipeline
manifest: {spec: {messageKey: {body: /id, header: id}}}
refused:
  - 'spec.messageKey: set exactly one of body, header'
---
case: a key in a header of the broker
base: pipeline
manifest: {spec: {messageKey: {header: x-death}}}
refused:
  - 'spec.messageKey.header: Redrive or the broker manages this header: leave it out'
---
case: the preset without a parking lot
base: pipeline
manifest: {spec: {replayPolicy: {preset: OnCall}, deadLetter: {parkingLot: false}}}
---
case: the preset without edits and without a parking lot
base: pipeline
manifest: {spec: {replayPolicy: {preset: OnCall, allowEdit: false}, deadLetter: {parkingLot: false}}}
---
case: the preset with edits written out, on an External dead-letter queue
base: pipeline
manifest: {spec: {source: {ownership: External}, deadLetter: {ownership: External}, replayPolicy: {preset: OnCall, allowEdit: true}}}
---
case: a misspelt preset
base: pipeline
manifest: {spec: {replayPolicy: {preset: oncall}}}
refused:
  - 'spec.replayPolicy.preset: Unsupported value: "oncall": supported values: "OnCall"'
