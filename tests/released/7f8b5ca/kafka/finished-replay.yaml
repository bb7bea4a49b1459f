apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  annotations:
    redrive.dev/has-run: 79f35368-17f5-44bb-a4b2-eca2b9d1f478/295530b39118e7e2
  creationTimestamp: "2027-01-08T15:23:52Z"
  generation: 1
  name: finished
  namespace: released-brokers
  resourceVersion: "435"
  uid: 79f35368-17f5-44bb-a4b2-eca2b9d1f478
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
  accepted: "2027-01-08T15:23:52Z"
  admission:
    by: NotRequired
    time: "2027-01-08T15:23:52Z"
  changes:
  - generation: 1
    settings: '{"guard":{"requireConsumers":false,"waitForReturns":"0s"}}'
    time: "2027-01-08T15:23:52Z"
  conditions:
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: 'selected records were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s; not verified: a consumer with
      auto.offset.reset=latest skips records in the partitions of "released-orders"
      in which its group had no commit: start it with earliest'
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Succeeded
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: 'selected records were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s; not verified: a consumer with
      auto.offset.reset=latest skips records in the partitions of "released-orders"
      in which its group had no commit: start it with earliest'
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Running
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: no pause is requested
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: the replay has not failed
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: the replay has ended
    observedGeneration: 1
    reason: Completed
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:23:53Z"
    message: each message that has moved has a record in the audit stream
    observedGeneration: 1
    reason: Completed
    status: "True"
    type: Audited
  - lastTransitionTime: "2027-01-08T15:23:52Z"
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
      since: "2027-01-08T15:23:48Z"
      summary: java.io.IOException
    collidingIds: 0
    endOffsets:
      ledgerId: Mm93zHnWQfuUnHuBV0o1aw
      offsets:
      - 5
      topicId: ibrfvUUfRuuaeHQ9rq4Biw
    exact:
      digest: a5a36c864485cddbaa0c6fead9c29ad9e79a311160f36a17b3a30af7dcf463d9
      first:
      - hkdmmnhstggdshql
      - mqtngnsmbjqcbtff
      - bmfjqcpgkkpjncjn
      - cdbgkjrpnrjldqbk
      messages: 4
    expectedDuration: 1s
    findings:
    - check: TargetUnread
      message: 'no consumer group has read "released-orders", and a new group skips
        the replayed records: start it first, or with auto.offset.reset=earliest'
      severity: Warning
    - check: OutdatedUnknown
      message: 'for 4 of 4 it is unknown whether their key has a newer record: 4 no
        longer in the work topic'
      severity: Info
    - check: StillFailing
      message: 'failed as recently as 2027-01-08T15:23:48Z: java.io.IOException (sxwztsqxcw).
        Up to 1 of the selected records may fail again, unless the cause is fixed'
      severity: Warning
    hash: b5e29e90309b685d39544b5dd72020eb0b0a66c17ed351bc9ce63794625a9f1e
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
    keys:
      following: 0
      outdated: 0
      traced: 0
      unknown: 4
    made: "2027-01-08T15:23:52Z"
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
      time: "2027-01-08T15:23:53Z"
    inFlight: 0
    lastCheckpoint: "2027-01-08T15:23:53Z"
    matched: 1
    nacked: 0
    outcome:
      finished: "2027-01-08T15:23:53Z"
      message: 'selected records were moved up to the limit of 1; whether some failed
        again is unknown: guard.waitForReturns is 0s; not verified: a consumer with
        auto.offset.reset=latest skips records in the partitions of "released-orders"
        in which its group had no commit: start it with earliest'
      result: Completed
    quarantined: 0
    replayed: 1
    skipped: 0
    started: "2027-01-08T15:23:53Z"
    state: Running
    stayedBecause:
    - count: 3
      reason: AboveLimit
    targetDepthBefore: 2
    underWay: 0
    unmovable: 0
    unroutable: 0
    unverifiedExits:
    - 'a consumer with auto.offset.reset=latest skips records in the partitions of
      "released-orders" in which its group had no commit: start it with earliest'
  summary:
    audited: 1
    duplicatesPossible: 0
    failed: 0
    finished: "2027-01-08T15:23:53Z"
    matched: 1
    message: 'selected records were moved up to the limit of 1; whether some failed
      again is unknown: guard.waitForReturns is 0s; not verified: a consumer with
      auto.offset.reset=latest skips records in the partitions of "released-orders"
      in which its group had no commit: start it with earliest'
    replayed: 1
    result: Completed
    selected: 4
    skipped: 0
    started: "2027-01-08T15:23:53Z"
    stayed: 3
    stayedBecause:
    - count: 3
      reason: AboveLimit
