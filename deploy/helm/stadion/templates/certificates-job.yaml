{{- $agones := .Values.agones }}
{{- $sources := include "stadion.certificateSources" . | fromYaml }}
{{- if has "job" (values $sources) }}
{{- $name := "stadion-certificates" }}
{{- $webhookSecret := include "stadion.webhookSecret" . }}
{{- $namespaces := list .Release.Namespace }}
{{- $args := list }}
{{- if eq $sources.webhook "job" }}
  {{- $args = concat $args (list (print "--webhook-secret=" $webhookSecret) (print "--patch-webhooks=" $agones.registerWebhooks) (print "--patch-api-service=" $agones.registerApiService)) }}
{{- end }}
{{- if eq $sources.allocator "job" }}
  {{- $hosts := include "stadion.allocatorHosts" . | fromJson }}
  {{- $args = append $args (concat $hosts.dnsNames $hosts.ipAddresses | join "," | print "--allocator-hosts=") }}
{{- end }}
{{- if eq $sources.client "job" }}
  {{- $args = append $args (join "," .Values.gameservers.namespaces | print "--namespaces=") }}
  {{- $namespaces = concat $namespaces .Values.gameservers.namespaces | uniq }}
{{- end }}
{{- range list "clients" "servers" }}
  {{- $args = append $args (include "stadion.renewalStep" (list $ .) | printf "--renew-%s=%s" .) }}
{{- end }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "stadion.metadata" (dict "root" . "name" $name) }}
{{- if $agones.rbacEnabled }}
{{- range $namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "stadion.metadata" (dict "root" $ "name" $name "namespace" .) }}
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, patch], resourceNames: [allocator-client.default]}
  {{- if eq . $.Release.Namespace }}
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, patch]
    resourceNames: [{{ $webhookSecret }}, allocator-tls, allocator-tls-ca, allocator-client-ca]
  {{- end }}
{{- include "stadion.binding" (dict "root" $ "name" $name "namespace" . "role" $name "account" $name) }}
{{- end }}
{{- if eq $sources.webhook "job" }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "stadion.metadata" (dict "root" . "name" $name "clusterScoped" true) }}
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
    verbs: [patch]
    resourceNames: [agones-validation-webhook, agones-mutation-webhook, zzz-agones-mutation-webhook, agones-managed-fields-webhook]
  - {apiGroups: [apiregistration.k8s.io], resources: [apiservices], verbs: [patch], resourceNames: [v1.allocation.agones.dev]}
{{- include "stadion.binding" (dict "root" . "name" $name "clusterScoped" true "clusterRole" $name "account" $name) }}
{{- end }}
{{- end }}
{{- /* A Job's Pod template is immutable, so a changed template gets a new name. So does a change to allocator-client-ca, which may drop the Job's entries,
and one to the webhooks, since a new one has no CA bundle. */}}
{{- $pod := include "stadion.hookPod" (dict "root" . "task" "certificates" "args" $args) }}
{{- $clears := ne (toString .Values.stadion.clearManagedFields) "false" }}
{{- $revision := print $pod ($agones.allocator.clientCAs | default dict) $clears | sha256sum | trunc 8 }}
{{- /* Argo CD recreates the Job in each sync, which repairs what the sync erased. The checksum makes it do so with ApplyOutOfSyncOnly too. */}}
{{- $registration := list }}
{{- range list $agones.controller $agones.extensions }}
  {{- range list .allocationApiService .validatingWebhook .mutatingWebhook }}
    {{- $settings := . | default dict }}
    {{- $registration = append $registration (list ($settings.annotations | default dict) ($settings.disableCaBundle | default false)) }}
  {{- end }}
{{- end }}
{{- $annotations := dict "argocd.argoproj.io/sync-options" "Force=true,Replace=true" "checksum/registration" (toJson $registration | sha256sum | trunc 8) }}
---
apiVersion: batch/v1
kind: Job
{{ include "stadion.metadata" (dict "root" . "name" (printf "%s-%s" $name $revision) "labels" (dict "component" "certificates") "annotations" $annotations) }}
spec:
  template:
    spec: {{- $pod | nindent 6 }}
{{- end }}
