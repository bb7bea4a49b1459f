{{- if .Values.prometheusRule.enabled }}
{{- $values := .Values.prometheusRule }}
{{- $console := include "redrive.consoleUrl" . }}
{{- /* An alert that took over cases of a released alert inherits its values, unless it has an entry of its own. */}}
{{- $origins := dict "RedriveConsumersLoseMessages" "RedriveConsumerMistake" "RedriveOutageUnresolved" "RedriveDlqGrowing" "RedriveNewOutage" "RedriveOutage" }}
{{- /* The preset Essential has the alerts that page, the warnings that start a page, and these alerts. */}}
{{- $lostMessages := list "RedriveDeadLettersDropped" "RedriveDeadLettersExpiring" "RedriveMessagesNotCollected" "RedriveUnroutableMessages" }}
{{- $decisions := list "RedriveDlqNotEmpty" "RedriveMessagesGivenUp" "RedriveReplayAwaitingApproval" "RedriveReplayStopped" }}
{{- $missingInputs := list "RedriveBrokerMetricsMissing" }}
{{- $known := list }}
{{- $groups := list }}
{{- range $path, $_ := .Files.Glob "rules/*.yaml" }}
{{- range (fromYaml ($.Files.Get $path)).groups }}
{{- $rules := list }}
{{- range .rules }}
{{- if not (hasKey . "alert") }}
{{- $rules = append $rules . }}
{{- else }}
{{- $known = append $known .alert }}
{{- $change := get $values.alerts .alert | default dict }}
{{- $origin := .alert }}
{{- if and (hasKey $origins .alert) (not (hasKey $values.alerts .alert)) }}
{{- $origin = get $origins .alert }}
{{- $change = pick (get $values.alerts $origin | default dict) "enabled" "severity" "labels" }}
{{- end }}
{{- $isEssential := or (eq .labels.severity "critical") (hasKey .labels "outage") (has .alert (concat $lostMessages $decisions $missingInputs)) }}
{{- $isSelected := or (ne (toString $values.preset) "Essential") $isEssential (hasKey $values.alerts .alert) }}
{{- $isDisabled := or (has .alert $values.disabled) (has $origin $values.disabled) (eq (toString (get $change "enabled")) "false") }}
{{- if and $isSelected (not $isDisabled) }}
{{- $rules = append $rules (include "redrive.alert" (dict "alert" . "change" $change "labels" $values.alertLabels "runbooks" $values.runbookBaseUrl "console" $console) | fromYaml) }}
{{- end }}
{{- end }}
{{- end }}
{{- if $rules }}
{{- $groups = append $groups (set . "rules" $rules) }}
{{- end }}
{{- end }}
{{- end }}
{{- range concat $values.disabled (keys $values.alerts | sortAlpha) }}
{{- if not (has . $known) }}
{{- fail (printf "prometheusRule: no alert is called %s; there are %s" . ($known | sortAlpha | uniq | join ", ")) }}
{{- end }}
{{- end }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "redrive.metadata" (dict "root" . "name" (include "redrive.fullname" .) "namespace" ($values.namespace | default .Release.Namespace) "labels" $values.labels) | nindent 2 }}
spec:
  groups:
    {{- concat $groups $values.extraGroups | toYaml | nindent 4 }}
{{- end }}

{{- /* An alert with its changes from prometheusRule.alerts. Parameters: alert, change, labels, runbooks, console. */}}
{{- define "redrive.alert" -}}
{{- $alert := .alert -}}
{{- $change := .change -}}
{{- if hasKey $change "threshold" -}}
{{- $number := "([<>]=?) *[0-9.]+(\\s+unless [^<>]*)?$" -}}
{{- $expr := trim $alert.expr -}}
{{- if not (regexMatch $number $expr) -}}
{{- fail (printf "prometheusRule.alerts.%s.threshold: this alert has no threshold: disable it, and write one of your own in prometheusRule.extraGroups" $alert.alert) -}}
{{- end -}}
{{- $_ := set $alert "expr" (regexReplaceAll $number $expr (printf "${1} %v${2}" $change.threshold)) -}}
{{- end -}}
{{- with $change.for -}}
{{- $_ := set $alert "for" . -}}
{{- end -}}
{{- /* With a severity from the values, that severity alone decides whether the alert pages. */ -}}
{{- if or $change.severity ($change.labels).severity -}}
{{- $_ := unset $alert.labels "outage" -}}
{{- end -}}
{{- with .runbooks -}}
{{- $_ := set $alert.annotations "runbook_url" (printf "%s/%s" (trimSuffix "/" .) (base $alert.annotations.runbook_url)) -}}
{{- end -}}
{{- with .console -}}
{{- $_ := set $alert.annotations "console_url" (print . (include "redrive.alertConsolePath" $alert)) -}}
{{- end -}}
{{- $severity := empty $change.severity | ternary dict (dict "severity" $change.severity) -}}
{{- $_ := set $alert "labels" (mustMerge (dict) $severity ($change.labels | default dict) .labels ($alert.labels | default dict)) -}}
{{- $_ := set $alert "annotations" (mustMerge (dict) ($change.annotations | default dict) ($alert.annotations | default dict)) -}}
{{- toYaml $alert -}}
{{- end -}}

{{- /* The console's page for an alert, as a template for Prometheus. Empty for alerts on brokers and the operator. */}}
{{- define "redrive.alertConsolePath" -}}
{{- if eq .alert "RedriveOutage" -}}
{{- `{{ range printf "topk(1, pipeline:redrive_outage:dead_letters{owner=%q,resource_namespace=~%q})" $labels.owner (or $labels.resource_namespace ".+") | query }}` -}}
{{- `/pipelines/{{ .Labels.resource_namespace }}/{{ .Labels.pipeline }}{{ if .Value }}` -}}
{{- include "redrive.alertCausePath" ".Labels" -}}
{{- `{{ end }}{{ end }}` -}}
{{- else if eq .alert "RedriveNewOutage" -}}
{{- `{{ range printf "topk(1, pipeline:redrive_outage:start_time{owner=%q,resource_namespace=~%q})" $labels.owner (or $labels.resource_namespace ".+") | query }}` -}}
{{- `/pipelines/{{ .Labels.resource_namespace }}/{{ .Labels.pipeline }}{{ end }}` -}}
{{- else if contains "$labels.replay" .annotations.summary -}}
{{- `/replays/{{ $labels.resource_namespace }}/{{ $labels.replay }}` -}}
{{- else if contains "$labels.resource_namespace" (print .annotations.summary .annotations.description) -}}
{{- `/pipelines/{{ $labels.resource_namespace }}/{{ $labels.pipeline }}` -}}
{{- if eq .alert "RedriveNewCause" -}}
{{- `/causes/{{ $labels.cause }}` -}}
{{- else if .annotations.top_cause -}}
{{- include "redrive.alertCausePath" "$labels" -}}
{{- end -}}
{{- end -}}
{{- end -}}

{{- /* The path of a pipeline's top cause, if it has one. Parameter: the Prometheus variable with the pipeline's labels. */}}
{{- define "redrive.alertCausePath" -}}
{{- `{{ range printf "pipeline:redrive_top_cause:messages{resource_namespace=%q,pipeline=%q}" LABELS.resource_namespace LABELS.pipeline | query }}/causes/{{ .Labels.cause }}{{ end }}` | replace "LABELS" . -}}
{{- end -}}
