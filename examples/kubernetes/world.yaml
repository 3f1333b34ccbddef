# One saved world. Replace the image, the command, the port and the requests with your game's. See docs/guides/world-on-kubernetes.md.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: world
  annotations:
    # Removing this manifest must not delete the saves.
    helm.sh/resource-policy: keep
    argocd.argoproj.io/sync-options: Delete=false,Prune=false
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  # Kubernetes never gives this volume to two Pods at once. It needs a CSI driver.
  accessModes: [ReadWriteOncePod]
  resources:
    requests: { storage: 10Gi }
---
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: world
  annotations:
    # A move off a node starts the new game before it stops the old one, which holds the volume.
    stadion.dev/move-idle-servers: "false"
spec:
  replicas: 1
  template:
    spec:
      ports:
        - { name: game, containerPort: 8211, protocol: UDP }
      launch:
        readyOnPort: game
        stopTarget: Game # The game gets SIGTERM, not its script.
      lifetime:
        maxStartingSeconds: 300 # A build that takes longer to load the world has failed.
      template:
        spec:
          terminationGracePeriodSeconds: 120 # The time to save.
          securityContext:
            fsGroup: 1000 # Lets a game that is not root write to the volume.
            fsGroupChangePolicy: OnRootMismatch
          containers:
            - name: game
              image: registry.example.com/my-game:1
              command: [./start.sh, --port, "8211", --saves, /saves]
              resources:
                requests: { cpu: "1", memory: 2Gi }
              volumeMounts:
                - { name: saves, mountPath: /saves }
          volumes:
            - name: saves
              persistentVolumeClaim: { claimName: world }
