# Prometheus alert rules for Engage; see docs/operating/monitoring.md. Load them with `rule_files`. They read the job
# `engage` from prometheus.yml, which scrapes each node's /metrics.
#
# A critical alert should page someone: users are affected, or soon will be. Its only labels are `job` and `severity`,
# so it fires once per cluster. Warnings name the node or shard, and can wait for working hours.
#
# A "default:" comment marks a threshold that depends on a node setting; change both together. A join, a removal or a
# restart of under a minute triggers no alert while the cluster keeps its quorum. alerts_test.yml tests that, and each
# rule.
#
# Every rule must fire at a scrape interval of one minute, so no range is shorter than two minutes.

groups:
  - name: engage
    rules:
      # The counter resets when the process restarts, so look back a day to keep the alert firing.
      - alert: EngageRedeliveryAfterAck
        expr: sum by (job) (max_over_time(engage_redelivery_after_ack_total[1d])) > 0
        labels: {severity: critical}
        annotations:
          summary: "A node offered a settled delivery again"
          description: "{{ $value }} offers violated the delivery guarantee. Keep the logs of all nodes and report a bug."

      # Uses the best verdict, because a node that is cut off reports that the whole cluster is unavailable. A full
      # ledger has its own alert. The last line covers a cluster that has no node left to report a verdict.
      - alert: EngageClusterUnavailable
        expr: |
          (min by (job) (engage_health) == 2
            unless on (job) (engage_health_problem{code="ledger_full"}
              unless on (job) engage_health_problem{code=~"no_quorum|no_leader|quorum_behind"}))
            or (max by (job) (max_over_time(engage_ready[1d])) == 1 unless on (job) engage_ready == 1)
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "The cluster is unavailable: at least one shard rejects writes"
          description: "Run engage status. See Loss of quorum in docs/operating/troubleshooting.md."

      - alert: EngageLedgerFull
        expr: max by (job) (engage_health_problem{code="ledger_full"}) == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "A ledger is full, so its shard rejects new users and deliveries"
          description: "Archive the campaigns that engage status names, add memory, or raise limits.ledger_bytes_per_shard. See docs/operating/troubleshooting.md."

      # Some tokens are always rejected, for example after a laptop wakes up. A client that keeps retrying causes
      # fewer than 30 rejections in five minutes, and a single burst leaves the range before the alert fires.
      - alert: EngageUsersRejected
        expr: |
          sum by (job) (increase(engage_refused_credentials_total{kind=~"token|origin"}[5m])) > 30
            > sum by (job) (increase(engage_connections_opened_total[5m]))
            unless max by (job) (engage_jwks_keys) == 0
        for: 6m
        labels: {severity: critical}
        annotations:
          summary: "Most clients are rejected because of their token or origin"
          description: "Check that the app signs tokens with the nodes' secret or keys, and check the issuer, the audience and http.allowed_origins. The browser's console has the reason."

      # A join or a removal can take long and is no fault.
      - alert: EngageClusterDegraded
        expr: max by (job, code) (engage_health_problem{code!~"node_joining|node_draining|node_leaving|not_joined"}) == 1
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "The cluster has had the problem {{ $labels.code }} for 15 minutes"
          description: "Run engage status for the details. See Health verdict in docs/operating/monitoring.md."

      # Open links hide these problems until one breaks, and writes can then stop. A rolling change of certificates that
      # follows the manual causes neither.
      - alert: EngageHandshakesFail
        expr: max by (job) (engage_health_problem{code=~"certificate_expired|handshake_failing"}) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Nodes or clients cannot make new connections"
          description: "Run engage status for the nodes and the cause. Fix their certificates or secrets, and do not restart a node meanwhile."

      # The other nodes take over. If they cannot, the cluster is unavailable.
      - alert: EngageDiskStalled
        expr: max by (job) (engage_health_problem{code="disk_stalled"}) == 1
        labels: {severity: warning}
        annotations:
          summary: "The disk of a node has not finished a sync for node.disk_stall"
          description: "Run engage status to find the node. Fix its volume or replace it, and do not stop another node meanwhile."

      - alert: EngageLaneLagging
        expr: max by (job) (engage_health_problem{code="lane_lagging"}) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The tasks of a node wait too long for a thread"
          description: "Run engage status to find the node and the lane. Check its CPU limit and the other programs on its machine, or add a node."

      # Damage is usually repaired before the verdict is scraped, but the disk may be failing. Damage that is found at
      # startup precedes the first scrape, so a new series has no increase.
      - alert: EngageStorageDamage
        expr: |
          increase(engage_storage_damage_total[1h]) > 0
            or (engage_storage_damage_total > 0 unless last_over_time(engage_storage_damage_total[1h] offset 1h))
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} found a damaged snapshot or response store"
          description: "Check with engage status that it was repaired. Check the disk, and replace the node if this repeats."

      # Applies only to nodes that were ready before, because joining can take a long time.
      - alert: EngageNodeNotReady
        expr: (engage_ready == 0 or up{job="engage"} == 0) and max_over_time(engage_ready[1d]) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is not ready"
          description: "If the node is running, GET /readyz gives the reason. Restarting it does not restore a quorum. See docs/operating/troubleshooting.md."

      # A node that is waiting for the other bootstrap nodes exports no metrics yet.
      - alert: EngageNodeNeverReady
        expr: (engage_ready == 0 or up{job="engage"} == 0) unless max_over_time(engage_ready[1d]) == 1
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not been ready in the last day"
          description: "The node is waiting for other nodes, is copying its replicas, or has stopped. Check its log."

      # Covers every shard seen in the last hour. Nodes are scraped at different times, so a moving shard may appear to
      # have no owner for one scrape.
      - alert: EngageShardWithoutOwner
        expr: (sum by (job, shard) (engage_shard_owner) or 0 * sum by (job, shard) (last_over_time(engage_shard_owner[1h]))) == 0
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} has no owner and rejects writes"
          description: "Run engage status to list the shard's voters, and bring a majority of them back."

      # A rolling restart of three nodes, a join and a removal within ten minutes cause up to 7 elections per shard.
      # The term counts them even between scrapes. A new replica's term jumps, so this follows the cluster's highest one,
      # and requires that it rose in several steps.
      - alert: EngageElectionsAgainAndAgain
        expr: |
          max by (job, shard) (engage_shard_term) - min_over_time((max by (job, shard) (engage_shard_term))[10m:15s]) > 10
            and max by (job, shard) (changes(engage_shard_term[10m])) > 1
        labels: {severity: warning}
        annotations:
          summary: "Shard {{ $labels.shard }} had at least {{ $value }} elections in ten minutes"
          description: "Check for a slow disk (engage_log_sync_seconds), a bad link (engage_link_round_trip_seconds) or a stalled machine (engage_lane_lag_seconds)."

      # default: cluster.lease is 10s, after which the owner stops serving.
      - alert: EngageOwnerWithoutMajority
        expr: engage_shard_quorum_age_ms > 3000
        for: 10s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has not reached a quorum of shard {{ $labels.shard }} for {{ $value }} ms"
          description: "Check the network and the other nodes."

      - alert: EngageReplicaFallsBehind
        expr: deriv(engage_shard_lag_entries[5m]) > 0 and min_over_time(engage_shard_lag_entries[5m]) > 100
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.node }} is falling behind on shard {{ $labels.shard }}"
          description: "The replica cannot take over if the owner fails. Check that node's disk and CPU."

      - alert: EngageDiskSlow
        expr: histogram_quantile(0.99, sum by (job, instance, le) (rate(engage_log_sync_seconds_bucket[5m]))) > 0.05
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "p99 disk sync latency on {{ $labels.instance }} is {{ $value | humanizeDuration }}"
          description: "Every commit waits for a sync. Use a faster disk, or raise cluster.heartbeat and the election timeouts."

      - alert: EngageLinkDown
        expr: engage_link_up == 0
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no link to {{ $labels.node }}"
          description: "Check the network and that the node is running. If it is permanently gone, run: engage remove {{ $labels.node }}"

      # A node that is starting or was just removed may be rejected once or twice.
      - alert: EngagePeersRefused
        expr: sum by (job, instance, reason) (increase(engage_link_refused_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is rejecting connections on its cluster port: {{ $labels.reason }}"
          description: "The node's log identifies the caller."

      - alert: EngageLeasesRunOut
        expr: sum by (job, instance) (increase(engage_leases_run_out_total[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Leases expired for connections on {{ $labels.instance }}"
          description: "Shard owners were unreachable for cluster.lease, so devices lost the deliveries they held. Check the network and run engage status."

      - alert: EngageLimitMet
        expr: sum by (job, limit) (increase(engage_limited_total[5m])) > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.limit }} limit has been hit repeatedly for ten minutes"
          description: "Slow the caller down, raise the limit or add nodes."

      - alert: EngageConnectionsNearLimit
        expr: sum by (job, instance) (engage_connections) >= on (job, instance) 0.9 * engage_connections_max
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has {{ $value }} connections and is close to its limit"
          description: "Add a node, or raise both limits.connections and the open file limit."

      - alert: EngageConnectionsFull
        expr: min by (job) (sum by (job, instance) (engage_connections) / on (job, instance) engage_connections_max) >= 0.99
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Every node is at its connection limit, so further users cannot connect"
          description: "Add a node, or raise both limits.connections and the open file limit."

      # Only a shard's owner reports its size, and the owner's limit applies.
      - alert: EngageLedgerNearLimit
        expr: engage_ledger_bytes >= on (job, instance) group_left () 0.8 * engage_ledger_max_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The ledger of shard {{ $labels.shard }} uses {{ $value | humanize1024 }}B and is close to its limit"
          description: "At the limit, deliveries stop. Archive the campaigns that engage status names, use fewer or shorter windows, add memory, or raise limits.ledger_bytes_per_shard."

      - alert: EngageOutcomeReaderBehind
        expr: max by (job, reader) (engage_outcome_reader_held_percent) >= 80
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Reader {{ $labels.reader }} is about to lose unread outcomes"
          description: "Resume the reader, raise outcomes.max_bytes, or delete the reader."

      - alert: EngageOutcomesEvicted
        expr: sum by (job) (increase(engage_outcomes_evicted_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Outcomes were evicted before outcomes.keep in the last hour"
          description: "Readers and webhooks that fall behind lose outcomes. Responses are not affected. Raise outcomes.max_bytes or shorten outcomes.keep."

      # Only the owner of shard 0 reports the size. Looking back keeps the alerts firing while that shard moves.
      - alert: EngageResponseStoreNearlyFull
        expr: max by (job) (max_over_time(engage_responses_bytes[2m]) / engage_responses_max_bytes) >= 0.8 < 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The response store is {{ $value | humanizePercentage }} full"
          description: "At the limit, campaigns that collect responses are not offered to more users. Raise responses.max_bytes, or export and delete old campaigns, which frees their space after outcomes.keep."

      - alert: EngageResponseStoreFull
        expr: max by (job) (max_over_time(engage_responses_bytes[2m]) / engage_responses_max_bytes) >= 1
        labels: {severity: critical}
        annotations:
          summary: "The response store is full, so campaigns that collect responses are not offered to more users"
          description: "No response is lost. Raise responses.max_bytes on every node, and responses.max_bytes_in_memory with in-memory storage."

      # Looking back keeps the alert firing while shard 0, whose owner reports the lag, moves.
      - alert: EngageRetentionBehind
        expr: max by (job) (max_over_time(engage_retention_lag_seconds[2m])) > 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Retention is {{ $value | humanizeDuration }} behind, so expired responses are kept"
          description: "Check the clocks, and the log of shard 0's owner. If the clocks are correct, turn retention off and set it again to catch up immediately."

      # A node that returns after a long outage needs a few minutes to catch up with its erasures. A folder that was set
      # aside also keeps an erasure pending, and has its own alert.
      - alert: EngageErasureOverdue
        expr: engage_erasure_pending_seconds > engage_erase_within_seconds unless on (job, instance) engage_erasure_blocked == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} still has data of a user who was erased {{ $value | humanizeDuration }} ago"
          description: "The node has missed privacy.erase_within. Check its log for failed snapshots, and its free disk space."

      - alert: EngageSetAsideHoldsErasedData
        expr: engage_erasure_blocked == 1
        labels: {severity: warning}
        annotations:
          summary: "The folder {{ $labels.folder }} on {{ $labels.instance }} has data from before an erasure"
          description: "A restore set this data aside, and the erasure stays pending until you delete {{ $labels.folder }}. Engage never deletes it, because it can be the only copy of recent answers."

      # The state stays `failing` between retries, until a request succeeds. Looking back keeps this alert and the
      # next firing while shard 0, whose owner reports the state, moves.
      - alert: EngageWebhookFails
        expr: max by (job, webhook) (max_over_time(engage_webhook_state{state="failing"}[2m])) == 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "Deliveries to webhook {{ $labels.webhook }} have been failing for an hour"
          description: "GET /v1/webhooks shows the error. Delivery is retried for as long as the outcomes are retained."

      - alert: EngageWebhookStopped
        expr: max by (job, webhook, state) (max_over_time(engage_webhook_state{state=~"ended|throttled"}[2m])) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Webhook {{ $labels.webhook }} is not sending: its receiver has {{ $labels.state }} it"
          description: "The receiver responded with 410 (ended) or a Retry-After of an hour or more (throttled). Fix the receiver and repeat the PUT to resume, or delete the webhook."

      - alert: EngageClockOff
        expr: abs(engage_clock_offset_seconds) > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ $labels.instance }} is off by {{ $value | humanizeDuration }}"
          description: "Check that NTP or chrony is running."

      - alert: EngageLedgerTimeAhead
        expr: max by (job) (engage_ledger_time_ahead_ms) / 1000 > 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "Ledger time is {{ $value | humanizeDuration }} ahead of the cluster's clock"
          description: "The clocks were set back, so campaigns start and end early. See Clock skew in docs/operating/troubleshooting.md."

      # While some node has keys, clients retry until they reach it, and the others raise the next alert.
      - alert: EngageJwksEmpty
        expr: max by (job) (engage_jwks_keys) == 0
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No node has keys to verify tokens, so no client can connect"
          description: "Check auth.jwks_url. The logs of the nodes have the cause."

      - alert: EngageJwksStale
        expr: engage_jwks_stale == 1 and on (job) engage_jwks_keys > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot refresh the identity provider's keys"
          description: "Tokens with a new key are rejected, and revoked keys are still accepted. The node's log has the cause."

      - alert: EngageDiskNearlyFull
        expr: engage_disk_free_bytes / engage_disk_size_bytes < 0.15
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "Only {{ $value | humanizePercentage }} of the disk is free on {{ $labels.instance }}"
          description: "The node exits if it cannot write. Free up disk space."

      # Replicas fill their disks together. Losing two nodes, or half of those that still run, can cost a shard its
      # quorum. Edge nodes have no replicas, and do not count.
      - alert: EngageDisksFilling
        expr: |
          count by (job) (engage_disk_free_bytes / engage_disk_size_bytes < 0.1 and on (job, instance) engage_shard_term)
            >= clamp_max(count by (job) (engage_disk_size_bytes and on (job, instance) engage_shard_term) / 2, 2)
        for: 5m
        labels: {severity: critical}
        annotations:
          summary: "Nodes that the quorum needs have less than 10% of their disk free"
          description: "A node exits if it cannot write. Free up disk space on the nodes that EngageDiskNearlyFull names."

      # Automatic renewal normally happens earlier: a month before expiry, or with a third of the lifetime left.
      - alert: EngageCertificateEnds
        expr: engage_certificate_expiry_timestamp_seconds - time() < 10 * 86400
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.kind }} certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}"
          description: "Replace the file; the node reloads it automatically. After it expires, clients (http) or other nodes (cluster) cannot connect."

      - alert: EngageMemoryNearAll
        expr: process_resident_memory_bytes > 0.8 * engage_memory_max_bytes
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses {{ $value | humanize1024 }}B, over 80% of its available memory"
          description: "The node is killed if it runs out of memory. See docs/operating/sizing.md."

      # Replicas need a few minutes to spread after zones are set or a node is added.
      - alert: EngageZoneLossBreaksQuorum
        expr: max by (job, zone) (engage_zone_groups_at_risk) > 0
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "Losing zone {{ $labels.zone }} would leave {{ $value }} Raft groups without a quorum"
          description: "Run engage status. Bring back nodes that are down, or add nodes so that there are at least three zones."

      # Uses the lowest age, because a node that cannot list the backups reports outdated information. Looking back keeps
      # the alert firing while nodes restart.
      - alert: EngageBackupOverdue
        expr: min by (job) (last_over_time(engage_backup_age_seconds[5m])) > 2 * max by (job) (last_over_time(engage_backup_interval_seconds[5m]))
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The last good backup is {{ $value | humanizeDuration }} old"
          description: "Backups are the only way back from a lost quorum. The logs of the nodes have the cause."

      # Also covers pruning, whose failures do not affect the age of the last backup.
      - alert: EngageBackupFails
        expr: sum by (job) (increase(engage_backup_failures_total[1h])) > 0
        labels: {severity: warning}
        annotations:
          summary: "Taking or pruning a scheduled backup failed in the last hour"
          description: "Check backup.url, the AWS_* variables and the bucket's permissions. The logs of the nodes have the cause."
