# What a replay may ask for.
case: a replay needs a pipeline and a reason
base: replay
---
case: a replay without a requester, which the cluster stamps
base: replay
manifest: {spec: {requestedBy: null}}
---
case: every field of a replay
base: replay
manifest: 
  spec:
    from: {deadLetter: {}}
    to: {workQueue: {}}
    select:
      headers: {x-error-type: HandlerTimeoutError}
      reasons: [rejected, delivery_limit]
      firstDeathQueues: [orders.queue]
      routingKeys: ["orders.*"]
      messageIds: ["4711"]
      fingerprints: [bcdfghjklmnpqrst, bcdfghjklmnpqrst]
      failedAfter: "2026-11-28T22:00:00Z"
      failedBefore: "2026-11-29T22:00:00Z"
      olderThan: 10m
      newerThan: 48h
      expression: 'headers["x-tenant-id"] == "42" && size(body) < 65536'
      limit: 500
      scanLimit: 1000000
    pace: {messagesPerSecond: 20, batch: 50, pauseBetweenBatches: 10s, ramp: {from: 1, every: 30s, factor: 2}, window: 500}
    guard:
      stopOnReturnPercent: 20
      sample: 50
      minReturns: 10
      canary: {messages: 5, after: 5m, tries: 3}
      pauseAboveTargetDepth: 5000
      requireConsumers: true
      maxUnroutable: 1
    onFailure: DeadLetter
    expiration: Drop
    maxReplaysPerMessage: 3
    idempotency: {header: x-idempotency-key, generate: false}
    allowFanout: false
    dryRun: false
    notBefore: "2026-11-29T22:00:00Z"
    planExpiresAfter: 1h
    deadline: 2h
    suspend: false
    cancel: false
    ttlAfterFinished: 720h
---
case: from quarantine to the original exchange
base: replay
manifest: {spec: {from: {quarantine: {category: poison}}, to: {origin: {}}}}
---
case: from the category of messages that were replayed too often
base: replay
manifest: {spec: {from: {quarantine: {category: replay-limit}}, to: {discard: {}}}}
---
case: to another quarantine
base: replay
manifest: {spec: {from: {quarantine: {category: poison}}, to: {quarantine: {category: schema}}}}
---
case: to an exchange of the broker
base: replay
manifest: {spec: {to: {exchange: {name: amq.topic, routingKey: orders.created}}}}
---
case: the resource's name is too long
base: replay
manifest: {metadata: {name: nnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnnn}}
refused:
  - '<nil>: metadata.name is longer than 63 characters: shorten it'
---
case: no origin queue
base: replay
manifest: {spec: {from: {}}}
refused:
  - 'spec.from: set exactly one of deadLetter, originals, parkingLot, quarantine, queue'
---
case: two origin queues
base: replay
manifest: {spec: {from: {deadLetter: {}, parkingLot: {}}}}
refused:
  - 'spec.from: set exactly one of deadLetter, originals, parkingLot, quarantine, queue'
---
case: no target
base: replay
manifest: {spec: {to: {}}}
refused:
  - 'spec.to: set exactly one of deadLetter, discard, edited, exchange, origin, parkingLot, quarantine, queue, workQueue'
---
case: two targets
base: replay
manifest: {spec: {to: {workQueue: {}, queue: {name: other}}}}
refused:
  - 'spec.to: set exactly one of deadLetter, discard, edited, exchange, origin, parkingLot, quarantine, queue, workQueue'
---
case: a quarantine without a category
base: replay
manifest: {spec: {from: {quarantine: {}}}}
refused:
  - 'spec.from.quarantine.category: Required value'
---
case: adaptivePace with a limit for the target
base: replay
manifest: {spec: {adaptivePace: true, guard: {pauseAboveTargetDepth: 100}}}
---
case: adaptivePace with guard.stopOnReturnPercent
base: replay
manifest: {spec: {adaptivePace: true, guard: {stopOnReturnPercent: 5}}}
refused:
  - 'spec: adaptivePace replaces the failure check of the replay guard: leave out guard.stopOnReturnPercent, guard.sample, guard.minReturns and guard.canary'
---
case: adaptivePace with guard.sample
base: replay
manifest: {spec: {adaptivePace: true, guard: {sample: 20}}}
refused:
  - 'spec: adaptivePace replaces the failure check of the replay guard: leave out guard.stopOnReturnPercent, guard.sample, guard.minReturns and guard.canary'
---
case: adaptivePace with guard.minReturns
base: replay
manifest: {spec: {adaptivePace: true, guard: {minReturns: 5}}}
refused:
  - 'spec: adaptivePace replaces the failure check of the replay guard: leave out guard.stopOnReturnPercent, guard.sample, guard.minReturns and guard.canary'
---
case: adaptivePace with guard.canary
base: replay
manifest: {spec: {adaptivePace: true, guard: {canary: {tries: 1}}}}
refused:
  - 'spec: adaptivePace replaces the failure check of the replay guard: leave out guard.stopOnReturnPercent, guard.sample, guard.minReturns and guard.canary'
---
case: adaptivePace with to.quarantine
base: replay
manifest: {spec: {adaptivePace: true, to: {quarantine: {category: a}}}}
refused:
  - 'spec: adaptivePace needs a target with consumers: leave it out to set aside or discard'
---
case: adaptivePace with to.parkingLot
base: replay
manifest: {spec: {adaptivePace: true, to: {parkingLot: {}}}}
refused:
  - 'spec: adaptivePace needs a target with consumers: leave it out to set aside or discard'
---
case: adaptivePace with to.discard
base: replay
manifest: {spec: {adaptivePace: true, to: {discard: {}}}}
refused:
  - 'spec: adaptivePace needs a target with consumers: leave it out to set aside or discard'
---
case: from the parking lot to the parking lot
base: replay
manifest: {spec: {from: {parkingLot: {}}, to: {parkingLot: {}}}}
refused:
  - 'spec: from and to are the same queue: choose another target'
---
case: from a quarantine to the same one
base: replay
manifest: {spec: {from: {quarantine: {category: a}}, to: {quarantine: {category: a}}}}
refused:
  - 'spec: from and to are the same queue: choose another target'
---
case: to a queue of the broker's
base: replay
manifest: {spec: {to: {queue: {name: amq.gen-1}}}}
refused:
  - 'spec.to.queue.name: names that start with amq. or redrive. are reserved: choose another name'
---
case: no reason
base: replay
manifest: {spec: {justification: null}}
refused:
  - 'spec.justification: Required value'
---
case: a reason of blanks
base: replay
manifest: {spec: {justification: "fix          "}}
refused:
  - 'spec.justification: give the reason for the replay in 5 characters or more, such as a ticket or the deployed fix'
---
case: an approval at creation
base: replay
manifest: {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
refused:
  - 'spec: a DlqReplay can''t be created with its approval: leave it out, and let another user add it to the plan'
---
case: a selection that can't match, compared by value
base: replay
manifest: {spec: {select: {olderThan: 48h, newerThan: 2d}}}
refused:
  - 'spec.select: nothing is both older than olderThan and newer than newerThan: make newerThan the longer one'
---
case: an expression of more than 1024 characters
base: replay
manifest: {spec: {select: {expression: xxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxxx}}}
refused:
  - 'spec.select.expression: Too long: may not be more than 1024 bytes'
---
case: a window of zero
base: replay
manifest: {spec: {pace: {window: 0}}}
refused:
  - 'spec.pace.window: spec.pace.window in body should be greater than or equal to 1'
---
case: more than 100 percent
base: replay
manifest: {spec: {guard: {stopOnReturnPercent: 101}}}
refused:
  - 'spec.guard.stopOnReturnPercent: spec.guard.stopOnReturnPercent in body should be less than or equal to 100'
---
case: a wait for returned messages that is too long
base: replay
manifest: {spec: {guard: {waitForReturns: 6m}}}
refused:
  - 'spec.guard.waitForReturns: is too long: write at most 5m'
---
case: a deadline of zero
base: replay
manifest: {spec: {deadline: 0s}}
refused:
  - 'spec.deadline: a duration of zero has no meaning here: write 1ms or more'
---
case: a moment that is none
base: replay
manifest: {spec: {notBefore: tomorrow}}
refused:
  - 'spec.notBefore: spec.notBefore in body must be of type date-time: "tomorrow"'
---
case: an error type instead of the id of a cause
base: replay
manifest: {spec: {select: {causes: [TimeoutError]}}}
refused:
  - 'spec.select: the id of a cause has ten letters, and a variant adds a hyphen and six: copy it from `redrive inspect`'
---
case: the id of a cause instead of a fingerprint
base: replay
manifest: {spec: {select: {fingerprints: [qdgkfrpjpn]}}}
refused:
  - 'spec.select: a fingerprint has 16 letters: copy it from `redrive inspect` or `redrive export`'
---
case: an empty period, compared by value
base: replay
manifest: {spec: {select: {failedAfter: "2026-11-29T22:00:00Z", failedBefore: "2026-11-29T23:00:00+01:00"}}}
refused:
  - 'spec.select: no message fails after failedAfter and before failedBefore: make failedBefore the later time'
---
case: an empty edit
base: replay
manifest: {spec: {to: {edited: {}}}}
refused:
  - 'spec.to.edited: the edit changes nothing: write setHeaders, removeHeaders or patch'
---
case: an edit that routes copies
base: replay
manifest: {spec: {to: {edited: {setHeaders: [{name: BCC, value: q}]}}}}
refused:
  - 'spec.to.edited.setHeaders[0].name: Redrive or the broker manages this header: leave it out'
---
case: an edit that resets the count of replays
base: replay
manifest: {spec: {to: {edited: {removeHeaders: [x-redrive-replay-count]}}}}
refused:
  - 'spec.to.edited.removeHeaders[0]: Redrive or the broker manages this header: leave it out'
---
case: an edit that sets and removes a header
base: replay
manifest: {spec: {to: {edited: {setHeaders: [{name: a, value: b}], removeHeaders: [a]}}}}
refused:
  - 'spec.to.edited: a header is set or removed twice: name it once'
---
case: an edit of a header with a control character
base: replay
manifest: {spec: {to: {edited: {removeHeaders: ["a\tb"]}}}}
refused:
  - 'spec.to.edited.removeHeaders[0]: a header''s name has 1 to 127 bytes, and no control characters'
---
case: an edit with an empty target
base: replay
manifest: {spec: {to: {edited: {target: {}, removeHeaders: [a]}}}}
refused:
  - 'spec.to.edited.target: set exactly one of exchange, origin, queue, workQueue'
