//! Help texts for `/metrics` and the metrics reference. A test checks that every metric has exactly one.

use super::names;

/// Name and help text of every metric.
pub(super) const HELP: &[(&str, &str)] = &[
    (names::HTTP_REQUESTS_TOTAL, "Number of HTTP requests served, by route, method and status."),
    (names::HTTP_REQUEST_SECONDS, "HTTP request latency in seconds, by route."),
    (names::PUBLISHES_TOTAL, "Number of publishes, by status: queued, duplicate, updated, expired, sent or an error code."),
    (names::PUBLISH_SECONDS, "Time from receiving a publish to its commit, in seconds."),
    (names::ACKS_TOTAL, "Number of acks and dismissals, by result: confirm or an error code."),
    (names::ACK_SECONDS, "Time from receiving an ack to its confirm, in seconds."),
    (names::OFFERS_TOTAL, "Number of offers passed to connections."),
    (
        names::REDELIVERY_AFTER_ACK_TOTAL,
        "Number of offers of a delivery that this node had already confirmed as settled. Any value above 0 means that the delivery guarantee was violated.",
    ),
    (
        names::SESSION_DROPPED_TOTAL,
        "Number of messages dropped between owners and connections, by reason: attempt (stale attach attempt), lease (no valid lease), offered (duplicate offer) or gone (a disconnect was not reported to the owner).",
    ),
    (names::SESSION_ATTACHES_TOTAL, "Number of attach requests sent to owners, by greeting: hello (new connection) or again (reattach)."),
    (
        names::LEASES_RUN_OUT_TOTAL,
        "Number of times that a connection's deliveries were withdrawn because no owner renewed its lease in time.",
    ),
    (names::CONNECTIONS, "Number of open client connections, by kind: websocket or stream."),
    (names::CONNECTIONS_OPENED_TOTAL, "Number of client connections that sent a hello, by kind."),
    (names::CONNECTIONS_CLOSED_TOTAL, "Number of closed client connections, by code: the name of the close code, client or lost."),
    (names::CONNECTIONS_SHED_TOTAL, "Number of clients that a rebalance asked to reconnect."),
    (names::MESSAGES_RECEIVED_TOTAL, "Number of messages received from clients, by type."),
    (names::MESSAGES_SENT_TOTAL, "Number of messages sent to clients, by type."),
    (names::ACTORS, "Number of running user actors."),
    (names::NOTICES_SENT_TOTAL, "Number of notices sent to devices."),
    (
        names::EVENTS_TOTAL,
        "Number of user events received, by result: committed (it matched a trigger), unmatched (it was dropped) or invalid (a rejected item of a batch).",
    ),
    (
        names::ATTRIBUTES_DROPPED_TOTAL,
        "Number of traits of analytics batches that were not stored, because they exceed a user's attribute limits.",
    ),
    (names::NOTICES_SEEN_TOTAL, "Number of notices that a device reported as seen."),
    (names::REFUSED_CREDENTIALS_TOTAL, "Number of rejected credentials, by kind: token, key, login, origin or role."),
    (names::LIMITED_TOTAL, "Number of requests and messages rejected by a rate or capacity limit, by limit."),
    (
        names::OUTCOMES_TOTAL,
        "Number of outcomes of the commands that this process committed, by outcome. Only one node in a cluster counts each outcome.",
    ),
    (
        names::LATE_RECORDS_EVICTED_TOTAL,
        "Number of records for late answers that a limit evicted before 30 days had passed. An answer to such a delivery is not stored.",
    ),
    (names::OUTCOMES_EVICTED_TOTAL, "Number of outcomes that a size limit evicted from the outcome feed before outcomes.keep had passed."),
    (
        names::VISITOR_OUTCOMES_REDUCED_TOTAL,
        "Number of visitors' outcomes that were omitted or stored without data, because visitors fill half of a shard's outcome feed.",
    ),
    (
        names::RESPONSES_BYTES,
        "Size of the stored responses of all shards, in bytes. The owner of shard 0 reports it, and other nodes report 0.",
    ),
    (names::RESPONSES_MAX_BYTES, "Size limit of the response store for all shards together, in bytes."),
    (
        names::RETENTION_LAG_SECONDS,
        "How far the deletion of expired responses is behind, in seconds. The owner of shard 0 reports it while retention is on. Otherwise it is 0.",
    ),
    (names::ERASURE_BLOCKED, "1 while data that was set aside may hold erased users, by folder. Delete the folder to finish the erasure."),
    (
        names::ERASURE_PENDING_SECONDS,
        "Age of the oldest erasure whose data this node has not yet removed from its files, in seconds. 0 if there is none.",
    ),
    (names::ERASE_WITHIN_SECONDS, "Time limit for removing an erased user's data from all files (privacy.erase_within), in seconds."),
    (
        names::BACKUP_AGE_SECONDS,
        "Age of the newest verified scheduled backup, in seconds. While there is none, the time since this node started. Every node with backup.url reports it.",
    ),
    (names::BACKUP_INTERVAL_SECONDS, "Interval between scheduled backups (backup.every), in seconds. Reported only if backup.url is set."),
    (names::BACKUP_FAILURES_TOTAL, "Number of failed attempts by this node to take a scheduled backup or to prune old ones."),
    (names::USERS, "Number of users in each shard that this node owns."),
    (names::BUFFERED_DELIVERIES, "Number of unsettled deliveries in each shard that this node owns."),
    (names::BUFFERED_BYTES, "Size of the unsettled deliveries in each shard that this node owns, in bytes."),
    (names::LEDGER_BYTES, "Estimated memory use of the ledger of each shard that this node owns, in bytes."),
    (names::LEDGER_MAX_BYTES, "Ledger size limit of each shard that this node owns, in bytes."),
    (names::MEMORY_MAX_BYTES, "Memory available to the process at startup: its cgroup limit or physical memory, in bytes."),
    (names::CONNECTIONS_MAX, "Number of client connections that limits.connections and the open file limit allow."),
    (names::OVERLOAD_LEVEL, "0 if the node keeps up, 1 while it slows imports and reports, and 2 while it also limits new visitors."),
    (names::LANE_LAG_SECONDS, "Time for which a task that is ready waits for a thread, by lane, in seconds."),
    (names::ATTACHES_WAITING, "Number of client connections on this node that wait for their turn to attach to their shard."),
    (names::SHARD_OWNER, "1 if this node owns the shard, otherwise 0."),
    (names::SHARD_TERM, "Current Raft term of the shard."),
    (names::SHARD_APPLIED_INDEX, "Index of the last log entry that this node applied to the shard."),
    (names::SHARD_QUEUED, "Number of commands waiting to be proposed to the shard."),
    (names::SHARD_ELECTIONS_TOTAL, "Number of leader elections that this node won, by shard."),
    (names::SHARD_LEADER, "Node ID of the shard's leader."),
    (names::HEALTH, "The cluster's health as this node sees it: 0 if healthy, 1 if degraded, 2 if unavailable."),
    (names::HEALTH_PROBLEM, "1 for each kind of problem that the cluster has, by code. Absent while the cluster is healthy."),
    (
        names::ZONE_GROUPS_AT_RISK,
        "Number of Raft groups (shards and the metadata group) that would lose their quorum if the zone were lost now.",
    ),
    (names::SHARD_LAG, "Number of log entries by which a replica lags behind the shard's leader, by node name and node ID."),
    (names::SHARD_QUORUM_AGE_MS, "Time since a quorum last acknowledged this node as the shard's owner, in milliseconds."),
    (names::SHARD_SNAPSHOT_INDEX, "Index of the last log entry included in the shard's snapshot."),
    (names::SHARD_LOG_BYTES, "Bytes written to the shard's log since it was last purged."),
    (names::PROPOSALS_TOTAL, "Number of proposed commands, by result: applied, unavailable or unknown."),
    (names::ENTRY_COMMANDS, "Number of commands per log entry."),
    (names::COMMIT_SECONDS, "Time from proposing a log entry to its result, in seconds."),
    (names::APPLY_SECONDS, "Time to apply one batch of log entries, in seconds."),
    (names::LOG_SYNC_SECONDS, "Time to sync the log to disk, in seconds. One sync covers all shards."),
    (names::RESERVE_NEEDED_TOTAL, "Always 0. Kept for existing dashboards."),
    (names::SNAPSHOTS_TOTAL, "Number of snapshots built."),
    (names::SNAPSHOTS_SENT_TOTAL, "Number of snapshots sent to other nodes."),
    (names::SNAPSHOTS_INSTALLED_TOTAL, "Number of snapshots received from other nodes and installed."),
    (names::STORAGE_DAMAGE_TOTAL, "Number of times that this node found a damaged snapshot or response store."),
    (names::SNAPSHOT_SECONDS, "Time to build a snapshot, in seconds."),
    (names::LINK_UP, "1 if the link to the peer node is up, otherwise 0."),
    (names::LINK_OPENED_TOTAL, "Number of links established with the peer node. All but the first are reconnects."),
    (names::LINK_BYTES_TOTAL, "Bytes exchanged with the peer node, by lane and direction: in or out."),
    (names::LINK_MESSAGES_TOTAL, "Number of messages exchanged with the peer node, by lane and direction: in or out."),
    (names::LINK_QUEUE_BYTES, "Bytes queued for the peer node, by lane."),
    (names::LINK_NOT_SENT_TOTAL, "Number of messages not sent to the peer node because their lane was full, by lane."),
    (names::LINK_ROUND_TRIP_SECONDS, "Round-trip time of a ping to the peer node, in seconds."),
    (names::LINK_REFUSED_TOTAL, "Number of peer links that this node rejected, by reason."),
    (names::CLOCK_OFFSET_SECONDS, "Offset of this node's wall clock from cluster time, in seconds. Positive if this node is ahead."),
    (names::LEDGER_TIME_AHEAD_MS, "Time by which the ledger of each shard that this node owns is ahead of cluster time, in milliseconds."),
    (names::JWKS_KEYS, "Number of usable keys from auth.jwks_url. No client can connect while it is 0."),
    (names::JWKS_STALE, "1 if the last fetch of auth.jwks_url failed or returned no usable key, otherwise 0."),
    (names::WEBHOOK_OUTCOMES_TOTAL, "Number of outcomes accepted by webhook receivers."),
    (names::WEBHOOK_FAILURES_TOTAL, "Number of failed webhook requests."),
    (names::WEBHOOK_REJECTED_TOTAL, "Number of Slack and Teams messages that were rejected and skipped."),
    (
        names::WEBHOOK_STATE,
        "1 for the current state of each webhook, otherwise 0: active, failing, throttled (Retry-After of an hour or more) or ended (410). The owner of shard 0 reports it.",
    ),
    (names::LOG_LINES_DROPPED_TOTAL, "Number of log lines dropped because stderr was closed or not read in time."),
    (names::SPANS_LOST_TOTAL, "Number of trace spans lost to a full queue, a failed export or rejection by the collector."),
    (
        names::OUTCOME_READER_HELD_PERCENT,
        "Percentage of the outcome storage limit used by outcomes that a reader still needs, on its fullest shard. At 80 or more, the reader is close to losing outcomes.",
    ),
    (names::BUILD_INFO, "Always 1. The labels give the version and commit of the running build."),
    (names::READY, "1 if GET /readyz reports that the node is ready, otherwise 0."),
    (names::DISK_FREE_BYTES, "Free space on the volume of the data directory, in bytes."),
    (names::DISK_SIZE_BYTES, "Total size of the volume of the data directory, in bytes."),
    (
        names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS,
        "Expiry time of the certificate chain in seconds since the Unix epoch, by kind: http (presented to clients) or cluster (presented to other nodes).",
    ),
    (names::PROCESS_RESIDENT_BYTES, "Resident memory of the process, in bytes."),
    (names::PROCESS_OPEN_FDS, "Number of open file descriptors."),
];

/// Prometheus metric type.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Counter,
    Gauge,
    Histogram,
}

/// Derives the type of a metric from its name.
pub(super) fn kind_of(name: &str) -> Kind {
    match name {
        names::ENTRY_COMMANDS => Kind::Histogram,
        names::CLOCK_OFFSET_SECONDS
        | names::CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS
        | names::BACKUP_AGE_SECONDS
        | names::BACKUP_INTERVAL_SECONDS
        | names::ERASURE_PENDING_SECONDS
        | names::ERASE_WITHIN_SECONDS => Kind::Gauge,
        _ if name.ends_with("_total") => Kind::Counter,
        _ if name.ends_with("_seconds") => Kind::Histogram,
        _ => Kind::Gauge,
    }
}

/// Returns the help text of a metric, or an empty string for an unknown name.
pub(super) fn help_of(name: &str) -> &'static str {
    HELP.iter().find(|(described, _)| *described == name).map_or("", |(_, help)| help)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_metric_is_described_once() {
        let list = include_str!("../telemetry.rs");
        let mut listed: Vec<&str> =
            list.lines().filter(|line| line.trim_start().starts_with("pub const")).filter_map(|line| line.split('"').nth(1)).collect();
        let mut described: Vec<&str> = HELP.iter().map(|(name, _)| *name).collect();
        listed.sort_unstable();
        described.sort_unstable();
        assert!(!listed.is_empty());
        assert_eq!(listed, described);
    }

    #[test]
    fn metric_name_determines_kind() {
        assert_eq!(kind_of(names::OFFERS_TOTAL), Kind::Counter);
        assert_eq!(kind_of(names::COMMIT_SECONDS), Kind::Histogram);
        assert_eq!(kind_of(names::ENTRY_COMMANDS), Kind::Histogram);
        assert_eq!((kind_of(names::ACTORS), kind_of(names::CLOCK_OFFSET_SECONDS)), (Kind::Gauge, Kind::Gauge));
    }
}
