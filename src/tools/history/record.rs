//! The entries of a history. `src/tools/history/README.md` describes each kind.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

pub use super::fault::Fault;
pub use super::key::Key;

/// Identifies one connection of one device.
pub type Session = u64;

/// Token tags or attributes, by name.
pub type Tags = Map<String, Value>;

/// How a client ended its connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Leave {
    /// With a Close frame.
    Closed,
    /// Without a Close frame.
    Lost,
}

/// Whether an engagement goes to the active device or to all devices.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Targets {
    #[default]
    Active,
    All,
}

/// Whether an engagement has one delivery per user or per device.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Scope {
    #[default]
    User,
    Device,
}

/// How a client is connected.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Transport {
    #[default]
    Websocket,
    /// Server-sent events. The client posts its messages separately, and their responses are not ordered relative to
    /// the stream.
    Stream,
}

/// How a full replay buffer handles a publish.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Overflow {
    #[default]
    Reject,
    DropOldest,
}

/// Whether the wall clocks of the recording processes and the nodes can be compared.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Clocks {
    /// The clocks agree to the millisecond, as on a single machine.
    #[default]
    Agree,
    Apart,
}

/// Whether a request begins a new delivery after a completion.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum OnRequest {
    Once,
    Repeat,
}

/// The response to a request from a job queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobResult {
    Queued,
    Duplicate,
    Expired,
    /// A withdrawal with `before_publish` returned 200.
    Withdrawn,
}

/// A timestamped event.
#[derive(Clone, Debug, PartialEq, Serialize)]
pub struct Entry {
    /// Microseconds since the start.
    pub t: u64,
    /// Index of the file that the entry was read from. See [`super::order`] for how this affects ordering.
    #[serde(skip)]
    pub process: u16,
    #[serde(flatten)]
    pub what: Event,
}

impl Entry {
    /// Creates an entry for a single-process history.
    #[must_use]
    pub fn at(t: u64, what: Event) -> Entry {
        Entry { t, process: 0, what }
    }
}

/// The first entry: the start time and the cluster's settings.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Run {
    /// The wall clock at `t` = 0.
    pub wall_ms: u64,
    pub lease_ms: u64,
    pub request_timeout_ms: u64,
    pub seed: u64,
    /// Maximum clock offset from the other processes, in addition to the rounding of `wall_ms`.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub clock_error_us: u64,
    /// Whether this process's clock agrees with those of the nodes.
    #[serde(default)]
    pub clocks: Clocks,
    /// `buffer.max_deliveries`, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub buffer_max: Option<u64>,
    #[serde(default)]
    pub overflow: Overflow,
    /// `window.carry`, if known.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub carry_ms: Option<u64>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_websocket(transport: &Transport) -> bool {
    *transport == Transport::Websocket
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
fn is_zero(number: &u64) -> bool {
    *number == 0
}

/// A publish request.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Publish {
    pub call: u64,
    pub user: String,
    pub id: String,
    pub targets: Targets,
    #[serde(default)]
    pub scope: Scope,
    pub payload: Value,
    /// Length of the engagement's own window. `None` for the session window.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub window_ms: Option<u64>,
    /// Maximum number of offers. 0 means no limit.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub max_offers: u64,
    /// If set, a dismiss snoozes the delivery for this long instead of settling it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub snooze_ms: Option<u64>,
}

/// A session window as reported to a client.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Window {
    pub id: String,
    pub opened_at: u64,
    pub closes_at: u64,
}

/// The counts that the API reports for one variant of an experiment.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct VariantCounts {
    pub assigned: usize,
    pub converted: usize,
}

/// The content of an [`Entry`].
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "e", rename_all = "snake_case", deny_unknown_fields)]
pub enum Event {
    Run(Run),
    Publish(Publish),
    Published {
        call: u64,
        status: u16,
        key: Option<Key>,
        state: Option<String>,
        step: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        closes_at: Option<u64>,
    },
    Refused {
        call: u64,
        code: String,
    },
    Unanswered {
        call: u64,
        why: String,
    },
    GaveUp {
        call: u64,
        why: String,
    },
    TakeBack {
        call: u64,
        user: String,
        id: String,
    },
    #[serde(rename = "taken_back")]
    Withdrawn {
        call: u64,
        user: String,
        id: String,
        state: String,
    },
    /// A publish with `expires_at`, or its withdrawal, has returned.
    Job {
        user: String,
        id: String,
        result: JobResult,
    },
    Hello {
        session: Session,
        user: String,
        device: String,
        node: String,
        visible: bool,
        max_in_flight: usize,
        open: Vec<Key>,
        #[serde(default, skip_serializing_if = "is_websocket")]
        transport: Transport,
    },
    Welcome {
        session: Session,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        window: Option<Window>,
    },
    CaughtUp {
        session: Session,
    },
    Window {
        session: Session,
        window: Window,
    },
    Offer {
        session: Session,
        key: Key,
        offer: u64,
        step: u64,
        at: u64,
        data: Value,
        payload: Value,
    },
    Withdraw {
        session: Session,
        key: Key,
        reason: String,
        at: u64,
    },
    Ack {
        session: Session,
        key: Key,
        step: Option<u64>,
        data: Value,
        reference: Option<i64>,
        /// The `step` of a dismiss.
        #[serde(default, skip_serializing_if = "is_zero")]
        data_step: u64,
    },
    Confirm {
        session: Session,
        key: Key,
        step: u64,
        state: String,
        yours: bool,
        at: u64,
        reference: Option<i64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        stored: Option<bool>,
    },
    Error {
        session: Session,
        code: String,
        retry: bool,
        reference: Option<i64>,
    },
    Visible {
        session: Session,
        visible: bool,
    },
    End {
        session: Session,
        leave: Leave,
    },
    Ended {
        session: Session,
        code: Option<u16>,
    },
    Fault {
        node: String,
        kind: Fault,
    },
    Outcome {
        key: Key,
        outcome: String,
        state: Option<String>,
        cursor: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        at: Option<u64>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        reason: Option<String>,
    },
    Last {
        key: Key,
        state: String,
    },
    Campaign {
        id: String,
        payload: Value,
    },
    DeleteCampaign {
        id: String,
    },
    Counted {
        id: String,
        totals: BTreeMap<String, u64>,
    },
    Merge {
        user: String,
        from: String,
    },
    Hooked {
        hook: String,
    },
    Received {
        hook: String,
        cursor: String,
    },
    Replica {
        node: String,
        shard: u16,
        applied_index: u64,
        state_hash: String,
    },
    Export {
        id: String,
    },
    Response {
        key: Key,
        state: String,
        step: u64,
        data: Value,
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        late: bool,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attributes: Option<Tags>,
    },
    Exported {
        id: String,
    },
    /// A `put` from the feed of changed responses. `row` is its key.
    CopyPut {
        row: String,
        campaign: String,
        response: Value,
    },
    /// A `delete` from that feed.
    CopyDelete {
        row: String,
    },
    /// A campaign's whole export, from a period in which that feed had no changes.
    Stored {
        campaign: String,
        responses: Vec<Value>,
    },
    Erase {
        user: String,
    },
    Erased {
        user: String,
    },
    DeleteResponse {
        key: Key,
    },
    ResponseDeleted {
        key: Key,
    },
    Survey {
        campaign: String,
    },
    Trigger {
        campaign: String,
        count: usize,
    },
    Track {
        campaign: String,
        user: String,
        id: String,
        matches: bool,
    },
    Tracked {
        campaign: String,
        user: String,
        id: String,
    },
    Variant {
        campaign: String,
        user: String,
        variant: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        window: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        assigned_at: Option<u64>,
    },
    Experiment {
        campaign: String,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        control: Option<String>,
        variants: BTreeMap<String, VariantCounts>,
    },
    Archive {
        id: String,
    },
    Archived {
        id: String,
    },
    /// The global cap is set, and applies to these campaigns from their start.
    Cap {
        max: usize,
        per_ms: u64,
        campaigns: Vec<String>,
    },
    /// The user is marked as having finished the campaign elsewhere, before it could reach the user.
    Imported {
        user: String,
        campaign: String,
    },
    /// The user's removal from the campaign's list has returned, and the user is not added again.
    Unlisted {
        campaign: String,
        user: String,
    },
    /// Users can request this campaign from its start.
    Requestable {
        campaign: String,
        on_request: OnRequest,
        automatic: bool,
    },
    Request {
        session: Session,
        id: String,
        reference: i64,
    },
    Requested {
        session: Session,
        id: String,
        result: String,
        reference: i64,
    },
    /// The session's token is a link to this campaign.
    Link {
        session: Session,
        campaign: String,
    },
    /// Every shard has at least this rule version throughout the run.
    Rules {
        version: u16,
    },
    EndCampaign {
        id: String,
    },
    /// The token of the session's hello, or of a renewal, has these tags.
    Tags {
        session: Session,
        tags: Tags,
    },
    /// The campaign requires all these tags from its start.
    Audience {
        campaign: String,
        tags: Tags,
    },
    /// The session's hello had this `idle_ms`.
    Idle {
        session: Session,
        idle_ms: u64,
    },
    ReportUse {
        session: Session,
    },
    Used {
        session: Session,
    },
    /// The session's last `visible` had `release`.
    Release {
        session: Session,
    },
}

impl Event {
    /// Returns the value of the `e` field.
    #[must_use]
    pub fn kind(&self) -> &'static str {
        match self {
            Event::Run(_) => "run",
            Event::Publish(_) => "publish",
            Event::Published { .. } => "published",
            Event::Refused { .. } => "refused",
            Event::Unanswered { .. } => "unanswered",
            Event::GaveUp { .. } => "gave_up",
            Event::TakeBack { .. } => "take_back",
            Event::Job { .. } => "job",
            Event::Withdrawn { .. } => "taken_back",
            Event::Hello { .. } => "hello",
            Event::Welcome { .. } => "welcome",
            Event::CaughtUp { .. } => "caught_up",
            Event::Window { .. } => "window",
            Event::Offer { .. } => "offer",
            Event::Withdraw { .. } => "withdraw",
            Event::Ack { .. } => "ack",
            Event::Confirm { .. } => "confirm",
            Event::Error { .. } => "error",
            Event::Visible { .. } => "visible",
            Event::End { .. } => "end",
            Event::Ended { .. } => "ended",
            Event::Fault { .. } => "fault",
            Event::Outcome { .. } => "outcome",
            Event::Last { .. } => "last",
            Event::Campaign { .. } => "campaign",
            Event::DeleteCampaign { .. } => "delete_campaign",
            Event::Counted { .. } => "counted",
            Event::Merge { .. } => "merge",
            Event::Hooked { .. } => "hooked",
            Event::Received { .. } => "received",
            Event::Replica { .. } => "replica",
            Event::Export { .. } => "export",
            Event::Response { .. } => "response",
            Event::Exported { .. } => "exported",
            Event::CopyPut { .. } => "copy_put",
            Event::CopyDelete { .. } => "copy_delete",
            Event::Stored { .. } => "stored",
            Event::Erase { .. } => "erase",
            Event::Erased { .. } => "erased",
            Event::DeleteResponse { .. } => "delete_response",
            Event::ResponseDeleted { .. } => "response_deleted",
            Event::Survey { .. } => "survey",
            Event::Trigger { .. } => "trigger",
            Event::Track { .. } => "track",
            Event::Tracked { .. } => "tracked",
            Event::Variant { .. } => "variant",
            Event::Experiment { .. } => "experiment",
            Event::Archive { .. } => "archive",
            Event::Archived { .. } => "archived",
            Event::Cap { .. } => "cap",
            Event::Imported { .. } => "imported",
            Event::Unlisted { .. } => "unlisted",
            Event::Requestable { .. } => "requestable",
            Event::Request { .. } => "request",
            Event::Requested { .. } => "requested",
            Event::Link { .. } => "link",
            Event::Rules { .. } => "rules",
            Event::EndCampaign { .. } => "end_campaign",
            Event::Tags { .. } => "tags",
            Event::Audience { .. } => "audience",
            Event::Idle { .. } => "idle",
            Event::ReportUse { .. } => "report_use",
            Event::Used { .. } => "used",
            Event::Release { .. } => "release",
        }
    }

    /// Returns the delivery that the event refers to, if any.
    #[must_use]
    pub fn key(&self) -> Option<&Key> {
        match self {
            Event::Published { key, .. } => key.as_ref(),
            Event::Offer { key, .. }
            | Event::Withdraw { key, .. }
            | Event::Ack { key, .. }
            | Event::Confirm { key, .. }
            | Event::Outcome { key, .. }
            | Event::Response { key, .. }
            | Event::DeleteResponse { key }
            | Event::ResponseDeleted { key }
            | Event::Last { key, .. } => Some(key),
            _ => None,
        }
    }
}

/// Whether a state is final.
#[must_use]
pub fn is_settled(state: &str) -> bool {
    matches!(state, "completed" | "dismissed" | "expired" | "withdrawn" | "dropped")
}
