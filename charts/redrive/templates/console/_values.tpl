{{/*
The values of the team console as YAML, with the name of its objects, its host and its selector. Empty if it is off.
*/}}
{{- define "redrive.console" -}}
{{- if (.Values.console).enabled -}}
{{- $console := deepCopy .Values.console -}}
{{- /* `helm upgrade --reuse-values` uses the defaults of the installed chart, which may lack these. */ -}}
{{- $defaults := .Files.Get "files/console-defaults.yaml" | fromYaml -}}
{{- if lt (len $console) (len $defaults) -}}
{{- $console = mustMergeOverwrite $defaults $console -}}
{{- end -}}
{{- $_ := set $console "name" (printf "%s-console" (include "redrive.fullname" .)) -}}
{{- $_ := set $console "url" ($console.url | lower | trimSuffix "/") -}}
{{- include "redrive.refuseConsole" (dict "root" . "console" $console) -}}
{{- $_ := set $console "host" (urlParse $console.url).hostname -}}
{{- /* `redrive check` and `redrive version` take every Deployment with the name label redrive for an operator. */ -}}
{{- $_ := set $console "selector" (dict
  "app.kubernetes.io/name" (printf "%s-console" (include "redrive.name" . | trunc 55))
  "app.kubernetes.io/instance" .Release.Name
  "app.kubernetes.io/component" "console"
) -}}
{{- toYaml $console -}}
{{- end -}}
{{- end -}}

{{- define "redrive.consoleUrl" -}}
{{- (include "redrive.console" . | fromYaml).url | default "" -}}
{{- end -}}

{{/* Parameters: root, console, annotations (optional). */}}
{{- define "redrive.consoleMetadata" -}}
{{- $metadata := include "redrive.metadata" (dict "root" .root "name" .console.name "namespace" .root.Release.Namespace "annotations" .annotations) | fromYaml -}}
{{- mustMergeOverwrite $metadata (dict "labels" .console.selector) | toYaml -}}
{{- end -}}

{{/* Reports all missing and contradictory values in one error. Parameters: root, console. */}}
{{- define "redrive.refuseConsole" -}}
{{- $origin := "^(https://[-.A-Za-z0-9]+|http://(localhost|127\\.0\\.0\\.1))(:[0-9]{1,5})?" -}}
{{- $errors := list -}}
{{- with .console -}}
{{- $limit := ((.resources).limits).memory | toString | regexFind "^[0-9]+[MG]i$" -}}
{{- $limitMiB := mul (regexFind "[0-9]+" $limit) (hasSuffix "Gi" $limit | ternary 1024 1) -}}
{{- $neededMiB := add .scanMemoryMiB 256 -}}
{{- range $message, $isValid := dict
  "console.url: set it to an https URL without a path, such as https://redrive.example.com" (regexMatch (print $origin "$") .url)
  "console.oidc.issuer: set it to the provider's https URL, such as https://id.example.com" (regexMatch (print $origin "(/[^?#]*)?$") .oidc.issuer)
  "console.oidc.clientId: set it to the id of the console's client at the provider" .oidc.clientId
  "console.oidc.secretName: name a Secret with the key clientSecret" .oidc.secretName
  "console.groups: list the provider's groups whose members may sign in" .groups
  "console.secrets: list at least one Secret for each namespace" (eq (len .secrets) (values .secrets | compact | len))
  (printf "console.resources.limits.memory: set it to at least %dMi, or lower console.scanMemoryMiB" $neededMiB) (or (not $limit) (ge $limitMiB $neededMiB))
  "console.httpRoute.parentRefs: name a Gateway, such as [{name: public, sectionName: https}]" (or (not .httpRoute.enabled) .httpRoute.parentRefs)
  "console.httpRoute.requestTimeout: set it to a duration such as 30m, or to Omit" (regexMatch "^(Omit|([0-9]{1,5}(h|m|s|ms)){0,4})$" (.httpRoute.requestTimeout | default ""))
  "console.port: with hostNetwork, use another port than metrics.port and health.port" (not (and .hostNetwork $.root.Values.hostNetwork (has (int .port) (list (int $.root.Values.metrics.port) (int $.root.Values.health.port)))))
  "console.networkPolicy: set networkPolicy.enabled, or these addresses restrict nothing" (or $.root.Values.networkPolicy.enabled (not (or .networkPolicy.from .networkPolicy.provider.to)))
  "serviceAccount.name: this is the console's account; give the operator another one" (ne .name (include "redrive.account" $.root))
-}}
{{- if not $isValid -}}
{{- $errors = append $errors $message -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- with $errors -}}
{{- fail (print "\n" (join "\n" .)) -}}
{{- end -}}
{{- end -}}

{{/* The file of `redrive console --team-config`. Parameters: root, console. */}}
{{- define "redrive.consoleConfig" -}}
{{- $values := .root.Values -}}
{{- with .console -}}
{{- $oidc := set (omit .oidc "secretName" "caSecretName") "clientSecretFile" "/etc/redrive/clientSecret" -}}
{{- if .oidc.caSecretName -}}
{{- $_ := set $oidc "caFile" "/etc/redrive/ca.crt" -}}
{{- end -}}
{{- pick . "url" "sessionSeconds" "groups" "secrets" "approvals" "scanMemoryMiB" "minScanIntervalSeconds" | toYaml }}
{{- with .awsRoles }}
{{ dict "awsRoles" . | toYaml }}
{{- with $values.clusterId }}
clusterId: {{ quote . }}
{{- end }}
{{- end }}
{{ dict
  "clusterName" (.clusterName | default .host)
  "listen" (printf "%s:%v" $values.bindAddress .port)
  "namespaces" (concat .namespaces $values.watchNamespaces (keys .secrets) | uniq | sortAlpha)
  "allowLocalBrokers" $values.allowLocalBrokers
  "oidc" $oidc
  | toYaml
-}}
{{- end -}}
{{- end -}}
