apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: 3b9133e3-b203-480c-97dd-99f310872806/295530b39118e7e2
  creationTimestamp: "2027-01-08T15:25:45Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "642"
  uid: 3b9133e3-b203-480c-97dd-99f310872806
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
  accepted: "2027-01-08T15:25:46Z"
  admission:
    by: NotRequired
    time: "2027-01-08T15:25:46Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-08T15:25:46Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: the pipeline requires no approval
    observedGeneration: 1
    reason: ApprovalNotRequired
    status: "True"
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 3
      id: mhrgxqkxsn
      since: "2027-01-08T15:25:39Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-08T15:25:40Z"
      summary: error without a type
    collidingIds: 0
    exact:
      digest: c833ce85fcd763b8e915c33d9d9b25d455b8590b1ed52c9ad6d4fd08d3bdedb2
      first:
      - pfbrmrjppnrblljn
      - lnqfnfdgkdtfcfjj
      - grfhqjlcdftgmkdg
      - gbrnllkglrcgpjjl
      - hdrhqpcskkrsbkbq
      messages: 5
    expectedDuration: 1s
    findings:
    - check: TargetSubject
      message: the messages keep their subjects, so core NATS subscribers get them
        again
      severity: Info
    - check: NoErrorTypes
      message: 'no message has an error type, so messages can''t be selected by it:
        docs/reference/nats.md#errors shows how a consumer reports one'
      severity: Info
    - check: StillFailing
      message: 'failed as recently as 2027-01-08T15:25:43Z: max_deliver (mhrgxqkxsn),
        error without a type (prhfskpnrx). Up to 1 of the selected messages may fail
        again, unless the cause is fixed'
      severity: Warning
    hash: 88629d987eb9d41830ea28a5d67e800fab57218c818a63526d3d0167c673d651
    histogram:
      ages:
      - count: 5
        value: under 1m
      headers:
      - name: /order
        values: []
      origins:
      - count: 5
        value: orders.created
      reasons:
      - count: 3
        value: max_deliver
      - count: 2
        value: terminated
    inSource: 5
    made: "2027-01-08T15:25:46Z"
    matching: 5
    matchingBytes: 1071
    operation: Replay
    routeCount: 1
    routes:
    - ORDERS.billing
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jJI9b9swEIb3/gqDs+mSoixKBrq1Q9GhgJupS8GPo0xHFtmTFMQI8t97lBN0yJBMBO/rfe4ln9gD4BTTyA5yy3Ch84mN5gJTNg7YgSEMYCbw3GK6p1K2XdOUCXGM0wk8RZboKaBsJ5UCxW0lFK9b4XinveddF5QUra5a0bDnLcsxwxBH+LhUQn+7vwj5WuuGxoPWhtcQJDdN8LzqXLW3VmvwUIQeTmmaqZ4a/y6wlEk/j1+/HX99tnEggp4S52WaY4jOzKsJBOGKmt+EhJvBzICbF4eKPsFOpofvheIiKEAm9IAZ41iEcrB4wXPOI9phOI9UgJAHc10bZGMbqL1Rbdd0HkCbWgTV6lqCC8JJqr6H6+u6X8p4QEx4d80F/WIe/3gyjnCKsIkDlKmVqDQXkov2Tu4P1f6gut+UTxj7uL4mPLqTIcqbEZiWmZh//Beadg6BFvXFstlgD/M7bTcTd68mUhtlXVqf6rjuu/6KOa6RN4B1s9vXBPn86R8AAAD//wMA
    beyondFence: 0
    duplicatesPossible: 0
    examined: 5
    failed: 0
    fence:
      count: 5
      time: "2027-01-08T15:25:46Z"
    inFlight: 0
    lastCheckpoint: "2027-01-08T15:25:46Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-08T15:25:46Z"
      message: 'selected messages were moved up to the limit of 1; whether some failed
        again is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-08T15:25:46Z"
    state: Running
    stayedBecause:
    - count: 4
      reason: AboveLimit
    targetDepthBefore: 0
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-08T15:25:46Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 5
    skipped: 0
    started: "2027-01-08T15:25:46Z"
    stayed: 4
    stayedBecause:
    - count: 4
      reason: AboveLimit
