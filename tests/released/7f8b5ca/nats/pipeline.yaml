apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  creationTimestamp: "2027-01-08T15:25:39Z"
  generation: 1
  name: orders
  namespace: released-brokers
  resourceVersion: "638"
  uid: 3d47760c-e77a-4ef1-a6fd-29c25bb77ede
spec:
  broker:
    nats:
      consumer: billing
      secretRef:
        name: broker
      stream: ORDERS
  messageKey:
    body: /order
  replayPolicy:
    allowBody: true
    auditHeaders:
    - /order
  source:
    ownership: External
status:
  appliedGeneration: 1
  brokerAddressHash: 209d190dcfc0d6c3995980508904ac43559b823fb62941c5e397ba0627a6a634
  collector:
    collected: 5
    gone: 0
    streams:
    - REDRIVE_LEDGER_ORDERS_billing
    - REDRIVE_DLQ_ORDERS_billing
    - REDRIVE_ADVISORIES_ORDERS_billing
    uncopyable: 0
    waitingAdvisories: 0
  conditions:
  - lastTransitionTime: "2027-01-08T15:25:39Z"
    message: the dead-letter queue and the collector's streams match the spec
    observedGeneration: 1
    reason: Reconciled
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-08T15:25:39Z"
    message: no change by a user is needed
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:25:39Z"
    message: no changes are in progress
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-08T15:25:39Z"
    message: NATS reports a failure at most once, so a message that fails while a
      server stops can be missed
    observedGeneration: 1
    reason: Healthy
    status: "True"
    type: DeadLetterQueueHealthy
  - lastTransitionTime: "2027-01-08T15:25:39Z"
    message: the pipeline is not suspended
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:25:39Z"
    message: the collector handles the advisories that reach it; status.collector
      counts the known failures that it could not collect
    observedGeneration: 1
    reason: Healthy
    status: "True"
    type: CollectorHealthy
  deadLetters:
    causes:
    - count: 3
      id: mhrgxqkxsn
      since: "2027-01-08T15:25:39Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-08T15:25:40Z"
      summary: error without a type
    depth: 5
    messages: 5
    oldest: "2027-01-08T15:25:39Z"
    surveyed: "2027-01-08T15:25:45Z"
    topCause: max_deliver (60%)
  deadLettersCounted: "2027-01-08T15:25:45Z"
  effective:
    broker: nats secret broker
    deadLetter:
      name: ORDERS/billing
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
  - messages: 0
    name: ORDERS.billing
    ready: 0
    role: Source
  - messages: 5
    name: ORDERS/billing
    ready: 5
    role: DeadLetter
  replays:
  - finished: "2027-01-08T15:25:46Z"
    moved: 1
    name: finished
    operation: Replay
    result: Completed
    specHash: 0660650dd08f40e18836a7e3a367b0f3af1692707542940624d3dca4015743a7
