# When kustomize renames an object, these references to it follow. List this file under `configurations` in a kustomization.
nameReference:
  - kind: ConfigMap
    fieldSpecs:
      - { kind: Fleet, path: spec/template/spec/template/spec/containers/env/valueFrom/configMapKeyRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/containers/envFrom/configMapRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/initContainers/env/valueFrom/configMapKeyRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/initContainers/envFrom/configMapRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/volumes/configMap/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/volumes/projected/sources/configMap/name }
      - { kind: GameServer, path: spec/template/spec/containers/env/valueFrom/configMapKeyRef/name }
      - { kind: GameServer, path: spec/template/spec/containers/envFrom/configMapRef/name }
      - { kind: GameServer, path: spec/template/spec/initContainers/env/valueFrom/configMapKeyRef/name }
      - { kind: GameServer, path: spec/template/spec/initContainers/envFrom/configMapRef/name }
      - { kind: GameServer, path: spec/template/spec/volumes/configMap/name }
      - { kind: GameServer, path: spec/template/spec/volumes/projected/sources/configMap/name }
  - kind: Secret
    fieldSpecs:
      - { kind: Fleet, path: spec/template/spec/template/spec/containers/env/valueFrom/secretKeyRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/containers/envFrom/secretRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/initContainers/env/valueFrom/secretKeyRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/initContainers/envFrom/secretRef/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/volumes/secret/secretName }
      - { kind: Fleet, path: spec/template/spec/template/spec/volumes/projected/sources/secret/name }
      - { kind: Fleet, path: spec/template/spec/template/spec/imagePullSecrets/name }
      - { kind: GameServer, path: spec/template/spec/containers/env/valueFrom/secretKeyRef/name }
      - { kind: GameServer, path: spec/template/spec/containers/envFrom/secretRef/name }
      - { kind: GameServer, path: spec/template/spec/initContainers/env/valueFrom/secretKeyRef/name }
      - { kind: GameServer, path: spec/template/spec/initContainers/envFrom/secretRef/name }
      - { kind: GameServer, path: spec/template/spec/volumes/secret/secretName }
      - { kind: GameServer, path: spec/template/spec/volumes/projected/sources/secret/name }
      - { kind: GameServer, path: spec/template/spec/imagePullSecrets/name }
      - { kind: GameServerAllocationPolicy, path: spec/connectionInfo/secretName }
  - kind: PersistentVolumeClaim
    fieldSpecs:
      - { kind: Fleet, path: spec/template/spec/template/spec/volumes/persistentVolumeClaim/claimName }
      - { kind: GameServer, path: spec/template/spec/volumes/persistentVolumeClaim/claimName }
  - kind: ServiceAccount
    fieldSpecs:
      - { kind: Fleet, path: spec/template/spec/template/spec/serviceAccountName }
      - { kind: GameServer, path: spec/template/spec/serviceAccountName }
  - kind: PriorityClass
    fieldSpecs:
      - { kind: Fleet, path: spec/template/spec/template/spec/priorityClassName }
      - { kind: GameServer, path: spec/template/spec/priorityClassName }
  - kind: Fleet
    fieldSpecs:
      - { kind: FleetAutoscaler, path: spec/fleetName }
  - kind: Service
    fieldSpecs:
      # These paths end at the reference, so that its namespace follows too.
      - { kind: FleetAutoscaler, path: spec/policy/webhook/service }
      - { kind: FleetAutoscaler, path: spec/policy/wasm/from/url/service }
      - { kind: FleetAutoscaler, path: spec/policy/schedule/policy/webhook/service }
      - { kind: FleetAutoscaler, path: spec/policy/schedule/policy/wasm/from/url/service }
      - { kind: FleetAutoscaler, path: spec/policy/chain/webhook/service }
      - { kind: FleetAutoscaler, path: spec/policy/chain/wasm/from/url/service }
      - { kind: FleetAutoscaler, path: spec/policy/chain/schedule/policy/webhook/service }
      - { kind: FleetAutoscaler, path: spec/policy/chain/schedule/policy/wasm/from/url/service }
