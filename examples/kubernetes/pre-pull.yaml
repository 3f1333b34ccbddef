# Pulls a game's image on every node, and keeps the kubelet from deleting it. The game is not started.
# The container runs a copy of BusyBox, so the image needs no shell.
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: pre-pull
spec:
  selector:
    matchLabels: { app: pre-pull }
  updateStrategy:
    rollingUpdate:
      maxUnavailable: 25% # The share of nodes that pull at once
  template:
    metadata:
      labels: { app: pre-pull }
    spec:
      terminationGracePeriodSeconds: 1
      automountServiceAccountToken: false
      # Use the same node selector, tolerations and imagePullSecrets as your fleets.
      tolerations:
        - { key: games, operator: Exists }
      securityContext:
        runAsNonRoot: true
        runAsUser: 65535
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        - name: copy-busybox
          image: busybox:1.37-musl # Statically linked
          command: [/bin/busybox, cp, /bin/busybox, /pre-pull/]
          volumeMounts: [{ name: busybox, mountPath: /pre-pull }]
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
      containers:
        - name: game
          image: localhost/stadion-simple-game-server:0.14.0
          command: [/pre-pull/busybox, sleep, 3650d]
          volumeMounts: [{ name: busybox, mountPath: /pre-pull, readOnly: true }]
          resources:
            requests: { cpu: 1m, memory: 8Mi }
          securityContext:
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
      volumes:
        - { name: busybox, emptyDir: {} }
