{{- define "stadion.controller" }}
{{- $agones := .Values.agones }}
{{- $values := $agones.controller }}
{{- $sdk := $agones.image.sdk }}
serviceAccount: {{ $agones.serviceaccount.controller.name | quote }}
requests: {cpu: 100m, memory: 256Mi}
httpPort: {{ $values.http.port }}
ports:
  - {name: http, containerPort: {{ $values.http.port }}}
{{- if eq (int $values.replicas) 1 }}
# A single Agones controller does not take the lease, so it must not overlap with ours during a migration.
strategy: {type: Recreate}
annotations:
  cluster-autoscaler.kubernetes.io/safe-to-evict: {{ $values.safeToEvict | quote }}
{{- else if and $values.replicas (include "stadion.replacesAgones" .) }}
# Agones' controller cannot scale fleets under our roles, so its last Pod gives up the lease as soon as one of ours is ready.
strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: {{ sub $values.replicas 1 }}}}
{{- end }}
# The alerts miss an optional component only while it is installed.
labels:
  stadion.dev/expects-allocator: {{ empty $agones.allocator.install | ternary "false" "true" | quote }}
  stadion.dev/expects-processor: {{ include "stadion.gate" (list . "ProcessorAllocator") | empty | ternary "false" "true" | quote }}
env:
  {{- include "stadion.clientEnv" (list . $values) | nindent 2 }}
  HTTP_PORT: {{ $values.http.port }}
  LEADER_ELECTION: true
  {{- include "stadion.nodeSdkEnv" . | nindent 2 }}
  CLOUD_PRODUCT: {{ $agones.cloudProduct }}
  MIN_PORT: {{ .Values.gameservers.minPort }}
  MAX_PORT: {{ .Values.gameservers.maxPort }}
  {{- with .Values.gameservers.additionalPortRanges }}
  ADDITIONAL_PORT_RANGES: {{ toJson . }}
  {{- end }}
  {{- with (.Values.stadion.nodes | default dict).consolidateAfter }}
  CONSOLIDATE_AFTER: {{ . }}
  {{- end }}
  {{- if eq (toString .Values.stadion.recordOutput) "false" }}
  RECORD_OUTPUT: false
  {{- end }}
  {{- if not (kindIs "invalid" .Values.stadion.matchHistoryLimit) }}
  MATCH_HISTORY_LIMIT: {{ int .Values.stadion.matchHistoryLimit }}
  {{- end }}
  {{- with .Values.stadion.logUrl }}
  {{- if eq (toString $.Values.stadion.matchHistoryLimit) "0" }}
    {{- fail "stadion.logUrl: needs the match history, so stadion.matchHistoryLimit must be above 0" }}
  {{- end }}
  {{- range regexFindAll "\\{[A-Za-z]+\\}" . -1 }}
    {{- $known := list "{namespace}" "{server}" "{matchId}" "{from}" "{to}" "{fromMs}" "{toMs}" }}
    {{- if not (has . $known) }}{{ fail (printf "stadion.logUrl: has the unknown placeholder %s: use %s" . (join ", " $known)) }}{{ end }}
  {{- end }}
  LOG_URL: {{ quote . }}
  {{- end }}
  NUM_WORKERS: {{ $values.numWorkers }}
  MAX_CREATION_PARALLELISM: {{ $values.maxCreationParallelism }}
  MAX_DELETION_PARALLELISM: {{ $values.maxDeletionParallelism }}
  MAX_GAME_SERVER_CREATIONS_PER_BATCH: {{ $values.maxGameServerCreationsPerBatch }}
  MAX_GAME_SERVER_DELETIONS_PER_BATCH: {{ $values.maxGameServerDeletionsPerBatch }}
  MAX_POD_PENDING_COUNT: {{ $values.maxPodPendingCount }}
  SDK_SERVICE_ACCOUNT: {{ $agones.serviceaccount.sdk.name | quote }}
  SIDECAR_IMAGE: {{ include "stadion.image" (list . "sdk") | quote }}
  RUNNER_IMAGE: {{ include "stadion.image" (list . "runner") | quote }}
  ALWAYS_PULL_SIDECAR: {{ $sdk.alwaysPull }}
  SIDECAR_CPU_REQUEST: {{ $sdk.cpuRequest }}
  SIDECAR_CPU_LIMIT: {{ $sdk.cpuLimit }}
  SIDECAR_MEMORY_REQUEST: {{ $sdk.memoryRequest }}
  SIDECAR_MEMORY_LIMIT: {{ $sdk.memoryLimit }}
  SIDECAR_REQUESTS_RATE_LIMIT: {{ $agones.sdkServer.requestsRateLimit }}
  {{- with $sdk.securityContext }}
  SIDECAR_SECURITY_CONTEXT: {{ toJson . }}
  {{- else }}
  {{- if include "stadion.openShift" . }}
  # No user and no seccomp profile: the v2 constraints add both, and the older ones, such as anyuid, reject any profile.
  SIDECAR_SECURITY_CONTEXT: {runAsNonRoot: true, allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
  {{- end }}
  {{- end }}
  {{- with include "stadion.maxListItems" . }}
  MAX_LIST_ITEMS: {{ . }}
  {{- end }}
{{- end }}

{{- include "stadion.workload" (dict "root" . "component" "controller" "values" .Values.agones.controller) }}
{{- include "stadion.metricsService" (dict "root" . "component" "controller" "port" .Values.agones.controller.http.port) }}
{{- if .Values.agones.createPriorityClass }}
---
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
{{ include "stadion.metadata" (dict "root" . "name" .Values.agones.priorityClassName "clusterScoped" true "keep" .Values.stadion.nodeSdkServer.enabled) }}
value: 1000000
description: Schedules Stadion's components ahead of game servers.
{{- end }}
