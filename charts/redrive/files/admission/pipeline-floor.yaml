# Refuses a pipeline whose replayPolicy is weaker than the floor of its namespace, unless the user has the
# guard verb on retrypipelines.
#
# Without a floor, a user who may edit a pipeline could switch approval off, replay, and switch it on again.
# The floor also applies to a pipeline that is deleted and created again.
#
# The floor is the namespace's annotation redrive.dev/replay-floor. Its entries are separated by commas:
#
#   requireApproval=true,messagesWithoutApproval=50,maxRate=200,
#   allowedTargets=WorkQueue|Quarantine,allowBody=false,audit=Required
#
# Write the annotation in one line, with each entry at most once. Spaces around entries are allowed. An omitted
# entry sets no limit. Without the annotation, the variable clusterFloor below applies. A floor that can't be
# read counts as the strictest: no replayPolicy is then strong enough.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pipeline-floor.redrive.dev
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
    # The other fields of a pipeline that is older than the floor can still be edited.
    - name: the-guardrails-change
      expression: >-
        request.operation == 'CREATE' || object.spec.?replayPolicy != oldObject.spec.?replayPolicy
        || object.spec.broker.?kafka.?replayTopic != oldObject.spec.broker.?kafka.?replayTopic
  variables:
    # The floor of namespaces without the annotation, in the same format. Empty: none. Only this expression may
    # differ between clusters.
    - name: clusterFloor
      expression: "''"
    - name: annotation
      expression: namespaceObject.metadata.?annotations[?'redrive.dev/replay-floor']
    - name: floor
      expression: variables.annotation.orValue(variables.clusterFloor)
    - name: hasFloor
      expression: variables.annotation.hasValue() || variables.clusterFloor != ''
    # The length is limited, so that no annotation can exceed the API server's cost limit for expressions.
    - name: entries
      expression: >-
        variables.hasFloor && size(variables.floor) <= 1024
        ? variables.floor.split(',').map(entry, entry.trim()) : []
    # An unknown or repeated entry is a mistake, and makes the whole floor unreadable.
    - name: isReadable
      expression: >-
        !variables.hasFloor || size(variables.entries) in [1, 2, 3, 4, 5, 6]
        && variables.entries.all(entry, entry.matches('^(requireApproval=(true|false)|messagesWithoutApproval=[0-9]{1,18}|maxRate=[0-9]{1,6}|allowedTargets=(WorkQueue|Origin|Quarantine|ParkingLot|Queue|Exchange|Discard)([|](WorkQueue|Origin|Quarantine|ParkingLot|Queue|Exchange|Discard))*|allowBody=(true|false)|audit=(BestEffort|Required))$'))
        && variables.entries.all(entry, variables.entries.exists_one(other,
        other.split('=')[0] == entry.split('=')[0]))
    - name: asksApproval
      expression: object.spec.?replayPolicy.?requireApproval.orValue(false)
    - name: withoutApproval
      expression: >-
        object.spec.?replayPolicy.?messagesWithoutApproval.orValue(
        variables.asksApproval ? 50 : 9223372036854775807)
    - name: maxRate
      expression: object.spec.?replayPolicy.?maxRate.orValue(100)
    # The preset OnCall changes the defaults of these two fields.
    - name: hasPreset
      expression: object.spec.?replayPolicy.?preset.hasValue()
    - name: allowsBody
      expression: object.spec.?replayPolicy.?allowBody.orValue(variables.hasPreset)
    - name: targets
      expression: >-
        object.spec.?replayPolicy.?allowedTargets.orValue(
        ['WorkQueue', 'Quarantine', 'ParkingLot', 'Discard'])
    # A replay topic can be any topic, like the target Queue.
    - name: choosesReplayTopic
      expression: >-
        object.spec.broker.?kafka.?replayTopic.hasValue() && (request.operation == 'CREATE'
        || object.spec.broker.?kafka.?replayTopic != oldObject.spec.broker.?kafka.?replayTopic)
    - name: weaker
      expression: >-
        ('requireApproval=true' in variables.entries && !variables.asksApproval
        ? ['set requireApproval to true'] : [])
        + variables.entries.filter(entry, entry.startsWith('messagesWithoutApproval='))
        .map(entry, int(entry.split('=')[1])).filter(most, variables.withoutApproval > most)
        .map(most, 'set messagesWithoutApproval to ' + string(most) + ' at most')
        + variables.entries.filter(entry, entry.startsWith('maxRate='))
        .map(entry, int(entry.split('=')[1])).filter(most, variables.maxRate > most)
        .map(most, 'set maxRate to ' + string(most) + ' at most')
        + variables.entries.filter(entry, entry.startsWith('allowedTargets='))
        .map(entry, entry.split('=')[1].split('|'))
        .filter(allowed, !variables.targets.all(target, target in allowed))
        .map(allowed, 'set allowedTargets to no more than ' + allowed.join(' and '))
        + (variables.choosesReplayTopic && variables.entries.exists(entry, entry.startsWith('allowedTargets=')
        && !('Queue' in entry.split('=')[1].split('|'))) ? ['leave out broker.kafka.replayTopic'] : [])
        + ('allowBody=false' in variables.entries && variables.allowsBody
        ? [variables.hasPreset ? 'set allowBody to false' : 'leave out allowBody'] : [])
        + ('allowBody=false' in variables.entries && '*' in object.spec.?replayPolicy.?visibleHeaders.orValue([])
        ? ['list visibleHeaders by name instead of *'] : [])
        + ('audit=Required' in variables.entries
        && object.spec.?replayPolicy.?audit.orValue('BestEffort') != 'Required'
        ? ['set audit to Required'] : [])
    - name: mayWeaken
      expression: >-
        authorizer.group('redrive.dev').resource('retrypipelines').namespace(object.metadata.namespace)
        .name(object.metadata.name).check('guard').allowed()
  validations:
    - expression: variables.isReadable || variables.mayWeaken
      message: "the minimum policy of this namespace can't be read: correct the redrive.dev/replay-floor annotation"
      messageExpression: >-
        'the redrive.dev/replay-floor annotation of namespace ' + object.metadata.namespace
        + ' can\'t be read, so no replayPolicy is known to be strong enough: correct it, such as'
        + ' requireApproval=true,messagesWithoutApproval=50,maxRate=200,allowedTargets=WorkQueue|Quarantine,allowBody=false,audit=Required'
    - expression: "!variables.isReadable || size(variables.weaker) == 0 || variables.mayWeaken"
      message: "spec.replayPolicy is weaker than the minimum policy of this namespace: see its redrive.dev/replay-floor annotation"
      messageExpression: >-
        'spec.replayPolicy is weaker than the minimum policy of namespace ' + object.metadata.namespace + ': '
        + variables.weaker.join(', ')
        + '; or ask a user who has the guard verb on retrypipelines'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pipeline-floor.redrive.dev
spec:
  policyName: pipeline-floor.redrive.dev
  validationActions: [Deny]
