apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  creationTimestamp: "2027-01-08T15:24:07Z"
  generation: 1
  name: orders
  namespace: released-brokers
  resourceVersion: "497"
  uid: 46d0d239-35c7-47c1-a892-35443f7837ef
spec:
  broker:
    sqs:
      region: eu-west-1
      secretRef:
        name: broker
  deadLetter:
    name: orders-dlq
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
      name: orders
status:
  appliedGeneration: 1
  brokerAddressHash: 2069693e4e5375fbd33db6b13c6e0aa61ff988606e22ba582374e277d57d9a20
  brokerId: 111122223333/eu-west-1
  conditions:
  - lastTransitionTime: "2027-01-08T15:24:07Z"
    message: the dead-letter queue exists, and is safe to read
    observedGeneration: 1
    reason: Reconciled
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-08T15:24:07Z"
    message: no change by a user is needed
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:24:07Z"
    message: no changes are in progress
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:24:07Z"
    message: no problem of the dead-letter queue was detected
    observedGeneration: 1
    reason: Healthy
    status: "True"
    type: DeadLetterQueueHealthy
  - lastTransitionTime: "2027-01-08T15:24:07Z"
    message: the pipeline is not suspended
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Suspended
  deadLettersCounted: "2027-01-08T15:24:07Z"
  effective:
    broker: sqs eu-west-1
    deadLetter:
      name: orders-dlq
      ownership: External
      retention: 14d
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
  observedGeneration: 1
  queues:
  - messages: 1
    name: orders
    ready: 1
    role: Source
  - messages: 4
    name: orders-dlq
    ready: 4
    role: DeadLetter
  replays:
  - finished: "2027-01-08T15:24:10Z"
    moved: 1
    name: finished
    operation: Replay
    result: Completed
    specHash: 0660650dd08f40e18836a7e3a367b0f3af1692707542940624d3dca4015743a7
