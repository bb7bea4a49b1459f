# After the approval, the pace and the replay guard can only become stricter. A replay that has ended gets no approval.
#
# The approver has approved a plan with its pace and replay guard. A user who may edit the replay can still slow it
# down, but can't loosen these limits. The policy also checks the request that adds the approval, because the plan
# doesn't contain the other changes in that request.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: replay-after-approval.redrive.dev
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
    - name: an-approved-spec-changes
      expression: has(object.spec.approval) && object.spec != oldObject.spec
  # Each list has two entries: the old and the new values. An omitted field counts as its default, so that adding
  # or removing a field can't bypass the rule.
  variables:
    - name: numbers
      expression: >-
        ['pace.messagesPerSecond', 'pace.batch', 'pace.window', 'pace.ramp.from', 'pace.ramp.factor',
        'guard.stopOnReturnPercent', 'guard.minReturns', 'guard.canary.messages', 'guard.canary.tries',
        'guard.pauseAboveTargetDepth', 'guard.maxUnroutable']
    # The defaults of the batch and the window follow the rate.
    - name: tenths
      expression: "[oldObject.spec, object.spec].map(spec, int(spec.?pace.?messagesPerSecond.orValue(10)) / 10)"
    - name: batches
      expression: "variables.tenths.map(tenth, tenth < 50 ? 50 : tenth > 2000 ? 2000 : tenth)"
    - name: windows
      expression: "variables.tenths.map(tenth, tenth < 500 ? 500 : tenth > 1000 ? 1000 : tenth)"
    - name: specs
      expression: "[oldObject.spec, object.spec]"
    # Without a ramp the replay starts at its full rate, and without pauseAboveTargetDepth the target queue can grow
    # without limit. Both omissions count as the largest number.
    - name: numberValues
      expression: >-
        [0, 1].map(i, [variables.specs[i]].map(spec, [
        spec.?pace.?messagesPerSecond.orValue(10),
        spec.?pace.?batch.orValue(spec.?pace.?pauseBetweenBatches.hasValue() ? 50 : variables.batches[i]),
        spec.?pace.?window.orValue(variables.windows[i]), spec.?pace.?ramp.?from.orValue(9223372036854775807),
        spec.?pace.?ramp.?factor.orValue(9223372036854775807), spec.?guard.?stopOnReturnPercent.orValue(20),
        spec.?guard.?minReturns.orValue(10), spec.?guard.?canary.?messages.orValue(5),
        spec.?guard.?canary.?tries.orValue(3), spec.?guard.?pauseAboveTargetDepth.orValue(9223372036854775807),
        spec.?guard.?maxUnroutable.orValue(1)])[0])
    - name: raised
      expression: >-
        [0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10]
        .filter(i, variables.numberValues[1][i] > variables.numberValues[0][i])
        .map(i, 'spec.' + variables.numbers[i] + ' may be ' + string(variables.numberValues[0][i]) + ' at most')
    - name: spans
      expression: >-
        ['pace.pauseBetweenBatches', 'pace.ramp.every', 'guard.canary.after']
    - name: spanTexts
      expression: >-
        [oldObject.spec, object.spec].map(spec, [
        string(spec.?pace.?pauseBetweenBatches.orValue(dyn('0s'))),
        string(spec.?pace.?ramp.?every.orValue(dyn('0s'))),
        string(spec.?guard.?canary.?after.orValue(dyn('5m')))])
    # CEL durations have no days. Days come first in the text, so 1d12h becomes 24h12h, which CEL adds up.
    - name: spanValues
      expression: >-
        variables.spanTexts.map(texts, texts.map(text, duration(text.contains('d')
        ? string(int(text.substring(0, text.indexOf('d'))) * 24) + 'h' + text.substring(text.indexOf('d') + 1)
        : text)))
    - name: shortened
      expression: >-
        [0, 1, 2].filter(i, variables.spanValues[1][i] < variables.spanValues[0][i])
        .map(i, 'spec.' + variables.spans[i] + ' may be ' + variables.spanTexts[0][i] + ' at least')
    - name: samples
      expression: "[oldObject.spec, object.spec].map(spec, spec.?guard.?sample.orValue(50))"
    - name: consumers
      expression: "[oldObject.spec, object.spec].map(spec, spec.?guard.?requireConsumers.orValue(true))"
    - name: loosened
      expression: >-
        variables.raised + variables.shortened
        + (variables.samples[0] == variables.samples[1] ? []
        : ['spec.guard.sample has to stay ' + string(variables.samples[0])])
        + (variables.consumers[1] || !variables.consumers[0] ? []
        : ['spec.guard.requireConsumers has to stay true'])
  validations:
    - expression: size(variables.loosened) == 0
      message: "an approved replay may only become more restrictive: set cancel, and create a new DlqReplay"
      messageExpression: >-
        'an approved replay may only become more restrictive: ' + variables.loosened.join(', ')
        + '; for anything else set cancel, and create a new DlqReplay'
    # These rules add no variable, because earlier operators accept only their own variables.
    - expression: >-
        duration(string(object.spec.?guard.?waitForReturns.orValue(dyn('1s'))))
        >= duration(string(oldObject.spec.?guard.?waitForReturns.orValue(dyn('1s'))))
      message: >-
        an approved replay may only become more restrictive: spec.guard.waitForReturns can't be shortened; for anything
        else set cancel, and create a new DlqReplay
    - expression: has(oldObject.spec.approval) || !oldObject.?status.?summary.hasValue()
      message: "this replay has ended, and accepts no approval: create a new DlqReplay"
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: replay-after-approval.redrive.dev
spec:
  policyName: replay-after-approval.redrive.dev
  validationActions: [Deny]
