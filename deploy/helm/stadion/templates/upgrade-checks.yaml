{{- /*
Helm deletes the objects that an upgrade no longer renders, unless the live object is marked to be kept. Those of the Agones
chart are not, nor are ours with cleanupOnDelete. These checks refuse an upgrade that would delete what running games need.
*/}}

{{- /* Takes (list root object). Non-empty if Helm would delete the live object when the chart omits it. */}}
{{- define "stadion.deletedIfOmitted" }}
{{- $release := (first .).Release }}
{{- $annotations := dig "metadata" "annotations" dict (last .) }}
{{- if and
  (eq (get $annotations "meta.helm.sh/release-name") $release.Name)
  (eq (get $annotations "meta.helm.sh/release-namespace") $release.Namespace)
  (ne (get $annotations "helm.sh/resource-policy") "keep") }}true{{ end }}
{{- end }}

{{- $agones := .Values.agones }}
{{- if .Release.IsUpgrade }}
  {{- if not $agones.crds.install }}
    {{- range list "gameservers.agones.dev" "gameserversets.agones.dev" "fleets.agones.dev" }}
      {{- if include "stadion.deletedIfOmitted" (list $ (lookup "apiextensions.k8s.io/v1" "CustomResourceDefinition" "" .)) }}
        {{- fail (printf "agones.crds.install: false would delete the CRD %s and its game servers. Set it to true, or first annotate all of the release's CRDs with helm.sh/resource-policy=keep" .) }}
      {{- end }}
    {{- end }}
  {{- end }}

  {{- range $account := (lookup "v1" "ServiceAccount" "" "").items }}
    {{- $name := $account.metadata.name }}
    {{- $namespace := $account.metadata.namespace }}
    {{- $rule := "" }}
    {{- if not (has $namespace $.Values.gameservers.namespaces) }}
      {{- $rule = printf "gameservers.namespaces: must include %q" $namespace }}
    {{- else if ne $name $agones.serviceaccount.sdk.name }}
      {{- $rule = printf "agones.serviceaccount.sdk.name: must remain %q" $name }}
    {{- else if not $agones.registerServiceAccounts }}
      {{- $rule = "agones.registerServiceAccounts: must remain true" }}
    {{- else if not $agones.rbacEnabled }}
      {{- if include "stadion.deletedIfOmitted" (list $ (lookup "rbac.authorization.k8s.io/v1" "ClusterRole" "" $name)) }}
        {{- $rule = "agones.rbacEnabled: must remain true" }}
      {{- end }}
    {{- end }}
    {{- if and $rule (include "stadion.deletedIfOmitted" (list $ $account)) }}
      {{- range (lookup "v1" "Pod" $namespace "").items }}
        {{- if and (eq (dig "metadata" "labels" "agones.dev/role" "" .) "gameserver") (eq (get .spec "serviceAccountName") $name) }}
          {{- fail (printf "%s, or the running game server %s/%s would lose its access to the API" $rule $namespace .metadata.name) }}
        {{- end }}
      {{- end }}
    {{- end }}
  {{- end }}
{{- end }}
