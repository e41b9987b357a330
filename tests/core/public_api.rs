//! Every path of `engage::client` in 0.8.0 still resolves, so that programs written against it still compile.
//!
//! Never edit this list to follow a rename or a move.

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
fn publish_accepts_values_and_raw_json() {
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

assert_paths_exist! {
    client::{Ack, AddressError, Answer, Api, ApiError, AttributeInUse, AttributesInUse, AudienceEstimate, AuditEntry,
        Backoff, BulkItem, BulkPublished, Bye, Campaign, CampaignDefinition, CampaignExplanation, CampaignGoal,
        CampaignList, CampaignRevision, CampaignStatus, CampaignTest, CampaignTotals, CampaignTrigger, CampaignVariant,
        Cap, Claims, ClientMessage, Cluster, ClusterHealth, ClusterNode, ClusterStatus, Confirm, ConnectError,
        Connection, Copied, Credential, Deliveries, Delivery, Dial, Ended, Event, EventStream, Experiment,
        HealthProblem, HealthState, Hello, IntoPayload, Key, Left, Link, Links, ManyItem, NOBODY_THERE, Notice, Offer,
        Outbox, OutboxFull, Outcome, OutcomeDetails, OutcomesQuery, Pieces, Problem, Progress, Publish, Published,
        PutCondition, QuestionProgress, QuestionSummary, Reader, Received, Refusal, Requested, ResponseExport,
        ResponseSearch, ResponseStorage, ResponsesQuery, SaveOptions, ServerMessage, Shard, Summary, SummaryGroup,
        SummaryQuery, TeamSettings, TimeRange, Timeline, Track, Tracked, Update, User, UserAttributes, UserDevice,
        VariantResult, Verb, Visitor, Webhook, Welcome, Window, Withdraw, WithdrawnEnd, Zone};
    client::answer::{Buffered, Cluster, ClusterNode, ClusterStatus, Deliveries, Delivery, Ended, Event, Outcome,
        OutcomeDetails, Reader, Shard, Timeline, User, UserDevice, Webhook, WithdrawnEnd, Zone};
    client::api::{Api, OutcomesQuery};
    client::audiences::{AttributeInUse, AttributesInUse, AudienceEstimate};
    client::audit::{AuditEntry};
    client::backoff::{Backoff};
    client::campaign::{Campaign, CampaignList, CampaignStatus, CampaignTest, CampaignTotals, CampaignTrigger,
        ResponseStorage};
    client::claims::{Claims, Credential};
    client::connection::{Connection, Dial, Left, SUBPROTOCOL};
    client::credential::{Credential};
    client::error::{ApiError, ConnectError, NOBODY_THERE, Problem};
    client::experiment::{CampaignGoal, CampaignVariant, Experiment, VariantResult};
    client::health::{ClusterHealth, HealthProblem, HealthState};
    client::hello::{Ack, ClientMessage, Hello, Key};
    client::members::{Copied, Pieces};
    client::message::{Bye, Confirm, Notice, Offer, Progress, Received, Refusal, Requested, ServerMessage, Update,
        Welcome, Window, Withdraw, parse_frame};
    client::outbox::{OUTBOX_MAX, Outbox, OutboxFull};
    client::pieces::{Pieces};
    client::publish::{BulkItem, BulkPublished, IntoPayload, ManyItem, Publish, Published};
    client::raw::{Answer, Verb};
    client::results::{QuestionProgress, QuestionSummary, ResponseExport, ResponseSearch, ResponsesQuery, Summary,
        SummaryGroup, SummaryQuery, TimeRange};
    client::revisions::{CampaignDefinition, CampaignRevision, PutCondition, SaveOptions};
    client::stream::{EventStream};
    client::targeting::{CampaignExplanation, Track, Tracked, UserAttributes};
    client::webhooks::{WebhookDetails, WebhookSettings, WebhookTest};
}
