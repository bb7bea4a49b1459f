apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  creationTimestamp: "2027-01-08T15:23:51Z"
  generation: 1
  name: orders
  namespace: released-brokers
  resourceVersion: "444"
  uid: ac5f16ed-4e20-4684-b529-2f557adfe489
spec:
  broker:
    kafka:
      consumerGroup: billing
      secretRef:
        name: broker
  deadLetter:
    name: released-orders-dlt
    ownership: External
  messageKey:
    body: /order
  replayPolicy:
    allowBody: true
    auditHeaders:
    - /order
  source:
    ownership: External
    queue:
      name: released-orders
status:
  appliedGeneration: 1
  brokerAddressHash: 0ae51452e3909e258d77ee6ed5c8839f65f0e0809e57c1ae6717bcc8458b0424
  brokerId: 4910e06c54475a96a843bA
  conditions:
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: 'the topics exist, and the ledger is writable, but the consumer group
      "billing" has no members and no offsets on "released-orders", and dead letters
      of other groups are not counted: start the consumer, or correct the group''s
      name; counts, causes and replays leave out the dead letters of groups other
      than "billing"'
    observedGeneration: 1
    reason: Reconciled
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: no change by a user is needed
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: no changes are in progress
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: 'the consumer group "billing" has no members and no offsets on "released-orders",
      and dead letters of other groups are not counted: start the consumer, or correct
      the group''s name'
    observedGeneration: 1
    reason: GroupNotFound
    status: "False"
    type: DeadLetterTopicHealthy
  - lastTransitionTime: "2027-01-08T15:23:52Z"
    message: the pipeline is not suspended
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Suspended
  deadLetters:
    causes:
    - count: 3
      id: sxwztsqxcw
      since: "2027-01-08T15:23:48Z"
      summary: java.io.IOException
    depth: 4
    errorTypes:
    - count: 3
      value: java.io.IOException
    messages: 3
    oldest: "2027-01-08T15:23:48Z"
    retention: 7d
    surveyed: "2027-01-08T15:23:53Z"
    topCause: java.io.IOException (100%)
  deadLettersCounted: "2027-01-08T15:23:52Z"
  effective:
    broker: kafka secret broker
    deadLetter:
      name: released-orders-dlt
      ownership: External
      type: quorum
    deletionPolicy: Retain
    driftPolicy: Correct
    jitterPercent: 0
    mode: None
    ownership: External
    replayPolicy:
      allowBody: true
      allowedTargets:
      - WorkQueue
      - Quarantine
      - ParkingLot
      audit: BestEffort
      maxRate: 100
      requireApproval: false
    retryType: quorum
    settings:
      policy:
        priority: 10
    shards: 1
    sourceType: quorum
    steps: 0
    vhost: ""
  ledger:
    topic: released-orders-dlt.redrive
    topicId: Mm93zHnWQfuUnHuBV0o1aw
  observedGeneration: 1
  queues:
  - messages: 2
    name: released-orders
    ready: 2
    role: Source
  - messages: 4
    name: released-orders-dlt
    ready: 4
    role: DeadLetter
  replays:
  - finished: "2027-01-08T15:23:53Z"
    moved: 1
    name: finished
    operation: Replay
    result: Completed
    specHash: 0660650dd08f40e18836a7e3a367b0f3af1692707542940624d3dca4015743a7
