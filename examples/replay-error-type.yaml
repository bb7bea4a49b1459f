# Moves all dead letters with one error type to the quarantine queue `schema` of the pipeline, so that you can replay
# the others. The consumer must have set the header (docs/guides/frameworks.md#why-a-message-failed): a message that
# was only rejected has no error type.
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-schema-errors
spec:
  pipelineRef: {name: orders}
  to: {quarantine: {category: schema}}
  select:
    headers: {x-error-type: SchemaError}
  pace: {messagesPerSecond: 100}
  # This is the default for a quarantine queue, because it has no consumers.
  guard: {requireConsumers: false}
  justification: "put unreadable orders aside, ORD-1130"
