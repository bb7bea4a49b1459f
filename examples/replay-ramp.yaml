# Starts with one message a second, and doubles the rate every 30 seconds, up to 32 a second. The replay waits 5 seconds
# after every 100 messages, and pauses while the work queue holds more than 1,000. You can change `pace` and `guard`
# while it runs, pause it with `suspend`, and end it with `cancel`.
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-slowly
spec:
  pipelineRef: {name: orders}
  pace:
    messagesPerSecond: 32
    ramp: {from: 1, every: 30s, factor: 2}
    batch: 100
    pauseBetweenBatches: 5s
    # The maximum number of messages in flight. A crash can duplicate that many, and loses none.
    window: 50
  guard: {pauseAboveTargetDepth: 1000}
  justification: "the payment provider is back, gently"
