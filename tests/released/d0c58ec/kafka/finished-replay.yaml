apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: c61c65b1-799f-44a0-93e1-6fe2a32d11bb/295530b39118e7e2
  creationTimestamp: "2027-01-04T08:27:01Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "380"
  uid: c61c65b1-799f-44a0-93e1-6fe2a32d11bb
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
  accepted: "2027-01-04T08:27:01Z"
  admission:
    by: NotRequired
    time: "2027-01-04T08:27:02Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-04T08:27:01Z"
  conditions:
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: 'selected records were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: 'selected records were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-04T08:27:01Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-04T08:27:01Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-04T08:27:02Z"
    message: each message that has moved has a record in the audit stream
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Audited
  - lastTransitionTime: "2027-01-04T08:27:02Z"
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
      since: "2027-01-04T08:26:59Z"
      summary: java.io.IOException
    collidingIds: 0
    endOffsets:
      ledgerId: YyTQWpBXQ1KTVtleR4nDkQ
      offsets:
      - 5
      topicId: OoF2rTcdRU2EekZAqxW1sg
    exact:
      digest: 9c071325c82f55bf757c65f63223f84a0dd69fef6dcd79b539855cee749f8e9b
      first:
      - snqjmjfhhldmrrrf
      - fjjffjjsjssfhfgh
      - glpgncktpmtndskg
      - ppsdqrmqbbkhqlrj
      messages: 4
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
        Up to 1 of the selected records may fail again, unless the cause is fixed'
      severity: Warning
    hash: 976f68f6db9f5dbd43e97be9947e53a0029ff12402eea9199fc189b051a29a93
    histogram:
      ages:
      - count: 4
        value: under 1m
      errorTypes:
      - count: 4
        value: java.io.IOException
      headers:
      - name: /order
        values: []
      origins:
      - count: 4
        value: released-orders, group billing
    inSource: 4
    made: "2027-01-04T08:27:01Z"
    matching: 4
    matchingBytes: 2668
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
      time: "2027-01-04T08:27:02Z"
    inFlight: 0
    lastCheckpoint: "2027-01-04T08:27:02Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-04T08:27:02Z"
      message: 'selected records were moved up to the limit of 1; whether some failed
        again is unknown: guard.waitForReturns is 0s'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-04T08:27:02Z"
    state: Running
    stayedBecause:
    - count: 3
      reason: AboveLimit
    targetDepthBefore: 2
    underWay: 0
    unmovable: 0
    unroutable: 0
  summary:
    audited: 1
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-04T08:27:02Z"
    matched: 1
    message: 'selected records were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s'
    replayed: 1
    result: Completed
    selected: 4
    skipped: 0
    started: "2027-01-04T08:27:02Z"
    stayed: 3
    stayedBecause:
    - count: 3
      reason: AboveLimit
