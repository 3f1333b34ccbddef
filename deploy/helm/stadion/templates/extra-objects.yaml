{{- /* The named templates of the Agones chart, which the entries may include. */}}
{{- define "agones.name" }}{{ include "stadion.name" . }}{{ end }}
{{- define "agones.fullname" }}{{ include "stadion.fullName" . }}{{ end }}
{{- define "agones.chart" }}{{ include "stadion.chart" . }}{{ end }}

{{- range $entry := .Values.agones.extraObjects }}
  {{- if not (kindIs "string" $entry) }}{{ $entry = toYaml $entry }}{{ end }}
---
{{ tpl $entry $ }}
{{- end }}
