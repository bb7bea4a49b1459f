apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-08T15:25:46Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "649"
  uid: 71ccfdeb-da21-4641-ac64-bed9fff8a5a0
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-08T15:25:46Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-08T15:25:46Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: paused on request; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:25:46Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-08T15:25:46Z"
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
      since: "2027-01-08T15:25:41Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-08T15:25:40Z"
      summary: error without a type
    collidingIds: 0
    exact:
      digest: 12c96312b99924eb37c6db1d0ab548692a214b5561864701439c8802f51a7cfe
      first:
      - lnqfnfdgkdtfcfjj
      - grfhqjlcdftgmkdg
      - gbrnllkglrcgpjjl
      - hdrhqpcskkrsbkbq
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
      message: 'failed as recently as 2027-01-08T15:25:43Z: max_deliver (mhrgxqkxsn),
        error without a type (prhfskpnrx). 4 of the selected messages may fail again,
        unless the cause is fixed'
      severity: Warning
    forReview: true
    hash: 0c78370ea2196947730bc96e3aad568925953edccaca1bd9e50a89b2b7c1472f
    histogram:
      ages:
      - count: 4
        value: under 1m
      headers:
      - name: /order
        values: []
      origins:
      - count: 4
        value: orders.created
      reasons:
      - count: 2
        value: max_deliver
      - count: 2
        value: terminated
    inSource: 4
    made: "2027-01-08T15:25:47Z"
    matching: 4
    matchingBytes: 872
    operation: Replay
    routeCount: 1
    routes:
    - ORDERS.billing
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
