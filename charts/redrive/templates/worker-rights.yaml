{{- if and .Values.rbac.create (eq .Values.replays.runner "job") }}
{{- $name := include "redrive.fullname" . }}
{{- $grant := dict "root" . "account" (include "redrive.workerAccount" .) }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-replay-worker" "about" "") }}
{{- range .Values.watchNamespaces | default (list "") | uniq }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-replay-worker" $name) "namespace" . "rules" $rules) $grant) }}
{{- end }}
{{- end }}
