# Lets a replay worker write only status.progress.
#
# A replay worker has the right to patch the status of every replay, because RBAC can't restrict this right further.
# It also reads messages that producers wrote, so it is the component that is most likely to be compromised. It must
# not be able to report that a replay is approved, or that a running replay has ended.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replay-worker-status.redrive.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [redrive.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [dlqreplays, dlqreplays/status]
        scope: "*"
  matchConditions:
    # Matches the service account by its name, because the operator can run in any namespace. The policy only removes
    # rights, so another account with this name gains none.
    - name: a-worker-writes
      expression: >-
        request.userInfo.username.startsWith('system:serviceaccount:')
        && request.userInfo.username.endsWith(':redrive-replay-worker')
  variables:
    # subResource is missing if the request is for the replay itself.
    - name: isStatus
      expression: "request.?subResource.orValue('') == 'status'"
    - name: before
      expression: "dyn(oldObject.?status.orValue(dyn({})))"
    - name: after
      expression: "dyn(object.?status.orValue(dyn({})))"
  validations:
    - expression: variables.isStatus
      message: "a worker may only write status.progress: change the replay as a user"
    - expression: >-
        !variables.isStatus || variables.after.all(field, field == 'progress'
        || field in variables.before && variables.after[field] == variables.before[field])
        && variables.before.all(field, field == 'progress' || field in variables.after)
      message: "a worker may only write status.progress: the operator writes the rest of the status"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-worker-status.redrive.dev
spec:
  policyName: replay-worker-status.redrive.dev
  validationActions: [Deny]
