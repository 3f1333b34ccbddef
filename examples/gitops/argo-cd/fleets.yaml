# Applies a folder of fleets. Set repoURL and path to those of your manifests.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: fleets
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/games/stadion.git
    targetRevision: main
    path: examples/gitops/fleets
  destination: { server: https://kubernetes.default.svc, namespace: default }
  syncPolicy:
    automated: { prune: true, selfHeal: true }
    # Fleets are refused until Stadion's webhooks answer.
    retry: { limit: 20, backoff: { maxDuration: 30s } }
