{{- /*
Helm 3 cannot roll back an unfinished upgrade that was going to delete an object. So a switch only disables the objects of
Agones' chart that this one lacks, and the next upgrade deletes them.
*/}}
{{- if include "stadion.replacesAgones" . }}
{{- $agones := .Values.agones }}
{{- $binding := print $agones.serviceaccount.controller.name ":system:auth-delegator" }}
{{- if $agones.rbacEnabled }}
{{- if include "stadion.deletedIfOmitted" (list . (lookup "rbac.authorization.k8s.io/v1" "ClusterRoleBinding" "" $binding)) }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
{{ include "stadion.metadata" (dict "root" . "name" $binding "clusterScoped" true) }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: "system:auth-delegator"}
{{- end }}
{{- end }}
{{- range $component, $values := set (pick $agones "extensions" "allocator" "ping") "processor" $agones.allocator.processor }}
{{- $name := printf "agones-%s-pdb" $component }}
{{- if le (int $values.replicas) 1 }}
{{- if include "stadion.deletedIfOmitted" (list $ (lookup "policy/v1" "PodDisruptionBudget" $.Release.Namespace $name)) }}
---
# Without a selector, it covers no Pod.
apiVersion: policy/v1
kind: PodDisruptionBudget
{{ include "stadion.metadata" (dict "root" $ "name" $name) }}
spec: {minAvailable: 0}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
