# Ten messages first, then the rest. Apply both. The second replay makes its plan after the first has ended, and waits
# because of `suspend`. Resume it when the ten messages have succeeded:
#
#   kubectl wait --for=condition=Succeeded dlqreplay/orders-ten
#   redrive resume orders-rest
#
# Without the command redrive:
#
#   kubectl patch dlqreplay orders-rest --field-manager=flux-client-side-apply \
#     --type merge -p '{"spec": {"suspend": false}}'
#
# A moved message that fails again returns to the dead-letter queue immediately, without retries (onFailure). You
# therefore see failures within seconds.
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-ten
spec:
  pipelineRef: {name: orders}
  select: {limit: 10}
  pace: {messagesPerSecond: 1}
  # Pause when three of the ten messages have failed again.
  guard: {sample: 10, minReturns: 3}
  justification: "first ten of ORD-1123, fixed in 4.2.1"
---
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-rest
spec:
  pipelineRef: {name: orders}
  pace: {messagesPerSecond: 50}
  # If 20 percent of the last 50 messages fail again, the replay pauses for five minutes and then moves five messages
  # as a test. After three failed tests it stops permanently. Failed messages are in the dead-letter queue again.
  guard:
    stopOnReturnPercent: 20
    sample: 50
    canary: {messages: 5, after: 5m, tries: 3}
  justification: "the rest of ORD-1123, fixed in 4.2.1"
  suspend: true
