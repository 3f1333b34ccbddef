# Generated from the Helm chart by `npm run generate -- chart`. Do not edit.
---
# Source: stadion/templates/gameservers.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "agones-gameserver-safe-to-evict-false"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    helm.sh/resource-policy: keep
spec:
  # Blocks every eviction. Only one of the two fields may be set, so null clears the other when adopting a budget.
  minAvailable: 2147483647
  maxUnavailable: null
  selector:
    matchLabels:
      agones.dev/safe-to-evict: "false"
---
# Source: stadion/templates/gameservers.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "agones-sdk"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    helm.sh/resource-policy: keep
---
# Source: stadion/templates/gameservers.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "agones-sdk"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    helm.sh/resource-policy: keep
rules:
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [agones.dev], resources: [gameservers], verbs: [list, patch, watch]}
---
# Source: stadion/templates/gameservers.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-sdk-access"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
  annotations:
    argocd.argoproj.io/compare-options: IgnoreExtraneous
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    helm.sh/resource-policy: keep
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "agones-sdk"
subjects:
  - kind: ServiceAccount
    name: "agones-sdk"
    namespace: "default"
