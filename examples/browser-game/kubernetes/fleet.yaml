# The game servers. Each has the DNS name NAME.four.default.svc.cluster.local, and no host port.
apiVersion: v1
kind: Service
metadata:
  name: four
spec:
  clusterIP: None
  # A server's name must resolve before it is Ready, and for as long as its match lasts.
  publishNotReadyAddresses: true
  selector:
    app: four
  ports:
    - name: game
      port: 7654
---
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: four
spec:
  replicas: 3
  template:
    spec:
      ports:
        - name: default
          portPolicy: None
          protocol: TCP
          containerPort: 7654
      lists:
        players: { capacity: 2 }
      lifetime:
        maxAllocatedSeconds: 1800
      reuse:
        maxMatches: 100
      health:
        initialDelaySeconds: 30
      template:
        metadata:
          labels:
            app: four
        spec:
          subdomain: four # The name of the Service.
          containers:
            - name: game
              image: example.com/four:1
              command: [node, examples/browser-game/game.ts]
              env:
                - { name: LISTEN_ADDRESS, value: "" } # Every IPv4 and IPv6 address.
                - { name: POD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
                - { name: DNS_NAME, value: $(POD_NAME).four.default.svc.cluster.local }
              resources:
                requests: { cpu: 20m, memory: 96Mi }
                limits: { memory: 192Mi }
              securityContext:
                runAsNonRoot: true
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: { drop: [ALL] }
                seccompProfile: { type: RuntimeDefault }
