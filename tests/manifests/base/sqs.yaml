apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: orders
spec:
  broker:
    sqs:
      region: eu-west-1
      roleArn: arn:aws:iam::111122223333:role/teams/orders
  source:
    ownership: External
    queue: {name: orders}
  deadLetter:
    ownership: External
    name: "{queue}-dlq"
