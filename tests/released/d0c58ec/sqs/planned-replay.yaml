apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-04T08:27:16Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "446"
  uid: 2e70b2ee-7bde-4414-b707-079c87755889
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-04T08:27:16Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-04T08:27:16Z"
  conditions:
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-04T08:27:16Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-04T08:27:16Z"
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
      since: "2027-01-04T08:27:09Z"
      summary: maxReceiveCount
    collidingIds: 0
    exact:
      digest: 43784a64c6c708c47bd508944e8b909e30051eff5fd382c95648a9fb704ab6a4
      first:
      - lqprcljjggjljbtk
      - pslsjhprrptjgcbr
      - cgmbqhdkrltlhtgd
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
      message: 'failed as recently as 2027-01-04T08:27:09Z: maxReceiveCount (pwnhpspwbc).
        3 of the selected messages may fail again, unless the cause is fixed'
      severity: Warning
    forReview: true
    hash: 33adc83b368929995c4ac8fc6ca6491550938b95ddbaabec44717901846e6f37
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
    made: "2027-01-04T08:27:16Z"
    matching: 3
    matchingBytes: 996
    operation: Replay
    routeCount: 1
    routes:
    - orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
