{{/* The Pod spec for a task of the hooks program. Takes root, task and args. Runs as the account stadion-TASK. */}}
{{- define "stadion.hookPod" -}}
{{ include "stadion.podDefaults" (dict "root" .root "component" "hooks" "values" .root.Values.agones.controller) }}
serviceAccountName: stadion-{{ .task }}
restartPolicy: Never
containers:
  - name: {{ .task }}
    {{- include "stadion.container" (list .root "hooks") | nindent 4 }}
    resources:
      requests: {cpu: 10m, memory: 64Mi}
    args: {{- prepend .args (print "--task=" .task) | toYaml | nindent 6 }}
{{- end }}

{{/* Takes root. Non-empty in an upgrade whose running controller is not Stadion's. An alias changes the chart's label. */}}
{{- define "stadion.replacesAgones" -}}
{{- if .Release.IsUpgrade }}
  {{- with lookup "apps/v1" "Deployment" .Release.Namespace "agones-controller" }}
    {{- if not (or
      (dig "metadata" "labels" "chart" "" . | hasPrefix "stadion-")
      (hasKey .spec.template.metadata.labels "stadion.dev/expects-allocator")) }}true{{ end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Takes root. The name of the controller's pull secret, if it does not exist. The upgrade itself may create it. */}}
{{- define "stadion.missingPullSecret" -}}
{{- with .Values.agones.image.controller.pullSecret }}
  {{- if not (lookup "v1" "Secret" $.Release.Namespace .) }}{{ . }}{{ end }}
{{- end }}
{{- end }}
