# For a work queue and a dead-letter queue that the application declares. Redrive changes neither. It reports their
# state and the causes of dead letters, and runs replays. `redrive import --external` writes such a manifest.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: refunds
spec:
  broker:
    secretRef: {name: rabbit-connection}
  vhost: /shop
  source:
    ownership: External
    queue: {name: refunds, type: classic}
  deadLetter:
    ownership: External
    name: refunds_error
    queueType: classic
    survey: true
