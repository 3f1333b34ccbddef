{{- /* maintainers/rbac-rules.md gives the reason for each rule. */}}
{{- $agones := .Values.agones }}
{{- $controller := $agones.serviceaccount.controller.name }}
{{- $allocator := $agones.serviceaccount.allocator.name }}
{{- if $agones.registerServiceAccounts }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "stadion.metadata" (merge (dict "root" .) $agones.serviceaccount.controller) }}
{{- end }}

{{- if $agones.rbacEnabled }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (dict "root" . "name" $controller "clusterScoped" true) }}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [""], resources: [namespaces, nodes], verbs: [list, watch]}
  - {apiGroups: [""], resources: [pods], verbs: [create, delete, list, update, watch]}
  - {apiGroups: [agones.dev], resources: [gameservers, gameserversets], verbs: [create, delete, get, list, update, watch]}
  - {apiGroups: [agones.dev], resources: [gameserversets], verbs: [patch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [create, delete, list, update]}
  - {apiGroups: [agones.dev], resources: [fleets], verbs: [list, watch]}
  - {apiGroups: [agones.dev], resources: [fleets/scale, fleets/status, gameserversets/status], verbs: [update]}
  - {apiGroups: [agones.dev], resources: [fleets/finalizers, gameserversets/finalizers, gameservers/finalizers], verbs: [update]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers/status], verbs: [update]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [list, watch]}
  - {apiGroups: [stadion.dev], resources: [clusterhealthreports], verbs: [create, delete, list, patch]}
  - {apiGroups: [stadion.dev], resources: [allocationkeys], verbs: [create, delete, get, list, update]}
  - {apiGroups: [stadion.dev], resources: [allocationdemands], verbs: [create, delete, list, patch, watch]}
  - {apiGroups: [stadion.dev], resources: [gameserverrecords], verbs: [create, delete, get, list]}
  - {apiGroups: [stadion.dev], resources: [matchhistories], verbs: [create, delete, list, update]}
  - {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get]}
  {{- if eq $agones.cloudProduct "auto" }}
  - {apiGroups: [admissionregistration.k8s.io], resources: [mutatingwebhookconfigurations], verbs: [get]}
  {{- end }}
{{- include "stadion.binding" (dict "root" . "name" (print $controller "-access") "clusterScoped" true "clusterRole" $controller "account" $controller) }}
{{- include "stadion.binding" (dict "root" . "name" (print $controller "-auth-reader") "namespace" "kube-system" "role" "extension-apiserver-authentication-reader" "account" $controller) }}
{{- $leases := print $controller "-leases" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "stadion.metadata" (dict "root" . "name" $leases) }}
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create, get, update]}
{{- include "stadion.binding" (dict "root" . "name" $leases "role" $leases "account" $controller) }}
{{- end }}

{{- /* As in the Agones chart, the allocator's account and role depend on allocator.install only. */}}
{{- if $agones.allocator.install }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "stadion.metadata" (merge (dict "root" .) $agones.serviceaccount.allocator) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (dict "root" . "name" "agones-allocator" "clusterScoped" true) }}
rules:
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [""], resources: [namespaces, nodes, pods], verbs: [list, watch]}
  - {apiGroups: [agones.dev], resources: [gameservers], verbs: [get, list, update, watch]}
  - {apiGroups: [agones.dev], resources: [fleets, gameserversets], verbs: [list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [list, watch]}
  - {apiGroups: [stadion.dev], resources: [clusterhealthreports], verbs: [create, delete, list, patch]}
  - {apiGroups: [stadion.dev], resources: [allocationkeys], verbs: [create, delete, get, update]}
  - {apiGroups: [stadion.dev], resources: [allocationdemands], verbs: [create, delete, patch]}
  - {apiGroups: [stadion.dev], resources: [gameserverrecords], verbs: [get]}
  - {apiGroups: [stadion.dev], resources: [matchhistories], verbs: [list]}
  {{- if include "stadion.tokens" (list . "enabled") }}
  - {apiGroups: [stadion.dev], resources: [allocatortokens], verbs: [list, watch]}
  {{- end }}
{{- include "stadion.binding" (dict "root" . "name" "agones-allocator" "clusterScoped" true "clusterRole" "agones-allocator" "account" $allocator) }}
{{- end }}
