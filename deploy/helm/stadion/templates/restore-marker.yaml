{{- /* Shows the components that etcd was restored. Any change would hide a restore, so no field may depend on the chart's version. */}}
{{- $agones := .Values.agones }}
{{- $name := "stadion-restore-marker" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels: {{- include "stadion.releaseLabels" . | fromYaml | toYaml | nindent 4 }}
{{- $roles := dict }}
{{- if $agones.rbacEnabled }}{{ $_ := set $roles "controller" (list "list" "update") }}{{ end }}
{{- if $agones.allocator.install }}{{ $_ := set $roles "allocator" (list "list") }}{{ end }}
{{- range $component, $verbs := $roles }}
{{- $role := print $name "-" $component }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "stadion.metadata" (dict "root" $ "name" $role) }}
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [{{ $name }}], verbs: {{ toJson $verbs }}}
{{- include "stadion.binding" (dict "root" $ "name" $role "role" $role "account" (get $agones.serviceaccount $component).name) }}
{{- end }}
