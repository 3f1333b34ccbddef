{{- /* The webhooks, the APIService and their certificate share a file because a generated CA cannot be passed between files. */}}
{{- $agones := .Values.agones }}
{{- $source := (include "stadion.certificateSources" . | fromYaml).webhook }}
{{- $secret := include "stadion.webhookSecret" . }}
{{- $data := dict }}
{{- $step := "none" }}
{{- $live := lookup "v1" "Secret" .Release.Namespace $secret }}
{{- $isOwn := include "stadion.holdsOwnCertificate" (list $live "server.crt" "admission-controller-ca") }}
{{- if and $isOwn (has $source (list "helm" "job")) }}{{ include "stadion.warnOfSkippedRenewal" (list . $secret) }}{{ end }}
{{- if eq $source "values" }}
  {{- $data = dict "server.crt" (b64enc $agones.controller.tlsCert) "server.key" (b64enc $agones.controller.tlsKey) }}
{{- else if eq $source "helm" }}
  {{- $data = $live.data | default dict }}
  {{- if not (hasKey $data "server.crt") }}{{ $data = include "stadion.issueWebhook" . | fromJson }}{{ end }}
  {{- if not $isOwn }}{{ $step = include "stadion.renewalStep" (list . "servers") }}{{ end }}
{{- else if or (eq $source "job") (and $isOwn (eq $source "none")) }}
  {{- include "stadion.handOver" (dict "root" . "name" $secret "namespace" .Release.Namespace) }}
{{- end }}
{{- /* Where the CA is unknown, as in a Secret left by Agones, the API server trusts the certificate itself. */}}
{{- $bundle := include "stadion.renew" (dict "root" . "data" $data "step" $step "issue" "stadion.issueWebhook" "anchors" (list "ca.crt" "server.crt")) }}
{{- with $data }}{{ include "stadion.secret" (dict "root" $ "name" $secret "type" $live.type "data" .) }}{{ end }}
{{- if eq $source "none" }}{{ $bundle = $agones.controller.tlsCert | default "" | b64enc }}{{ end }}

{{- $options := dict }}
{{- range list "allocationApiService" "validatingWebhook" "mutatingWebhook" }}
  {{- $own := get $agones.extensions . }}
  {{- $fallback := get $agones.controller . }}
  {{- $annotations := $own.annotations | default $fallback.annotations | default dict | deepCopy }}
  {{- if eq $source "cert-manager" }}
    {{- $_ := set $annotations "cert-manager.io/inject-ca-from" (printf "%s/%s" $.Release.Namespace $secret) }}
  {{- end }}
  {{- $caBundle := or $own.disableCaBundle $fallback.disableCaBundle | ternary "" $bundle }}
  {{- $_ := set $options . (dict "root" $ "clusterScoped" true "annotations" $annotations "caBundle" $caBundle) }}
{{- end }}

{{- if $agones.registerApiService }}
---
apiVersion: apiregistration.k8s.io/v1
kind: APIService
{{ include "stadion.metadata" (set $options.allocationApiService "name" "v1.allocation.agones.dev") }}
spec:
  group: allocation.agones.dev
  version: v1
  groupPriorityMinimum: 1000
  versionPriority: 15
  service: {name: agones-controller-service, namespace: {{ .Release.Namespace | quote }}}
  {{- with $options.allocationApiService.caBundle }}
  caBundle: {{ . }}
  {{- end }}
{{- end }}

{{- /* Clears the managedFields of new game Pods. If the call fails, the Pod is created with them. */}}
{{- define "stadion.managedFieldsWebhook" }}
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata: {name: agones-managed-fields-webhook}
webhooks:
  - name: managed-fields.stadion.dev
    admissionReviewVersions: [v1]
    sideEffects: None
    failurePolicy: Ignore
    timeoutSeconds: 1
    rules: [{apiGroups: [""], apiVersions: [v1], resources: [pods], operations: [CREATE]}]
    objectSelector: {matchLabels: {agones.dev/role: gameserver}}
    matchConditions: [{name: own-pods, expression: {{ printf "request.userInfo.username == %q" . | quote }}}]
    clientConfig: {service: {name: agones-controller-service, path: /clear-managed-fields}}
{{- end }}

{{- /* No webhook may set namespaceSelector. AKS takes that field over, and the next server-side apply would conflict with it. */}}
{{- if $agones.registerWebhooks }}
{{- $controller := printf "system:serviceaccount:%s:%s" .Release.Namespace $agones.serviceaccount.controller.name }}
{{- $configurations := .Files.Get "webhooks.generated.json" | fromJsonArray }}
{{- if ne (toString .Values.stadion.clearManagedFields) "false" }}
  {{- $configurations = append $configurations (include "stadion.managedFieldsWebhook" $controller | fromYaml) }}
{{- end }}
{{- range $configurations }}
{{- $own := get $options (trimSuffix "Configuration" .kind | untitle) }}
{{- range .webhooks }}
  {{- $_ := set .clientConfig.service "namespace" $.Release.Namespace }}
  {{- if $own.caBundle }}{{ $_ := set .clientConfig "caBundle" $own.caBundle }}{{ end }}
  {{- /* The API server's default. Without it, server-side apply sees a change to the whole list. */}}
  {{- range .rules }}{{ $_ := set . "scope" "*" }}{{ end }}
{{- end }}
---
apiVersion: {{ .apiVersion }}
kind: {{ .kind }}
{{ include "stadion.metadata" (set $own "name" .metadata.name) }}
webhooks: {{- toYaml .webhooks | nindent 2 }}
{{- end }}
{{- end }}
