{{- $mode := toString .Values.admission.mode }}
{{- if has $mode (list "Deny" "Warn") }}
{{- $stamp := .Values.admission.stampRequester }}
{{- $canStamp := .Capabilities.APIVersions.Has "admissionregistration.k8s.io/v1/MutatingAdmissionPolicy" }}
{{- $stamps := or (eq $stamp "Always") (and (eq $stamp "Auto") $canStamp) }}
{{- range $path, $_ := .Files.Glob "files/admission/*.yaml" }}
{{- range splitList "\n---\n" ($.Files.Get $path) }}
{{- $object := fromYaml . }}
{{- if or (hasPrefix "Validating" $object.kind) (and $stamps (hasPrefix "Mutating" $object.kind)) }}
{{- if eq $object.kind "ValidatingAdmissionPolicyBinding" }}
{{- $_ := set $object.spec "validationActions" (list $mode) }}
{{- end }}
{{- range $object.spec.variables }}
{{- if eq .name "clusterFloor" }}
{{- $_ := set . "expression" (squote $.Values.admission.clusterFloor) }}
{{- else if and (eq .name "caller") (not ($.Values.console).enabled) (not $.Values.admission.teamConsole) }}
{{- /* Operators without the team console accept only this expression, and still run during an upgrade. */}}
{{- $_ := set . "expression" "request.userInfo.username" }}
{{- end }}
{{- end }}
---
apiVersion: {{ $object.apiVersion }}
kind: {{ $object.kind }}
metadata:
  {{- include "redrive.metadata" (dict "root" $ "name" $object.metadata.name) | nindent 2 }}
spec:
  {{- toYaml $object.spec | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
