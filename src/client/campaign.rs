//! Campaign endpoints and types.

use std::collections::BTreeMap;

use reqwest::header::ACCEPT;
use reqwest::{Method, RequestBuilder};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize, de};
use serde_json::value::RawValue;
use serde_json::{Map, Number, Value, json};

use super::pieces::{DOWNLOAD_TIMEOUT, Pieces};
use super::{Api, ApiError, CampaignGoal, CampaignVariant, ManyItem, SaveOptions, address};

/// The fields of a response that a PUT does not set, apart from those that [`parse_status`] reads itself.
const READ_ONLY_FIELDS: [&str; 8] = ["id", "state", "revision", "ended_by", "created_at", "warnings", "missing", "dry_run"];
/// The settings in [`Campaign`], which never gains a field.
const CAMPAIGN_SETTINGS: [&str; 5] = ["audience", "engagement", "starts_at", "ends_at", "stop_after"];

/// The fields of a JSON object, with the exact text of each value.
type Fields = BTreeMap<String, Box<RawValue>>;

/// A campaign's settings, state and totals.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Campaign {
    pub id: String,
    /// `draft`, `scheduled`, `running`, `paused` or `ended`.
    pub state: String,
    pub revision: u64,
    /// `"everyone"`, `"listed"`, `{"tags":…}` or `{"match":…}`.
    pub audience: Value,
    /// The engagement as stored, so that it can be sent in another `PUT`. `None` in lists.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub engagement: Option<Box<RawValue>>,
    #[serde(default)]
    pub starts_at: Option<u64>,
    #[serde(default)]
    pub ends_at: Option<u64>,
    #[serde(default)]
    pub stop_after: Option<Value>,
    #[serde(default)]
    pub ended_by: Option<String>,
    pub created_at: u64,
    pub totals: CampaignTotals,
    /// Warnings about settings that may be mistakes.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub warnings: Vec<String>,
}

/// Counts of a campaign's deliveries by state and progress.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CampaignTotals {
    pub listed: i64,
    pub waiting: i64,
    pub open: i64,
    pub offered: i64,
    pub shown: i64,
    pub completed: i64,
    pub dismissed: i64,
    pub expired: i64,
    pub withdrawn: i64,
    pub dropped: i64,
    pub steps: Vec<i64>,
}

/// A campaign, its targeting and the state of its results.
///
/// New fields go here, because adding one to [`Campaign`] would break programs that construct or destructure it.
#[derive(Clone, Debug, Serialize)]
#[non_exhaustive]
pub struct CampaignStatus {
    #[serde(flatten)]
    pub campaign: Campaign,
    /// The number of stored responses.
    pub responses: Option<u64>,
    /// `storage` if the campaign is not offered to more users because the response store is full.
    pub blocked_by: Option<String>,
    /// An estimate of the connected users whom the global cap keeps from seeing the campaign now, if there are any.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub held_by_cap: Option<u64>,
    /// When the campaign was deleted. Its results stay readable for `outcomes.keep`.
    pub deleted_at: Option<u64>,
    /// When the campaign was archived. Its state is then `ended`, and its results are final.
    pub archived_at: Option<u64>,
    /// The variant that was chosen to end the experiment.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub winner: Option<String>,
    pub name: Option<String>,
    /// Whether the campaign is a draft, which is offered to no one.
    pub draft: bool,
    /// The `kind` field of the payload.
    pub kind: Option<String>,
    /// The percentage of the audience that gets the campaign. `None` means all of it.
    pub percent: Option<Number>,
    pub trigger: Option<CampaignTrigger>,
    /// The names of the attributes that are stored with each response.
    pub record: Vec<String>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub variants: Vec<CampaignVariant>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub goal: Option<CampaignGoal>,
    /// The questions whose answers follow-ups can test.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub remember: Vec<String>,
    /// The attributes and event properties that replace placeholders in the payload.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub personalize: Vec<String>,
    /// The API's `totals.missing`: the users who never found each step's target. Empty if there are none.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub missing: Vec<i64>,
    /// The fields that this client does not know, and the API's `totals.imported` as `imported` unless it is 0.
    #[serde(flatten)]
    pub other: BTreeMap<String, Box<RawValue>>,
    #[serde(skip)]
    settings: Fields,
}

/// The event after which a campaign is offered.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CampaignTrigger {
    pub event: String,
    /// The condition on the event's properties.
    #[serde(rename = "match", default)]
    pub condition: Option<Value>,
    /// The number of matching events required.
    pub count: u32,
    /// The time from the last required event to the offer, such as `10s`.
    pub delay: String,
    /// How long the offer waits to be shown, such as `1h`.
    pub expires: String,
    /// The fields that this client does not know.
    #[serde(flatten)]
    pub other: Map<String, Value>,
}

/// The result of [`Api::test_campaign`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CampaignTest {
    pub user: String,
    /// The campaign's ID.
    pub id: String,
    /// `offered`, or `queued` if the user has no visible device.
    pub state: String,
}

impl CampaignStatus {
    /// Returns the settings exactly as the node sent them, including those that this client does not know.
    ///
    /// The response does not mark its read-only fields, so one that is newer than this client is included. To edit a
    /// campaign, start from [`Api::campaign_definition`].
    #[must_use]
    pub fn settings(&self) -> &BTreeMap<String, Box<RawValue>> {
        &self.settings
    }
}

/// Parses the JSON twice, because `#[serde(flatten)]` cannot deserialise the raw `engagement`.
impl<'de> Deserialize<'de> for CampaignStatus {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        parse_status(Box::<RawValue>::deserialize(deserializer)?.get()).map_err(de::Error::custom)
    }
}

fn parse_status(json: &str) -> serde_json::Result<CampaignStatus> {
    #[derive(Default, Deserialize)]
    struct RestOfTotals {
        #[serde(default)]
        missing: Vec<i64>,
        #[serde(default)]
        imported: i64,
    }
    let mut fields: Fields = serde_json::from_str(json)?;
    let RestOfTotals { missing, imported } = take(&mut fields, "totals")?;
    let responses = take(&mut fields, "responses")?;
    let blocked_by = take(&mut fields, "blocked_by")?;
    let held_by_cap = take(&mut fields, "held_by_cap")?;
    let deleted_at = take(&mut fields, "deleted_at")?;
    let archived_at = take(&mut fields, "archived_at")?;
    let winner = take(&mut fields, "winner")?;
    let kind = take(&mut fields, "kind")?;
    fields.retain(|name, _| !READ_ONLY_FIELDS.contains(&name.as_str()));
    let settings = fields.clone();
    fields.retain(|name, _| !CAMPAIGN_SETTINGS.contains(&name.as_str()));
    if imported != 0 {
        fields.insert("imported".to_owned(), serde_json::value::to_raw_value(&imported)?);
    }
    Ok(CampaignStatus {
        campaign: serde_json::from_str(json)?,
        responses,
        blocked_by,
        held_by_cap,
        deleted_at,
        archived_at,
        winner,
        name: take(&mut fields, "name")?,
        draft: take(&mut fields, "draft")?,
        kind,
        percent: take(&mut fields, "percent")?,
        trigger: take(&mut fields, "trigger")?,
        record: take(&mut fields, "record")?,
        variants: take(&mut fields, "variants")?,
        goal: take(&mut fields, "goal")?,
        remember: take(&mut fields, "remember")?,
        personalize: take(&mut fields, "personalize")?,
        missing: if missing.iter().all(|count| *count == 0) { Vec::new() } else { missing },
        other: fields,
        settings,
    })
}

/// Removes and parses a field. Returns the default if it is absent.
fn take<T: DeserializeOwned + Default>(fields: &mut Fields, name: &str) -> serde_json::Result<T> {
    fields.remove(name).map_or_else(|| Ok(T::default()), |value| serde_json::from_str(value.get()))
}

/// All campaigns, and the size of their responses.
#[derive(Clone, Debug, Deserialize)]
#[non_exhaustive]
pub struct CampaignList {
    /// Newest first.
    pub campaigns: Vec<CampaignStatus>,
    /// `None` if the node is too old to store responses.
    #[serde(default)]
    pub storage: Option<ResponseStorage>,
    #[serde(default)]
    pub warnings: Vec<String>,
}

/// The size of the cluster's response store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct ResponseStorage {
    pub bytes: u64,
    pub max_bytes: u64,
    /// Whether campaigns that collect responses are blocked.
    pub full: bool,
}

pub(super) fn path(id: &str) -> String {
    format!("/v1/campaigns/{}", address::segment(id))
}

/// The response to marking users as finished.
#[cfg(feature = "server")]
#[derive(Deserialize)]
pub(crate) struct FinishedReply {
    pub results: Vec<ManyItem>,
    /// How many users' finish times became earlier.
    #[serde(default)]
    pub backdated: u64,
    /// The campaigns that may select the users because of the import.
    #[serde(default)]
    pub follow_ups: Vec<String>,
    #[serde(default)]
    pub warnings: Vec<String>,
}

impl Api {
    /// Creates or edits a campaign: `PUT /v1/campaigns/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `different_engagement`.
    pub async fn put_campaign(&self, id: &str, spec: &RawValue) -> Result<Campaign, ApiError> {
        self.save_campaign(id, spec, &SaveOptions::default()).await.map(|status| status.campaign)
    }

    /// Shows a campaign to one user as a test, which affects no results: `POST /v1/campaigns/{id}/test`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn test_campaign(&self, id: &str, user: &str) -> Result<CampaignTest, ApiError> {
        self.json(self.request(Method::POST, &format!("{}/test", path(id))).json(&json!({ "user": user }))).await
    }

    /// Pauses or resumes a campaign: `PATCH /v1/campaigns/{id}` with a body such as `{"paused":true}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found` and `campaign_ended`.
    pub async fn patch_campaign(&self, id: &str, change: &Value) -> Result<Campaign, ApiError> {
        self.patch_campaign_with_status(id, change).await.map(|status| status.campaign)
    }

    /// Ends a campaign permanently and keeps its results: `PATCH /v1/campaigns/{id}` with `{"ended":true}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn stop_campaign(&self, id: &str) -> Result<CampaignStatus, ApiError> {
        self.patch_campaign_with_status(id, &json!({"ended": true})).await
    }

    /// Archives a campaign permanently: `PATCH /v1/campaigns/{id}` with `{"archived":true}`.
    ///
    /// This ends the campaign, keeps its results and frees its per-user state. It takes no more late answers or
    /// conversions, and follow-ups can no longer test it.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`, and `in_use` while an unfinished follow-up names the campaign.
    pub async fn archive_campaign(&self, id: &str) -> Result<CampaignStatus, ApiError> {
        self.patch_campaign_with_status(id, &json!({"archived": true})).await
    }

    /// Deletes a campaign and withdraws its open deliveries: `DELETE /v1/campaigns/{id}`.
    ///
    /// Its results are removed after `outcomes.keep`, or when its ID is reused.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn delete_campaign(&self, id: &str) -> Result<CampaignStatus, ApiError> {
        self.one_campaign(self.request(Method::DELETE, &path(id))).await
    }

    /// Like [`Api::stop_campaign`], without the state of the results.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn end_campaign(&self, id: &str) -> Result<Campaign, ApiError> {
        self.stop_campaign(id).await.map(|status| status.campaign)
    }

    /// Returns one campaign: `GET /v1/campaigns/{id}`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign(&self, id: &str) -> Result<Campaign, ApiError> {
        self.campaign_status(id).await.map(|status| status.campaign)
    }

    /// Like [`Api::campaign`], with the state of its results.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign_status(&self, id: &str) -> Result<CampaignStatus, ApiError> {
        self.one_campaign(self.request(Method::GET, &path(id))).await
    }

    /// Lists campaigns, newest first: `GET /v1/campaigns`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn campaigns(&self) -> Result<Vec<Campaign>, ApiError> {
        self.campaign_list().await.map(|list| list.campaigns.into_iter().map(|status| status.campaign).collect())
    }

    /// Like [`Api::campaigns`], with the size of the response store.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn campaign_list(&self) -> Result<CampaignList, ApiError> {
        self.json_with_warnings(self.request(Method::GET, "/v1/campaigns"), |list: &mut CampaignList| &mut list.warnings).await
    }

    /// Adds up to 10,000 users to a `"listed"` audience: `POST /v1/campaigns/{id}/users`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the whole request fails. Each [`ManyItem`] reports its own result.
    pub async fn list_people(&self, id: &str, users: &[String]) -> Result<Vec<ManyItem>, ApiError> {
        self.change_list(id, &json!({ "users": users })).await
    }

    /// Streams a campaign's answers: `GET /v1/campaigns/{id}/answers`.
    ///
    /// `form` is the media type: `application/x-ndjson`, or `text/csv` for one column per question.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign_answers(&self, id: &str, form: &str) -> Result<Pieces, ApiError> {
        self.pieces(self.answers_request(id, form)).await
    }

    /// Marks up to 10,000 users as finished: `POST /v1/campaigns/{id}/finished`.
    #[cfg(feature = "server")]
    pub(crate) async fn mark_finished(&self, id: &str, users: &[Value], undo: bool, keep_later: bool) -> Result<FinishedReply, ApiError> {
        let body = json!({ "users": users, "undo": undo, "keep_later": keep_later });
        let request = self.request(Method::POST, &format!("{}/finished", path(id))).json(&body);
        self.json_with_warnings(request, |reply: &mut FinishedReply| &mut reply.warnings).await
    }

    /// Like [`Api::mark_finished`], as a dry run.
    #[cfg(feature = "server")]
    pub(crate) async fn try_mark_finished(&self, id: &str, users: &[Value]) -> Result<FinishedReply, ApiError> {
        self.json(self.request(Method::POST, &format!("{}/finished?dry_run=true", path(id))).json(&json!({ "users": users }))).await
    }

    pub(crate) async fn patch_campaign_with_status(&self, id: &str, change: &Value) -> Result<CampaignStatus, ApiError> {
        self.one_campaign(self.request(Method::PATCH, &path(id)).json(change)).await
    }

    pub(super) async fn one_campaign(&self, request: RequestBuilder) -> Result<CampaignStatus, ApiError> {
        self.json_with_warnings(request, |status: &mut CampaignStatus| &mut status.campaign.warnings).await
    }

    fn answers_request(&self, id: &str, form: &str) -> RequestBuilder {
        self.request(Method::GET, &format!("{}/answers?columns=questions", path(id))).header(ACCEPT, form).timeout(DOWNLOAD_TIMEOUT)
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn answers_request_has_a_long_timeout() {
        let api = Api::new("http://127.0.0.1:7400", None).unwrap();
        let request = api.answers_request("nps", "text/csv").build().unwrap();
        assert!(request.timeout().is_some_and(|timeout| *timeout > Duration::from_secs(3_600)), "{:?}", request.timeout());
    }
}
