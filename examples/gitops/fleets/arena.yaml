# A fleet for Argo CD or Flux to apply. If you pushed the images, replace `localhost` with your registry.
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: arena
  annotations:
    # Deleting a Fleet ends its matches, so neither tool may do that.
    argocd.argoproj.io/sync-options: Prune=false,Delete=false
    kustomize.toolkit.fluxcd.io/prune: disabled
    # Describes the release in `stadion rollout history`.
    kubernetes.io/change-cause: first release
spec:
  # There is no `replicas`, because each sync would undo the autoscaler's work.
  template:
    spec:
      ports:
        - name: default
          containerPort: 7654
      health:
        initialDelaySeconds: 60
        periodSeconds: 15
      template:
        spec:
          containers:
            - name: simple-game-server
              image: localhost/stadion-simple-game-server:0.14.0
              resources:
                # Write quantities as Kubernetes prints them: 20m, not 0.02.
                requests: { cpu: 20m, memory: 64Mi }
                limits: { memory: 128Mi }
              securityContext:
                runAsNonRoot: true
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
---
apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata:
  name: arena
spec:
  fleetName: arena
  policy:
    type: Buffer
    buffer: { bufferSize: 1, maxReplicas: 20 }
  sync:
    type: FixedInterval
    fixedInterval: { seconds: 5 }
