apiVersion: redrive.dev/v1alpha1
kind: CauseNoteSet
metadata:
  creationTimestamp: "2026-12-31T00:50:29Z"
  generation: 1
  name: orders
  namespace: released-43
  ownerReferences:
  - apiVersion: redrive.dev/v1alpha1
    kind: RetryPipeline
    name: orders
    uid: c46d3829-721e-427b-8fc4-7000573d71e2
  resourceVersion: "13769"
  uid: fb64a02e-84ff-4dc5-abca-076ce7deb56c
spec:
  notes:
  - cause: zszwvxjsvx
    owner: payments
    saved: "2026-12-31T00:50:29Z"
    summary: unknown
    text: 'Tenant renamed: replay with an edit'
