# A dead-letter queue for the JetStream consumer billing of the stream ORDERS. Redrive changes neither of them.
#
#   kubectl create secret generic nats --from-literal url=nats://nats.nats:4222 --from-file creds=redrive.creds
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: billing-nats
spec:
  broker:
    nats:
      secretRef: {name: nats}
      stream: ORDERS
      consumer: billing
  source:
    ownership: External
