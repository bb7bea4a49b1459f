apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  creationTimestamp: "2027-01-04T08:27:31Z"
  generation: 1
  name: orders
  namespace: released-brokers
  resourceVersion: "502"
  uid: 0d1371f3-d012-410d-8fef-92b6a82e60ee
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
  brokerAddressHash: a30e8a07102e68619642cfe3d2454510166e1335f2af890d29323c903942579a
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
  - lastTransitionTime: "2027-01-04T08:27:31Z"
    message: the dead-letter queue and the collector's streams match the spec
    observedGeneration: 1
    reason: Reconciled
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-04T08:27:31Z"
    message: no change by a user is needed
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-04T08:27:31Z"
    message: no changes are in progress
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Reconciling
  - lastTransitionTime: "2027-01-04T08:27:31Z"
    message: NATS reports a failure at most once, so a message that fails while a
      server stops can be missed
    observedGeneration: 1
    reason: Healthy
    status: "True"
    type: DeadLetterQueueHealthy
  - lastTransitionTime: "2027-01-04T08:27:31Z"
    message: the pipeline is not suspended
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-04T08:27:31Z"
    message: the collector handles the advisories that reach it; status.collector
      counts the known failures that it could not collect
    observedGeneration: 1
    reason: Healthy
    status: "True"
    type: CollectorHealthy
  deadLetters:
    causes:
    - count: 2
      id: mhrgxqkxsn
      since: "2027-01-04T08:27:33Z"
      summary: max_deliver
    - count: 2
      id: prhfskpnrx
      since: "2027-01-04T08:27:32Z"
      summary: error without a type
    depth: 5
    messages: 4
    oldest: "2027-01-04T08:27:32Z"
    surveyed: "2027-01-04T08:27:37Z"
    topCause: max_deliver (50%)
  deadLettersCounted: "2027-01-04T08:27:36Z"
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
  - finished: "2027-01-04T08:27:37Z"
    moved: 1
    name: finished
    operation: Replay
    result: Completed
    specHash: 0660650dd08f40e18836a7e3a367b0f3af1692707542940624d3dca4015743a7
