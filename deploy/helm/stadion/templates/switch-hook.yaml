{{- /*
Before a switch from Agones, starts the controller's image once. Helm replaces the roles before any new Pod runs, so a
controller that cannot start would leave Agones' unable to scale fleets.
*/}}
{{- if and (include "stadion.replacesAgones" .) (not (include "stadion.missingPullSecret" .)) }}
{{- $agones := .Values.agones }}
{{- $values := $agones.controller }}
{{- $context := dict "root" . "component" "controller" "values" $values }}
{{- $hook := dict "helm.sh/hook" "pre-upgrade" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
---
# Unlike a Job, a Pod fails at once if a quota or a policy refuses it.
apiVersion: v1
kind: Pod
metadata:
  name: stadion-switch-check
  namespace: {{ .Release.Namespace | quote }}
  {{- /* A mesh's proxy would keep the Pod running. The release's labels could match Services and anti-affinity rules. */}}
  labels: {{- merge (dict "sidecar.istio.io/inject" "false") ($values.labels | default dict) | toYaml | nindent 4 }}
  annotations: {{- merge $hook (dict "linkerd.io/inject" "disabled") | toYaml | nindent 4 }}
spec:
  {{- include "stadion.podDefaults" $context | nindent 2 }}
  {{- /* The running controllers may be on every node that their anti-affinity allows. */}}
  affinity: {{- omit ($values.affinity | default (include "stadion.affinity" $context | fromYaml)) "podAntiAffinity" | toYaml | nindent 4 }}
  {{- /* The account can have pull secrets of its own. */}}
  {{- if lookup "v1" "ServiceAccount" .Release.Namespace $agones.serviceaccount.controller.name }}
  serviceAccountName: {{ $agones.serviceaccount.controller.name | quote }}
  {{- end }}
  automountServiceAccountToken: false
  restartPolicy: Never
  containers:
    - name: controller
      {{- include "stadion.container" (list . "controller") | nindent 6 }}
      args: [--version]
      {{- /* A LimitRange that admits the controller admits these. Without its priority class, the Pod preempts no game. */}}
      resources: {{ $values.resources | default (pick (include "stadion.controller" . | fromYaml) "requests") | toJson }}
{{- end }}
