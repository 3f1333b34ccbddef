# Generated from the Helm chart by `npm run generate -- chart`. Do not edit.
---
# Source: stadion/templates/controller.yaml
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  name: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
value: 1000000
description: Schedules Stadion's components ahead of game servers.
---
# Source: stadion/templates/controller.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "agones-controller-pdb"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
spec:
  minAvailable: 1
  selector:
    matchLabels:
      agones.dev/role: controller
      app: agones
      heritage: Helm
      release: agones-manual
---
# Source: stadion/templates/extensions.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: "agones-extensions-pdb"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
spec:
  minAvailable: 1
  selector:
    matchLabels:
      agones.dev/role: extensions
      app: agones
      heritage: Helm
      release: agones-manual
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "stadion-certificates"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
---
# Source: stadion/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "agones-controller"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
---
# Source: stadion/templates/rbac.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "agones-allocator"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
---
# Source: stadion/templates/allocator-secrets.yaml
apiVersion: v1
kind: Secret
metadata:
  name: "allocator-client-ca"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
  annotations:
    stadion.dev/renders-data: "true"
type: Opaque
data:
  {}
---
# Source: stadion/templates/check.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: "stadion-check"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
data:
  image: "localhost/stadion-simple-game-server:0.14.0"
---
# Source: stadion/templates/restore-marker.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: stadion-restore-marker
  namespace: "agones-system"
  labels:
    app: agones
    heritage: Helm
    release: agones-manual
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "stadion-certificates"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations, mutatingwebhookconfigurations]
    verbs: [patch]
    resourceNames: [agones-validation-webhook, agones-mutation-webhook, zzz-agones-mutation-webhook, agones-managed-fields-webhook]
  - {apiGroups: [apiregistration.k8s.io], resources: [apiservices], verbs: [patch], resourceNames: [v1.allocation.agones.dev]}
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "agones-controller"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [""], resources: [namespaces, nodes], verbs: [list, watch]}
  - {apiGroups: [""], resources: [pods], verbs: [create, delete, list, update, watch]}
  - {apiGroups: [agones.dev], resources: [gameservers, gameserversets], verbs: [create, delete, get, list, update, watch]}
  - {apiGroups: [agones.dev], resources: [gameserversets], verbs: [patch]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [create, delete, list, update]}
  - {apiGroups: [agones.dev], resources: [fleets], verbs: [list, watch]}
  - {apiGroups: [agones.dev], resources: [fleets/scale, fleets/status, gameserversets/status], verbs: [update]}
  - {apiGroups: [agones.dev], resources: [fleets/finalizers, gameserversets/finalizers, gameservers/finalizers], verbs: [update]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers/status], verbs: [update]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [list, watch]}
  - {apiGroups: [stadion.dev], resources: [clusterhealthreports], verbs: [create, delete, list, patch]}
  - {apiGroups: [stadion.dev], resources: [allocationkeys], verbs: [create, delete, get, list, update]}
  - {apiGroups: [stadion.dev], resources: [allocationdemands], verbs: [create, delete, list, patch, watch]}
  - {apiGroups: [stadion.dev], resources: [gameserverrecords], verbs: [create, delete, get, list]}
  - {apiGroups: [stadion.dev], resources: [matchhistories], verbs: [create, delete, list, update]}
  - {apiGroups: [apiextensions.k8s.io], resources: [customresourcedefinitions], verbs: [get]}
  - {apiGroups: [admissionregistration.k8s.io], resources: [mutatingwebhookconfigurations], verbs: [get]}
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "agones-allocator"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [events], verbs: [create, patch]}
  - {apiGroups: [""], resources: [namespaces, nodes, pods], verbs: [list, watch]}
  - {apiGroups: [agones.dev], resources: [gameservers], verbs: [get, list, update, watch]}
  - {apiGroups: [agones.dev], resources: [fleets, gameserversets], verbs: [list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [list, watch]}
  - {apiGroups: [stadion.dev], resources: [clusterhealthreports], verbs: [create, delete, list, patch]}
  - {apiGroups: [stadion.dev], resources: [allocationkeys], verbs: [create, delete, get, update]}
  - {apiGroups: [stadion.dev], resources: [allocationdemands], verbs: [create, delete, patch]}
  - {apiGroups: [stadion.dev], resources: [gameserverrecords], verbs: [get]}
  - {apiGroups: [stadion.dev], resources: [matchhistories], verbs: [list]}
---
# Source: stadion/templates/team-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "stadion-viewer"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [events, pods], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [get, list, watch]}
  - {apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get, list]}
  - {apiGroups: [agones.dev], resources: [fleets, gameservers, gameserversets], verbs: [get, list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [get, list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [get, list, watch]}
  - apiGroups: [stadion.dev]
    resources: [allocationdemands, clusterhealthreports, gameserverrecords, matchhistories]
    verbs: [get, list, watch]
  # These calls change nothing.
  - apiGroups: [allocation.agones.dev]
    resources: [gameserverallocations/checkmatches, gameserverallocations/getmatch, gameserverallocations/listmatches]
    verbs: [create]
---
# Source: stadion/templates/team-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "stadion-releaser"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [events, pods], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [get, list, watch]}
  - {apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get, list]}
  - {apiGroups: [agones.dev], resources: [fleets, gameservers, gameserversets], verbs: [get, list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [get, list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [get, list, watch]}
  - apiGroups: [stadion.dev]
    resources: [allocationdemands, clusterhealthreports, gameserverrecords, matchhistories]
    verbs: [get, list, watch]
  # These calls change nothing.
  - apiGroups: [allocation.agones.dev]
    resources: [gameserverallocations/checkmatches, gameserverallocations/getmatch, gameserverallocations/listmatches]
    verbs: [create]
  - {apiGroups: [agones.dev], resources: [fleets], verbs: [create, patch, update]}
  - {apiGroups: [agones.dev], resources: [fleets/scale], verbs: [get, patch, update]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [create, patch, update]}
---
# Source: stadion/templates/team-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "stadion-operator"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [events, pods], verbs: [get, list, watch]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  - {apiGroups: [apps], resources: [controllerrevisions], verbs: [get, list, watch]}
  - {apiGroups: [metrics.k8s.io], resources: [pods], verbs: [get, list]}
  - {apiGroups: [agones.dev], resources: [fleets, gameservers, gameserversets], verbs: [get, list, watch]}
  - {apiGroups: [autoscaling.agones.dev], resources: [fleetautoscalers], verbs: [get, list, watch]}
  - {apiGroups: [multicluster.agones.dev], resources: [gameserverallocationpolicies], verbs: [get, list, watch]}
  - apiGroups: [stadion.dev]
    resources: [allocationdemands, clusterhealthreports, gameserverrecords, matchhistories]
    verbs: [get, list, watch]
  # These calls change nothing.
  - apiGroups: [allocation.agones.dev]
    resources: [gameserverallocations/checkmatches, gameserverallocations/getmatch, gameserverallocations/listmatches]
    verbs: [create]
  - {apiGroups: [allocation.agones.dev], resources: [gameserverallocations, gameserverallocations/endmatch], verbs: [create]}
---
# Source: stadion/templates/team-roles.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: "stadion-cluster-viewer"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [namespaces, nodes], verbs: [get, list, watch]}
  # The next rules find lost certificates. The Secret is a trust list, and has no keys.
  - apiGroups: [admissionregistration.k8s.io]
    resources: [mutatingwebhookconfigurations]
    resourceNames: [agones-mutation-webhook, zzz-agones-mutation-webhook]
    verbs: [get]
  - apiGroups: [admissionregistration.k8s.io]
    resources: [validatingwebhookconfigurations]
    resourceNames: [agones-validation-webhook]
    verbs: [get]
  - {apiGroups: [apiregistration.k8s.io], resources: [apiservices], resourceNames: [v1.allocation.agones.dev], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], resourceNames: [allocator-client-ca], verbs: [get]}
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "stadion-certificates"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "stadion-certificates"
subjects:
  - kind: ServiceAccount
    name: "stadion-certificates"
    namespace: "agones-system"
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "agones-controller-access"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "agones-controller"
subjects:
  - kind: ServiceAccount
    name: "agones-controller"
    namespace: "agones-system"
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: "agones-allocator"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: "agones-allocator"
subjects:
  - kind: ServiceAccount
    name: "agones-allocator"
    namespace: "agones-system"
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "stadion-certificates"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, patch], resourceNames: [allocator-client.default]}
  - apiGroups: [""]
    resources: [secrets]
    verbs: [get, patch]
    resourceNames: [agones-manual-cert, allocator-tls, allocator-tls-ca, allocator-client-ca]
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "stadion-certificates"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  - {apiGroups: [""], resources: [secrets], verbs: [get, patch], resourceNames: [allocator-client.default]}
---
# Source: stadion/templates/multicluster.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "stadion-multicluster"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [list]}
---
# Source: stadion/templates/multicluster.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "stadion-multicluster"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [secrets], verbs: [list]}
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "agones-controller-leases"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [coordination.k8s.io], resources: [leases], verbs: [create, get, update]}
---
# Source: stadion/templates/restore-marker.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "stadion-restore-marker-allocator"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [stadion-restore-marker], verbs: ["list"]}
---
# Source: stadion/templates/restore-marker.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: "stadion-restore-marker-controller"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
rules:
  - {apiGroups: [""], resources: [configmaps], resourceNames: [stadion-restore-marker], verbs: ["list","update"]}
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "stadion-certificates"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-certificates"
subjects:
  - kind: ServiceAccount
    name: "stadion-certificates"
    namespace: "agones-system"
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "stadion-certificates"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-certificates"
subjects:
  - kind: ServiceAccount
    name: "stadion-certificates"
    namespace: "agones-system"
---
# Source: stadion/templates/multicluster.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-controller-multicluster"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-multicluster"
subjects:
  - kind: ServiceAccount
    name: "agones-controller"
    namespace: "agones-system"
---
# Source: stadion/templates/multicluster.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-allocator-multicluster"
  namespace: "default"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-multicluster"
subjects:
  - kind: ServiceAccount
    name: "agones-allocator"
    namespace: "agones-system"
---
# Source: stadion/templates/multicluster.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-controller-multicluster"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-multicluster"
subjects:
  - kind: ServiceAccount
    name: "agones-controller"
    namespace: "agones-system"
---
# Source: stadion/templates/multicluster.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-allocator-multicluster"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-multicluster"
subjects:
  - kind: ServiceAccount
    name: "agones-allocator"
    namespace: "agones-system"
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-controller-auth-reader"
  namespace: "kube-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "extension-apiserver-authentication-reader"
subjects:
  - kind: ServiceAccount
    name: "agones-controller"
    namespace: "agones-system"
---
# Source: stadion/templates/rbac.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "agones-controller-leases"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "agones-controller-leases"
subjects:
  - kind: ServiceAccount
    name: "agones-controller"
    namespace: "agones-system"
---
# Source: stadion/templates/restore-marker.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "stadion-restore-marker-allocator"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-restore-marker-allocator"
subjects:
  - kind: ServiceAccount
    name: "agones-allocator"
    namespace: "agones-system"
---
# Source: stadion/templates/restore-marker.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: "stadion-restore-marker-controller"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: "stadion-restore-marker-controller"
subjects:
  - kind: ServiceAccount
    name: "agones-controller"
    namespace: "agones-system"
---
# Source: stadion/templates/allocator.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-allocator"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    component: allocator
    heritage: Helm
    release: agones-manual
spec:
  type: LoadBalancer
  externalTrafficPolicy: "Cluster"
  selector:
    multicluster.agones.dev/role: allocator
  ports:
    - name: "https"
      protocol: TCP
      port: 443
      targetPort: 8443
---
# Source: stadion/templates/allocator.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-allocator-metrics-service"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    component: allocator
    heritage: Helm
    multicluster.agones.dev/role: allocator
    release: agones-manual
spec:
  selector:
    multicluster.agones.dev/role: allocator
  ports:
    - name: "http"
      port: 8080
      targetPort: "http"
---
# Source: stadion/templates/controller.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-controller-metrics-service"
  namespace: "agones-system"
  labels:
    agones.dev/role: controller
    app: agones
    chart: stadion-0.14.0
    component: controller
    heritage: Helm
    release: agones-manual
spec:
  selector:
    agones.dev/role: controller
  ports:
    - name: "metrics"
      port: 8080
      targetPort: "http"
---
# Source: stadion/templates/extensions.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-extensions-metrics-service"
  namespace: "agones-system"
  labels:
    agones.dev/role: extensions
    app: agones
    chart: stadion-0.14.0
    component: extensions
    heritage: Helm
    release: agones-manual
spec:
  selector:
    agones.dev/role: extensions
  ports:
    - name: "metrics"
      port: 8080
      targetPort: "http"
---
# Source: stadion/templates/extensions.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-controller-service"
  namespace: "agones-system"
  labels:
    agones.dev/role: extensions
    app: agones
    chart: stadion-0.14.0
    component: extensions
    heritage: Helm
    release: agones-manual
spec:
  selector:
    agones.dev/role: extensions
  ports:
    - {name: webhooks, port: 443, targetPort: webhooks}
    - {name: web, port: 8080, targetPort: http}
---
# Source: stadion/templates/ping.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-ping-http-service"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    component: ping
    heritage: Helm
    release: agones-manual
spec:
  type: LoadBalancer
  externalTrafficPolicy: "Cluster"
  selector:
    agones.dev/role: ping
  ports:
    - name: "http"
      protocol: TCP
      port: 80
      targetPort: 8080
---
# Source: stadion/templates/ping.yaml
apiVersion: v1
kind: Service
metadata:
  name: "agones-ping-udp-service"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    component: ping
    heritage: Helm
    release: agones-manual
spec:
  type: LoadBalancer
  externalTrafficPolicy: "Cluster"
  selector:
    agones.dev/role: ping
  ports:
    - name: "udp"
      protocol: UDP
      port: 50000
      targetPort: 8080
---
# Source: stadion/templates/allocator.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "agones-allocator"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    component: allocator
    heritage: Helm
    multicluster.agones.dev/role: allocator
    release: agones-manual
spec:
  replicas: 3
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app: agones
      heritage: Helm
      multicluster.agones.dev/role: allocator
      release: agones-manual
  template:
    metadata:
      labels:
        app: agones
        heritage: Helm
        multicluster.agones.dev/role: allocator
        release: agones-manual
      annotations:
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      enableServiceLinks: false
      nodeSelector: {"kubernetes.io/os":"linux"}
      tolerations:
        - effect: NoExecute
          key: agones.dev/agones-system
          operator: Equal
          value: "true"
      serviceAccountName: "agones-allocator"
      priorityClassName: "agones-system"
      terminationGracePeriodSeconds: 27
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: agones.dev/agones-system
                operator: Exists
            weight: 1
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              multicluster.agones.dev/role: allocator
      containers:
        - name: agones-allocator
          image: "localhost/stadion-allocator:0.14.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests:
              cpu: 50m
              memory: 192Mi
          ports:
            - containerPort: 8443
              name: https
            - containerPort: 8080
              name: http
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: API_SERVER_QPS
              value: "400"
            - name: API_SERVER_QPS_BURST
              value: "500"
            - name: DISABLE_MTLS
              value: "false"
            - name: DISABLE_TLS
              value: "false"
            - name: FEATURE_GATES
              value: ""
            - name: GRPC_PORT
              value: "8443"
            - name: HTTP_PORT
              value: "8443"
            - name: HTTP_UNALLOCATED_STATUS_CODE
              value: "429"
            - name: LEAVING_TAINTS
              value: "karpenter.sh/disrupted,karpenter.sh/disruption,ToBeDeletedByClusterAutoscaler,aws-node-termination-handler/rebalance-recommendation,aws-node-termination-handler/scheduled-maintenance"
            - name: LOG_LEVEL
              value: "info"
            - name: PROMETHEUS_EXPORTER
              value: "true"
            - name: READINESS_SHUTDOWN_DURATION
              value: "18s"
            - name: REMOTE_ALLOCATION_TIMEOUT
              value: "10s"
            - name: RESERVED_SECRETS
              value: "agones-system/allocator-tls,agones-system/allocator-tls-issuer,agones-system/allocator-tls-next-issuer,agones-system/stadion-ca,agones-system/agones-manual-cert"
            - name: TERMINATION_TAINTS
              value: "aws-node-termination-handler/spot-itn=2m,aws-node-termination-handler/asg-lifecycle-termination,cloud.google.com/impending-node-termination,remediator.kubernetes.azure.com/unschedulable"
            - name: TOTAL_REMOTE_ALLOCATION_TIMEOUT
              value: "30s"
          startupProbe:
            httpGet: {path: /live, port: 8080}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /live, port: 8080}
            failureThreshold: 3
            initialDelaySeconds: 3
            periodSeconds: 3
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /ready, port: 8080}
            timeoutSeconds: 3
            failureThreshold: 3
            initialDelaySeconds: 0
            periodSeconds: 3
          volumeMounts:
            - {name: tls, mountPath: /home/allocator/tls, readOnly: true}
            - {name: client-ca, mountPath: /home/allocator/client-ca, readOnly: true}
      volumes:
        - name: tls
          secret:
            secretName: allocator-tls
        - name: client-ca
          secret:
            secretName: allocator-client-ca
---
# Source: stadion/templates/controller.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "agones-controller"
  namespace: "agones-system"
  labels:
    agones.dev/role: controller
    app: agones
    chart: stadion-0.14.0
    component: controller
    heritage: Helm
    release: agones-manual
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      agones.dev/role: controller
      app: agones
      heritage: Helm
      release: agones-manual
  template:
    metadata:
      labels:
        agones.dev/role: controller
        app: agones
        heritage: Helm
        release: agones-manual
        stadion.dev/expects-allocator: "true"
        stadion.dev/expects-processor: "false"
      annotations:
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      enableServiceLinks: false
      nodeSelector: {"kubernetes.io/os":"linux"}
      tolerations:
        - effect: NoExecute
          key: agones.dev/agones-system
          operator: Equal
          value: "true"
      serviceAccountName: "agones-controller"
      priorityClassName: "agones-system"
      terminationGracePeriodSeconds: 27
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: agones.dev/agones-system
                operator: Exists
            weight: 1
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              agones.dev/role: controller
      containers:
        - name: agones-controller
          image: "localhost/stadion-controller:0.14.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests:
              cpu: 100m
              memory: 256Mi
          ports:
            - containerPort: 8080
              name: http
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: ALWAYS_PULL_SIDECAR
              value: "false"
            - name: API_SERVER_QPS
              value: "400"
            - name: API_SERVER_QPS_BURST
              value: "500"
            - name: CLOUD_PRODUCT
              value: "auto"
            - name: FEATURE_GATES
              value: ""
            - name: HTTP_PORT
              value: "8080"
            - name: LEADER_ELECTION
              value: "true"
            - name: LEAVING_TAINTS
              value: "karpenter.sh/disrupted,karpenter.sh/disruption,ToBeDeletedByClusterAutoscaler,aws-node-termination-handler/rebalance-recommendation,aws-node-termination-handler/scheduled-maintenance"
            - name: LOG_LEVEL
              value: "info"
            - name: MATCH_HISTORY_LIMIT
              value: "10000"
            - name: MAX_CREATION_PARALLELISM
              value: "16"
            - name: MAX_DELETION_PARALLELISM
              value: "64"
            - name: MAX_GAME_SERVER_CREATIONS_PER_BATCH
              value: "64"
            - name: MAX_GAME_SERVER_DELETIONS_PER_BATCH
              value: "64"
            - name: MAX_POD_PENDING_COUNT
              value: "5000"
            - name: MAX_PORT
              value: "8000"
            - name: MIN_PORT
              value: "7000"
            - name: NUM_WORKERS
              value: "100"
            - name: PROMETHEUS_EXPORTER
              value: "true"
            - name: RUNNER_IMAGE
              value: "localhost/stadion-runner:0.14.0"
            - name: SDK_SERVICE_ACCOUNT
              value: "agones-sdk"
            - name: SIDECAR_CPU_LIMIT
              value: "0"
            - name: SIDECAR_CPU_REQUEST
              value: "30m"
            - name: SIDECAR_IMAGE
              value: "localhost/stadion-sdk:0.14.0"
            - name: SIDECAR_MEMORY_LIMIT
              value: "0"
            - name: SIDECAR_MEMORY_REQUEST
              value: "0"
            - name: SIDECAR_REQUESTS_RATE_LIMIT
              value: "500ms"
            - name: TERMINATION_TAINTS
              value: "aws-node-termination-handler/spot-itn=2m,aws-node-termination-handler/asg-lifecycle-termination,cloud.google.com/impending-node-termination,remediator.kubernetes.azure.com/unschedulable"
          startupProbe:
            httpGet: {path: /live, port: 8080}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /live, port: 8080}
            failureThreshold: 3
            initialDelaySeconds: 3
            periodSeconds: 3
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /ready, port: 8080}
            timeoutSeconds: 3
            failureThreshold: 3
            initialDelaySeconds: 0
            periodSeconds: 3
---
# Source: stadion/templates/extensions.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "agones-extensions"
  namespace: "agones-system"
  labels:
    agones.dev/role: extensions
    app: agones
    chart: stadion-0.14.0
    component: extensions
    heritage: Helm
    release: agones-manual
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      agones.dev/role: extensions
      app: agones
      heritage: Helm
      release: agones-manual
  template:
    metadata:
      labels:
        agones.dev/role: extensions
        app: agones
        heritage: Helm
        release: agones-manual
      annotations:
        prometheus.io/path: /metrics
        prometheus.io/port: "8080"
        prometheus.io/scrape: "true"
    spec:
      enableServiceLinks: false
      nodeSelector: {"kubernetes.io/os":"linux"}
      tolerations:
        - effect: NoExecute
          key: agones.dev/agones-system
          operator: Equal
          value: "true"
      serviceAccountName: "agones-controller"
      priorityClassName: "agones-system"
      terminationGracePeriodSeconds: 27
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: agones.dev/agones-system
                operator: Exists
            weight: 1
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              agones.dev/role: extensions
      containers:
        - name: agones-extensions
          image: "localhost/stadion-extensions:0.14.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests:
              cpu: 50m
              memory: 192Mi
          ports:
            - containerPort: 8081
              name: webhooks
            - containerPort: 8080
              name: http
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: API_SERVER_QPS
              value: "400"
            - name: API_SERVER_QPS_BURST
              value: "500"
            - name: CLOUD_PRODUCT
              value: "auto"
            - name: FEATURE_GATES
              value: ""
            - name: HTTP_PORT
              value: "8080"
            - name: LEAVING_TAINTS
              value: "karpenter.sh/disrupted,karpenter.sh/disruption,ToBeDeletedByClusterAutoscaler,aws-node-termination-handler/rebalance-recommendation,aws-node-termination-handler/scheduled-maintenance"
            - name: LOG_LEVEL
              value: "info"
            - name: MAX_WAITING_ALLOCATIONS
              value: "4"
            - name: MAX_WAITING_OUTSIDE_GKE
              value: "20"
            - name: MIN_REQUEST_LIMIT
              value: "66"
            - name: NUM_WORKERS
              value: "100"
            - name: PROMETHEUS_EXPORTER
              value: "true"
            - name: READINESS_SHUTDOWN_DURATION
              value: "18s"
            - name: RESERVED_SECRETS
              value: "agones-system/allocator-tls,agones-system/allocator-tls-issuer,agones-system/allocator-tls-next-issuer,agones-system/stadion-ca,agones-system/agones-manual-cert"
            - name: TERMINATION_TAINTS
              value: "aws-node-termination-handler/spot-itn=2m,aws-node-termination-handler/asg-lifecycle-termination,cloud.google.com/impending-node-termination,remediator.kubernetes.azure.com/unschedulable"
            - name: WEBHOOK_PORT
              value: "8081"
          startupProbe:
            httpGet: {path: /live, port: 8080}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /live, port: 8080}
            failureThreshold: 3
            initialDelaySeconds: 3
            periodSeconds: 3
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /ready, port: 8080}
            timeoutSeconds: 3
            failureThreshold: 3
            initialDelaySeconds: 0
            periodSeconds: 3
          volumeMounts:
            - {name: certs, mountPath: /certs, readOnly: true}
      volumes:
        - name: certs
          secret:
            secretName: agones-manual-cert
---
# Source: stadion/templates/ping.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: "agones-ping"
  namespace: "agones-system"
  labels:
    agones.dev/role: ping
    app: agones
    chart: stadion-0.14.0
    component: ping
    heritage: Helm
    release: agones-manual
spec:
  replicas: 2
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      agones.dev/role: ping
      app: agones
      heritage: Helm
      release: agones-manual
  template:
    metadata:
      labels:
        agones.dev/role: ping
        app: agones
        heritage: Helm
        release: agones-manual
    spec:
      enableServiceLinks: false
      nodeSelector: {"kubernetes.io/os":"linux"}
      tolerations:
        - effect: NoExecute
          key: agones.dev/agones-system
          operator: Equal
          value: "true"
      automountServiceAccountToken: false
      priorityClassName: "agones-system"
      terminationGracePeriodSeconds: 27
      affinity:
        nodeAffinity:
          preferredDuringSchedulingIgnoredDuringExecution:
          - preference:
              matchExpressions:
              - key: agones.dev/agones-system
                operator: Exists
            weight: 1
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          matchLabelKeys: [pod-template-hash]
          labelSelector:
            matchLabels:
              agones.dev/role: ping
      containers:
        - name: agones-ping
          image: "localhost/stadion-ping:0.14.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests:
              cpu: 10m
              memory: 48Mi
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: POD_NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - name: FEATURE_GATES
              value: ""
            - name: HTTP_RESPONSE
              value: "ok"
            - name: LOG_LEVEL
              value: "info"
            - name: UDP_RATE_LIMIT
              value: "20"
          startupProbe:
            httpGet: {path: /live, port: 8080}
            periodSeconds: 1
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /live, port: 8080}
            failureThreshold: 3
            initialDelaySeconds: 3
            periodSeconds: 3
            timeoutSeconds: 3
          readinessProbe:
            httpGet: {path: /live, port: 8080}
            timeoutSeconds: 3
            failureThreshold: 3
            initialDelaySeconds: 0
            periodSeconds: 3
---
# Source: stadion/templates/certificates-job.yaml
apiVersion: batch/v1
kind: Job
metadata:
  name: "stadion-certificates-63a0c661"
  namespace: "agones-system"
  labels:
    app: agones
    chart: stadion-0.14.0
    component: certificates
    heritage: Helm
    release: agones-manual
  annotations:
    argocd.argoproj.io/sync-options: Force=true,Replace=true
    checksum/registration: b3e3ddcf
spec:
  template:
    spec:
      enableServiceLinks: false
      nodeSelector: {"kubernetes.io/os":"linux"}
      tolerations:
        - effect: NoExecute
          key: agones.dev/agones-system
          operator: Equal
          value: "true"
      serviceAccountName: stadion-certificates
      restartPolicy: Never
      containers:
        - name: certificates
          image: "localhost/stadion-hooks:0.14.0"
          imagePullPolicy: IfNotPresent
          terminationMessagePolicy: FallbackToLogsOnError
          securityContext:
            runAsNonRoot: true
            runAsUser: 1000
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
            seccompProfile: {type: RuntimeDefault}
          resources:
            requests: {cpu: 10m, memory: 64Mi}
          args:
            - --task=certificates
            - --webhook-secret=agones-manual-cert
            - --patch-webhooks=true
            - --patch-api-service=true
            - --allocator-hosts=agones-allocator.agones-system,agones-allocator.agones-system.svc,agones-allocator.agones-system.svc.cluster.local
            - --namespaces=default
            - --renew-clients=none
            - --renew-servers=none
---
# Source: stadion/templates/registration.yaml
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata:
  name: "v1.allocation.agones.dev"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
spec:
  group: allocation.agones.dev
  version: v1
  groupPriorityMinimum: 1000
  versionPriority: 15
  service: {name: agones-controller-service, namespace: "agones-system"}
---
# Source: stadion/templates/registration.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: "agones-mutation-webhook"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
webhooks:
  - admissionReviewVersions:
    - v1
    clientConfig:
      service:
        name: agones-controller-service
        namespace: agones-system
        path: /mutate
    failurePolicy: Fail
    matchConditions:
    - expression: |-
        request.operation != 'UPDATE' ? true :
        request.resource.resource == 'gameservers' && request.?subResource.orValue('') == '' ? (oldObject.?spec.?lifetime.hasValue() || oldObject.?spec.?reuse.hasValue() || oldObject.?spec.?launch.hasValue()) != (object.?spec.?lifetime.hasValue() || object.?spec.?reuse.hasValue() || object.?spec.?launch.hasValue()) || (oldObject.?status.?state.hasValue() && !object.?status.?state.hasValue()) :
        request.resource.resource == 'gameserversets' && request.?subResource.orValue('') == 'status' ? !(object.?status.?conditions.hasValue() || object.?status.?startProblems.hasValue()) && (oldObject.?status.?conditions.hasValue() || oldObject.?status.?startProblems.hasValue()) :
        request.resource.resource == 'fleets' && request.?subResource.orValue('') == 'status' ? !(object.?status.?conditions.hasValue() || object.?status.?rollout.hasValue()) && (oldObject.?status.?conditions.hasValue() || oldObject.?status.?rollout.hasValue()) :
        request.resource.resource == 'fleetautoscalers' && request.?subResource.orValue('') == 'status' ? !(object.?status.?adaptiveBuffer.hasValue() || object.?status.?conditions.hasValue()) && (oldObject.?status.?adaptiveBuffer.hasValue() || oldObject.?status.?conditions.hasValue()) :
        true
      name: stadion-fields
    name: mutations.agones.dev
    rules:
    - apiGroups:
      - agones.dev
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - gameservers
      scope: '*'
    - apiGroups:
      - agones.dev
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      resources:
      - gameserversets
      - fleets
      scope: '*'
    - apiGroups:
      - autoscaling.agones.dev
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      resources:
      - fleetautoscalers
      scope: '*'
    - apiGroups:
      - agones.dev
      apiVersions:
      - v1
      operations:
      - UPDATE
      resources:
      - gameservers
      - gameserversets/status
      - fleets/status
      scope: '*'
    - apiGroups:
      - autoscaling.agones.dev
      apiVersions:
      - v1
      operations:
      - UPDATE
      resources:
      - fleetautoscalers/status
      scope: '*'
    sideEffects: None
---
# Source: stadion/templates/registration.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: "zzz-agones-mutation-webhook"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
webhooks:
  - admissionReviewVersions:
    - v1
    clientConfig:
      service:
        name: agones-controller-service
        namespace: agones-system
        path: /mutate
    failurePolicy: Fail
    name: mutations.agones.dev
    objectSelector:
      matchLabels:
        agones.dev/port: autopilot-passthrough
    rules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - pods
      scope: '*'
    sideEffects: None
---
# Source: stadion/templates/registration.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: MutatingWebhookConfiguration
metadata:
  name: "agones-managed-fields-webhook"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
webhooks:
  - admissionReviewVersions:
    - v1
    clientConfig:
      service:
        name: agones-controller-service
        namespace: agones-system
        path: /clear-managed-fields
    failurePolicy: Ignore
    matchConditions:
    - expression: request.userInfo.username == "system:serviceaccount:agones-system:agones-controller"
      name: own-pods
    name: managed-fields.stadion.dev
    objectSelector:
      matchLabels:
        agones.dev/role: gameserver
    rules:
    - apiGroups:
      - ""
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - pods
      scope: '*'
    sideEffects: None
    timeoutSeconds: 1
---
# Source: stadion/templates/registration.yaml
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata:
  name: "agones-validation-webhook"
  labels:
    app: agones
    chart: stadion-0.14.0
    heritage: Helm
    release: agones-manual
webhooks:
  - admissionReviewVersions:
    - v1
    clientConfig:
      service:
        name: agones-controller-service
        namespace: agones-system
        path: /validate
    failurePolicy: Fail
    name: validations.agones.dev
    rules:
    - apiGroups:
      - agones.dev
      apiVersions:
      - v1
      operations:
      - CREATE
      resources:
      - gameservers
      scope: '*'
    - apiGroups:
      - agones.dev
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      resources:
      - gameserversets
      - fleets
      scope: '*'
    - apiGroups:
      - autoscaling.agones.dev
      apiVersions:
      - v1
      operations:
      - CREATE
      - UPDATE
      resources:
      - fleetautoscalers
      scope: '*'
    sideEffects: None
