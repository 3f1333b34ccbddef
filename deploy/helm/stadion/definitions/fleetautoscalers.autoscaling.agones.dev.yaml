# Generated from the schemas by npm run generate -- kinds.
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: fleetautoscalers.autoscaling.agones.dev
  labels:
    component: crd
spec:
  group: autoscaling.agones.dev
  scope: Namespaced
  names:
    kind: FleetAutoscaler
    listKind: FleetAutoscalerList
    plural: fleetautoscalers
    singular: fleetautoscaler
    shortNames:
      - fas
  versions:
    - name: v1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          type: object
          description: Scales a Fleet according to a policy.
          properties:
            spec:
              type: object
              required:
                - fleetName
                - policy
              properties:
                fleetName:
                  type: string
                  minLength: 1
                  maxLength: 63
                  pattern: ^[a-z0-9]([-\.a-z0-9]*[a-z0-9])?$
                  description: The name of the Fleet to scale, in the same namespace.
                policy:
                  type: object
                  required:
                    - type
                  properties:
                    type:
                      type: string
                      enum:
                        - Buffer
                        - Webhook
                        - Counter
                        - List
                        - Wasm
                        - Schedule
                        - Chain
                      description: The type of policy to apply. Settings for other types are ignored.
                    buffer:
                      type: object
                      required:
                        - maxReplicas
                      properties:
                        maxReplicas:
                          type: integer
                          format: int32
                          minimum: 1
                          description: The maximum number of replicas.
                        minReplicas:
                          type: integer
                          format: int32
                          minimum: 0
                          description: The minimum number of replicas; 0 means no minimum. Must be at least 1 if bufferSize is a percentage.
                        bufferSize:
                          x-kubernetes-int-or-string: true
                          description: "Unallocated servers to maintain: a positive number, or 1% to 99% of the fleet. Required."
                      description: Maintains a buffer of unallocated servers.
                      nullable: true
                    webhook:
                      type: object
                      properties:
                        url:
                          type: string
                          description: An absolute URL. Mutually exclusive with service.
                        service:
                          type: object
                          required:
                            - namespace
                            - name
                          properties:
                            namespace:
                              type: string
                              description: The Service's namespace. If empty, the default namespace is used.
                            name:
                              type: string
                              description: The Service's name.
                            path:
                              type: string
                              description: The request path. A leading slash is added if missing.
                            port:
                              type: integer
                              format: int32
                              description: "The Service's port. Default: 8000."
                          description: A Service in the cluster. Mutually exclusive with url.
                        caBundle:
                          type: string
                          format: byte
                          description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                      description: Calls a webhook to get the desired replicas.
                      nullable: true
                    counter:
                      type: object
                      required:
                        - key
                        - maxCapacity
                        - bufferSize
                      properties:
                        key:
                          type: string
                          description: The counter's or list's name.
                        maxCapacity:
                          type: integer
                          format: int64
                          minimum: 1
                          description: The maximum total capacity of the fleet.
                        minCapacity:
                          type: integer
                          format: int64
                          minimum: 0
                          description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                        bufferSize:
                          x-kubernetes-int-or-string: true
                          description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                      description: Maintains available capacity in a counter, summed over the fleet. Needs the feature gate CountsAndLists.
                      nullable: true
                    list:
                      type: object
                      required:
                        - key
                        - maxCapacity
                        - bufferSize
                      properties:
                        key:
                          type: string
                          description: The counter's or list's name.
                        maxCapacity:
                          type: integer
                          format: int64
                          minimum: 1
                          description: The maximum total capacity of the fleet.
                        minCapacity:
                          type: integer
                          format: int64
                          minimum: 0
                          description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                        bufferSize:
                          x-kubernetes-int-or-string: true
                          description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                      description: Maintains available capacity in a list, summed over the fleet. Needs the feature gate CountsAndLists.
                      nullable: true
                    wasm:
                      type: object
                      required:
                        - from
                      properties:
                        function:
                          type: string
                          default: scale
                          description: "The exported function to call. Default: scale."
                        config:
                          type: object
                          additionalProperties:
                            type: string
                          description: Configuration values that the module can read, by name.
                        from:
                          type: object
                          required:
                            - url
                          properties:
                            url:
                              type: object
                              properties:
                                url:
                                  type: string
                                  description: An absolute URL. Mutually exclusive with service.
                                service:
                                  type: object
                                  required:
                                    - namespace
                                    - name
                                  properties:
                                    namespace:
                                      type: string
                                      description: The Service's namespace. If empty, the default namespace is used.
                                    name:
                                      type: string
                                      description: The Service's name.
                                    path:
                                      type: string
                                      description: The request path. A leading slash is added if missing.
                                    port:
                                      type: integer
                                      format: int32
                                      description: "The Service's port. Default: 8000."
                                  description: A Service in the cluster. Mutually exclusive with url.
                                caBundle:
                                  type: string
                                  format: byte
                                  description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                              description: The HTTP endpoint to download the module from.
                              nullable: true
                          description: The source of the module.
                        hash:
                          type: string
                          pattern: ^[a-fA-F0-9]{64}$
                          description: The expected SHA-256 of the module, in hexadecimal. If unset, the module is not verified.
                      description: Calls a WebAssembly module to get the desired replicas. Needs the feature gate WasmAutoscaler.
                      nullable: true
                    schedule:
                      type: object
                      required:
                        - policy
                      properties:
                        between:
                          type: object
                          properties:
                            start:
                              type: string
                              description: An RFC 3339 timestamp. If unset, the schedule starts immediately.
                            end:
                              type: string
                              description: An RFC 3339 timestamp. If unset, the schedule never ends.
                          description: The time range in which the schedule can be active.
                          nullable: true
                        activePeriod:
                          type: object
                          properties:
                            timezone:
                              type: string
                              description: "The IANA time zone for startCron. Default: UTC."
                            startCron:
                              type: string
                              description: "When each period starts: a five-field cron expression or a descriptor such as @daily. If unset, always active."
                            duration:
                              type: string
                              description: The length of each period, such as 2h45m. If unset, the period never ends.
                          description: The recurring periods in which the schedule is active.
                          nullable: true
                        policy:
                          type: object
                          required:
                            - type
                          properties:
                            type:
                              type: string
                              enum:
                                - Buffer
                                - Webhook
                                - Counter
                                - List
                                - Wasm
                              description: The type of policy to apply. Settings for other types are ignored.
                            buffer:
                              type: object
                              required:
                                - maxReplicas
                              properties:
                                maxReplicas:
                                  type: integer
                                  format: int32
                                  minimum: 1
                                  description: The maximum number of replicas.
                                minReplicas:
                                  type: integer
                                  format: int32
                                  minimum: 0
                                  description: The minimum number of replicas; 0 means no minimum. Must be at least 1 if bufferSize is a percentage.
                                bufferSize:
                                  x-kubernetes-int-or-string: true
                                  description: "Unallocated servers to maintain: a positive number, or 1% to 99% of the fleet. Required."
                              description: Maintains a buffer of unallocated servers.
                              nullable: true
                            webhook:
                              type: object
                              properties:
                                url:
                                  type: string
                                  description: An absolute URL. Mutually exclusive with service.
                                service:
                                  type: object
                                  required:
                                    - namespace
                                    - name
                                  properties:
                                    namespace:
                                      type: string
                                      description: The Service's namespace. If empty, the default namespace is used.
                                    name:
                                      type: string
                                      description: The Service's name.
                                    path:
                                      type: string
                                      description: The request path. A leading slash is added if missing.
                                    port:
                                      type: integer
                                      format: int32
                                      description: "The Service's port. Default: 8000."
                                  description: A Service in the cluster. Mutually exclusive with url.
                                caBundle:
                                  type: string
                                  format: byte
                                  description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                              description: Calls a webhook to get the desired replicas.
                              nullable: true
                            counter:
                              type: object
                              required:
                                - key
                                - maxCapacity
                                - bufferSize
                              properties:
                                key:
                                  type: string
                                  description: The counter's or list's name.
                                maxCapacity:
                                  type: integer
                                  format: int64
                                  minimum: 1
                                  description: The maximum total capacity of the fleet.
                                minCapacity:
                                  type: integer
                                  format: int64
                                  minimum: 0
                                  description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                                bufferSize:
                                  x-kubernetes-int-or-string: true
                                  description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                              description: Maintains available capacity in a counter, summed over the fleet. Needs the feature gate CountsAndLists.
                              nullable: true
                            list:
                              type: object
                              required:
                                - key
                                - maxCapacity
                                - bufferSize
                              properties:
                                key:
                                  type: string
                                  description: The counter's or list's name.
                                maxCapacity:
                                  type: integer
                                  format: int64
                                  minimum: 1
                                  description: The maximum total capacity of the fleet.
                                minCapacity:
                                  type: integer
                                  format: int64
                                  minimum: 0
                                  description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                                bufferSize:
                                  x-kubernetes-int-or-string: true
                                  description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                              description: Maintains available capacity in a list, summed over the fleet. Needs the feature gate CountsAndLists.
                              nullable: true
                            wasm:
                              type: object
                              required:
                                - from
                              properties:
                                function:
                                  type: string
                                  default: scale
                                  description: "The exported function to call. Default: scale."
                                config:
                                  type: object
                                  additionalProperties:
                                    type: string
                                  description: Configuration values that the module can read, by name.
                                from:
                                  type: object
                                  required:
                                    - url
                                  properties:
                                    url:
                                      type: object
                                      properties:
                                        url:
                                          type: string
                                          description: An absolute URL. Mutually exclusive with service.
                                        service:
                                          type: object
                                          required:
                                            - namespace
                                            - name
                                          properties:
                                            namespace:
                                              type: string
                                              description: The Service's namespace. If empty, the default namespace is used.
                                            name:
                                              type: string
                                              description: The Service's name.
                                            path:
                                              type: string
                                              description: The request path. A leading slash is added if missing.
                                            port:
                                              type: integer
                                              format: int32
                                              description: "The Service's port. Default: 8000."
                                          description: A Service in the cluster. Mutually exclusive with url.
                                        caBundle:
                                          type: string
                                          format: byte
                                          description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                                      description: The HTTP endpoint to download the module from.
                                      nullable: true
                                  description: The source of the module.
                                hash:
                                  type: string
                                  pattern: ^[a-fA-F0-9]{64}$
                                  description: The expected SHA-256 of the module, in hexadecimal. If unset, the module is not verified.
                              description: Calls a WebAssembly module to get the desired replicas. Needs the feature gate WasmAutoscaler.
                              nullable: true
                          description: The policy to apply while the schedule is active.
                      description: Applies a policy at certain times. Needs the feature gate ScheduledAutoscaler.
                      nullable: true
                    chain:
                      type: array
                      items:
                        type: object
                        required:
                          - type
                        properties:
                          id:
                            type: string
                            description: The entry's ID, unique within the chain. At most one entry may omit it.
                          type:
                            type: string
                            enum:
                              - Buffer
                              - Webhook
                              - Counter
                              - List
                              - Wasm
                              - Schedule
                            description: The type of policy to apply. Settings for other types are ignored.
                          buffer:
                            type: object
                            required:
                              - maxReplicas
                            properties:
                              maxReplicas:
                                type: integer
                                format: int32
                                minimum: 1
                                description: The maximum number of replicas.
                              minReplicas:
                                type: integer
                                format: int32
                                minimum: 0
                                description: The minimum number of replicas; 0 means no minimum. Must be at least 1 if bufferSize is a percentage.
                              bufferSize:
                                x-kubernetes-int-or-string: true
                                description: "Unallocated servers to maintain: a positive number, or 1% to 99% of the fleet. Required."
                            description: Maintains a buffer of unallocated servers.
                            nullable: true
                          webhook:
                            type: object
                            properties:
                              url:
                                type: string
                                description: An absolute URL. Mutually exclusive with service.
                              service:
                                type: object
                                required:
                                  - namespace
                                  - name
                                properties:
                                  namespace:
                                    type: string
                                    description: The Service's namespace. If empty, the default namespace is used.
                                  name:
                                    type: string
                                    description: The Service's name.
                                  path:
                                    type: string
                                    description: The request path. A leading slash is added if missing.
                                  port:
                                    type: integer
                                    format: int32
                                    description: "The Service's port. Default: 8000."
                                description: A Service in the cluster. Mutually exclusive with url.
                              caBundle:
                                type: string
                                format: byte
                                description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                            description: Calls a webhook to get the desired replicas.
                            nullable: true
                          counter:
                            type: object
                            required:
                              - key
                              - maxCapacity
                              - bufferSize
                            properties:
                              key:
                                type: string
                                description: The counter's or list's name.
                              maxCapacity:
                                type: integer
                                format: int64
                                minimum: 1
                                description: The maximum total capacity of the fleet.
                              minCapacity:
                                type: integer
                                format: int64
                                minimum: 0
                                description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                              bufferSize:
                                x-kubernetes-int-or-string: true
                                description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                            description: Maintains available capacity in a counter, summed over the fleet. Needs the feature gate CountsAndLists.
                            nullable: true
                          list:
                            type: object
                            required:
                              - key
                              - maxCapacity
                              - bufferSize
                            properties:
                              key:
                                type: string
                                description: The counter's or list's name.
                              maxCapacity:
                                type: integer
                                format: int64
                                minimum: 1
                                description: The maximum total capacity of the fleet.
                              minCapacity:
                                type: integer
                                format: int64
                                minimum: 0
                                description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                              bufferSize:
                                x-kubernetes-int-or-string: true
                                description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                            description: Maintains available capacity in a list, summed over the fleet. Needs the feature gate CountsAndLists.
                            nullable: true
                          wasm:
                            type: object
                            required:
                              - from
                            properties:
                              function:
                                type: string
                                default: scale
                                description: "The exported function to call. Default: scale."
                              config:
                                type: object
                                additionalProperties:
                                  type: string
                                description: Configuration values that the module can read, by name.
                              from:
                                type: object
                                required:
                                  - url
                                properties:
                                  url:
                                    type: object
                                    properties:
                                      url:
                                        type: string
                                        description: An absolute URL. Mutually exclusive with service.
                                      service:
                                        type: object
                                        required:
                                          - namespace
                                          - name
                                        properties:
                                          namespace:
                                            type: string
                                            description: The Service's namespace. If empty, the default namespace is used.
                                          name:
                                            type: string
                                            description: The Service's name.
                                          path:
                                            type: string
                                            description: The request path. A leading slash is added if missing.
                                          port:
                                            type: integer
                                            format: int32
                                            description: "The Service's port. Default: 8000."
                                        description: A Service in the cluster. Mutually exclusive with url.
                                      caBundle:
                                        type: string
                                        format: byte
                                        description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                                    description: The HTTP endpoint to download the module from.
                                    nullable: true
                                description: The source of the module.
                              hash:
                                type: string
                                pattern: ^[a-fA-F0-9]{64}$
                                description: The expected SHA-256 of the module, in hexadecimal. If unset, the module is not verified.
                            description: Calls a WebAssembly module to get the desired replicas. Needs the feature gate WasmAutoscaler.
                            nullable: true
                          schedule:
                            type: object
                            required:
                              - policy
                            properties:
                              between:
                                type: object
                                properties:
                                  start:
                                    type: string
                                    description: An RFC 3339 timestamp. If unset, the schedule starts immediately.
                                  end:
                                    type: string
                                    description: An RFC 3339 timestamp. If unset, the schedule never ends.
                                description: The time range in which the schedule can be active.
                                nullable: true
                              activePeriod:
                                type: object
                                properties:
                                  timezone:
                                    type: string
                                    description: "The IANA time zone for startCron. Default: UTC."
                                  startCron:
                                    type: string
                                    description: "When each period starts: a five-field cron expression or a descriptor such as @daily. If unset, always active."
                                  duration:
                                    type: string
                                    description: The length of each period, such as 2h45m. If unset, the period never ends.
                                description: The recurring periods in which the schedule is active.
                                nullable: true
                              policy:
                                type: object
                                required:
                                  - type
                                properties:
                                  type:
                                    type: string
                                    enum:
                                      - Buffer
                                      - Webhook
                                      - Counter
                                      - List
                                      - Wasm
                                    description: The type of policy to apply. Settings for other types are ignored.
                                  buffer:
                                    type: object
                                    required:
                                      - maxReplicas
                                    properties:
                                      maxReplicas:
                                        type: integer
                                        format: int32
                                        minimum: 1
                                        description: The maximum number of replicas.
                                      minReplicas:
                                        type: integer
                                        format: int32
                                        minimum: 0
                                        description: The minimum number of replicas; 0 means no minimum. Must be at least 1 if bufferSize is a percentage.
                                      bufferSize:
                                        x-kubernetes-int-or-string: true
                                        description: "Unallocated servers to maintain: a positive number, or 1% to 99% of the fleet. Required."
                                    description: Maintains a buffer of unallocated servers.
                                    nullable: true
                                  webhook:
                                    type: object
                                    properties:
                                      url:
                                        type: string
                                        description: An absolute URL. Mutually exclusive with service.
                                      service:
                                        type: object
                                        required:
                                          - namespace
                                          - name
                                        properties:
                                          namespace:
                                            type: string
                                            description: The Service's namespace. If empty, the default namespace is used.
                                          name:
                                            type: string
                                            description: The Service's name.
                                          path:
                                            type: string
                                            description: The request path. A leading slash is added if missing.
                                          port:
                                            type: integer
                                            format: int32
                                            description: "The Service's port. Default: 8000."
                                        description: A Service in the cluster. Mutually exclusive with url.
                                      caBundle:
                                        type: string
                                        format: byte
                                        description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                                    description: Calls a webhook to get the desired replicas.
                                    nullable: true
                                  counter:
                                    type: object
                                    required:
                                      - key
                                      - maxCapacity
                                      - bufferSize
                                    properties:
                                      key:
                                        type: string
                                        description: The counter's or list's name.
                                      maxCapacity:
                                        type: integer
                                        format: int64
                                        minimum: 1
                                        description: The maximum total capacity of the fleet.
                                      minCapacity:
                                        type: integer
                                        format: int64
                                        minimum: 0
                                        description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                                      bufferSize:
                                        x-kubernetes-int-or-string: true
                                        description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                                    description: Maintains available capacity in a counter, summed over the fleet. Needs the feature gate CountsAndLists.
                                    nullable: true
                                  list:
                                    type: object
                                    required:
                                      - key
                                      - maxCapacity
                                      - bufferSize
                                    properties:
                                      key:
                                        type: string
                                        description: The counter's or list's name.
                                      maxCapacity:
                                        type: integer
                                        format: int64
                                        minimum: 1
                                        description: The maximum total capacity of the fleet.
                                      minCapacity:
                                        type: integer
                                        format: int64
                                        minimum: 0
                                        description: The minimum total capacity of the fleet. Must be at least 1 if bufferSize is a percentage.
                                      bufferSize:
                                        x-kubernetes-int-or-string: true
                                        description: "Available capacity to maintain: a positive number, or 1% to 99% of the total capacity."
                                    description: Maintains available capacity in a list, summed over the fleet. Needs the feature gate CountsAndLists.
                                    nullable: true
                                  wasm:
                                    type: object
                                    required:
                                      - from
                                    properties:
                                      function:
                                        type: string
                                        default: scale
                                        description: "The exported function to call. Default: scale."
                                      config:
                                        type: object
                                        additionalProperties:
                                          type: string
                                        description: Configuration values that the module can read, by name.
                                      from:
                                        type: object
                                        required:
                                          - url
                                        properties:
                                          url:
                                            type: object
                                            properties:
                                              url:
                                                type: string
                                                description: An absolute URL. Mutually exclusive with service.
                                              service:
                                                type: object
                                                required:
                                                  - namespace
                                                  - name
                                                properties:
                                                  namespace:
                                                    type: string
                                                    description: The Service's namespace. If empty, the default namespace is used.
                                                  name:
                                                    type: string
                                                    description: The Service's name.
                                                  path:
                                                    type: string
                                                    description: The request path. A leading slash is added if missing.
                                                  port:
                                                    type: integer
                                                    format: int32
                                                    description: "The Service's port. Default: 8000."
                                                description: A Service in the cluster. Mutually exclusive with url.
                                              caBundle:
                                                type: string
                                                format: byte
                                                description: Base64-encoded PEM certificates, used as the only trusted roots. If set, the service is called over HTTPS.
                                            description: The HTTP endpoint to download the module from.
                                            nullable: true
                                        description: The source of the module.
                                      hash:
                                        type: string
                                        pattern: ^[a-fA-F0-9]{64}$
                                        description: The expected SHA-256 of the module, in hexadecimal. If unset, the module is not verified.
                                    description: Calls a WebAssembly module to get the desired replicas. Needs the feature gate WasmAutoscaler.
                                    nullable: true
                                description: The policy to apply while the schedule is active.
                            description: Applies a policy at certain times. Needs the feature gate ScheduledAutoscaler.
                            nullable: true
                        nullable: true
                      description: Policies, tried in order until one returns a result. Needs the feature gate ScheduledAutoscaler.
                      nullable: true
                  description: How the desired number of replicas is calculated.
                sync:
                  type: object
                  required:
                    - type
                  properties:
                    type:
                      type: string
                      enum:
                        - FixedInterval
                      description: "FixedInterval evaluates the policy periodically. Default: FixedInterval."
                    fixedInterval:
                      type: object
                      required:
                        - seconds
                      properties:
                        seconds:
                          type: integer
                          format: int32
                          minimum: 0
                          exclusiveMinimum: true
                          description: "Seconds between evaluations. Default: 30."
                      description: Parameters of the FixedInterval type.
                      nullable: true
                  description: When the policy is evaluated.
                behavior:
                  type: object
                  properties:
                    adaptiveBuffer:
                      type: object
                      properties:
                        targetMissPercent:
                          type: number
                          minimum: 0.001
                          maximum: 50
                          description: The share of requests that may find no server, in percent. If absent, 1.
                        maxBufferSize:
                          type: integer
                          format: int32
                          minimum: 1
                          description: The largest buffer that demand can call for, in the unit of bufferSize. If absent, only the policy's maximum applies.
                      description: Sizes the buffer of a Buffer, Counter or List policy from recent demand and the fleet's start time. The policy's bufferSize is the floor.
                    minBufferSize:
                      type: integer
                      format: int32
                      minimum: 1
                      description: The smallest buffer that a percentage bufferSize gives, in servers, or in slots for a Counter or List policy.
                    maxBufferSize:
                      type: integer
                      format: int32
                      minimum: 1
                      description: The largest buffer that a percentage bufferSize gives, in servers, or in slots for a Counter or List policy.
                    scaleToZero:
                      type: boolean
                      description: Scales the fleet to zero, below the policy's buffer and minimum, while no server is Allocated or Reserved, no request is waiting and no schedule is active.
                    scaleDown:
                      type: object
                      properties:
                        stabilizationWindowSeconds:
                          type: integer
                          format: int32
                          minimum: 0
                          maximum: 3600
                          description: The fleet shrinks only to the largest size wanted within this time. If absent, 300 with scaleToZero or a fleet that has reuse, and otherwise 0.
                      description: How the fleet shrinks.
                  description: Adjusts the size that the policy gives. Stadion only.
              description: The desired state.
            status:
              type: object
              properties:
                currentReplicas:
                  type: integer
                  format: int32
                  description: The fleet's replicas at the last evaluation.
                desiredReplicas:
                  type: integer
                  format: int32
                  description: The desired replicas calculated by the policy.
                lastScaleTime:
                  type: string
                  format: date-time
                  description: When the autoscaler last scaled the fleet.
                  nullable: true
                ableToScale:
                  type: boolean
                  description: Whether the autoscaler could calculate the desired replicas and apply them to the fleet.
                scalingLimited:
                  type: boolean
                  description: Whether the desired replicas were clamped to the policy's minimum or maximum.
                lastAppliedPolicy:
                  type: string
                  default: ""
                  description: The type of the last applied policy, or Chain:<id>:<type> for a chain. Empty if evaluation failed.
                adaptiveBuffer:
                  type: object
                  required:
                    - size
                    - demandPerMinute
                    - burstiness
                  properties:
                    size:
                      type: integer
                      format: int32
                      description: The buffer in effect, in servers, or in slots for a Counter or List policy.
                    demandPerMinute:
                      type: number
                      description: The servers or slots requested, including unserved requests.
                    returnedPerMinute:
                      type: number
                      description: The servers or slots that become available again without a start, less those that are removed unused.
                    startSeconds:
                      type: number
                      description: How long a new server takes to become Ready. Absent until one has started.
                    burstiness:
                      type: number
                      description: How many servers or slots are requested together, on average.
                    stalled:
                      type: boolean
                      description: No server is becoming Ready, so the size and its inputs are held.
                  description: The size that behavior.adaptiveBuffer chose, and its inputs. Stadion only.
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
              description: The observed state.
      subresources:
        status: {}
