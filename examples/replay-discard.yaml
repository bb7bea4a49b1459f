# Deletes messages. Each one gets an audit record, and `redrive undo` brings it back. Select them by their ids, which
# `redrive inspect orders --samples 1000` lists: without a selection the replay deletes the whole queue.
#
# Another user must always approve.
#
# Before Kubernetes 1.36, set spec.requestedBy to the user name that `kubectl auth whoami` prints.
apiVersion: redrive.dev/v1alpha1
kind: DlqReplay
metadata:
  name: orders-of-a-test
spec:
  pipelineRef: {name: orders}
  to: {discard: {}}
  select:
    messageIds:
      - load-test-0001
      - load-test-0002
      - load-test-0003
  justification: "left over from the load test of 2026-11-28"
