# Fills your own machines before the cloud. See docs/guides/autoscaling.md.
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: arena-owned
spec:
  template:
    spec:
      ports:
        - name: default
          containerPort: 7654
      template:
        spec:
          nodeSelector: { pool: owned }
          containers:
            - name: game
              image: registry.example.com/arena:1
              resources:
                requests: { cpu: 500m, memory: 512Mi }
---
apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata:
  name: arena-owned
spec:
  fleetName: arena-owned
  policy:
    type: Buffer
    buffer:
      bufferSize: 2
      maxReplicas: 4 # no more than fit on your machines
---
apiVersion: agones.dev/v1
kind: Fleet
metadata:
  name: arena-cloud
spec:
  template:
    spec:
      ports:
        - name: default
          containerPort: 7654
      template:
        spec:
          nodeSelector: { pool: cloud }
          containers:
            - name: game
              image: registry.example.com/arena:1
              resources:
                requests: { cpu: 500m, memory: 512Mi }
---
apiVersion: autoscaling.agones.dev/v1
kind: FleetAutoscaler
metadata:
  name: arena-cloud
spec:
  fleetName: arena-cloud
  policy:
    type: Buffer
    buffer:
      bufferSize: 2
      maxReplicas: 100
