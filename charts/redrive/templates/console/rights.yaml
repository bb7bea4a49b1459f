{{- with include "redrive.console" . | fromYaml }}
{{- $aws := empty .awsRoles | ternary "" (include "redrive.awsAnnotations" $) | fromYaml }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  {{- include "redrive.consoleMetadata" (dict "root" $ "console" . "annotations" $aws) | nindent 2 }}
automountServiceAccountToken: false
{{- if $.Values.rbac.create }}
{{- /* An empty resourceNames would allow all names. redrive.refuseConsole refuses empty lists. */}}
{{- $grant := dict "root" $ "name" .name "account" .name }}
{{- include "redrive.grant" (merge (dict "rules" (include "redrive.consoleImpersonation" .)) $grant) }}
{{- if $.Values.rbac.apiServerAddress }}
{{- $rules := include "redrive.rules" (dict "root" $ "role" "redrive-operator" "about" "services") }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-api-server-address" .name) "namespace" "default" "rules" $rules) $grant) }}
{{- end }}
{{- if and .awsRoles (not $.Values.clusterId) }}
{{- $rules := include "redrive.rules" (dict "root" $ "role" "redrive-operator" "about" "namespaces") }}
{{- include "redrive.grant" (merge (dict "name" (printf "%s-cluster-id" .name) "namespace" "kube-system" "rules" $rules) $grant) }}
{{- end }}
{{- range $namespace, $secrets := .secrets }}
{{- $rules := list (dict "apiGroups" (list "") "resources" (list "secrets") "resourceNames" $secrets "verbs" (list "get")) | toYaml }}
{{- include "redrive.grant" (merge (dict "namespace" $namespace "rules" $rules) $grant) }}
{{- end }}
{{- end }}
{{- end }}

{{- define "redrive.consoleImpersonation" -}}
- apiGroups: [""]
  resources: [users]
  resourceNames: ["redrive:console"]
  verbs: [impersonate]
- apiGroups: [""]
  resources: [groups]
  resourceNames:
    {{- range .groups }}
    - {{ print "redrive:" . | quote }}
    {{- end }}
  verbs: [impersonate]
- apiGroups: [authentication.k8s.io]
  resources: [userextras/redrive.dev/user]
  verbs: [impersonate]
{{- with .approvals.names }}
- apiGroups: [authentication.k8s.io]
  resources: [userextras/redrive.dev/names]
  resourceNames: [{{ . }}]
  verbs: [impersonate]
{{- end }}
{{- end }}
