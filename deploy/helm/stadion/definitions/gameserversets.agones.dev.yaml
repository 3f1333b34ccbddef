# Generated from the schemas by npm run generate -- kinds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: gameserversets.agones.dev
  labels:
    component: crd
spec:
  group: agones.dev
  scope: Namespaced
  names:
    kind: GameServerSet
    listKind: GameServerSetList
    plural: gameserversets
    singular: gameserverset
    shortNames:
      - gss
      - gsset
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: A set of game servers created from one template. Usually managed by a Fleet.
          properties:
            spec:
              type: object
              required:
                - replicas
                - template
              properties:
                replicas:
                  type: integer
                  format: int32
                  minimum: 0
                  description: The desired number of servers.
                allocationOverflow:
                  type: object
                  properties:
                    labels:
                      type: object
                      additionalProperties:
                        type: string
                      description: Overrides the server's existing values. An empty string clears a value.
                    annotations:
                      type: object
                      additionalProperties:
                        type: string
                      description: Overrides the server's existing values. An empty string clears a value.
                  description: Labels and annotations applied to Allocated servers in excess of the desired replicas.
                  nullable: true
                scheduling:
                  type: string
                  enum:
                    - Packed
                    - Distributed
                  description: Packed uses as few nodes as possible; Distributed spreads servers across nodes. Overrides the template's value. Set by the owning Fleet.
                priorities:
                  type: array
                  items:
                    type: object
                    properties:
                      type:
                        type: string
                        enum:
                          - Counter
                          - List
                        description: Whether to sort by a counter or a list.
                      key:
                        type: string
                        description: The counter's or list's name. Servers without it come last.
                      order:
                        type: string
                        enum:
                          - Ascending
                          - Descending
                        description: Ascending puts the lowest available capacity first; Descending puts the highest first.
                  description: Which servers to delete first when scaling down. Needs the feature gate CountsAndLists.
                  nullable: true
                template:
                  type: object
                  required:
                    - spec
                  properties:
                    metadata:
                      type: object
                      properties:
                        annotations:
                          type: object
                          additionalProperties:
                            type: string
                        creationTimestamp:
                          type: string
                          format: date-time
                          nullable: true
                        deletionGracePeriodSeconds:
                          type: integer
                          format: int64
                        deletionTimestamp:
                          type: string
                          format: date-time
                        finalizers:
                          type: array
                          items:
                            type: string
                        generateName:
                          type: string
                        generation:
                          type: integer
                          format: int64
                        labels:
                          type: object
                          additionalProperties:
                            type: string
                        managedFields:
                          type: array
                          items:
                            type: object
                            properties:
                              apiVersion:
                                type: string
                              fieldsType:
                                type: string
                              fieldsV1:
                                type: object
                              manager:
                                type: string
                              operation:
                                type: string
                              subresource:
                                type: string
                              time:
                                type: string
                                format: date-time
                        name:
                          type: string
                        namespace:
                          type: string
                        ownerReferences:
                          type: array
                          items:
                            type: object
                            required:
                              - apiVersion
                              - kind
                              - name
                              - uid
                            properties:
                              apiVersion:
                                type: string
                              blockOwnerDeletion:
                                type: boolean
                              controller:
                                type: boolean
                              kind:
                                type: string
                              name:
                                type: string
                              uid:
                                type: string
                            x-kubernetes-map-type: atomic
                        resourceVersion:
                          type: string
                        selfLink:
                          type: string
                        uid:
                          type: string
                      description: Metadata, such as labels and annotations, applied to each game server.
                    spec:
                      type: object
                      required:
                        - template
                      properties:
                        container:
                          type: string
                          minLength: 0
                          maxLength: 63
                          pattern: ^[a-z0-9]([-a-z0-9]*[a-z0-9])?$
                          description: "The name of the game container. Default: the template's only container."
                        ports:
                          type: array
                          items:
                            type: object
                            properties:
                              name:
                                type: string
                                description: The port's name, shown with its number in the status.
                              range:
                                type: string
                                description: "The range that the host port comes from. Default: default. Needs the feature gate PortRanges."
                              portPolicy:
                                type: string
                                enum:
                                  - Dynamic
                                  - Static
                                  - Passthrough
                                  - None
                                description: "Dynamic assigns a free host port; Passthrough also uses it as the container port; Static uses hostPort; None assigns no host port and needs the feature gate PortPolicyNone. Default: Dynamic."
                              container:
                                type: string
                                description: "The container or sidecar container that listens on the port. Default: spec.container."
                              containerPort:
                                type: integer
                                format: int32
                                minimum: 1
                                maximum: 65535
                                description: The port that the container listens on. Must not be set with the Passthrough policy.
                              hostPort:
                                type: integer
                                format: int32
                                minimum: 1
                                maximum: 65535
                                description: The port exposed on the node. Set it only with the Static policy.
                              protocol:
                                type: string
                                enum:
                                  - UDP
                                  - TCP
                                  - TCPUDP
                                description: "TCPUDP exposes the same port number over both TCP and UDP. Default: UDP."
                          description: The ports to expose to clients.
                          nullable: true
                        health:
                          type: object
                          properties:
                            disabled:
                              type: boolean
                              description: "Disables health checking. Default: false."
                            initialDelaySeconds:
                              type: integer
                              minimum: 0
                              maximum: 2147483648
                              description: "Seconds to wait before health checking starts. Default: 5."
                            periodSeconds:
                              type: integer
                              minimum: 0
                              maximum: 2147483648
                              description: "Seconds allowed between health pings. Default: 5."
                            failureThreshold:
                              type: integer
                              minimum: 1
                              maximum: 2147483648
                              description: "Consecutive missed pings after which the server is Unhealthy. Default: 3."
                          description: How often the game must send health pings through the SDK.
                        scheduling:
                          type: string
                          enum:
                            - Packed
                            - Distributed
                          description: "Packed uses as few nodes as possible; Distributed spreads servers across nodes. Default: Packed."
                        sdkServer:
                          type: object
                          properties:
                            logLevel:
                              type: string
                              enum:
                                - Error
                                - Info
                                - Debug
                                - Trace
                              description: "The SDK server's log level. Default: Info."
                            grpcPort:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 65535
                              description: "The gRPC port, on loopback. Default: 9357."
                            httpPort:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 65535
                              description: "The REST port, on loopback. Default: 9358."
                          description: The SDK server that the game talks to.
                        players:
                          type: object
                          properties:
                            initialCapacity:
                              type: integer
                              format: int64
                              minimum: 0
                              description: "The initial player capacity. Default: 0."
                          description: Player tracking settings. Needs the feature gate PlayerTracking.
                          nullable: true
                        counters:
                          type: object
                          additionalProperties:
                            type: object
                            properties:
                              count:
                                type: integer
                                format: int64
                                minimum: 0
                                default: 0
                                description: "The current count. Default: 0."
                              capacity:
                                type: integer
                                format: int64
                                minimum: 0
                                default: 1000
                                description: "The maximum count. Default: 1000."
                          maxProperties: 1000
                          description: The initial counters, by name. Needs the feature gate CountsAndLists.
                          nullable: true
                        lists:
                          type: object
                          additionalProperties:
                            type: object
                            properties:
                              capacity:
                                type: integer
                                format: int64
                                minimum: 0
                                maximum: 1000
                                default: 1000
                                description: "The maximum number of values. Default: 1000."
                              values:
                                type: array
                                items:
                                  type: string
                                x-kubernetes-list-type: set
                                maxItems: 1000
                                default: []
                                description: "The values in the list, without duplicates. Default: []."
                          maxProperties: 1000
                          description: The initial lists, by name. Needs the feature gate CountsAndLists.
                          nullable: true
                        eviction:
                          type: object
                          properties:
                            safe:
                              type: string
                              enum:
                                - Always
                                - OnUpgrade
                                - Never
                              description: "Always allows eviction; OnUpgrade allows it during node upgrades; Never prevents it. Default: Never."
                          description: Whether the cluster may evict the Pod.
                        lifetime:
                          type: object
                          properties:
                            maxStartingSeconds:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 31536000
                              description: Ends a server whose game has not called Ready this long after its creation. In a Fleet, the time counts from when it gets a node. With reuse, it starts again after each match.
                            maxReadySeconds:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 31536000
                              description: Replaces a server that has been idle this long, plus up to 10% jitter. In a Fleet, it stays until its replacement is Ready.
                            maxAllocatedSeconds:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 31536000
                              description: Shuts down a server this long after it changed to Allocated. The game is warned first through stadion.dev/drain-deadline.
                          description: Limits on the time that the server spends in each state. There are none unless they are set.
                        reuse:
                          type: object
                          required:
                            - maxMatches
                          properties:
                            maxMatches:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 1000000
                              description: How many game processes the server runs, one after another, before it is replaced.
                          description: After a match that ends normally, starts a new game process in the same Pod. The game's container must have a command.
                        launch:
                          type: object
                          properties:
                            when:
                              type: string
                              enum:
                                - Created
                                - Allocated
                              description: With Allocated, the server is Ready without a game, and an allocation starts it. With Created, or without this field, the game starts with its Pod.
                            parameters:
                              type: array
                              items:
                                type: object
                                required:
                                  - name
                                properties:
                                  name:
                                    type: string
                                    maxLength: 63
                                    pattern: ^[A-Za-z_][A-Za-z0-9_]*$
                                    description: The name of the environment variable. The container's command, args and env can use it as $(NAME).
                                  default:
                                    type: string
                                    description: The value if the allocation gives none. Without it, that value is empty.
                                  pattern:
                                    type: string
                                    minLength: 1
                                    maxLength: 1024
                                    description: An RE2 expression that the whole value must match. Without it, a value must be one word.
                                  private:
                                    type: boolean
                                    description: Which running matches a search can join if it leaves the parameter out. With true or without this field, as for a password, only those that have the default. With false, as for a map, any.
                              maxItems: 32
                              description: "The settings that an allocation may give the game. Needs when: Allocated."
                            maxLoadSeconds:
                              type: integer
                              format: int32
                              minimum: 1
                              maximum: 86400
                              description: "Shuts down a server whose game has not loaded this long after its allocation. Requests do not wait for it. Needs when: Allocated."
                            readyOnPort:
                              type: string
                              minLength: 1
                              description: "For a game without an SDK: the name of an entry of spec.ports. The game is ready once it listens there, and healthy while it runs."
                            stopTarget:
                              type: string
                              enum:
                                - Command
                                - Game
                              description: Who gets the stop signal. Command is the container's command, which must stop the game. Game is the process that holds the game's port. Without this field, Stadion guesses.
                            stopSignal:
                              type: string
                              enum:
                                - SIGHUP
                                - SIGINT
                                - SIGQUIT
                                - SIGUSR1
                                - SIGUSR2
                                - SIGTERM
                              description: The signal that stops the game, in place of SIGTERM.
                            stopCommand:
                              type: array
                              items:
                                type: string
                                maxLength: 256
                                pattern: ^[^\r\n]+$
                              maxItems: 8
                              description: Lines for the game's standard input that stop it, in place of a signal.
                            normalExitCodes:
                              type: array
                              items:
                                type: integer
                                format: int32
                                minimum: 1
                                maximum: 255
                              maxItems: 255
                              description: Exit codes that mean the same as 0.
                          description: How the game's process is started and stopped. The game's container must have a command.
                        immutableReplicas:
                          type: integer
                          format: int32
                          minimum: 1
                          maximum: 1
                          default: 1
                          description: "Always 1: lets a PodDisruptionBudget find the owner of the Pod. Default: 1."
                        template:
                          type: object
                          properties:
                            metadata:
                              type: object
                              properties:
                                annotations:
                                  type: object
                                  additionalProperties:
                                    type: string
                                creationTimestamp:
                                  type: string
                                  format: date-time
                                  nullable: true
                                deletionGracePeriodSeconds:
                                  type: integer
                                  format: int64
                                deletionTimestamp:
                                  type: string
                                  format: date-time
                                finalizers:
                                  type: array
                                  items:
                                    type: string
                                generateName:
                                  type: string
                                generation:
                                  type: integer
                                  format: int64
                                labels:
                                  type: object
                                  additionalProperties:
                                    type: string
                                managedFields:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      apiVersion:
                                        type: string
                                      fieldsType:
                                        type: string
                                      fieldsV1:
                                        type: object
                                      manager:
                                        type: string
                                      operation:
                                        type: string
                                      subresource:
                                        type: string
                                      time:
                                        type: string
                                        format: date-time
                                name:
                                  type: string
                                namespace:
                                  type: string
                                ownerReferences:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - apiVersion
                                      - kind
                                      - name
                                      - uid
                                    properties:
                                      apiVersion:
                                        type: string
                                      blockOwnerDeletion:
                                        type: boolean
                                      controller:
                                        type: boolean
                                      kind:
                                        type: string
                                      name:
                                        type: string
                                      uid:
                                        type: string
                                    x-kubernetes-map-type: atomic
                                resourceVersion:
                                  type: string
                                selfLink:
                                  type: string
                                uid:
                                  type: string
                            spec:
                              type: object
                              required:
                                - containers
                              properties:
                                activeDeadlineSeconds:
                                  type: integer
                                  format: int64
                                affinity:
                                  type: object
                                  properties:
                                    nodeAffinity:
                                      type: object
                                      properties:
                                        preferredDuringSchedulingIgnoredDuringExecution:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                              - weight
                                              - preference
                                            properties:
                                              preference:
                                                type: object
                                                properties:
                                                  matchExpressions:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                          enum:
                                                            - DoesNotExist
                                                            - Exists
                                                            - Gt
                                                            - In
                                                            - Lt
                                                            - NotIn
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                  matchFields:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                          enum:
                                                            - DoesNotExist
                                                            - Exists
                                                            - Gt
                                                            - In
                                                            - Lt
                                                            - NotIn
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                x-kubernetes-map-type: atomic
                                              weight:
                                                type: integer
                                                format: int32
                                        requiredDuringSchedulingIgnoredDuringExecution:
                                          type: object
                                          required:
                                            - nodeSelectorTerms
                                          properties:
                                            nodeSelectorTerms:
                                              type: array
                                              items:
                                                type: object
                                                properties:
                                                  matchExpressions:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                          enum:
                                                            - DoesNotExist
                                                            - Exists
                                                            - Gt
                                                            - In
                                                            - Lt
                                                            - NotIn
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                  matchFields:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                          enum:
                                                            - DoesNotExist
                                                            - Exists
                                                            - Gt
                                                            - In
                                                            - Lt
                                                            - NotIn
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                x-kubernetes-map-type: atomic
                                          x-kubernetes-map-type: atomic
                                    podAffinity:
                                      type: object
                                      properties:
                                        preferredDuringSchedulingIgnoredDuringExecution:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                              - weight
                                              - podAffinityTerm
                                            properties:
                                              podAffinityTerm:
                                                type: object
                                                required:
                                                  - topologyKey
                                                properties:
                                                  labelSelector:
                                                    type: object
                                                    properties:
                                                      matchExpressions:
                                                        type: array
                                                        items:
                                                          type: object
                                                          required:
                                                            - key
                                                            - operator
                                                          properties:
                                                            key:
                                                              type: string
                                                            operator:
                                                              type: string
                                                            values:
                                                              type: array
                                                              items:
                                                                type: string
                                                      matchLabels:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                    x-kubernetes-map-type: atomic
                                                  matchLabelKeys:
                                                    type: array
                                                    items:
                                                      type: string
                                                  mismatchLabelKeys:
                                                    type: array
                                                    items:
                                                      type: string
                                                  namespaceSelector:
                                                    type: object
                                                    properties:
                                                      matchExpressions:
                                                        type: array
                                                        items:
                                                          type: object
                                                          required:
                                                            - key
                                                            - operator
                                                          properties:
                                                            key:
                                                              type: string
                                                            operator:
                                                              type: string
                                                            values:
                                                              type: array
                                                              items:
                                                                type: string
                                                      matchLabels:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                    x-kubernetes-map-type: atomic
                                                  namespaces:
                                                    type: array
                                                    items:
                                                      type: string
                                                  topologyKey:
                                                    type: string
                                              weight:
                                                type: integer
                                                format: int32
                                        requiredDuringSchedulingIgnoredDuringExecution:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                              - topologyKey
                                            properties:
                                              labelSelector:
                                                type: object
                                                properties:
                                                  matchExpressions:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                  matchLabels:
                                                    type: object
                                                    additionalProperties:
                                                      type: string
                                                x-kubernetes-map-type: atomic
                                              matchLabelKeys:
                                                type: array
                                                items:
                                                  type: string
                                              mismatchLabelKeys:
                                                type: array
                                                items:
                                                  type: string
                                              namespaceSelector:
                                                type: object
                                                properties:
                                                  matchExpressions:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                  matchLabels:
                                                    type: object
                                                    additionalProperties:
                                                      type: string
                                                x-kubernetes-map-type: atomic
                                              namespaces:
                                                type: array
                                                items:
                                                  type: string
                                              topologyKey:
                                                type: string
                                    podAntiAffinity:
                                      type: object
                                      properties:
                                        preferredDuringSchedulingIgnoredDuringExecution:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                              - weight
                                              - podAffinityTerm
                                            properties:
                                              podAffinityTerm:
                                                type: object
                                                required:
                                                  - topologyKey
                                                properties:
                                                  labelSelector:
                                                    type: object
                                                    properties:
                                                      matchExpressions:
                                                        type: array
                                                        items:
                                                          type: object
                                                          required:
                                                            - key
                                                            - operator
                                                          properties:
                                                            key:
                                                              type: string
                                                            operator:
                                                              type: string
                                                            values:
                                                              type: array
                                                              items:
                                                                type: string
                                                      matchLabels:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                    x-kubernetes-map-type: atomic
                                                  matchLabelKeys:
                                                    type: array
                                                    items:
                                                      type: string
                                                  mismatchLabelKeys:
                                                    type: array
                                                    items:
                                                      type: string
                                                  namespaceSelector:
                                                    type: object
                                                    properties:
                                                      matchExpressions:
                                                        type: array
                                                        items:
                                                          type: object
                                                          required:
                                                            - key
                                                            - operator
                                                          properties:
                                                            key:
                                                              type: string
                                                            operator:
                                                              type: string
                                                            values:
                                                              type: array
                                                              items:
                                                                type: string
                                                      matchLabels:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                    x-kubernetes-map-type: atomic
                                                  namespaces:
                                                    type: array
                                                    items:
                                                      type: string
                                                  topologyKey:
                                                    type: string
                                              weight:
                                                type: integer
                                                format: int32
                                        requiredDuringSchedulingIgnoredDuringExecution:
                                          type: array
                                          items:
                                            type: object
                                            required:
                                              - topologyKey
                                            properties:
                                              labelSelector:
                                                type: object
                                                properties:
                                                  matchExpressions:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                  matchLabels:
                                                    type: object
                                                    additionalProperties:
                                                      type: string
                                                x-kubernetes-map-type: atomic
                                              matchLabelKeys:
                                                type: array
                                                items:
                                                  type: string
                                              mismatchLabelKeys:
                                                type: array
                                                items:
                                                  type: string
                                              namespaceSelector:
                                                type: object
                                                properties:
                                                  matchExpressions:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - key
                                                        - operator
                                                      properties:
                                                        key:
                                                          type: string
                                                        operator:
                                                          type: string
                                                        values:
                                                          type: array
                                                          items:
                                                            type: string
                                                  matchLabels:
                                                    type: object
                                                    additionalProperties:
                                                      type: string
                                                x-kubernetes-map-type: atomic
                                              namespaces:
                                                type: array
                                                items:
                                                  type: string
                                              topologyKey:
                                                type: string
                                automountServiceAccountToken:
                                  type: boolean
                                containers:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                    properties:
                                      args:
                                        type: array
                                        items:
                                          type: string
                                      command:
                                        type: array
                                        items:
                                          type: string
                                      env:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                            valueFrom:
                                              type: object
                                              properties:
                                                configMapKeyRef:
                                                  type: object
                                                  required:
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                  x-kubernetes-map-type: atomic
                                                fieldRef:
                                                  type: object
                                                  required:
                                                    - fieldPath
                                                  properties:
                                                    apiVersion:
                                                      type: string
                                                    fieldPath:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                fileKeyRef:
                                                  type: object
                                                  required:
                                                    - volumeName
                                                    - path
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                    path:
                                                      type: string
                                                    volumeName:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                resourceFieldRef:
                                                  type: object
                                                  required:
                                                    - resource
                                                  properties:
                                                    containerName:
                                                      type: string
                                                    divisor:
                                                      type: string
                                                    resource:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                secretKeyRef:
                                                  type: object
                                                  required:
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                  x-kubernetes-map-type: atomic
                                      envFrom:
                                        type: array
                                        items:
                                          type: object
                                          properties:
                                            configMapRef:
                                              type: object
                                              properties:
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                            prefix:
                                              type: string
                                            secretRef:
                                              type: object
                                              properties:
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                      image:
                                        type: string
                                      imagePullPolicy:
                                        type: string
                                        enum:
                                          - Always
                                          - IfNotPresent
                                          - Never
                                      lifecycle:
                                        type: object
                                        properties:
                                          postStart:
                                            type: object
                                            properties:
                                              exec:
                                                type: object
                                                properties:
                                                  command:
                                                    type: array
                                                    items:
                                                      type: string
                                              httpGet:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  httpHeaders:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - name
                                                        - value
                                                      properties:
                                                        name:
                                                          type: string
                                                        value:
                                                          type: string
                                                  path:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                                  scheme:
                                                    type: string
                                                    enum:
                                                      - HTTP
                                                      - HTTPS
                                                  protocol:
                                                    type: string
                                                    enum:
                                                      - HTTP1
                                                      - HTTP2
                                              sleep:
                                                type: object
                                                required:
                                                  - seconds
                                                properties:
                                                  seconds:
                                                    type: integer
                                                    format: int64
                                              tcpSocket:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                          preStop:
                                            type: object
                                            properties:
                                              exec:
                                                type: object
                                                properties:
                                                  command:
                                                    type: array
                                                    items:
                                                      type: string
                                              httpGet:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  httpHeaders:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - name
                                                        - value
                                                      properties:
                                                        name:
                                                          type: string
                                                        value:
                                                          type: string
                                                  path:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                                  scheme:
                                                    type: string
                                                    enum:
                                                      - HTTP
                                                      - HTTPS
                                                  protocol:
                                                    type: string
                                                    enum:
                                                      - HTTP1
                                                      - HTTP2
                                              sleep:
                                                type: object
                                                required:
                                                  - seconds
                                                properties:
                                                  seconds:
                                                    type: integer
                                                    format: int64
                                              tcpSocket:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                          stopSignal:
                                            type: string
                                            enum:
                                              - SIGABRT
                                              - SIGALRM
                                              - SIGBUS
                                              - SIGCHLD
                                              - SIGCLD
                                              - SIGCONT
                                              - SIGFPE
                                              - SIGHUP
                                              - SIGILL
                                              - SIGINT
                                              - SIGIO
                                              - SIGIOT
                                              - SIGKILL
                                              - SIGPIPE
                                              - SIGPOLL
                                              - SIGPROF
                                              - SIGPWR
                                              - SIGQUIT
                                              - SIGRTMAX
                                              - SIGRTMAX-1
                                              - SIGRTMAX-10
                                              - SIGRTMAX-11
                                              - SIGRTMAX-12
                                              - SIGRTMAX-13
                                              - SIGRTMAX-14
                                              - SIGRTMAX-2
                                              - SIGRTMAX-3
                                              - SIGRTMAX-4
                                              - SIGRTMAX-5
                                              - SIGRTMAX-6
                                              - SIGRTMAX-7
                                              - SIGRTMAX-8
                                              - SIGRTMAX-9
                                              - SIGRTMIN
                                              - SIGRTMIN+1
                                              - SIGRTMIN+10
                                              - SIGRTMIN+11
                                              - SIGRTMIN+12
                                              - SIGRTMIN+13
                                              - SIGRTMIN+14
                                              - SIGRTMIN+15
                                              - SIGRTMIN+2
                                              - SIGRTMIN+3
                                              - SIGRTMIN+4
                                              - SIGRTMIN+5
                                              - SIGRTMIN+6
                                              - SIGRTMIN+7
                                              - SIGRTMIN+8
                                              - SIGRTMIN+9
                                              - SIGSEGV
                                              - SIGSTKFLT
                                              - SIGSTOP
                                              - SIGSYS
                                              - SIGTERM
                                              - SIGTRAP
                                              - SIGTSTP
                                              - SIGTTIN
                                              - SIGTTOU
                                              - SIGURG
                                              - SIGUSR1
                                              - SIGUSR2
                                              - SIGVTALRM
                                              - SIGWINCH
                                              - SIGXCPU
                                              - SIGXFSZ
                                      livenessProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      name:
                                        type: string
                                      ports:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - containerPort
                                          properties:
                                            containerPort:
                                              type: integer
                                              format: int32
                                            hostIP:
                                              type: string
                                            hostPort:
                                              type: integer
                                              format: int32
                                            name:
                                              type: string
                                            protocol:
                                              type: string
                                              enum:
                                                - SCTP
                                                - TCP
                                                - UDP
                                      readinessProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      resizePolicy:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - resourceName
                                            - restartPolicy
                                          properties:
                                            resourceName:
                                              type: string
                                            restartPolicy:
                                              type: string
                                      resources:
                                        type: object
                                        properties:
                                          claims:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - name
                                              properties:
                                                name:
                                                  type: string
                                                request:
                                                  type: string
                                          limits:
                                            type: object
                                            additionalProperties:
                                              type: string
                                          requests:
                                            type: object
                                            additionalProperties:
                                              type: string
                                      restartPolicy:
                                        type: string
                                      restartPolicyRules:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - action
                                          properties:
                                            action:
                                              type: string
                                            exitCodes:
                                              type: object
                                              required:
                                                - operator
                                              properties:
                                                operator:
                                                  type: string
                                                values:
                                                  type: array
                                                  items:
                                                    type: integer
                                                    format: int32
                                      securityContext:
                                        type: object
                                        properties:
                                          allowPrivilegeEscalation:
                                            type: boolean
                                          appArmorProfile:
                                            type: object
                                            required:
                                              - type
                                            properties:
                                              localhostProfile:
                                                type: string
                                              type:
                                                type: string
                                                enum:
                                                  - Localhost
                                                  - RuntimeDefault
                                                  - Unconfined
                                          capabilities:
                                            type: object
                                            properties:
                                              add:
                                                type: array
                                                items:
                                                  type: string
                                              drop:
                                                type: array
                                                items:
                                                  type: string
                                          privileged:
                                            type: boolean
                                          procMount:
                                            type: string
                                            enum:
                                              - Default
                                              - Unmasked
                                          readOnlyRootFilesystem:
                                            type: boolean
                                          runAsGroup:
                                            type: integer
                                            format: int64
                                          runAsNonRoot:
                                            type: boolean
                                          runAsUser:
                                            type: integer
                                            format: int64
                                          seLinuxOptions:
                                            type: object
                                            properties:
                                              level:
                                                type: string
                                              role:
                                                type: string
                                              type:
                                                type: string
                                              user:
                                                type: string
                                          seccompProfile:
                                            type: object
                                            required:
                                              - type
                                            properties:
                                              localhostProfile:
                                                type: string
                                              type:
                                                type: string
                                                enum:
                                                  - Localhost
                                                  - OCI
                                                  - RuntimeDefault
                                                  - Unconfined
                                              oci:
                                                type: object
                                                required:
                                                  - ref
                                                properties:
                                                  baseProfile:
                                                    type: object
                                                    required:
                                                      - type
                                                    properties:
                                                      localhostProfile:
                                                        type: string
                                                      type:
                                                        type: string
                                                        enum:
                                                          - Localhost
                                                          - RuntimeDefault
                                                  ref:
                                                    type: string
                                          windowsOptions:
                                            type: object
                                            properties:
                                              gmsaCredentialSpec:
                                                type: string
                                              gmsaCredentialSpecName:
                                                type: string
                                              hostProcess:
                                                type: boolean
                                              runAsUserName:
                                                type: string
                                          cgroupOptions:
                                            type: object
                                            properties:
                                              mountMode:
                                                type: string
                                                enum:
                                                  - ReadOnly
                                                  - ReadWrite
                                      startupProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      stdin:
                                        type: boolean
                                      stdinOnce:
                                        type: boolean
                                      terminationMessagePath:
                                        type: string
                                      terminationMessagePolicy:
                                        type: string
                                        enum:
                                          - FallbackToLogsOnError
                                          - File
                                      tty:
                                        type: boolean
                                      volumeDevices:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                            - devicePath
                                          properties:
                                            devicePath:
                                              type: string
                                            name:
                                              type: string
                                      volumeMounts:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                            - mountPath
                                          properties:
                                            mountPath:
                                              type: string
                                            mountPropagation:
                                              type: string
                                              enum:
                                                - Bidirectional
                                                - HostToContainer
                                                - None
                                            name:
                                              type: string
                                            readOnly:
                                              type: boolean
                                            recursiveReadOnly:
                                              type: string
                                            subPath:
                                              type: string
                                            subPathExpr:
                                              type: string
                                            bindMountOptions:
                                              type: array
                                              items:
                                                type: string
                                      workingDir:
                                        type: string
                                      hostCgroupNamespace:
                                        type: boolean
                                dnsConfig:
                                  type: object
                                  properties:
                                    nameservers:
                                      type: array
                                      items:
                                        type: string
                                    options:
                                      type: array
                                      items:
                                        type: object
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    searches:
                                      type: array
                                      items:
                                        type: string
                                dnsPolicy:
                                  type: string
                                  enum:
                                    - ClusterFirst
                                    - ClusterFirstWithHostNet
                                    - Default
                                    - None
                                enableServiceLinks:
                                  type: boolean
                                ephemeralContainers:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                    properties:
                                      args:
                                        type: array
                                        items:
                                          type: string
                                      command:
                                        type: array
                                        items:
                                          type: string
                                      env:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                            valueFrom:
                                              type: object
                                              properties:
                                                configMapKeyRef:
                                                  type: object
                                                  required:
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                  x-kubernetes-map-type: atomic
                                                fieldRef:
                                                  type: object
                                                  required:
                                                    - fieldPath
                                                  properties:
                                                    apiVersion:
                                                      type: string
                                                    fieldPath:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                fileKeyRef:
                                                  type: object
                                                  required:
                                                    - volumeName
                                                    - path
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                    path:
                                                      type: string
                                                    volumeName:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                resourceFieldRef:
                                                  type: object
                                                  required:
                                                    - resource
                                                  properties:
                                                    containerName:
                                                      type: string
                                                    divisor:
                                                      type: string
                                                    resource:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                secretKeyRef:
                                                  type: object
                                                  required:
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                  x-kubernetes-map-type: atomic
                                      envFrom:
                                        type: array
                                        items:
                                          type: object
                                          properties:
                                            configMapRef:
                                              type: object
                                              properties:
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                            prefix:
                                              type: string
                                            secretRef:
                                              type: object
                                              properties:
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                      image:
                                        type: string
                                      imagePullPolicy:
                                        type: string
                                      lifecycle:
                                        type: object
                                        properties:
                                          postStart:
                                            type: object
                                            properties:
                                              exec:
                                                type: object
                                                properties:
                                                  command:
                                                    type: array
                                                    items:
                                                      type: string
                                              httpGet:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  httpHeaders:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - name
                                                        - value
                                                      properties:
                                                        name:
                                                          type: string
                                                        value:
                                                          type: string
                                                  path:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                                  scheme:
                                                    type: string
                                                    enum:
                                                      - HTTP
                                                      - HTTPS
                                                  protocol:
                                                    type: string
                                                    enum:
                                                      - HTTP1
                                                      - HTTP2
                                              sleep:
                                                type: object
                                                required:
                                                  - seconds
                                                properties:
                                                  seconds:
                                                    type: integer
                                                    format: int64
                                              tcpSocket:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                          preStop:
                                            type: object
                                            properties:
                                              exec:
                                                type: object
                                                properties:
                                                  command:
                                                    type: array
                                                    items:
                                                      type: string
                                              httpGet:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  httpHeaders:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - name
                                                        - value
                                                      properties:
                                                        name:
                                                          type: string
                                                        value:
                                                          type: string
                                                  path:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                                  scheme:
                                                    type: string
                                                    enum:
                                                      - HTTP
                                                      - HTTPS
                                                  protocol:
                                                    type: string
                                                    enum:
                                                      - HTTP1
                                                      - HTTP2
                                              sleep:
                                                type: object
                                                required:
                                                  - seconds
                                                properties:
                                                  seconds:
                                                    type: integer
                                                    format: int64
                                              tcpSocket:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                          stopSignal:
                                            type: string
                                            enum:
                                              - SIGABRT
                                              - SIGALRM
                                              - SIGBUS
                                              - SIGCHLD
                                              - SIGCLD
                                              - SIGCONT
                                              - SIGFPE
                                              - SIGHUP
                                              - SIGILL
                                              - SIGINT
                                              - SIGIO
                                              - SIGIOT
                                              - SIGKILL
                                              - SIGPIPE
                                              - SIGPOLL
                                              - SIGPROF
                                              - SIGPWR
                                              - SIGQUIT
                                              - SIGRTMAX
                                              - SIGRTMAX-1
                                              - SIGRTMAX-10
                                              - SIGRTMAX-11
                                              - SIGRTMAX-12
                                              - SIGRTMAX-13
                                              - SIGRTMAX-14
                                              - SIGRTMAX-2
                                              - SIGRTMAX-3
                                              - SIGRTMAX-4
                                              - SIGRTMAX-5
                                              - SIGRTMAX-6
                                              - SIGRTMAX-7
                                              - SIGRTMAX-8
                                              - SIGRTMAX-9
                                              - SIGRTMIN
                                              - SIGRTMIN+1
                                              - SIGRTMIN+10
                                              - SIGRTMIN+11
                                              - SIGRTMIN+12
                                              - SIGRTMIN+13
                                              - SIGRTMIN+14
                                              - SIGRTMIN+15
                                              - SIGRTMIN+2
                                              - SIGRTMIN+3
                                              - SIGRTMIN+4
                                              - SIGRTMIN+5
                                              - SIGRTMIN+6
                                              - SIGRTMIN+7
                                              - SIGRTMIN+8
                                              - SIGRTMIN+9
                                              - SIGSEGV
                                              - SIGSTKFLT
                                              - SIGSTOP
                                              - SIGSYS
                                              - SIGTERM
                                              - SIGTRAP
                                              - SIGTSTP
                                              - SIGTTIN
                                              - SIGTTOU
                                              - SIGURG
                                              - SIGUSR1
                                              - SIGUSR2
                                              - SIGVTALRM
                                              - SIGWINCH
                                              - SIGXCPU
                                              - SIGXFSZ
                                      livenessProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      name:
                                        type: string
                                      ports:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - containerPort
                                          properties:
                                            containerPort:
                                              type: integer
                                              format: int32
                                            hostIP:
                                              type: string
                                            hostPort:
                                              type: integer
                                              format: int32
                                            name:
                                              type: string
                                            protocol:
                                              type: string
                                              enum:
                                                - SCTP
                                                - TCP
                                                - UDP
                                      readinessProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      resizePolicy:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - resourceName
                                            - restartPolicy
                                          properties:
                                            resourceName:
                                              type: string
                                            restartPolicy:
                                              type: string
                                      resources:
                                        type: object
                                        properties:
                                          claims:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - name
                                              properties:
                                                name:
                                                  type: string
                                                request:
                                                  type: string
                                          limits:
                                            type: object
                                            additionalProperties:
                                              type: string
                                          requests:
                                            type: object
                                            additionalProperties:
                                              type: string
                                      restartPolicy:
                                        type: string
                                      restartPolicyRules:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - action
                                          properties:
                                            action:
                                              type: string
                                            exitCodes:
                                              type: object
                                              required:
                                                - operator
                                              properties:
                                                operator:
                                                  type: string
                                                values:
                                                  type: array
                                                  items:
                                                    type: integer
                                                    format: int32
                                      securityContext:
                                        type: object
                                        properties:
                                          allowPrivilegeEscalation:
                                            type: boolean
                                          appArmorProfile:
                                            type: object
                                            required:
                                              - type
                                            properties:
                                              localhostProfile:
                                                type: string
                                              type:
                                                type: string
                                                enum:
                                                  - Localhost
                                                  - RuntimeDefault
                                                  - Unconfined
                                          capabilities:
                                            type: object
                                            properties:
                                              add:
                                                type: array
                                                items:
                                                  type: string
                                              drop:
                                                type: array
                                                items:
                                                  type: string
                                          privileged:
                                            type: boolean
                                          procMount:
                                            type: string
                                            enum:
                                              - Default
                                              - Unmasked
                                          readOnlyRootFilesystem:
                                            type: boolean
                                          runAsGroup:
                                            type: integer
                                            format: int64
                                          runAsNonRoot:
                                            type: boolean
                                          runAsUser:
                                            type: integer
                                            format: int64
                                          seLinuxOptions:
                                            type: object
                                            properties:
                                              level:
                                                type: string
                                              role:
                                                type: string
                                              type:
                                                type: string
                                              user:
                                                type: string
                                          seccompProfile:
                                            type: object
                                            required:
                                              - type
                                            properties:
                                              localhostProfile:
                                                type: string
                                              type:
                                                type: string
                                                enum:
                                                  - Localhost
                                                  - OCI
                                                  - RuntimeDefault
                                                  - Unconfined
                                              oci:
                                                type: object
                                                required:
                                                  - ref
                                                properties:
                                                  baseProfile:
                                                    type: object
                                                    required:
                                                      - type
                                                    properties:
                                                      localhostProfile:
                                                        type: string
                                                      type:
                                                        type: string
                                                        enum:
                                                          - Localhost
                                                          - RuntimeDefault
                                                  ref:
                                                    type: string
                                          windowsOptions:
                                            type: object
                                            properties:
                                              gmsaCredentialSpec:
                                                type: string
                                              gmsaCredentialSpecName:
                                                type: string
                                              hostProcess:
                                                type: boolean
                                              runAsUserName:
                                                type: string
                                          cgroupOptions:
                                            type: object
                                            properties:
                                              mountMode:
                                                type: string
                                                enum:
                                                  - ReadOnly
                                                  - ReadWrite
                                      startupProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      stdin:
                                        type: boolean
                                      stdinOnce:
                                        type: boolean
                                      targetContainerName:
                                        type: string
                                      terminationMessagePath:
                                        type: string
                                      terminationMessagePolicy:
                                        type: string
                                      tty:
                                        type: boolean
                                      volumeDevices:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                            - devicePath
                                          properties:
                                            devicePath:
                                              type: string
                                            name:
                                              type: string
                                      volumeMounts:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                            - mountPath
                                          properties:
                                            mountPath:
                                              type: string
                                            mountPropagation:
                                              type: string
                                              enum:
                                                - Bidirectional
                                                - HostToContainer
                                                - None
                                            name:
                                              type: string
                                            readOnly:
                                              type: boolean
                                            recursiveReadOnly:
                                              type: string
                                            subPath:
                                              type: string
                                            subPathExpr:
                                              type: string
                                            bindMountOptions:
                                              type: array
                                              items:
                                                type: string
                                      workingDir:
                                        type: string
                                      hostCgroupNamespace:
                                        type: boolean
                                hostAliases:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - ip
                                    properties:
                                      hostnames:
                                        type: array
                                        items:
                                          type: string
                                      ip:
                                        type: string
                                hostIPC:
                                  type: boolean
                                hostNetwork:
                                  type: boolean
                                hostPID:
                                  type: boolean
                                hostUsers:
                                  type: boolean
                                hostname:
                                  type: string
                                hostnameOverride:
                                  type: string
                                imagePullSecrets:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      name:
                                        type: string
                                    x-kubernetes-map-type: atomic
                                initContainers:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                    properties:
                                      args:
                                        type: array
                                        items:
                                          type: string
                                      command:
                                        type: array
                                        items:
                                          type: string
                                      env:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                          properties:
                                            name:
                                              type: string
                                            value:
                                              type: string
                                            valueFrom:
                                              type: object
                                              properties:
                                                configMapKeyRef:
                                                  type: object
                                                  required:
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                  x-kubernetes-map-type: atomic
                                                fieldRef:
                                                  type: object
                                                  required:
                                                    - fieldPath
                                                  properties:
                                                    apiVersion:
                                                      type: string
                                                    fieldPath:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                fileKeyRef:
                                                  type: object
                                                  required:
                                                    - volumeName
                                                    - path
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                    path:
                                                      type: string
                                                    volumeName:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                resourceFieldRef:
                                                  type: object
                                                  required:
                                                    - resource
                                                  properties:
                                                    containerName:
                                                      type: string
                                                    divisor:
                                                      type: string
                                                    resource:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                secretKeyRef:
                                                  type: object
                                                  required:
                                                    - key
                                                  properties:
                                                    key:
                                                      type: string
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                  x-kubernetes-map-type: atomic
                                      envFrom:
                                        type: array
                                        items:
                                          type: object
                                          properties:
                                            configMapRef:
                                              type: object
                                              properties:
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                            prefix:
                                              type: string
                                            secretRef:
                                              type: object
                                              properties:
                                                name:
                                                  type: string
                                                optional:
                                                  type: boolean
                                      image:
                                        type: string
                                      imagePullPolicy:
                                        type: string
                                        enum:
                                          - Always
                                          - IfNotPresent
                                          - Never
                                      lifecycle:
                                        type: object
                                        properties:
                                          postStart:
                                            type: object
                                            properties:
                                              exec:
                                                type: object
                                                properties:
                                                  command:
                                                    type: array
                                                    items:
                                                      type: string
                                              httpGet:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  httpHeaders:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - name
                                                        - value
                                                      properties:
                                                        name:
                                                          type: string
                                                        value:
                                                          type: string
                                                  path:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                                  scheme:
                                                    type: string
                                                    enum:
                                                      - HTTP
                                                      - HTTPS
                                                  protocol:
                                                    type: string
                                                    enum:
                                                      - HTTP1
                                                      - HTTP2
                                              sleep:
                                                type: object
                                                required:
                                                  - seconds
                                                properties:
                                                  seconds:
                                                    type: integer
                                                    format: int64
                                              tcpSocket:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                          preStop:
                                            type: object
                                            properties:
                                              exec:
                                                type: object
                                                properties:
                                                  command:
                                                    type: array
                                                    items:
                                                      type: string
                                              httpGet:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  httpHeaders:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - name
                                                        - value
                                                      properties:
                                                        name:
                                                          type: string
                                                        value:
                                                          type: string
                                                  path:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                                  scheme:
                                                    type: string
                                                    enum:
                                                      - HTTP
                                                      - HTTPS
                                                  protocol:
                                                    type: string
                                                    enum:
                                                      - HTTP1
                                                      - HTTP2
                                              sleep:
                                                type: object
                                                required:
                                                  - seconds
                                                properties:
                                                  seconds:
                                                    type: integer
                                                    format: int64
                                              tcpSocket:
                                                type: object
                                                required:
                                                  - port
                                                properties:
                                                  host:
                                                    type: string
                                                  port:
                                                    x-kubernetes-int-or-string: true
                                          stopSignal:
                                            type: string
                                            enum:
                                              - SIGABRT
                                              - SIGALRM
                                              - SIGBUS
                                              - SIGCHLD
                                              - SIGCLD
                                              - SIGCONT
                                              - SIGFPE
                                              - SIGHUP
                                              - SIGILL
                                              - SIGINT
                                              - SIGIO
                                              - SIGIOT
                                              - SIGKILL
                                              - SIGPIPE
                                              - SIGPOLL
                                              - SIGPROF
                                              - SIGPWR
                                              - SIGQUIT
                                              - SIGRTMAX
                                              - SIGRTMAX-1
                                              - SIGRTMAX-10
                                              - SIGRTMAX-11
                                              - SIGRTMAX-12
                                              - SIGRTMAX-13
                                              - SIGRTMAX-14
                                              - SIGRTMAX-2
                                              - SIGRTMAX-3
                                              - SIGRTMAX-4
                                              - SIGRTMAX-5
                                              - SIGRTMAX-6
                                              - SIGRTMAX-7
                                              - SIGRTMAX-8
                                              - SIGRTMAX-9
                                              - SIGRTMIN
                                              - SIGRTMIN+1
                                              - SIGRTMIN+10
                                              - SIGRTMIN+11
                                              - SIGRTMIN+12
                                              - SIGRTMIN+13
                                              - SIGRTMIN+14
                                              - SIGRTMIN+15
                                              - SIGRTMIN+2
                                              - SIGRTMIN+3
                                              - SIGRTMIN+4
                                              - SIGRTMIN+5
                                              - SIGRTMIN+6
                                              - SIGRTMIN+7
                                              - SIGRTMIN+8
                                              - SIGRTMIN+9
                                              - SIGSEGV
                                              - SIGSTKFLT
                                              - SIGSTOP
                                              - SIGSYS
                                              - SIGTERM
                                              - SIGTRAP
                                              - SIGTSTP
                                              - SIGTTIN
                                              - SIGTTOU
                                              - SIGURG
                                              - SIGUSR1
                                              - SIGUSR2
                                              - SIGVTALRM
                                              - SIGWINCH
                                              - SIGXCPU
                                              - SIGXFSZ
                                      livenessProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      name:
                                        type: string
                                      ports:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - containerPort
                                          properties:
                                            containerPort:
                                              type: integer
                                              format: int32
                                            hostIP:
                                              type: string
                                            hostPort:
                                              type: integer
                                              format: int32
                                            name:
                                              type: string
                                            protocol:
                                              type: string
                                              enum:
                                                - SCTP
                                                - TCP
                                                - UDP
                                      readinessProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      resizePolicy:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - resourceName
                                            - restartPolicy
                                          properties:
                                            resourceName:
                                              type: string
                                            restartPolicy:
                                              type: string
                                      resources:
                                        type: object
                                        properties:
                                          claims:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - name
                                              properties:
                                                name:
                                                  type: string
                                                request:
                                                  type: string
                                          limits:
                                            type: object
                                            additionalProperties:
                                              type: string
                                          requests:
                                            type: object
                                            additionalProperties:
                                              type: string
                                      restartPolicy:
                                        type: string
                                      restartPolicyRules:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - action
                                          properties:
                                            action:
                                              type: string
                                            exitCodes:
                                              type: object
                                              required:
                                                - operator
                                              properties:
                                                operator:
                                                  type: string
                                                values:
                                                  type: array
                                                  items:
                                                    type: integer
                                                    format: int32
                                      securityContext:
                                        type: object
                                        properties:
                                          allowPrivilegeEscalation:
                                            type: boolean
                                          appArmorProfile:
                                            type: object
                                            required:
                                              - type
                                            properties:
                                              localhostProfile:
                                                type: string
                                              type:
                                                type: string
                                                enum:
                                                  - Localhost
                                                  - RuntimeDefault
                                                  - Unconfined
                                          capabilities:
                                            type: object
                                            properties:
                                              add:
                                                type: array
                                                items:
                                                  type: string
                                              drop:
                                                type: array
                                                items:
                                                  type: string
                                          privileged:
                                            type: boolean
                                          procMount:
                                            type: string
                                            enum:
                                              - Default
                                              - Unmasked
                                          readOnlyRootFilesystem:
                                            type: boolean
                                          runAsGroup:
                                            type: integer
                                            format: int64
                                          runAsNonRoot:
                                            type: boolean
                                          runAsUser:
                                            type: integer
                                            format: int64
                                          seLinuxOptions:
                                            type: object
                                            properties:
                                              level:
                                                type: string
                                              role:
                                                type: string
                                              type:
                                                type: string
                                              user:
                                                type: string
                                          seccompProfile:
                                            type: object
                                            required:
                                              - type
                                            properties:
                                              localhostProfile:
                                                type: string
                                              type:
                                                type: string
                                                enum:
                                                  - Localhost
                                                  - OCI
                                                  - RuntimeDefault
                                                  - Unconfined
                                              oci:
                                                type: object
                                                required:
                                                  - ref
                                                properties:
                                                  baseProfile:
                                                    type: object
                                                    required:
                                                      - type
                                                    properties:
                                                      localhostProfile:
                                                        type: string
                                                      type:
                                                        type: string
                                                        enum:
                                                          - Localhost
                                                          - RuntimeDefault
                                                  ref:
                                                    type: string
                                          windowsOptions:
                                            type: object
                                            properties:
                                              gmsaCredentialSpec:
                                                type: string
                                              gmsaCredentialSpecName:
                                                type: string
                                              hostProcess:
                                                type: boolean
                                              runAsUserName:
                                                type: string
                                          cgroupOptions:
                                            type: object
                                            properties:
                                              mountMode:
                                                type: string
                                                enum:
                                                  - ReadOnly
                                                  - ReadWrite
                                      startupProbe:
                                        type: object
                                        properties:
                                          exec:
                                            type: object
                                            properties:
                                              command:
                                                type: array
                                                items:
                                                  type: string
                                          failureThreshold:
                                            type: integer
                                            format: int32
                                          grpc:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              port:
                                                type: integer
                                                format: int32
                                              service:
                                                type: string
                                              mode:
                                                type: string
                                                enum:
                                                  - Plaintext
                                                  - TLS
                                          httpGet:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              httpHeaders:
                                                type: array
                                                items:
                                                  type: object
                                                  required:
                                                    - name
                                                    - value
                                                  properties:
                                                    name:
                                                      type: string
                                                    value:
                                                      type: string
                                              path:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                              scheme:
                                                type: string
                                                enum:
                                                  - HTTP
                                                  - HTTPS
                                              protocol:
                                                type: string
                                                enum:
                                                  - HTTP1
                                                  - HTTP2
                                          initialDelaySeconds:
                                            type: integer
                                            format: int32
                                          periodSeconds:
                                            type: integer
                                            format: int32
                                          successThreshold:
                                            type: integer
                                            format: int32
                                          tcpSocket:
                                            type: object
                                            required:
                                              - port
                                            properties:
                                              host:
                                                type: string
                                              port:
                                                x-kubernetes-int-or-string: true
                                          terminationGracePeriodSeconds:
                                            type: integer
                                            format: int64
                                          timeoutSeconds:
                                            type: integer
                                            format: int32
                                      stdin:
                                        type: boolean
                                      stdinOnce:
                                        type: boolean
                                      terminationMessagePath:
                                        type: string
                                      terminationMessagePolicy:
                                        type: string
                                        enum:
                                          - FallbackToLogsOnError
                                          - File
                                      tty:
                                        type: boolean
                                      volumeDevices:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                            - devicePath
                                          properties:
                                            devicePath:
                                              type: string
                                            name:
                                              type: string
                                      volumeMounts:
                                        type: array
                                        items:
                                          type: object
                                          required:
                                            - name
                                            - mountPath
                                          properties:
                                            mountPath:
                                              type: string
                                            mountPropagation:
                                              type: string
                                              enum:
                                                - Bidirectional
                                                - HostToContainer
                                                - None
                                            name:
                                              type: string
                                            readOnly:
                                              type: boolean
                                            recursiveReadOnly:
                                              type: string
                                            subPath:
                                              type: string
                                            subPathExpr:
                                              type: string
                                            bindMountOptions:
                                              type: array
                                              items:
                                                type: string
                                      workingDir:
                                        type: string
                                      hostCgroupNamespace:
                                        type: boolean
                                nodeName:
                                  type: string
                                nodeSelector:
                                  type: object
                                  additionalProperties:
                                    type: string
                                  x-kubernetes-map-type: atomic
                                os:
                                  type: object
                                  required:
                                    - name
                                  properties:
                                    name:
                                      type: string
                                overhead:
                                  type: object
                                  additionalProperties:
                                    type: string
                                preemptionPolicy:
                                  type: string
                                  enum:
                                    - Never
                                    - PreemptLowerPriority
                                priority:
                                  type: integer
                                  format: int32
                                priorityClassName:
                                  type: string
                                readinessGates:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - conditionType
                                    properties:
                                      conditionType:
                                        type: string
                                resourceClaims:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                    properties:
                                      name:
                                        type: string
                                      resourceClaimName:
                                        type: string
                                      resourceClaimTemplateName:
                                        type: string
                                resources:
                                  type: object
                                  properties:
                                    claims:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                          - name
                                        properties:
                                          name:
                                            type: string
                                          request:
                                            type: string
                                    limits:
                                      type: object
                                      additionalProperties:
                                        type: string
                                    requests:
                                      type: object
                                      additionalProperties:
                                        type: string
                                restartPolicy:
                                  type: string
                                  enum:
                                    - Always
                                    - Never
                                    - OnFailure
                                runtimeClassName:
                                  type: string
                                schedulerName:
                                  type: string
                                schedulingGates:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                    properties:
                                      name:
                                        type: string
                                securityContext:
                                  type: object
                                  properties:
                                    appArmorProfile:
                                      type: object
                                      required:
                                        - type
                                      properties:
                                        localhostProfile:
                                          type: string
                                        type:
                                          type: string
                                          enum:
                                            - Localhost
                                            - RuntimeDefault
                                            - Unconfined
                                    fsGroup:
                                      type: integer
                                      format: int64
                                    fsGroupChangePolicy:
                                      type: string
                                      enum:
                                        - Always
                                        - OnRootMismatch
                                    runAsGroup:
                                      type: integer
                                      format: int64
                                    runAsNonRoot:
                                      type: boolean
                                    runAsUser:
                                      type: integer
                                      format: int64
                                    seLinuxChangePolicy:
                                      type: string
                                    seLinuxOptions:
                                      type: object
                                      properties:
                                        level:
                                          type: string
                                        role:
                                          type: string
                                        type:
                                          type: string
                                        user:
                                          type: string
                                    seccompProfile:
                                      type: object
                                      required:
                                        - type
                                      properties:
                                        localhostProfile:
                                          type: string
                                        type:
                                          type: string
                                          enum:
                                            - Localhost
                                            - OCI
                                            - RuntimeDefault
                                            - Unconfined
                                        oci:
                                          type: object
                                          required:
                                            - ref
                                          properties:
                                            baseProfile:
                                              type: object
                                              required:
                                                - type
                                              properties:
                                                localhostProfile:
                                                  type: string
                                                type:
                                                  type: string
                                                  enum:
                                                    - Localhost
                                                    - RuntimeDefault
                                            ref:
                                              type: string
                                    supplementalGroups:
                                      type: array
                                      items:
                                        type: integer
                                        format: int64
                                    supplementalGroupsPolicy:
                                      type: string
                                      enum:
                                        - Merge
                                        - Strict
                                    sysctls:
                                      type: array
                                      items:
                                        type: object
                                        required:
                                          - name
                                          - value
                                        properties:
                                          name:
                                            type: string
                                          value:
                                            type: string
                                    windowsOptions:
                                      type: object
                                      properties:
                                        gmsaCredentialSpec:
                                          type: string
                                        gmsaCredentialSpecName:
                                          type: string
                                        hostProcess:
                                          type: boolean
                                        runAsUserName:
                                          type: string
                                serviceAccount:
                                  type: string
                                serviceAccountName:
                                  type: string
                                setHostnameAsFQDN:
                                  type: boolean
                                shareProcessNamespace:
                                  type: boolean
                                subdomain:
                                  type: string
                                terminationGracePeriodSeconds:
                                  type: integer
                                  format: int64
                                tolerations:
                                  type: array
                                  items:
                                    type: object
                                    properties:
                                      effect:
                                        type: string
                                        enum:
                                          - NoExecute
                                          - NoSchedule
                                          - PreferNoSchedule
                                      key:
                                        type: string
                                      operator:
                                        type: string
                                        enum:
                                          - Equal
                                          - Exists
                                          - Gt
                                          - Lt
                                      tolerationSeconds:
                                        type: integer
                                        format: int64
                                      value:
                                        type: string
                                topologySpreadConstraints:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - maxSkew
                                      - topologyKey
                                      - whenUnsatisfiable
                                    properties:
                                      labelSelector:
                                        type: object
                                        properties:
                                          matchExpressions:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - key
                                                - operator
                                              properties:
                                                key:
                                                  type: string
                                                operator:
                                                  type: string
                                                values:
                                                  type: array
                                                  items:
                                                    type: string
                                          matchLabels:
                                            type: object
                                            additionalProperties:
                                              type: string
                                        x-kubernetes-map-type: atomic
                                      matchLabelKeys:
                                        type: array
                                        items:
                                          type: string
                                      maxSkew:
                                        type: integer
                                        format: int32
                                      minDomains:
                                        type: integer
                                        format: int32
                                      nodeAffinityPolicy:
                                        type: string
                                        enum:
                                          - Honor
                                          - Ignore
                                      nodeTaintsPolicy:
                                        type: string
                                        enum:
                                          - Honor
                                          - Ignore
                                      topologyKey:
                                        type: string
                                      whenUnsatisfiable:
                                        type: string
                                        enum:
                                          - DoNotSchedule
                                          - ScheduleAnyway
                                volumes:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                    properties:
                                      awsElasticBlockStore:
                                        type: object
                                        required:
                                          - volumeID
                                        properties:
                                          fsType:
                                            type: string
                                          partition:
                                            type: integer
                                            format: int32
                                          readOnly:
                                            type: boolean
                                          volumeID:
                                            type: string
                                      azureDisk:
                                        type: object
                                        required:
                                          - diskName
                                          - diskURI
                                        properties:
                                          cachingMode:
                                            type: string
                                            enum:
                                              - None
                                              - ReadOnly
                                              - ReadWrite
                                          diskName:
                                            type: string
                                          diskURI:
                                            type: string
                                          fsType:
                                            type: string
                                          kind:
                                            type: string
                                            enum:
                                              - Dedicated
                                              - Managed
                                              - Shared
                                          readOnly:
                                            type: boolean
                                      azureFile:
                                        type: object
                                        required:
                                          - secretName
                                          - shareName
                                        properties:
                                          readOnly:
                                            type: boolean
                                          secretName:
                                            type: string
                                          shareName:
                                            type: string
                                      cephfs:
                                        type: object
                                        required:
                                          - monitors
                                        properties:
                                          monitors:
                                            type: array
                                            items:
                                              type: string
                                          path:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          secretFile:
                                            type: string
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          user:
                                            type: string
                                      cinder:
                                        type: object
                                        required:
                                          - volumeID
                                        properties:
                                          fsType:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          volumeID:
                                            type: string
                                      configMap:
                                        type: object
                                        properties:
                                          defaultMode:
                                            type: integer
                                            format: int32
                                          items:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - key
                                                - path
                                              properties:
                                                key:
                                                  type: string
                                                mode:
                                                  type: integer
                                                  format: int32
                                                path:
                                                  type: string
                                                user:
                                                  type: integer
                                                  format: int64
                                          name:
                                            type: string
                                          optional:
                                            type: boolean
                                          defaultUser:
                                            type: integer
                                            format: int64
                                      csi:
                                        type: object
                                        required:
                                          - driver
                                        properties:
                                          driver:
                                            type: string
                                          fsType:
                                            type: string
                                          nodePublishSecretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          readOnly:
                                            type: boolean
                                          volumeAttributes:
                                            type: object
                                            additionalProperties:
                                              type: string
                                      downwardAPI:
                                        type: object
                                        properties:
                                          defaultMode:
                                            type: integer
                                            format: int32
                                          items:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - path
                                              properties:
                                                fieldRef:
                                                  type: object
                                                  required:
                                                    - fieldPath
                                                  properties:
                                                    apiVersion:
                                                      type: string
                                                    fieldPath:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                mode:
                                                  type: integer
                                                  format: int32
                                                path:
                                                  type: string
                                                resourceFieldRef:
                                                  type: object
                                                  required:
                                                    - resource
                                                  properties:
                                                    containerName:
                                                      type: string
                                                    divisor:
                                                      type: string
                                                    resource:
                                                      type: string
                                                  x-kubernetes-map-type: atomic
                                                user:
                                                  type: integer
                                                  format: int64
                                          defaultUser:
                                            type: integer
                                            format: int64
                                      emptyDir:
                                        type: object
                                        properties:
                                          medium:
                                            type: string
                                          sizeLimit:
                                            type: string
                                          mode:
                                            type: integer
                                            format: int32
                                      ephemeral:
                                        type: object
                                        properties:
                                          volumeClaimTemplate:
                                            type: object
                                            required:
                                              - spec
                                            properties:
                                              metadata:
                                                type: object
                                                properties:
                                                  annotations:
                                                    type: object
                                                    additionalProperties:
                                                      type: string
                                                  creationTimestamp:
                                                    type: string
                                                    format: date-time
                                                    nullable: true
                                                  deletionGracePeriodSeconds:
                                                    type: integer
                                                    format: int64
                                                  deletionTimestamp:
                                                    type: string
                                                    format: date-time
                                                  finalizers:
                                                    type: array
                                                    items:
                                                      type: string
                                                  generateName:
                                                    type: string
                                                  generation:
                                                    type: integer
                                                    format: int64
                                                  labels:
                                                    type: object
                                                    additionalProperties:
                                                      type: string
                                                  managedFields:
                                                    type: array
                                                    items:
                                                      type: object
                                                      properties:
                                                        apiVersion:
                                                          type: string
                                                        fieldsType:
                                                          type: string
                                                        fieldsV1:
                                                          type: object
                                                        manager:
                                                          type: string
                                                        operation:
                                                          type: string
                                                        subresource:
                                                          type: string
                                                        time:
                                                          type: string
                                                          format: date-time
                                                  name:
                                                    type: string
                                                  namespace:
                                                    type: string
                                                  ownerReferences:
                                                    type: array
                                                    items:
                                                      type: object
                                                      required:
                                                        - apiVersion
                                                        - kind
                                                        - name
                                                        - uid
                                                      properties:
                                                        apiVersion:
                                                          type: string
                                                        blockOwnerDeletion:
                                                          type: boolean
                                                        controller:
                                                          type: boolean
                                                        kind:
                                                          type: string
                                                        name:
                                                          type: string
                                                        uid:
                                                          type: string
                                                      x-kubernetes-map-type: atomic
                                                  resourceVersion:
                                                    type: string
                                                  selfLink:
                                                    type: string
                                                  uid:
                                                    type: string
                                              spec:
                                                type: object
                                                properties:
                                                  accessModes:
                                                    type: array
                                                    items:
                                                      type: string
                                                      enum:
                                                        - ReadOnlyMany
                                                        - ReadWriteMany
                                                        - ReadWriteOnce
                                                        - ReadWriteOncePod
                                                  dataSource:
                                                    type: object
                                                    required:
                                                      - kind
                                                      - name
                                                    properties:
                                                      apiGroup:
                                                        type: string
                                                      kind:
                                                        type: string
                                                      name:
                                                        type: string
                                                    x-kubernetes-map-type: atomic
                                                  dataSourceRef:
                                                    type: object
                                                    required:
                                                      - kind
                                                      - name
                                                    properties:
                                                      apiGroup:
                                                        type: string
                                                      kind:
                                                        type: string
                                                      name:
                                                        type: string
                                                      namespace:
                                                        type: string
                                                  resources:
                                                    type: object
                                                    properties:
                                                      limits:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                      requests:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                  selector:
                                                    type: object
                                                    properties:
                                                      matchExpressions:
                                                        type: array
                                                        items:
                                                          type: object
                                                          required:
                                                            - key
                                                            - operator
                                                          properties:
                                                            key:
                                                              type: string
                                                            operator:
                                                              type: string
                                                            values:
                                                              type: array
                                                              items:
                                                                type: string
                                                      matchLabels:
                                                        type: object
                                                        additionalProperties:
                                                          type: string
                                                    x-kubernetes-map-type: atomic
                                                  storageClassName:
                                                    type: string
                                                  volumeAttributesClassName:
                                                    type: string
                                                  volumeMode:
                                                    type: string
                                                    enum:
                                                      - Block
                                                      - Filesystem
                                                  volumeName:
                                                    type: string
                                      fc:
                                        type: object
                                        properties:
                                          fsType:
                                            type: string
                                          lun:
                                            type: integer
                                            format: int32
                                          readOnly:
                                            type: boolean
                                          targetWWNs:
                                            type: array
                                            items:
                                              type: string
                                          wwids:
                                            type: array
                                            items:
                                              type: string
                                      flexVolume:
                                        type: object
                                        required:
                                          - driver
                                        properties:
                                          driver:
                                            type: string
                                          fsType:
                                            type: string
                                          options:
                                            type: object
                                            additionalProperties:
                                              type: string
                                          readOnly:
                                            type: boolean
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                      flocker:
                                        type: object
                                        properties:
                                          datasetName:
                                            type: string
                                          datasetUUID:
                                            type: string
                                      gcePersistentDisk:
                                        type: object
                                        required:
                                          - pdName
                                        properties:
                                          fsType:
                                            type: string
                                          partition:
                                            type: integer
                                            format: int32
                                          pdName:
                                            type: string
                                          readOnly:
                                            type: boolean
                                      gitRepo:
                                        type: object
                                        required:
                                          - repository
                                        properties:
                                          directory:
                                            type: string
                                          repository:
                                            type: string
                                          revision:
                                            type: string
                                      glusterfs:
                                        type: object
                                        required:
                                          - endpoints
                                          - path
                                        properties:
                                          endpoints:
                                            type: string
                                          path:
                                            type: string
                                          readOnly:
                                            type: boolean
                                      hostPath:
                                        type: object
                                        required:
                                          - path
                                        properties:
                                          path:
                                            type: string
                                          type:
                                            type: string
                                            enum:
                                              - ""
                                              - BlockDevice
                                              - CharDevice
                                              - Directory
                                              - DirectoryOrCreate
                                              - File
                                              - FileOrCreate
                                              - Socket
                                      image:
                                        type: object
                                        properties:
                                          pullPolicy:
                                            type: string
                                            enum:
                                              - Always
                                              - IfNotPresent
                                              - Never
                                          reference:
                                            type: string
                                      iscsi:
                                        type: object
                                        required:
                                          - targetPortal
                                          - iqn
                                          - lun
                                        properties:
                                          chapAuthDiscovery:
                                            type: boolean
                                          chapAuthSession:
                                            type: boolean
                                          fsType:
                                            type: string
                                          initiatorName:
                                            type: string
                                          iqn:
                                            type: string
                                          iscsiInterface:
                                            type: string
                                          lun:
                                            type: integer
                                            format: int32
                                          portals:
                                            type: array
                                            items:
                                              type: string
                                          readOnly:
                                            type: boolean
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          targetPortal:
                                            type: string
                                      name:
                                        type: string
                                      nfs:
                                        type: object
                                        required:
                                          - server
                                          - path
                                        properties:
                                          path:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          server:
                                            type: string
                                      persistentVolumeClaim:
                                        type: object
                                        required:
                                          - claimName
                                        properties:
                                          claimName:
                                            type: string
                                          readOnly:
                                            type: boolean
                                      photonPersistentDisk:
                                        type: object
                                        required:
                                          - pdID
                                        properties:
                                          fsType:
                                            type: string
                                          pdID:
                                            type: string
                                      portworxVolume:
                                        type: object
                                        required:
                                          - volumeID
                                        properties:
                                          fsType:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          volumeID:
                                            type: string
                                      projected:
                                        type: object
                                        properties:
                                          defaultMode:
                                            type: integer
                                            format: int32
                                          sources:
                                            type: array
                                            items:
                                              type: object
                                              properties:
                                                clusterTrustBundle:
                                                  type: object
                                                  required:
                                                    - path
                                                  properties:
                                                    labelSelector:
                                                      type: object
                                                      properties:
                                                        matchExpressions:
                                                          type: array
                                                          items:
                                                            type: object
                                                            required:
                                                              - key
                                                              - operator
                                                            properties:
                                                              key:
                                                                type: string
                                                              operator:
                                                                type: string
                                                              values:
                                                                type: array
                                                                items:
                                                                  type: string
                                                        matchLabels:
                                                          type: object
                                                          additionalProperties:
                                                            type: string
                                                      x-kubernetes-map-type: atomic
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                    path:
                                                      type: string
                                                    signerName:
                                                      type: string
                                                    user:
                                                      type: integer
                                                      format: int64
                                                configMap:
                                                  type: object
                                                  properties:
                                                    items:
                                                      type: array
                                                      items:
                                                        type: object
                                                        required:
                                                          - key
                                                          - path
                                                        properties:
                                                          key:
                                                            type: string
                                                          mode:
                                                            type: integer
                                                            format: int32
                                                          path:
                                                            type: string
                                                          user:
                                                            type: integer
                                                            format: int64
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                downwardAPI:
                                                  type: object
                                                  properties:
                                                    items:
                                                      type: array
                                                      items:
                                                        type: object
                                                        required:
                                                          - path
                                                        properties:
                                                          fieldRef:
                                                            type: object
                                                            required:
                                                              - fieldPath
                                                            properties:
                                                              apiVersion:
                                                                type: string
                                                              fieldPath:
                                                                type: string
                                                            x-kubernetes-map-type: atomic
                                                          mode:
                                                            type: integer
                                                            format: int32
                                                          path:
                                                            type: string
                                                          resourceFieldRef:
                                                            type: object
                                                            required:
                                                              - resource
                                                            properties:
                                                              containerName:
                                                                type: string
                                                              divisor:
                                                                type: string
                                                              resource:
                                                                type: string
                                                            x-kubernetes-map-type: atomic
                                                          user:
                                                            type: integer
                                                            format: int64
                                                podCertificate:
                                                  type: object
                                                  required:
                                                    - signerName
                                                    - keyType
                                                  properties:
                                                    certificateChainPath:
                                                      type: string
                                                    credentialBundlePath:
                                                      type: string
                                                    keyPath:
                                                      type: string
                                                    keyType:
                                                      type: string
                                                    maxExpirationSeconds:
                                                      type: integer
                                                      format: int32
                                                    signerName:
                                                      type: string
                                                    userAnnotations:
                                                      type: object
                                                      additionalProperties:
                                                        type: string
                                                    user:
                                                      type: integer
                                                      format: int64
                                                secret:
                                                  type: object
                                                  properties:
                                                    items:
                                                      type: array
                                                      items:
                                                        type: object
                                                        required:
                                                          - key
                                                          - path
                                                        properties:
                                                          key:
                                                            type: string
                                                          mode:
                                                            type: integer
                                                            format: int32
                                                          path:
                                                            type: string
                                                          user:
                                                            type: integer
                                                            format: int64
                                                    name:
                                                      type: string
                                                    optional:
                                                      type: boolean
                                                serviceAccountToken:
                                                  type: object
                                                  required:
                                                    - path
                                                  properties:
                                                    audience:
                                                      type: string
                                                    expirationSeconds:
                                                      type: integer
                                                      format: int64
                                                    path:
                                                      type: string
                                                    user:
                                                      type: integer
                                                      format: int64
                                          defaultUser:
                                            type: integer
                                            format: int64
                                      quobyte:
                                        type: object
                                        required:
                                          - registry
                                          - volume
                                        properties:
                                          group:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          registry:
                                            type: string
                                          tenant:
                                            type: string
                                          user:
                                            type: string
                                          volume:
                                            type: string
                                      rbd:
                                        type: object
                                        required:
                                          - monitors
                                          - image
                                        properties:
                                          fsType:
                                            type: string
                                          image:
                                            type: string
                                          keyring:
                                            type: string
                                          monitors:
                                            type: array
                                            items:
                                              type: string
                                          pool:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          user:
                                            type: string
                                      scaleIO:
                                        type: object
                                        required:
                                          - gateway
                                          - system
                                          - secretRef
                                        properties:
                                          fsType:
                                            type: string
                                          gateway:
                                            type: string
                                          protectionDomain:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          sslEnabled:
                                            type: boolean
                                          storageMode:
                                            type: string
                                          storagePool:
                                            type: string
                                          system:
                                            type: string
                                          volumeName:
                                            type: string
                                      secret:
                                        type: object
                                        properties:
                                          defaultMode:
                                            type: integer
                                            format: int32
                                          items:
                                            type: array
                                            items:
                                              type: object
                                              required:
                                                - key
                                                - path
                                              properties:
                                                key:
                                                  type: string
                                                mode:
                                                  type: integer
                                                  format: int32
                                                path:
                                                  type: string
                                                user:
                                                  type: integer
                                                  format: int64
                                          optional:
                                            type: boolean
                                          secretName:
                                            type: string
                                          defaultUser:
                                            type: integer
                                            format: int64
                                      storageos:
                                        type: object
                                        properties:
                                          fsType:
                                            type: string
                                          readOnly:
                                            type: boolean
                                          secretRef:
                                            type: object
                                            properties:
                                              name:
                                                type: string
                                            x-kubernetes-map-type: atomic
                                          volumeName:
                                            type: string
                                          volumeNamespace:
                                            type: string
                                      vsphereVolume:
                                        type: object
                                        required:
                                          - volumePath
                                        properties:
                                          fsType:
                                            type: string
                                          storagePolicyID:
                                            type: string
                                          storagePolicyName:
                                            type: string
                                          volumePath:
                                            type: string
                                workloadRef:
                                  type: object
                                  required:
                                    - name
                                    - podGroup
                                  properties:
                                    name:
                                      type: string
                                    podGroup:
                                      type: string
                                    podGroupReplicaKey:
                                      type: string
                                evictionResponders:
                                  type: array
                                  items:
                                    type: object
                                    required:
                                      - name
                                      - priority
                                    properties:
                                      name:
                                        type: string
                                      priority:
                                        type: integer
                                        format: int32
                                    x-kubernetes-map-type: atomic
                                podNetwork:
                                  type: string
                                  enum:
                                    - Default
                                    - Isolated
                                schedulingGroup:
                                  type: object
                                  properties:
                                    podGroupName:
                                      type: string
                          description: The PodTemplateSpec for the game server's Pod.
                      description: The spec of each game server.
                  description: The template from which game servers are created.
              description: The desired state.
            status:
              type: object
              properties:
                replicas:
                  type: integer
                  format: int32
                  minimum: 0
                  description: The number of servers that are not being deleted.
                readyReplicas:
                  type: integer
                  format: int32
                  minimum: 0
                  description: The number of Ready servers.
                reservedReplicas:
                  type: integer
                  format: int32
                  minimum: 0
                  description: The number of Reserved servers.
                allocatedReplicas:
                  type: integer
                  format: int32
                  minimum: 0
                  description: The number of Allocated servers.
                players:
                  type: object
                  properties:
                    count:
                      type: integer
                      format: int64
                      minimum: 0
                      description: The total number of connected players.
                    capacity:
                      type: integer
                      format: int64
                      minimum: 0
                      description: The total player capacity.
                  description: Player totals for Ready, Reserved and Allocated servers. Needs the feature gate PlayerTracking.
                  nullable: true
                counters:
                  type: object
                  additionalProperties:
                    type: object
                    properties:
                      allocatedCount:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The total count across Allocated servers.
                      allocatedCapacity:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The total capacity across Allocated servers.
                      count:
                        type: integer
                        format: int64
                        minimum: 0
                        default: 0
                        description: "The total count across all servers. Default: 0."
                      capacity:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The total capacity across all servers.
                  maxProperties: 1000
                  description: Totals of the servers' counters, by name. Needs the feature gate CountsAndLists.
                  nullable: true
                lists:
                  type: object
                  additionalProperties:
                    type: object
                    properties:
                      allocatedCount:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The total count across Allocated servers.
                      allocatedCapacity:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The total capacity across Allocated servers.
                      count:
                        type: integer
                        format: int64
                        minimum: 0
                        default: 0
                        description: "The total count across all servers. Default: 0."
                      capacity:
                        type: integer
                        format: int64
                        minimum: 0
                        description: The total capacity across all servers.
                  maxProperties: 1000
                  description: Totals of the servers' lists, by name. Needs the feature gate CountsAndLists.
                  nullable: true
                conditions:
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  description: The latest observations of the object's state, one per condition type.
                  items:
                    type: object
                    required:
                      - type
                      - status
                      - reason
                      - message
                      - lastTransitionTime
                    properties:
                      type:
                        type: string
                        maxLength: 316
                        description: The type of the condition.
                      status:
                        type: string
                        enum:
                          - "True"
                          - "False"
                          - Unknown
                        description: The status of the condition.
                      reason:
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                        description: A machine-readable reason for the status.
                      message:
                        type: string
                        maxLength: 32768
                        description: A human-readable explanation of the status.
                      lastTransitionTime:
                        type: string
                        format: date-time
                        description: When the status last changed.
                      observedGeneration:
                        type: integer
                        minimum: 0
                        description: The metadata.generation that the condition is based on.
                shutdownReplicas:
                  type: integer
                  format: int32
                  minimum: 0
                  description: The number of servers being deleted.
                startProblems:
                  type: array
                  items:
                    type: object
                    required:
                      - reason
                      - detail
                    properties:
                      reason:
                        type: string
                        enum:
                          - CreationRefused
                          - ServersUnschedulable
                          - StartsFail
                          - FailsAfterReady
                          - ContainersWaiting
                          - ServersStuck
                        description: Means the same as the reason of a condition.
                      detail:
                        type: string
                        description: The cause, such as the game's exit or the scheduler's message.
                      gameServerName:
                        type: string
                        description: A waiting server that has the problem.
                      retrySeconds:
                        type: integer
                        format: int32
                        minimum: 0
                        description: The delay between attempts after a failed start.
                      failedAttempts:
                        type: integer
                        format: int32
                        minimum: 0
                        description: Failed attempts in a row. Servers that were started together count once.
                  description: Why servers do not start, beginning with the problem to solve first. A Stadion extension.
              description: The observed state.
      subresources:
        status: {}
        scale:
          specReplicasPath: .spec.replicas
          statusReplicasPath: .status.replicas
          labelSelectorPath: .status.labelSelector
      additionalPrinterColumns:
        - name: Scheduling
          type: string
          jsonPath: .spec.scheduling
        - name: Desired
          type: integer
          jsonPath: .spec.replicas
        - name: Current
          type: integer
          jsonPath: .status.replicas
        - name: Allocated
          type: integer
          jsonPath: .status.allocatedReplicas
        - name: Ready
          type: integer
          jsonPath: .status.readyReplicas
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
