# promtool test rules ops/alerts_test.yml
rule_files: [alerts.yml]
evaluation_interval: 15s

tests:
  # Each cause uses its own node or shard and raises one alert.
  - name: short-term alerts fire
    interval: 5s
    input_series:
      - {series: 'engage_ready{job="engage",instance="stopped:7400"}', values: "1x220 0x20"}
      - {series: 'engage_ready{job="engage",instance="a:7400"}', values: "1x240"}
      # This node has exited and exports no metrics.
      - {series: 'engage_ready{job="engage",instance="ended:7400"}', values: "1x220 stale"}
      - {series: 'up{job="engage",instance="ended:7400"}', values: "1x220 0x20"}
      # Shard 1 has no leader. All nodes of shard 2 are down.
      - {series: 'engage_shard_owner{job="engage",instance="a:7400",shard="1"}', values: "1x220 0x20"}
      - {series: 'engage_shard_owner{job="engage",instance="b:7400",shard="1"}', values: "0x240"}
      - {series: 'engage_shard_owner{job="engage",instance="c:7400",shard="2"}', values: "1x190 stale"}
      - {series: 'engage_shard_term{job="engage",instance="a:7400",shard="3"}', values: "1x190 2+1x50"}
      - {series: 'engage_shard_quorum_age_ms{job="engage",instance="alone:7400",shard="4"}', values: "100x230 3500+500x10"}
      - {series: 'engage_shard_lag_entries{job="engage",instance="a:7400",shard="5",node="slow",node_id="3"}', values: "0x40 0+50x200"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="slow:7400",le="0.05"}', values: "0+90x240"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="slow:7400",le="0.1"}', values: "0+100x240"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="slow:7400",le="+Inf"}', values: "0+100x240"}
      - {series: 'engage_link_up{job="engage",instance="a:7400",node="cut"}', values: "1x220 0x20"}
      - {series: 'engage_link_refused_total{job="engage",instance="a:7400",reason="wrong_secret"}', values: "0+1x240"}
      - {series: 'engage_leases_run_out_total{job="engage",instance="lost:7400"}', values: "0x220 7x20"}
      - {series: 'engage_limited_total{job="engage",instance="a:7400",limit="publishes"}', values: "0+10x240"}
      - {series: 'engage_connections{job="engage",instance="full:7400",kind="websocket"}', values: "60000x240"}
      - {series: 'engage_connections{job="engage",instance="full:7400",kind="stream"}', values: "35000x240"}
      - {series: 'engage_ledger_bytes{job="engage",instance="a:7400",shard="6"}', values: "500000000x240"}
      - {series: 'engage_outcome_reader_held_percent{job="engage",instance="a:7400",reader="warehouse"}', values: "85x240"}
      - {series: 'engage_clock_offset_seconds{job="engage",instance="behind:7400"}', values: "-1.5x240"}
      - {series: 'up{job="engage",instance="big:7400"}', values: "1x240"}
      - {series: 'process_resident_memory_bytes{job="engage",instance="big:7400"}', values: "7000000000x240"}
      - {series: 'engage_memory_max_bytes{job="engage",instance="big:7400"}', values: "8000000000x240"}
      - {series: 'engage_connections_max{job="engage",instance="full:7400"}', values: "100000x240"}
      - {series: 'engage_ledger_max_bytes{job="engage",instance="a:7400"}', values: "536870912x240"}
      - {series: 'engage_disk_free_bytes{job="engage",instance="full:7400"}', values: "10x240"}
      - {series: 'engage_disk_size_bytes{job="engage",instance="full:7400"}', values: "100x240"}
      # Test time starts at 0.
      - {series: 'engage_certificate_expiry_timestamp_seconds{job="engage",instance="a:7400",kind="http"}', values: "700000x240"}
      - {series: 'engage_certificate_expiry_timestamp_seconds{job="engage",instance="a:7400",kind="cluster"}', values: "2000000x240"}
    promql_expr_test:
      - expr: count by (alertname, instance, shard, node, reason, limit, reader, kind) (ALERTS{alertstate="firing"})
        eval_time: 1200s
        exp_samples:
          - {value: 1, labels: '{alertname="EngageNodeNotReady", instance="stopped:7400"}'}
          - {value: 1, labels: '{alertname="EngageNodeNotReady", instance="ended:7400"}'}
          - {value: 1, labels: '{alertname="EngageShardWithoutOwner", shard="1"}'}
          - {value: 1, labels: '{alertname="EngageShardWithoutOwner", shard="2"}'}
          - {value: 1, labels: '{alertname="EngageElectionsAgainAndAgain", shard="3"}'}
          - {value: 1, labels: '{alertname="EngageOwnerWithoutMajority", instance="alone:7400", shard="4"}'}
          - {value: 1, labels: '{alertname="EngageReplicaFallsBehind", instance="a:7400", shard="5", node="slow"}'}
          - {value: 1, labels: '{alertname="EngageDiskSlow", instance="slow:7400"}'}
          - {value: 1, labels: '{alertname="EngageLinkDown", instance="a:7400", node="cut"}'}
          - {value: 1, labels: '{alertname="EngagePeersRefused", instance="a:7400", reason="wrong_secret"}'}
          - {value: 1, labels: '{alertname="EngageLeasesRunOut", instance="lost:7400"}'}
          - {value: 1, labels: '{alertname="EngageLimitMet", limit="publishes"}'}
          - {value: 1, labels: '{alertname="EngageConnectionsNearLimit", instance="full:7400"}'}
          - {value: 1, labels: '{alertname="EngageLedgerNearLimit", instance="a:7400", shard="6"}'}
          - {value: 1, labels: '{alertname="EngageOutcomeReaderBehind", reader="warehouse"}'}
          - {value: 1, labels: '{alertname="EngageClockOff", instance="behind:7400"}'}
          - {value: 1, labels: '{alertname="EngageMemoryNearAll", instance="big:7400"}'}
          - {value: 1, labels: '{alertname="EngageDiskNearlyFull", instance="full:7400"}'}
          - {value: 1, labels: '{alertname="EngageCertificateEnds", instance="a:7400", kind="http"}'}
    alert_rule_test:
      - alertname: EngageLinkDown
        eval_time: 1200s
        exp_alerts:
          - exp_labels: {severity: warning, job: engage, instance: "a:7400", node: cut}
            exp_annotations:
              summary: a:7400 has no link to cut
              description: "Check the network and that the node is running. If it is permanently gone, run: engage remove cut"

  # The other alerts have their own tests at this interval. A gap stands for a late scrape, or a move of shard 0.
  - name: alerts fire at a scrape interval of one minute
    interval: 1m
    input_series:
      - {series: 'engage_shard_owner{job="engage",instance="a:7400",shard="0"}', values: "0x70"}
      - {series: 'engage_shard_term{job="engage",instance="a:7400",shard="0"}', values: "1+2x70"}
      - {series: 'engage_shard_quorum_age_ms{job="engage",instance="a:7400",shard="1"}', values: "0+60000x70"}
      - {series: 'engage_shard_lag_entries{job="engage",instance="a:7400",shard="1",node="b"}', values: "0+500x70"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="a:7400",le="0.05"}', values: "0+90x70"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="a:7400",le="0.1"}', values: "0+100x70"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="a:7400",le="+Inf"}', values: "0+100x70"}
      - {series: 'engage_link_refused_total{job="engage",instance="a:7400",reason="wrong_secret"}', values: "0+1x70"}
      - {series: 'engage_leases_run_out_total{job="engage",instance="a:7400"}', values: "0x67 1x2"}
      - {series: 'engage_limited_total{job="engage",instance="a:7400",limit="publishes"}', values: "0+1x70"}
      - {series: 'engage_clock_offset_seconds{job="engage",instance="a:7400"}', values: "2x70"}
      - {series: 'engage_certificate_expiry_timestamp_seconds{job="engage",instance="a:7400",kind="http"}', values: "700000x70"}
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="crm",state="failing"}', values: "1x66 _ 1x2"}
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="mail",state="ended"}', values: "1x66 _ 1x2"}
      - {series: 'engage_responses_bytes{job="engage",instance="a:7400"}', values: "90x66 _ 90x2"}
      - {series: 'engage_responses_max_bytes{job="engage",instance="a:7400"}', values: "100x70"}
      - {series: 'engage_responses_bytes{job="full",instance="a:7400"}', values: "100x70"}
      - {series: 'engage_responses_max_bytes{job="full",instance="a:7400"}', values: "100x70"}
    promql_expr_test:
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 70m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageShardWithoutOwner"}'}
          - {value: 1, labels: '{alertname="EngageElectionsAgainAndAgain"}'}
          - {value: 1, labels: '{alertname="EngageOwnerWithoutMajority"}'}
          - {value: 1, labels: '{alertname="EngageReplicaFallsBehind"}'}
          - {value: 1, labels: '{alertname="EngageDiskSlow"}'}
          - {value: 1, labels: '{alertname="EngagePeersRefused"}'}
          - {value: 1, labels: '{alertname="EngageLeasesRunOut"}'}
          - {value: 1, labels: '{alertname="EngageLimitMet"}'}
          - {value: 1, labels: '{alertname="EngageClockOff"}'}
          - {value: 1, labels: '{alertname="EngageCertificateEnds"}'}
          - {value: 1, labels: '{alertname="EngageWebhookFails"}'}
          - {value: 1, labels: '{alertname="EngageWebhookStopped"}'}
          - {value: 1, labels: '{alertname="EngageResponseStoreNearlyFull"}'}
          - {value: 1, labels: '{alertname="EngageResponseStoreFull"}'}

  - name: a replica that catches up with the term raises no alert
    interval: 1m
    input_series:
      - {series: 'engage_shard_term{job="engage",instance="a:7400",shard="0"}', values: "500x6 501 502x12"}
      - {series: 'engage_shard_term{job="engage",instance="joins:7400",shard="0"}', values: "_x5 0 500 501 502x12"}
      - {series: 'engage_shard_term{job="engage",instance="alone:7400",shard="1"}', values: "0 501x19"}
    promql_expr_test:
      - {expr: 'last_over_time(ALERTS[1h])', eval_time: 20m, exp_samples: []}

  - name: long-term alerts fire
    interval: 1m
    input_series:
      # The process has restarted since the redelivery.
      - {series: 'engage_redelivery_after_ack_total{job="engage",instance="redelivers:7400"}', values: "0x2 1x2 0x130"}
      - {series: 'engage_ready{job="engage",instance="redelivers:7400"}', values: "1x140"}
      - {series: 'engage_ready{job="engage",instance="new:7400"}', values: "0x140"}
      # This node is waiting for its peers and cannot be scraped.
      - {series: 'up{job="engage",instance="waits:7400"}', values: "0x140"}
      # This node's peers arrived after 20 minutes, and it is now copying its replicas.
      - {series: 'up{job="engage",instance="copies:7400"}', values: "_x95 0x19 1x25"}
      - {series: 'engage_ready{job="engage",instance="copies:7400"}', values: "_x115 0x25"}
      # This node was ready a moment ago.
      - {series: 'up{job="engage",instance="restarts:7400"}', values: "1x129 0x10"}
      - {series: 'engage_ready{job="engage",instance="restarts:7400"}', values: "1x129 stale"}
    promql_expr_test:
      - expr: count by (alertname, instance) (ALERTS{alertstate="firing"})
        eval_time: 130m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageRedeliveryAfterAck"}'}
          - {value: 1, labels: '{alertname="EngageNodeNeverReady", instance="new:7400"}'}
          - {value: 1, labels: '{alertname="EngageNodeNeverReady", instance="waits:7400"}'}
          - {value: 1, labels: '{alertname="EngageNodeNeverReady", instance="copies:7400"}'}

  # crm fails from minute 10 to minute 150, and shard 0 moves from a to b after 100 minutes. Each of the two failed
  # requests to mail succeeds on its retry.
  - name: only a webhook that fails for an hour raises an alert, until it recovers
    interval: 15s
    input_series:
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="crm",state="failing"}', values: "0x39 1x359 0x240"}
      - {series: 'engage_webhook_state{job="engage",instance="b:7400",webhook="crm",state="failing"}', values: "_x401 1x198 0x40"}
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="mail",state="failing"}', values: "0x39 1 0x318 1 0x280"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 69m, exp_samples: []}
      - expr: count by (alertname, webhook) (last_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 71m
        exp_samples: [{value: 1, labels: '{alertname="EngageWebhookFails", webhook="crm"}'}]
      - expr: count by (alertname, webhook) (ALERTS{alertstate="firing"})
        eval_time: 130m
        exp_samples: [{value: 1, labels: '{alertname="EngageWebhookFails", webhook="crm"}'}]
      - {expr: ALERTS, eval_time: 152m, exp_samples: []}

  - name: damage raises an alert for an hour, even if it is found before the first scrape
    interval: 1m
    input_series:
      - {series: 'engage_storage_damage_total{job="engage",instance="runs:7400"}', values: "0x9 1x70"}
      - {series: 'engage_storage_damage_total{job="engage",instance="starts:7400"}', values: "_x10 1x70"}
      - {series: 'engage_storage_damage_total{job="engage",instance="intact:7400"}', values: "0x80"}
    promql_expr_test:
      - expr: count by (alertname, instance, severity) (ALERTS{alertstate="firing"})
        eval_time: 65m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageStorageDamage", instance="runs:7400", severity="warning"}'}
          - {value: 1, labels: '{alertname="EngageStorageDamage", instance="starts:7400", severity="warning"}'}
      - {expr: ALERTS, eval_time: 72m, exp_samples: []}

  - name: alerts fire at their documented thresholds and not below
    interval: 1m
    input_series:
      - {series: 'engage_outcome_reader_held_percent{job="engage",instance="a:7400",reader="r"}', values: "79x9 80x10"}
      - {series: 'engage_ledger_bytes{job="engage",instance="a:7400",shard="0"}', values: "79x9 80x10"}
      - {series: 'engage_ledger_max_bytes{job="engage",instance="a:7400"}', values: "100x20"}
      - {series: 'engage_connections{job="engage",instance="a:7400",kind="websocket"}', values: "89x9 90x10"}
      - {series: 'engage_connections_max{job="engage",instance="a:7400"}', values: "100x20"}
      - {series: 'process_resident_memory_bytes{job="engage",instance="a:7400"}', values: "80x9 81x10"}
      - {series: 'engage_memory_max_bytes{job="engage",instance="a:7400"}', values: "100x20"}
      - {series: 'engage_disk_free_bytes{job="engage",instance="a:7400"}', values: "15x9 14x10"}
      - {series: 'engage_disk_size_bytes{job="engage",instance="a:7400"}', values: "100x20"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 9m, exp_samples: []}
      - {expr: 'count(ALERTS{alertstate="firing"})', eval_time: 16m, exp_samples: [{value: 5, labels: "{}"}]}

  - name: brief errors raise no alert about a lasting problem
    interval: 15s
    input_series:
      - {series: 'engage_limited_total{job="engage",instance="a:7400",limit="publishes"}', values: "0x19 50x31 100x70"}
      - {series: 'engage_link_refused_total{job="engage",instance="a:7400",reason="broken"}', values: "0x19 1x31 2x70"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="a:7400",le="0.05"}', values: "0x120"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="a:7400",le="1"}', values: "0x19 1x31 2x70"}
      - {series: 'engage_log_sync_seconds_bucket{job="engage",instance="a:7400",le="+Inf"}', values: "0x19 1x31 2x70"}
      - {series: 'engage_health{job="engage",instance="a:7400"}', values: "0x19 2x1 0x29 2x1 0x70"}
      - {series: 'engage_clock_offset_seconds{job="engage",instance="a:7400"}', values: "0x19 5x1 0x29 5x1 0x70"}
    promql_expr_test:
      - {expr: 'last_over_time(ALERTS{alertstate="firing"}[1h])', eval_time: 30m, exp_samples: []}

  # Shard 0 moves from a to b after 10 minutes, and both webhooks resume after 20.
  - name: an ended or throttled webhook raises an alert that survives a failover
    interval: 15s
    input_series:
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="crm",state="ended"}', values: "1x39 0x60"}
      - {series: 'engage_webhook_state{job="engage",instance="b:7400",webhook="crm",state="ended"}', values: "0x41 1x38 0x20"}
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="mail",state="throttled"}', values: "1x39 0x60"}
      - {series: 'engage_webhook_state{job="engage",instance="b:7400",webhook="mail",state="throttled"}', values: "0x41 1x38 0x20"}
      - {series: 'engage_webhook_state{job="engage",instance="a:7400",webhook="chat",state="failing"}', values: "1x100"}
    promql_expr_test:
      - expr: count by (alertname, webhook) (ALERTS{alertstate="firing"})
        eval_time: 12m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageWebhookStopped", webhook="crm"}'}
          - {value: 1, labels: '{alertname="EngageWebhookStopped", webhook="mail"}'}
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 23m, exp_samples: []}

  # The store is at 79%, 80%, 100% and 50% for 20 minutes each. Shard 0 moves from a to b after 30 minutes, and one
  # scrape sees no owner.
  - name: the response store raises a warning at 80% and a critical alert when full
    interval: 15s
    input_series:
      - {series: 'engage_responses_bytes{job="engage",instance="a:7400"}', values: "790x79 800x39 0x200"}
      - {series: 'engage_responses_bytes{job="engage",instance="b:7400"}', values: "0x120 800x38 1000x79 500x80"}
      - {series: 'engage_responses_max_bytes{job="engage",instance="a:7400"}', values: "1000x320"}
      - {series: 'engage_responses_max_bytes{job="engage",instance="b:7400"}', values: "1000x320"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 19m, exp_samples: []}
      - expr: count by (alertname, alertstate, severity) (ALERTS)
        eval_time: 31m
        exp_samples: [{value: 1, labels: '{alertname="EngageResponseStoreNearlyFull", alertstate="firing", severity="warning"}'}]
      - expr: count by (alertname, alertstate, severity) (ALERTS)
        eval_time: 41m
        exp_samples: [{value: 1, labels: '{alertname="EngageResponseStoreFull", alertstate="firing", severity="critical"}'}]
      - {expr: ALERTS, eval_time: 62m, exp_samples: []}

  # Shard 0 moves from a to b after 20 minutes, and one scrape sees no owner.
  - name: a retention lag of more than a day raises a warning
    interval: 1m
    input_series:
      - {series: 'engage_retention_lag_seconds{job="engage",instance="a:7400"}', values: "86400x9 90000x9 0x20"}
      - {series: 'engage_retention_lag_seconds{job="engage",instance="b:7400"}', values: "0x20 90000x9 20x9"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 9m, exp_samples: []}
      - expr: count by (alertname, alertstate, severity) (ALERTS)
        eval_time: 22m
        exp_samples: [{value: 1, labels: '{alertname="EngageRetentionBehind", alertstate="firing", severity="warning"}'}]
      - {expr: ALERTS, eval_time: 35m, exp_samples: []}

  - name: empty or stale keys and ledger time that stays ahead raise alerts
    interval: 1m
    input_series:
      - {series: 'engage_jwks_keys{job="engage",instance="empty:7400"}', values: "0x30"}
      - {series: 'engage_jwks_stale{job="engage",instance="empty:7400"}', values: "1x30"}
      - {series: 'engage_jwks_keys{job="locked",instance="a:7400"}', values: "0x30"}
      - {series: 'engage_jwks_keys{job="locked",instance="b:7400"}', values: "0x30"}
      - {series: 'engage_jwks_stale{job="locked",instance="a:7400"}', values: "1x30"}
      - {series: 'engage_refused_credentials_total{job="locked",instance="a:7400",kind="token"}', values: "0+100x30"}
      - {series: 'engage_connections_opened_total{job="locked",instance="a:7400",kind="websocket"}', values: "0x30"}
      - {series: 'engage_jwks_keys{job="engage",instance="stale:7400"}', values: "2x30"}
      - {series: 'engage_jwks_stale{job="engage",instance="stale:7400"}', values: "0x5 1x25"}
      - {series: 'engage_jwks_keys{job="engage",instance="recovers:7400"}', values: "2x30"}
      - {series: 'engage_jwks_stale{job="engage",instance="recovers:7400"}', values: "0x5 1x5 0x20"}
      - {series: 'engage_ledger_time_ahead_ms{job="engage",instance="a:7400",shard="0"}', values: "28800000-6000x30"}
    promql_expr_test:
      - expr: count by (alertname, instance) (last_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageJwksEmpty"}'}
          - {value: 1, labels: '{alertname="EngageJwksStale", instance="empty:7400"}'}
          - {value: 1, labels: '{alertname="EngageJwksStale", instance="stale:7400"}'}
          - {value: 1, labels: '{alertname="EngageLedgerTimeAhead"}'}

  - name: evicted outcomes raise an alert for an hour
    interval: 1m
    input_series:
      - {series: 'engage_outcomes_evicted_total{job="engage",instance="a:7400"}', values: "0x9 500x70"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 9m, exp_samples: []}
      - expr: count by (alertname) (ALERTS{alertstate="firing"})
        eval_time: 11m
        exp_samples: [{value: 1, labels: '{alertname="EngageOutcomesEvicted"}'}]
      - {expr: ALERTS, eval_time: 75m, exp_samples: []}

  - name: only an erasure that stays overdue raises an alert
    interval: 1m
    input_series:
      - {series: 'engage_erasure_pending_seconds{job="engage",instance="stuck:7400"}', values: "0+60x30"}
      - {series: 'engage_erasure_pending_seconds{job="engage",instance="punctual:7400"}', values: "0+60x10 0+60x10 0x10"}
      # This node returns after a day and catches up in three minutes.
      - {series: 'engage_erasure_pending_seconds{job="engage",instance="returns:7400"}', values: "_x10 86400+60x2 0x20"}
      - {series: 'engage_erase_within_seconds{job="engage",instance="stuck:7400"}', values: "600x30"}
      - {series: 'engage_erase_within_seconds{job="engage",instance="punctual:7400"}', values: "600x30"}
      - {series: 'engage_erase_within_seconds{job="engage",instance="returns:7400"}', values: "_x10 600x20"}
    promql_expr_test:
      - expr: count by (alertname, instance) (last_over_time(ALERTS{alertstate="firing"}[1h]))
        eval_time: 30m
        exp_samples: [{value: 1, labels: '{alertname="EngageErasureOverdue", instance="stuck:7400"}'}]

  - name: a folder that blocks an erasure raises one warning, which names it
    interval: 1m
    input_series:
      - {series: 'engage_erasure_blocked{job="engage",instance="a:7400",folder="/data/old"}', values: "1x29 0x10"}
      - {series: 'engage_erasure_pending_seconds{job="engage",instance="a:7400"}', values: "0+60x29 0x10"}
      - {series: 'engage_erase_within_seconds{job="engage",instance="a:7400"}', values: "600x40"}
    promql_expr_test:
      - {expr: 'count(ALERTS)', eval_time: 29m, exp_samples: [{value: 1, labels: "{}"}]}
      - {expr: ALERTS, eval_time: 31m, exp_samples: []}
    alert_rule_test:
      - alertname: EngageSetAsideHoldsErasedData
        eval_time: 29m
        exp_alerts:
          - exp_labels: {severity: warning, job: engage, instance: "a:7400", folder: /data/old}
            exp_annotations:
              summary: The folder /data/old on a:7400 has data from before an erasure
              description: "A restore set this data aside, and the erasure stays pending until you delete /data/old. Engage never deletes it, because it can be the only copy of recent answers."

  # Both nodes have the same usage, but different limits.
  - name: capacity alerts use each node's own limits
    interval: 1m
    input_series:
      - {series: 'engage_ledger_bytes{job="engage",instance="small:7400",shard="0"}', values: "85x10"}
      - {series: 'engage_ledger_bytes{job="engage",instance="small:7400",shard="1"}', values: "70x10"}
      - {series: 'engage_ledger_max_bytes{job="engage",instance="small:7400"}', values: "100x10"}
      - {series: 'engage_connections{job="engage",instance="small:7400",kind="websocket"}', values: "95x10"}
      - {series: 'engage_connections_max{job="engage",instance="small:7400"}', values: "100x10"}
      - {series: 'process_resident_memory_bytes{job="engage",instance="small:7400"}', values: "85x10"}
      - {series: 'engage_memory_max_bytes{job="engage",instance="small:7400"}', values: "100x10"}
      - {series: 'engage_ledger_bytes{job="engage",instance="large:7400",shard="2"}', values: "85x10"}
      - {series: 'engage_ledger_bytes{job="engage",instance="large:7400",shard="3"}', values: "70x10"}
      - {series: 'engage_ledger_max_bytes{job="engage",instance="large:7400"}', values: "1000x10"}
      - {series: 'engage_connections{job="engage",instance="large:7400",kind="websocket"}', values: "95x10"}
      - {series: 'engage_connections_max{job="engage",instance="large:7400"}', values: "1000x10"}
      - {series: 'process_resident_memory_bytes{job="engage",instance="large:7400"}', values: "85x10"}
      - {series: 'engage_memory_max_bytes{job="engage",instance="large:7400"}', values: "1000x10"}
    promql_expr_test:
      - expr: count by (alertname, instance, shard) (ALERTS{alertstate="firing"})
        eval_time: 10m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageLedgerNearLimit", instance="small:7400", shard="0"}'}
          - {value: 1, labels: '{alertname="EngageConnectionsNearLimit", instance="small:7400"}'}
          - {value: 1, labels: '{alertname="EngageMemoryNearAll", instance="small:7400"}'}

  # Zone b is at risk only while replicas move.
  - name: a zone that stays at risk raises one alert
    interval: 1m
    input_series:
      - {series: 'engage_zone_groups_at_risk{job="engage",instance="a:7400",zone="a"}', values: "3x30"}
      - {series: 'engage_zone_groups_at_risk{job="engage",instance="a:7400",zone="b"}', values: "5x10 0x20"}
      - {series: 'engage_zone_groups_at_risk{job="engage",instance="b:7400",zone="a"}', values: "3x30"}
      - {series: 'engage_zone_groups_at_risk{job="engage",instance="b:7400",zone="b"}', values: "5x10 0x20"}
    promql_expr_test:
      - expr: count by (alertname, zone) (last_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 30m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageZoneLossBreaksQuorum", zone="a"}'}

  # Each job is a cluster that takes a backup every hour.
  - name: overdue and failing backups raise alerts
    interval: 1m
    input_series:
      # One attempt fails, and its retry succeeds. Node b has outdated information.
      - {series: 'engage_backup_age_seconds{job="recovers",instance="a:7400"}', values: "0+60x64 0+60x59 0+60x59"}
      - {series: 'engage_backup_age_seconds{job="recovers",instance="b:7400"}', values: "0+60x180"}
      - {series: 'engage_backup_interval_seconds{job="recovers",instance="a:7400"}', values: "3600x180"}
      - {series: 'engage_backup_failures_total{job="recovers",instance="a:7400"}', values: "0x60 1x120"}
      # Every attempt fails. Only one node reports, and b takes over from a after a gap.
      - {series: 'engage_backup_age_seconds{job="broken",instance="a:7400"}', values: "0+60x149 stale"}
      - {series: 'engage_backup_age_seconds{job="broken",instance="b:7400"}', values: "_x152 9120+60x30"}
      - {series: 'engage_backup_interval_seconds{job="broken",instance="a:7400"}', values: "3600x149 stale"}
      - {series: 'engage_backup_interval_seconds{job="broken",instance="b:7400"}', values: "_x152 3600x30"}
      - {series: 'engage_backup_failures_total{job="broken",instance="a:7400"}', values: "0x60 1+1x120"}
    promql_expr_test:
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageBackupFails", job="recovers"}'}
          - {value: 1, labels: '{alertname="EngageBackupFails", job="broken"}'}
      - expr: count by (alertname, job) (ALERTS{alertstate="firing"})
        eval_time: 153m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageBackupFails", job="broken"}'}
          - {value: 1, labels: '{alertname="EngageBackupOverdue", job="broken"}'}
      - expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 180m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageBackupFails", job="recovers"}'}
          - {value: 1, labels: '{alertname="EngageBackupFails", job="broken"}'}
          - {value: 1, labels: '{alertname="EngageBackupOverdue", job="broken"}'}

  # n3 dies after 5 minutes, and its replica is rebuilt on n4 after 15. The edge node exports no shard metrics.
  - name: a replaced node raises only its own alerts, and an edge node raises none
    interval: 1m
    input_series:
      - {series: 'engage_ready{job="engage",instance="n3:7400"}', values: "1x4 stale"}
      - {series: 'up{job="engage",instance="n3:7400"}', values: "1x4 0x55"}
      - {series: 'engage_shard_owner{job="engage",instance="n3:7400",shard="0"}', values: "1x4 stale"}
      - {series: 'engage_shard_owner{job="engage",instance="n1:7400",shard="0"}', values: "0x4 1x55"}
      - {series: 'engage_shard_owner{job="engage",instance="n4:7400",shard="0"}', values: "_x15 0x45"}
      - {series: 'engage_shard_lag_entries{job="engage",instance="n1:7400",shard="0",node="n4",node_id="4"}', values: "_x15 9000-3000x3 0x41"}
      - {series: 'engage_link_up{job="engage",instance="n1:7400",node="n3"}', values: "1x4 0x55"}
      - {series: 'engage_link_up{job="engage",instance="n1:7400",node="edge"}', values: "1x60"}
      - {series: 'engage_ready{job="engage",instance="edge:7400"}', values: "1x60"}
      - {series: 'engage_ledger_max_bytes{job="engage",instance="edge:7400"}', values: "1x60"}
      - {series: 'engage_ledger_max_bytes{job="engage",instance="n1:7400"}', values: "100x60"}
      - {series: 'engage_ledger_bytes{job="engage",instance="n1:7400",shard="0"}', values: "_x5 50x55"}
    promql_expr_test:
      - expr: count by (alertname, instance, node) (last_over_time(ALERTS{alertstate="firing"}[1d]))
        eval_time: 60m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageNodeNotReady", instance="n3:7400"}'}
          - {value: 1, labels: '{alertname="EngageLinkDown", instance="n1:7400", node="n3"}'}

  - name: health alerts follow the verdict
    interval: 1m
    input_series:
      - {series: 'engage_health{job="down",instance="a:7400"}', values: "2x20"}
      # Only a node that is cut off reports this cluster as unavailable.
      - {series: 'engage_health{job="split",instance="a:7400"}', values: "2x20"}
      - {series: 'engage_health{job="split",instance="b:7400"}', values: "1x20"}
      - {series: 'engage_health_problem{job="short",instance="a:7400",code="too_few_replicas"}', values: "1x20"}
      - {series: 'engage_health_problem{job="growing",instance="a:7400",code="node_joining"}', values: "1x20"}
      - {series: 'engage_health_problem{job="stalled",instance="a:7400",code="disk_stalled"}', values: "_x19 1x1"}
      - {series: 'engage_health_problem{job="busy",instance="a:7400",code="lane_lagging"}', values: "_x17 1x3"}
      - {series: 'engage_health_problem{job="burst",instance="a:7400",code="lane_lagging"}', values: "_x19 1x1"}
      - {series: 'engage_health_problem{job="expired",instance="a:7400",code="certificate_expired"}', values: "_x17 1x3"}
      - {series: 'engage_health_problem{job="rotating",instance="a:7400",code="handshake_failing"}', values: "_x19 1x1"}
      - {series: 'engage_health_problem{job="typo",instance="a:7400",code="reload_failed"}', values: "1x20"}
    promql_expr_test:
      - expr: count by (alertname, job, code) (ALERTS{alertstate="firing"})
        eval_time: 20m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageClusterUnavailable", job="down"}'}
          - {value: 1, labels: '{alertname="EngageClusterDegraded", job="short", code="too_few_replicas"}'}
          - {value: 1, labels: '{alertname="EngageDiskStalled", job="stalled"}'}
          - {value: 1, labels: '{alertname="EngageLaneLagging", job="busy"}'}
          - {value: 1, labels: '{alertname="EngageHandshakesFail", job="expired"}'}
          - {value: 1, labels: '{alertname="EngageClusterDegraded", job="typo", code="reload_failed"}'}

  # Modelled on three real nodes, with one shard and 40 s per restart. n1 to n3 restart in turn. n4 joins and takes 20
  # minutes to copy its replicas. Then n2 is drained and removed, and tries to reconnect.
  - name: a rolling restart, a join and a removal raise no alert
    interval: 5s
    input_series:
      - {series: 'engage_ready{job="engage",instance="n1:7400"}', values: "1x5 0x7 1x600"}
      - {series: 'engage_ready{job="engage",instance="n2:7400"}', values: "1x18 0x7 1x360 stale"}
      - {series: 'engage_ready{job="engage",instance="n3:7400"}', values: "1x31 0x7 1x600"}
      - {series: 'engage_ready{job="engage",instance="n4:7400"}', values: "_x50 0x240 1x350"}
      - {series: 'up{job="engage",instance="n1:7400"}', values: "1x7 0x5 1x600"}
      # Ownership moves through n1, n2, n3, n1 and n4. During a move, one or two scrapes see no owner.
      - {series: 'engage_shard_owner{job="engage",instance="n1:7400",shard="0"}', values: "1x5 0x1 stale _x4 0x20 1x264 0x350"}
      - {series: 'engage_shard_owner{job="engage",instance="n2:7400",shard="0"}', values: "0x7 1x11 0x1 stale _x4 0x360 stale"}
      - {series: 'engage_shard_owner{job="engage",instance="n3:7400",shard="0"}', values: "0x18 1x13 0x1 stale _x4 0x600"}
      - {series: 'engage_shard_owner{job="engage",instance="n4:7400",shard="0"}', values: "_x290 0x8 1x350"}
      - {series: 'engage_shard_term{job="engage",instance="n3:7400",shard="0"}', values: "5x6 6x2 7x10 8x2 9x10 stale _x4 10x2 11x260 12x350"}
      - {series: 'engage_shard_quorum_age_ms{job="engage",instance="n1:7400",shard="0"}', values: "90x5 stale _x30 120x5 2100x1 90x250 stale"}
      - {series: 'engage_shard_lag_entries{job="engage",instance="n1:7400",shard="0",node="n3",node_id="3"}', values: "0x31 0+400x7 0x600"}
      # The lag of n4 shrinks.
      - {series: 'engage_shard_lag_entries{job="engage",instance="n1:7400",shard="0",node="n4",node_id="4"}', values: "_x50 240000-1000x240 0x5 stale"}
      - {series: 'engage_link_up{job="engage",instance="n1:7400",node="n2"}', values: "1x18 0x7 1x360 stale"}
      - {series: 'engage_link_up{job="engage",instance="n1:7400",node="n3"}', values: "1x31 0x7 1x600"}
      - {series: 'engage_link_refused_total{job="engage",instance="n1:7400",reason="broken"}', values: "0x18 3x10 6x10 16x600"}
      - {series: 'engage_link_refused_total{job="engage",instance="n1:7400",reason="removed"}', values: "0x386 3x300"}
      - {series: 'engage_leases_run_out_total{job="engage",instance="n1:7400"}', values: "0x640"}
      - {series: 'engage_limited_total{job="engage",instance="n1:7400",limit="user_queue"}', values: "0x640"}
      - {series: 'engage_redelivery_after_ack_total{job="engage",instance="n1:7400"}', values: "0x640"}
    promql_expr_test:
      # No alert fired at any time.
      - {expr: 'count by (alertname) (last_over_time(ALERTS{alertstate="firing"}[1h]))', eval_time: 3200s, exp_samples: []}
      # Several alerts were pending, which shows that the rules were evaluated.
      - expr: count(count by (alertname) (last_over_time(ALERTS{alertstate="pending"}[1h]))) > bool 3
        eval_time: 3200s
        exp_samples: [{value: 1, labels: "{}"}]

  # n3 dies after 5 minutes, n2 after 25 and n1 after 35. The page must last through the final failure.
  - name: one dead node of three does not page, and more page once
    interval: 1m
    input_series:
      - {series: 'engage_ready{job="engage",instance="n1:7400"}', values: "1x24 0x9 stale"}
      - {series: 'engage_ready{job="engage",instance="n2:7400"}', values: "1x24 stale"}
      - {series: 'engage_ready{job="engage",instance="n3:7400"}', values: "1x4 stale"}
      - {series: 'up{job="engage",instance="n1:7400"}', values: "1x34 0x15"}
      - {series: 'up{job="engage",instance="n2:7400"}', values: "1x24 0x25"}
      - {series: 'up{job="engage",instance="n3:7400"}', values: "1x4 0x45"}
      - {series: 'engage_health{job="engage",instance="n1:7400"}', values: "0x4 1x19 2x9 stale"}
      - {series: 'engage_health{job="engage",instance="n2:7400"}', values: "0x4 1x19 stale"}
      - {series: 'engage_health_problem{job="engage",instance="n1:7400",code="node_unreachable"}', values: "_x5 1x29 stale"}
      - {series: 'engage_health_problem{job="engage",instance="n1:7400",code="no_quorum"}', values: "_x25 1x9 stale"}
      - {series: 'engage_shard_owner{job="engage",instance="n1:7400",shard="0"}', values: "1x25 0x8 stale"}
      - {series: 'engage_shard_owner{job="engage",instance="n2:7400",shard="1"}', values: "1x24 stale"}
      - {series: 'engage_shard_quorum_age_ms{job="engage",instance="n1:7400",shard="0"}', values: "100x24 9000 stale"}
    promql_expr_test:
      - expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing",severity="critical"}[1h]))
        eval_time: 24m
        exp_samples: []
      - expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing",severity="critical"}[1h]))
        eval_time: 50m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageClusterUnavailable", job="engage"}'}
      - expr: count_over_time(ALERTS{alertstate="firing",severity="critical"}[20m:1m])
        eval_time: 49m30s
        exp_samples: [{value: 20, labels: '{alertname="EngageClusterUnavailable", alertstate="firing", job="engage", severity="critical"}'}]

  # Each job is a cluster.
  - name: a full ledger pages once, and does not hide a lost quorum
    interval: 1m
    input_series:
      - {series: 'engage_health{job="full",instance="a:7400"}', values: "2x20"}
      - {series: 'engage_health_problem{job="full",instance="a:7400",code="ledger_full"}', values: "1x20"}
      - {series: 'engage_health{job="full",instance="b:7400"}', values: "2x20"}
      - {series: 'engage_health_problem{job="full",instance="b:7400",code="ledger_full"}', values: "1x20"}
      - {series: 'engage_health{job="both",instance="a:7400"}', values: "2x20"}
      - {series: 'engage_health_problem{job="both",instance="a:7400",code="ledger_full"}', values: "1x20"}
      - {series: 'engage_health{job="both",instance="b:7400"}', values: "2x20"}
      - {series: 'engage_health_problem{job="both",instance="b:7400",code="ledger_full"}', values: "1x20"}
      - {series: 'engage_health_problem{job="both",instance="a:7400",code="no_quorum"}', values: "1x20"}
      - {series: 'engage_health_problem{job="nearly",instance="a:7400",code="ledger_nearly_full"}', values: "1x20"}
    promql_expr_test:
      - expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing",severity="critical"}[1h]))
        eval_time: 20m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageLedgerFull", job="full"}'}
          - {value: 1, labels: '{alertname="EngageLedgerFull", job="both"}'}
          - {value: 1, labels: '{alertname="EngageClusterUnavailable", job="both"}'}

  # Each job is a cluster.
  - name: rejected clients page only if they are many, the majority, and stay rejected
    interval: 1m
    input_series:
      - {series: 'engage_refused_credentials_total{job="secret",instance="a:7400",kind="token"}', values: "0+50x20"}
      - {series: 'engage_connections_opened_total{job="secret",instance="a:7400",kind="websocket"}', values: "7+1x20"}
      - {series: 'engage_refused_credentials_total{job="secret",instance="b:7400",kind="token"}', values: "0+50x20"}
      - {series: 'engage_connections_opened_total{job="secret",instance="b:7400",kind="websocket"}', values: "7x20"}
      - {series: 'engage_refused_credentials_total{job="origin",instance="a:7400",kind="origin"}', values: "0+50x20"}
      - {series: 'engage_connections_opened_total{job="origin",instance="a:7400",kind="websocket"}', values: "7x20"}
      # Some tokens have expired.
      - {series: 'engage_refused_credentials_total{job="busy",instance="a:7400",kind="token"}', values: "0+50x20"}
      - {series: 'engage_connections_opened_total{job="busy",instance="a:7400",kind="websocket"}', values: "0+500x20"}
      # One client keeps retrying.
      - {series: 'engage_refused_credentials_total{job="night",instance="a:7400",kind="token"}', values: "0+4x20"}
      - {series: 'engage_connections_opened_total{job="night",instance="a:7400",kind="websocket"}', values: "7x20"}
      # Many laptops wake up together.
      - {series: 'engage_refused_credentials_total{job="burst",instance="a:7400",kind="token"}', values: "0x4 900x15"}
      - {series: 'engage_connections_opened_total{job="burst",instance="a:7400",kind="websocket"}', values: "7x20"}
    promql_expr_test:
      - expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing",severity="critical"}[1h]))
        eval_time: 20m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageUsersRejected", job="secret"}'}
          - {value: 1, labels: '{alertname="EngageUsersRejected", job="origin"}'}

  # Each job is a cluster.
  - name: disks and connections page only if the other nodes cannot take over
    interval: 1m
    input_series:
      - {series: 'engage_disk_free_bytes{job="one",instance="a:7400"}', values: "5x10"}
      - {series: 'engage_disk_size_bytes{job="one",instance="a:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="one",instance="a:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_disk_free_bytes{job="one",instance="b:7400"}', values: "50x10"}
      - {series: 'engage_disk_size_bytes{job="one",instance="b:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="one",instance="b:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_disk_free_bytes{job="one",instance="c:7400"}', values: "50x10"}
      - {series: 'engage_disk_size_bytes{job="one",instance="c:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="one",instance="c:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_disk_free_bytes{job="two",instance="a:7400"}', values: "5x10"}
      - {series: 'engage_disk_size_bytes{job="two",instance="a:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="two",instance="a:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_disk_free_bytes{job="two",instance="b:7400"}', values: "5x10"}
      - {series: 'engage_disk_size_bytes{job="two",instance="b:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="two",instance="b:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_disk_free_bytes{job="two",instance="c:7400"}', values: "50x10"}
      - {series: 'engage_disk_size_bytes{job="two",instance="c:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="two",instance="c:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_disk_free_bytes{job="alone",instance="a:7400"}', values: "5x10"}
      - {series: 'engage_disk_size_bytes{job="alone",instance="a:7400"}', values: "100x10"}
      - {series: 'engage_shard_term{job="alone",instance="a:7400",shard="0"}', values: "1x10"}
      - {series: 'engage_connections{job="uneven",instance="a:7400",kind="websocket"}', values: "100x10"}
      - {series: 'engage_connections_max{job="uneven",instance="a:7400"}', values: "100x10"}
      - {series: 'engage_connections{job="uneven",instance="b:7400",kind="websocket"}', values: "60x10"}
      - {series: 'engage_connections_max{job="uneven",instance="b:7400"}', values: "100x10"}
      - {series: 'engage_connections{job="crowded",instance="a:7400",kind="websocket"}', values: "100x10"}
      - {series: 'engage_connections_max{job="crowded",instance="a:7400"}', values: "100x10"}
      - {series: 'engage_connections{job="crowded",instance="b:7400",kind="websocket"}', values: "99x10"}
      - {series: 'engage_connections_max{job="crowded",instance="b:7400"}', values: "100x10"}
      - {series: 'engage_health_problem{job="one",instance="a:7400",code="disk_stalled"}', values: "1x10"}
    promql_expr_test:
      - expr: count by (alertname, job) (last_over_time(ALERTS{alertstate="firing",severity="critical"}[1h]))
        eval_time: 10m
        exp_samples:
          - {value: 1, labels: '{alertname="EngageDisksFilling", job="two"}'}
          - {value: 1, labels: '{alertname="EngageDisksFilling", job="alone"}'}
          - {value: 1, labels: '{alertname="EngageConnectionsFull", job="crowded"}'}
