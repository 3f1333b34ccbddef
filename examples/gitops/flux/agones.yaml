# Agones, before a switch to Stadion. Copy `upgrade`, `waitStrategy` and `healthCheckExprs` into your own HelmRelease.
apiVersion: source.toolkit.fluxcd.io/v1
kind: HelmRepository
metadata:
  name: agones
  namespace: agones-system
spec:
  url: https://agones.dev/chart/stable
  interval: 1h
---
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata:
  name: agones
  namespace: agones-system
spec:
  chart:
    spec:
      chart: agones
      version: 1.57.0
      sourceRef: { kind: HelmRepository, name: agones }
  interval: 10m
  # Server-side apply refuses the CRDs of some Agones versions.
  install: { serverSideApply: false }
  # Stadion's node SDK server is upgraded node by node, which can outlast Flux's timeout. A rollback would restart it once more.
  waitStrategy: { name: poller }
  healthCheckExprs:
    - { apiVersion: apps/v1, kind: DaemonSet, current: "true" }
  upgrade:
    # Without this, a chart with another name makes Flux uninstall the release, which deletes every game server.
    chartNameChangeStrategy: InPlaceUpdate
    # Rolls back a failed switch.
    remediation: { remediateLastFailure: true }
