# Four retries with growing delays. The consumer only rejects a message that failed; RabbitMQ retries it, and after
# the fifth failure moves it to orders.queue.dlq. The delays are seconds, so that you can watch the retries.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: orders
spec:
  owner:
    team: checkout
    contact: "#checkout-oncall"
    runbook: https://runbooks.example.com/orders
  broker:
    secretRef: {name: rabbit-connection}
  source:
    ownership: Shared
    queue: {name: orders.queue, type: quorum}
    exchange: {name: orders.exchange, type: topic}
    # How often a message may crash its consumer. The default of 20 takes long if each crash restarts a pod. On
    # RabbitMQ 4.3 the limits of all attempts add up, here to 29 crashes.
    deliveryLimit: 5
    bindings:
      - {exchange: orders.exchange, routingKey: orders.created}
  retry:
    mode: Broker
    delays: [1s, 2s, 4s, 8s]
  deadLetter:
    quarantine:
      # Messages that have crashed their consumers too often.
      - {category: poison, reasons: [delivery_limit]}
      # Messages that AMQP 1.0 consumers have marked with this annotation because they can't read them.
      - {category: schema, headers: {x-opt-category: schema}}
