# Generated from the schemas by npm run generate -- kinds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: allocationkeys.stadion.dev
  labels:
    component: crd
spec:
  group: stadion.dev
  scope: Namespaced
  names:
    kind: AllocationKey
    listKind: AllocationKeyList
    plural: allocationkeys
    shortNames:
      - gsak
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: The state of an idempotency key or a world. Managed by Stadion.
          properties:
            spec:
              type: object
              required:
                - key
                - requestHash
              properties:
                key:
                  type: string
                  description: The idempotency key, or the world's name.
                requestHash:
                  type: string
                  description: Identifies the request that first used an idempotency key.
                unorderedHash:
                  type: string
                  description: Identifies that request whatever the order of its values, if they were not sorted.
                attempt:
                  type: object
                  required:
                    - id
                    - gameServerName
                    - resourceVersion
                  properties:
                    id:
                      type: string
                      description: For an idempotency key, the write adds this value to the game server's annotation stadion.dev/allocation-attempts.
                    gameServerName:
                      type: string
                      description: The selected game server.
                    resourceVersion:
                      type: string
                      description: The version of the game server that the write replaces.
                    result:
                      type: string
                      description: For a request with a Wasm plugin, the result if the write is applied.
                  description: The only write that may allocate for this key.
                result:
                  type: string
                  description: The metadata and status of the allocated game server, as JSON.
                cluster:
                  type: string
                  description: For a multi-cluster request, the only cluster that may allocate for this key.
                senders:
                  type: array
                  items:
                    type: string
                  description: The requests that may have allocated in that cluster.
              description: The desired state.
          required:
            - spec
