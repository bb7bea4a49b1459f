# What may change in a replay, and what never does.
case: what may change while it runs
base: replay
manifest: {spec: {pace: {messagesPerSecond: 20}}}
updates:
  - {spec: {pace: {messagesPerSecond: 10, window: 5}, guard: {sample: 10}, suspend: true, cancel: true, approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
---
case: pace and guard are removed
base: replay
manifest: {spec: {pace: {window: 5}, guard: {sample: 10}}}
updates:
  - {spec: {pace: null, guard: null}}
---
case: another user approves
base: replay
updates:
  - {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
---
case: the requester approves
base: replay
updates:
  - {spec: {approval: {approvedBy: requester@example.com, maxMessages: 500, planHash: abc}}}
refused:
  - 'spec: the requester may not approve their own replay: let another user approve'
---
case: the requester's account approves under another name
base: replay
manifest: {spec: {requesterAccount: {issuer: "https://id.example.com", subject: "7"}}}
updates:
  - {spec: {approval: {approvedBy: renamed@example.com, approverAccount: {issuer: "https://id.example.com", subject: "7"}, maxMessages: 500, planHash: abc}}}
refused:
  - "spec: the approver's account has requested this replay: let another user approve"
---
case: pace changes after the approval
base: replay
updates:
  - {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
  - {spec: {pace: {messagesPerSecond: 5}}}
---
case: the approver allows more
base: replay
updates:
  - {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
  - {spec: {approval: {maxMessages: 5000}}}
refused:
  - 'spec: an approval never changes once set: set cancel, and create a new DlqReplay'
---
case: another person takes over the approval
base: replay
updates:
  - {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
  - {spec: {approval: {approvedBy: other@example.com}}}
refused:
  - 'spec: an approval never changes once set: set cancel, and create a new DlqReplay'
---
case: a comment is added to the approval
base: replay
updates:
  - {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
  - {spec: {approval: {comment: small batch first}}}
refused:
  - 'spec: an approval never changes once set: set cancel, and create a new DlqReplay'
---
case: an approval is withdrawn
base: replay
updates:
  - {spec: {approval: {approvedBy: approver@example.com, maxMessages: 500, planHash: abc}}}
  - {spec: {approval: null}}
refused:
  - 'spec: an approval never changes once set: set cancel, and create a new DlqReplay'
---
case: a cancel is taken back
base: replay
manifest: {spec: {cancel: true}}
updates:
  - {spec: {cancel: false}}
refused:
  - 'spec: a cancelled replay never runs again: create a new DlqReplay'
---
case: a reason without a cancellation
base: replay
updates:
  - {spec: {cancelReason: these are real orders}}
refused:
  - 'spec: cancelReason explains a cancellation: set cancel too, or leave it out'
---
case: a reason after the cancellation
base: replay
manifest: {spec: {cancel: true}}
updates:
  - {spec: {cancelReason: these are real orders}}
refused:
  - 'spec: the replay is already cancelled, and its cancelReason never changes'
---
case: another pipeline
base: replay
updates:
  - {spec: {pipelineRef: {name: other}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: another reason
base: replay
updates:
  - {spec: {justification: some other reason}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: another requester
base: replay
updates:
  - {spec: {requestedBy: someone@example.com}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: the requester is removed
base: replay
updates:
  - {spec: {requestedBy: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: from changes
base: replay
manifest: {spec: {from: {deadLetter: {}}}}
updates:
  - {spec: {from: {parkingLot: {}, deadLetter: null}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: from is added
base: replay
updates:
  - {spec: {from: {deadLetter: {}}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: from is removed
base: replay
manifest: {spec: {from: {deadLetter: {}}}}
updates:
  - {spec: {from: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: to changes
base: replay
manifest: {spec: {to: {workQueue: {}}}}
updates:
  - {spec: {to: {parkingLot: {}, workQueue: null}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: to is added
base: replay
updates:
  - {spec: {to: {workQueue: {}}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: to is removed
base: replay
manifest: {spec: {to: {workQueue: {}}}}
updates:
  - {spec: {to: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: select changes
base: replay
manifest: {spec: {select: {limit: 5}}}
updates:
  - {spec: {select: {limit: 6}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: select is added
base: replay
updates:
  - {spec: {select: {limit: 5}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: select is removed
base: replay
manifest: {spec: {select: {limit: 5}}}
updates:
  - {spec: {select: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: onFailure changes
base: replay
manifest: {spec: {onFailure: Retry}}
updates:
  - {spec: {onFailure: DeadLetter}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: onFailure is added
base: replay
updates:
  - {spec: {onFailure: Retry}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: onFailure is removed
base: replay
manifest: {spec: {onFailure: Retry}}
updates:
  - {spec: {onFailure: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: expiration changes
base: replay
manifest: {spec: {expiration: Keep}}
updates:
  - {spec: {expiration: Drop}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: expiration is added
base: replay
updates:
  - {spec: {expiration: Keep}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: expiration is removed
base: replay
manifest: {spec: {expiration: Keep}}
updates:
  - {spec: {expiration: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: maxReplaysPerMessage changes
base: replay
manifest: {spec: {maxReplaysPerMessage: 4}}
updates:
  - {spec: {maxReplaysPerMessage: 5}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: maxReplaysPerMessage is added
base: replay
updates:
  - {spec: {maxReplaysPerMessage: 4}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: maxReplaysPerMessage is removed
base: replay
manifest: {spec: {maxReplaysPerMessage: 4}}
updates:
  - {spec: {maxReplaysPerMessage: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: idempotency changes
base: replay
manifest: {spec: {idempotency: {header: a}}}
updates:
  - {spec: {idempotency: {header: b}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: idempotency is added
base: replay
updates:
  - {spec: {idempotency: {header: a}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: idempotency is removed
base: replay
manifest: {spec: {idempotency: {header: a}}}
updates:
  - {spec: {idempotency: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: allowFanout changes
base: replay
manifest: {spec: {allowFanout: true}}
updates:
  - {spec: {allowFanout: false}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: allowFanout is added
base: replay
updates:
  - {spec: {allowFanout: true}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: adaptivePace is added
base: replay
updates:
  - {spec: {adaptivePace: true}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: allowIncompatible is added
base: replay
updates:
  - {spec: {allowIncompatible: true}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: acceptLoss is added
base: replay
updates:
  - {spec: {acceptLoss: [Expiry]}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: stringHeaders is added
base: replay
updates:
  - {spec: {stringHeaders: true}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: allowFanout is removed
base: replay
manifest: {spec: {allowFanout: true}}
updates:
  - {spec: {allowFanout: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: dryRun changes
base: replay
manifest: {spec: {dryRun: true}}
updates:
  - {spec: {dryRun: false}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: dryRun is added
base: replay
updates:
  - {spec: {dryRun: true}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: dryRun is removed
base: replay
manifest: {spec: {dryRun: true}}
updates:
  - {spec: {dryRun: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: notBefore changes
base: replay
manifest: {spec: {notBefore: "2026-11-29T22:00:00Z"}}
updates:
  - {spec: {notBefore: "2026-11-30T22:00:00Z"}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: notBefore is added
base: replay
updates:
  - {spec: {notBefore: "2026-11-29T22:00:00Z"}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: notBefore is removed
base: replay
manifest: {spec: {notBefore: "2026-11-29T22:00:00Z"}}
updates:
  - {spec: {notBefore: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: deadline changes
base: replay
manifest: {spec: {deadline: 2h}}
updates:
  - {spec: {deadline: 3h}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: deadline is added
base: replay
updates:
  - {spec: {deadline: 2h}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: deadline is removed
base: replay
manifest: {spec: {deadline: 2h}}
updates:
  - {spec: {deadline: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: planExpiresAfter changes
base: replay
manifest: {spec: {planExpiresAfter: 1h}}
updates:
  - {spec: {planExpiresAfter: 2h}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: planExpiresAfter is added
base: replay
updates:
  - {spec: {planExpiresAfter: 1h}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: planExpiresAfter is removed
base: replay
manifest: {spec: {planExpiresAfter: 1h}}
updates:
  - {spec: {planExpiresAfter: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: a fingerprint is listed a second time
base: replay
manifest: {spec: {select: {fingerprints: [bcdfghjklmnpqrst]}}}
updates:
  - {spec: {select: {fingerprints: [bcdfghjklmnpqrst, bcdfghjklmnpqrst]}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: ttlAfterFinished changes
base: replay
manifest: {spec: {ttlAfterFinished: 1h}}
updates:
  - {spec: {ttlAfterFinished: 2h}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: ttlAfterFinished is added
base: replay
updates:
  - {spec: {ttlAfterFinished: 1h}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: ttlAfterFinished is removed
base: replay
manifest: {spec: {ttlAfterFinished: 1h}}
updates:
  - {spec: {ttlAfterFinished: null}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: a replay is made automatic
base: replay
updates:
  - {spec: {recovery: {delays: [5m], othersSucceed: true}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
---
case: an edit changes
base: replay
manifest: {spec: {to: {edited: {removeHeaders: [a]}}}}
updates:
  - {spec: {to: {edited: {removeHeaders: [b]}}}}
refused:
  - 'spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay for anything else'
