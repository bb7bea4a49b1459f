{{- if .Values.rbac.create }}
{{- $name := include "redrive.fullname" . }}
{{- $grant := dict "root" . "account" (include "redrive.account" .) }}
{{- $everything := include "redrive.rules" (dict "root" . "role" "redrive-operator" "about" "") }}
{{- $pipelines := include "redrive.rules" (dict "root" . "role" "redrive-operator" "about" "*") }}
{{- if .Values.watchNamespaces }}
{{- range .Values.watchNamespaces | uniq }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-operator" $name) "namespace" . "rules" $pipelines) $grant) }}
{{- end }}
{{- if not .Values.clusterId }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-operator" "about" "namespaces") }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-cluster-id" $name) "namespace" "kube-system" "rules" $rules) $grant) }}
{{- end }}
{{- if .Values.rbac.apiServerAddress }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-operator" "about" "services") }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-api-server-address" $name) "namespace" "default" "rules" $rules) $grant) }}
{{- end }}
{{- if .Values.rbac.readPolicies }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-operator" "about" "validatingadmissionpolicies") }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-policies" $name) "rules" $rules) $grant) }}
{{- end }}
{{- /* The Secrets for the audit stream and broker events, if they are outside the watched namespaces. */}}
{{- $own := dict }}
{{- with .Values.replays.audit.secret }}
{{- $_ := set $own $.Release.Namespace (list .) }}
{{- end }}
{{- range .Values.brokerEvents.secrets }}
{{- $parts := splitList "/" . }}
{{- $_ := set $own (index $parts 0) (append (get $own (index $parts 0) | default list) (index $parts 1)) }}
{{- end }}
{{- range $namespace, $secrets := $own }}
{{- if not (has $namespace $.Values.watchNamespaces) }}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" ($secrets | uniq) "verbs" (list "get")) | toYaml }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-secrets" $name) "namespace" $namespace "rules" $rules) $grant) }}
{{- end }}
{{- end }}
{{- else }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-operator" $name) "rules" $everything) $grant) }}
{{- end }}
{{- if .Values.rbac.watchPods }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-operator-pods" "about" "") }}
{{- range .Values.watchNamespaces | uniq | default (list "") }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-pods" $name) "namespace" . "rules" $rules) $grant) }}
{{- end }}
{{- end }}
{{- if .Values.rabbitmqClusters.enabled }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-operator-clusters" "about" "") }}
{{- $namespaces := .Values.rabbitmqClusters.namespaces | default .Values.watchNamespaces | uniq }}
{{- /* The operator watches RabbitmqClusters in all namespaces or in watchNamespaces. Elsewhere it reads them by name. */}}
{{- $byName := list }}
{{- range $rules | fromYamlArray }}
{{- $byName = append $byName (set . "verbs" (list "get")) }}
{{- end }}
{{- range $namespaces | default (list "") }}
{{- $watched := or (empty .) (has . $.Values.watchNamespaces) }}
{{- $theirs := $watched | ternary $rules (toYaml $byName) }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-clusters" $name) "namespace" . "rules" $theirs) $grant) }}
{{- end }}
{{- end }}
{{- $resources := eq .Values.replays.runner "in-process" | ternary (list "leases" "configmaps") list }}
{{- $rules := include "redrive.rules" (dict "root" . "role" "redrive-operator-workers" "about" "" "resources" $resources) }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-workers" $name) "namespace" .Release.Namespace "rules" $rules) $grant) }}
{{- end }}
