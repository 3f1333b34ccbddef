# The page and the matchmaker. It needs the Secret four-allocator, with the keys token and ca.crt.
apiVersion: v1
kind: Service
metadata:
  name: four-matchmaker
spec:
  selector:
    app: four-matchmaker
  ports:
    - port: 8003
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: four-matchmaker
spec:
  replicas: 1 # Its queue is in memory.
  selector:
    matchLabels:
      app: four-matchmaker
  template:
    metadata:
      labels:
        app: four-matchmaker
    spec:
      automountServiceAccountToken: false
      # imagePullSecrets: [{ name: stadion-registry }]
      containers:
        - name: matchmaker
          image: example.com/four:1
          command: [node, examples/browser-game/matchmaker.ts]
          env:
            - { name: LISTEN_ADDRESS, value: "" } # Every IPv4 and IPv6 address.
            - { name: GAME_URL, value: "/play/{name}" }
            - { name: ALLOCATOR_URL, value: "https://agones-allocator.agones-system.svc" }
            - { name: TOKEN_FILE, value: /allocator/token }
            - { name: CA_FILE, value: /allocator/ca.crt }
          readinessProbe:
            tcpSocket: { port: 8003 }
            periodSeconds: 2
          volumeMounts:
            - { name: allocator, mountPath: /allocator }
          resources:
            requests: { cpu: 20m, memory: 96Mi }
          securityContext:
            runAsNonRoot: true
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: { drop: [ALL] }
            seccompProfile: { type: RuntimeDefault }
      volumes:
        - name: allocator
          secret: { secretName: four-allocator }
