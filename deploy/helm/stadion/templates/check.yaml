{{- /* Tells `stadion check` which image to run, and that allocation keeps its servers from other callers. */}}
{{- range .Values.gameservers.namespaces }}
---
apiVersion: v1
kind: ConfigMap
{{ include "stadion.metadata" (dict "root" $ "name" "stadion-check" "namespace" .) }}
data:
  image: {{ include "stadion.image" (list $ "testGame") | quote }}
{{- end }}
