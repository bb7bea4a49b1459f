apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-01T23:34:24Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "641"
  uid: 0369659c-4b18-4617-b286-19f40ed009bf
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-01T23:34:24Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-01T23:34:24Z"
  conditions:
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-01T23:34:24Z"
    message: approval has not been checked yet
    observedGeneration: 1
    reason: Planning
    status: Unknown
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 3
      id: pwnhpspwbc
      since: "2027-01-01T23:34:13Z"
      summary: maxReceiveCount
    collidingIds: 0
    exact:
      digest: 1baa4a3da64e8f0a8aabe4549c5fa8a38700bb23e101861bb1e615086a4b5b06
      first:
      - nnmdkdqllpsgfrcl
      - gnnbfrgltfkmhblh
      - jcjlfgnfcdnhsftp
      messages: 3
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
      message: 'still failing: maxReceiveCount (pwnhpspwbc). 3 of the selected messages
        may fail again'
      severity: Warning
    forReview: true
    hash: fde3f42b65f8327f3150d46953f2e0cf2fc1d60f6b66fc979ca0bd04d50db6ff
    histogram:
      ages:
      - count: 3
        value: under 1m
      origins:
      - count: 3
        value: orders
      reasons:
      - count: 3
        value: maxReceiveCount
    inSource: 3
    made: "2027-01-01T23:34:25Z"
    matching: 3
    matchingBytes: 990
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
