{{- /* Takes (list root key). Non-empty if that value of stadion.allocator.tokens is true. An upgrade with --reuse-values may lack it. */}}
{{- define "stadion.tokens" }}
{{- if get (((first .).Values.stadion.allocator).tokens | default dict) (last .) }}true{{ end }}
{{- end }}

{{- define "stadion.allocator" }}
{{- $values := .Values.agones.allocator }}
{{- $http := $values.service.http }}
{{- $grpc := $values.service.grpc }}
serviceAccount: {{ .Values.agones.serviceaccount.allocator.name | quote }}
requests: {cpu: 50m, memory: 192Mi}
httpPort: 8080
ports:
  {{- if $http.enabled }}
  - {name: {{ $http.portName | quote }}, containerPort: {{ $http.targetPort }}}
  {{- end }}
  {{- if and $grpc.enabled (not (and $http.enabled (eq (int $http.targetPort) (int $grpc.targetPort)))) }}
  - {name: {{ $grpc.portName | quote }}, containerPort: {{ $grpc.targetPort }}}
  {{- end }}
  - {name: {{ $values.serviceMetrics.http.portName | quote }}, containerPort: 8080}
secrets:
  {{- if not $values.disableTLS }}
  - {name: tls, mountPath: /home/allocator/tls, secretName: allocator-tls}
  {{- if not $values.disableMTLS }}
  - {name: client-ca, mountPath: /home/allocator/client-ca, secretName: allocator-client-ca}
  {{- end }}
  {{- end }}
env:
  {{- include "stadion.allocationEnv" (list . $values) | nindent 2 }}
  {{- if $http.enabled }}
  HTTP_PORT: {{ $http.targetPort }}
  {{- end }}
  {{- if $grpc.enabled }}
  GRPC_PORT: {{ $grpc.targetPort }}
  {{- end }}
  HTTP_UNALLOCATED_STATUS_CODE: {{ $http.unallocatedStatusCode }}
  DISABLE_TLS: {{ $values.disableTLS }}
  DISABLE_MTLS: {{ or $values.disableMTLS $values.disableTLS }}
  {{- if include "stadion.tokens" (list . "enabled") }}
  ALLOCATOR_TOKENS: true
  BEHIND_TLS_PROXY: {{ include "stadion.tokens" (list . "behindTlsProxy") | empty | not }}
  {{- end }}
  {{- with (.Values.stadion.allocator).clientPermissions }}
  CLIENT_PERMISSIONS: {{ quote . }}
  {{- end }}
  REMOTE_ALLOCATION_TIMEOUT: {{ $values.remoteAllocationTimeout }}
  TOTAL_REMOTE_ALLOCATION_TIMEOUT: {{ $values.totalRemoteAllocationTimeout }}
{{- end }}

{{- $values := .Values.agones.allocator }}
{{- if $values.install }}
{{- include "stadion.workload" (dict "root" . "component" "allocator" "values" $values) }}
{{- with $values.service }}
  {{- $ports := list }}
  {{- if .http.enabled }}{{ $ports = append $ports .http }}{{ end }}
  {{- if and .grpc.enabled (not (and .http.enabled (eq (int .http.port) (int .grpc.port)))) }}{{ $ports = append $ports .grpc }}{{ end }}
  {{- include "stadion.service" (dict "root" $ "name" .name "component" "allocator" "values" . "ports" $ports) }}
{{- end }}
{{- with $values.serviceMetrics }}
  {{- include "stadion.metricsService" (dict "root" $ "component" "allocator" "name" .name "annotations" .annotations "port" .http.port "portName" .http.portName) }}
{{- end }}
{{- end }}
