# Plans a replay of the dead letters since yesterday, and moves none. The operator reads the queue and writes the plan
# to the status: the number of messages, their error types, their target, problems, and the expected duration.
#
#   kubectl get dlqreplay orders-look -o jsonpath='{.status.plan}'
#
# The same with the command redrive:
#
#   redrive replay orders --dry-run --wait --newer-than 1d --justification "dead letters since yesterday"
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-look
spec:
  pipelineRef: {name: orders}
  select: {newerThan: 1d}
  dryRun: true
  justification: "look at what died since yesterday"
  # Deletes this resource a day after its end, so that you can use its name again.
  ttlAfterFinished: 24h
