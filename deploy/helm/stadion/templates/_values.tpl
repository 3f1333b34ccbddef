{{/* Takes (list root path message). The notes print the collected warnings. */}}
{{- define "stadion.warn" }}
{{- $own := (first .).Values.stadion }}
{{- $_ := set $own "warnings" (printf "%s: %s" (index . 1) (last .) | append ($own.warnings | default list)) }}
{{- end }}

{{/*
Takes (list root rules). Removes the values that have no effect from .Values, with a warning for each, so that no other
template can see them. tools/chart/value-rules.ts explains the rules.
*/}}
{{- define "stadion.normalizeValues" }}
{{- $root := first . }}
{{- $rules := last . }}
{{- $warnings := $rules.warnings }}
{{- $agones := $root.Values.agones }}

{{- include "stadion.keepAutoscaledSizes" . }}

{{- range $path, $section := $rules.sections }}
  {{- $values := $root.Values }}
  {{- range splitList "." $path | compact }}
    {{- $child := get $values . | default dict }}
    {{- if $section.ifNull }}{{ $_ := set $values . $child }}{{ end }}
    {{- $values = $child }}
  {{- end }}
  {{- range $key, $value := $values }}
    {{- if not (regexMatch $section.keys $key) }}
      {{- $full := list $path $key | compact | join "." }}
      {{- if has $full $rules.ignored }}
        {{- if $value }}{{ include "stadion.warn" (list $root $full $warnings.ignored) }}{{ end }}
      {{- else if not (kindIs "invalid" $value) }}
        {{- include "stadion.warn" (list $root $full $warnings.unknown) }}
      {{- end }}
      {{- $_ := unset $values $key }}
    {{- end }}
  {{- end }}
  {{- range $key, $value := $section.ifNull }}
    {{- if not (hasKey $values $key) }}{{ $_ := set $values $key $value }}{{ end }}
  {{- end }}
{{- end }}

{{- $gates := list }}
{{- range splitList "&" ($agones.featureGates | default "") }}
  {{- $name := splitList "=" . | first }}
  {{- if has $name $rules.ignoredGates }}
    {{- include "stadion.warn" (list $root "agones.featureGates" (print $name " " $warnings.ignored)) }}
  {{- else }}
    {{- $gates = append $gates . }}
  {{- end }}
{{- end }}
{{- $_ := set $agones "featureGates" (join "&" $gates) }}
{{- if not (include "stadion.gate" (list $root "CountsAndLists")) }}
  {{- include "stadion.warn" (list $root "agones.featureGates" $warnings.countsOff) }}
{{- end }}

{{- $images := $agones.image }}
{{- $renamed := list }}
{{- range $key, $names := $rules.imageNames }}
  {{- $image := get $images $key }}
  {{- if and (eq $image.name $names.agones) (not (include "stadion.runsUnderAgonesNames" $root)) }}
    {{- include "stadion.warn" (list $root (printf "agones.image.%s.name" $key) $warnings.imageName) }}
    {{- $_ := set $image "name" $names.own }}
    {{- $renamed = append $renamed $key }}
  {{- end }}
{{- end }}
{{- range $key := prepend (keys $rules.imageNames | sortAlpha) "" }}
  {{- $image := ternary $images (get $images $key) (empty $key) }}
  {{- if regexMatch $rules.agonesTag (toString $image.tag) }}
    {{- $path := list "agones.image" $key "tag" | compact | join "." }}
    {{- $ignored := has ($key | default "controller") $renamed }}
    {{- include "stadion.warn" (list $root $path (ternary $warnings.ignoredTag $warnings.suspectTag $ignored)) }}
    {{- if $ignored }}{{ $_ := unset $image "tag" }}{{ end }}
  {{- end }}
{{- end }}

{{- range $path, $values := set (pick $agones "controller" "extensions") "allocator.processor" $agones.allocator.processor }}
  {{- if not $values.replicas }}{{ include "stadion.warn" (list $root (printf "agones.%s.replicas" $path) $warnings.noReplicas) }}{{ end }}
{{- end }}

{{- with $agones.allocator }}
  {{- if and .install (not .service.http.enabled) (not .service.grpc.enabled) }}
    {{- include "stadion.warn" (list $root "agones.allocator.service" $warnings.noListener) }}
    {{- $_ := set . "install" false }}
  {{- end }}
{{- end }}
{{- end }}

{{/*
Takes (list root rules). Where replicas is null and a HorizontalPodAutoscaler sizes the Deployment, records its current size in
stadion.autoscaledSizes. Leaving the field out instead would make an upgrade scale the Deployment down to one Pod.
*/}}
{{- define "stadion.keepAutoscaledSizes" }}
{{- $root := first . }}
{{- $sizes := dict }}
{{- $_ := set $root.Values.stadion "autoscaledSizes" $sizes }}
{{- range $path := (last .).deployments }}
  {{- $values := $root.Values }}
  {{- range splitList "." $path }}{{ $values = get $values . | default dict }}{{ end }}
  {{- if not (hasKey $values "replicas") }}
    {{- $name := splitList "." $path | last | print "agones-" }}
    {{- range (lookup "autoscaling/v2" "HorizontalPodAutoscaler" $root.Release.Namespace "").items }}
      {{- if and (eq .spec.scaleTargetRef.kind "Deployment") (eq .spec.scaleTargetRef.name $name) }}
        {{- /* An autoscaler never scales up from zero. */}}
        {{- with lookup "apps/v1" "Deployment" $root.Release.Namespace $name | dig "spec" "replicas" 0 }}
          {{- $_ := set $sizes $name . }}
        {{- end }}
      {{- end }}
    {{- end }}
    {{- if not (hasKey $sizes $name) }}
      {{- include "stadion.warn" (list $root (print $path ".replicas") (last $).warnings.nullReplicas) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- end }}

{{/* Non-empty if this is already a Stadion installation, whose images were pushed under Agones' names. */}}
{{- define "stadion.runsUnderAgonesNames" }}
{{- range (lookup "apps/v1" "Deployment" .Release.Namespace "").items }}
  {{- if and (dig "metadata" "labels" "chart" "" . | hasPrefix "stadion-") (toJson .spec | regexMatch "/agones-[a-z]+:") }}true{{ end }}
{{- end }}
{{- end }}
