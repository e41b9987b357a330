//! State shared by the API handlers, and their interfaces to the rest of the node. [`Users`] sends commands to user
//! actors, and [`Owners`] looks up shard owners and node names.
//!
//! The [`Users`] implementation retries a command until the request times out. Handlers do not retry.

use std::sync::Arc;
use std::time::Duration;

use dashmap::DashSet;
use tokio::sync::watch;

use crate::edge::issued_tokens::{IssuedTokens, Keys};
pub(crate) use crate::interfaces::calls::{CallError, Users};
use crate::interfaces::owners::Owners;
use crate::interfaces::{Read, ReadError};
use crate::ledger::model::ids::{ShardId, UserId};
use crate::ledger::model::time::Millis;
use crate::ledger::model::version::Version;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::{Applied, Command};
use crate::protocol::api::publish::Notice;
use crate::protocol::code::Code;
use crate::services::campaigns::HOME;
use crate::services::tracking::Events;

use super::middleware::address_rate::AddressRate;
use super::middleware::auth::ApiKeys;
use super::middleware::limits::{Bounds, Limits};
use super::middleware::write_key::WriteKeyReader;
use super::problem::Problem;
use super::sso::Sso;
use super::sso::key_sessions::KeySessions;
use super::sso::login_link::LoginLink;
use super::sso::logouts::Logouts;
use crate::runtime::Lane;
use crate::runtime::admission::overload::Overload;

/// Longest chain of merged IDs to follow.
pub(super) const IDS_MAX: usize = 16;

/// Constructor arguments of [`Api`].
pub struct ApiParts {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    pub keys: ApiKeys,
    pub background: Lane,
    pub bounds: Bounds,
    /// Deadline for committing a write.
    pub request_timeout: Duration,
    /// `window.length`: the length of a session window opened by a publish.
    pub window_length: Millis,
    /// `views.link_schemes`: the URL schemes that links may have, in addition to the standard ones.
    pub link_schemes: Vec<String>,
    /// `analytics.merge_anonymous`: whether an `identify` with both IDs merges them.
    pub merges_anonymous: bool,
    /// `http.header_timeout`: how long a caller may take to present its key.
    pub header_timeout: Duration,
}

/// State of the API, shared by all workers. Handlers receive it as `web::Data<Api>`.
pub struct Api {
    pub events: Arc<Events>,
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    pub keys: ApiKeys,
    pub(crate) background: Lane,
    /// `None` unless `auth.oidc` is configured.
    pub(crate) sso: Option<Arc<Sso>>,
    pub(crate) key_sessions: Option<KeySessions>,
    pub(crate) logouts: Arc<Logouts>,
    pub(crate) login_link: LoginLink,
    /// `http.manual_url`.
    pub(crate) manual_url: Option<String>,
    /// `http.public_url`, without a trailing slash.
    pub(crate) public_url: Option<String>,
    /// `auth.editors_create_links`.
    pub(crate) editors_create_links: bool,
    /// The limit on new visitors. `None` unless `visitors.enabled` is set.
    pub(crate) visitors: Option<AddressRate>,
    pub(crate) tokens: Arc<IssuedTokens>,
    pub(crate) overload: Arc<Overload>,
    pub limits: Limits,
    request_timeout: Duration,
    pub(super) window_length: Millis,
    pub(super) link_schemes: Vec<String>,
    pub(super) merges_anonymous: bool,
    pub(super) write_keys: WriteKeyReader,
    feeds_open: watch::Sender<bool>,
    /// The shards that are known to have the newest rules. A shard never returns to older ones.
    upgraded_shards: DashSet<ShardId>,
}

impl Api {
    /// Creates the API state.
    #[must_use]
    pub fn new(parts: ApiParts) -> Api {
        let limits = Limits::new(parts.bounds, parts.keys.count());
        Api {
            events: Events::new(Arc::clone(&parts.users), Arc::clone(&parts.read), parts.request_timeout),
            users: parts.users,
            read: parts.read,
            owners: parts.owners,
            keys: parts.keys,
            background: parts.background,
            sso: None,
            key_sessions: None,
            logouts: Arc::default(),
            login_link: LoginLink::default(),
            manual_url: None,
            public_url: None,
            editors_create_links: false,
            visitors: None,
            tokens: Arc::default(),
            overload: Arc::default(),
            limits,
            request_timeout: parts.request_timeout,
            window_length: parts.window_length,
            link_schemes: parts.link_schemes,
            merges_anonymous: parts.merges_anonymous,
            write_keys: WriteKeyReader::new(parts.header_timeout),
            feeds_open: watch::Sender::new(true),
            upgraded_shards: DashSet::new(),
        }
    }

    /// Ends all current and future outcome streams and long polls. Part of graceful shutdown.
    pub(crate) fn close_feeds(&self) {
        self.feeds_open.send_replace(false);
    }

    /// Returns a flag that becomes `false` when feeds must close.
    #[must_use]
    pub(crate) fn feeds_open(&self) -> watch::Receiver<bool> {
        self.feeds_open.subscribe()
    }

    /// Submits a command and waits until it is applied.
    ///
    /// # Errors
    /// [`Code::Unavailable`] on timeout.
    pub async fn call(&self, command: Command) -> Result<Applied, Problem> {
        self.users.call(command).await.map_err(|error| self.unavailable(error))
    }

    /// Returns a shard's rule version, which is an older one during an upgrade.
    pub(super) async fn rules(&self, shard: ShardId) -> Result<Version, ReadError> {
        if self.upgraded_shards.contains(&shard) {
            return Ok(Version::NEWEST);
        }
        let TargetingReply::RuleVersion(version) = self.read.targeting(shard, &TargetingQuery::RuleVersion).await? else {
            return Err(ReadError);
        };
        if version == Version::NEWEST {
            self.upgraded_shards.insert(shard);
        }
        Ok(version)
    }

    /// Returns whether all members understand the commands and reads of a rule version. An older one would not respond.
    pub(super) async fn supports(&self, version: Version) -> Result<bool, ReadError> {
        // The version of a member that is down may be unknown here, but a shard only has rules that all members support.
        Ok(self.users.supported_version() >= version || self.rules(HOME).await? >= version)
    }

    /// Rejects a request until every shard has a rule version. It never causes that switch, which prevents a rollback.
    pub(super) async fn require(&self, version: Version) -> Result<(), Problem> {
        const NOT_SWITCHED: &str = "this request needs formats to which the cluster has not switched yet; \
            hint: finish the upgrade, then wait ten minutes for the switch, or save a campaign to cause it now";
        for shard in (0..self.read.shard_count()).map(ShardId) {
            if self.rules(shard).await? < version {
                return Err(Problem::new(Code::Unavailable, NOT_SWITCHED));
            }
        }
        Ok(())
    }

    /// Follows merges to the user's current ID.
    ///
    /// # Errors
    /// [`ReadError`].
    pub(crate) async fn now_known_as(&self, user: &UserId) -> Result<UserId, ReadError> {
        let mut user = user.clone();
        for _ in 0..IDS_MAX {
            match self.read.merged_into(&user).await? {
                Some(later) => user = later,
                None => break,
            }
        }
        Ok(user)
    }

    /// Sends a notice and returns the number of devices. A failure is not retried, because the notice may have been
    /// sent.
    ///
    /// # Errors
    /// [`Code::Unavailable`] if the number of devices is unknown.
    pub async fn notice(&self, user: &UserId, notice: &Notice) -> Result<u32, Problem> {
        let device_count = self.notice_to(user, notice).await?;
        if device_count > 0 {
            return Ok(device_count);
        }
        // No device stays connected under a merged ID, so try the user's current ID.
        let current_id = self.now_known_as(user).await?;
        if current_id == *user { Ok(0) } else { self.notice_to(&current_id, notice).await }
    }

    async fn notice_to(&self, user: &UserId, notice: &Notice) -> Result<u32, Problem> {
        let Notice { id, payload, targets } = notice.clone();
        self.users.notice(user.clone(), id, payload, targets).await.map_err(|error| self.unavailable(error))
    }

    /// Returns the keys that sign the tokens which Engage issues.
    pub(super) fn signing_keys(&self) -> Result<Arc<Keys>, Problem> {
        self.tokens.keys().ok_or_else(|| Problem::new(Code::Internal, "the node has no cluster secret"))
    }

    pub(super) fn unavailable(&self, error: CallError) -> Problem {
        let advice = match error {
            CallError::Unknown => {
                "the request may or may not have been applied; hint: send it again, which is safe while the original is retained"
            }
            CallError::Unavailable | CallError::Overloaded => "the request was not applied; hint: send it again",
            CallError::TooNew => return Problem::new(Code::Unavailable, error.to_string()),
        };
        Problem::new(Code::Unavailable, format!("{error} within {:?}: {advice}", self.request_timeout))
    }
}

impl From<ReadError> for Problem {
    fn from(error: ReadError) -> Problem {
        Problem::new(Code::Unavailable, error.to_string())
    }
}
