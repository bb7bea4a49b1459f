apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    kubectl.kubernetes.io/last-applied-configuration: |
      {"apiVersion":"redrive.dev/v1alpha1","kind":"DlqReplay","metadata":{"annotations":{},"name":"edited","namespace":"released-43"},"spec":{"guard":{"requireConsumers":false},"justification":"recorded for later versions","pipelineRef":{"name":"orders"},"suspend":true,"to":{"edited":{"patch":"[{\"op\":\"replace\",\"path\":\"/tenant\",\"value\":\"new\"}]","setHeaders":[{"name":"corrected","value":"yes"}]}}}}
  creationTimestamp: "2026-12-31T00:50:18Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: edited
  namespace: released-43
  resourceVersion: "13765"
  uid: 82469004-008d-404d-913a-c7f820e059ee
spec:
  guard:
    requireConsumers: false
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
  to:
    edited:
      patch: '[{"op":"replace","path":"/tenant","value":"new"}]'
      setHeaders:
      - name: corrected
        value: "yes"
status:
  accepted: "2026-12-31T00:50:18Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false},"suspend":true}'
    time: "2026-12-31T00:50:18Z"
  conditions:
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: spec.suspend is true; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: spec.suspend is true; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: 'spec.suspend is true: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: spec.suspend is true; no messages were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: not every message that has moved was written to an audit stream
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2026-12-31T00:50:18Z"
    message: approval has not been checked yet
    observedGeneration: 1
    reason: Planning
    status: Unknown
    type: Approved
  observedGeneration: 1
  plan:
    causes:
    - count: 3
      id: zszwvxjsvx
      summary: published by a client
    collidingIds: 0
    exact:
      digest: bf306e7f70a2b5abf4292bc791f1c1069a667526f8a2e8d0c193ddd97fdc0e70
      messages: 3
    expectedDuration: 1s
    findings:
    - check: Edit
      message: the messages are edited, and "orders.queue.dlq.parking" keeps their
        originals
      severity: Info
    - check: NoErrorTypes
      message: 'no message has an error type, so messages can''t be selected by it:
        docs/guides/frameworks.md shows how a consumer reports one'
      severity: Info
    forReview: true
    hash: c6259d21841cfb3f71c3be7dd07de37e98ac1f099a1d60cda40f831bce5be924
    histogram:
      ages:
      - count: 3
        value: unknown
      origins:
      - count: 3
        value: unknown origin
    inSource: 3
    made: "2026-12-31T00:50:19Z"
    matching: 3
    matchingBytes: 126
    operation: Replay
    routeCount: 1
    routes:
    - orders.queue
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
