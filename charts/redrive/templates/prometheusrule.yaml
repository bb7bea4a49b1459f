{{- if .Values.prometheusRule.enabled }}
{{- $values := .Values.prometheusRule }}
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
{{- if not (or (has .alert $values.disabled) (eq (toString (get $change "enabled")) "false")) }}
{{- $rules = append $rules (include "redrive.alert" (dict "alert" . "change" $change "labels" $values.alertLabels) | fromYaml) }}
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

{{- /* An alert with its changes from prometheusRule.alerts. Parameters: alert, change, labels. */}}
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
{{- $severity := empty $change.severity | ternary dict (dict "severity" $change.severity) -}}
{{- $_ := set $alert "labels" (mustMerge (dict) $severity ($change.labels | default dict) .labels ($alert.labels | default dict)) -}}
{{- $_ := set $alert "annotations" (mustMerge (dict) ($change.annotations | default dict) ($alert.annotations | default dict)) -}}
{{- toYaml $alert -}}
{{- end -}}
