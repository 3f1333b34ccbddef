{{- /*
Rules that values.schema.json cannot express. Helm renders files in reverse alphabetical order, so these come first.
src/cli/migrate/chart-values applies the same rules without Helm, and a test compares the two.
*/}}
{{- if not .Values.stadion }}
  {{- fail "stadion: the chart's default values are missing. When switching from Agones, pass your values with -f, not --reuse-values" }}
{{- end }}
{{- $rules := .Files.Get "value-rules.generated.json" | fromJson }}
{{- include "stadion.normalizeValues" (list . $rules) }}
{{- $agones := .Values.agones }}
{{- if contains $rules.agonesRegistry $agones.image.registry }}
  {{- fail (printf "agones.image.registry: must be the registry that holds your Stadion images, got %q" $agones.image.registry) }}
{{- end }}

{{- /* Converts a Kubernetes quantity to a number of thousandths. */}}
{{- define "stadion.milli" }}
  {{- $units := dict "" 1 "m" 0.001 "k" 1e3 "M" 1e6 "G" 1e9 "T" 1e12 "P" 1e15 "E" 1e18 "Ki" 0x1p10 "Mi" 0x1p20 "Gi" 0x1p30 "Ti" 0x1p40 "Pi" 0x1p50 "Ei" 0x1p60 }}
  {{- $unit := toString . | regexFind "[A-Za-z]+$" }}
  {{- mulf (toString . | trimSuffix $unit) (get $units $unit) 1000 }}
{{- end }}
{{- range list "cpu" "memory" }}
  {{- $request := get $agones.image.sdk (print . "Request") }}
  {{- $limit := get $agones.image.sdk (print . "Limit") }}
  {{- $amount := include "stadion.milli" $limit | float64 }}
  {{- if and $amount (eq . "memory") (lt $amount (include "stadion.milli" "32Mi" | float64)) }}
    {{- fail (printf "agones.image.sdk.memoryLimit: must be 0 or at least 32Mi, or the sidecar can be killed during a match, got %v" $limit) }}
  {{- else if and $amount (lt $amount (include "stadion.milli" $request | float64)) }}
    {{- fail (printf "agones.image.sdk.%sLimit: must be 0 or at least %sRequest (%v), got %v" . . $request $limit) }}
  {{- end }}
{{- end }}

{{- $gates := .Files.Get "feature-gates.generated.json" | fromJson }}
{{- range splitList "&" ($agones.featureGates | default "") | compact }}
  {{- $name := splitList "=" . | first }}
  {{- if not (hasKey $gates $name) }}
    {{- fail (printf "agones.featureGates: unknown gate %q (known gates: %s)" $name (keys $gates | sortAlpha | join ", ")) }}
  {{- else if not (regexMatch "^\\w+=([01tTfF]|true|True|TRUE|false|False|FALSE)$" .) }}
    {{- fail (printf "agones.featureGates: %s must be true or false, got %q" $name .) }}
  {{- end }}
{{- end }}

{{- with .Values.gameservers }}
  {{- if gt (int .minPort) (int .maxPort) }}
    {{- fail (printf "gameservers.minPort: must not exceed gameservers.maxPort (%v), got %v" .maxPort .minPort) }}
  {{- end }}
  {{- $ranges := dict "default" (list .minPort .maxPort) }}
  {{- range $name, $range := .additionalPortRanges }}
    {{- $path := print "gameservers.additionalPortRanges." $name }}
    {{- if not (include "stadion.gate" (list $ "PortRanges")) }}
      {{- fail (print $path ": needs the PortRanges feature gate") }}
    {{- else if eq $name "default" }}
      {{- fail (print $path ": this name is reserved for the range from minPort to maxPort") }}
    {{- else if gt (first $range | int) (last $range | int) }}
      {{- fail (printf "%s: the first port must not exceed the last, got %v" $path $range) }}
    {{- end }}
    {{- range $otherName, $other := $ranges }}
      {{- if le (max (first $range) (first $other)) (min (last $range) (last $other)) }}
        {{- fail (printf "%s: must not overlap the range %q %v, got %v" $path $otherName $other $range) }}
      {{- end }}
    {{- end }}
    {{- $_ := set $ranges $name $range }}
  {{- end }}
{{- end }}

{{- range $path, $values := set (pick $agones "controller" "extensions" "allocator" "ping") "allocator.processor" $agones.allocator.processor }}
  {{- if not (pick $values.pdb "minAvailable" "maxUnavailable") }}
    {{- fail (printf "agones.%s.pdb.minAvailable: must be set unless maxUnavailable is" $path) }}
  {{- end }}
  {{- if and $agones.requireDedicatedNodes $values.affinity }}
    {{- fail (printf "agones.%s.affinity: cannot be combined with agones.requireDedicatedNodes" $path) }}
  {{- end }}
{{- end }}
{{- range $path, $values := pick $agones "controller" "allocator" }}
  {{- if and (not $values.generateTLS) (not $values.disableSecret) (ne (empty $values.tlsCert) (empty $values.tlsKey)) }}
    {{- fail (printf "agones.%s.tlsCert and agones.%s.tlsKey: must be set together" $path $path) }}
  {{- end }}
{{- end }}
{{- if and $agones.createPriorityClass (not $agones.priorityClassName) }}
  {{- fail "agones.priorityClassName: must not be empty when agones.createPriorityClass is true" }}
{{- end }}
{{- if eq (int $agones.extensions.http.port) (int $agones.extensions.webhooks.port) }}
  {{- fail (printf "agones.extensions.webhooks.port: must differ from agones.extensions.http.port, got %v" $agones.extensions.webhooks.port) }}
{{- end }}

{{- if $agones.allocator.install }}
{{- if and $agones.allocator.disableTLS (include "stadion.tokens" (list . "enabled")) (not (include "stadion.tokens" (list . "behindTlsProxy"))) }}
  {{- fail "stadion.allocator.tokens.enabled: tokens need TLS. Unset agones.allocator.disableTLS, or set stadion.allocator.tokens.behindTlsProxy if a proxy terminates TLS" }}
{{- end }}
{{- with $agones.allocator.service }}
  {{- if and .http.enabled .grpc.enabled (eq (int .http.port) (int .grpc.port)) (ne (int .http.targetPort) (int .grpc.targetPort)) }}
    {{- fail (printf "agones.allocator.service.grpc.port: must differ from http.port when the target ports differ, got %v" .grpc.port) }}
  {{- end }}
  {{- range $name, $listener := pick . "http" "grpc" }}
    {{- if and $listener.enabled (eq (int $listener.targetPort) 8080) }}
      {{- fail (printf "agones.allocator.service.%s.targetPort: 8080 is reserved for health checks and metrics" $name) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{- /* With a cluster, even an empty list has fields. */}}
{{- if and (include "stadion.certificateSources" . | fromYaml | values | has "helm") (not (lookup "v1" "ServiceAccount" .Release.Namespace "")) }}
  {{- include "stadion.warn" (list . "stadion.certificates.provider" "without access to the cluster, helm generates new keys on every render. To apply rendered output, use job; see docs/guides/certificates.md") }}
{{- end }}

{{- /* Without a cluster, Helm lists no kinds, and reports the version that it was built for. */}}
{{- if and (semverCompare "<1.31.0-0" .Capabilities.KubeVersion.Version) (.Capabilities.APIVersions.Has "apps/v1/Deployment") }}
  {{- include "stadion.warn" (list . (print "Kubernetes " .Capabilities.KubeVersion.Version) "Stadion supports 1.31 and later. Upgrade the cluster, or run `stadion check` to see what works") }}
{{- end }}

{{- /* `helm template` does not print the notes. */}}
{{- range .Values.stadion.warnings }}
# WARNING: {{ regexReplaceAll "[^ -~]" . "?" }}
{{- end }}
