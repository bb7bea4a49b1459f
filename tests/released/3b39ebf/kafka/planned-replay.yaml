apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-01T23:35:43Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "776"
  uid: 3c965137-04bc-4040-856d-cf1f2701f4d5
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-01T23:35:43Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-01T23:35:43Z"
  conditions:
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-01T23:35:43Z"
    message: approval has not been checked yet
    observedGeneration: 1
    reason: Planning
    status: Unknown
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 3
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
      digest: db937dc603333e12565645345175f02eae3771961ae806f83ac0439cc93beed8
      first:
      - dtnsrslbkpqcrnjd
      - lhdnsqcdcjbcfdbj
      - nfknhqfkhcrcjtqd
      messages: 3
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
      message: 'still failing: java.io.IOException (sxwztsqxcw). 3 of the selected
        messages may fail again'
      severity: Warning
    forReview: true
    hash: 0e7d405aeca8b1d4a4864409cd369e15fc0562d09556f0ca89e428f22fa963a2
    histogram:
      ages:
      - count: 3
        value: under 1m
      errorTypes:
      - count: 3
        value: java.io.IOException
      origins:
      - count: 3
        value: released-orders, group billing
    inSource: 3
    made: "2027-01-01T23:35:44Z"
    matching: 3
    matchingBytes: 1959
    operation: Replay
    routeCount: 1
    routes:
    - released-orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
