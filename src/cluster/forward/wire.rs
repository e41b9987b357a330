//! The requests that are forwarded to a shard's owner, and their responses.

use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use crate::cluster::format;
use crate::interfaces::calls::CallError;
use crate::interfaces::read::{Answer, Query};
use crate::ledger::campaign::registry::{CampaignFilter, CampaignView};
use crate::ledger::model::engagement::{DATA_MAX_BYTES, Engagement, Payload, Targets};
use crate::ledger::model::ids::{EngagementId, ShardId, UserId};
use crate::ledger::model::repeats::Repeats;
use crate::ledger::model::reply::PublishReply;
use crate::ledger::model::version::Version;
use crate::ledger::model::view::{DeliveryView, EngagementView, FeedState, MergeView, UserView};
use crate::ledger::outcomes::outcome::{CursorExpired, Outcome};
use crate::ledger::reads::assignment_list::AssignmentPage;
use crate::ledger::reads::export::ExportPage;
use crate::ledger::reads::past::PastView;
use crate::ledger::reads::query::{TargetingQuery, TargetingReply};
use crate::ledger::responses::query::{ResponseQuery, ResponseReply};
use crate::ledger::{Applied, Command};

/// Maximum size of a response. It fits a full page of outcomes, each with the longest data and IDs.
const RESPONSE_MAX_BYTES: usize = OUTCOMES_MAX * (DATA_MAX_BYTES + 1024);
/// Maximum deliveries per request. Each has up to 4 KiB of data.
pub(crate) const DELIVERIES_MAX: usize = 256;
/// Maximum user IDs per search.
const SEARCH_RESULTS_MAX: usize = 1_024;
/// Maximum outcomes per request.
pub(crate) const OUTCOMES_MAX: usize = 1_024;

/// A request with its caller's timeout.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct Call {
    timeout_ms: u64,
    pub request: OwnerRequest,
}

impl Call {
    pub fn new(request: OwnerRequest, timeout: Duration) -> Call {
        Call { timeout_ms: u64::try_from(timeout.as_millis()).unwrap_or(u64::MAX), request }
    }

    /// Returns the timeout, capped at one minute.
    pub fn timeout(&self) -> Duration {
        Duration::from_millis(self.timeout_ms.min(60_000))
    }
}

/// A request. Add new variants at the end, so that older nodes still decode the others. They do not respond to unknown
/// variants.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum OwnerRequest {
    Command(Command),
    Notice { user: UserId, id: EngagementId, payload: Payload, targets: Targets },
    User(UserId),
    Deliveries { user: UserId, after: u64, limit: usize },
    Engagement { user: UserId, id: EngagementId },
    Outcomes { shard: ShardId, after: u64, limit: usize },
    OutcomesBeforeOldest(ShardId),
    TryPublish { user: UserId, engagement: Arc<Engagement> },
    ShardCommand(ShardId, Command),
    FeedState(ShardId),
    Campaigns(ShardId, CampaignFilter),
    Merges(ShardId),
    MergedInto(UserId),
    UsersWith { shard: ShardId, part: String, limit: usize },
    Past { user: UserId, id: EngagementId },
    Responses(ShardId, ResponseQuery),
    Export { user: UserId, after: u64 },
    Targeting(ShardId, TargetingQuery),
    Commands(Vec<Command>),
    Assignments { shard: ShardId, campaign: u64, after: Option<UserId> },
    SharedPayloads(Vec<Command>, Repeats),
}

impl OwnerRequest {
    /// Returns the shortest request for these commands.
    pub(crate) fn of_commands(mut commands: Vec<Command>) -> OwnerRequest {
        match Repeats::extract(&mut commands) {
            Some(repeats) => OwnerRequest::SharedPayloads(commands, repeats),
            None => OwnerRequest::Commands(commands),
        }
    }

    /// Returns the rules that the owner's release must have. The commands of a list are checked one by one instead.
    pub(crate) fn required_rules(&self) -> Version {
        match self {
            OwnerRequest::Command(command) | OwnerRequest::ShardCommand(_, command) => command.required_rules(),
            OwnerRequest::TryPublish { engagement, .. } => engagement.version(),
            _ => Version::OLDEST_SERVED,
        }
    }

    /// Whether this is a read whose response can be large enough to travel as bulk data.
    pub(crate) fn may_be_large_read(&self) -> bool {
        match self {
            OwnerRequest::User(_)
            | OwnerRequest::Deliveries { .. }
            | OwnerRequest::Engagement { .. }
            | OwnerRequest::Outcomes { .. }
            | OwnerRequest::FeedState(_)
            | OwnerRequest::Campaigns(..)
            | OwnerRequest::Merges(_)
            | OwnerRequest::UsersWith { .. }
            | OwnerRequest::Past { .. }
            | OwnerRequest::Responses(..)
            | OwnerRequest::Export { .. }
            | OwnerRequest::Targeting(..)
            | OwnerRequest::Assignments { .. } => true,
            OwnerRequest::OutcomesBeforeOldest(_)
            | OwnerRequest::TryPublish { .. }
            | OwnerRequest::MergedInto(_)
            | OwnerRequest::Command(_)
            | OwnerRequest::Commands(_)
            | OwnerRequest::SharedPayloads(..)
            | OwnerRequest::ShardCommand(..)
            | OwnerRequest::Notice { .. } => false,
        }
    }
}

/// The response to a [`OwnerRequest`].
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum OwnerResponse {
    /// Effects are omitted because the owner has already dispatched them.
    Applied(Applied),
    Sent(u32),
    User(Option<UserView>),
    Deliveries(Vec<DeliveryView>),
    Engagement(Option<EngagementView>),
    Outcomes(Result<Vec<(u64, Outcome)>, CursorExpired>),
    OutcomesBeforeOldest(u64),
    TryPublish(PublishReply),
    FeedState(FeedState),
    Campaigns(Vec<CampaignView>),
    Merges(Vec<MergeView>),
    MergedInto(Option<UserId>),
    Users(Vec<UserId>),
    Past(PastView),
    Responses(ResponseReply),
    Export(Option<Box<ExportPage>>),
    Targeting(TargetingReply),
    /// One result for each command, without its effects.
    Results(Vec<Result<Applied, CallError>>),
    Assignments(Option<AssignmentPage>),
}

/// Converts between the variants that an enum of reads shares with a message. The message keeps its own order, which
/// is its encoding.
macro_rules! convert_reads {
    ($read:ident, $message:ident: $($variant:ident $fields:tt,)*) => {
        impl From<$read> for $message {
            fn from(read: $read) -> $message {
                match read {
                    $($read::$variant $fields => $message::$variant $fields,)*
                }
            }
        }

        impl $message {
            /// Returns `None` if the message is not part of a read.
            pub(crate) fn into_read(self) -> Option<$read> {
                match self {
                    $($message::$variant $fields => Some($read::$variant $fields),)*
                    _ => None,
                }
            }
        }
    };
}

convert_reads! {
    Query, OwnerRequest:
    User(user),
    Deliveries { user, after, limit },
    Engagement { user, id },
    Outcomes { shard, after, limit },
    OutcomesBeforeOldest(shard),
    TryPublish { user, engagement },
    FeedState(shard),
    Campaigns(shard, which),
    Merges(shard),
    MergedInto(user),
    UsersWith { shard, part, limit },
    Past { user, id },
    Responses(shard, query),
    Export { user, after },
    Targeting(shard, query),
    Assignments { shard, campaign, after },
}

convert_reads! {
    Answer, OwnerResponse:
    User(view),
    Deliveries(views),
    Engagement(view),
    Outcomes(outcomes),
    OutcomesBeforeOldest(sequence),
    TryPublish(reply),
    FeedState(state),
    Campaigns(views),
    Merges(views),
    MergedInto(user),
    Users(users),
    Past(view),
    Responses(reply),
    Export(page),
    Targeting(reply),
    Assignments(page),
}

/// Lowers the limit of a query from another node, so that its answer fits in a response.
pub(crate) fn cap_limit(mut query: Query) -> Query {
    match &mut query {
        Query::Deliveries { limit, .. } => *limit = DELIVERIES_MAX.min(*limit),
        Query::Outcomes { limit, .. } => *limit = OUTCOMES_MAX.min(*limit),
        Query::UsersWith { limit, .. } => *limit = SEARCH_RESULTS_MAX.min(*limit),
        _ => {}
    }
    query
}

/// Returns the part of a response that can be too long.
fn timeline_of(response: &mut Result<OwnerResponse, CallError>) -> Option<&mut Vec<Outcome>> {
    match response {
        Ok(OwnerResponse::Engagement(Some(view))) => Some(&mut view.timeline),
        Ok(OwnerResponse::Past(past)) => Some(&mut past.timeline),
        _ => None,
    }
}

/// Encodes a response within the size limit, dropping the oldest timeline entries if necessary.
pub(crate) fn encode_response(mut response: Result<OwnerResponse, CallError>) -> Bytes {
    loop {
        let bytes = format::encode(&response);
        if bytes.len() <= RESPONSE_MAX_BYTES {
            return bytes;
        }
        match timeline_of(&mut response) {
            Some(timeline) if !timeline.is_empty() => {
                let half = timeline.len().div_ceil(2);
                timeline.drain(..half);
            }
            _ => response = Err(CallError::Overloaded),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ledger::model::time::LedgerTime;
    use crate::ledger::outcomes::outcome::OutcomeKind;

    #[test]
    fn reads_keep_their_released_encoding() {
        let query = Query::UsersWith { shard: ShardId(3), part: "a".to_owned(), limit: 5 };
        assert_eq!(format::encode(&OwnerRequest::from(query))[..], [1, 13, 3, 1, b'a', 5]);
        let expired = Answer::Outcomes(Err(CursorExpired { oldest: 7 }));
        assert_eq!(encode_response(Ok(expired.into()))[..], [1, 0, 5, 1, 7]);
    }

    fn outcome(at: u64) -> Outcome {
        Outcome {
            at: LedgerTime(at),
            what: OutcomeKind::Offered,
            user: UserId::parse(&"u".repeat(128)).unwrap(),
            device: None,
            id: EngagementId::parse(&"e".repeat(128)).unwrap(),
            window: None,
            step: 0,
            reason: None,
            data: None,
            is_anonymous: false,
            variant: None,
            revision: 0,
        }
    }

    #[test]
    fn page_of_the_longest_outcomes_fits() {
        let longest = Outcome { data: Some(Payload(vec![b'1'; DATA_MAX_BYTES].into())), ..outcome(u64::MAX) };
        let page = Answer::Outcomes(Ok(vec![(u64::MAX, longest); OUTCOMES_MAX]));
        assert_eq!(format::decode::<Result<OwnerResponse, CallError>>(&encode_response(Ok(page.into()))).unwrap().err(), None);
    }

    #[test]
    fn long_timeline_keeps_newest_entries() {
        let view = EngagementView { deliveries: Vec::new(), timeline: (0..40_000).map(outcome).collect() };
        let bytes = encode_response(Ok(OwnerResponse::Engagement(Some(view))));
        assert!(bytes.len() <= RESPONSE_MAX_BYTES);
        let response: Result<OwnerResponse, CallError> = format::decode(&bytes).unwrap();
        let Ok(OwnerResponse::Engagement(Some(view))) = response else { panic!("{response:?}") };
        assert_eq!(view.timeline.last().map(|outcome| outcome.at), Some(LedgerTime(39_999)));
        assert!(view.timeline.len() >= 10_000);
    }
}
