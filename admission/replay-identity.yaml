# Verifies that a replay names the users who requested and approved it.
#
# The names in a DlqReplay are text, in which a user could write any name. Only the API server knows who sends a
# request, so only it can compare the names. Without this policy they prove nothing, and a replay that needs an
# approval ends as ApprovalUnverifiable.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replay-identity.redrive.dev
spec:
  # The API server refuses requests that it can't evaluate. Accepting them would allow forged approvals.
  failurePolicy: Fail
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
      - apiGroups: [redrive.dev]
        apiVersions: ["*"]
        operations: [CREATE, UPDATE]
        resources: [dlqreplays]
        scope: "*"
  matchConditions:
    # Changes of labels, finalizers and owner references approve nothing, so the policy ignores them. The operator,
    # garbage collection and GitOps tools therefore need no exceptions.
    - name: the-spec-changes
      expression: request.operation == 'CREATE' || object.spec != oldObject.spec
  variables:
    # The team console acts as the user redrive:console, and names the signed-in user in an extra field. It may send
    # redrive.dev/names only if the administrator has stated how its names correspond to those of the cluster.
    # Otherwise the name gets a suffix, which stays in the immutable spec.requestedBy.
    - name: caller
      expression: >-
        request.userInfo.username != 'redrive:console' ? request.userInfo.username
        : request.userInfo.extra['redrive.dev/user'][0]
        + ('redrive.dev/names' in request.userInfo.extra ? '' : ' (team console)')
    - name: requester
      expression: object.spec.?requestedBy.orValue('')
    - name: approver
      expression: object.spec.?approval.?approvedBy.orValue('')
    - name: isApproved
      expression: request.operation == 'UPDATE' && has(object.spec.approval) && !has(oldObject.spec.approval)
  validations:
    - expression: request.operation != 'CREATE' || variables.requester == variables.caller
      message: "spec.requestedBy must be the user who creates the replay: set it to your own user name"
      messageExpression: >-
        variables.caller == 'redrive:console'
        ? 'the admission policies ignore the team console: set admission.teamConsole in the release that installs them'
        : (variables.requester == '' ? 'spec.requestedBy is missing'
        : 'spec.requestedBy is ' + variables.requester + ', which is not your user name')
        + ': set it to ' + variables.caller + ', the user who creates the replay'
    - expression: request.operation != 'CREATE' || !has(object.spec.approval)
      message: "a DlqReplay can't be created with its approval: leave it out, and let another user add it to the plan"
    - expression: >-
        request.operation != 'UPDATE'
        || variables.requester == oldObject.spec.?requestedBy.orValue('')
      message: "spec.requestedBy never changes: create a new DlqReplay"
    # A replay that is older than this policy may lack a requester. The approver could then be the user who
    # requested it.
    - expression: "!variables.isApproved || variables.requester != ''"
      message: "this replay has no requester: create a new DlqReplay, with spec.requestedBy"
    - expression: "!variables.isApproved || variables.approver == variables.caller"
      message: "spec.approval.approvedBy must be the user who approves the replay: set it to your own user name"
      messageExpression: >-
        'spec.approval.approvedBy is ' + variables.approver + ', which is not your user name: set it to '
        + variables.caller + ', the user who approves'
    - expression: "!variables.isApproved || variables.approver != variables.requester"
      message: "the requester may not approve their own replay: let another user approve"
    # The cluster's authorizer checks the verb at the moment of the approval.
    - expression: >-
        !variables.isApproved || authorizer.group('redrive.dev').resource('dlqreplays')
        .namespace(object.metadata.namespace).name(object.metadata.name).check('approve').allowed()
      message: "you may not approve replays in this namespace: ask an administrator to bind the ClusterRole redrive-approver to you"
      messageExpression: >-
        variables.caller + ' may not approve replays in namespace ' + object.metadata.namespace
        + ': ask a user who may, or let the redrive-approver role be bound to ' + variables.caller
    - expression: >-
        request.operation != 'UPDATE' || !has(oldObject.spec.approval)
        || has(object.spec.approval) && object.spec.approval == oldObject.spec.approval
      message: "an approval never changes once set: set cancel, and create a new DlqReplay"
    # The operator requires the remaining rules only if the variable caller accepts names from the team console.
    - expression: >-
        request.userInfo.username != 'redrive:console'
        || request.userInfo.extra['redrive.dev/user'].map(name, name != '') == [true]
      message: "the team console must name exactly one user in the extra field redrive.dev/user"
    - expression: "!variables.isApproved || !variables.approver.endsWith(' (team console)')"
      message: "approval in the team console is off: use redrive approve, or set the chart value console.approvals.names"
    - expression: "!variables.isApproved || !variables.requester.endsWith(' (team console)')"
      message: >-
        this replay was requested in the team console while console.approvals.names was not set, so any approver could
        be its requester: request it again with redrive replay
    # lowerAscii would miss other alphabets. The name is literal text between \Q and \E.
    - expression: >-
        !variables.isApproved
        || !variables.approver.matches(r'(?i)^\Q' + variables.requester.replace(r'\E', r'\e') + r'\E$')
      message: "the names of requester and approver differ only in letter case: let another user approve"
    # A provider may let users change their names, so the team console also records their accounts. The API server
    # trusts it with the accounts as it does with the names. These rules add no variable, because earlier operators
    # accept only their own variables.
    - expression: >-
        request.operation != 'CREATE' || !has(object.spec.requesterAccount)
        || request.userInfo.username == 'redrive:console'
      message: "only the team console sets spec.requesterAccount: leave it out"
    - expression: request.operation != 'UPDATE' || object.spec.?requesterAccount == oldObject.spec.?requesterAccount
      message: "spec.requesterAccount never changes: create a new DlqReplay"
    - expression: >-
        !variables.isApproved || !has(object.spec.approval.approverAccount)
        || request.userInfo.username == 'redrive:console'
      message: "only the team console sets spec.approval.approverAccount: leave it out"
    - expression: >-
        !variables.isApproved || !has(object.spec.requesterAccount) || has(object.spec.approval.approverAccount)
        || request.userInfo.username != 'redrive:console'
      message: "this team console does not report the approver's account: upgrade it, or use redrive approve"
    - expression: >-
        !variables.isApproved || !has(object.spec.requesterAccount)
        || object.spec.approval.?approverAccount != object.spec.?requesterAccount
      message: "the approver's account has requested this replay: let another user approve"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-identity.redrive.dev
spec:
  policyName: replay-identity.redrive.dev
  # Warn and Audit would accept the request.
  validationActions: [Deny]
