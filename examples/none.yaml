# Without retries: RabbitMQ moves a rejected message to the dead-letter queue immediately.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: audit-trail
spec:
  broker:
    secretRef: {name: rabbit-connection}
  source:
    ownership: Shared
    queue: {name: audit.queue}
    exchange: {name: audit.exchange, type: fanout}
    bindings:
      - {exchange: audit.exchange}
  retry:
    mode: None
  deadLetter:
    retention: 14d
