//! Reads for links and visitors. Anyone can cause them, so each node caches their results.

use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use futures_util::FutureExt as _;
use futures_util::future::{BoxFuture, Shared};
use tokio::sync::OnceCell;

use super::{Campaigns, HOME, now};
use crate::interfaces::{Read, ReadError};
use crate::ledger::campaign::registry::CampaignFilter;
use crate::ledger::campaign::{Campaign, CampaignState};
use crate::ledger::model::ids::EngagementId;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::runtime;
use crate::util::clock;

/// How long a node reuses its list of the campaigns for visitors.
const LIST_MAX_AGE: Duration = Duration::from_secs(1);

/// A campaign for visitors.
struct Listed {
    /// Its payload is reduced to the `kind`.
    brief: Campaign,
    /// The campaign with its payload, read on first use.
    whole: OnceCell<Result<Option<Arc<Campaign>>, ReadError>>,
}

impl Listed {
    fn is_public_survey(&self, id: &EngagementId) -> bool {
        self.brief.id() == id && self.brief.spec().options.on_request.is_some() && is_survey(&self.brief)
    }
}

type List = Result<Arc<[Listed]>, ReadError>;
type SharedRead = Shared<BoxFuture<'static, List>>;

#[derive(Default)]
pub(super) struct VisitorCache {
    /// The latest read of the list, and when it began.
    list: Mutex<Option<(SharedRead, Instant)>>,
}

impl VisitorCache {
    /// Discards the list, so that a change through this node shows immediately.
    pub(super) fn invalidate(&self) {
        *self.list.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    /// Returns a read that is recent or in flight, or starts one.
    fn list(&self, read: &Arc<dyn Read>) -> SharedRead {
        let now = clock::monotonic();
        let mut cached = self.list.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((list, begun)) = cached.as_ref()
            && (now < *begun + LIST_MAX_AGE || list.peek().is_none())
        {
            return list.clone();
        }
        let list = read_list(Arc::clone(read)).boxed().shared();
        // The task finishes the read even if all of its callers disconnect.
        runtime::spawn_here(list.clone());
        *cached = Some((list.clone(), now));
        list
    }
}

async fn read_list(read: Arc<dyn Read>) -> List {
    match read.targeting(HOME, &TargetingQuery::ForVisitors).await? {
        TargetingReply::ForVisitors(campaigns) => Ok(campaigns.into_iter().map(|brief| Listed { brief, whole: OnceCell::new() }).collect()),
        _ => Err(ReadError),
    }
}

impl Campaigns {
    /// Returns whether a campaign for visitors is running.
    pub(crate) async fn is_any_for_visitors(&self) -> Result<bool, ReadError> {
        let campaigns = self.visitors.list(&self.parts.read).await?;
        Ok(campaigns.iter().any(|listed| listed.brief.state(now()) == CampaignState::Running))
    }

    /// Returns whether a campaign is a launched survey that visitors can request.
    pub(crate) async fn is_public_survey(&self, id: &EngagementId) -> Result<bool, ReadError> {
        let campaigns = self.visitors.list(&self.parts.read).await?;
        Ok(campaigns.iter().any(|listed| listed.is_public_survey(id)))
    }

    /// Returns such a survey with its payload, if it is running.
    pub(crate) async fn running_public_survey(&self, id: &EngagementId) -> Result<Option<Arc<Campaign>>, ReadError> {
        let campaigns = self.visitors.list(&self.parts.read).await?;
        let Some(listed) = campaigns.iter().find(|listed| listed.is_public_survey(id)) else { return Ok(None) };
        let read = || async {
            let found = self.parts.read.campaigns(HOME, &CampaignFilter::Whole(id.clone())).await?;
            Ok(found.into_iter().next().map(|view| view.campaign))
        };
        // The campaign may have been edited since the list was read.
        let is_open = |campaign: &Arc<Campaign>| campaign.spec().options.is_for_visitors && campaign.state(now()) == CampaignState::Running;
        Ok(listed.whole.get_or_init(read).await.clone()?.filter(is_open))
    }
}

/// Returns whether a campaign's payload is a built-in survey.
pub(crate) fn is_survey(campaign: &Campaign) -> bool {
    serde_json::from_slice::<serde_json::Value>(&campaign.spec().engagement.payload.0).is_ok_and(|payload| payload["kind"] == "survey")
}
