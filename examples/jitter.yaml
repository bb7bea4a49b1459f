# Spreads the retries of messages that failed together: three queues share each delay, and deviate from it by up to
# 20 percent in either direction. The broker needs the plugin rabbitmq_random_exchange.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: emails
spec:
  broker:
    secretRef: {name: rabbit-connection}
  source:
    ownership: Shared
    queue: {name: emails.queue}
    exchange: {name: emails.exchange, type: direct}
    bindings:
      - {exchange: emails.exchange, routingKey: emails.send}
  retry:
    backoff: {initial: 10s, factor: 3, steps: 4}
    jitter: {percent: 20, shards: 3}
