# For an application that reads the topic payments, and writes its failures to payments-dlt. Redrive changes neither
# topic, and creates only its ledger, payments-dlt.redrive. With Strimzi, the connection Secret is:
#
#   kubectl create secret generic kafka-connection \
#     --from-literal=bootstrapServers=my-cluster-kafka-bootstrap.kafka.svc:9093 \
#     --from-literal=credentialsSecret=my-kafka-user --from-literal=caSecret=my-cluster-cluster-ca-cert
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: payments-kafka
spec:
  broker:
    kafka:
      secretRef: {name: kafka-connection}
      consumerGroup: billing
  source:
    ownership: External
    queue: {name: payments}
  deadLetter:
    ownership: External
    name: payments-dlt
