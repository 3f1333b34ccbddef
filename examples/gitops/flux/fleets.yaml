# Applies a folder of fleets, and is Ready once they have rolled out. Set the source and the path to those of your manifests.
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: fleets
  namespace: flux-system
spec:
  sourceRef: { kind: GitRepository, name: flux-system }
  path: ./examples/gitops/fleets
  targetNamespace: default
  interval: 10m
  # Fleets are refused until Stadion's webhooks answer.
  retryInterval: 20s
  prune: true
  wait: true
  timeout: 30m # Longer than a rollout, including its canary
  healthCheckExprs:
    - apiVersion: agones.dev/v1
      kind: Fleet
      inProgress: status.?rollout.?observedGeneration.orValue(0) < metadata.generation
      # A rollout that is Blocked only by slow starts may still complete.
      failed: status.rollout.phase == 'Aborted' || (status.rollout.phase == 'Blocked' && !has(status.rollout.slowSince))
      current: status.rollout.phase == 'Complete'
