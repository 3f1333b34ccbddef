{{- /* Roles for people and CI jobs. The chart binds none of them. See docs/guides/team.md. */}}
{{- define "stadion.viewerRules" -}}
- {apiGroups: [""], resources: [events, pods], verbs: [get, list, watch]}
- {apiGroups: [""], resources: [pods/log], verbs: [get]}
- {apiGroups: [apps], resources: [controllerrevisions], verbs: [get, list, watch]}
- {apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get, list]}
- {apiGroups: [agones.dev], resources: [fleets, gameservers, gameserversets], verbs: [get, list, watch]}
- {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [get, list, watch]}
- {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [get, list, watch]}
- apiGroups: [stadion.dev]
  resources: [allocationdemands, clusterhealthreports, gameserverrecords, matchhistories]
  verbs: [get, list, watch]
# These calls change nothing.
- apiGroups: [allocation.agones.dev]
  resources: [gameserverallocations/checkmatches, gameserverallocations/getmatch, gameserverallocations/listmatches]
  verbs: [create]
{{- end }}

{{- $roles := .Values.stadion.roles | default dict }}
{{- if and .Values.agones.rbacEnabled (dig "install" true $roles) }}
{{- $common := dict "root" . "clusterScoped" true }}
{{- $labels := dict }}
{{- if $roles.aggregateToView }}{{ $_ := set $labels "rbac.authorization.k8s.io/aggregate-to-view" "true" }}{{ end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (merge (dict "name" "stadion-viewer" "labels" $labels) $common) }}
rules: {{- include "stadion.viewerRules" . | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (merge (dict "name" "stadion-releaser") $common) }}
rules: {{- include "stadion.viewerRules" . | nindent 2 }}
  - {apiGroups: [agones.dev], resources: [fleets], verbs: [create, patch, update]}
  - {apiGroups: [agones.dev], resources: [fleets/scale], verbs: [get, patch, update]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [create, patch, update]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (merge (dict "name" "stadion-operator") $common) }}
rules: {{- include "stadion.viewerRules" . | nindent 2 }}
  - {apiGroups: [allocation.agones.dev], resources: [gameserverallocations, gameserverallocations/endmatch], verbs: [create]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (merge (dict "name" "stadion-cluster-viewer") $common) }}
rules:
  - {apiGroups: [""], resources: [namespaces, nodes], verbs: [get, list, watch]}
  # The next rules find lost certificates. The Secret is a trust list, and has no keys.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [agones-mutation-webhook, zzz-agones-mutation-webhook]
    verbs: [get]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [agones-validation-webhook]
    verbs: [get]
  - {apiGroups: [apiregistration.k8s.io], resources: [apiservices], resourceNames: [v1.allocation.agones.dev], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [allocator-client-ca], verbs: [get]}
{{- end }}
