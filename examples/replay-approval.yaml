# A replay that needs approval. The pipeline requires it, not the replay:
#
#   replayPolicy: {requireApproval: true, messagesWithoutApproval: 50}
#
# Up to 50 messages in 24 hours can move without approval. A replay of more messages moves none, and waits with the
# reason AwaitingApproval. Another user with the right to approve (docs/guides/approve-replays.md) checks the plan,
# and approves it for a maximum number of messages:
#
#   redrive approve orders-after-fix --limit 500 --watch
#
# Don't write spec.approval into the manifest. If you apply the manifest again, the approval is kept.
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-after-fix
spec:
  pipelineRef: {name: orders}
  select:
    reasons: [rejected]
    newerThan: 48h
  pace: {messagesPerSecond: 20}
  deadline: 4h
  justification: "fix for ORD-1123 deployed in 4.2.1"
