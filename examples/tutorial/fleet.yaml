# The fleet of docs/tutorial.md. It runs on the local cluster and on Kubernetes.
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: arena
spec:
  replicas: 3
  template:
    spec:
      ports:
        - name: default
          containerPort: 7654
      health:
        initialDelaySeconds: 30 # time for the game to load
      template:
        spec:
          containers:
            - name: game
              image: localhost/stadion-simple-game-server:0.14.0
