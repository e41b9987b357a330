//! Endpoints and types for editing a campaign safely: its definition, conditional and dry-run PUTs, and its revisions.

use reqwest::Method;
use reqwest::header::{ETAG, IF_MATCH, IF_NONE_MATCH};
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

use super::campaign::path;
use super::{Api, ApiError, CampaignStatus};

/// A campaign's current settings.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct CampaignDefinition {
    /// A body that a PUT accepts and that changes nothing.
    pub definition: Box<RawValue>,
    /// Pass this to [`PutCondition::Unchanged`].
    pub etag: String,
}

/// The settings that one PUT saved.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[non_exhaustive]
pub struct CampaignRevision {
    pub revision: u64,
    pub at: u64,
    /// The name of the API key. `None` for a revision from before the upgrade to 0.3.0.
    pub by: Option<String>,
    pub definition: Box<RawValue>,
}

/// What a cluster records about a campaign's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[non_exhaustive]
pub struct AppliedCampaign {
    /// The revision that [`Api::apply_campaign`] last saved or matched. `None` if there is none.
    pub revision: Option<u64>,
    /// Whether a campaign with this ID was deleted or evicted, even if another one has replaced it.
    pub deleted: bool,
}

/// The state that a campaign must be in for a PUT to apply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum PutCondition {
    #[default]
    Always,
    /// The campaign does not exist or was deleted.
    Missing,
    /// The campaign's definition still has this entity tag.
    Unchanged(String),
}

/// Parameters for [`Api::save_campaign`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct SaveOptions {
    pub condition: PutCondition,
    /// Return the result, warnings and errors without changing anything.
    pub dry_run: bool,
}

impl Api {
    /// Returns a campaign's definition: `GET /v1/campaigns/{id}/definition`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`, also for a deleted campaign.
    pub async fn campaign_definition(&self, id: &str) -> Result<CampaignDefinition, ApiError> {
        let response = self.send(self.request(Method::GET, &format!("{}/definition", path(id)))).await?;
        let etag = response.headers().get(ETAG).and_then(|etag| etag.to_str().ok()).map(str::to_owned);
        let etag = etag.ok_or_else(|| ApiError::Unreadable { status: response.status().as_u16(), cause: "it has no ETag".to_owned() })?;
        Ok(CampaignDefinition { definition: self.parsed(response).await?, etag })
    }

    /// Lists a campaign's stored revisions, newest first: `GET /v1/campaigns/{id}/revisions`.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `not_found`.
    pub async fn campaign_revisions(&self, id: &str) -> Result<Vec<CampaignRevision>, ApiError> {
        #[derive(Deserialize)]
        struct Revisions {
            revisions: Vec<CampaignRevision>,
        }
        self.json::<Revisions>(self.request(Method::GET, &format!("{}/revisions", path(id)))).await.map(|all| all.revisions)
    }

    /// Launches a draft and changes nothing else: `POST /v1/campaigns/{id}/launch`. With an `etag`, the definition must
    /// still have it.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `precondition_failed`, `campaign_ended` and `not_found`.
    pub async fn launch_campaign(&self, id: &str, etag: Option<&str>) -> Result<CampaignStatus, ApiError> {
        let request = self.request(Method::POST, &format!("{}/launch", path(id)));
        self.one_campaign(match etag {
            Some(etag) => request.header(IF_MATCH, etag),
            None => request,
        })
        .await
    }

    /// Like [`Api::put_campaign`], with a condition or as a dry run.
    ///
    /// # Errors
    /// Returns [`ApiError`]. Codes include `precondition_failed` and `different_engagement`.
    pub async fn save_campaign(&self, id: &str, definition: &RawValue, options: &SaveOptions) -> Result<CampaignStatus, ApiError> {
        self.put_definition(&(path(id) + if options.dry_run { "?dry_run=true" } else { "" }), definition, &options.condition).await
    }

    /// Saves a campaign from its file, and records the resulting revision as the applied one, even if nothing changes.
    /// It does not check for conflicts.
    ///
    /// # Errors
    /// As for [`Api::save_campaign`].
    pub async fn apply_campaign(&self, id: &str, definition: &RawValue, condition: &PutCondition) -> Result<CampaignStatus, ApiError> {
        self.put_definition(&format!("{}?from_file=true", path(id)), definition, condition).await
    }

    /// Returns a campaign's last applied revision, and whether it was deleted: `GET /v1/campaigns/{id}/applied`.
    ///
    /// # Errors
    /// Returns [`ApiError`] if the request fails.
    pub async fn applied_campaign(&self, id: &str) -> Result<AppliedCampaign, ApiError> {
        self.json(self.request(Method::GET, &format!("{}/applied", path(id)))).await
    }

    async fn put_definition(&self, target: &str, definition: &RawValue, condition: &PutCondition) -> Result<CampaignStatus, ApiError> {
        let request = self.request(Method::PUT, target).json(definition);
        self.one_campaign(match condition {
            PutCondition::Always => request,
            PutCondition::Missing => request.header(IF_NONE_MATCH, "*"),
            PutCondition::Unchanged(etag) => request.header(IF_MATCH, etag),
        })
        .await
    }
}
