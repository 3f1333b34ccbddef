# The example game on Kubernetes. If you pushed the images, replace `localhost` with your registry.
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: simple-game-server
spec:
  replicas: 2
  template:
    spec:
      ports:
        - name: default
          containerPort: 7654
      health:
        initialDelaySeconds: 30
      template:
        spec:
          containers:
            - name: simple-game-server
              image: localhost/stadion-simple-game-server:0.14.0
              resources:
                requests: { cpu: 20m, memory: 64Mi }
                limits: { memory: 128Mi }
              securityContext:
                runAsNonRoot: true
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
