//! The request bodies of publishers, and errors, as the document describes them; the messages of clients are `asyncapi::schemas`. `protocol::api` reads them; these types are never made (they
//! derive `Deserialize` because that is how the schema learns that it has no other fields).
#![expect(dead_code, reason = "they describe, and are not made")]

use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

use super::words;

/// An engagement, and how it is to be delivered. `null` counts as left out, but for `payload`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Publish {
    /// The publisher's name for it; 1 to 128 bytes.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
    #[schema(schema_with = words::payload, required = true)]
    payload: String,
    /// How many steps it has; 1 when left out.
    #[schema(minimum = 1, maximum = 100)]
    steps: Option<u8>,
    #[schema(schema_with = words::settle_on_option)]
    settle_on: Option<String>,
    #[schema(schema_with = words::scope_option)]
    scope: Option<String>,
    #[schema(schema_with = words::targets_option)]
    targets: Option<String>,
    #[schema(schema_with = words::mode_option)]
    mode: Option<String>,
    /// How long it can be delivered, 1s to 366d, or `forever`; `window.length` when left out.
    #[schema(pattern = r"^((0|[1-9][0-9]*)(ms|s|m|h|d)|forever)$", examples("90s", "24h", "forever"))]
    window: Option<String>,
    /// It expires that long after its publish; up to 366d.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("90s", "24h"))]
    ttl: Option<String>,
    /// It is not offered earlier; ms since the epoch. 0, or left out: at once.
    #[schema(minimum = 0, maximum = 253_402_300_799_999_i64)]
    not_before: Option<i64>,
    /// Higher is offered first; 0 when left out.
    #[schema(minimum = -100, maximum = 100)]
    priority: Option<i8>,
    /// When it would be offered more often, it expires; 0, no limit, when left out.
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 4_294_967_295_i64)]
    max_offers: Option<u32>,
    /// A dismiss puts it off for that long, up to 366d; it settles when left out.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("90s", "24h"))]
    snooze: Option<String>,
    /// Published again with a higher one, the payload takes the place of the one that is open.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64)]
    revision: Option<i64>,
    /// One of a group is on a person's screens at a time.
    #[schema(min_length = 1, max_length = 64, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    group: Option<String>,
    /// It is not offered before so much time has passed since another of its group was shown; up to 90d.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("7d"))]
    spacing: Option<String>,
    /// When nobody was shown it so long after it could be offered, there is an outcome `unseen`.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("5m"))]
    unseen_after: Option<String>,
}

/// A campaign, as it is wanted.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Campaign {
    /// What each of its people is delivered: as in a publish, without `id`. `window` is `forever` when left out.
    #[schema(schema_with = words::campaign_engagement)]
    engagement: String,
    #[schema(schema_with = words::audience)]
    audience: String,
    /// Nobody is offered it before; ms since the epoch. 0: at once.
    #[schema(minimum = 0, maximum = 253_402_300_799_999_i64)]
    starts_at: Option<i64>,
    /// Nobody new is offered it from then on; ms since the epoch.
    #[schema(minimum = 978_307_200_000_i64, maximum = 253_402_300_799_999_i64)]
    ends_at: Option<i64>,
    stop_after: Option<Goals>,
    /// Those who have settled it are asked again.
    again: Option<bool>,
}

/// Nobody new is offered a campaign once one of these was reached.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Goals {
    #[schema(minimum = 1)]
    offered: Option<i64>,
    #[schema(minimum = 1)]
    shown: Option<i64>,
    #[schema(minimum = 1)]
    completed: Option<i64>,
    #[schema(minimum = 1)]
    dismissed: Option<i64>,
}

/// Whether a campaign is paused.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CampaignPause {
    paused: bool,
}

/// People who are named for a campaign.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct CampaignUsers {
    #[schema(max_items = 10_000)]
    users: Vec<String>,
}

/// From when on tokens count.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignOut {
    /// Tokens that were made before are refused; ms since the epoch, rounded up to a whole second. The end of this second when left out.
    #[schema(minimum = 978_307_200, maximum = 253_402_300_799_999_i64)]
    before: Option<i64>,
}

/// Another id of the same person.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Merge {
    /// As in a path, but not percent-encoded.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$", example = "anon-17")]
    from: String,
}

/// The path to a campaign.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct CampaignPath {
    /// The campaign, whose id its deliveries bear: 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
}

/// How answers are told.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
pub struct AnswersQuery {
    /// Of a table: `questions` gives each question of a survey a column of its own, behind which all answers stand as JSON. `fields` when left out.
    #[param(pattern = "^(fields|questions)$")]
    columns: Option<String>,
}

/// An engagement for many users, or many items. Up to 10,000.
#[derive(Deserialize, ToSchema)]
#[serde(untagged)]
pub enum PublishMany {
    Users(PublishToUsers),
    Items(PublishItems),
}

/// One engagement for each of these users.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PublishToUsers {
    #[schema(max_items = 10_000)]
    users: Vec<String>,
    engagement: Box<Publish>,
}

/// Items of one engagement for one user each.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct PublishItems {
    #[schema(max_items = 10_000)]
    items: Vec<Item>,
}

/// A publish that names its user. All other fields are those of a publish, and put in by `generators`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(description = "A publish that names its user.")]
pub struct Item {
    /// The person; 1 to 128 bytes.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
}

/// What became of one item of a publish to many: the answer or the error that it would have had by itself. What does not belong to its status is left out.
#[derive(ToSchema)]
pub struct ItemResult {
    /// `null`, when the item's user can't be read.
    #[schema(required = true)]
    user: Option<String>,
    /// `null`, when the item's id can't be read.
    #[schema(required = true)]
    id: Option<String>,
    #[schema(schema_with = words::item_status, required = true)]
    status: String,
    window: Option<String>,
    #[schema(schema_with = words::state)]
    state: Option<String>,
    /// The highest confirmed step, of a duplicate.
    step: Option<u32>,
    /// When its window closes, in ms since the epoch.
    closes_at: Option<u64>,
    /// To how many devices a fire-and-forget publish was sent.
    devices: Option<u32>,
    #[schema(schema_with = words::code_option)]
    code: Option<String>,
    /// Of an `error`: what is wrong.
    detail: Option<String>,
    /// Of an `error`: the field that it is about, by its path in the body.
    field: Option<String>,
    /// Of an `error`: in how many seconds the item may be sent again as it is; only where that helps.
    retry_after: Option<u64>,
    /// What its publisher may have meant otherwise. It is published all the same.
    warnings: Option<Vec<String>>,
}

/// The path to a user.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct UserPath {
    /// The person; 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
}

/// The path to an engagement of a user.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct EngagementPath {
    /// The person; 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
    /// The engagement; 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
}

/// The path to a named reader.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct ReaderPath {
    /// What the reader calls itself: 1 to 64 bytes of UTF-8 without a slash, percent-encoded.
    #[param(min_length = 1, max_length = 64, pattern = r"^[^\u0000-\u001f\u007f-\u009f/]+$")]
    name: String,
}

/// The path to a webhook.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct WebhookPath {
    /// What the webhook is called: 1 to 56 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 56, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    name: String,
}

/// How far a reader has read.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReadTo {
    /// Of the last outcome that it has dealt with.
    #[schema(pattern = "^[0-9]+-[0-9]+[.][A-Za-z0-9_-]+$")]
    cursor: String,
}

/// From where a webhook sends again.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct ReplayFrom {
    #[schema(pattern = "^[0-9]+-[0-9]+[.][A-Za-z0-9_-]+$")]
    after: String,
}

/// A webhook, as it is wanted.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Webhook {
    /// https; http only to loopback, while the node itself listens there.
    #[schema(max_length = 2048, examples("https://app.example/hooks/engage"))]
    url: String,
    /// Those that are sent; all when left out.
    #[schema(schema_with = words::outcomes)]
    outcomes: Option<Vec<String>>,
    /// Only of these; of all when left out. A campaign's deliveries bear its id.
    #[schema(max_items = 100)]
    campaigns: Option<Vec<String>>,
    /// Most outcomes of a message; 100 when left out.
    #[schema(minimum = 1, maximum = 1000)]
    batch: Option<u16>,
    /// One of your own: `whsec_` and 24 to 64 bytes in base64. When left out, one is made, and a later PUT keeps it.
    #[schema(pattern = "^whsec_[A-Za-z0-9+/]+=*$")]
    secret: Option<String>,
}

/// Outcomes as CSV, after a line with the names of the columns. Cells that a spreadsheet would take for formulas begin with an apostrophe.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub struct OutcomeTable(String);

/// The path to a node.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub struct NodePath {
    /// The node's name: 1 to 64 letters, digits, dots, hyphens, underscores.
    #[param(min_length = 1, max_length = 64, pattern = r"^[A-Za-z0-9._-]+$")]
    name: String,
}

/// Bytes that are no text.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
pub struct Octets(Vec<u8>);

/// An error (RFC 9457).
#[derive(ToSchema)]
pub struct Problem {
    r#type: String,
    title: String,
    #[schema(minimum = 400, maximum = 599)]
    status: u16,
    /// What is wrong here.
    detail: String,
    /// The stable word.
    #[schema(schema_with = words::code, required = true)]
    code: String,
    /// The field that it is about, by its path in the body.
    field: Option<String>,
    /// Of `different_engagement`: the delivery that stays, and its state.
    user: Option<String>,
    id: Option<String>,
    window: Option<String>,
    #[schema(schema_with = words::state)]
    state: Option<String>,
    /// Of `buffer_full`: the key of the configuration that bounds it.
    bound: Option<String>,
    /// Of `cursor_expired`: the cursor to go on from.
    oldest: Option<String>,
    /// Of `cursor_expired`: how many outcomes are lost between the two; null where the cursor is not of this log.
    gone: Option<u64>,
    /// Of a node that is not ready: why.
    reasons: Option<Vec<String>>,
    /// `true`: a publish would have been answered so, see the parameter `dry_run`.
    dry_run: Option<bool>,
}

/// How the process is.
#[derive(ToSchema)]
pub struct Health {
    #[schema(schema_with = words::health, required = true)]
    status: String,
}

/// An event of a connection over server-sent events.
#[derive(ToSchema)]
pub struct ClientEvent {
    /// A `ServerFrame`: one message of the server, or a list of them.
    #[schema(schema_with = words::json_text, required = true)]
    data: String,
}

/// An event of the feed of outcomes.
#[derive(ToSchema)]
pub struct OutcomeEvent {
    /// The cursor of the outcome, for `Last-Event-ID`.
    id: Option<String>,
    /// `error` where the feed ends: then `data` is a problem.
    event: Option<String>,
    /// An outcome.
    #[schema(schema_with = words::json_text, required = true)]
    data: String,
}
