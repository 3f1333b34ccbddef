{{- $values := .Values.agones.allocator }}
{{- $sources := include "stadion.certificateSources" . | fromYaml }}
{{- $existing := lookup "v1" "Secret" .Release.Namespace "allocator-tls" }}
{{- $isOwn := include "stadion.holdsOwnCertificate" (list $existing "tls.crt" "allocation-ca") }}

{{- if and $isOwn (has $sources.allocator (list "helm" "job")) }}
  {{- include "stadion.warnOfSkippedRenewal" (list . "allocator-tls") }}
  {{- with .Values.stadion.certificates.allocatorHosts }}
    {{- $message := printf "has no effect, because the Secret allocator-tls holds your own certificate. Make sure that it covers %s, or see docs/reference/certificates.md to return to a generated one" (join ", " .) }}
    {{- include "stadion.warn" (list $ "stadion.certificates.allocatorHosts" $message) }}
  {{- end }}
{{- end }}

{{- if eq $sources.allocator "values" }}
  {{- include "stadion.secret" (dict "root" . "name" "allocator-tls" "data" (dict "tls.crt" (b64enc $values.tlsCert) "tls.key" (b64enc $values.tlsKey))) }}
  {{- include "stadion.secret" (dict "root" . "name" "allocator-tls-ca" "data" (dict "tls-ca.crt" (b64enc $values.tlsCert))) }}
{{- else if and $isOwn (eq $sources.allocator "helm") }}
  {{- /* Helm would delete these if they were left out. Unchanged data does not conflict with the program that wrote it. */}}
  {{- range $name := list "allocator-tls" "allocator-tls-ca" "allocator-tls-issuer" }}
    {{- with lookup "v1" "Secret" $.Release.Namespace $name }}
      {{- $annotations := pick (.metadata.annotations | default dict) "stadion.dev/certificate-hosts" }}
      {{- include "stadion.secret" (dict "root" $ "name" $name "type" .type "data" .data "annotations" $annotations) }}
    {{- end }}
  {{- end }}
{{- else if eq $sources.allocator "helm" }}
  {{- /* The certificate is reissued only when its hosts change. The CA key is kept so that clients still trust the new one. */}}
  {{- $hosts := include "stadion.allocatorHosts" . }}
  {{- $server := $existing.data }}
  {{- $trust := (lookup "v1" "Secret" .Release.Namespace "allocator-tls-ca").data | default dict }}
  {{- $issuer := (lookup "v1" "Secret" .Release.Namespace "allocator-tls-issuer").data }}
  {{- $next := (lookup "v1" "Secret" .Release.Namespace "allocator-tls-next-issuer").data }}
  {{- /* During a renewal, tls-ca.crt is a bundle, and the Secret also holds its parts. */}}
  {{- $current := get $trust "current.crt" | default (get $trust "tls-ca.crt") }}
  {{- $step := include "stadion.renewalStep" (list . "servers") }}
  {{- $previous := eq $step "none" | ternary "" (get $trust "previous.crt") }}
  {{- if and $next (eq $step "switch") }}
    {{- $issuer = $next }}
    {{- $server = dict }}
    {{- $previous = include "stadion.pemBundle" (list $current $previous) }}
  {{- end }}
  {{- if or (not $server) (ne $hosts (dig "metadata" "annotations" "stadion.dev/certificate-hosts" $hosts $existing)) }}
    {{- if not $issuer }}{{ $issuer = include "stadion.issueAllocatorCa" . | fromJson }}{{ end }}
    {{- $ca := buildCustomCert (get $issuer "tls.crt") (get $issuer "tls.key") }}
    {{- $pair := genSignedCert $values.service.name (fromJson $hosts).ipAddresses (fromJson $hosts).dnsNames 3650 $ca }}
    {{- $server = dict "tls.crt" (b64enc $pair.Cert) "tls.key" (b64enc $pair.Key) }}
    {{- $current = get $issuer "tls.crt" }}
  {{- end }}
  {{- $current = $current | default (get ($issuer | default $server) "tls.crt") }}
  {{- $bundle := list $current $previous }}
  {{- if eq $step "prepare" }}
    {{- if not $next }}{{ $next = include "stadion.issueAllocatorCa" . | fromJson }}{{ end }}
    {{- $bundle = append $bundle (get $next "tls.crt") }}
    {{- include "stadion.secret" (dict "root" . "name" "allocator-tls-next-issuer" "data" $next) }}
  {{- end }}
  {{- $trust = set (omit $trust "current.crt" "previous.crt") "tls-ca.crt" (include "stadion.pemBundle" $bundle) }}
  {{- if ne $step "none" }}{{ $_ := set $trust "current.crt" $current }}{{ end }}
  {{- if $previous }}{{ $_ := set $trust "previous.crt" $previous }}{{ end }}
  {{- include "stadion.secret" (dict "root" . "name" "allocator-tls" "data" $server "annotations" (dict "stadion.dev/certificate-hosts" $hosts)) }}
  {{- include "stadion.secret" (dict "root" . "name" "allocator-tls-ca" "data" $trust) }}
  {{- with $issuer }}
    {{- include "stadion.secret" (dict "root" $ "name" "allocator-tls-issuer" "data" .) }}
  {{- end }}
{{- else if or (eq $sources.allocator "job") (and $isOwn (eq $sources.allocator "none")) }}
  {{- range list "allocator-tls" "allocator-tls-ca" }}
    {{- include "stadion.handOver" (dict "root" $ "name" . "namespace" $.Release.Namespace) }}
  {{- end }}
{{- end }}

{{- if not $values.disableSecretCreation }}
  {{- $trusted := dict }}
  {{- range $file, $pem := $values.clientCAs }}{{ $_ := set $trusted $file (b64enc $pem) }}{{ end }}
  {{- range .Values.gameservers.namespaces }}
    {{- $secret := dict "root" $ "name" "allocator-client.default" "namespace" . }}
    {{- if eq $sources.client "helm" }}
      {{- $data := (lookup "v1" "Secret" . $secret.name).data }}
      {{- if not $data }}{{ $data = include "stadion.issueClient" $ | fromJson }}{{ end }}
      {{- $step := include "stadion.renewalStep" (list $ "clients") }}
      {{- $_ := include "stadion.renew" (dict "root" $ "data" $data "step" $step "issue" "stadion.issueClient" "anchors" (list "tls.crt")) }}
      {{- $bundle := include "stadion.checkedPem" (dict "root" $ "namespace" . "data" $data "keys" (list "tls.crt" "next.tls.crt" "previous.crt")) }}
      {{- include "stadion.secret" (set $secret "data" $data) }}
      {{- $file := printf "allocator-client.%s.crt" . }}
      {{- $_ := set $trusted $file (include "stadion.pemBundle" (list $bundle (get $trusted $file))) }}
    {{- else if eq $sources.client "job" }}
      {{- $handedOver := include "stadion.handOver" $secret }}
      {{- if $handedOver }}
        {{- $handedOver }}
        {{- /* Trusts the key until the Job has added its own entry. The next upgrade drops this one. */}}
        {{- $live := (lookup "v1" "Secret" . $secret.name).data | default dict }}
        {{- $bundle := include "stadion.checkedPem" (dict "root" $ "namespace" . "data" $live "keys" (list "tls.crt")) }}
        {{- $_ := set $trusted (printf "handed-over.%s.crt" .) $bundle }}
      {{- end }}
    {{- end }}
  {{- end }}
  {{- /*
  Going from a manifest with `data` to one without deletes every entry, also those of the Job and the user. So the field stays
  once it is there, even if empty. It is not added to a release that lacks it, because a rollback would remove it again.
  */}}
  {{- $marker := "stadion.dev/renders-data" }}
  {{- $live := (lookup "v1" "Secret" .Release.Namespace "allocator-client-ca").metadata | default dict }}
  {{- $omit := and (empty $trusted) (dig "labels" "chart" "" $live | hasPrefix "stadion-") (not (dig "annotations" $marker "" $live)) }}
  {{- include "stadion.secret" (dict "root" . "name" "allocator-client-ca" "data" $trusted "omitData" $omit "annotations" (ternary dict (dict $marker "true") $omit)) }}
{{- end }}
