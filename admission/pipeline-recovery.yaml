# Refuses to switch recovery on, or to loosen it, where replays need approval, unless the user has the
# guard verb on retrypipelines.
#
# Automatic replays need no approval and use no budget, so the rule is a standing approval. Replays need approval if
# the pipeline's replayPolicy or the floor of its namespace says so (see pipeline-floor.yaml).
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pipeline-recovery.redrive.dev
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
        resources: [retrypipelines]
        scope: "*"
  matchConditions:
    - name: the-rule-or-its-queue-changes
      expression: >-
        has(object.spec.recovery)
        && (request.operation == 'CREATE' || object.spec.?recovery != oldObject.spec.?recovery
        || object.spec.?deadLetter != oldObject.spec.?deadLetter || object.spec.broker != oldObject.spec.broker)
  variables:
    # The same value as in pipeline-floor.yaml.
    - name: clusterFloor
      expression: "''"
    - name: floor
      expression: namespaceObject.metadata.?annotations[?'redrive.dev/replay-floor'].orValue(variables.clusterFloor)
    # An unknown entry counts as requiring approval.
    - name: needsApproval
      expression: >-
        object.spec.?replayPolicy.?requireApproval.orValue(false)
        || object.spec.?replayPolicy.?messagesWithoutApproval.hasValue()
        || size(variables.floor) > 1024
        || !variables.floor.matches('^( *(requireApproval=false|(maxRate|allowedTargets|allowBody|audit)=[^,]*) *(,|$))*$')
    # Each list has two entries: the old and the new values.
    - name: rules
      expression: "[oldObject.spec.recovery, object.spec.recovery]"
    # CEL durations have no days. Days come first in the text, so 1d12h becomes 24h12h, which CEL adds up.
    - name: delays
      expression: >-
        variables.rules.map(rule, rule.?delays.orValue(['5m', '30m', '2h', '8h', '24h'])
        .map(delay, string(delay)).map(text, duration(text.contains('d')
        ? string(int(text.substring(0, text.indexOf('d'))) * 24) + 'h' + text.substring(text.indexOf('d') + 1)
        : text)))
    - name: keepsDelays
      expression: >-
        size(variables.delays[1]) <= size(variables.delays[0])
        && [0, 1, 2, 3, 4, 5, 6, 7, 8, 9].all(i, i >= size(variables.delays[1])
        || variables.delays[1][i] >= variables.delays[0][i])
    # A further filter narrows the selection. Reasons and ages replace a default, so they may not be added.
    - name: keepsSelection
      expression: >-
        variables.rules[0].?select.orValue({}).all(filter,
        filter in variables.rules[1].?select.orValue({})
        && variables.rules[1].select[filter] == variables.rules[0].select[filter])
        && variables.rules[1].?select.orValue({}).all(filter,
        filter in ['causes', 'headers', 'expression', 'limit'] || filter in variables.rules[0].?select.orValue({}))
        && (!variables.rules[1].?includeUnknownAge.orValue(false) || variables.rules[0].?includeUnknownAge.orValue(false))
    - name: keepsQueue
      expression: >-
        object.spec.?deadLetter.?name == oldObject.spec.?deadLetter.?name
        && object.spec.?deadLetter.?ownership == oldObject.spec.?deadLetter.?ownership
        && object.spec.broker.?kafka.?replayTopic == oldObject.spec.broker.?kafka.?replayTopic
    # Without messagesPerSecond the limit follows the traffic: it is 10 without any, and may exceed any former value.
    - name: keepsPace
      expression: >-
        (variables.rules[1].?pace.?messagesPerSecond.hasValue()
        ? variables.rules[1].pace.messagesPerSecond <= variables.rules[0].?pace.?messagesPerSecond.orValue(10)
        : !variables.rules[0].?pace.?messagesPerSecond.hasValue())
        && variables.rules[1].?pace.?ramp == variables.rules[0].?pace.?ramp
        && variables.rules[1].?pace.?batch == variables.rules[0].?pace.?batch
        && variables.rules[1].?pace.?pauseBetweenBatches == variables.rules[0].?pace.?pauseBetweenBatches
        && variables.rules[1].?pace.?window == variables.rules[0].?pace.?window
  validations:
    - expression: >-
        !variables.needsApproval
        || request.operation == 'UPDATE' && has(oldObject.spec.recovery)
        && variables.keepsDelays && variables.keepsSelection && variables.keepsQueue && variables.keepsPace
        || authorizer.group('redrive.dev').resource('retrypipelines').namespace(object.metadata.namespace)
        .name(object.metadata.name).check('guard').allowed()
      message: >-
        replays need approval here, and spec.recovery replays without it: ask a user who has the guard verb
        on retrypipelines to add or loosen the rule
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pipeline-recovery.redrive.dev
spec:
  policyName: pipeline-recovery.redrive.dev
  validationActions: [Deny]
