{{- /*
API Priority and Fairness. An allocation occupies a slot of the API server until it ends, so it must not share a priority level
with the requests that it waits for. docs/reference/flow-control.md explains the numbers.

Without the levels, allocations share workload-low, which lends most of its slots and is slow to get them back. So
waitingAllocations must stay below the slots that it never lends. With the default minRequestLimit and an API server of 122 slots,
a burst takes all that it can borrow only if other levels are busy, or with --enable-aggregator-routing.
*/}}

{{- /* Takes root. Non-empty on GKE. Argo CD passes the list of APIs, but removes the suffix from the version. */}}
{{- define "stadion.isGke" }}
{{- if or
  (contains "-gke." .Capabilities.KubeVersion.Version)
  (.Capabilities.APIVersions.Has "networking.gke.io/v1")
  (eq .Values.agones.cloudProduct "gke-autopilot") }}true{{ end }}
{{- end }}

{{- /* Takes root. Prints stadion.flowControl as JSON, with auto resolved and the defaults that an upgrade with --reuse-values lacks. */}}
{{- define "stadion.flowControl" }}
{{- $values := dict "enabled" "auto" "waitingAllocations" "auto" "allocationShares" 60 "minRequestLimit" 66 }}
{{- range $key, $value := .Values.stadion.flowControl }}{{ $_ := set $values $key $value }}{{ end }}
{{- /* GKE refuses these objects, and its API server can have a fifth of the default slots. */}}
{{- $isGke := include "stadion.isGke" . | empty | not }}
{{- /* The list of APIs names no kinds if Helm knows nothing about the cluster. */}}
{{- $mayBeGke := or $isGke (not (.Capabilities.APIVersions.Has "flowcontrol.apiserver.k8s.io/v1/FlowSchema")) }}
{{- /* Such values rely on the priority levels. Without them, that many waiting allocations can take the controller's slots. */}}
{{- $needsLevels := or (ne (int $values.allocationShares) 60) (gt (int $values.waitingAllocations) 40) }}
{{- $wanted := or (not $mayBeGke) (and $needsLevels (not $isGke)) }}
{{- /* An installer who may not create roles is unlikely to have rights for these kinds. */}}
{{- if not (kindIs "bool" $values.enabled) }}{{ $_ := set $values "enabled" (and .Values.agones.rbacEnabled $wanted) }}{{ end }}
{{- if kindIs "string" $values.waitingAllocations }}
  {{- $_ := set $values "waitingAllocations" (ternary 100 (ternary 8 40 $mayBeGke) $values.enabled) }}
  {{- /* The extensions find out what Helm cannot: whether this is GKE. */}}
  {{- if and $mayBeGke (not $isGke) (not $values.enabled) }}
    {{- $_ := set $values "waitingOutsideGke" 40 }}
  {{- end }}
{{- end }}
{{- toJson $values }}
{{- end }}

{{- /* Takes root, name and shares. The level lends nothing, because lent slots take up to 10 s to return. Its queues are like workload-low's. */}}
{{- define "stadion.priorityLevel" }}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: PriorityLevelConfiguration
{{ include "stadion.metadata" (dict "root" .root "name" .name "clusterScoped" true) }}
spec:
  type: Limited
  limited:
    nominalConcurrencyShares: {{ int .shares }}
    lendablePercent: 0
    limitResponse:
      type: Queue
      queuing: {queues: 128, handSize: 6, queueLengthLimit: 50}
{{- end }}

{{- /* Takes root, name, level, precedence, distinguisher, subjects and rules. */}}
{{- define "stadion.flowSchema" }}
---
apiVersion: flowcontrol.apiserver.k8s.io/v1
kind: FlowSchema
{{ include "stadion.metadata" (dict "root" .root "name" .name "clusterScoped" true) }}
spec:
  priorityLevelConfiguration: {name: {{ .level }}}
  matchingPrecedence: {{ .precedence }}
  distinguisherMethod: {type: {{ .distinguisher }}}
  rules:
    - subjects: {{- toYaml .subjects | nindent 8 }}
      resourceRules: {{- toYaml .rules | nindent 8 }}
{{- end }}

{{- $values := include "stadion.flowControl" . | fromJson }}
{{- if $values.enabled }}
{{- $accounts := .Values.agones.serviceaccount }}
{{- $all := list "*" }}
{{- $gameServers := dict "apiGroups" (list "agones.dev") "resources" (list "gameservers") "namespaces" $all }}

{{- include "stadion.priorityLevel" (dict "root" . "name" "stadion-allocations" "shares" $values.allocationShares) }}
{{- /*
A schema distinguishes either users or namespaces, so each game namespace has its own. They precede the built-in schema for the
service accounts of kube-system (900), whose allocations would otherwise share workload-high with the controller.
*/}}
{{- range prepend (.Values.gameservers.namespaces | default list) "" }}
{{- include "stadion.flowSchema" (dict
  "root" $ "name" (list "stadion-allocations" . | compact | join ".") "level" "stadion-allocations"
  "precedence" (empty . | ternary 860 850) "distinguisher" "ByUser"
  "subjects" (list (dict "kind" "Group" "group" (dict "name" "system:authenticated")))
  "rules" (list (dict "apiGroups" (list "allocation.agones.dev") "resources" (list "gameserverallocations") "verbs" (list "create") "namespaces" (list (default "*" .))))) }}
{{- end }}

{{- /* The other schemas come just before the built-in one for service accounts (9000), so that an administrator's own take precedence. */}}
{{- $components := list }}
{{- range list $accounts.controller.name $accounts.allocator.name }}
  {{- $components = append $components (dict "kind" "ServiceAccount" "serviceAccount" (dict "namespace" $.Release.Namespace "name" .)) }}
{{- end }}
{{- include "stadion.flowSchema" (dict
  "root" . "name" "stadion-leases" "level" "leader-election" "precedence" 8000 "distinguisher" "ByUser" "subjects" $components
  "rules" (list (dict "apiGroups" (list "coordination.k8s.io") "resources" (list "leases") "verbs" (list "create" "get" "update") "namespaces" (list .Release.Namespace)))) }}
{{- /* A flow of their own keeps the writes of allocations from queuing behind a scale-up. */}}
{{- include "stadion.flowSchema" (dict
  "root" . "name" "stadion-updates" "level" "workload-high" "precedence" 8100 "distinguisher" "ByNamespace" "subjects" $components
  "rules" (list
    (merge (dict "verbs" (list "get" "update")) $gameServers)
    (dict "apiGroups" (list "stadion.dev") "resources" (list "allocationkeys") "verbs" (list "create" "get" "update") "namespaces" $all))) }}
{{- include "stadion.flowSchema" (dict
  "root" . "name" "stadion-components" "level" "workload-high" "precedence" 8200 "distinguisher" "ByNamespace" "subjects" $components
  "rules" (list (dict "apiGroups" $all "resources" $all "verbs" $all "namespaces" $all "clusterScope" true))) }}

{{- include "stadion.priorityLevel" (dict "root" . "name" "stadion-sdk" "shares" 10) }}
{{- /* A Pod template can name any service account. */}}
{{- include "stadion.flowSchema" (dict
  "root" . "name" "stadion-sdk-writes" "level" "stadion-sdk" "precedence" 8300 "distinguisher" "ByNamespace"
  "subjects" (list (dict "kind" "Group" "group" (dict "name" "system:serviceaccounts")))
  "rules" (list (merge (dict "verbs" (list "patch")) $gameServers))) }}
{{- $sdkServers := list (dict "kind" "ServiceAccount" "serviceAccount" (dict "namespace" .Release.Namespace "name" "stadion-node-sdk-server")) }}
{{- range .Values.gameservers.namespaces }}
  {{- $sdkServers = append $sdkServers (dict "kind" "ServiceAccount" "serviceAccount" (dict "namespace" . "name" $accounts.sdk.name)) }}
{{- end }}
{{- include "stadion.flowSchema" (dict
  "root" . "name" "stadion-sdk-reads" "level" "stadion-sdk" "precedence" 8300 "distinguisher" "ByUser" "subjects" $sdkServers
  "rules" (list (dict "apiGroups" (list "" "agones.dev") "resources" (list "pods" "gameservers") "verbs" (list "list" "watch") "namespaces" $all "clusterScope" true))) }}
{{- end }}
