# Source: redrive/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: causenotesets.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
# spec: the same
---
# Source: redrive/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: dlqreplays.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
# spec: the same
---
# Source: redrive/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: replayhistories.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
# spec: the same
---
# Source: redrive/templates/crds.yaml
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: retrypipelines.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
# spec: the same
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: replay-changed-by.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: object.spec != oldObject.spec
    name: the-spec-changes
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - redrive.dev
      apiVersions:
      - '*'
      operations:
      - UPDATE
      resources:
      - dlqreplays
      scope: '*'
  mutations:
  - jsonPatch:
      expression: |-
        (has(object.metadata.annotations) ? [] : [JSONPatch{op: 'add', path: '/metadata/annotations', value: {}}]) + [JSONPatch{
          op: 'add',
          path: '/metadata/annotations/redrive.dev~1changed-by',
          value: oldObject.metadata.uid + '/' + string(oldObject.metadata.generation + 1) + ' '
            + (request.userInfo.username != 'redrive:console' ? request.userInfo.username
            : request.userInfo.extra['redrive.dev/user'][0]
            + ('redrive.dev/names' in request.userInfo.extra ? '' : ' (team console)'))
        }]
    patchType: JSONPatch
  reinvocationPolicy: Never
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicy
metadata:
  name: replay-requester.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: has(object.spec) && !has(object.spec.requestedBy)
    name: the-requester-is-left-out
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - redrive.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      resources:
      - dlqreplays
      scope: '*'
  mutations:
  - jsonPatch:
      expression: |-
        [JSONPatch{
          op: 'add',
          path: '/spec/requestedBy',
          value: request.userInfo.username != 'redrive:console' ? request.userInfo.username
            : request.userInfo.extra['redrive.dev/user'][0]
            + ('redrive.dev/names' in request.userInfo.extra ? '' : ' (team console)')
        }]
    patchType: JSONPatch
  reinvocationPolicy: Never
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: replay-changed-by.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: replay-changed-by.redrive.dev
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingAdmissionPolicyBinding
metadata:
  name: replay-requester.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: replay-requester.redrive.dev
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pipeline-floor.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: request.operation == 'CREATE' || object.spec.?replayPolicy != oldObject.spec.?replayPolicy
      || object.spec.broker.?kafka.?replayTopic != oldObject.spec.broker.?kafka.?replayTopic
    name: the-guardrails-change
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - redrive.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - retrypipelines
      scope: '*'
  validations:
  - expression: variables.isReadable || variables.mayWeaken
    message: 'the minimum policy of this namespace can''t be read: correct the redrive.dev/replay-floor
      annotation'
    messageExpression: '''the redrive.dev/replay-floor annotation of namespace '' +
      object.metadata.namespace + '' can\''t be read, so no replayPolicy is known to
      be strong enough: correct it, such as'' + '' requireApproval=true,messagesWithoutApproval=50,maxRate=200,allowedTargets=WorkQueue|Quarantine,allowBody=false,audit=Required'''
  - expression: '!variables.isReadable || size(variables.weaker) == 0 || variables.mayWeaken'
    message: 'spec.replayPolicy is weaker than the minimum policy of this namespace:
      see its redrive.dev/replay-floor annotation'
    messageExpression: '''spec.replayPolicy is weaker than the minimum policy of namespace
      '' + object.metadata.namespace + '': '' + variables.weaker.join('', '') + '';
      or ask a user who has the guard verb on retrypipelines'''
  variables:
  - expression: '''requireApproval=true,maxRate=200,allowedTargets=WorkQueue|Quarantine'''
    name: clusterFloor
  - expression: namespaceObject.metadata.?annotations[?'redrive.dev/replay-floor']
    name: annotation
  - expression: variables.annotation.orValue(variables.clusterFloor)
    name: floor
  - expression: variables.annotation.hasValue() || variables.clusterFloor != ''
    name: hasFloor
  - expression: 'variables.hasFloor && size(variables.floor) <= 1024 ? variables.floor.split('','').map(entry,
      entry.trim()) : []'
    name: entries
  - expression: '!variables.hasFloor || size(variables.entries) in [1, 2, 3, 4, 5, 6]
      && variables.entries.all(entry, entry.matches(''^(requireApproval=(true|false)|messagesWithoutApproval=[0-9]{1,18}|maxRate=[0-9]{1,6}|allowedTargets=(WorkQueue|Origin|Quarantine|ParkingLot|Queue|Exchange|Discard)([|](WorkQueue|Origin|Quarantine|ParkingLot|Queue|Exchange|Discard))*|allowBody=(true|false)|audit=(BestEffort|Required))$''))
      && variables.entries.all(entry, variables.entries.exists_one(other, other.split(''='')[0]
      == entry.split(''='')[0]))'
    name: isReadable
  - expression: object.spec.?replayPolicy.?requireApproval.orValue(false)
    name: asksApproval
  - expression: 'object.spec.?replayPolicy.?messagesWithoutApproval.orValue( variables.asksApproval
      ? 50 : 9223372036854775807)'
    name: withoutApproval
  - expression: object.spec.?replayPolicy.?maxRate.orValue(100)
    name: maxRate
  - expression: object.spec.?replayPolicy.?preset.hasValue()
    name: hasPreset
  - expression: object.spec.?replayPolicy.?allowBody.orValue(variables.hasPreset)
    name: allowsBody
  - expression: 'object.spec.?replayPolicy.?allowedTargets.orValue( [''WorkQueue'',
      ''Quarantine'', ''ParkingLot''] + (variables.hasPreset ? [''Discard''] : []))'
    name: targets
  - expression: object.spec.broker.?kafka.?replayTopic.hasValue() && (request.operation
      == 'CREATE' || object.spec.broker.?kafka.?replayTopic != oldObject.spec.broker.?kafka.?replayTopic)
    name: choosesReplayTopic
  - expression: '(''requireApproval=true'' in variables.entries && !variables.asksApproval
      ? [''set requireApproval to true''] : []) + variables.entries.filter(entry, entry.startsWith(''messagesWithoutApproval=''))
      .map(entry, int(entry.split(''='')[1])).filter(most, variables.withoutApproval
      > most) .map(most, ''set messagesWithoutApproval to '' + string(most) + '' at
      most'') + variables.entries.filter(entry, entry.startsWith(''maxRate='')) .map(entry,
      int(entry.split(''='')[1])).filter(most, variables.maxRate > most) .map(most,
      ''set maxRate to '' + string(most) + '' at most'') + variables.entries.filter(entry,
      entry.startsWith(''allowedTargets='')) .map(entry, entry.split(''='')[1].split(''|''))
      .filter(allowed, !variables.targets.all(target, target in allowed)) .map(allowed,
      ''set allowedTargets to no more than '' + allowed.join('' and '')) + (variables.choosesReplayTopic
      && variables.entries.exists(entry, entry.startsWith(''allowedTargets='') && !(''Queue''
      in entry.split(''='')[1].split(''|''))) ? [''leave out broker.kafka.replayTopic'']
      : []) + (''allowBody=false'' in variables.entries && variables.allowsBody ? [variables.hasPreset
      ? ''set allowBody to false'' : ''leave out allowBody''] : []) + (''allowBody=false''
      in variables.entries && ''*'' in object.spec.?replayPolicy.?visibleHeaders.orValue([])
      ? [''list visibleHeaders by name instead of *''] : []) + (''audit=Required'' in
      variables.entries && object.spec.?replayPolicy.?audit.orValue(''BestEffort'')
      != ''Required'' ? [''set audit to Required''] : [])'
    name: weaker
  - expression: authorizer.group('redrive.dev').resource('retrypipelines').namespace(object.metadata.namespace)
      .name(object.metadata.name).check('guard').allowed()
    name: mayWeaken
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: pipeline-recovery.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  failurePolicy: Fail
  matchConditions:
  - expression: has(object.spec.recovery) && (request.operation == 'CREATE' || object.spec.?recovery
      != oldObject.spec.?recovery || object.spec.?deadLetter != oldObject.spec.?deadLetter
      || object.spec.broker != oldObject.spec.broker)
    name: the-rule-or-its-queue-changes
  matchConstraints:
    matchPolicy: Equivalent
    namespaceSelector: {}
    objectSelector: {}
    resourceRules:
    - apiGroups:
      - redrive.dev
      apiVersions:
      - '*'
      operations:
      - CREATE
      - UPDATE
      resources:
      - retrypipelines
      scope: '*'
  validations:
  - expression: '!variables.needsApproval || request.operation == ''UPDATE'' && has(oldObject.spec.recovery)
      && variables.keepsDelays && variables.keepsSelection && variables.keepsQueue &&
      variables.keepsPace || authorizer.group(''redrive.dev'').resource(''retrypipelines'').namespace(object.metadata.namespace)
      .name(object.metadata.name).check(''guard'').allowed()'
    message: 'replays need approval here, and spec.recovery replays without it: ask
      a user who has the guard verb on retrypipelines to add or loosen the rule'
  variables:
  - expression: '''requireApproval=true,maxRate=200,allowedTargets=WorkQueue|Quarantine'''
    name: clusterFloor
  - expression: namespaceObject.metadata.?annotations[?'redrive.dev/replay-floor'].orValue(variables.clusterFloor)
    name: floor
  - expression: object.spec.?replayPolicy.?requireApproval.orValue(false) || object.spec.?replayPolicy.?messagesWithoutApproval.hasValue()
      || size(variables.floor) > 1024 || !variables.floor.matches('^( *(requireApproval=false|(maxRate|allowedTargets|allowBody|audit)=[^,]*)
      *(,|$))*$')
    name: needsApproval
  - expression: '[oldObject.spec.recovery, object.spec.recovery]'
    name: rules
  - expression: 'variables.rules.map(rule, rule.?delays.orValue([''5m'', ''30m'', ''2h'',
      ''8h'', ''24h'']) .map(delay, string(delay)).map(text, duration(text.contains(''d'')
      ? string(int(text.substring(0, text.indexOf(''d''))) * 24) + ''h'' + text.substring(text.indexOf(''d'')
      + 1) : text)))'
    name: delays
  - expression: size(variables.delays[1]) <= size(variables.delays[0]) && [0, 1, 2,
      3, 4, 5, 6, 7, 8, 9].all(i, i >= size(variables.delays[1]) || variables.delays[1][i]
      >= variables.delays[0][i])
    name: keepsDelays
  - expression: variables.rules[0].?select.orValue({}).all(filter, filter in variables.rules[1].?select.orValue({})
      && variables.rules[1].select[filter] == variables.rules[0].select[filter]) &&
      variables.rules[1].?select.orValue({}).all(filter, filter in ['causes', 'headers',
      'expression', 'limit'] || filter in variables.rules[0].?select.orValue({})) &&
      (!variables.rules[1].?includeUnknownAge.orValue(false) || variables.rules[0].?includeUnknownAge.orValue(false))
    name: keepsSelection
  - expression: object.spec.?deadLetter.?name == oldObject.spec.?deadLetter.?name &&
      object.spec.?deadLetter.?ownership == oldObject.spec.?deadLetter.?ownership &&
      object.spec.broker.?kafka.?replayTopic == oldObject.spec.broker.?kafka.?replayTopic
    name: keepsQueue
  - expression: '(variables.rules[1].?pace.?messagesPerSecond.hasValue() ? variables.rules[1].pace.messagesPerSecond
      <= variables.rules[0].?pace.?messagesPerSecond.orValue(10) : !variables.rules[0].?pace.?messagesPerSecond.hasValue())
      && variables.rules[1].?pace.?ramp == variables.rules[0].?pace.?ramp && variables.rules[1].?pace.?batch
      == variables.rules[0].?pace.?batch && variables.rules[1].?pace.?pauseBetweenBatches
      == variables.rules[0].?pace.?pauseBetweenBatches && variables.rules[1].?pace.?window
      == variables.rules[0].?pace.?window'
    name: keepsPace
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pipeline-floor.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: pipeline-floor.redrive.dev
  validationActions:
  - Warn
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: pipeline-recovery.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: pipeline-recovery.redrive.dev
  validationActions:
  - Warn
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-after-approval.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: replay-after-approval.redrive.dev
  validationActions:
  - Warn
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-changed-by.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: replay-changed-by.redrive.dev
  validationActions:
  - Warn
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-identity.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: replay-identity.redrive.dev
  validationActions:
  - Warn
---
# Source: redrive/templates/admission.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-worker-status.redrive.dev
  labels:
    app.kubernetes.io/instance: redrive
    app.kubernetes.io/managed-by: Helm
    app.kubernetes.io/name: redrive
    app.kubernetes.io/part-of: redrive
    app.kubernetes.io/version: 0.1.0
    helm.sh/chart: redrive-0.1.0
spec:
  policyName: replay-worker-status.redrive.dev
  validationActions:
  - Warn
---
