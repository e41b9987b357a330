//! Every public path of the released commits still resolves, so that programs written against them still compile.
//!
//! Never edit these lists to follow a rename or a move. Keep the old path with a `pub use` instead.

use std::time::Duration;

use engage::client::{Backoff, Campaign, CampaignStatus, CampaignTotals, Cluster, ClusterStatus, Publish};
use serde_json::json;
use serde_json::value::to_raw_value;

/// Imports each path from `engage` without binding a name, because names repeat across modules.
macro_rules! assert_paths_exist {
    ($($($module:ident ::)+ {$($item:ident),*};)*) => {
        $(
            #[allow(unused_imports, reason = "resolving the import is the check")]
            use engage::$($module::)+{$($item as _),*};
        )*
    };
}

#[test]
fn publish_accepts_the_payload_types_of_both_releases() {
    let payload = json!({"title": "Hello"});
    let raw = to_raw_value(&payload).unwrap();
    assert_eq!(Publish::new("greeting", payload), Publish::new("greeting", raw.clone()));
    assert_ne!(Publish::new("greeting", json!({})), Publish::new("greeting", raw));
}

#[test]
fn released_structs_can_still_be_constructed() {
    let cluster = Cluster { cluster_id: "c1".to_owned(), nodes: Vec::new(), shards: Vec::new() };
    let status: ClusterStatus = serde_json::from_value(json!(cluster)).unwrap();
    assert_eq!(status.cluster, cluster);

    let campaign = Campaign {
        id: "nps".to_owned(),
        state: "running".to_owned(),
        revision: 1,
        audience: json!("everyone"),
        engagement: Some(to_raw_value(&json!({"payload": {"title": "Hello"}})).unwrap()),
        starts_at: None,
        ends_at: None,
        stop_after: None,
        ended_by: None,
        created_at: 1,
        totals: CampaignTotals::default(),
        warnings: Vec::new(),
    };
    let status: CampaignStatus = serde_json::from_str(&serde_json::to_string(&campaign).unwrap()).unwrap();
    assert_eq!((json!(status.campaign), status.responses), (json!(campaign), None));
}

#[test]
fn client_backoff_keeps_its_released_signatures() {
    let mut backoff = Backoff::default();
    assert_eq!(backoff.next_wait(800), Duration::from_millis(800));
    backoff.reset();
    assert!(backoff.next_wait(0) <= Duration::from_millis(250));
}

// The variants that 0.4.0 renamed. Only a real variant can be imported, so no stand-in passes this check.
assert_paths_exist! {
    config::secrets::Origin::{Created};
    ledger::Command::{CopyCampaign};
    ledger::campaign::CampaignEnd::{Deleted};
    ledger::campaign::CampaignReply::{Created};
    services::campaigns::PutOutcome::{Created, Existing};
}

// The client of 1f145af.
assert_paths_exist! {
    client::{Ack, AddressError, Answer, Api, ApiError, Backoff, Bye, Claims, ClientMessage, Cluster, ClusterNode,
        Confirm, ConnectError, Connection, Copied, Credential, Deliveries, Delivery, Dial, Ended, Event, EventStream,
        Hello, Key, Left, ManyItem, Notice, Offer, Outbox, OutboxFull, Outcome, OutcomesQuery, Pieces, Problem,
        Progress, Publish, Published, Received, Refusal, ServerMessage, Shard, Timeline, User, UserDevice, Verb,
        Welcome, Window, Withdraw};
    client::answer::{Buffered, Cluster, ClusterNode, Deliveries, Delivery, Ended, Event, Outcome, Shard, Timeline, User,
        UserDevice};
    client::api::{Api, OutcomesQuery};
    client::backoff::{Backoff};
    client::claims::{Claims};
    client::connection::{Connection, Dial, Left, SUBPROTOCOL};
    client::credential::{Credential};
    client::error::{ApiError, ConnectError, Problem};
    client::hello::{Ack, ClientMessage, Hello, Key};
    client::members::{Copied, Pieces};
    client::message::{Bye, Confirm, Notice, Offer, Progress, Received, Refusal, ServerMessage, Welcome, Window,
        Withdraw, parse_frame};
    client::outbox::{OUTBOX_MAX, Outbox, OutboxFull};
    client::publish::{ManyItem, Publish, Published};
    client::raw::{Answer, Verb};
    client::stream::{EventStream};
}

// The whole crate at f9d87e2.
assert_paths_exist! {
    backoff::{Backoff};
    bench::{BenchError, Report, Show, Stage, draw, run};
    bench::frames::{Frame, HEAD_BYTES, first, write_bytes, write_pong, write_text};
    bench::options::{Job, LoadTarget, Options, Own};
    bench::resources::{cpu_seconds, peak_bytes, resident_bytes, wakeups};
    bench::tally::{Tally};
    bench::waits::{Point, SLOT, Waits};
    blocking::{run};
    campaigns::{Answer, Answers, CampaignError, Campaigns, CampaignsParts, Was, field_of};
    cli::{run};
    client::{Ack, AddressError, Answer, Api, ApiError, Bye, Campaign, CampaignTotals, Claims, ClientMessage, Cluster,
        ClusterNode, Confirm, ConnectError, Connection, Copied, Credential, Deliveries, Delivery, Dial, Event,
        EventStream, Hello, Key, Left, ManyItem, NOBODY_THERE, Notice, Offer, Outbox, OutboxFull, Outcome,
        OutcomesQuery, Pieces, Problem, Progress, Publish, Published, Reader, Received, Refusal, ServerMessage, Shard,
        Timeline, Update, User, UserDevice, Verb, Webhook, Welcome, Window, Withdraw, WithdrawnEnd};
    client::answer::{Buffered, Cluster, ClusterNode, Deliveries, Delivery, Event, Outcome, Reader, Shard, Timeline,
        User, UserDevice, Webhook, WithdrawnEnd};
    client::api::{Api, OutcomesQuery};
    client::campaign::{Campaign, CampaignTotals};
    client::claims::{Claims, Credential};
    client::connection::{Connection, Dial, Left, SUBPROTOCOL};
    client::error::{ApiError, ConnectError, NOBODY_THERE, Problem};
    client::hello::{Ack, ClientMessage, Hello, Key};
    client::members::{Copied};
    client::message::{Bye, Confirm, Notice, Offer, Progress, Received, Refusal, ServerMessage, Update, Welcome, Window,
        Withdraw, parse_frame};
    client::outbox::{OUTBOX_MAX, Outbox, OutboxFull};
    client::pieces::{Pieces};
    client::publish::{ManyItem, Publish, Published};
    client::raw::{Answer, Verb};
    client::stream::{EventStream};
    clock::{Agreement, Asking, Band, Clocks, Reading, Stamper, agree_on, asking, cluster_ms, cluster_time, is_agreed,
        is_simulated, monotonic, monotonic_ms, next_multiple, reading, reading_of, simulate, wall_ms};
    cluster::{};
    cluster::addresses::{Addresses, speak_up};
    cluster::balancer::{Balancer};
    cluster::balancer_ops::{Group, GroupMembers, Leaders, OpError, ServeSteps, ShardOps, Step};
    cluster::balancer_step::{Live, Next, Wanted, next_step};
    cluster::directory::{Directory, DirectoryParts, Neighbour};
    cluster::directory_lease::{Claim, ProvenAt, Reign, Reigns};
    cluster::figures::{AllFigures, ServeFigures};
    cluster::forward::{Router, RouterParts};
    cluster::forward_serve::{ServeCalls};
    cluster::known_disks::{DiskState, KnownDisks, WentBack};
    cluster::links::{Answering, GuestConfig, GuestError, Host, LaneBound, LinkConfig, LinkRefusal, LinkSecret, LinkTls,
        LinkTlsError, LinkTlsFiles, LinkTuning, Links, Place, Seen, Starting, Unformed, ask_as_guest, hosts_at,
        look_at};
    cluster::membership::{Membership, MembershipParts, Roster, ServeMembership};
    cluster::membership_wipe::{Replicas, wipe_leftovers};
    cluster::membership_wire::{JoinError, JoinRequest, Welcome, founder_settings, not_now, read_answer,
        read_founder_settings};
    cluster::meta::{Difference, Member, MetaState, NODES_MAX, Placed, Settings, Standing};
    cluster::meta_command::{Command, Introduction, MetaRefusal, Reach, Reply};
    cluster::meta_group::{Meta, MetaLog};
    cluster::placement::{Nodes, Placement, Size, meta_voters, place};
    cluster::pulse::{About, Echo, Oneself, Owned, Pulse, Pulses, interval};
    cluster::status::{ClusterStatus};
    cluster::wall_clocks::{WallClocks};
    config::{AccessLog, ApiKey, Auth, Buffer, COMMIT_DELAY_MAX_MS, Cluster, Config, ConfigError, FILE_VARIABLE, Http,
        Limits, Log, LogFormat, Network, NetworkError, Node, Outcomes, PAYLOAD_MAX_BYTES, Problem, Role, Secret, Size,
        Span, Storage, Traces, UnitError, Webhooks, Window, shown_address};
    config::secrets::{AuthSecrets, ClusterSecrets, FILE_NAME, Origin, Secrets, SecretsError, adopt, are_configured,
        fill, read};
    demo::{Demo, DemoError, DemoOptions};
    dice::{Dice, dice, simulate};
    edge::{Edge};
    edge::admission::{Admitted, HelloAcks, HelloOrigin, admit, refusal};
    edge::assembler::{Assembler, Incoming};
    edge::client_queue::{ClientQueue, Due, Kind, Outgoing};
    edge::connection::{Connection};
    edge::connections::{Closing, Connections, NoRoom, OpenConnection};
    edge::conversation::{Closing, Conversation};
    edge::frames::{Frames, Incoming, Received};
    edge::outbox::{Ending, Outbox, OutboxError, Output, Queued};
    edge::rate::{Bucket, Buckets, Rate, Verdict};
    edge::routes::{Routes};
    edge::service::{SessionService};
    edge::session::{Heard, Session, Sight, Spoken, TellContext};
    edge::session::held::{HeldDeliveries};
    edge::session::pending::{Pending, PendingRequest};
    edge::session_handle::{SessionHandle};
    edge::sessions::{OpenSession, Sessions};
    edge::socket::{Socket, Writer, take};
    edge::socket_handle::{SocketHandle, SocketHandles};
    edge::stream::{Events};
    edge::token_keys::{ASK_EVERY, Answered, TokenKeys};
    edge::wire::{Frame, FrameKind, Violation, take_frame};
    feed::{};
    feed::filter::{Filter};
    feed::pages::{Expired, Feed, FeedError, GATHER, Page, states};
    feed::readers::{NoteError, ReaderStatus, all, end, note};
    fleet::{Fleet, FleetError, Plan, Progress};
    history::{HistoryError, Verdict, Violation, about, judge, read_files};
    history::acks_first::{violations};
    history::answered::{longest_publish_ms, violations};
    history::buffer::{violations};
    history::campaigns::{violations};
    history::connection::{AckAndAnswer, Connection};
    history::conservation::{Balance, violations};
    history::disturbance::{Faults, Noted, Span, Spans};
    history::error::{HistoryError};
    history::facts::{Call, Delivery, Facts, Name};
    history::fault::{Fault};
    history::file::{read_files, write};
    history::first_wins::{violations};
    history::hooked::{violations};
    history::key::{Key};
    history::live::{violations};
    history::merged::{as_one};
    history::never_again::{violations};
    history::nothing_lost::{violations};
    history::offer_count::{violations};
    history::one_holder::{violations};
    history::order::{Highest, Moment, Order};
    history::phantom::{violations};
    history::record::{Clocks, Entry, Fault, Key, Leave, Overflow, Publish, Run, Scope, Session, Targets, Transport,
        What, Window, is_settled};
    history::recorder::{Recorder};
    history::replicas::{violations};
    history::resume::{violations};
    history::server_time::{violations};
    history::undisturbed::{longest_ack_ms, violations};
    history::violation::{Violation, about, call_of, session_of};
    history::withdrawn::{violations};
    hooks::{Addresses, Failure, Hook, HookError, HookStatus, Hooks, HooksParts, HttpPost, Lookup, NAME_MAX_BYTES,
        Outgoing, Post, Received, Sealer, SystemLookup, Tried, Wanted, note_name, restored_note};
    http::{};
    http::answers::{Buffered, DeviceAnswer, FoundUsers, ItemOutcome, ItemResult, Published, Results, UserAnswer,
        WasMerged, WasReset, WasSignedOut, WindowAnswer, Withdrawn};
    http::asset::{Asset, answer};
    http::asyncapi::{serve};
    http::asyncapi::codes::{};
    http::asyncapi::schemas::{all, from_client, from_server};
    http::auth::{ApiKeys, Caller};
    http::backup::{shard};
    http::body::{Bound, read_json, read_json_or_nothing, without_mark};
    http::client_edge::{ClientEdge, routes};
    http::cluster::{ChangeAnswer, Cluster, ClusterAnswer, NodeAnswer, ShardAnswer, cluster, drain, remove};
    http::connect::{SUBPROTOCOL, upgrade};
    http::console::{routes};
    http::delivery_answers::{Deliveries, DeliveryAnswer, EngagementAnswer, Event, OutcomeLine, WaitsAnswer};
    http::exchange::{Exchange, Manners, exchange};
    http::figures::{BoundsAnswer, CountsAnswer, DiskAnswer, FiguresAnswer, LinkAnswer, MemberAnswer, NodeFiguresAnswer,
        OwnedAnswer, TimesAnswer, figures};
    http::health::{Health, NeededShards, routes};
    http::input::{Query, RouteParameters, Run, campaign, engagement, node, publishes_to, reader, user, webhook};
    http::kit::{routes};
    http::limits::{Bounds, Gate, Limits, Permit};
    http::many::{publish_many};
    http::messages::{};
    http::openapi::{answers, serve};
    http::openapi::schemas::{AnswersQuery, Campaign, CampaignPath, CampaignPause, CampaignUsers, ClientEvent,
        EngagementPath, Goals, Health, Item, ItemResult, Merge, NodePath, Octets, OutcomeEvent, OutcomeTable, Problem,
        Publish, PublishItems, PublishMany, PublishToUsers, ReadTo, ReaderPath, ReplayFrom, SignOut, UserPath, Webhook,
        WebhookPath};
    http::openapi::words::{ID_PATTERN, any_json, audience, campaign_engagement, campaign_state, code, code_option,
        device_id, health, id, item_status, json_text, listed_status, mode_option, node_state, of_api, of_messages,
        outcome, outcomes, payload, publish_status, reason, scope, scope_option, settle_on, settle_on_option, state,
        targets, targets_option, waits_for};
    http::origin::{Allowed, Origin, check, preflight};
    http::outcomes::{OutcomePage, json_line, outcomes, without_identity};
    http::problem::{CONTENT_TYPE, Problem, extractor_errors, no_route, other_methods};
    http::publish::{publish};
    http::replicas::{ReplicaAnswer, ReplicasAnswer, replicas};
    http::routes::{Access, ApiRoute, ROUTES, routes};
    http::sender::{Sender};
    http::server::{Server, ServerError, Settings, Site, bind};
    http::socket::{on_connect};
    http::state::{Api, ApiParts, CallError, Users};
    http::stream::{};
    http::tls::{Certificate, TlsError};
    http::user_search::{find};
    http::users::{deliveries, engagement, forget, reset, sign_out, user, withdraw};
    ledger::{Applied, Command, Ledger, Reply};
    ledger::campaign::{Audience, Campaign, CampaignEnd, CampaignReply, CampaignState, Change, Fixed, Reached, Wanted};
    ledger::campaigns::{CampaignView, RUNNING_MAX, Which};
    ledger::command::{Ack, Attach, By, Command, Departure, Greeting, Key, Visibility};
    ledger::effect::{Action, CloseReason, Effect, Offer, WithdrawReason};
    ledger::engagement::{DATA_MAX_BYTES, Engagement, PAYLOAD_MAX_BYTES, Payload, STEPS_MAX, Scope, SettleOn, Targets};
    ledger::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, GroupName, IdError, NoWindowId, NoteName, ReaderName,
        ShardId, UserId, WindowId};
    ledger::invariants::{Broken};
    ledger::ledger::{ADVANCE_USERS_MAX, Ledger};
    ledger::limits::{FOREVER_MAX, OUTCOMES_MAX_UNSET, Overflow, Settings};
    ledger::merge::{LED_ON_FOR, MERGES_MAX, MergeStep, Part};
    ledger::notes::{NOTES_MAX, Note, NoteReply, Notes};
    ledger::outcome::{CursorExpired, NoticeOutcome, Outcome, Reason, What};
    ledger::outcome_log::{OutcomeLog, OutcomePart, Spillable};
    ledger::past::{PastView};
    ledger::person::{SIGN_OUT_KEPT, SPACING_MAX};
    ledger::readers::{READERS_MAX, READER_SILENT_MAX, Reader, Readers};
    ledger::reply::{AckReply, Applied, AttachReply, Bound, Confirm, EndState, ListReply, MergeReply, PublishReply,
        Reply, State};
    ledger::search::{rank};
    ledger::snapshot::{Restore, SNAPSHOT_VERSION, SnapshotError, View};
    ledger::tags::{TAGS_MAX_BYTES, Tags, TagsError};
    ledger::time::{LedgerTime, Millis};
    ledger::totals::{Totals};
    ledger::version::{Version};
    ledger::view::{Counts, DeliveryView, DeviceView, EngagementView, FeedState, MergeView, OpenView, UserView, Waits};
    ledger::window::{Window};
    merges::{MergeError, Merges};
    mutant::{Mutant, Unfit, is_at_work, warning};
    node::{Node, NodeError, Progress, RunEnd, Signals, leave_to_owner, set_aside, slow_down_disk};
    node::backup::{BackupHeader, FileError, RestoreError, Summary, Writer, check, check_for, make_room, restore};
    node::check::{advice, check, expired, token};
    node::inner::{Foundation, Guest, Inner, Joining, MakeNetwork, Tune};
    owner::{};
    owner::attached::{AttachedConnection, AttachedConnections, SentBack, not_now};
    owner::edge_sender::{EdgeSender, LinkSender, NotDelivered};
    owner::limits::{Limits};
    owner::mailbox::{Mailbox, NotSent};
    owner::recent::{RecentlySettled, UnseenNotices};
    owner::registry::{ActorThread, Everyone, OwnedShards, Registry, Shared};
    owner::session_message::{NotReadable, SessionMessage};
    owner::user::{User};
    owner::work::{Asker, AttachRequest, AttachWord, Call, Decided, Errand, Notice, Part, Poster, Step, ToUser, Work};
    ports::{CarryOut, Done, Propose, ProposeError, Read, ReadError, ShardStatus};
    ports::backup::{Backup, BackupError};
    ports::calls::{CallError, Users};
    ports::figures::{Bounds, Counts, DiskFigures, Figures, Histogram, LinkFigures, Measure, MemberFigures, NodeFigures,
        OwnedFigures, Times};
    ports::joining::{Progress, Watcher};
    ports::members::{ClusterView, Members, MembershipError, NodeState, NodeView, ShardView};
    ports::network::{LinkUp, LinkWatch, Network, Unheard};
    ports::owners::{Owner, Owners};
    ports::peers::{Lane, NodeId, PeerAnswer, PeerError, Peers, Serve, Service};
    ports::replicas::{ReplicaBusy, ReplicaState, ReplicaStates, Replicas};
    ports::session::{AttachRefused, Attempt, Hold, Item, NewToken, Said, ToEdge, ToOwner};
    protocol::{};
    protocol::api::{};
    protocol::api::campaign::{ENGAGEMENT_FIELDS, FIELDS, USERS_MAX, read, users};
    protocol::api::cursor::{Cursor, CursorError};
    protocol::api::fields::{BodyError, Fields, new_id};
    protocol::api::fingerprint::{fingerprint};
    protocol::api::many::{ITEMS_MAX, Item, Many};
    protocol::api::publish::{FIELDS, FOREVER, ITEM_FIELDS, MAX_OFFERS, NOT_BEFORE, Notice, PRIORITY, Publish, REVISION,
        SPACING, STEPS, WAIT, WINDOW, in_other_words};
    protocol::batch::{Batch};
    protocol::client_message::{ClientMessage, NotJson, Token, parse};
    protocol::code::{Code, Meaning};
    protocol::duration::{DAY, DurationError, format, parse};
    protocol::frame::{FRAME_MESSAGES_MAX, Messages, begins_without_hello, parse};
    protocol::hello::{HELLO_KEYS_MAX, Hello, HelloAck, MAX_IN_FLIGHT_DEFAULT, MAX_IN_FLIGHT_MAX};
    protocol::json::{DEPTH_MAX, is_sound};
    protocol::kinds::{Drawn, Fault, answer_names, misspelt, read, reordered, replaced};
    protocol::origin::{Origin, is_loopback_host};
    protocol::percent::{decoded};
    protocol::post::{Post, parse};
    protocol::refusal::{Refusal};
    protocol::server_message::{Answer, Bye, ServerMessage, Welcome, state};
    protocol::token::{Claims, KeyError, Rules, SECRET_MIN_BYTES, TokenError, Verifier, long_keys_of, mint_hs256};
    shard::{ChangeError, Follower, Home, Identity, Leave, Members, MetaGroup, Owned, RamDisk, Replicated,
        SavedStateError, Seams, ShardError, Shards, ShardsConfig};
    shard::alone::{NoPeers, Nothing};
    shard::backup_file::{BackupHeader, BackupReader, FileError, Shard, Writer};
    shard::config::{ShardsConfig, Tuning};
    shard::error::{LogPlace, ShardError};
    shard::hash::{shard_of};
    shard::home::{Home};
    shard::identity::{Identity};
    shard::members::{Follower, Members};
    shard::meta_group::{MetaGroup};
    shard::replicated::{Replicated, SavedStateError};
    shard::restore::{NewNode, RestoreError, Summary, check, check_for, restore};
    shard::set_aside::{DATA, FOLDER, RESTORING, SetAsideError, finish, make_room, set_aside};
    shard::shards::{Seams, Shards};
    shard::slow_disk::{slow_down};
    telemetry::{DiskSpace, LOG_VARIABLE, LogError, LogFormat, MetricsError, Readings, SECONDS_BUCKETS, disk_space,
        hide_node, install_logs, install_metrics, judge_filter, open_files, record_certificate, render, resident_bytes,
        show_node, upkeep, write_gauge};
    telemetry::names::{ACKS_TOTAL, ACK_SECONDS, ACTORS, APPLY_SECONDS, BUFFERED_BYTES, BUFFERED_DELIVERIES, BUILD_INFO,
        CERTIFICATE_EXPIRY_TIMESTAMP_SECONDS, CLOCK_OFFSET_SECONDS, COMMIT_SECONDS, CONNECTIONS,
        CONNECTIONS_CLOSED_TOTAL, CONNECTIONS_OPENED_TOTAL, DISK_FREE_BYTES, DISK_SIZE_BYTES, ENTRY_COMMANDS,
        HTTP_REQUESTS_TOTAL, HTTP_REQUEST_SECONDS, LEASES_RUN_OUT_TOTAL, LEDGER_BYTES, LIMITED_TOTAL, LINK_BYTES_TOTAL,
        LINK_MESSAGES_TOTAL, LINK_NOT_SENT_TOTAL, LINK_OPENED_TOTAL, LINK_QUEUE_BYTES, LINK_REFUSED_TOTAL,
        LINK_ROUND_TRIP_SECONDS, LINK_UP, LOG_SYNC_SECONDS, MESSAGES_RECEIVED_TOTAL, MESSAGES_SENT_TOTAL,
        NOTICES_SEEN_TOTAL, NOTICES_SENT_TOTAL, OFFERS_TOTAL, OUTCOMES_TOTAL, OUTCOME_READER_HELD_PERCENT,
        PROCESS_OPEN_FDS, PROCESS_RESIDENT_BYTES, PROPOSALS_TOTAL, PUBLISHES_TOTAL, PUBLISH_SECONDS, READY,
        REDELIVERY_AFTER_ACK_TOTAL, REFUSED_CREDENTIALS_TOTAL, RESERVE_NEEDED_TOTAL, SESSION_ATTACHES_TOTAL,
        SESSION_DROPPED_TOTAL, SHARD_APPLIED_INDEX, SHARD_ELECTIONS_TOTAL, SHARD_LAG, SHARD_LEADER, SHARD_LOG_BYTES,
        SHARD_OWNER, SHARD_QUEUED, SHARD_QUORUM_AGE_MS, SHARD_SNAPSHOT_INDEX, SHARD_TERM, SNAPSHOTS_INSTALLED_TOTAL,
        SNAPSHOTS_SENT_TOTAL, SNAPSHOTS_TOTAL, SNAPSHOT_SECONDS, SPANS_LOST_TOTAL, USERS, WEBHOOK_FAILURES_TOTAL,
        WEBHOOK_OUTCOMES_TOTAL};
    traces::{Caller, Commit, RequestSpan, Settings, StartError, are_wanted, confirmed, end, judge, offered, start};
}

// The paths that were added up to 5274d2f.
assert_paths_exist! {
    backup::{BackupError, BackupName, BackupProblem, Draft, Exports, Fetcher, Inventory, Location, Origin, Published,
        Schedule, StoredBackup, is_future};
    client::{AttributeInUse, AttributesInUse, AudienceEstimate, AuditEntry, CampaignDefinition, CampaignExplanation,
        CampaignGoal, CampaignList, CampaignRevision, CampaignStatus, CampaignTest, CampaignTrigger, CampaignVariant,
        Cap, ClusterHealth, ClusterStatus, Experiment, HealthProblem, HealthState, IntoPayload, Link, Links,
        OutcomeDetails, PutCondition, QuestionProgress, QuestionSummary, Requested, ResponseExport, ResponseSearch,
        ResponseStorage, ResponsesQuery, SaveOptions, Summary, SummaryGroup, SummaryQuery, TeamSettings, TimeRange,
        Track, Tracked, UserAttributes, VariantResult, Visitor, Zone};
    client::answer::{ClusterStatus, OutcomeDetails, Zone};
    client::audiences::{AttributeInUse, AttributesInUse, AudienceEstimate};
    client::audit::{AuditEntry};
    client::campaign::{CampaignList, CampaignStatus, CampaignTest, CampaignTrigger, ResponseStorage};
    client::experiment::{CampaignGoal, CampaignVariant, Experiment, VariantResult};
    client::health::{ClusterHealth, HealthProblem, HealthState};
    client::message::{Requested};
    client::publish::{IntoPayload};
    client::results::{QuestionProgress, QuestionSummary, ResponseExport, ResponseSearch, ResponsesQuery, Summary,
        SummaryGroup, SummaryQuery, TimeRange};
    client::revisions::{CampaignDefinition, CampaignRevision, PutCondition, SaveOptions};
    client::targeting::{CampaignExplanation, Track, Tracked, UserAttributes};
    client::webhooks::{WebhookDetails, WebhookSettings, WebhookTest};
    cluster::{addresses, balancer_ops, balancer_step, directory_lease, figures, forward_serve, membership_wipe,
        membership_wire, meta_command, meta_group, placement, pulse};
    cluster::balancer::ops::{Group, GroupMembers, Leaders, OpError, ServeSteps, ShardOps, Step};
    cluster::balancer::placement::{Nodes, Placement, Size, meta_voters, place};
    cluster::balancer::step::{GroupTarget, Live, LiveNodes, Next, NextAction, Wanted, is_copying, next_step};
    cluster::balancer::zones::{Zones};
    cluster::directory::{PeerHeartbeat};
    cluster::directory::heartbeat::{About, Echo, Heartbeat, Heartbeats, LocalReport, NodeReport, Oneself, Owned, Pulse,
        Pulses, interval};
    cluster::directory::lease::{Claim, OwnerTerm, OwnerTerms, ProvenAt, Reign, Reigns};
    cluster::directory::problems::{ProblemExchange};
    cluster::forward::serve::{ServeCalls};
    cluster::known_disks::{DiskRollback, HistorySupport, OnlyMember, PeerDisks};
    cluster::links::{JoinerConfig, JoinerError, LaneLimit, LinkRejection, NodeInfo, ProbeResult, ProbedAddress,
        StartupListener, members_at, probe_address, send_join_request};
    cluster::membership::addresses::{Addresses, announce_moved_members, speak_up};
    cluster::membership::wipe::{Replicas, wipe_leftovers};
    cluster::membership::wire::{JoinError, JoinRequest, Welcome, decode_bootstrap_settings, decode_join_response,
        encode_bootstrap_settings, encode_retry_later, founder_settings, not_now, read_answer, read_founder_settings};
    cluster::meta::{MemberStatus, NodeProfile, ShardPlacement};
    cluster::meta::command::{Command, Introduction, MetaRefusal, MetaRejection, Reach, Reply};
    cluster::meta::group::{Meta, MetaLog};
    cluster::metrics::{AllFigures, MetricsCollector, MetricsService, ServeFigures};
    cluster::run_history::{RunHistory};
    cluster::shed::{ShedRouter};
    config::{Analytics, Backup, BackupUrl, BackupUrlError, Campaigns, Oidc, OidcRoles, Privacy, ProxyUrl, Responses,
        Views, Visitors};
    edge::{conversation};
    edge::admission::{check_renewal, device_for, permit};
    edge::client_handler::{ClientHandler, Closing, Conversation};
    edge::connections::{AdmissionError};
    edge::schedule::{REATTACHES_MAX, Schedule};
    edge::session::{ClientRequest, EdgeContext, RequestOutcome, ShardObservation};
    edge::shed::{Shedder};
    edge::token_keys::{REFRESH_INTERVAL_MIN, RefreshDone};
    edge::tracking::{ClientEvent};
    events::{};
    http::{answers, asyncapi, auth, backup, body, client_edge, cluster, connect, delivery_answers, exchange, figures,
        health, input, kit, limits, many, messages, openapi, origin, outcomes, publish, replicas, sender, socket,
        stream, tls, user_search, users};
    http::admin::backup::{shard};
    http::admin::cluster::{ChangeAnswer, ChangeBody, Cluster, ClusterAnswer, ClusterBody, HealthBody, HealthProblemBody,
        NodeAnswer, NodeBody, ShardAnswer, ShardBody, ZoneBody, cluster, drain, remove};
    http::admin::health::{Health, NeededShards, routes};
    http::admin::metrics::{BoundsAnswer, BoundsBody, CountsAnswer, CountsBody, DiskAnswer, DiskBody, FiguresAnswer,
        FiguresBody, LinkAnswer, LinkBody, MemberAnswer, MemberBody, NodeFiguresAnswer, NodeFiguresBody, OwnedAnswer,
        OwnedBody, TimesAnswer, TimesBody, figures};
    http::admin::replicas::{ReplicaAnswer, ReplicaBody, ReplicasAnswer, ReplicasBody, replicas};
    http::admin::shed::{ShedBody, shed};
    http::api::bulk::{publish_many};
    http::api::delivery_responses::{Deliveries, DeliveryAnswer, DeliveryBody, EngagementAnswer, EngagementBody, Event,
        OutcomeLine, WaitsAnswer, WaitsBody};
    http::api::outcomes::{OutcomePage, json_line, outcomes, without_identity};
    http::api::publish::{publish};
    http::api::responses::{Buffered, DeviceAnswer, DeviceBody, FoundUsers, ItemOutcome, ItemResult, Published, Results,
        UserAnswer, UserBody, WasMerged, WasReset, WasSignedOut, WindowAnswer, WindowBody, Withdrawn};
    http::api::user_search::{find};
    http::api::users::{deliveries, engagement, forget, reset, sign_out, user, withdraw};
    http::asset::{respond};
    http::clients::connect::{SUBPROTOCOL, upgrade};
    http::clients::edge::{ClientEdge, routes};
    http::clients::messages::{};
    http::clients::stream::{};
    http::middleware::auth::{ApiKeys, Caller};
    http::middleware::exchange::{Exchange, ExchangeSettings, Manners, exchange};
    http::middleware::limits::{Bounds, Gate, Limits, Permit};
    http::middleware::origin::{Allowed, Origin, check, preflight};
    http::middleware::sender::{Sender};
    http::request::body::{BodyLimits, Bound, read_json, read_json_or_nothing, without_mark};
    http::request::input::{Query, RouteParameters, Run, campaign, engagement, node, publishes_to, reader, user,
        webhook};
    http::server::socket::{on_connect};
    http::server::tls::{Certificate, TlsError};
    http::spec::asyncapi::{serve};
    http::spec::asyncapi::codes::{};
    http::spec::asyncapi::schemas::{all, from_client, from_server};
    http::spec::openapi::{answers, serve, words};
    http::spec::openapi::enums::{ID_PATTERN, answers_condition_option, any_json, attributes, audience,
        campaign_engagement, campaign_state, code, code_option, condition_option, device_id, explain_reason, health,
        health_state, id, item_status, json_text, listed_status, mode_option, node_state, of_api, of_messages,
        on_request, outcome, outcomes, payload, publish_status, reason, scope, scope_option, settle_on,
        settle_on_option, shared_values, show_on_option, state, stored_attributes, targets, targets_option, value_types,
        verdict, waits_for};
    http::spec::openapi::schemas::{AnswersQuery, AudienceUsersRequest, Campaign, CampaignLinks, CampaignPath,
        CampaignPause, CampaignTest, CampaignUsers, ClientEvent, EngagementPath, EstimateRequest, Goals, Health, Item,
        ItemResult, LookupRequest, Merge, NodePath, Octets, OutcomeEvent, OutcomeTable, Problem, Publish, PublishItems,
        PublishMany, PublishToUsers, Quotas, ReadTo, ReaderPath, ReplayFrom, ResponseTable, SignOut, SummaryQuery,
        TimeRangeQuery, Trigger, UserEvent, UserPath, WarningsOnly, Webhook, WebhookPath};
    http::views::{routes};
    interfaces::{CarryOut, Done, EffectSink, Propose, ProposeError, Read, ReadError, ShardStatus, figures};
    interfaces::backup::{Backup, BackupError, CutError, CutId, Cuts, EXPORTS_MAX, FrozenShard, PausedShard};
    interfaces::calls::{CallError, Users};
    interfaces::events::{ClusterEvents, EventNames};
    interfaces::health::{ClusterHealth, HealthProblem, HealthState};
    interfaces::health::codes::{BACKUP_FAILING, BACKUP_OVERDUE, DISK_DAMAGED, DISK_STALLED, LEDGER_FULL,
        LEDGER_NEARLY_FULL, LINK_BROKEN, METADATA_AT_RISK, NODE_DRAINING, NODE_JOINING, NODE_LEAVING, NODE_NOT_READY,
        NODE_UNREACHABLE, NOT_JOINED, NO_LEADER, NO_QUORUM, REPLICAS_BEHIND, RESPONSE_STORE_NEARLY_FULL,
        TOO_FEW_REPLICAS};
    interfaces::joining::{Progress, Watcher};
    interfaces::members::{ClusterView, Members, MembershipError, NodeState, NodeView, ShardView, ZoneView};
    interfaces::metrics::{Bounds, ClusterMetricsSource, ConfiguredLimits, Counts, DiskFigures, DiskMetrics, Figures,
        Histogram, Latencies, LinkFigures, LinkMetrics, LocalMetrics, Measure, MemberFigures, MemberMetrics,
        NodeFigures, NodeMetrics, OwnedFigures, OwnedShardMetrics, Times};
    interfaces::network::{IdentityRejection, LinkUp, LinkWatch, Network, Unheard};
    interfaces::owners::{Owner, Owners};
    interfaces::peers::{Lane, NodeId, PeerAnswer, PeerError, PeerResponder, Peers, Serve, Service};
    interfaces::read::{Answer, Query, Read, ReadError};
    interfaces::replicas::{ReplicaBusy, ReplicaState, ReplicaStates, Replicas};
    interfaces::session::{AttachRefused, Attempt, DeviceMessage, Hold, Item, LinkRevocation, NewToken, Said, ToEdge,
        ToOwner};
    interfaces::shed::{SHED_COUNT_MAX, Shed, ShedError, ShedLocal};
    ledger::{campaigns, command, effect, engagement, ids, limits, notes, outcome, outcome_log, past, person, readers,
        reply, snapshot, tags, time, totals, version, view, window};
    ledger::advance::{ADVANCE_USERS_MAX, SWEPT_USERS_MAX};
    ledger::audit::{AUDIT_ENTRIES_MAX, AuditEntry};
    ledger::campaign::{CampaignSpec};
    ledger::campaign::assignment_list::{AssignmentPage, AssignmentRow};
    ledger::campaign::catalog::{CampaignCopy, CatalogScope, DefinitionPage};
    ledger::campaign::experiment::{ArmCounts, Goal, VARIANTS_MAX, Variant, WITHIN_MAX, Winner};
    ledger::campaign::explain::{Cause, Explanation};
    ledger::campaign::follow_up::{REMEMBER_MAX};
    ledger::campaign::link::{LinkQuery, LinkState};
    ledger::campaign::options::{CampaignOptions, OnRequest, ROLLOUT_ALL};
    ledger::campaign::registry::{CampaignFilter, CampaignView, KNOWN_MAX, RUNNING_MAX, TARGETING_MAX_BYTES, Which};
    ledger::campaign::revisions::{Edit, HistoryQuery, HistoryReply, Precondition, REVISIONS_MAX, REVISIONS_MAX_BYTES,
        REVISIONS_PER_REPLY, Revision};
    ledger::campaign::sample::{AudienceCounts, MemberPage, MemberQuery, Population, Sample, SampleQuery, SampleTopic,
        TESTED_MAX};
    ledger::campaign::tags::{TAGS_MAX_BYTES, Tags, TagsError};
    ledger::campaign::team::{CAP_MAX, Cap, Retention, TeamSettings};
    ledger::campaign::totals::{Totals};
    ledger::capacity::{Capacity};
    ledger::invariants::{InvariantViolation};
    ledger::ledger::{SWEPT_USERS_MAX};
    ledger::merge::{REDIRECT_RETENTION};
    ledger::model::command::{Ack, Attach, By, Command, Defer, Departure, Greeting, Key, Visibility};
    ledger::model::duration::{DAY, DurationError, format, parse};
    ledger::model::effect::{Action, CloseReason, Effect, Offer, PersonalValues, Resume, Round, WithdrawReason};
    ledger::model::engagement::{CHECKLIST_KIND, DATA_MAX_BYTES, Engagement, PAYLOAD_MAX_BYTES, Payload, STEPS_MAX,
        Scope, SettleOn, Targets};
    ledger::model::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, EventId, EventName, GroupName, IdError,
        NoWindowId, NoteName, ReaderName, ShardId, UserId, VariantId, WindowId};
    ledger::model::limits::{FOREVER_MAX, HashKey, OUTCOMES_MAX_UNSET, Overflow, Settings};
    ledger::model::reply::{AckReply, Applied, AttachReply, AttributesReply, Bound, Confirm, EndState, ExceededLimit,
        ListReply, MergeReply, PublishReply, Reply, RequestReply, State, TestReply, TrackReply};
    ledger::model::time::{LedgerTime, Millis};
    ledger::model::version::{Version};
    ledger::model::view::{Counts, DeliveryView, DeviceView, EngagementView, FeedState, MergeView, OpenView, UserView,
        Waits};
    ledger::model::window::{Window};
    ledger::outcomes::log::{OutcomeLog, OutcomePart, Spillable};
    ledger::outcomes::outcome::{CursorExpired, NoticeOutcome, Outcome, OutcomeKind, Reason, What};
    ledger::outcomes::past::{PastView};
    ledger::outcomes::readers::{READERS_MAX, READER_SILENT_MAX, Reader, Readers};
    ledger::personalize::{PlaceholderError, fill, first_error, resolve, unlisted};
    ledger::privacy::export::{CampaignExport, ExportPage, UserState};
    ledger::responses::{Cause, PendingDuplicate, Response, ResponseChange, ResponseKey, ResponseRecord, StorageEffects};
    ledger::responses::deletion::{DELETIONS_MAX, Deletion, DeletionReply, Expiry};
    ledger::responses::filter::{ANSWER_PREFIX, ResponseFilter};
    ledger::responses::import::{Import};
    ledger::responses::layouts::{LAYOUTS_MAX, LAYOUT_CHANGES_MAX, Layouts};
    ledger::responses::pairing::{LayoutChange, LayoutWarning};
    ledger::responses::query::{CampaignUsage, PlainSummarySpec, ResponseQuery, ResponseReply, StoreUsage, TimeRange};
    ledger::responses::question_map::{Label, MappedQuestion, Origin, QuestionMap};
    ledger::responses::questions::{Question, QuestionKind, Score};
    ledger::responses::summary::{ATTRIBUTES_MAX, BY_LANGUAGE, BY_VARIANT, Counter, GroupKey, GroupTally, Interval,
        PageCursor, Progress, QuestionTally, SummarySpec, Tally};
    ledger::storage::notes::{NOTES_MAX, Note, NoteReply, Notes};
    ledger::storage::snapshot::{Restore, SNAPSHOT_VERSION, SnapshotError, View};
    ledger::targeting::{Identity};
    ledger::targeting::attributes::{ATTRIBUTES_MAX, ATTRIBUTES_MAX_BYTES, AttributePatch, Attributes, AttributesError,
        NAME_MAX_BYTES, Scalar, Value, is_name};
    ledger::targeting::condition::{CONDITION_MAX_BYTES, Comparison, Condition, ConditionError, Inputs,
        stray_space_warning};
    ledger::targeting::device::{CONTEXT_KEYS_MAX, CONTEXT_MAX_BYTES, DeviceContext, SHOW_ON_MAX_BYTES};
    ledger::targeting::lookup::{LookupPage, LookupQuery};
    ledger::targeting::number::{Number};
    ledger::targeting::picker::{PickerView};
    ledger::targeting::query::{TargetingQuery, TargetingReply};
    ledger::targeting::trigger::{Evaluation, Event, Track, Trigger};
    ledger::targeting::usage::{AttributeUsage, NameUsage, ValueType};
    ledger::targeting::writes::{Identify};
    ledger::user::profile::{SIGN_OUT_KEPT, SIGN_OUT_RETENTION, SPACING_MAX};
    mutant::{SelectionError, is_active};
    node::{inner};
    node::backup::{CutError, DataDirs, Input, ShardId, check_input, restore_input};
    node::check::{backup_advice, memory_advice};
    node::core::{CoreInputs, Foundation, Guest, Inner, JoinTransport, Joining, MakeNetwork, NodeCore, Tune};
    owner::attached::{PendingReattach, reattach_request};
    owner::payload_cache::{PayloadCache, PayloadId};
    owner::registry::{ClusterUsers};
    owner::session_message::{DecodeError};
    owner::work::{AttachResponse, CampaignRequest, CommandResult, ConnectionItems, PostingDevice, QueuedCommand,
        ReplyGuard, ReplyTo, StepOutput};
    protocol::{duration, refusal};
    protocol::api::{many};
    protocol::api::bulk::{BulkPublish, ITEMS_MAX, Item, Many};
    protocol::api::campaign::{patch};
    protocol::api::publish::{equivalent_form};
    protocol::api::targeting::{PROPERTIES_MAX_BYTES, attribute_patch, event};
    protocol::json::{is_portable};
    protocol::kinds::{BuiltInView, unmatchable};
    protocol::personalize::{NAMES_MAX, check, is_name, warnings};
    protocol::rejection::{Refusal, Rejection};
    protocol::server_message::{AckResponse, respond_to_request};
    protocol::token::{Access, TAGS_CLAIM};
    services::campaigns::{Answer, Answers, CampaignError, Campaigns, CampaignsParts, GROUPS_MAX, Page, PutOutcome,
        Responses, Selection, Storage, VALUES_MAX, Was, field_of};
    services::campaigns::statistics::{Arm, Comparison, Verdict, compare};
    services::merges::{MergeError, Merges, TokenHolder};
    services::outcome_feed::filter::{Filter};
    services::outcome_feed::pages::{Expired, Feed, FeedError, GATHER, Page, READ_DELAY, states};
    services::outcome_feed::readers::{NoteError, ReaderStatus, all, end, note, store_position};
    services::tracking::{EventError, Events, Triggers};
    services::webhooks::{Addresses, ChatFormat, Failure, Hook, HookError, HookStatus, Hooks, HooksParts, HttpPost,
        Listener, Lookup, NAME_MAX_BYTES, Outgoing, Post, Received, Rejections, Rights, Sealer, SystemLookup,
        TestResult, Tried, Wanted, WebhookSpec, note_name, restored_note};
    shard::{ShardPorts, backup_file, home, identity, members, meta_group, replicated, restore, set_aside, slow_disk};
    shard::backup::data_dir::{DataDirError, DataDirs, RecoveredShard};
    shard::backup::file::{BackupHeader, BackupReader, FileError, Shard, Writer};
    shard::backup::restore::{Input, NewNode, RestoreError, Summary, check, check_for, check_input, restore,
        restore_input};
    shard::data_dir::home::{Home};
    shard::data_dir::identity::{Identity};
    shard::data_dir::set_aside::{DATA, FOLDER, RESTORING, SetAsideError, finish, make_room, set_aside};
    shard::error::{LogLocation};
    shard::group::meta_group::{MetaGroup};
    shard::log::slow_disk::{slow_down};
    shard::replication::members::{Follower, Members};
    shard::shards::{ShardPorts};
    shard::snapshot::{};
    shard::state::replicated::{Replicated, SavedStateError};
    telemetry::{Stderr, available_memory, check_filter};
    telemetry::names::{ATTRIBUTES_DROPPED_TOTAL, BACKUP_AGE_SECONDS, BACKUP_FAILURES_TOTAL, BACKUP_INTERVAL_SECONDS,
        CONNECTIONS_MAX, CONNECTIONS_SHED_TOTAL, ERASE_WITHIN_SECONDS, ERASURE_PENDING_SECONDS, EVENTS_TOTAL, HEALTH,
        HEALTH_PROBLEM, JWKS_KEYS, JWKS_STALE, LEDGER_MAX_BYTES, LEDGER_TIME_AHEAD_MS, LOG_LINES_DROPPED_TOTAL,
        MEMORY_MAX_BYTES, OUTCOMES_EVICTED_TOTAL, OVERLOAD_LEVEL, RESPONSES_BYTES, RESPONSES_MAX_BYTES,
        STORAGE_DAMAGE_TOTAL, VISITOR_OUTCOMES_REDUCED_TOTAL, WEBHOOK_REJECTED_TOTAL, WEBHOOK_STATE,
        ZONE_GROUPS_AT_RISK};
    telemetry::traces::{Caller, Commit, RequestSpan, Settings, StartError, are_wanted, check_url, confirmed, end,
        is_enabled, judge, offered, start};
    tools::bench::{BenchError, Crowd, Report, Show, Stage, draw, run, run_acked, run_answers, run_conditions,
        run_experiment, run_freeing, run_history, run_personalized, run_visitors, run_waiting_survey, run_with_pids};
    tools::bench::frames::{Frame, HEAD_BYTES, first, write_bytes, write_close, write_pong, write_text};
    tools::bench::options::{HISTORY_CAMPAIGN_COUNT, Job, LoadTarget, Options, Own, PAGE_VIEW_RATE, TRIGGER_RATE};
    tools::bench::resources::{cpu_seconds, peak_bytes, resident_bytes, wakeups};
    tools::bench::tally::{Tally};
    tools::bench::waits::{Point, SLOT, Waits};
    tools::demo::{Demo, DemoError, DemoOptions};
    tools::history::{HistoryError, Verdict, Violation, about, acks_first, answered, buffer, campaigns, check_history,
        conservation, first_wins, hooked, judge, live, merged, never_again, nothing_lost, offer_count, one_holder,
        phantom, read_files, replicas, resume, server_time, undisturbed, withdrawn};
    tools::history::connection::{AckAndAnswer, AckRecord, Connection};
    tools::history::disturbance::{Faults, Noted, RecordedFault, Span, Spans};
    tools::history::error::{HistoryError};
    tools::history::facts::{Call, Delivery, Facts, Name};
    tools::history::fault::{Fault};
    tools::history::file::{read_files, write};
    tools::history::key::{Key};
    tools::history::order::{Highest, Moment, Order};
    tools::history::record::{Clocks, Entry, Event, Fault, Key, Leave, OnRequest, Overflow, Publish, Run, Scope, Session,
        Targets, Transport, VariantCounts, What, Window, is_settled};
    tools::history::recorder::{Recorder};
    tools::history::rules::acks_first::{violations};
    tools::history::rules::answered::{longest_publish_ms, violations};
    tools::history::rules::buffer::{violations};
    tools::history::rules::campaigns::{violations};
    tools::history::rules::cap::{violations};
    tools::history::rules::conservation::{Balance, violations};
    tools::history::rules::first_wins::{violations};
    tools::history::rules::hooked::{violations};
    tools::history::rules::live::{violations};
    tools::history::rules::merged::{as_one, with_final_ids};
    tools::history::rules::never_again::{violations};
    tools::history::rules::nothing_lost::{violations};
    tools::history::rules::offer_count::{violations};
    tools::history::rules::one_holder::{violations};
    tools::history::rules::phantom::{violations};
    tools::history::rules::replicas::{violations};
    tools::history::rules::requests::{violations};
    tools::history::rules::responses::{violations};
    tools::history::rules::resume::{violations};
    tools::history::rules::server_time::{violations};
    tools::history::rules::triggers::{violations};
    tools::history::rules::undisturbed::{longest_ack_ms, violations};
    tools::history::rules::variants::{violations};
    tools::history::rules::withdrawn::{violations};
    tools::history::violation::{Violation, about, call_of, session_of};
    tools::local_cluster::{Fleet, FleetError, Plan, Progress};
    util::backoff::{Backoff};
    util::blocking::{run};
    util::clock::{AHEAD_REPORTED_MS, Agreement, Asking, Band, Clocks, QueryGuard, Reading, Stamper, agree_on, asking,
        begin_query, cluster_ms, cluster_time, is_agreed, is_simulated, ledger_ahead_ms, ledger_ahead_warning,
        monotonic, monotonic_ms, next_multiple, reading, reading_of, simulate, wall_ms};
    util::in_flight::{InProgress, InProgressGuard};
    util::rng::{Dice, SharedRng, dice, rng, simulate};
}

// The paths that were added up to df277f4.
assert_paths_exist! {
    ledger::campaign::registry::{CatalogScope};
    ledger::campaigns::{CatalogScope};
    ledger::targeting::tags::{TAGS_MAX_BYTES, Tags, TagsError};
    telemetry::names::{RETENTION_LAG_SECONDS};
}

// The paths that were added up to 9293ea4.
assert_paths_exist! {
    cluster::links::admission::{Admission, Candidate, Denial, RejectingPeer};
    ledger::command::{ImportChange};
    ledger::model::command::{ImportChange};
    ledger::model::reply::{ImportReply};
    ledger::privacy::export::{UserExtras};
    ledger::reply::{ImportReply};
    ledger::targeting::lookup::{Contact};
    ledger::targeting::recorded::{RecordedProperties, RecordedValues};
}
