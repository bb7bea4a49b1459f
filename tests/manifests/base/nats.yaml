apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: orders
spec:
  broker:
    nats:
      secretRef: {name: nats}
      stream: ORDERS
      consumer: billing
  source:
    ownership: External
