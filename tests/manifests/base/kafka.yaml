apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: orders
spec:
  broker:
    kafka:
      secretRef: {name: kafka-connection}
  source:
    ownership: External
    queue: {name: orders}
  deadLetter:
    ownership: External
    name: "{queue}-dlt"
