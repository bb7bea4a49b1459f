{{/*
The rules of a role in admission/roles.yaml, which is the only file that contains them.

Parameters: root, role; about: "" selects all rules, "*" those without resourceNames, and the name of a resource
those with resourceNames for this resource; resources (optional): only rules that begin with one of these.
*/}}
{{- define "redrive.rules" -}}
{{- $found := list -}}
{{- range splitList "\n---\n" (.root.Files.Get "files/admission/roles.yaml") -}}
{{- $role := fromYaml . -}}
{{- if eq $role.metadata.name $.role -}}
{{- range $role.rules -}}
{{- $named := hasKey . "resourceNames" -}}
{{- $wanted := or (eq $.about "") (and (eq $.about "*") (not $named)) (and $named (has $.about .resources)) -}}
{{- if and $wanted (or (not $.resources) (has (first .resources) $.resources)) -}}
{{- $found = append $found . -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- if not $found -}}
{{- fail (printf "admission/roles.yaml has no rules of %s about %q" .role .about) -}}
{{- end -}}
{{- toYaml $found -}}
{{- end -}}

{{/*
A role with its binding to a service account in the release's namespace. Parameters: root, name, account, rules
(YAML); namespace (omitted for a ClusterRole).
*/}}
{{- define "redrive.grant" -}}
{{- $metadata := include "redrive.metadata" (dict "root" .root "name" .name "namespace" .namespace) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .namespace | empty | ternary "ClusterRole" "Role" }}
metadata:
  {{- $metadata | nindent 2 }}
rules:
  {{- .rules | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ .namespace | empty | ternary "ClusterRoleBinding" "RoleBinding" }}
metadata:
  {{- $metadata | nindent 2 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ .namespace | empty | ternary "ClusterRole" "Role" }}
  name: {{ .name }}
subjects:
  - kind: ServiceAccount
    name: {{ .account }}
    namespace: {{ .root.Release.Namespace }}
{{- end -}}
