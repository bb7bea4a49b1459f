{{- /* Roles for users, to bind in each namespace with pipelines: see docs/guides/approve-replays.md. */}}
{{- if .Values.people.create }}
{{- $people := list "redrive-pipeline-viewer" "redrive-viewer" "redrive-inspector" "redrive-body-reader" "redrive-restorer" "redrive-requester" "redrive-approver" "redrive-pipeline-editor" "redrive-pipeline-guard" }}
{{- /* A release without other cluster-wide objects has only Roles. Its installer may lack rights on ClusterRoles. */}}
{{- $isClusterWide := or .Values.crds.enabled (has (toString .Values.admission.mode) (list "Deny" "Warn")) (empty .Values.watchNamespaces) }}
{{- range splitList "\n---\n" (.Files.Get "files/admission/roles.yaml") }}
{{- $role := fromYaml . }}
{{- if has $role.metadata.name $people }}
{{- $namespaces := $.Values.watchNamespaces | default list }}
{{- if $isClusterWide }}
{{- /* Another release may have created the ClusterRole. */}}
{{- $found := lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $role.metadata.name | default dict }}
{{- if eq (dig "metadata" "annotations" "meta.helm.sh/release-namespace" $.Release.Namespace $found) $.Release.Namespace }}
{{- $namespaces = prepend $namespaces "" }}
{{- end }}
{{- end }}
{{- range $namespaces }}
{{- $labels := and (not .) $.Values.people.aggregate | ternary $role.metadata.labels dict }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ empty . | ternary "ClusterRole" "Role" }}
metadata:
  {{- include "redrive.metadata" (dict "root" $ "name" $role.metadata.name "namespace" . "labels" $labels) | nindent 2 }}
rules:
  {{- toYaml $role.rules | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
