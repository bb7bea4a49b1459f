# Moves the messages of one tenant. A message must match both conditions: `headers` compares exact strings, and
# `expression` is a CEL expression. It can read bodies only if the pipeline sets replayPolicy.allowBody. All other
# messages stay in the queue, in the same order.
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-tenant-42
spec:
  pipelineRef: {name: orders}
  select:
    headers: {x-tenant-id: "42"}
    expression: >-
      "x-order-version" in headers && headers["x-order-version"] >= 3 && properties.routingKey.startsWith("orders.")
  justification: "tenant 42 asked for its orders, SUP-881"
