# Installs Stadion. Set repoURL to your copy of its repository, and the registry to that of your images.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: stadion
  namespace: argocd
  annotations:
    # Lets server-side apply remove the fields that earlier syncs wrote in another way.
    argocd.argoproj.io/client-side-apply-migration-manager: argocd-controller
spec:
  project: default
  source:
    repoURL: https://git.example.com/games/stadion.git
    targetRevision: main
    path: deploy/helm/stadion
    helm:
      valuesObject:
        agones:
          image: { registry: localhost }
        stadion:
          # With the default provider, every sync would generate new keys.
          certificates: { provider: job }
  destination: { server: https://kubernetes.default.svc, namespace: agones-system }
  syncPolicy:
    automated: { prune: true, selfHeal: true }
    syncOptions: [CreateNamespace=true, ServerSideApply=true]
