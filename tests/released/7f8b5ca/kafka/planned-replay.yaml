apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  creationTimestamp: "2027-01-08T15:23:53Z"
  finalizers:
  - redrive.dev/replay
  generation: 1
  name: planned
  namespace: released-brokers
  resourceVersion: "442"
  uid: ba61d05c-c3de-4cb5-afa3-1c921d3d542b
spec:
  guard:
    requireConsumers: false
    waitForReturns: 0s
  justification: recorded for later versions
  pipelineRef:
    name: orders
  suspend: true
status:
  accepted: "2027-01-08T15:23:53Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"},"suspend":true}'
    time: "2027-01-08T15:23:53Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: paused on request; no records were moved
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: paused on request; no records were moved
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: 'paused on request: no messages are moved'
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Paused
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: paused on request; no records were moved
    observedGeneration: 1
    reason: Paused
    status: "True"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: no moved message has been reported
    observedGeneration: 1
    reason: Paused
    status: Unknown
    type: Audited
  - lastTransitionTime: "2027-01-08T15:23:53Z"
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
      since: "2027-01-08T15:23:48Z"
      summary: java.io.IOException
    collidingIds: 0
    endOffsets:
      ledgerId: Mm93zHnWQfuUnHuBV0o1aw
      offsets:
      - 5
      topicId: ibrfvUUfRuuaeHQ9rq4Biw
    exact:
      digest: fb7364cc3909c213bfe34abbbd6098933d823992b12ba5b496625d64a31ea363
      first:
      - mqtngnsmbjqcbtff
      - bmfjqcpgkkpjncjn
      - cdbgkjrpnrjldqbk
      messages: 3
    expectedDuration: 1s
    findings:
    - check: TargetUnread
      message: 'no consumer group has read "released-orders", and a new group skips
        the replayed records: start it first, or with auto.offset.reset=earliest'
      severity: Warning
    - check: OutdatedUnknown
      message: 'for 3 of 3 it is unknown whether their key has a newer record: 3 no
        longer in the work topic'
      severity: Info
    - check: StillFailing
      message: 'failed as recently as 2027-01-08T15:23:48Z: java.io.IOException (sxwztsqxcw).
        3 of the selected records may fail again, unless the cause is fixed'
      severity: Warning
    forReview: true
    hash: 2093405f9e5845a7a117e9043b9160b53db2e6ced705d932bec5746e40652d4a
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
    keys:
      following: 0
      outdated: 0
      traced: 0
      unknown: 3
    made: "2027-01-08T15:23:53Z"
    matching: 3
    matchingBytes: 2001
    operation: Replay
    routeCount: 1
    routes:
    - released-orders
    settingsHash: 0e44802f865ec6fe30b3452f43ae0300f85c41eaea0ab1abb2a51f1ebbfd5e96
