# Recovers from an outage automatically. While all deliveries fail, rejected messages skip their retries and
# wait in payments.queue.dlq. When the failures end, the operator replays them.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: payments
  labels: {team: payments}
spec:
  owner: {team: payments}
  broker:
    secretRef: {name: rabbit-connection}
  source:
    queue: {name: payments.queue}
    exchange: {name: payments.exchange, type: topic}
    bindings:
      - {exchange: payments.exchange, routingKey: "payments.#"}
  retry:
    delays: [1s, 2s, 4s]
  recovery:
    pace: {messagesPerSecond: 30}
    circuitBreaker: {}
