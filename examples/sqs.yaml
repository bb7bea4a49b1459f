# For an application that reads the SQS queue invoices, whose redrive policy leads to invoices-dlq. Redrive changes the
# settings of neither queue.
#
# `redrive diff -f sqs.yaml` prints the role's IAM policy. Its trust policy must allow the operator's role, and require
# the external id that `kubectl get retrypipeline invoices-sqs -o wide` shows.
apiVersion: redrive.dev/v1alpha1
kind: RetryPipeline
metadata:
  name: invoices-sqs
spec:
  broker:
    sqs:
      region: eu-west-1
      roleArn: arn:aws:iam::111122223333:role/invoices-replay
  source:
    ownership: External
    queue: {name: invoices}
  deadLetter:
    ownership: External
    name: invoices-dlq
