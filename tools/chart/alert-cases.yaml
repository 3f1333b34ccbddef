rule_files: [../../deploy/helm/stadion/monitoring/alerts.yaml]
tests:
  - name: a fleet's first failures all come within one scrape
    input_series:
      - series: agones_gameservers_total{type="Unhealthy", namespace="default", fleet_name="arena"}
        values: 0 0 40+0x10
      - series: agones_gameservers_total{type="Unhealthy", namespace="default", fleet_name="healthy"}
        values: 0+0x12
    interval: 1m
    promql_expr_test:
      - expr: count by (fleet_name) (ALERTS{alertname="StadionGameServersFailing", alertstate="firing"})
        eval_time: 8m
        exp_samples: [{ labels: '{fleet_name="arena"}', value: 1 }]
  - name: a cluster with the weight 0 may be down
    input_series:
      - { series: 'stadion_cluster_healthy{namespace="default", policy="used"}', values: 0+0x5 }
      - { series: 'stadion_cluster_weight{namespace="default", policy="used"}', values: 100+0x5 }
      - { series: 'stadion_cluster_healthy{namespace="default", policy="retired"}', values: 0+0x5 }
      - { series: 'stadion_cluster_weight{namespace="default", policy="retired"}', values: 0+0x5 }
    interval: 1m
    promql_expr_test:
      - expr: count by (policy) (ALERTS{alertname="StadionClusterDown", alertstate="firing"})
        eval_time: 4m
        exp_samples: [{ labels: '{policy="used"}', value: 1 }]
  - name: full lobbies, other clusters, retries and a scanner are no failures
    input_series:
      - { series: 'stadion_allocation_calls_total{result="Served"}', values: 0+100x15 }
      - { series: 'stadion_allocation_calls_total{result="Retried"}', values: 0+50x15 }
      - { series: 'stadion_allocation_calls_total{result="NoRoom"}', values: 0+500x15 }
      - { series: 'stadion_allocation_calls_total{result="PassedOn"}', values: 0+500x15 }
      - { series: 'stadion_allocation_calls_total{result="Overloaded"}', values: 0+50x15 }
      - { series: 'stadion_allocation_calls_total{result="NoServer"}', values: 0+4x15 }
      - { series: 'stadion_allocator_rejections_total{reason="UnknownToken"}', values: 0+900x15 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionAllocationsFailing", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count(ALERTS{alertname="StadionCredentialsRejected", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: calls find no server
    input_series:
      - { series: 'stadion_allocation_calls_total{result="Served"}', values: 0+100x15 }
      - { series: 'stadion_allocation_calls_total{result="Retried"}', values: 0+0x15 }
      - { series: 'stadion_allocation_calls_total{result="NoServer"}', values: 0+6x15 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionAllocationsFailing", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: "{}", value: 1 }]
      - expr: count(ALERTS{alertname="StadionCredentialsRejected", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
  - name: a matchmaker's token has expired
    input_series:
      - { series: 'stadion_allocation_calls_total{result="Served"}', values: 0+0x15 }
      - { series: 'stadion_allocation_calls_total{result="Retried"}', values: 0+0x15 }
      - { series: 'stadion_allocation_calls_total{result="Rejected"}', values: 0+30x15 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionAllocationsFailing", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: "{}", value: 1 }]
      - expr: count(ALERTS{alertname="StadionCredentialsRejected", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: only unknown callers arrive
    input_series:
      - { series: 'stadion_allocation_calls_total{result="Served"}', values: 0+0x15 }
      - { series: 'stadion_allocation_calls_total{result="Retried"}', values: 0+0x15 }
      - { series: 'stadion_allocator_rejections_total{reason="UnknownToken"}', values: 0+900x15 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionAllocationsFailing", alertstate="firing"})
        eval_time: 12m
        exp_samples: []
      - expr: count(ALERTS{alertname="StadionCredentialsRejected", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: a token expires
    input_series:
      - { series: 'stadion_credential_expiry_timestamp_seconds{kind="Token", name="lobby"}', values: 864000+0x5 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionCredentialsExpiring", alertstate="firing"})
        eval_time: 2m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: the allocators are gone, and the processor was disabled
    input_series:
      - { series: 'up{stadion_dev_expects_allocator="true", stadion_dev_expects_processor="true"}', values: 1 1 stale }
      - {
          series: 'up{stadion_dev_expects_allocator="true", stadion_dev_expects_processor="false"}',
          values: _ _ 1+0x10,
        }
      - { series: 'up{agones_dev_role="processor"}', values: 1 1 stale }
      - { series: 'up{multicluster_agones_dev_role="allocator", instance="a"}', values: 1 1 stale }
      - { series: 'up{multicluster_agones_dev_role="allocator", instance="b"}', values: 1 1 0+0x10 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionAllocatorDown", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: "{}", value: 1 }]
      - expr: count(ALERTS{alertname="StadionProcessorDown", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
  - name: one allocator is left, and no processor
    input_series:
      - { series: 'up{stadion_dev_expects_allocator="true", stadion_dev_expects_processor="true"}', values: 1+0x12 }
      - { series: 'up{multicluster_agones_dev_role="allocator", instance="a"}', values: 1 1 stale }
      - { series: 'up{multicluster_agones_dev_role="allocator", instance="b"}', values: 1+0x12 }
      - { series: 'up{agones_dev_role="processor"}', values: 1 1 stale }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionAllocatorDown", alertstate="firing"})
        eval_time: 10m
        exp_samples: []
      - expr: count(ALERTS{alertname="StadionProcessorDown", alertstate="firing"})
        eval_time: 10m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: a drain waits for a long match
    input_series:
      - { series: 'stadion_nodes_out_of_service{state="leaving"}', values: 1+0x90 }
      - { series: 'stadion_draining_gameservers{type="in_use"}', values: 1+0x90 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionDrainForgotten", alertstate="firing"})
        eval_time: 80m
        exp_samples: []
  - name: a drain has finished, and was not undone
    input_series:
      - { series: 'stadion_nodes_out_of_service{state="leaving"}', values: 1+0x90 }
      - { series: 'stadion_draining_gameservers{type="in_use"}', values: 1+0x9 0+0x80 }
    interval: 1m
    promql_expr_test:
      - expr: count(ALERTS{alertname="StadionDrainForgotten", alertstate="firing"})
        eval_time: 80m
        exp_samples: [{ labels: "{}", value: 1 }]
  - name: a fleet without Ready servers is exhausted, unless its policy counts slots and enough are free
    input_series:
      - { series: 'agones_fleets_replicas_count{name="roomy", type="ready"}', values: 0+0x15 }
      - { series: 'agones_fleets_replicas_count{name="roomy", type="desired"}', values: 2+0x15 }
      - { series: 'agones_fleets_replicas_count{name="full", type="ready"}', values: 0+0x15 }
      - { series: 'agones_fleets_replicas_count{name="full", type="desired"}', values: 2+0x15 }
      - { series: 'agones_fleets_replicas_count{name="duels", type="ready"}', values: 0+0x15 }
      - { series: 'agones_fleets_replicas_count{name="duels", type="desired"}', values: 2+0x15 }
      - { series: 'stadion_fleet_joinable_slots{name="roomy"}', values: 280+0x15 }
      - { series: 'stadion_fleet_joinable_slots{name="full"}', values: 1+0x15 }
      - { series: 'stadion_fleet_buffer_slots{name="roomy"}', values: 50+0x15 }
      - { series: 'stadion_fleet_buffer_slots{name="full"}', values: 50+0x15 }
      - { series: 'agones_fleet_lists{name="duels", type="allocated_count"}', values: 4+0x15 }
      - { series: 'agones_fleet_lists{name="duels", type="allocated_capacity"}', values: 20+0x15 }
    interval: 1m
    promql_expr_test:
      - expr: count by (name) (ALERTS{alertname="StadionFleetExhausted", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: '{name="full"}', value: 1 }, { labels: '{name="duels"}', value: 1 }]
  - name: an autoscaler at either maximum alerts once, and one at its minimum does not
    input_series:
      - { series: 'stadion_autoscaler_at_maximum{name="slots"}', values: 1+0x15 }
      - { series: 'stadion_autoscaler_at_maximum{name="quiet"}', values: 0+0x15 }
      - { series: 'agones_fleet_autoscalers_limited{name="quiet"}', values: 1+0x15 }
      - { series: 'stadion_autoscaler_at_maximum{name="servers"}', values: 0+0x6 1+0x8 }
      - { series: 'agones_fleet_autoscalers_desired_replicas_count{name="servers"}', values: 9+0x15 }
      - { series: 'agones_fleet_autoscalers_buffer_limits{name="servers", type="max"}', values: 9+0x15 }
    interval: 1m
    promql_expr_test:
      - expr: count by (name) (ALERTS{alertname="StadionAutoscalerAtMaximum", alertstate="firing"})
        eval_time: 12m
        exp_samples: [{ labels: '{name="slots"}', value: 1 }, { labels: '{name="servers"}', value: 1 }]
  - name: one host runs a world, and later refuses a player
    input_series:
      - { series: 'up{job="stadion", instance="host"}', values: 1+0x40 }
      - { series: 'stadion_local_cluster{job="stadion", instance="host"}', values: 1+0x40 }
      - { series: "agones_nodes_count", values: 1+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="ready"}', values: 0+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="allocated"}', values: 1+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="desired"}', values: 1+0x40 }
      - { series: 'stadion_allocation_calls_total{result="Served"}', values: 1+0x40 }
      - { series: 'stadion_allocation_calls_total{result="Retried"}', values: 0+0x40 }
      - { series: 'stadion_allocation_calls_total{result="NoServer"}', values: 0+0x9 1+0x30 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 9m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 17m
        exp_samples:
          - { labels: '{alertname="StadionAllocationsFailing"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples: []
  - name: on one host, a fleet's server does not start
    input_series:
      - { series: 'up{job="stadion", instance="host"}', values: 1+0x40 }
      - { series: 'stadion_local_cluster{job="stadion", instance="host"}', values: 1+0x40 }
      - { series: "agones_nodes_count", values: 1+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="ready"}', values: 0+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="allocated"}', values: 0+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="desired"}', values: 1+0x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="StadionFleetExhausted"}', value: 1 }
  - name: on one host, a match fails
    input_series:
      - { series: 'up{job="stadion", instance="host"}', values: 1+0x40 }
      - { series: 'stadion_local_cluster{job="stadion", instance="host"}', values: 1+0x40 }
      - { series: "agones_nodes_count", values: 1+0x40 }
      - { series: 'stadion_last_failed_match_timestamp_seconds{fleet_name="world"}', values: _ _ _ _ _ 290+0x30 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 4m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="StadionMatchFailed"}', value: 1 }
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 16m
        exp_samples: []
  - name: one host is stopped
    input_series:
      - { series: 'up{job="stadion", instance="host"}', values: 1 1 0+0x38 }
      - { series: 'stadion_local_cluster{job="stadion", instance="host"}', values: 1 1 stale }
      - { series: "agones_nodes_count", values: 1 1 stale }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 30m
        exp_samples:
          - { labels: '{alertname="StadionNoActiveController"}', value: 1 }
  - name: on Kubernetes, one crash and one refusal raise nothing
    input_series:
      - { series: 'up{agones_dev_role="extensions"}', values: 1+0x40 }
      - { series: "agones_nodes_count", values: 1+0x40 }
      - { series: 'stadion_last_failed_match_timestamp_seconds{fleet_name="world"}', values: _ _ _ _ _ 290+0x30 }
      - { series: 'stadion_allocation_calls_total{result="Served"}', values: 1+0x40 }
      - { series: 'stadion_allocation_calls_total{result="Retried"}', values: 0+0x40 }
      - { series: 'stadion_allocation_calls_total{result="NoServer"}', values: 0+0x9 1+0x30 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 6m
        exp_samples: []
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 17m
        exp_samples: []
  - name: on Kubernetes, the extensions are missing, and one of two full fleets refuses players
    input_series:
      - { series: 'up{agones_dev_role="controller"}', values: 1+0x40 }
      - { series: "agones_nodes_count", values: 1+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="ready"}', values: 0+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="allocated"}', values: 1+0x40 }
      - { series: 'agones_fleets_replicas_count{name="world", type="desired"}', values: 1+0x40 }
      - { series: 'stadion_fleet_refused_calls{name="world"}', values: 0+0x40 }
      - { series: 'agones_fleets_replicas_count{name="arena", type="ready"}', values: 0+0x40 }
      - { series: 'agones_fleets_replicas_count{name="arena", type="allocated"}', values: 9+0x40 }
      - { series: 'agones_fleets_replicas_count{name="arena", type="desired"}', values: 9+0x40 }
      - { series: 'stadion_fleet_refused_calls{name="arena"}', values: 3+0x40 }
    interval: 1m
    promql_expr_test:
      - expr: count by (alertname, name) (ALERTS{alertstate="firing"})
        eval_time: 5m
        exp_samples:
          - { labels: '{alertname="StadionExtensionsDown"}', value: 1 }
          - { labels: '{alertname="StadionFleetExhausted", name="arena"}', value: 1 }
