apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: 851bed3b-b845-45b3-ab76-bc1688eb87bc/295530b39118e7e2
  creationTimestamp: "2027-01-01T23:34:20Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "634"
  uid: 851bed3b-b845-45b3-ab76-bc1688eb87bc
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
  accepted: "2027-01-01T23:34:20Z"
  admission:
    by: NotRequired
    time: "2027-01-01T23:34:22Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-01T23:34:20Z"
  conditions:
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-01T23:34:20Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-01T23:34:20Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-01T23:34:20Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Completed
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-01T23:34:22Z"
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
      since: "2027-01-01T23:34:13Z"
      summary: maxReceiveCount
    collidingIds: 0
    exact:
      digest: 27343fe758044cb117dd1d6fb282062414567dc5c909bb8250b28d7bb939b534
      first:
      - qpthkmtgpdknnqlf
      - gnnbfrgltfkmhblh
      - nnmdkdqllpsgfrcl
      - jcjlfgnfcdnhsftp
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
      message: 'still failing: maxReceiveCount (pwnhpspwbc). Up to 1 of the selected
        messages may fail again'
      severity: Warning
    hash: a6b969557a57370f5ac6e6b11f4dbbd57f079fb45c05cbd4712fa64bfe052744
    histogram:
      ages:
      - count: 4
        value: under 1m
      origins:
      - count: 4
        value: orders
      reasons:
      - count: 4
        value: maxReceiveCount
    inSource: 4
    made: "2027-01-01T23:34:20Z"
    matching: 4
    matchingBytes: 1320
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    auditRecords: jFHLbsMgELz3KyLOoTIYDPgPqt6qnnrjsbZpXD8wjhpF+feunUpVb5GQELOzO8PslZwhLXEcSM2OJK14X8lgv2CZrAdSkwQ92AUCdWk8IZUc9zJWmjjEpYOAyBoDAloyB6F01GkhqZCupNapijrPKq3BaeU8uR3JFCfo4wCPS40p3N93IWErFXwlKDQShUQRqOFNQaU0munKiWDDJnTuxiUjHxvnFda/STT0M4Kf65JjE73NewBowG/1cGjGdOhthnT4TWfTRqOLbeFlc+Ab5tGDokaxigrDC2pkVVHrgyi5ZZyLAlswohbSlOKw2Zin3J2+cjuF0zDMfYOEBFNvL/tIrrg0gH0cRDBGKamFYzz4JggjJEP2mGIb9w3Bt+8szr5/Lo1rRqVXuPz/IUaQbWohP9Sy0RH14x752+5s326OO8ILrmjB8Lzzsi5FzcvnQvMPcnv6AQAA//8DAA==
    beyondFence: 0
    duplicatesPossible: 0
    examined: 4
    failed: 0
    fence:
      count: 4
      time: "2027-01-01T23:34:22Z"
    inFlight: 0
    lastCheckpoint: "2027-01-01T23:34:24Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-01T23:34:24Z"
      message: 'selected messages were moved up to the limit of 1; whether some came
        back is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-01T23:34:22Z"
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
    finished: "2027-01-01T23:34:24Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 4
    skipped: 0
    started: "2027-01-01T23:34:22Z"
    stayed: 3
    stayedBecause:
    - count: 3
      reason: AboveLimit
