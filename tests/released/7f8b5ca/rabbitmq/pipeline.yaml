apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  creationTimestamp: "2027-01-08T15:29:54Z"
  generation: 1
  name: orders
  namespace: released-brokers
  resourceVersion: "1253"
  uid: 9d48b8aa-be41-41ba-93a1-b56c28cdd2b6
spec:
  broker:
    secretRef:
      name: broker
  consumerSelector:
    matchLabels:
      app: orders
  deadLetter:
    parkingLot: true
  messageKey:
    body: /order
  recentErrors: true
  replayPolicy:
    allowBody: true
    allowEdit: true
  retry:
    delays:
    - 10m
  source:
    queue:
      name: orders
  vhost: released-brokers
status:
  appliedGeneration: 1
  appliedSpec:
    deadLetter:
      parkingLot: true
    retry:
      delays:
      - 10m
    source:
      queue:
        name: orders
  brokerAddressHash: b33545ad6e02dcff0fc346be291d5228fb2fba1363b7b95fcfb1413f96063c4f
  brokerId: rabbitmq-cluster-id-vlyeyFaDj8YEab4Xdq2yfg
  clientContract:
  - arguments:
      x-delivery-limit: -1
      x-overflow: reject-publish
      x-queue-type: quorum
    name: orders.dlq
    type: quorum
  - arguments:
      x-dead-letter-exchange: orders.dlx
      x-dead-letter-strategy: at-least-once
      x-overflow: reject-publish
      x-queue-type: quorum
    name: orders
    type: quorum
  conditions:
  - lastTransitionTime: "2027-01-08T15:29:54Z"
    message: all queues, exchanges, bindings and policies match the spec
    observedGeneration: 1
    reason: Reconciled
    status: "True"
    type: Ready
  - lastTransitionTime: "2027-01-08T15:29:54Z"
    message: all queues are quorum queues, which dead-letter at least once
    observedGeneration: 1
    reason: Reconciled
    status: "True"
    type: AtLeastOnce
  - lastTransitionTime: "2027-01-08T15:29:54Z"
    message: no difference was found
    observedGeneration: 1
    reason: InSync
    status: "False"
    type: Drifted
  - lastTransitionTime: "2027-01-08T15:29:54Z"
    message: the pipeline is not suspended
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Suspended
  - lastTransitionTime: "2027-01-08T15:29:54Z"
    message: no change by a user is needed
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Stalled
  - lastTransitionTime: "2027-01-08T15:29:54Z"
    message: no changes are in progress
    observedGeneration: 1
    reason: Reconciled
    status: "False"
    type: Reconciling
  consumers:
    releases:
    - images:
      - registry.invalid/orders:2.4.0
    rollouts:
    - images:
      - registry.invalid/orders:2.3.0
    - finished: "2027-01-08T15:29:56Z"
      images:
      - registry.invalid/orders:2.4.0
      running: "2027-01-08T15:29:55Z"
      started: "2027-01-08T15:29:55Z"
    selector: app=orders
  deadLettersCounted: "2027-01-08T15:29:54Z"
  driftDetection:
    mode: Polling
    why: 'the operator has no credentials for this broker''s events, and never uses
      a pipeline''s Secret for them: name a Secret in the chart value brokerEvents.secrets
      (without Helm: --events-secret), or refer to a RabbitmqCluster'
  effective:
    broker: secret broker
    deadLetter:
      name: orders.dlq
      type: quorum
    delays:
    - 10m
    deletionPolicy: Retain
    deliveryLimit: 20
    driftPolicy: Correct
    jitterPercent: 0
    mode: Broker
    ownership: Managed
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
    steps: 1
    vhost: released-brokers
  inventory:
  - kind: Queue
    names:
    - orders
    - orders.dlq
    - orders.dlq.parking
    - orders.retry.0
    state: Created
  - kind: Exchange
    names:
    - orders.dlx
    - orders.dlx.alt
    - orders.dlx.dead
    - orders.dlx.failed
    - orders.dlx.fallback
    - orders.dlx.first
    - orders.dlx.guard
    - orders.dlx.ladder
    - orders.dlx.rest
    - orders.return.0
    - orders.return.replay
    state: Created
  - kind: Policy
    names:
    - redrive:released-cluster:released-brokers:orders:source
    state: Created
  inventoryUid: 9d48b8aa-be41-41ba-93a1-b56c28cdd2b6
  observedGeneration: 1
  queues:
  - messages: 0
    name: orders.dlq
    ready: 0
    role: DeadLetter
  - messages: 1
    name: orders.dlq.parking
    ready: 1
    role: ParkingLot
  - messages: 1
    name: orders.retry.0
    ready: 1
    role: Retry
  - messages: 0
    name: orders
    ready: 0
    role: Source
  recentErrors:
    causes:
    - id: kcrcrnbcxg
      since: "2027-01-08T15:29:57Z"
      summary: KeyError
  replays:
  - finished: "2027-01-08T15:29:57Z"
    moved: 1
    name: edited
    operation: Replay
    result: Completed
    specHash: b7d2b33ff309c59d85ea6ed3592b5ed037dcc935d96512011b3c31bde34e9b43
