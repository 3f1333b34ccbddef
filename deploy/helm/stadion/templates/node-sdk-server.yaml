{{- $agones := .Values.agones }}
{{- $values := .Values.stadion.nodeSdkServer }}
{{- if $values.enabled }}
{{- if not (has ".status.nodeName" .Values.gameservers.selectableFields) }}
  {{- fail (printf "gameservers.selectableFields: must include .status.nodeName for stadion.nodeSdkServer, got %v" .Values.gameservers.selectableFields) }}
{{- end }}
{{- $name := "stadion-node-sdk-server" }}
{{- /* Running games depend on all of these objects. */}}
{{- $namespaced := dict "root" . "name" $name "component" "node-sdk-server" "keep" true }}
{{- $global := merge (dict "clusterScoped" true) $namespaced }}
{{- $selector := include "stadion.roleLabel" "node-sdk-server" }}
{{- $openShift := include "stadion.openShift" . }}
{{- $pullPolicy := ternary "Always" "IfNotPresent" $agones.image.sdk.alwaysPull }}
---
apiVersion: apps/v1
kind: DaemonSet
{{ include "stadion.metadata" $namespaced }}
spec:
  selector:
    matchLabels:
      {{ $selector }}
  updateStrategy:
    {{- if eq (dig "type" "" ($values.updateStrategy | default dict)) "OnDelete" }}
    type: OnDelete
    {{- else }}
    type: RollingUpdate
    # Only one instance per node can hold the state, so there is no surge.
    rollingUpdate: {maxSurge: 0, maxUnavailable: {{ $values.maxUnavailable | default 1 | toJson }}}
    {{- end }}
  template:
    metadata:
      labels:
        {{ $selector }}
      annotations:
        # Games need it until the last of them has left a node that is being removed.
        cluster-autoscaler.kubernetes.io/enable-ds-eviction: "false"
        {{- if and $agones.metrics.prometheusEnabled $agones.metrics.prometheusServiceDiscovery }}
        prometheus.io/scrape: "true"
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        {{- end }}
    spec:
      {{- include "stadion.podDefaults" (dict "root" . "component" "sdk" "values" $values) | nindent 6 }}
      serviceAccountName: {{ $name }}
      {{- with $values.priorityClassName | default (ternary $agones.priorityClassName "" $agones.createPriorityClass) }}
      priorityClassName: {{ quote . }}
      {{- end }}
      securityContext:
        seccompProfile: {type: RuntimeDefault}
        {{- if $openShift }}
        # SELinux keeps ordinary containers from writing to a host path.
        seLinuxOptions: {type: spc_t}
        {{- end }}
      initContainers:
        # The kubelet creates a host path for root, and fsGroup does not apply to it.
        - name: prepare-state
          image: {{ include "stadion.image" (list . "sdk") | quote }}
          imagePullPolicy: {{ $pullPolicy }}
          command: [node, --eval, "fs.chownSync('/var/lib/stadion', 1000, 1000)"]
          resources: {{ toJson $values.resources }}
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL], add: [CHOWN]}
          volumeMounts: [{name: state, mountPath: /var/lib/stadion}]
      containers:
        - name: node-sdk-server
          image: {{ include "stadion.image" (list . "sdk") | quote }}
          imagePullPolicy: {{ $pullPolicy }}
          command: [node, --max-semi-space-size=1, --optimize-for-size, /app/node-sdk-server.mjs]
          args:
            - --max-connections={{ int $values.maxConnections }}
            - --calls-per-second={{ int $values.callsPerSecond }}
            - --requests-rate-limit={{ $agones.sdkServer.requestsRateLimit }}
            - --log-level={{ get (dict "warning" "warn" "fatal" "error" "panic" "error") $values.logLevel | default $values.logLevel }}
          env:
            - name: NODE_NAME
              valueFrom: {fieldRef: {fieldPath: spec.nodeName}}
            - name: POD_UID
              valueFrom: {fieldRef: {fieldPath: metadata.uid}}
            - name: FEATURE_GATES
              value: {{ $agones.featureGates | quote }}
            - name: PROMETHEUS_EXPORTER
              value: {{ $agones.metrics.prometheusEnabled | quote }}
            {{- with include "stadion.maxListItems" . }}
            - name: MAX_LIST_ITEMS
              value: {{ quote . }}
            {{- end }}
          ports: [{name: http, containerPort: 8080}]
          resources: {{ toJson $values.resources }}
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          livenessProbe:
            httpGet: {path: /live, port: 8080}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /ready, port: 8080}
            periodSeconds: 3
            timeoutSeconds: 5
          volumeMounts: [{name: state, mountPath: /var/lib/stadion}]
      volumes:
        - name: state
          hostPath: {path: /var/lib/stadion/{{ .Release.Namespace }}, type: DirectoryOrCreate}
---
apiVersion: v1
kind: Service
{{ include "stadion.metadata" $namespaced }}
spec:
  # Games get the IPv4 address, which needs no DNS. An existing Service keeps its address, and gains one of the other family.
  ipFamilyPolicy: PreferDualStack
  internalTrafficPolicy: Local
  # A node that loses contact with the control plane has its Pods marked unready. Health pings must still arrive.
  publishNotReadyAddresses: true
  selector:
    {{ $selector }}
  ports:
    - {name: grpc, port: 9357}
    # A service mesh must not parse these calls: the SDK server separates runs by closing their connections.
    - {name: http, port: 9358, appProtocol: tcp}
    {{- if $agones.metrics.prometheusEnabled }}
    - {name: metrics, port: 8080}
    {{- end }}
{{- if $agones.registerServiceAccounts }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "stadion.metadata" $namespaced }}
{{- end }}
{{- if $agones.rbacEnabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" $global }}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [""], resources: [pods], verbs: [list, watch]}
  - {apiGroups: [agones.dev], resources: [gameservers], verbs: [list, patch, watch]}
  {{- if $openShift }}
  # The only built-in constraint of every OpenShift version that allows a host path together with an SELinux type.
  - {apiGroups: [security.openshift.io], resources: [securitycontextconstraints], resourceNames: [privileged], verbs: [use]}
  {{- end }}
{{- include "stadion.binding" (merge (dict "account" $name "clusterRole" $name) $global) }}
{{- end }}
---
# RBAC cannot limit a role to one node. A Pod's token names its node, so admission can.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
{{ include "stadion.metadata" $global }}
spec:
  matchConstraints:
    resourceRules:
      - {apiGroups: [agones.dev], apiVersions: ["*"], operations: [UPDATE], resources: [gameservers]}
  matchConditions:
    - name: node-sdk-server
      expression: request.userInfo.username == 'system:serviceaccount:{{ .Release.Namespace }}:{{ $name }}'
  validations:
    - expression: oldObject.status.nodeName in request.userInfo.extra['authentication.kubernetes.io/node-name']
      message: a node SDK server may change only the GameServers on its own node
      reason: Forbidden
    - expression: object.spec == oldObject.spec
      message: a node SDK server may not change the spec of a GameServer
      reason: Forbidden
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
{{ include "stadion.metadata" $global }}
spec:
  policyName: {{ $name }}
  validationActions: [Deny]
{{- end }}

{{/* The variable that tells the controller and admission about the Service. */}}
{{- define "stadion.nodeSdkEnv" -}}
{{- if .Values.stadion.nodeSdkServer.enabled -}}
NODE_SDK_HOST: stadion-node-sdk-server.{{ .Release.Namespace }}.svc
{{- end }}
{{- end }}
