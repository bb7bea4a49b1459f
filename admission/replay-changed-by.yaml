# Refuses an annotation redrive.dev/changed-by that names another user than the one who changes the replay.
# Approvals don't depend on this annotation.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replay-changed-by.redrive.dev
spec:
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [redrive.dev]
        apiVersions: ["*"]
        operations: [UPDATE]
        resources: [dlqreplays]
        scope: "*"
  matchConditions:
    - name: the-annotation-changes
      expression: >-
        object.metadata.?annotations[?'redrive.dev/changed-by'].orValue('')
        != oldObject.metadata.?annotations[?'redrive.dev/changed-by'].orValue('')
  variables:
    # The same expression as in replay-identity.yaml.
    - name: caller
      expression: >-
        request.userInfo.username != 'redrive:console' ? request.userInfo.username
        : request.userInfo.extra['redrive.dev/user'][0]
        + ('redrive.dev/names' in request.userInfo.extra ? '' : ' (team console)')
    - name: changedBy
      expression: object.metadata.?annotations[?'redrive.dev/changed-by'].orValue('')
    # The annotation is valid for one change of one replay, so that it can't be reused for others.
    - name: ofThisReplay
      expression: oldObject.metadata.uid + '/'
    - name: ofThisChange
      expression: variables.ofThisReplay + string(oldObject.metadata.generation + 1) + ' ' + variables.caller
  validations:
    - expression: >-
        !variables.changedBy.startsWith(variables.ofThisReplay)
        || object.spec != oldObject.spec && variables.changedBy == variables.ofThisChange
      message: "the redrive.dev/changed-by annotation names another user or another change: leave it out"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-changed-by.redrive.dev
spec:
  policyName: replay-changed-by.redrive.dev
  validationActions: [Deny]
