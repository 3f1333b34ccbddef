{{- define "stadion.extensions" }}
{{- $agones := .Values.agones }}
{{- $values := $agones.extensions }}
serviceAccount: {{ $agones.serviceaccount.controller.name | quote }}
requests: {cpu: 50m, memory: 192Mi}
httpPort: {{ $values.http.port }}
ports:
  - {name: webhooks, containerPort: {{ $values.webhooks.port }}}
  - {name: http, containerPort: {{ $values.http.port }}}
{{- if $values.hostNetwork }}
# An extra Pod might find no node where the ports are free.
strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 0, maxUnavailable: 1}}
{{- end }}
secrets:
  - name: certs
    mountPath: /certs
    secretName: {{ include "stadion.webhookSecret" . }}
    {{- if eq (include "stadion.certificateSources" . | fromYaml).webhook "cert-manager" }}
    items: [{key: tls.crt, path: server.crt}, {key: tls.key, path: server.key}]
    {{- else }}
    {{- with $values.customCertSecretPath | default $agones.controller.customCertSecretPath }}
    items: {{ toJson . }}
    {{- end }}
    {{- end }}
env:
  {{- include "stadion.allocationEnv" (list . $values) | nindent 2 }}
  HTTP_PORT: {{ $values.http.port }}
  WEBHOOK_PORT: {{ $values.webhooks.port }}
  {{- include "stadion.nodeSdkEnv" . | nindent 2 }}
  CLOUD_PRODUCT: {{ $agones.cloudProduct }}
  {{- if eq (toString .Values.stadion.clearManagedFields) "false" }}
  CLEAR_MANAGED_FIELDS: false
  {{- end }}
  NUM_WORKERS: {{ $values.numWorkers }}
  {{- $flowControl := include "stadion.flowControl" . | fromJson }}
  {{- $replicas := max 1 $values.replicas }}
  MAX_WAITING_ALLOCATIONS: {{ div $flowControl.waitingAllocations $replicas | max 1 }}
  MIN_REQUEST_LIMIT: {{ int $flowControl.minRequestLimit }}
  {{- with $flowControl.waitingOutsideGke }}
  MAX_WAITING_OUTSIDE_GKE: {{ div . $replicas }}
  {{- end }}
{{- end }}

{{- $values := .Values.agones.extensions }}
{{- include "stadion.workload" (dict "root" . "component" "extensions" "values" $values) }}
{{- include "stadion.metricsService" (dict "root" . "component" "extensions" "port" $values.http.port) }}
---
apiVersion: v1
kind: Service
{{ include "stadion.metadata" (dict "root" . "name" "agones-controller-service" "component" "extensions") }}
spec:
  selector:
    {{ include "stadion.roleLabel" "extensions" }}
  ports:
    - {name: webhooks, port: 443, targetPort: webhooks}
    - {name: web, port: {{ $values.http.port }}, targetPort: http}
