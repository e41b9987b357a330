//! Rust client for the HTTP API and the device protocol. The CLI, the tests and the benchmarks use it.
//!
//! Depend on this crate with `default-features = false` to build the client without the server.
//!
//! # Publishing and operating
//!
//! [`Api`] has one method per HTTP endpoint. Start with [`Api::new`] and [`Api::publish`], which takes a [`Publish`].
//! Failures are reported as [`ApiError`]. The client does not retry on its own.
//!
//! # Receiving on a device
//!
//! 1. Get a token for the user. A backend that holds the JWT secret can sign one with [`Claims`].
//! 2. Pass a [`Hello`] to [`Connection::connect`]. Use [`EventStream`] where WebSockets are unavailable.
//! 3. Call [`Connection::next`] in a loop. Show each [`Offer`] and send an [`Ack`] for it.
//! 4. Keep each ack in an [`Outbox`] until the server sends a [`Confirm`].
//! 5. If the connection ends and [`Left::may_reconnect`] is true, wait for the delay from [`Backoff`]. Then reconnect
//!    with the unconfirmed acks in [`Hello::acks`], so that the user is not shown the same engagement again.
//!
//! # Conventions
//!
//! Timestamps are milliseconds since the Unix epoch unless the name gives another unit. Unknown fields are accepted, so
//! an older client works with a newer server. [`CampaignStatus`] keeps them, and the other types ignore them.
//!
//! The types here are an independent implementation of the documented wire format, which lets tests detect unintended
//! changes to it. This module must therefore not import server code.

pub mod error;
pub mod publish;
pub mod campaign;
pub mod revisions;
pub mod results;
mod response_changes;
pub mod experiment;
pub mod targeting;
pub mod audiences;
pub mod audit;
pub mod webhooks;
pub mod answer;
pub mod api;
pub mod members;
pub mod pieces;
pub mod raw;
pub mod health;
pub mod hello;
pub mod message;
pub mod connection;
pub mod stream;
pub mod outbox;
pub mod backoff;
pub mod claims;
pub mod credential;
mod address;
mod settings;
mod links;
mod listed;
#[cfg(feature = "server")]
mod lists;

pub use address::AddressError;
pub use answer::{
    Cluster, ClusterNode, ClusterStatus, Deliveries, Delivery, Ended, Event, Outcome, OutcomeDetails, Reader, Shard, Timeline, User,
    UserDevice, Webhook, WithdrawnEnd, Zone,
};
pub use api::{Api, OutcomesQuery};
pub use audiences::{AttributeInUse, AttributesInUse, AudienceEstimate};
pub use audit::AuditEntry;
pub use backoff::Backoff;
pub use campaign::{Campaign, CampaignList, CampaignStatus, CampaignTest, CampaignTotals, CampaignTrigger, ResponseStorage};
pub use claims::{Claims, Credential};
pub use connection::{Connection, Dial, Left};
pub use error::{ApiError, ConnectError, NOBODY_THERE, Problem};
pub use experiment::{CampaignGoal, CampaignVariant, Experiment, VariantResult};
pub use health::{ClusterHealth, HealthProblem, HealthState};
pub use hello::{Ack, ClientMessage, Hello, Key};
pub use links::{Link, Links, Visitor};
pub use listed::ListedUser;
pub use members::Copied;
pub use message::{Bye, Confirm, Notice, Offer, Progress, Received, Refusal, Requested, ServerMessage, Update, Welcome, Window, Withdraw};
pub use outbox::{Outbox, OutboxFull};
pub use pieces::Pieces;
pub use publish::{BulkItem, BulkPublished, IntoPayload, ManyItem, Publish, Published, PublishedOrExpired};
pub use raw::{Answer, Verb};
pub use response_changes::{ResponseChange, ResponseChanges};
pub use results::{
    QuestionProgress, QuestionSummary, ResponseExport, ResponseSearch, ResponsesQuery, Summary, SummaryGroup, SummaryOptions, SummaryQuery,
    TimeRange,
};
pub use revisions::{AppliedCampaign, CampaignDefinition, CampaignRevision, PutCondition, SaveOptions};
pub use settings::{Cap, TeamSettings};
pub use stream::EventStream;
pub use targeting::{CampaignExplanation, ImportedAttributes, RejectedAttributes, Track, Tracked, UserAttributes};
