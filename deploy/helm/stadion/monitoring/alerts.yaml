# docs/guides/monitoring.md#alerts says what to check for each alert.
groups:
  - name: stadion
    rules:
      - alert: StadionNoActiveController
        # Only the leading controller exports this metric.
        expr: absent(agones_nodes_count)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No controller is active, so fleets are not replenished.
      - alert: StadionExtensionsDown
        # A local cluster has no such Pod. While it is stopped, its target remains, but reports nothing.
        expr: >-
          absent(up{agones_dev_role="extensions"} == 1)
          unless on () (up and on (job, instance) last_over_time(stadion_local_cluster[1d]))
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No extensions Pod is running, so game servers cannot be created.
      - alert: StadionAllocatorDown
        # The allocator and the processor are optional. The chart labels the controller's Pods with those that it installs.
        expr: count(up{stadion_dev_expects_allocator="true"}) unless count(up{multicluster_agones_dev_role="allocator"} == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No allocator Pod is running, so matchmakers cannot reach this cluster.
      - alert: StadionProcessorDown
        expr: count(up{stadion_dev_expects_processor="true"}) unless count(up{agones_dev_role="processor"} == 1)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: No processor Pod is running, so no game server can be allocated.
      - alert: StadionHealthCheckFailing
        expr: agones_healthcheck_status > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The health check {{ $labels.check }} is failing on {{ $labels.instance }}.
      - alert: StadionFleetExhausted
        # With a Counter or List policy, a fleet needs no Ready server while its Allocated ones hold the buffer.
        # It is normal for a whole fleet to be in use, as with one world, while it refuses nobody.
        expr: >-
          max by (namespace, name) (agones_fleets_replicas_count{type="ready"}) == 0
          and max by (namespace, name) (agones_fleets_replicas_count{type="desired"}) > 0
          unless max by (namespace, name) (stadion_fleet_joinable_slots >= stadion_fleet_buffer_slots) > 0
          unless (
          sum by (namespace, name) (agones_fleets_replicas_count{type=~"allocated|reserved"})
          >= max by (namespace, name) (agones_fleets_replicas_count{type="desired"})
          unless max by (namespace, name) (stadion_fleet_refused_calls) > 0)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: Fleet {{ $labels.namespace }}/{{ $labels.name }} has no Ready game servers.
      - alert: StadionRolloutAborted
        expr: stadion_fleet_rollout_phase{phase="Aborted"} == 1
        labels: {severity: warning}
        annotations:
          summary: The rollout of fleet {{ $labels.namespace }}/{{ $labels.name }} was aborted ({{ $labels.reason }}).
      - alert: StadionRolloutBlocked
        expr: stadion_fleet_rollout_phase{phase="Blocked"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: The new game servers of fleet {{ $labels.namespace }}/{{ $labels.name }} do not become Ready.
      - alert: StadionAutoscalerFailing
        expr: agones_fleet_autoscalers_able_to_scale == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: FleetAutoscaler {{ $labels.namespace }}/{{ $labels.name }} cannot evaluate its policy.
      - alert: StadionAutoscalerAtMaximum
        expr: >-
          stadion_autoscaler_at_maximum == 1
          or agones_fleet_autoscalers_desired_replicas_count >= ignoring (type) agones_fleet_autoscalers_buffer_limits{type="max"}
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: FleetAutoscaler {{ $labels.namespace }}/{{ $labels.name }} has reached maxReplicas or maxCapacity.
      - alert: StadionGameServersFailing
        expr: sum by (namespace, fleet_name) (increase(agones_gameservers_total{type=~"Unhealthy|Error"}[10m])) > 5
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: Game servers of {{ $labels.namespace }}/{{ $labels.fleet_name }} keep failing.
      - alert: StadionMatchFailed
        # Only on one host. A Kubernetes cluster has too many matches to report each.
        expr: time() - stadion_last_failed_match_timestamp_seconds < 600 and on () stadion_local_cluster
        labels: {severity: warning}
        annotations:
          summary: A match of {{ $labels.namespace }}/{{ $labels.fleet_name }} has failed.
      - alert: StadionAllocationsFailing
        # One host may get a call only every few minutes, so it also has a longer window.
        expr: >-
          sum(rate(stadion_allocation_calls_total{result="Served"}[5m])) < 0.95 * (
          sum(rate(stadion_allocation_calls_total{result!~"NoRoom|PassedOn|Retried"}[5m]))
          - sum(rate(stadion_allocation_calls_total{result="Retried"}[5m])))
          or sum(rate(stadion_allocation_calls_total{result="Served"}[15m])) < 0.95 * (
          sum(rate(stadion_allocation_calls_total{result!~"NoRoom|PassedOn|Retried"}[15m]))
          - sum(rate(stadion_allocation_calls_total{result="Retried"}[15m])))
          and on () stadion_local_cluster
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: More than 5% of the matchmakers' calls get no game server.
      - alert: StadionCredentialsRejected
        # Anyone can send unknown credentials, so those count only while nobody is served.
        expr: >-
          sum(increase(stadion_allocation_calls_total{result="Rejected"}[5m])) > 0
          or sum(increase(stadion_allocator_rejections_total{reason=~"UnknownToken|BadCertificate|Plaintext"}[5m])) > 0
          and sum(increase(stadion_allocation_calls_total{result="Served"}[5m])) == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The allocator rejects a caller's token or certificate.
      - alert: StadionCredentialsExpiring
        expr: min by (kind, name) (stadion_credential_expiry_timestamp_seconds) - time() < 14 * 86400
        labels: {severity: warning}
        annotations:
          summary: '{{ $labels.kind }} "{{ $labels.name }}" expires in {{ $value | humanizeDuration }}.'
      - alert: StadionDrainForgotten
        expr: >-
          sum(stadion_nodes_out_of_service{state=~"leaving|terminating"}) > 0
          and sum(stadion_draining_gameservers{type="in_use"}) == 0
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: A node has been drained of matches for an hour, and still starts no game servers.
      - alert: StadionServersAbandoned
        expr: sum(increase(stadion_allocations_abandoned_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: Game servers are being allocated to callers that have left.
      - alert: StadionAllocationsSlow
        expr: histogram_quantile(0.99, sum by (le) (rate(agones_gameserver_allocations_duration_seconds_bucket[5m]))) > 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: More than 1% of allocations take over a second.
      - alert: StadionClusterDown
        expr: >-
          min by (namespace, policy) (stadion_cluster_healthy) == 0
          unless max by (namespace, policy) (stadion_cluster_weight) == 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: Allocations avoid the cluster of the policy {{ $labels.namespace }}/{{ $labels.policy }}, because it is failing.
      - alert: StadionApiRequestsFailing
        expr: >-
          sum by (instance) (rate(agones_k8s_client_http_request_total{status_code=~"401|403|429|5..|<error>"}[5m]))
          / sum by (instance) (rate(agones_k8s_client_http_request_total[5m])) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: More than 5% of Kubernetes API requests from {{ $labels.instance }} fail.
      - alert: StadionWorkQueueBacklog
        expr: agones_k8s_client_workqueue_depth > 100
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: The work queue {{ $labels.queue_name }} is not keeping up.
      - alert: StadionNodeSdkServerDown
        expr: up{agones_dev_role="node-sdk-server"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: The node SDK server {{ $labels.instance }} is not responding, so SDK calls on its node may fail.
      - alert: StadionNodeSdkWritesStuck
        expr: stadion_node_sdk_write_delay_seconds > 60
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: The node SDK server {{ $labels.instance }} cannot write SDK calls that it has acknowledged.
