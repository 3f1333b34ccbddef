# Installs Stadion. Set the URL, the tag and the image values to those in the command that `npm run push` printed.
apiVersion: v1
kind: Namespace
metadata:
  name: agones-system
  annotations:
    kustomize.toolkit.fluxcd.io/prune: disabled
---
apiVersion: source.toolkit.fluxcd.io/v1
kind: OCIRepository
metadata:
  name: stadion
  namespace: agones-system
spec:
  url: oci://registry.example.com/games/stadion
  ref: { tag: 0.14.0 }
  # secretRef: { name: stadion-registry }
  layerSelector: { mediaType: application/vnd.cncf.helm.chart.content.v1.tar+gzip, operation: copy }
  interval: 10m
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: stadion
  namespace: agones-system
  annotations:
    # Deleting a HelmRelease uninstalls its chart.
    kustomize.toolkit.fluxcd.io/prune: disabled
spec:
  chartRef: { kind: OCIRepository, name: stadion }
  interval: 10m
  # The node SDK server is upgraded node by node, which can outlast Flux's timeout. A rollback would restart it once more.
  waitStrategy: { name: poller }
  healthCheckExprs:
    - { apiVersion: apps/v1, kind: DaemonSet, current: "true" }
  upgrade:
    # Rolls back a failed upgrade.
    remediation: { remediateLastFailure: true }
  values:
    agones:
      image: { registry: localhost }
