# Sets spec.requestedBy to the user who creates a replay, if the field is omitted.
#
# This policy is only for convenience: replay-identity.yaml requires the right name in any case. It needs Kubernetes
# 1.36. On earlier versions `kubectl apply` reports an unknown kind, and users write their name themselves.
#
# Both policies in this file compute the name like the variable caller in replay-identity.yaml.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: replay-requester.redrive.dev
spec:
  failurePolicy: Fail
  # One invocation is enough, because no other admission plugin changes this field.
  reinvocationPolicy: Never
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [redrive.dev]
        apiVersions: ["*"]
        operations: [CREATE]
        resources: [dlqreplays]
        scope: "*"
  matchConditions:
    # A wrong name is not corrected here: replay-identity.yaml refuses it, so that the user notices the mistake. The
    # schema refuses a replay without a spec.
    - name: the-requester-is-left-out
      expression: has(object.spec) && !has(object.spec.requestedBy)
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          [JSONPatch{
            op: 'add',
            path: '/spec/requestedBy',
            value: request.userInfo.username != 'redrive:console' ? request.userInfo.username
              : request.userInfo.extra['redrive.dev/user'][0]
              + ('redrive.dev/names' in request.userInfo.extra ? '' : ' (team console)')
          }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: replay-requester.redrive.dev
spec:
  policyName: replay-requester.redrive.dev
---
# Writes the name of the user who changes a replay into its annotation redrive.dev/changed-by. The operator copies it
# to status.changes.
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: replay-changed-by.redrive.dev
spec:
  failurePolicy: Fail
  reinvocationPolicy: Never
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
    - name: the-spec-changes
      expression: object.spec != oldObject.spec
  mutations:
    - patchType: JSONPatch
      jsonPatch:
        expression: >-
          (has(object.metadata.annotations) ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}])
          + [JSONPatch{
            op: 'add',
            path: '/metadata/annotations/redrive.dev~1changed-by',
            value: oldObject.metadata.uid + '/' + string(oldObject.metadata.generation + 1) + ' '
              + (request.userInfo.username != 'redrive:console' ? request.userInfo.username
              : request.userInfo.extra['redrive.dev/user'][0]
              + ('redrive.dev/names' in request.userInfo.extra ? '' : ' (team console)'))
          }]
---
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: replay-changed-by.redrive.dev
spec:
  policyName: replay-changed-by.redrive.dev
