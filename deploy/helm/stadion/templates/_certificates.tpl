{{/* Where each certificate comes from: a provider name, "values", or "none" if the user manages its Secret. */}}
{{- define "stadion.certificateSources" }}
{{- $provider := .Values.stadion.certificates.provider }}
{{- with .Values.agones }}
{{- if or .controller.disableSecret .extensions.disableSecret }}
webhook: none
{{- else }}
webhook: {{ if and (not .controller.generateTLS) .controller.tlsCert }}values{{ else }}{{ $provider }}{{ end }}
{{- end }}
{{- if .allocator.disableSecretCreation }}
allocator: none
client: none
{{- else }}
allocator: {{ if and (not .allocator.generateTLS) .allocator.tlsCert }}values{{ else }}{{ $provider }}{{ end }}
{{- /* cert-manager cannot add to allocator-client-ca, so the Job makes the client certificate in that mode. */}}
client: {{ if not .allocator.generateClientTLS }}none{{ else if eq $provider "helm" }}helm{{ else }}job{{ end }}
{{- end }}
{{- end }}
{{- end }}

{{/* The subject alternative names of the allocator's certificate, as dnsNames and ipAddresses. */}}
{{- define "stadion.allocatorHosts" }}
{{- $service := .Values.agones.allocator.service }}
{{- $name := printf "%s.%s" $service.name .Release.Namespace }}
{{- $names := list $name (print $name ".svc") (print $name ".svc.cluster.local") }}
{{- $addresses := list }}
{{- range append (.Values.stadion.certificates.allocatorHosts | default list) $service.loadBalancerIP | compact | uniq }}
  {{- if regexMatch "^[0-9.]+$|:" . }}{{ $addresses = append $addresses . }}{{ else }}{{ $names = append $names . }}{{ end }}
{{- end }}
{{- dict "dnsNames" $names "ipAddresses" $addresses | toJson }}
{{- end }}

{{/* Takes the arguments of stadion.metadata, plus base64-encoded data. omitData leaves that field out, and type is that of an existing Secret. */}}
{{- define "stadion.secret" }}
---
apiVersion: v1
kind: Secret
{{ include "stadion.metadata" . }}
type: {{ .type | default (hasKey .data "tls.key" | ternary "kubernetes.io/tls" "Opaque") }}
{{- if not .omitData }}
data: {{- .data | default dict | toYaml | nindent 2 }}
{{- end }}
{{- end }}

{{/* Takes (list root kind), where kind is "clients" or "servers". */}}
{{- define "stadion.renewalStep" }}
{{- get ((first .).Values.stadion.certificates.renewal | default dict) (last .) | default "none" }}
{{- end }}

{{/*
Takes (list secret key caName). Non-empty if that key holds a certificate that came from neither Stadion nor Agones.
A template cannot parse a certificate, so this searches its bytes for the name of a generated CA, as src/hooks/certificates.ts
does in its issuer. That name either ends in a UUID, or follows the byte that gives its length.
*/}}
{{- define "stadion.holdsOwnCertificate" }}
{{- $name := last . }}
{{- with dig "data" (index . 1) "" (first .) }}
  {{- $base64 := b64dec . | regexFind "-----BEGIN CERTIFICATE-----[^-]+" | trimPrefix "-----BEGIN CERTIFICATE-----" }}
  {{- $pattern := printf "%s-[-0-9a-f]{36}|\\x%02x%s" $name (len $name) $name }}
  {{- /* Agones' bundled webhook certificates, by issuer and start of validity. Their keys are public, so a renewal must replace them. */}}
  {{- $bundled := `agones-controller-service\.agones-system\.svc(?s:.){0,80}\x30\x1e\x17\x0d(180214|21)` }}
  {{- if not (nospace $base64 | b64dec | regexMatch (print $pattern "|" $bundled)) }}true{{ end }}
{{- end }}
{{- end }}

{{/* Takes (list root secretName), for a Secret that holds the user's own certificate. */}}
{{- define "stadion.warnOfSkippedRenewal" }}
{{- if ne (include "stadion.renewalStep" (list (first .) "servers")) "none" }}
  {{- $message := printf "has no effect on the Secret %s, which holds your own certificate. Renew it yourself, or see docs/reference/certificates.md to return to a generated one" (last .) }}
  {{- include "stadion.warn" (list (first .) "stadion.certificates.renewal.servers" $message) }}
{{- end }}
{{- end }}

{{/* Joins a list of base64-encoded PEM texts, and skips the empty ones. */}}
{{- define "stadion.pemBundle" }}
{{- $texts := list }}
{{- range compact . }}{{ $texts = append $texts (b64dec .) }}{{ end }}
{{- join "\n" $texts | b64enc }}
{{- end }}

{{/*
Joins the keys of a game namespace's Secret that may be trusted, and warns of the others, as src/hooks/client-trust.ts does.
A template cannot parse a certificate, so the allocator checks the rest. Takes root, namespace, data and keys.
*/}}
{{- define "stadion.checkedPem" }}
{{- $room := 1000000 }}
{{- range .root.Values.agones.allocator.clientCAs }}{{ $room = sub $room (len .) }}{{ end }}
{{- $share := div $room (len .root.Values.gameservers.namespaces) }}
{{- $bundle := "" }}
{{- range $key := .keys }}
  {{- with get $.data $key }}
    {{- $pem := b64dec . }}
    {{- $count := sub (len (splitList "-----BEGIN CERTIFICATE-----" $pem)) 1 }}
    {{- $extended := include "stadion.pemBundle" (list $bundle .) }}
    {{- $violation := "" }}
    {{- if gt (len $pem) 8192 }}
      {{- $violation = printf "must be at most 8192 bytes, but has %d" (len $pem) }}
    {{- else if or (lt $count 1) (gt $count 4) }}
      {{- $violation = printf "must hold 1 to 4 PEM certificates, but has %d" $count }}
    {{- else if gt (len (b64dec $extended)) $share }}
      {{- $violation = printf "must fit the namespace's share of %d bytes, but needs %d" $share (len (b64dec $extended)) }}
    {{- end }}
    {{- if $violation }}
      {{- include "stadion.warn" (list $.root (printf "Secret %s/allocator-client.default" $.namespace) (printf "%s is not trusted: it %s." $key $violation)) }}
    {{- else }}
      {{- $bundle = $extended }}
    {{- end }}
  {{- end }}
{{- end }}
{{- $bundle }}
{{- end }}

{{/*
Applies a renewal step to a Secret's data in place, as src/hooks/renewal.ts does, and prints the bundle that verifies its
certificates. Takes root, data, step, issue (a template that prints new data as JSON), and anchors (the keys that may hold
what verifies a certificate, in order of preference).
*/}}
{{- define "stadion.renew" }}
{{- $data := .data }}
{{- $current := "" }}
{{- range .anchors }}{{ $current = $current | default (get $data .) }}{{ end }}
{{- $nextAnchor := print "next." (first .anchors) }}
{{- if and (eq .step "prepare") (not (hasKey $data $nextAnchor)) }}
  {{- range $key, $value := include .issue .root | fromJson }}{{ $_ := set $data (print "next." $key) $value }}{{ end }}
{{- else if and (eq .step "switch") (hasKey $data $nextAnchor) }}
  {{- $_ := set $data "previous.crt" (include "stadion.pemBundle" (list $current (get $data "previous.crt"))) }}
  {{- $current = get $data $nextAnchor }}
{{- end }}
{{- range $key := keys $data }}
  {{- if and (hasPrefix "next." $key) (ne $.step "prepare") }}
    {{- if eq $.step "switch" }}{{ $_ := set $data (trimPrefix "next." $key) (get $data $key) }}{{ end }}
    {{- $_ := unset $data $key }}
  {{- end }}
{{- end }}
{{- if eq .step "none" }}{{ $_ := unset $data "previous.crt" }}{{ end }}
{{- include "stadion.pemBundle" (list $current (get $data $nextAnchor) (get $data "previous.crt")) }}
{{- end }}

{{/* Verifiers look up a trusted certificate by name, so each gets its own. */}}
{{- define "stadion.issueClient" }}
{{- $pair := genSelfSignedCert (print "allocator-client-" uuidv4) nil nil 3650 }}
{{- dict "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) | toJson }}
{{- end }}

{{- define "stadion.issueAllocatorCa" }}
{{- $ca := genCA (print "allocation-ca-" uuidv4) 3650 }}
{{- dict "tls.crt" (b64enc $ca.Cert) "tls.key" (b64enc $ca.Key) | toJson }}
{{- end }}

{{- define "stadion.issueWebhook" }}
{{- $ca := genCA (print "admission-controller-ca-" uuidv4) 3650 }}
{{- $host := print "agones-controller-service." .Release.Namespace }}
{{- $pair := genSignedCert "agones-controller-service" nil (list $host (print $host ".svc")) 3650 $ca }}
{{- dict "ca.crt" (b64enc $ca.Cert) "server.crt" (b64enc $pair.Cert) "server.key" (b64enc $pair.Key) | toJson }}
{{- end }}

{{/*
Leaves a Secret of this release to the Job or the user. Helm would delete it, so it is rendered once more, marked to be kept.
Takes root, name and namespace.
*/}}
{{- define "stadion.handOver" }}
{{- $live := lookup "v1" "Secret" .namespace .name }}
{{- if include "stadion.deletedIfOmitted" (list .root $live) }}
  {{- include "stadion.secret" (dict "root" .root "name" .name "namespace" .namespace "type" $live.type "data" $live.data "annotations" (dict "helm.sh/resource-policy" "keep")) }}
{{- end }}
{{- end }}
