{{/* Names and selectors match the Agones chart, so that `helm upgrade` can switch a release between the two. */}}
{{- define "stadion.name" -}}
{{ .Values.nameOverride | default "agones" | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "stadion.fullName" -}}
{{- $name := include "stadion.name" . }}
{{- $full := contains $name .Release.Name | ternary .Release.Name (printf "%s-%s" .Release.Name $name) }}
{{- .Values.fullnameOverride | default $full | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "stadion.chart" -}}
{{ printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" }}
{{- end }}

{{- define "stadion.webhookSecret" -}}
{{ include "stadion.fullName" . }}-cert
{{- end }}

{{- define "stadion.releaseLabels" -}}
app: {{ include "stadion.name" . | quote }}
release: {{ .Release.Name | quote }}
heritage: {{ .Release.Service }}
{{- end }}

{{/* Takes a component name. */}}
{{- define "stadion.roleLabel" -}}
{{ if eq . "allocator" }}multicluster.{{ end }}agones.dev/role: {{ . }}
{{- end }}

{{/*
Object metadata. Takes root and name, and optionally namespace, clusterScoped, component, labels, annotations and keep.
`keep` marks objects that running game servers depend on. They survive `helm uninstall` unless cleanup was requested.
*/}}
{{- define "stadion.metadata" -}}
{{- $labels := include "stadion.releaseLabels" .root | fromYaml }}
{{- $_ := set $labels "chart" (include "stadion.chart" .root) }}
{{- with .component }}
  {{- $labels = merge $labels (dict "component" .) (include "stadion.roleLabel" . | fromYaml) }}
{{- end }}
{{- $annotations := .annotations | default dict | deepCopy }}
{{- if and .keep (not .root.Values.agones.crds.cleanupOnDelete) }}
  {{- $_ := set $annotations "helm.sh/resource-policy" "keep" }}
  {{- $_ := set $annotations "argocd.argoproj.io/sync-options" "Delete=false,Prune=false" }}
  {{- /* Otherwise an Application that no longer renders the object would never be in sync. */}}
  {{- $_ := set $annotations "argocd.argoproj.io/compare-options" "IgnoreExtraneous" }}
{{- end -}}
metadata:
  name: {{ .name | quote }}
  {{- if not .clusterScoped }}
  namespace: {{ .namespace | default .root.Release.Namespace | quote }}
  {{- end }}
  labels: {{- mergeOverwrite $labels (.labels | default dict) | toYaml | nindent 4 }}
  {{- with $annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* Takes (list root key), where key is under agones.image. */}}
{{- define "stadion.image" -}}
{{- $images := (first .).Values.agones.image }}
{{- $image := get $images (last .) }}
{{- $tag := $image.tag | default $images.tag | default (first .).Chart.AppVersion }}
{{- $images.registry }}/{{ $image.name }}:{{ include "stadion.string" $tag }}
{{- end }}

{{/* Unlike toString, this does not print large numbers with an exponent. */}}
{{- define "stadion.string" -}}
{{ if kindIs "string" . }}{{ . }}{{ else }}{{ toJson . }}{{ end }}
{{- end }}

{{/* Takes (list root gate). Prints "true" if the gate is on. As in the programs, the first mention wins. */}}
{{- define "stadion.gate" -}}
{{- $gate := last . }}
{{- $on := get ((first .).Files.Get "feature-gates.generated.json" | fromJson) $gate }}
{{- range splitList "&" ((first .).Values.agones.featureGates | default "") | reverse }}
  {{- if hasPrefix (print $gate "=") . }}{{ $on = regexMatch "=[1tT]" . }}{{ end }}
{{- end }}
{{- if $on }}true{{ end }}
{{- end }}

{{/* Takes root. Prints "true" on OpenShift, which assigns each namespace its own user IDs. */}}
{{- define "stadion.openShift" -}}
{{- $value := .Values.stadion.openShift }}
{{- if kindIs "bool" $value | ternary $value (.Capabilities.APIVersions.Has "security.openshift.io/v1") }}true{{ end }}
{{- end }}

{{/* An externally reachable Service. Takes root, name, component, values, and ports (each with portName and protocol). */}}
{{- define "stadion.service" }}
{{- $type := .values.serviceType }}
{{- $optional := list "clusterIP" "ipFamilyPolicy" "ipFamilies" }}
{{- if eq $type "LoadBalancer" }}
  {{- $optional = concat $optional (list "loadBalancerIP" "loadBalancerSourceRanges" "externalTrafficPolicy") }}
{{- end }}
---
apiVersion: v1
kind: Service
{{ include "stadion.metadata" (dict "root" .root "name" .name "labels" (dict "component" .component) "annotations" .values.annotations) }}
spec:
  type: {{ $type }}
  {{- range $key := $optional }}
  {{- with get $.values $key }}
  {{ $key }}: {{ toJson . }}
  {{- end }}
  {{- end }}
  selector:
    {{ include "stadion.roleLabel" .component }}
  ports:
    {{- range .ports }}
    - name: {{ .portName | quote }}
      protocol: {{ .protocol | default "TCP" }}
      port: {{ .port }}
      targetPort: {{ .targetPort }}
      {{- if and .nodePort (eq $type "NodePort") }}
      nodePort: {{ .nodePort }}
      {{- end }}
      {{- with .appProtocol }}
      appProtocol: {{ quote . }}
      {{- end }}
    {{- end }}
{{- end }}

{{/* Takes root, component and port, and optionally name, portName and annotations. */}}
{{- define "stadion.metricsService" }}
---
apiVersion: v1
kind: Service
{{ include "stadion.metadata" (merge . (dict "name" (printf "agones-%s-metrics-service" .component))) }}
spec:
  selector:
    {{ include "stadion.roleLabel" .component }}
  ports:
    - name: {{ .portName | default "metrics" | quote }}
      port: {{ .port }}
      targetPort: {{ .portName | default "http" | quote }}
{{- end }}

{{/*
Binds a role to a service account. Takes the arguments of stadion.metadata, plus account and either role or clusterRole.
The account is in the release namespace unless accountNamespace is given.
*/}}
{{- define "stadion.binding" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: {{ if .clusterScoped }}Cluster{{ end }}RoleBinding
{{ include "stadion.metadata" . }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: {{ if .clusterRole }}Cluster{{ end }}Role
  name: {{ .clusterRole | default .role | quote }}
subjects:
  - kind: ServiceAccount
    name: {{ .account | quote }}
    namespace: {{ .accountNamespace | default .root.Release.Namespace | quote }}
{{- end }}
