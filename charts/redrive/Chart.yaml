apiVersion: v2
name: redrive
description: An operator that replays dead letters on RabbitMQ, Kafka, Amazon SQS and NATS, and adds retries to RabbitMQ
type: application
# The chart has a version of its own; appVersion is that of the operator.
version: 0.1.0
appVersion: 0.1.0
kubeVersion: ">=1.33.0-0"
home: https://github.com/redrive/redrive
sources:
  - https://github.com/redrive/redrive
keywords:
  - rabbitmq
  - retry
  - dead-letter
  - dlq
  - replay
  - operator
maintainers:
  - name: redrive
    url: https://github.com/redrive/redrive
annotations:
  artifacthub.io/category: streaming-messaging
  artifacthub.io/license: Apache-2.0
  artifacthub.io/operator: "true"
  artifacthub.io/operatorCapabilities: Deep Insights
  artifacthub.io/prerelease: "true"
  artifacthub.io/images: |
    - name: redrive
      image: ghcr.io/redrive/redrive:0.1.0
  artifacthub.io/links: |
    - name: Install
      url: https://github.com/redrive/redrive/blob/main/docs/install/install.md
    - name: Upgrade
      url: https://github.com/redrive/redrive/blob/main/docs/install/upgrade.md
    - name: Permissions
      url: https://github.com/redrive/redrive/blob/main/docs/install/permissions.md
  artifacthub.io/crds: |
    - kind: RetryPipeline
      version: v1alpha1
      name: retrypipelines.redrive.dev
      displayName: Retry pipeline
      description: A work queue with its retry queues and its dead-letter queue
    - kind: DlqReplay
      version: v1alpha1
      name: dlqreplays.redrive.dev
      displayName: Replay of dead letters
      description: Moves dead letters back at a limited rate, with a replay guard and an audit trail
    - kind: CauseNoteSet
      version: v1alpha1
      name: causenotesets.redrive.dev
      displayName: Notes on causes
      description: The notes and owners that users of the console give to the causes of a pipeline's dead letters
    - kind: ReplayHistory
      version: v1alpha1
      name: replayhistories.redrive.dev
      displayName: History of replays
      description: Who has requested and approved the finished replays of a pipeline, and why
    - kind: AuditRecordSet
      version: v1alpha1
      name: auditrecordsets.redrive.dev
      displayName: Audit records
      description: The records of the messages that a replay has moved
  artifacthub.io/crdsExamples: |
    - apiVersion: redrive.dev/v1alpha1
      kind: RetryPipeline
      metadata:
        name: orders
      spec:
        broker: {secretRef: {name: rabbit-connection}}
        source:
          queue: {name: orders.queue}
          exchange: {name: orders.exchange, type: topic}
          bindings: [{exchange: orders.exchange, routingKey: orders.created}]
        retry: {delays: [5s, 30s, 2m, 10m]}
    - apiVersion: redrive.dev/v1alpha1
      kind: DlqReplay
      metadata:
        name: orders-after-fix
      spec:
        pipelineRef: {name: orders}
        justification: ORD-1123 is fixed in 4.2.1
  artifacthub.io/changes: |
    - kind: added
      description: The first version of the chart
