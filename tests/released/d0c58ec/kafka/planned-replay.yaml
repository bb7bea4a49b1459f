apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-04T08:27:02Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "387"
  uid: 8cdc862b-e2fe-4ce6-8b11-8c110e270ad8
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-04T08:27:02Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-04T08:27:02Z"
  conditions:
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: paused on request; no records were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: paused on request; no records were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: paused on request; no records were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-04T08:27:02Z"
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
      since: "2027-01-04T08:26:59Z"
      summary: java.io.IOException
    collidingIds: 0
    endOffsets:
      ledgerId: YyTQWpBXQ1KTVtleR4nDkQ
      offsets:
      - 5
      topicId: OoF2rTcdRU2EekZAqxW1sg
    exact:
      digest: c0d6676f58dd34d257a89aec9f1ae06c9c2da5675c2da04c9014c856653102d7
      first:
      - fjjffjjsjssfhfgh
      - glpgncktpmtndskg
      - ppsdqrmqbbkhqlrj
      messages: 3
    expectedDuration: 1s
    findings:
    - check: TargetUnread
      message: 'no consumer group has read "released-orders", and a new group skips
        the replayed records: start it first, or with auto.offset.reset=earliest'
      severity: Warning
    - check: KeyOrder
      message: replayed records can overwrite newer data with their key
      severity: Warning
    - check: StillFailing
      message: 'failed as recently as 2027-01-04T08:26:59Z: java.io.IOException (sxwztsqxcw).
        3 of the selected records may fail again, unless the cause is fixed'
      severity: Warning
    forReview: true
    hash: ba9b6b7769eddc7e93f11d6b20ff3b87a4dd35a13eaea9cf1ee5f8e4a4adf2e4
    histogram:
      ages:
      - count: 3
        value: under 1m
      errorTypes:
      - count: 3
        value: java.io.IOException
      headers:
      - name: /order
        values: []
      origins:
      - count: 3
        value: released-orders, group billing
    inSource: 3
    made: "2027-01-04T08:27:02Z"
    matching: 3
    matchingBytes: 2001
    operation: Replay
    routeCount: 1
    routes:
    - released-orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
