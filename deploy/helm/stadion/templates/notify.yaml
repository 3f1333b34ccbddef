{{- /* `stadion notify`, from the controller's image. */}}
{{- $notify := .Values.stadion.notify | default dict }}
{{- if $notify.urlSecret }}
{{- $agones := .Values.agones }}
{{- $name := "stadion-notify" }}
{{- $namespaces := .Values.gameservers.namespaces }}
{{- if not $namespaces }}{{ fail "stadion.notify.urlSecret needs at least one namespace in gameservers.namespaces" }}{{ end }}
{{- $selector := merge (include "stadion.roleLabel" "notify" | fromYaml) (include "stadion.releaseLabels" . | fromYaml) }}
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
  - {apiGroups: [agones.dev], resources: [fleets, gameservers, gameserversets], verbs: [list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [list, watch]}
  - {apiGroups: [stadion.dev], resources: [allocationdemands, clusterhealthreports, gameserverrecords], verbs: [list, watch]}
  - {apiGroups: [allocation.agones.dev], resources: [gameserverallocations/checkmatches], verbs: [create]}
{{- range $namespaces }}
{{- include "stadion.binding" (dict "root" $ "name" $name "namespace" . "clusterRole" $name "account" $name) }}
{{- end }}
{{- end }}
---
apiVersion: apps/v1
kind: Deployment
{{ include "stadion.metadata" (dict "root" . "name" $name "component" "notify") }}
spec:
  replicas: 1
  # Two Pods would send each message twice.
  strategy: {type: Recreate}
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
        - name: notify
          {{- include "stadion.container" (list . "controller") | nindent 10 }}
          resources: {{- $notify.resources | default (dict "requests" (dict "cpu" "20m" "memory" "128Mi")) | toYaml | nindent 12 }}
          command: [node, /app/stadion.mjs]
          args:
            - --in-cluster
            - notify
            - --url-file=/etc/notify/url
            {{- range $namespaces }}
            - --namespace={{ . }}
            {{- end }}
            {{- with $notify.format }}
            - --format={{ . }}
            {{- end }}
            {{- with $notify.clusterName }}
            - {{ print "--cluster-name=" (replace "$" "$$" .) | quote }}
            {{- end }}
          {{- with $notify.env }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          volumeMounts:
            - {name: webhook, mountPath: /etc/notify, readOnly: true}
      volumes:
        - name: webhook
          secret:
            secretName: {{ quote $notify.urlSecret }}
            items: [{key: url, path: url}]
{{- end }}
