{{/* Image and security context of a container. Takes (list root key), where key is under agones.image. */}}
{{- define "stadion.container" -}}
image: {{ include "stadion.image" . | quote }}
imagePullPolicy: {{ (get (first .).Values.agones.image (last .)).pullPolicy }}
terminationMessagePolicy: FallbackToLogsOnError
securityContext:
  runAsNonRoot: true
  {{- if not (include "stadion.openShift" (first .)) }}
  runAsUser: 1000
  {{- end }}
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
  seccompProfile: {type: RuntimeDefault}
{{- end }}

{{/* Pod fields shared by Deployments and hooks. Takes root, component and values. */}}
{{- define "stadion.podDefaults" -}}
{{- $images := .root.Values.agones.image -}}
{{/* Otherwise a Service named "http" would set HTTP_PORT. */ -}}
enableServiceLinks: false
nodeSelector: {{ merge (dict) (.values.nodeSelector | default dict) (dict "kubernetes.io/os" "linux") | toJson }}
{{- with .values.tolerations }}
tolerations: {{- toYaml . | nindent 2 }}
{{- end }}
{{- /* The sidecar's Secret may exist only in the game namespaces, so the node SDK server needs the controller's too. */}}
{{- with list (get $images .component).pullSecret $images.controller.pullSecret | compact | uniq }}
imagePullSecrets:
  {{- range . }}
  - name: {{ quote . }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Prefers or requires the dedicated nodes. */}}
{{- define "stadion.affinity" -}}
nodeAffinity:
  {{- if .root.Values.agones.requireDedicatedNodes }}
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms:
      - matchExpressions: [{key: agones.dev/agones-system, operator: Exists}]
  {{- else }}
  preferredDuringSchedulingIgnoredDuringExecution:
    - weight: 1
      preference:
        matchExpressions: [{key: agones.dev/agones-system, operator: Exists}]
  {{- end }}
{{- end }}

{{/* Variables of every program that uses the Kubernetes API. Takes (list root componentValues). */}}
{{- define "stadion.clientEnv" -}}
API_SERVER_QPS: {{ (last .).apiServerQPS }}
API_SERVER_QPS_BURST: {{ (last .).apiServerQPSBurst }}
PROMETHEUS_EXPORTER: {{ (first .).Values.agones.metrics.prometheusEnabled }}
{{- /* Missing after an upgrade with --reuse-values, which leaves the programs' defaults in effect. */}}
{{- $nodes := (first .).Values.stadion.nodes | default dict }}
{{- if hasKey $nodes "leavingTaints" }}
LEAVING_TAINTS: {{ join "," $nodes.leavingTaints | quote }}
{{- end }}
{{- if hasKey $nodes "terminationTaints" }}
TERMINATION_TAINTS: {{ join "," $nodes.terminationTaints | quote }}
{{- end }}
{{- end }}

{{/* Takes root. Empty for the default, which every version of the programs knows. */}}
{{- define "stadion.maxListItems" -}}
{{ with int .Values.gameservers.lists.maxItems }}{{ if ne . 1000 }}{{ . }}{{ end }}{{ end }}
{{- end }}

{{/* Variables of every program that can allocate. Takes root. */}}
{{- define "stadion.engineEnv" -}}
{{- with include "stadion.maxListItems" . }}
MAX_LIST_ITEMS: {{ . }}
{{- end }}
{{- if include "stadion.gate" (list . "WasmAllocation") }}
{{- with .Values.agones.allocator.wasmCacheSize }}
WASM_CACHE_SIZE: {{ int . }}
{{- end }}
{{- end }}
{{- with (include "stadion.secretAccess" . | fromJson).reserved }}
RESERVED_SECRETS: {{ join "," . | quote }}
{{- end }}
{{- end }}

{{/* Variables of the two programs that serve allocations. Takes (list root componentValues). */}}
{{- define "stadion.allocationEnv" -}}
{{- $root := first . }}
{{- $readiness := (last .).readiness }}
{{- include "stadion.clientEnv" . }}
{{- include "stadion.engineEnv" $root }}
READINESS_SHUTDOWN_DURATION: {{ mul $readiness.periodSeconds $readiness.failureThreshold 2 }}s
{{- $tracing := $root.Values.stadion.tracing | default dict }}
{{- with $tracing.endpoint }}
OTEL_EXPORTER_OTLP_ENDPOINT: {{ quote . }}
{{- with $tracing.headersSecret }}
{{- /* A missing Secret must not stop allocations. */}}
OTEL_EXPORTER_OTLP_HEADERS: {secretKeyRef: {name: {{ quote . }}, key: headers, optional: true}}
{{- end }}
{{- end }}
{{- if include "stadion.gate" (list $root "ProcessorAllocator") }}
{{- with $root.Values.agones.allocator.processor }}
PROCESSOR_GRPC_ADDRESS: {{ .grpc.address | default (printf "agones-processor.%s.svc" $root.Release.Namespace) | quote }}
PROCESSOR_GRPC_PORT: {{ .grpc.port }}
PROCESSOR_MAX_BATCH_SIZE: {{ .maxBatchSize }}
{{- end }}
{{- end }}
{{- end }}

{{/*
A component's Deployment and PodDisruptionBudget. Takes root, component and values.
The template "stadion.COMPONENT" supplies the rest as YAML: httpPort, ports, env and requests, and optionally
serviceAccount, secrets, strategy, readinessPath, labels and annotations.
*/}}
{{- define "stadion.workload" }}
{{- $agones := .root.Values.agones }}
{{- $values := .values }}
{{- $own := include (print "stadion." .component) .root | fromYaml }}
{{- with $own.Error }}{{ fail . }}{{ end }}
{{- $name := print "agones-" .component }}
{{- $selector := merge (include "stadion.roleLabel" .component | fromYaml) (include "stadion.releaseLabels" .root | fromYaml) }}
{{- $annotations := merge (dict) ($values.annotations | default dict) ($own.annotations | default dict) }}
{{- if and $own.env.PROMETHEUS_EXPORTER $agones.metrics.prometheusServiceDiscovery }}
  {{- $annotations = merge $annotations (dict "prometheus.io/scrape" "true" "prometheus.io/path" "/metrics" "prometheus.io/port" (toString $own.httpPort)) }}
{{- end }}
{{- $logLevel := get (dict "warning" "warn" "fatal" "error" "panic" "error") $values.logLevel | default $values.logLevel }}
{{- $env := merge $own.env (dict "LOG_LEVEL" $logLevel "FEATURE_GATES" ($agones.featureGates | default "")) }}
{{- range $values.env }}{{ $_ := unset $env .name }}{{ end }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "stadion.metadata" (dict "root" .root "name" $name "component" .component) }}
spec:
  replicas: {{ get .root.Values.stadion.autoscaledSizes $name | default $values.replicas }}
  strategy:
    {{- with $values.updateStrategy | default $own.strategy }}
    {{- toYaml . | nindent 4 }}
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
    {{- end }}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- merge (dict) $selector ($own.labels | default dict) ($values.labels | default dict) | toYaml | nindent 8 }}
      {{- with $annotations }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "stadion.podDefaults" . | nindent 6 }}
      {{- with $own.serviceAccount }}
      serviceAccountName: {{ quote . }}
      {{- else }}
      automountServiceAccountToken: false
      {{- end }}
      {{- if $agones.createPriorityClass }}
      priorityClassName: {{ $agones.priorityClassName | quote }}
      {{- end }}
      {{- if $values.hostNetwork }}
      hostNetwork: true
      dnsPolicy: ClusterFirstWithHostNet
      {{- end }}
      terminationGracePeriodSeconds: {{ mul $values.readiness.periodSeconds $values.readiness.failureThreshold 3 }}
      affinity: {{- $values.affinity | default (include "stadion.affinity" . | fromYaml) | toYaml | nindent 8 }}
      topologySpreadConstraints:
        {{- with $values.topologySpreadConstraints }}
        {{- toYaml . | nindent 8 }}
        {{- else }}
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          {{- /* If the old Pods counted, an upgrade would push the new ones off the dedicated nodes. */}}
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              {{ include "stadion.roleLabel" .component }}
        {{- end }}
      containers:
        - name: {{ $name }}
          {{- include "stadion.container" (list .root .component) | nindent 10 }}
          resources: {{- $values.resources | default (dict "requests" $own.requests) | toYaml | nindent 12 }}
          {{- with $own.ports }}
          ports: {{- toYaml . | nindent 12 }}
          {{- end }}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            {{- range $key, $value := $env }}
            - name: {{ $key }}
              {{- if and (kindIs "map" $value) (hasKey $value "secretKeyRef") }}
              valueFrom: {{ toJson $value }}
              {{- else }}
              value: {{ include "stadion.string" $value | quote }}
              {{- end }}
            {{- end }}
            {{- with $values.env }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          startupProbe:
            httpGet: {path: /live, port: {{ $own.httpPort }}}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /live, port: {{ $own.httpPort }}}
            {{- toYaml $values.healthCheck | nindent 12 }}
          readinessProbe:
            httpGet: {path: {{ $own.readinessPath | default "/ready" }}, port: {{ $own.httpPort }}}
            timeoutSeconds: {{ $values.healthCheck.timeoutSeconds }}
            {{- toYaml $values.readiness | nindent 12 }}
      {{- with $own.secrets }}
          volumeMounts:
            {{- range . }}
            - {name: {{ .name }}, mountPath: {{ .mountPath }}, readOnly: true}
            {{- end }}
      volumes:
        {{- range . }}
        - name: {{ .name }}
          secret: {{- pick . "secretName" "items" | toYaml | nindent 12 }}
        {{- end }}
      {{- end }}
{{- /* A budget over a single replica would block every node drain. */}}
{{- if and $values.pdb.enabled (gt (int $values.replicas) 1) }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "stadion.metadata" (dict "root" .root "name" (print $name "-pdb")) }}
spec:
  {{ pick $values.pdb (kindIs "invalid" $values.pdb.maxUnavailable | ternary "minAvailable" "maxUnavailable") | toYaml }}
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
{{- end }}
{{- end }}
