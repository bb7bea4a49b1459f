# Roles for users, the operator and its replay workers. Bind the roles for users with `kubectl create rolebinding` in
# each namespace with pipelines. docs/install/permissions.md shows where to bind the other roles. The Helm chart
# copies all rules from this file.
#
# The roles with the verbs approve, guard, inspect, read-bodies and restore are not aggregated: the built-in roles view,
# edit and admin don't include them. Roles with the verb "*", such as cluster-admin, do.
#
# Only the roles of the operator and its replay workers include rights on a status.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-pipeline-viewer
  labels:
    # These resources contain no values from messages. The selectors and the edit of a replay do, as do audit records.
    rbac.authorization.k8s.io/aggregate-to-view: "true"
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines, replayhistories]
    verbs: [get, list, watch]
---
# Also reads replays and their audit records.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-viewer
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines, dlqreplays]
    verbs: [get, list, watch]
  - apiGroups: [redrive.dev]
    resources: [replayhistories, auditrecordsets]
    verbs: [get, list, watch]
---
# Reads errors, properties and listed headers in the team console. Reads and writes notes, which can quote errors.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-inspector
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch, inspect]
  - apiGroups: [redrive.dev]
    resources: [dlqreplays]
    verbs: [get, list, watch]
  - apiGroups: [redrive.dev]
    resources: [causenotesets]
    verbs: [get, list, create, update]
  - apiGroups: [redrive.dev]
    resources: [replayhistories, auditrecordsets]
    verbs: [get, list, watch]
---
# An inspector who also reads bodies, if the pipeline has allowBody.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-body-reader
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch, inspect, read-bodies]
  - apiGroups: [redrive.dev]
    resources: [dlqreplays]
    verbs: [get, list, watch]
  - apiGroups: [redrive.dev]
    resources: [causenotesets]
    verbs: [get, list, create, update]
  - apiGroups: [redrive.dev]
    resources: [replayhistories, auditrecordsets]
    verbs: [get, list, watch]
---
# Uploads an export in the team console, which publishes it after another user's approval. The file can contain any
# message. The user also needs redrive-body-reader.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-restorer
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [restore]
---
# Creates, edits, pauses, cancels and deletes replays.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-requester
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch]
  - apiGroups: [redrive.dev]
    resources: [dlqreplays]
    verbs: [get, list, watch, create, update, patch, delete]
  - apiGroups: [redrive.dev]
    resources: [replayhistories, auditrecordsets]
    verbs: [get, list, watch]
---
# Approves replays of other users. To request replays as well, a user also needs redrive-requester.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-approver
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch]
  - apiGroups: [redrive.dev]
    resources: [dlqreplays]
    verbs: [get, list, watch, update, patch, approve]
  - apiGroups: [redrive.dev]
    resources: [replayhistories, auditrecordsets]
    verbs: [get, list, watch]
---
# Writes pipelines whose replayPolicy is not weaker than the floor of the namespace.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-pipeline-editor
  labels:
    rbac.authorization.k8s.io/aggregate-to-edit: "true"
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch, create, update, patch, delete]
---
# The guard verb: writes pipelines with any replayPolicy and any recovery rule.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-pipeline-guard
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch, create, update, patch, delete, guard]
---
# The replay workers. They have no rights on Secrets: their credentials are mounted as files. The policy
# replay-worker-status.yaml identifies their service account by the name redrive-replay-worker, and lets it write only
# status.progress.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-replay-worker
rules:
  - apiGroups: [redrive.dev]
    resources: [dlqreplays, retrypipelines]
    verbs: [get, watch]
  - apiGroups: [redrive.dev]
    resources: [dlqreplays/status]
    verbs: [patch]
  # The API server accepts only patches that add records.
  - apiGroups: [redrive.dev]
    resources: [auditrecordsets]
    verbs: [create, patch]
---
# The operator, in every namespace whose pipelines it manages.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-operator
rules:
  - apiGroups: [redrive.dev]
    resources: [retrypipelines]
    verbs: [get, list, watch, patch]
  # The operator creates the replays of recovery rules, and deletes a replay when its ttlAfterFinished has passed.
  - apiGroups: [redrive.dev]
    resources: [dlqreplays]
    verbs: [get, list, watch, create, patch, delete]
  - apiGroups: [redrive.dev]
    resources: [retrypipelines/status, dlqreplays/status]
    verbs: [patch]
  # No role for users writes the record of finished replays.
  - apiGroups: [redrive.dev]
    resources: [replayhistories]
    verbs: [get, list, create, update]
  # A worker inside the operator writes audit records. The operator deletes the oldest ones when all are too large.
  - apiGroups: [redrive.dev]
    resources: [auditrecordsets]
    verbs: [list, create, patch, delete]
  # The operator reads Secrets by the names in its pipelines. It never lists or watches them.
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get]
  - apiGroups: [events.k8s.io]
    resources: [events]
    verbs: [create]
  # The UID of this namespace is the default cluster id in the ownership markers on the broker.
  - apiGroups: [""]
    resources: [namespaces]
    resourceNames: [kube-system]
    verbs: [get]
  # The address of the API server, which the operator refuses as a broker.
  - apiGroups: [""]
    resources: [services]
    resourceNames: [kubernetes]
    verbs: [get]
  # The operator accepts approvals only while these policies are in force.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingadmissionpolicies, validatingadmissionpolicybindings]
    resourceNames:
      - replay-identity.redrive.dev
      - replay-after-approval.redrive.dev
      - replay-worker-status.redrive.dev
      - pipeline-floor.redrive.dev
      - pipeline-recovery.redrive.dev
    verbs: [get]
---
# The operator, only if pipelines refer to RabbitmqClusters. It reads these clusters, and their Services and Secrets by
# name. If you bind this role only in the namespaces of the clusters, the operator detects a change at the next poll
# instead of at once.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-operator-clusters
rules:
  - apiGroups: [rabbitmq.com]
    resources: [rabbitmqclusters]
    verbs: [get, list, watch]
  - apiGroups: [""]
    resources: [services, secrets]
    verbs: [get]
---
# The operator, for pipelines with a consumerSelector.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-operator-pods
rules:
  - apiGroups: [""]
    resources: [pods]
    verbs: [list, watch]
---
# The operator, only in its own namespace (with a RoleBinding). It creates the Job of each replay worker, and a Secret
# with its credentials.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: redrive-operator-workers
rules:
  - apiGroups: [batch]
    resources: [jobs]
    verbs: [get, list, watch, create, delete]
  # Some clusters require this right to create a Secret that a Job owns.
  - apiGroups: [batch]
    resources: [jobs/finalizers]
    verbs: [update]
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, create, patch]
  # The fingerprints of each plan, and an earlier version's record of finished replays.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get, create, update, delete]
  # The account of the replay workers owns their Jobs, so that an uninstallation leaves no worker behind.
  - apiGroups: [""]
    resources: [serviceaccounts]
    verbs: [get]
  # The reason why a replay worker doesn't start.
  - apiGroups: [""]
    resources: [pods, events]
    verbs: [list]
  # To end a pod that a sidecar keeps running after its replay worker has failed.
  - apiGroups: [""]
    resources: [pods]
    verbs: [patch]
  # The Lease for leader election.
  - apiGroups: [coordination.k8s.io]
    resources: [leases]
    verbs: [get, create, update]
