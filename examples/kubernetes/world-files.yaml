# Holds the volume of world.yaml while no game runs, to restore its saves. Use your game's image, so that the files get its user.
apiVersion: v1
kind: Pod
metadata:
  name: world-files
spec:
  terminationGracePeriodSeconds: 1
  securityContext:
    fsGroup: 1000
    fsGroupChangePolicy: OnRootMismatch
  containers:
    - name: files
      image: registry.example.com/my-game:1
      command: [sleep, infinity]
      volumeMounts:
        - { name: saves, mountPath: /saves }
  volumes:
    - name: saves
      persistentVolumeClaim: { claimName: world }
