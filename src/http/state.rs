//! What the handlers of the API share, and the seams to the rest of the node: [`Users`] leads to the actors, [`Owners`] knows who is who.
//! Whoever leads to the users makes a call again while the request has time left; nothing else waits for the ledger.

use std::sync::Arc;
use std::time::Duration;

use tokio::sync::watch;

use crate::ledger::model::ids::UserId;
use crate::ledger::model::time::Millis;
use crate::ledger::{Applied, Command};
pub use crate::ports::calls::{CallError, Users};
use crate::ports::owners::Owners;
use crate::ports::{Read, ReadError};
use crate::protocol::api::publish::Notice;
use crate::protocol::code::Code;

use super::middleware::auth::ApiKeys;
use super::middleware::limits::{Bounds, Limits};
use super::problem::Problem;

/// Most ids that a person has gone by one after the other.
const IDS_MAX: usize = 16;

/// What an [`Api`] is built from.
pub struct ApiParts {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    pub keys: ApiKeys,
    pub bounds: Bounds,
    /// The time in which a write must be committed.
    pub request_timeout: Duration,
    /// `window.length`: how long the session window is open that a publish opens.
    pub window_length: Millis,
}

/// The state of the API, one for all workers; handlers get it as `web::Data<Api>`.
pub struct Api {
    pub users: Arc<dyn Users>,
    pub read: Arc<dyn Read>,
    pub owners: Arc<dyn Owners>,
    pub keys: ApiKeys,
    pub limits: Limits,
    request_timeout: Duration,
    pub(super) window_length: Millis,
    feeds_open: watch::Sender<bool>,
}

impl Api {
    /// Puts the parts together.
    #[must_use]
    pub fn new(parts: ApiParts) -> Api {
        let limits = Limits::new(parts.bounds, parts.keys.count());
        Api {
            users: parts.users,
            read: parts.read,
            owners: parts.owners,
            keys: parts.keys,
            limits,
            request_timeout: parts.request_timeout,
            window_length: parts.window_length,
            feeds_open: watch::Sender::new(true),
        }
    }

    /// Ends all outcome feeds and long polls, now and from now on: part of a graceful stop.
    pub fn close_feeds(&self) {
        self.feeds_open.send_replace(false);
    }

    /// Turns false when feeds are to end.
    #[must_use]
    pub fn feeds_open(&self) -> watch::Receiver<bool> {
        self.feeds_open.subscribe()
    }

    /// Has a command applied.
    ///
    /// # Errors
    /// [`Code::Unavailable`], when the time is up.
    pub async fn call(&self, command: Command) -> Result<Applied, Problem> {
        self.users.call(command).await.map_err(|error| self.unavailable(error))
    }

    /// The id that a person goes by now.
    ///
    /// # Errors
    /// [`ReadError`].
    pub async fn now_known_as(&self, user: &UserId) -> Result<UserId, ReadError> {
        let mut user = user.clone();
        for _ in 0..IDS_MAX {
            match self.read.merged_into(&user).await? {
                Some(later) => user = later,
                None => break,
            }
        }
        Ok(user)
    }

    /// Sends a notice. It is not tried again: it may have been sent.
    ///
    /// # Errors
    /// [`Code::Unavailable`], when it isn't known to how many devices it was sent.
    pub async fn notice(&self, user: &UserId, notice: &Notice) -> Result<u32, Problem> {
        let device_count = self.notice_to(user, notice).await?;
        if device_count > 0 {
            return Ok(device_count);
        }
        // Nobody is connected under an id that the person had before.
        let person = self.now_known_as(user).await?;
        if person == *user { Ok(0) } else { self.notice_to(&person, notice).await }
    }

    async fn notice_to(&self, user: &UserId, notice: &Notice) -> Result<u32, Problem> {
        let Notice { id, payload, targets } = notice.clone();
        self.users.notice(user.clone(), id, payload, targets).await.map_err(|error| self.unavailable(error))
    }

    pub(super) fn unavailable(&self, error: CallError) -> Problem {
        let advice = match error {
            CallError::Unknown => "it may or may not have been done; hint: send it again, which changes nothing while the first one lives",
            CallError::Unavailable | CallError::Overloaded => "nothing was done; hint: send it again",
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
