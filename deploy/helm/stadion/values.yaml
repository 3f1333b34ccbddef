# The keys under `agones`, `gameservers` and `helm` are those of the Agones chart. Stadion's additions are under `stadion`.
# Reference: docs/reference/helm-values.md. After changing this file, run `npm run generate -- chart`.

stadion:
  certificates:
    # helm: generated at install and reused by upgrades.
    # job: generated in the cluster. Use this with `helm template` and Argo CD.
    # cert-manager: issued and renewed by cert-manager.
    provider: helm
    # Extra DNS names and IP addresses for the allocator's certificate.
    allocatorHosts: []
    # To replace certificates, upgrade with prepare, then switch, then none. See docs/guides/certificates.md.
    renewal: {clients: none, servers: none}
  allocator:
    # Accept the bearer tokens of `stadion token create`. See docs/reference/allocator.md.
    tokens:
      enabled: false
      # Confirms that a proxy terminates TLS in front of an allocator with agones.allocator.disableTLS.
      behindTlsProxy: false
    # Lets callers without a token read or end matches, such as backend=read+end,browser=read. See docs/reference/matches.md.
    clientPermissions: ""
    # Where multi-cluster policies may keep their Secrets, besides gameservers.namespaces. See docs/reference/multi-cluster.md.
    releaseNamespaceSecrets: true
    # Lets the allocator and the controller read every Secret in the cluster, as in Agones.
    clusterWideSecrets: false
  # Leave user IDs to OpenShift's security context constraints: auto, true or false.
  openShift: auto
  # API Priority and Fairness. See docs/reference/flow-control.md.
  flowControl:
    # Create FlowSchemas and priority levels: true, false, or auto to leave them out where they could be refused, such as on GKE.
    enabled: auto
    # The most allocations that wait on the Kubernetes API, divided among the replicas of the extensions.
    # auto: 100 with the priority levels. Without them, 40, or 8 on GKE.
    waitingAllocations: auto
    # The size of the allocations' priority level. Raise it together with waitingAllocations.
    allocationShares: 60
    # Each replica holds twice as many allocations as may wait on it, and at least this many.
    minRequestLimit: 66
  # One SDK server per node, for games that opt out of the sidecar. See docs/reference/node-sdk-server.md.
  nodeSdkServer:
    enabled: false
    # Limits per game.
    maxConnections: 64
    callsPerSecond: 100
    logLevel: info
    # With OnDelete, an upgrade leaves the running instances alone.
    updateStrategy: {type: RollingUpdate}
    maxUnavailable: 1
    resources: {requests: {cpu: 100m, memory: 64Mi}}
    # Empty: agones.priorityClassName, if the chart creates it.
    priorityClassName: ""
    nodeSelector: {}
    tolerations: [{operator: Exists}]
  # Keep a failed game's last output in its Pod's status and its GameServerRecord. See docs/reference/ended-servers.md.
  recordOutput: true
  # How many ended matches the cluster keeps. 0 turns the history off, and deletes it. See docs/reference/match-history.md.
  matchHistoryLimit: 10000
  # The template for links to a game's log in your log store. See docs/reference/match-history.md.
  logUrl: ""
  # ClusterRoles for people, bound to nobody. See docs/guides/team.md.
  roles:
    install: true
    # Add stadion-viewer to Kubernetes' roles view, edit and admin.
    aggregateToView: false
  # Posts the failures and problems in gameservers.namespaces to a webhook. See docs/reference/notify.md.
  notify:
    # A Secret in the release's namespace whose key `url` has the webhook's URL. Empty: off.
    urlSecret: ""
    # slack, discord or json. Empty: chosen by the URL's host.
    format: ""
    # What the messages call this cluster.
    clusterName: ""
    # Such as HTTPS_PROXY.
    env: []
    resources: {}
  # A read-only dashboard of gameservers.namespaces, for people without a kubeconfig. See docs/guides/support-dashboard.md.
  dashboard:
    # A Secret in the release's namespace whose key `token` has at least 32 characters. Empty: off.
    tokenSecret: ""
    # The host names that it answers to, without a port.
    hosts: []
    resources: {}
  # OpenTelemetry spans of allocations and match calls. See docs/reference/tracing.md.
  tracing:
    # The URL of an OTLP/HTTP receiver, such as http://otel-collector.monitoring:4318. Empty: no tracing.
    endpoint: ""
    # A Secret in the release's namespace whose key `headers` has a list such as authorization=Bearer%20TOKEN.
    headersSecret: ""
  # Clear the managedFields of the objects that the controller creates, which makes their updates cheaper. See docs/reference/helm-values.md.
  clearManagedFields: true
  # The field with which the game servers' disruption budget blocks evictions: minAvailable, or maxUnavailable as in Agones,
  # which costs API requests. See docs/reference/sizing.md.
  evictionBudget: minAvailable
  # See docs/reference/nodes.md.
  nodes:
    # Keys of taints that mean a node will be removed once its Pods have ended.
    leavingTaints:
      - karpenter.sh/disrupted
      - karpenter.sh/disruption
      - ToBeDeletedByClusterAutoscaler
      - aws-node-termination-handler/rebalance-recommendation
      - aws-node-termination-handler/scheduled-maintenance
    # Taints that mean a node will stop regardless. KEY, or KEY=NOTICE if the time until then is known.
    terminationTaints:
      - aws-node-termination-handler/spot-itn=2m
      - aws-node-termination-handler/asg-lifecycle-termination
      - cloud.google.com/impending-node-termination
      - remediator.kubernetes.azure.com/unschedulable
    # Move the idle servers off a node that has had no match for this long, such as 10m. Empty: never.
    consolidateAfter: ""
  monitoring:
    # A ConfigMap of Grafana dashboards.
    dashboards: {enabled: false, labels: {grafana_dashboard: "1"}}
    # A PrometheusRule. Needs the Prometheus Operator.
    alerts: {enabled: false, labels: {}}

gameservers:
  # These namespaces must exist before the chart is installed.
  namespaces: [default]
  # Host ports, both ends included. Open them in the nodes' firewall.
  minPort: 7000
  maxPort: 8000
  # For example {voice: [9000, 9100]}.
  additionalPortRanges: {}
  lists: {maxItems: 1000}
  podPreserveUnknownFields: false
  selectableFields: [.status.state, .status.nodeName]

helm:
  installTests: true

agones:
  image:
    # `localhost` matches locally built images that were loaded into the nodes. A packaged chart names the registry of its release.
    registry: localhost
    # Defaults to the chart's appVersion. Each image also accepts its own `tag`.
    tag: ""
    controller: {name: stadion-controller, pullPolicy: IfNotPresent}
    extensions: {name: stadion-extensions, pullPolicy: IfNotPresent}
    allocator: {name: stadion-allocator, pullPolicy: IfNotPresent}
    processor: {name: stadion-processor, pullPolicy: IfNotPresent}
    ping: {name: stadion-ping, pullPolicy: IfNotPresent}
    hooks: {name: stadion-hooks, pullPolicy: IfNotPresent}
    testGame: {name: stadion-simple-game-server}
    # Only servers with spec.reuse or spec.launch pull it. It follows the sidecar's pullSecret, alwaysPull and securityContext.
    runner: {name: stadion-runner}
    sdk:
      name: stadion-sdk
      alwaysPull: false
      # 0 leaves a request or limit unset.
      cpuRequest: 30m
      cpuLimit: 0
      memoryRequest: 0
      memoryLimit: 0
      # Replaces the sidecar's default security context.
      securityContext: {}

  # For example "PlayerTracking=true&WasmAutoscaler=true".
  featureGates: ""
  # auto, generic or gke-autopilot.
  cloudProduct: auto
  sdkServer: {requestsRateLimit: 500ms}
  requireDedicatedNodes: false
  createPriorityClass: true
  priorityClassName: agones-system
  rbacEnabled: true
  registerServiceAccounts: true
  registerWebhooks: true
  registerApiService: true
  # Further manifests for the release, as objects or strings. Each is rendered as a template.
  extraObjects: []

  crds:
    install: true
    # If true, `helm uninstall` deletes every game server, including those with a match in progress.
    cleanupOnDelete: false
    cleanupJobTTL: 60

  serviceaccount:
    controller: {name: agones-controller, annotations: {}}
    allocator: {name: agones-allocator, annotations: {}, labels: {}}
    # The annotations are keyed by namespace.
    sdk: {name: agones-sdk, annotations: {}}

  metrics:
    prometheusEnabled: true
    prometheusServiceDiscovery: true
    serviceMonitor: {enabled: false, interval: 30s, additionalLabels: {}}

  controller:
    # Every component has these keys.
    <<: &workload
      resources: {}
      updateStrategy: {}
      labels: {}
      annotations: {}
      env: []
      logLevel: info
      nodeSelector: {}
      affinity: {}
      topologySpreadConstraints: []
      tolerations:
        - {key: agones.dev/agones-system, operator: Equal, value: "true", effect: NoExecute}
      healthCheck: {initialDelaySeconds: 3, periodSeconds: 3, failureThreshold: 3, timeoutSeconds: 3}
      readiness: {initialDelaySeconds: 0, periodSeconds: 3, failureThreshold: 3}
    replicas: 2
    pdb: {enabled: true, minAvailable: 1}
    # Applies to a single replica only.
    safeToEvict: false
    http: {port: 8080}
    numWorkers: 100
    apiServerQPS: 400
    apiServerQPSBurst: 500
    maxCreationParallelism: 16
    maxDeletionParallelism: 64
    maxGameServerCreationsPerBatch: 64
    maxGameServerDeletionsPerBatch: 64
    maxPodPendingCount: 5000
    # The certificate of the webhooks and the allocation API. Set generateTLS to false to supply your own.
    generateTLS: true
    tlsCert: ""
    tlsKey: ""
    # For the next five keys, a value set under `extensions` takes precedence.
    disableSecret: false
    customCertSecretPath: []
    allocationApiService: &registration {annotations: {}, disableCaBundle: false}
    validatingWebhook: *registration
    mutatingWebhook: *registration

  extensions:
    <<: *workload
    replicas: 2
    pdb: {enabled: true, minAvailable: 1}
    # For clusters whose API server cannot reach Pod addresses. Both ports must then be free on the nodes.
    hostNetwork: false
    http: {port: 8080}
    webhooks: {port: 8081}
    numWorkers: 100
    apiServerQPS: 400
    apiServerQPSBurst: 500
    disableSecret: false
    customCertSecretPath: []
    allocationApiService: *registration
    validatingWebhook: *registration
    mutatingWebhook: *registration

  allocator:
    <<: *workload
    install: true
    replicas: 3
    pdb: {enabled: false, minAvailable: 1}
    apiServerQPS: 400
    apiServerQPSBurst: 500
    remoteAllocationTimeout: 10s
    totalRemoteAllocationTimeout: 30s
    # Compiled Wasm modules that each allocator, extensions and processor Pod keeps, with the gate WasmAllocation.
    wasmCacheSize: 10
    service:
      # The ping Services have these keys too.
      <<: &service
        serviceType: LoadBalancer
        annotations: {}
        clusterIP: ""
        loadBalancerIP: ""
        loadBalancerSourceRanges: []
        externalTrafficPolicy: Cluster
        ipFamilyPolicy: ""
        ipFamilies: []
      name: agones-allocator
      http: {enabled: true, portName: https, port: 443, targetPort: 8443, nodePort: 0, appProtocol: "", unallocatedStatusCode: 429}
      grpc: {enabled: true, portName: grpc, port: 443, targetPort: 8443, nodePort: 0, appProtocol: ""}
    serviceMetrics:
      name: agones-allocator-metrics-service
      annotations: {}
      http: {portName: http, port: 8080}
    disableTLS: false
    disableMTLS: false
    disableSecretCreation: false
    generateTLS: true
    tlsCert: ""
    tlsKey: ""
    generateClientTLS: true
    # Additional trusted client CAs: PEM text by file name. Names must end in .crt or .pem.
    clientCAs: {}

    # Installed when the ProcessorAllocator feature gate is on.
    processor:
      <<: *workload
      replicas: 2
      pdb: {enabled: true, minAvailable: 1}
      http: {port: 8080}
      # The address defaults to the agones-processor Service of this release.
      grpc: {address: "", port: 9090}
      apiServerQPS: 400
      apiServerQPSBurst: 500
      maxBatchSize: 100
      leaderElection: {leaseDuration: 15s, renewDeadline: 10s, retryPeriod: 2s}

  ping:
    <<: *workload
    install: true
    replicas: 2
    pdb: {enabled: false, minAvailable: 1}
    http: {<<: *service, expose: true, port: 80, nodePort: 0, response: ok}
    udp: {<<: *service, expose: true, port: 50000, nodePort: 0, rateLimit: 20}
