//! Logging and metrics setup.
//!
//! [`install_logs`] and [`install_metrics`] run at startup, and [`render`] produces the Prometheus text. To add a
//! metric, add its name to [`names`] and its help text to `describe.rs`.

mod certificate;
mod describe;
mod logs;
mod memory;
mod metrics;
mod process;
mod readings;
mod stderr;
pub(crate) mod traces;

pub(crate) use certificate::Validity;
pub(crate) use certificate::record_certificate;
pub(crate) use logs::{LOG_VARIABLE, LogFormat, check_filter, install_logs};
pub(crate) use memory::available_memory;
pub use metrics::write_gauge;
pub(crate) use metrics::{MetricsError, SECONDS_BUCKETS, hide_node, install_metrics, render, show_node, upkeep};
pub(crate) use process::{disk_space, open_files, resident_bytes};
pub(crate) use readings::Readings;
pub(crate) use stderr::Stderr;

/// Names of all metrics, with their labels in braces.
///
/// Names that end in `_total` are counters, those that end in `_seconds` are histograms, and the rest are gauges.
/// `describe::kind_of` lists the exceptions.
pub mod names {
    /// Number of HTTP requests served, by route, method and status. {route, method, status}
    pub const HTTP_REQUESTS_TOTAL: &str = "engage_http_requests_total";
    /// HTTP request latency in seconds, by route. {route}
    pub const HTTP_REQUEST_SECONDS: &str = "engage_http_request_seconds";
    /// Number of publishes, by status: queued, duplicate, updated, sent or an error code. {status}
    pub const PUBLISHES_TOTAL: &str = "engage_publishes_total";
    /// Time from receiving a publish to its commit, in seconds.
    pub const PUBLISH_SECONDS: &str = "engage_publish_seconds";
    /// Number of acks and dismissals, by result: confirm or an error code. {result}
    pub const ACKS_TOTAL: &str = "engage_acks_total";
    /// Time from receiving an ack to its confirm, in seconds.
    pub const ACK_SECONDS: &str = "engage_ack_seconds";
    /// Number of offers passed to connections.
    pub const OFFERS_TOTAL: &str = "engage_offers_total";
    /// Number of messages dropped between owners and connections, by reason: attempt (stale attach attempt), lease (no
    /// valid lease), offered (duplicate offer) or gone (a disconnect was not reported to the owner). {reason}
    pub const SESSION_DROPPED_TOTAL: &str = "engage_session_dropped_total";
    /// Number of attach requests sent to owners, by greeting: hello (new connection) or again (reattach). {greeting}
    pub const SESSION_ATTACHES_TOTAL: &str = "engage_session_attaches_total";
    /// Number of times that a connection's deliveries were withdrawn because no owner renewed its lease in time.
    pub const LEASES_RUN_OUT_TOTAL: &str = "engage_leases_run_out_total";
    /// Number of offers of a delivery that this node had already confirmed as settled. Any value above 0 means that the
    /// delivery guarantee was violated.
    pub const REDELIVERY_AFTER_ACK_TOTAL: &str = "engage_redelivery_after_ack_total";
    /// Number of open client connections, by kind: websocket or stream. {kind}
    pub const CONNECTIONS: &str = "engage_connections";
    /// Number of client connections that sent a hello, by kind. {kind}
    pub const CONNECTIONS_OPENED_TOTAL: &str = "engage_connections_opened_total";
    /// Number of closed client connections, by code: the name of the close code, client or lost. {code}
    pub const CONNECTIONS_CLOSED_TOTAL: &str = "engage_connections_closed_total";
    /// Number of clients that a rebalance asked to reconnect.
    pub const CONNECTIONS_SHED_TOTAL: &str = "engage_connections_shed_total";
    /// Number of messages received from clients, by type. {type}
    pub const MESSAGES_RECEIVED_TOTAL: &str = "engage_messages_received_total";
    /// Number of messages sent to clients, by type. {type}
    pub const MESSAGES_SENT_TOTAL: &str = "engage_messages_sent_total";
    /// Number of running user actors.
    pub const ACTORS: &str = "engage_actors";
    /// Number of notices sent to devices.
    pub const NOTICES_SENT_TOTAL: &str = "engage_notices_sent_total";
    /// Number of notices that a device reported as seen.
    pub const NOTICES_SEEN_TOTAL: &str = "engage_notices_seen_total";
    /// Number of user events received, by result: committed (it matched a trigger), unmatched (it was dropped) or
    /// invalid (a rejected item of a batch).
    pub const EVENTS_TOTAL: &str = "engage_events_total";
    /// Number of traits of analytics batches that were not stored, because they exceed a user's attribute limits.
    pub const ATTRIBUTES_DROPPED_TOTAL: &str = "engage_attributes_dropped_total";
    /// Number of rejected credentials, by kind: token, key, origin or role. {kind}
    pub const REFUSED_CREDENTIALS_TOTAL: &str = "engage_refused_credentials_total";
    /// Number of requests and messages rejected by a rate or capacity limit, by limit. {limit}
    pub const LIMITED_TOTAL: &str = "engage_limited_total";
    /// Number of log lines dropped because stderr was closed or not read in time.
    pub const LOG_LINES_DROPPED_TOTAL: &str = "engage_log_lines_dropped_total";
    /// Number of trace spans lost to a full queue, a failed export or rejection by the collector.
    pub const SPANS_LOST_TOTAL: &str = "engage_spans_lost_total";
    /// Number of outcomes of the commands that this process committed, by outcome. Only one node in a cluster counts
    /// each outcome. {outcome}
    pub const OUTCOMES_TOTAL: &str = "engage_outcomes_total";
    /// Number of outcomes accepted by webhook receivers.
    pub const WEBHOOK_OUTCOMES_TOTAL: &str = "engage_webhook_outcomes_total";
    /// Number of failed webhook requests.
    pub const WEBHOOK_FAILURES_TOTAL: &str = "engage_webhook_failures_total";
    /// Number of Slack and Teams messages that were rejected and skipped.
    pub const WEBHOOK_REJECTED_TOTAL: &str = "engage_webhook_rejected_total";
    /// 1 for the current state of each webhook and 0 for its other states. Only the owner of shard 0 reports a 1.
    /// {webhook, state}
    pub const WEBHOOK_STATE: &str = "engage_webhook_state";
    /// Percentage of the outcome storage limit used by outcomes that a reader still needs, on its fullest shard. At 80 or more,
    /// the reader is close to losing outcomes. {reader}
    pub const OUTCOME_READER_HELD_PERCENT: &str = "engage_outcome_reader_held_percent";
    /// Number of outcomes that a size limit evicted from the outcome feed before outcomes.keep had passed.
    pub const OUTCOMES_EVICTED_TOTAL: &str = "engage_outcomes_evicted_total";
    pub const LATE_RECORDS_EVICTED_TOTAL: &str = "engage_late_records_evicted_total";
    pub const VISITOR_OUTCOMES_REDUCED_TOTAL: &str = "engage_visitor_outcomes_reduced_total";
    /// Size of the stored responses of all shards, in bytes. The owner of shard 0 reports it, and other nodes report 0.
    pub const RESPONSES_BYTES: &str = "engage_responses_bytes";
    /// Size limit of the response store for all shards together, in bytes.
    pub const RESPONSES_MAX_BYTES: &str = "engage_responses_max_bytes";
    /// How far the deletion of expired responses is behind, in seconds. The owner of shard 0 reports it while retention
    /// is on. Otherwise it is 0.
    pub const RETENTION_LAG_SECONDS: &str = "engage_retention_lag_seconds";
    /// Age of the oldest erasure whose data this node has not yet removed from its files, in seconds. 0 if there is
    /// none.
    pub const ERASURE_PENDING_SECONDS: &str = "engage_erasure_pending_seconds";
    /// 1 for each `folder` of data that was set aside before an erasure.
    pub const ERASURE_BLOCKED: &str = "engage_erasure_blocked";
    /// Time limit for removing an erased user's data from all files (privacy.erase_within), in seconds.
    pub const ERASE_WITHIN_SECONDS: &str = "engage_erase_within_seconds";
    /// Age of the newest verified scheduled backup, in seconds.
    pub const BACKUP_AGE_SECONDS: &str = "engage_backup_age_seconds";
    /// Interval between scheduled backups (backup.every), in seconds.
    pub const BACKUP_INTERVAL_SECONDS: &str = "engage_backup_interval_seconds";
    /// Number of failed attempts by this node to take a scheduled backup or to prune old ones.
    pub const BACKUP_FAILURES_TOTAL: &str = "engage_backup_failures_total";
    /// Number of users in each shard that this node owns. {shard}
    pub const USERS: &str = "engage_users";
    /// Number of unsettled deliveries in each shard that this node owns. {shard}
    pub const BUFFERED_DELIVERIES: &str = "engage_buffered_deliveries";
    /// Size of the unsettled deliveries in each shard that this node owns, in bytes. {shard}
    pub const BUFFERED_BYTES: &str = "engage_buffered_bytes";
    /// Estimated memory use of the ledger of each shard that this node owns, in bytes. {shard}
    pub const LEDGER_BYTES: &str = "engage_ledger_bytes";
    /// Ledger size limit of each shard that this node owns, in bytes.
    pub const LEDGER_MAX_BYTES: &str = "engage_ledger_max_bytes";
    /// Memory available to the process at startup: its cgroup limit or physical memory, in bytes.
    pub const MEMORY_MAX_BYTES: &str = "engage_memory_max_bytes";
    /// Number of client connections that limits.connections and the open file limit allow.
    pub const CONNECTIONS_MAX: &str = "engage_connections_max";
    pub const OVERLOAD_LEVEL: &str = "engage_overload_level";
    /// {lane}
    pub const LANE_LAG_SECONDS: &str = "engage_lane_lag_seconds";
    pub const ATTACHES_WAITING: &str = "engage_attaches_waiting";
    /// 1 if this node owns the shard, otherwise 0. {shard}
    pub const SHARD_OWNER: &str = "engage_shard_owner";
    /// Current Raft term of the shard. {shard}
    pub const SHARD_TERM: &str = "engage_shard_term";
    /// Index of the last log entry that this node applied to the shard. {shard}
    pub const SHARD_APPLIED_INDEX: &str = "engage_shard_applied_index";
    /// Number of commands waiting to be proposed to the shard. {shard}
    pub const SHARD_QUEUED: &str = "engage_shard_queued";
    /// Number of leader elections that this node won, by shard. {shard}
    pub const SHARD_ELECTIONS_TOTAL: &str = "engage_shard_elections_total";
    /// Node ID of the shard's leader. {shard}
    pub const SHARD_LEADER: &str = "engage_shard_leader";
    /// The cluster's health: 0 if healthy, 1 if degraded, 2 if unavailable.
    pub const HEALTH: &str = "engage_health";
    /// 1 for each kind of problem that the cluster has. {code}
    pub const HEALTH_PROBLEM: &str = "engage_health_problem";
    /// Number of log entries by which a replica lags behind the shard's leader, by node name and node ID. {shard, node,
    /// node_id}
    pub const SHARD_LAG: &str = "engage_shard_lag_entries";
    /// Number of Raft groups (shards and the metadata group) that would lose their quorum if the zone were lost now.
    pub const ZONE_GROUPS_AT_RISK: &str = "engage_zone_groups_at_risk";
    /// Time since a quorum last acknowledged this node as the shard's owner, in milliseconds. {shard}
    pub const SHARD_QUORUM_AGE_MS: &str = "engage_shard_quorum_age_ms";
    /// Index of the last log entry included in the shard's snapshot. {shard}
    pub const SHARD_SNAPSHOT_INDEX: &str = "engage_shard_snapshot_index";
    /// Bytes written to the shard's log since it was last purged. {shard}
    pub const SHARD_LOG_BYTES: &str = "engage_shard_log_bytes";
    /// Number of proposed commands, by result: applied, unavailable or unknown. {result}
    pub const PROPOSALS_TOTAL: &str = "engage_proposals_total";
    /// Number of commands per log entry.
    pub const ENTRY_COMMANDS: &str = "engage_entry_commands";
    /// Time from proposing a log entry to its result, in seconds. {shard}
    pub const COMMIT_SECONDS: &str = "engage_commit_seconds";
    /// Time to apply one batch of log entries, in seconds. {shard}
    pub const APPLY_SECONDS: &str = "engage_apply_seconds";
    /// Time to sync the log to disk, in seconds. One sync covers all shards.
    pub const LOG_SYNC_SECONDS: &str = "engage_log_sync_seconds";
    /// Always 0. Kept for existing dashboards.
    pub const RESERVE_NEEDED_TOTAL: &str = "engage_reserve_needed_total";
    /// Number of snapshots built.
    pub const SNAPSHOTS_TOTAL: &str = "engage_snapshots_total";
    /// Number of snapshots sent to other nodes.
    pub const SNAPSHOTS_SENT_TOTAL: &str = "engage_snapshots_sent_total";
    /// Number of times that this node found a damaged snapshot or response store.
    pub const STORAGE_DAMAGE_TOTAL: &str = "engage_storage_damage_total";
    /// Number of snapshots received from other nodes and installed.
    pub const SNAPSHOTS_INSTALLED_TOTAL: &str = "engage_snapshots_installed_total";
    /// Time to build a snapshot, in seconds.
    pub const SNAPSHOT_SECONDS: &str = "engage_snapshot_seconds";
    /// 1 if the link to the peer node is up, otherwise 0. {node}
    pub const LINK_UP: &str = "engage_link_up";
    /// Number of links established with the peer node. All but the first are reconnects. {node}
    pub const LINK_OPENED_TOTAL: &str = "engage_link_opened_total";
    /// Bytes exchanged with the peer node, by lane and direction: in or out. {node, lane, direction}
    pub const LINK_BYTES_TOTAL: &str = "engage_link_bytes_total";
    /// Number of messages exchanged with the peer node, by lane and direction: in or out. {node, lane, direction}
    pub const LINK_MESSAGES_TOTAL: &str = "engage_link_messages_total";
    /// Bytes queued for the peer node, by lane. {node, lane}
    pub const LINK_QUEUE_BYTES: &str = "engage_link_queue_bytes";
    /// Number of messages not sent to the peer node because their lane was full, by lane. {node, lane}
    pub const LINK_NOT_SENT_TOTAL: &str = "engage_link_not_sent_total";
    /// Round-trip time of a ping to the peer node, in seconds. {node}
    pub const LINK_ROUND_TRIP_SECONDS: &str = "engage_link_round_trip_seconds";
    /// Number of peer links that this node rejected, by reason. {reason}
    pub const LINK_REFUSED_TOTAL: &str = "engage_link_refused_total";
    /// Offset of this node's wall clock from cluster time, in seconds. Positive if this node is ahead.
    pub const CLOCK_OFFSET_SECONDS: &str = "engage_clock_offset_seconds";
    /// Time by which the ledger of each shard that this node owns is ahead of cluster time, in milliseconds. {shard}
    pub const LEDGER_TIME_AHEAD_MS: &str = "engage_ledger_time_ahead_ms";
    /// Number of usable keys from auth.jwks_url. No client can connect while it is 0.
    pub const JWKS_KEYS: &str = "engage_jwks_keys";
    /// 1 if the last fetch of auth.jwks_url failed or returned no usable key, otherwise 0.
    pub const JWKS_STALE: &str = "engage_jwks_stale";
    /// Always 1. The labels give the version and commit of the running build. {version, commit}
    pub const BUILD_INFO: &str = "engage_build_info";
    /// 1 if GET /readyz reports that the node is ready, otherwise 0.
    pub const READY: &str = "engage_ready";
    /// Free space on the volume of the data directory, in bytes.
    pub const DISK_FREE_BYTES: &str = "engage_disk_free_bytes";
    /// Total size of the volume of the data directory, in bytes.
    pub const DISK_SIZE_BYTES: &str = "engage_disk_size_bytes";
    /// Expiry time of the certificate chain in seconds since the Unix epoch, by kind: http (presented to clients) or
    /// cluster (presented to other nodes). {kind}
    pub const CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS: &str = "engage_certificate_expiry_timestamp_seconds";
    /// Resident memory of the process, in bytes. Uses the standard Prometheus name.
    pub const PROCESS_RESIDENT_BYTES: &str = "process_resident_memory_bytes";
    /// Number of open file descriptors. Uses the standard Prometheus name.
    pub const PROCESS_OPEN_FDS: &str = "process_open_fds";
}
