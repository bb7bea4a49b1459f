apiVersion: v1
binaryData:
  fingerprints: g4KsSsEUT0NF/J5O38lDx0RIY92uDu5M
kind: ConfigMap
metadata:
  creationTimestamp: "2026-12-31T00:50:19Z"
  labels:
    app.kubernetes.io/component: replay-plan
    app.kubernetes.io/name: redrive
    redrive.dev/replay-name: edited
    redrive.dev/replay-namespace: released-43
  name: redrive-plan-82469004-008d-404d-913a-c7f820e059ee
  namespace: released-43
  resourceVersion: "13763"
  uid: 4cb0bbe0-1f3b-442a-b276-011592ab0126
