apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: 7bf4e189-a389-423e-91d3-5821e5ab174b/295530b39118e7e2
  creationTimestamp: "2027-01-01T23:35:41Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "768"
  uid: 7bf4e189-a389-423e-91d3-5821e5ab174b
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
  accepted: "2027-01-01T23:35:42Z"
  admission:
    by: NotRequired
    time: "2027-01-01T23:35:42Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-01T23:35:42Z"
  conditions:
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-01T23:35:42Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-01T23:35:42Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: each message that has moved has a record in the audit stream
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Audited
  - lastTransitionTime: "2027-01-01T23:35:42Z"
    message: the pipeline requires no approval
    observedGeneration: 1
    reason: ApprovalNotRequired
    status: "True"
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 4
      id: sxwztsqxcw
      since: "2027-01-01T23:35:39Z"
      summary: java.io.IOException
    collidingIds: 0
    endOffsets:
      ledgerId: wtio_4NxQvOckU_wALxiiA
      offsets:
      - 5
      topicId: aXbLUP4_TBaqqtIsqvDErQ
    exact:
      digest: 19f4c116b42fe4be855e36eafda3ac54407832b684f8d25dadd4efa261e24843
      first:
      - pjrqkgdnbmfnlgpd
      - dtnsrslbkpqcrnjd
      - lhdnsqcdcjbcfdbj
      - nfknhqfkhcrcjtqd
      messages: 4
    expectedDuration: 1s
    findings:
    - check: TargetUnread
      message: 'no consumer group has read "released-orders", and a new group skips
        the replayed records: start it first, or with auto.offset.reset=earliest'
      severity: Warning
    - check: KeyOrder
      message: 'replayed records arrive after newer records with the same key: check
        that the consumer does not overwrite newer data'
      severity: Warning
    - check: StillFailing
      message: 'still failing: java.io.IOException (sxwztsqxcw). Up to 1 of the selected
        messages may fail again'
      severity: Warning
    hash: 40efd1e415ea124ccae3e7549f179ff42437bfd5eb5ea8c86f4a239e8b735636
    histogram:
      ages:
      - count: 4
        value: under 1m
      errorTypes:
      - count: 4
        value: java.io.IOException
      origins:
      - count: 4
        value: released-orders, group billing
    inSource: 4
    made: "2027-01-01T23:35:42Z"
    matching: 4
    matchingBytes: 2612
    operation: Replay
    routeCount: 1
    routes:
    - released-orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
  progress:
    audited: 1
    beyondFence: 0
    duplicatesPossible: 0
    examined: 4
    failed: 0
    fence:
      count: 4
      time: "2027-01-01T23:35:42Z"
    inFlight: 0
    lastCheckpoint: "2027-01-01T23:35:43Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-01T23:35:43Z"
      message: 'selected messages were moved up to the limit of 1; whether some came
        back is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-01T23:35:43Z"
    state: Running
    stayedBecause:
    - count: 3
      reason: AboveLimit
    targetDepthBefore: 1
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    audited: 1
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-01T23:35:43Z"
    matched: 1
    message: 'selected messages were moved up to the limit of 1; whether some came
      back is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 4
    skipped: 0
    started: "2027-01-01T23:35:43Z"
    stayed: 3
    stayedBecause:
    - count: 3
      reason: AboveLimit
