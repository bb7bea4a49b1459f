apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-01T23:35:29Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "712"
  uid: d0f6dd65-5ce0-40e6-a71a-ae47330bd4be
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-01T23:35:29Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-01T23:35:29Z"
  conditions:
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-01T23:35:29Z"
    message: approval has not been checked yet
    observedGeneration: 1
    reason: Planning
    status: Unknown
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 2
      id: mhrgxqkxsn
      since: "2027-01-01T23:35:24Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-01T23:35:23Z"
      summary: error without a type
    collidingIds: 0
    exact:
      digest: 49e1a4301eba8e6f649ce47478df9d3c9d9e4f672d3c6f82a9509f8a8c0f5382
      first:
      - kjgqrrnkrgdkqbfl
      - lbdknsfkshtbsfkj
      - pmccctbbtkblfqcm
      - frfgdrjtgftqrnlr
      messages: 4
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
      message: 'still failing: max_deliver (mhrgxqkxsn), error without a type (prhfskpnrx).
        4 of the selected messages may fail again'
      severity: Warning
    forReview: true
    hash: e426e36c92cd6774d262adef8eb4d667a63738663667f0fbeb51f2aafe865450
    histogram:
      ages:
      - count: 4
        value: under 1m
      origins:
      - count: 4
        value: orders.created
      reasons:
      - count: 2
        value: max_deliver
      - count: 2
        value: terminated
    inSource: 4
    made: "2027-01-01T23:35:30Z"
    matching: 4
    matchingBytes: 864
    operation: Replay
    routeCount: 1
    routes:
    - ORDERS.billing
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
