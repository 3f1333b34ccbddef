{{- /* The dashboard for support, from the controller's image. */}}
{{- $dashboard := .Values.stadion.dashboard | default dict }}
{{- if $dashboard.tokenSecret }}
{{- $agones := .Values.agones }}
{{- $name := "stadion-dashboard" }}
{{- $namespaces := .Values.gameservers.namespaces }}
{{- if not $dashboard.hosts }}{{ fail "stadion.dashboard.hosts: must list at least one host name when stadion.dashboard.tokenSecret is set" }}{{ end }}
{{- if not $namespaces }}{{ fail "gameservers.namespaces: must list at least one namespace when stadion.dashboard.tokenSecret is set" }}{{ end }}
{{- $selector := merge (include "stadion.roleLabel" "dashboard" | fromYaml) (include "stadion.releaseLabels" . | fromYaml) }}
{{- if $agones.registerServiceAccounts }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "stadion.metadata" (dict "root" . "name" $name) }}
{{- end }}
{{- if $agones.rbacEnabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (dict "root" . "name" $name "clusterScoped" true) }}
rules:
  - {apiGroups: [""], resources: [events, pods], verbs: [list, watch]}
  - {apiGroups: [""], resources: [pods, pods/log], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [list, watch]}
  - {apiGroups: [metrics.k8s.io], resources: [pods], verbs: [list]}
  - {apiGroups: [agones.dev], resources: [fleets, gameservers, gameserversets], verbs: [list, watch]}
  - {apiGroups: [agones.dev], resources: [gameservers], verbs: [get]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [list, watch]}
  - apiGroups: [stadion.dev]
    resources: [allocationdemands, clusterhealthreports, gameserverrecords, matchhistories]
    verbs: [list, watch]
  {{- /* This call only asks for the outcomes of matches. */}}
  - {apiGroups: [allocation.agones.dev], resources: [gameserverallocations/checkmatches], verbs: [create]}
{{- range $namespaces }}
{{- include "stadion.binding" (dict "root" $ "name" $name "namespace" . "clusterRole" $name "account" $name) }}
{{- end }}
{{- end }}
---
apiVersion: v1
kind: Service
{{ include "stadion.metadata" (dict "root" . "name" $name "component" "dashboard") }}
spec:
  type: ClusterIP
  selector: {{- toYaml $selector | nindent 4 }}
  ports:
    - {name: http, port: 80, targetPort: http}
---
apiVersion: apps/v1
kind: Deployment
{{ include "stadion.metadata" (dict "root" . "name" $name "component" "dashboard") }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- toYaml $selector | nindent 6 }}
  template:
    metadata:
      labels: {{- toYaml $selector | nindent 8 }}
    spec:
      {{- include "stadion.podDefaults" (dict "root" . "component" "controller" "values" $agones.controller) | nindent 6 }}
      serviceAccountName: {{ $name }}
      affinity: {{- include "stadion.affinity" (dict "root" .) | nindent 8 }}
      containers:
        - name: dashboard
          {{- include "stadion.container" (list . "controller") | nindent 10 }}
          resources: {{- $dashboard.resources | default (dict "requests" (dict "cpu" "50m" "memory" "192Mi")) | toYaml | nindent 12 }}
          command: [node, /app/stadion.mjs]
          args:
            - --in-cluster
            - support-dashboard
            - --token-file=/etc/dashboard/token
            {{- range $dashboard.hosts }}
            - --host={{ . }}
            {{- end }}
            {{- range $namespaces }}
            - --game-namespace={{ . }}
            {{- end }}
          ports:
            - {name: http, containerPort: 8080}
          {{- /* An HTTP probe would fail at the limit of connections, and cut off those who have one. */}}
          readinessProbe:
            tcpSocket: {port: http}
            periodSeconds: 3
          volumeMounts:
            - {name: token, mountPath: /etc/dashboard, readOnly: true}
      volumes:
        - name: token
          secret:
            secretName: {{ quote $dashboard.tokenSecret }}
            {{- /* Otherwise the kubelet would keep the file of a Secret that was deleted, and its token would stay valid. */}}
            optional: true
            items: [{key: token, path: token}]
{{- end }}
