apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: 5bf712bd-94f9-4a33-bb9a-c90b766928df/295530b39118e7e2
  creationTimestamp: "2027-01-08T15:24:07Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "503"
  uid: 5bf712bd-94f9-4a33-bb9a-c90b766928df
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  select:
    limit: 1
status:
  accepted: "2027-01-08T15:24:08Z"
  admission:
    by: NotRequired
    time: "2027-01-08T15:24:09Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-08T15:24:08Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:24:08Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:24:08Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:24:08Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-08T15:24:09Z"
    message: the pipeline requires no approval
    observedGeneration: 1
    reason: ApprovalNotRequired
    status: "True"
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 4
      id: pwnhpspwbc
      since: "2027-01-08T15:24:02Z"
      summary: maxReceiveCount
    collidingIds: 0
    exact:
      digest: 6e94e750259d52eab50b41b30bc115bf15e3aa5f21c6dc38e181cfee884a47c6
      first:
      - gsbcgfjmqkjfdnnk
      - cgdrrpddqldkljbh
      - qmtrdqfqgqlfpdqd
      - mthplncrsptfgqpp
      messages: 4
    expectedDuration: 1s
    findings:
    - check: ConsumersUncounted
      message: 'the consumers of "orders" can''t be counted: check that one is running'
      severity: Info
    - check: NoErrorTypes
      message: 'no message has an error type, so messages can''t be selected by it:
        docs/guides/frameworks.md shows how a consumer reports one'
      severity: Info
    - check: StillFailing
      message: 'failed as recently as 2027-01-08T15:24:02Z: maxReceiveCount (pwnhpspwbc).
        Up to 1 of the selected messages may fail again, unless the cause is fixed'
      severity: Warning
    hash: 69d2f1e1aebe0f35df03f1329be293e37e1d081081b5dcf60a9bcff0122b13dd
    histogram:
      ages:
      - count: 4
        value: under 1m
      headers:
      - name: /order
        values: []
      origins:
      - count: 4
        value: orders
      reasons:
      - count: 4
        value: maxReceiveCount
    inSource: 4
    made: "2027-01-08T15:24:08Z"
    matching: 4
    matchingBytes: 1328
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jFK7buMwEOzvKwzW5oEviaKBq646XBekSsfHUqYtizIlGTGC/HtWdIK0qYSdnd2ZHeqN3KDMKY/kwPekrPh9I6O9wDxZD+RACgxgZwjUlXxGKtnXNnZiGtN8hIDImgICjYuaCxeoUdFQZaWkzhlLvWFOt60RXYjkfU+mNMGQRvi5VC7hUT+EVBtYENJQ2XhNlfac2s4ILJWSUXdSQxW6HfO8IB8Hryus35toGK4IntZ5STF5u9QA0IDf+mEXc9kNdoGy+0xn00ajs+3h3+aASyNF5JJKEx1VrPHUctdSwQXzUYsuco0jGFEPZSpp3Gz0s/N9PF2u51MM43hGQoFpsPe60rg2Su1bJ5vAtbOqAxaUsSY0ylnBkH2G+9cJfyTWUEouz/dpO+xiX5/AQ7rB37yi3B55qU/1PeHVHy06eURR8rqgr//fyx55YGCLLT0sPxrZ6Ij6XB/oqd5R/4UlVUQwoSnjlHXPvDkIdWDmdyvEC3n/9QEAAP//AwA=
    beyondFence: 0
    duplicatesPossible: 0
    examined: 4
    failed: 0
    fence:
      count: 4
      time: "2027-01-08T15:24:09Z"
    inFlight: 0
    lastCheckpoint: "2027-01-08T15:24:10Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-08T15:24:10Z"
      message: 'selected messages were moved up to the limit of 1; whether some failed
        again is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-08T15:24:09Z"
    state: Running
    stayedBecause:
    - count: 3
      reason: AboveLimit
    targetDepthBefore: 1
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-08T15:24:10Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 4
    skipped: 0
    started: "2027-01-08T15:24:09Z"
    stayed: 3
    stayedBecause:
    - count: 3
      reason: AboveLimit
