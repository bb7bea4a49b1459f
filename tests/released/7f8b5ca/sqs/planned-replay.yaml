apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-08T15:24:10Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "511"
  uid: ba0eb89e-4b4c-4f11-8c5b-37c8abecc25a
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-08T15:24:13Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-08T15:24:10Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-08T15:24:10Z"
    message: approval has not been checked yet
    observedGeneration: 1
    reason: Scheduled
    status: Unknown
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 3
      id: pwnhpspwbc
      since: "2027-01-08T15:24:02Z"
      summary: maxReceiveCount
    collidingIds: 0
    exact:
      digest: 97dcf5e12b1ff35cab27d4d0887ef6454452a11f8708cfb7bb6f14cede08976e
      first:
      - cgdrrpddqldkljbh
      - mthplncrsptfgqpp
      - qmtrdqfqgqlfpdqd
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
      message: 'failed as recently as 2027-01-08T15:24:02Z: maxReceiveCount (pwnhpspwbc).
        3 of the selected messages may fail again, unless the cause is fixed'
      severity: Warning
    forReview: true
    hash: 6e0607916512a932ea5043b4f2866043640c2fbbe52f77139462831d61b55b76
    histogram:
      ages:
      - count: 3
        value: under 1m
      headers:
      - name: /order
        values: []
      origins:
      - count: 3
        value: orders
      reasons:
      - count: 3
        value: maxReceiveCount
    inSource: 3
    made: "2027-01-08T15:24:14Z"
    matching: 3
    matchingBytes: 996
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
