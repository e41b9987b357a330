//! OpenAPI schemas of request bodies, path parameters and errors. Client messages are in `asyncapi::schemas`.
//!
//! These types are never constructed, because `protocol::api` does the parsing. They derive `Deserialize` only so that
//! `deny_unknown_fields` reaches the schema.
#![expect(dead_code, reason = "only used to generate the document")]

use std::collections::BTreeMap;

use serde::Deserialize;
use utoipa::{IntoParams, ToSchema};

use super::enums;

/// An engagement and its delivery options. `null` is the same as omitting a field, except for `payload`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Publish {
    /// Engagement ID chosen by the publisher, 1 to 128 bytes.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
    #[schema(schema_with = enums::payload, required = true)]
    payload: String,
    /// Number of steps. Defaults to 1.
    #[schema(minimum = 1, maximum = 100)]
    steps: Option<u8>,
    #[schema(schema_with = enums::settle_on_option)]
    settle_on: Option<String>,
    #[schema(schema_with = enums::scope_option)]
    scope: Option<String>,
    #[schema(schema_with = enums::targets_option)]
    targets: Option<String>,
    #[schema(schema_with = enums::mode_option)]
    mode: Option<String>,
    /// How long the engagement can be delivered: 1s to 366d, or `forever`. Defaults to `window.length`.
    #[schema(pattern = r"^((0|[1-9][0-9]*)(ms|s|m|h|d)|forever)$", examples("90s", "24h", "forever"))]
    window: Option<String>,
    /// Time after the publish at which the delivery expires, up to 366d.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("90s", "24h"))]
    ttl: Option<String>,
    /// Time at which the delivery expires, in milliseconds since the Unix epoch, less than 366d ahead. Unlike a `ttl`,
    /// it is the same for a late or repeated request. The publish stays a duplicate at least until then.
    #[schema(minimum = 978_307_200_000_i64, maximum = 253_402_300_799_999_i64)]
    expires_at: Option<i64>,
    /// Earliest time to offer the engagement, in milliseconds since the Unix epoch. The default, 0, means immediately.
    #[schema(minimum = 0, maximum = 253_402_300_799_999_i64)]
    not_before: Option<i64>,
    /// Engagements with a higher priority are offered first. Defaults to 0.
    #[schema(minimum = -100, maximum = 100)]
    priority: Option<i8>,
    /// Maximum number of offers, after which the delivery expires instead of being offered again. The default, 0, means
    /// no limit.
    #[schema(value_type = Option<i64>, minimum = 0, maximum = 4_294_967_295_i64)]
    max_offers: Option<u32>,
    /// How long a dismiss postpones the delivery, up to 366d. If omitted, a dismiss settles the delivery.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("90s", "24h"))]
    snooze: Option<String>,
    /// Publishing again with a higher revision replaces the payload of the open delivery. Its times stay the same.
    #[schema(minimum = 1, maximum = 9_007_199_254_740_991_i64)]
    revision: Option<i64>,
    /// A user sees only one engagement of a group at a time.
    #[schema(min_length = 1, max_length = 64, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    group: Option<String>,
    /// Minimum time since another engagement of the same group was shown, up to 90d.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("7d"))]
    spacing: Option<String>,
    /// Records an `unseen` outcome if the engagement has not been shown this long after it became eligible.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("5m"))]
    unseen_after: Option<String>,
    #[schema(schema_with = enums::show_on_option)]
    show_on: Option<String>,
}

/// The events after which a campaign is offered to a user.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Trigger {
    /// The event's name.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    event: String,
    #[serde(rename = "match")]
    #[schema(schema_with = enums::condition_option)]
    condition: Option<String>,
    /// The number of matching events needed. Defaults to 1.
    #[schema(minimum = 1, maximum = 1000)]
    count: Option<u16>,
    /// The time from the last needed event until the offer, up to 30d. Defaults to 0s.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("10s"))]
    delay: Option<String>,
    /// If the campaign is not shown this long after the delay, it waits for the next matching event. 1s to 30d. Defaults
    /// to 1h.
    #[schema(pattern = r"^(0|[1-9][0-9]*)(ms|s|m|h|d)$", examples("1h"))]
    expires: Option<String>,
}

/// Something that a user did.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct UserEvent {
    /// The event's name.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    event: String,
    /// Values for the `match` of a trigger or goal, up to 32 KiB. Nested objects get dotted names.
    properties: Option<BTreeMap<String, serde_json::Value>>,
    /// Makes it safe to send the event again within 24 hours.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: Option<String>,
    /// The time since the event happened. Triggers and goals use that time.
    #[schema(minimum = 0)]
    age_ms: Option<f64>,
}

/// The users to count, as in a campaign.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EstimateRequest {
    #[schema(schema_with = enums::audience)]
    audience: String,
    /// The share of the audience, with up to two decimals.
    #[schema(minimum = 0, maximum = 100)]
    percent: Option<f64>,
}

/// The users to list, with an audience as in a campaign.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AudienceUsersRequest {
    #[schema(schema_with = enums::audience)]
    audience: String,
    /// Defaults to 20.
    #[schema(minimum = 1, maximum = 100)]
    limit: Option<u8>,
    /// The `next` of the previous page.
    after: Option<String>,
}

/// The users to look up.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct LookupRequest {
    by: LookupKey,
    /// User IDs or email addresses, of at most 320 bytes each.
    #[schema(max_items = 10_000)]
    values: Vec<String>,
    /// The `next` of the previous page.
    after: Option<String>,
}

/// Whether the values are user IDs or email addresses.
#[derive(Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum LookupKey {
    Id,
    Email,
}

/// The user who receives a test.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CampaignTest {
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
    /// The variant to show. A test does not assign it to the user.
    #[schema(min_length = 1, max_length = 64, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    variant: Option<String>,
}

/// The campaign is not offered to new users once any of these counts is reached.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Goals)]
pub(crate) struct Quotas {
    #[schema(minimum = 1)]
    offered: Option<i64>,
    #[schema(minimum = 1)]
    shown: Option<i64>,
    #[schema(minimum = 1)]
    completed: Option<i64>,
    #[schema(minimum = 1)]
    dismissed: Option<i64>,
}

/// A change to a campaign's state. Give exactly one field.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CampaignPause {
    /// `true` pauses the campaign, and `false` resumes it.
    paused: Option<bool>,
    /// Must be `true`. Ends the campaign permanently and keeps its results.
    ended: Option<bool>,
    /// Must be `true`. Ends the campaign permanently, keeps its results, and frees what the ledger holds for each user.
    archived: Option<bool>,
    /// The ID of a variant. Freezes the experiment's results permanently, and gives that variant to every user who has not
    /// seen the campaign.
    winner: Option<String>,
}

/// Users to add to a campaign, or to remove from it.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CampaignUsers {
    #[schema(max_items = 10_000)]
    users: Vec<String>,
    /// Removes these users instead.
    undo: Option<bool>,
}

/// Changes of many users' attributes.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct AttributeImport {
    #[schema(max_items = 10_000)]
    items: Vec<AttributeImportItem>,
}

/// A change of one user's attributes.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct AttributeImportItem {
    user: String,
    #[schema(schema_with = enums::attribute_patch, required = true)]
    attributes: String,
}

/// Users who have finished a campaign in another tool.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CampaignFinished {
    #[schema(max_items = 10_000)]
    users: Vec<FinishedItem>,
    /// Removes these users' imported completions instead. Real completions stay.
    undo: Option<bool>,
    /// Keeps a user's imported time if it is later than `at`. If this is omitted, a warning counts the replaced ones.
    keep_later: Option<bool>,
}

/// A user's ID, or an ID with a time.
#[derive(Deserialize, ToSchema)]
#[serde(untagged)]
enum FinishedItem {
    Id(String),
    Dated {
        user: String,
        /// When the user finished, in milliseconds since the Unix epoch. It cannot be before 2001 or in the future.
        /// Defaults to the time of an earlier import, or else to now.
        at: Option<u64>,
    },
}

/// The users who get a link.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct CampaignLinks {
    #[schema(max_items = 10_000)]
    users: Vec<String>,
    /// How long the links are valid, from `1s` to `90d`. Defaults to `30d`.
    #[schema(example = "30d")]
    expires: Option<String>,
}

/// Sign-out options.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct SignOut {
    /// Tokens issued before this time are rejected. Milliseconds since the Unix epoch, rounded up to a whole second.
    /// Defaults to the end of the current second.
    #[schema(minimum = 978_307_200, maximum = 253_402_300_799_999_i64)]
    before: Option<i64>,
}

/// The ID to merge into a user.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct Merge {
    /// The user's previous ID, not percent-encoded.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$", example = "anon-17")]
    from: String,
}

/// Path parameters of a campaign route.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct CampaignPath {
    /// Campaign ID, which is also the engagement ID of its deliveries. 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
}

/// Query parameters of the answer export.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct AnswersQuery {
    /// CSV layout. `questions` adds one column per survey question, followed by all answers as JSON. Defaults to
    /// `fields`.
    #[param(pattern = "^(fields|questions)$")]
    columns: Option<String>,
}

/// Query parameters that select responses by the time of their last answer.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct TimeRangeQuery {
    /// Include only responses whose `at` is this time or later, in milliseconds since the Unix epoch. Must not be after
    /// `to`. A value that looks like seconds or a date is rejected.
    #[param(minimum = 0, maximum = 9_007_199_254_740_991_i64)]
    from: Option<i64>,
    /// Include only responses whose `at` is before this time, in milliseconds since the Unix epoch.
    #[param(minimum = 0, maximum = 9_007_199_254_740_991_i64)]
    to: Option<i64>,
    /// Include only responses that pass this JSON condition on `answer.<question>`, `$state`, `$variant`, `$topic` and
    /// attributes, such as `{"answer.nps":{"$lte":6},"plan":"pro"}`. Any text of the maximum length fits the limit of
    /// 64 KiB for an encoded URL. The server accepts up to 16 KiB in a URL that fits.
    #[param(rename = "match", max_length = 4096)]
    condition: Option<String>,
}

/// Query parameters that group a summary.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct SummaryQuery {
    /// Group by `day`, ISO `week`, `month` or `quarter`, in UTC.
    #[param(pattern = "^(day|week|month|quarter)$")]
    interval: Option<String>,
    /// Group by the attribute with this name, by `$variant`, by `$topic`, by the language of the survey with `$lang`,
    /// or by a question with `answer.<id>`. In a built-in view, an invalid answer or language counts as missing.
    #[param(min_length = 1, max_length = 1024)]
    by: Option<String>,
    /// Keep only this many values of `by`: those with the most responses in the whole range, or the first ones of
    /// `sort`. Requires `by`.
    #[param(minimum = 1, maximum = 500)]
    top: Option<u16>,
    /// `score` ranks the values of `by` by their score in the first rating question, lowest first. It leaves out the
    /// responses without a value, and `top` defaults to 500. Requires `by`.
    #[param(pattern = "^score$")]
    sort: Option<String>,
    /// Give each value of this attribute, such as `account.id`, a weight of one in scores and shares. The weight is
    /// divided among its answers to a question. A response without a value is its own unit.
    #[param(min_length = 1, max_length = 1024)]
    unit: Option<String>,
}

/// Responses as CSV, with a header row. The columns are `user`, `window`, `state`, `step`, `revision`, `started_at` and
/// `at`, one per question, `attributes.<name>` for up to 100 attributes, and `data` and `attributes` as JSON. Text that
/// a spreadsheet could interpret as a formula is prefixed with an apostrophe. The JSON columns have the exact values.
/// A campaign with variants has `variant` after `at`. `columns=flags` appends `late` and `duplicate`, as `true` or
/// `false`. If any revision has `record_page`, the last column is `$page`.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub(crate) struct ResponseTable(String);

/// An Excel workbook for people, with headings in words and typed cells. Times are in UTC. A list has one item per line.
/// Rows that do not fit in a sheet continue on further sheets.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
pub(crate) struct Workbook(Vec<u8>);

/// One engagement for up to 10,000 users, or up to 10,000 separate items.
#[derive(Deserialize, ToSchema)]
#[serde(untagged)]
pub(crate) enum PublishMany {
    Users(PublishToUsers),
    Items(PublishItems),
}

/// The same engagement for each listed user.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PublishToUsers {
    #[schema(max_items = 10_000)]
    users: Vec<String>,
    engagement: Box<Publish>,
}

/// Separate items, each with one engagement for one user.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct PublishItems {
    #[schema(max_items = 10_000)]
    items: Vec<Item>,
}

/// A bulk item. `generators` copies the remaining fields from `Publish`.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(description = "A publish that includes its user ID.")]
pub struct Item {
    /// User ID, 1 to 128 bytes.
    #[schema(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
}

/// Result of one item of a bulk publish: the result or error that a single publish would have had. Fields that do not
/// apply to the status are omitted.
#[derive(ToSchema)]
pub(crate) struct ItemResult {
    /// `null` if the item's user ID is invalid.
    #[schema(required = true)]
    user: Option<String>,
    /// `null` if the item's engagement ID is invalid.
    #[schema(required = true)]
    id: Option<String>,
    #[schema(schema_with = enums::item_status, required = true)]
    status: String,
    window: Option<String>,
    #[schema(schema_with = enums::state)]
    state: Option<String>,
    /// The highest confirmed step of the existing delivery.
    step: Option<u32>,
    /// When the delivery's window closes, in milliseconds since the Unix epoch.
    closes_at: Option<u64>,
    /// Number of devices that a fire-and-forget publish was sent to.
    devices: Option<u32>,
    #[schema(schema_with = enums::code_option)]
    code: Option<String>,
    /// For `error`: a human-readable description.
    detail: Option<String>,
    /// For `error`: the path of the offending field in the request body.
    field: Option<String>,
    /// For `error`: seconds to wait before retrying. Present only if a retry can succeed.
    retry_after: Option<u64>,
    /// Likely mistakes in the item. Warnings do not prevent the publish.
    warnings: Option<Vec<String>>,
}

/// Path parameters of a user route.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct UserPath {
    /// User ID: 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
}

/// Path parameters of an engagement route.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct EngagementPath {
    /// User ID: 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    user: String,
    /// Engagement ID: 1 to 128 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 128, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    id: String,
}

/// Path parameters of a reader route.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct ReaderPath {
    /// Reader name: 1 to 64 bytes of UTF-8 without a slash, percent-encoded.
    #[param(min_length = 1, max_length = 64, pattern = r"^[^\u0000-\u001f\u007f-\u009f/]+$")]
    name: String,
}

/// Path parameters of a webhook route.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct WebhookPath {
    /// Webhook name: 1 to 56 bytes of UTF-8, percent-encoded.
    #[param(min_length = 1, max_length = 56, pattern = r"^[^\u0000-\u001f\u007f-\u009f]+$")]
    name: String,
}

/// A reader's position in the outcome feed.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReadTo {
    /// Cursor of the last outcome that the reader has processed.
    #[schema(pattern = "^[0-9]+-[0-9]+[.][A-Za-z0-9_-]+$")]
    cursor: String,
}

/// The cursor after which a webhook resends outcomes.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct ReplayFrom {
    #[schema(pattern = "^[0-9]+-[0-9]+[.][A-Za-z0-9_-]+$")]
    after: String,
}

/// Webhook settings.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Webhook {
    /// Must use HTTPS. HTTP is allowed only for loopback addresses, and only if the node itself listens on loopback.
    /// To keep the stored URL, send its masked form.
    #[schema(max_length = 2048, examples("https://app.example/hooks/engage"))]
    url: String,
    /// Outcome types to send. Defaults to all, without `response_deleted`.
    #[schema(schema_with = enums::outcomes)]
    outcomes: Option<Vec<String>>,
    /// Only send outcomes with these campaign or engagement IDs. By default there is no filter.
    #[schema(max_items = 100)]
    campaigns: Option<Vec<String>>,
    #[schema(schema_with = enums::answers_condition_option)]
    r#match: Option<String>,
    /// Posts readable chat messages instead of signed JSON. `outcomes` then defaults to responses.
    format: Option<crate::services::webhooks::ChatFormat>,
    /// Posts an unfinished response once it has been idle for this long, from `1s` to `7d`. Defaults to `10m`. Requires
    /// `format`, and cannot be combined with `outcomes`.
    #[schema(examples("10m"))]
    partial_after: Option<String>,
    /// Maximum number of outcomes per message. Defaults to 100.
    #[schema(minimum = 1, maximum = 1000)]
    batch: Option<u16>,
    /// Signing secret: `whsec_` followed by 24 to 64 bytes in base64. If omitted, a new webhook gets a generated secret
    /// and an existing webhook keeps its secret.
    #[schema(pattern = "^whsec_[A-Za-z0-9+/]+=*$")]
    secret: Option<String>,
}

/// Outcomes as CSV, with a header row. Cells that a spreadsheet would interpret as formulas are prefixed with an
/// apostrophe.
#[derive(ToSchema)]
#[schema(value_type = String)]
pub(crate) struct OutcomeTable(String);

/// Path parameters of a node route.
#[derive(IntoParams)]
#[into_params(parameter_in = Path)]
pub(crate) struct NodePath {
    /// Node name: 1 to 64 letters, digits, dots, hyphens or underscores.
    #[param(min_length = 1, max_length = 64, pattern = r"^[A-Za-z0-9._-]+$")]
    name: String,
}

/// Query parameters of a membership change.
#[derive(IntoParams)]
#[into_params(parameter_in = Query)]
pub(crate) struct WarningsOnly {
    /// If `true`, returns the warnings and changes nothing. It reports `not_found` and `last_node`, but no other rejection.
    dry_run: Option<bool>,
}

/// Binary data.
#[derive(ToSchema)]
#[schema(value_type = String, format = Binary)]
pub(crate) struct Octets(Vec<u8>);

/// An error (RFC 9457).
#[derive(ToSchema)]
pub struct Problem {
    r#type: String,
    title: String,
    #[schema(minimum = 400, maximum = 599)]
    status: u16,
    /// Human-readable description of the error.
    detail: String,
    /// Stable error code.
    #[schema(schema_with = enums::code, required = true)]
    code: String,
    /// Path of the offending field in the request body.
    field: Option<String>,
    /// For `different_engagement`: `user`, `id`, `window` and `state` describe the existing delivery.
    user: Option<String>,
    id: Option<String>,
    window: Option<String>,
    #[schema(schema_with = enums::state)]
    state: Option<String>,
    /// For `buffer_full`: the configuration key of the limit.
    bound: Option<String>,
    /// For `cursor_expired`: the cursor to resume from.
    oldest: Option<String>,
    /// For `cursor_expired`: the number of lost outcomes. `null` if the cursor is from another cluster or from before a
    /// restore.
    gone: Option<u64>,
    /// For `/readyz`: why the node is not ready.
    reasons: Option<Vec<String>>,
    /// `true` if this error is the result of a dry run.
    dry_run: Option<bool>,
    /// For `/v1/batch`: a copy of `detail`, which analytics SDKs expect under this name.
    message: Option<String>,
}

/// Result of a health check.
#[derive(ToSchema)]
pub(crate) struct Health {
    #[schema(schema_with = enums::health, required = true)]
    status: String,
}

/// A server-sent event on a client connection.
#[derive(ToSchema)]
pub struct ClientEvent {
    /// A `ServerFrame`: one server message or an array of messages.
    #[schema(schema_with = enums::json_text, required = true)]
    data: String,
}

/// A server-sent event in the outcome feed.
#[derive(ToSchema)]
pub(crate) struct OutcomeEvent {
    /// The cursor of the outcome, for `Last-Event-ID`.
    id: Option<String>,
    /// `error` if the feed ends with an error. `data` is then a problem document.
    event: Option<String>,
    /// An outcome.
    #[schema(schema_with = enums::json_text, required = true)]
    data: String,
}
