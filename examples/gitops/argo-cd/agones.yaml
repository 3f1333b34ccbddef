# Agones, before a switch to Stadion and after a switch back. Your own Application has another source.
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: agones
  namespace: argocd
spec:
  project: default
  source:
    repoURL: https://git.example.com/games/stadion.git
    targetRevision: main
    path: agones
  destination: { server: https://kubernetes.default.svc, namespace: agones-system }
  syncPolicy:
    automated: { prune: true, selfHeal: true }
    syncOptions:
      - CreateNamespace=true
      # The CRDs of some Agones versions cannot be synced without these two.
      - Replace=true
      - Validate=false
      # This and ignoreDifferences keep the keys. Agones' chart generates new ones each time that it is rendered.
      - RespectIgnoreDifferences=true
  ignoreDifferences:
    - { kind: Secret, jsonPointers: [/data] }
    - { group: apiregistration.k8s.io, kind: APIService, jsonPointers: [/spec/caBundle] }
    - { group: admissionregistration.k8s.io, kind: "*", jqPathExpressions: [".webhooks[]?.clientConfig.caBundle"] }
