# The browser game on a local cluster.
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
          protocol: TCP
          containerPort: 7654
      lists:
        players: { capacity: 2 }
      lifetime:
        maxAllocatedSeconds: 1800
      template:
        spec:
          containers:
            - name: game
              image: example.com/four:1
