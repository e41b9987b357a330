//! Fuzz checks for the messages between nodes and for the state of the metadata group. Decoding must never panic, and
//! every decoded value must survive a round trip.

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::balancer::ops::{GroupMembers, LeaderRequest, OpError};
use super::directory::heartbeat::Heartbeat;
use super::format::{self, Unreadable};
use super::forward::wire::{Call, OwnerResponse, encode_response};
use super::membership::wire::{Decision, JoinRequest, JoinResponse, Request};
use super::meta::MetaState;
use super::meta::command::{Command, Reply};
use super::meta::group::Meta;
use crate::interfaces::calls::CallError;
use crate::shard::Replicated as _;

/// The maximum size of a response to a forwarded call, including its header.
const RESPONSE_MAX_BYTES: usize = 4 * 1024 * 1024;

/// Checks a message body. The first byte selects the message type.
pub fn node_message(data: &[u8]) {
    let Some((kind, body)) = data.split_first() else { return };
    match kind {
        0 => check_round_trip::<Call>(body),
        1 => {
            if let Ok(response) = format::decode::<Result<OwnerResponse, CallError>>(body) {
                assert!(encode_response(response).len() <= RESPONSE_MAX_BYTES);
            }
            check_round_trip::<Result<OwnerResponse, CallError>>(body);
        }
        2 => check_round_trip::<Heartbeat>(body),
        3 => check_round_trip::<LeaderRequest>(body),
        4 => check_round_trip::<Result<GroupMembers, OpError>>(body),
        5 => check_round_trip::<Request>(body),
        6 => check_round_trip::<Decision>(body),
        7 => {
            if let Ok(request) = format::decode::<JoinRequest>(body) {
                request.is_valid();
            }
            check_round_trip::<JoinRequest>(body);
        }
        8 => check_round_trip::<JoinResponse>(body),
        9 => check_round_trip::<Command>(body),
        10 => check_round_trip::<Reply>(body),
        11 => check_round_trip::<MetaState>(body),
        _ => commands(body),
    }
}

fn check_round_trip<T: Serialize + DeserializeOwned>(body: &[u8]) {
    if let Ok(message) = format::decode::<T>(body) {
        let bytes = format::encode(&message);
        let second: T = format::decode(&bytes).expect("an encoded message decodes");
        assert_eq!(format::encode(&second), bytes);
    }
}

/// Applies length-prefixed log entries to two replicas of the metadata group. Neither may panic, and both must reach
/// the same state.
fn commands(mut bytes: &[u8]) {
    let (one, other) = (Meta::default(), Meta::default());
    while let Some((length, rest)) = bytes.split_first() {
        let (command, rest) = rest.split_at(usize::from(*length).min(rest.len()));
        bytes = rest;
        // A command from a newer version deliberately ends the process.
        if !matches!(format::decode::<Command>(command), Err(Unreadable::Version { .. })) {
            assert_eq!(one.apply(command), other.apply(command));
        }
    }
    assert_eq!(one.save(), other.save());
    other.restore(&one.save()).expect("a saved state can be restored");
    assert_eq!(one.state(), other.state());
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;
    use std::time::Duration;

    use super::super::meta::ShardPlacement;
    use super::*;
    use crate::cluster::balancer::ops::{Group, Step};
    use crate::cluster::directory::heartbeat::{Echo, NodeReport, Owned};
    use crate::cluster::forward::wire::OwnerRequest;
    use crate::cluster::membership::wire::Welcome;
    use crate::cluster::meta::command::{MetaRejection, Reach};
    use crate::cluster::testing::{introduction, meta_of, settings};
    use crate::fuzz_corpus::walk;
    use crate::interfaces::peers::NodeId;
    use crate::ledger::model::ids::{EdgeId, EngagementId, ShardId, UserId};
    use crate::ledger::outcomes::outcome::CursorExpired;

    fn body(kind: u8, message: &impl Serialize) -> Vec<u8> {
        [&[kind][..], &format::encode(message)].concat()
    }

    fn log(commands: &[Command]) -> Vec<u8> {
        let entry = |command: &Command| {
            let bytes = format::encode(command);
            [&[u8::try_from(bytes.len()).unwrap()][..], &bytes].concat()
        };
        [vec![12], commands.iter().flat_map(entry).collect()].concat()
    }

    fn calls() -> Vec<(&'static str, Vec<u8>)> {
        let (user, id) = (UserId::parse("u1").unwrap(), EngagementId::parse("nps").unwrap());
        let call = |request: OwnerRequest| body(0, &Call::new(request, Duration::from_secs(5)));
        let found = |found: OwnerResponse| body(1, &Ok::<_, CallError>(found));
        vec![
            ("call_advance", call(OwnerRequest::Command(crate::ledger::Command::Withdraw { user: user.clone(), id: id.clone() }))),
            ("call_deliveries", call(OwnerRequest::Deliveries { user: user.clone(), after: 7, limit: 100 })),
            ("call_engagement", call(OwnerRequest::Engagement { user, id })),
            ("call_outcomes", call(OwnerRequest::Outcomes { shard: ShardId(3), after: u64::MAX, limit: 10 })),
            ("found_deliveries", found(OwnerResponse::Deliveries(Vec::new()))),
            ("found_outcomes", found(OwnerResponse::Outcomes(Err(CursorExpired { oldest: 7 })))),
            ("found_nothing", body(1, &Err::<OwnerResponse, _>(CallError::Unknown))),
        ]
    }

    fn control_messages() -> Vec<(&'static str, Vec<u8>)> {
        let members = GroupMembers {
            term: 3,
            voters: vec![NodeId(1), NodeId(2)],
            learners: vec![NodeId(3)],
            lags: BTreeMap::from([(NodeId(2), 9)]),
            ..GroupMembers::default()
        };
        let owned = Owned { term: 3, quorum_age_ms: 4, members: members.clone(), applied_index: 77, user_count: 5 };
        let about =
            NodeReport { run: EdgeId(8), http: "h:1".to_owned(), owned: BTreeMap::from([(ShardId(0), owned)]), ..NodeReport::default() };
        let echo = Some(Echo { run: EdgeId(9), sent_at_ms: 4 });
        let join = JoinRequest { introduction: introduction("n4", 4), settings: settings() };
        let welcome =
            Welcome { cluster_id: "c".to_owned(), node: NodeId(4), settings: settings(), members: vec![(NodeId(1), "a:1".to_owned())] };
        vec![
            ("pulse", body(2, &Heartbeat { sent_at_ms: 5, echo, about })),
            ("step", body(3, &LeaderRequest { group: Group::Shard(ShardId(2)), step: Some(Step::SetVoters { voters: vec![NodeId(1)] }) })),
            ("members", body(4, &Ok::<_, OpError>(members))),
            ("meta_request", body(5, &Request::Drain { name: "n1".to_owned() })),
            ("meta_decision", body(6, &Decision::Ok(Reply::Added { node: NodeId(4) }))),
            ("join", body(7, &join)),
            ("welcome", body(8, &JoinResponse::Welcome(welcome))),
            ("join_refused", body(8, &JoinResponse::Refused(MetaRejection::NameTaken { name: "n1".to_owned() }))),
        ]
    }

    fn meta() -> Vec<(&'static str, Vec<u8>)> {
        let placed = ShardPlacement { voters: vec![NodeId(1), NodeId(2)], leader: Some(NodeId(1)) };
        let placement =
            Command::SetPlacement { nodes_revision: 2, placement: BTreeMap::from([(ShardId(0), placed)]), meta_voters: vec![NodeId(1)] };
        let created = Command::Found { node: NodeId(1), introduction: introduction("n1", 1), settings: settings() };
        let added = Command::AddNode { introduction: introduction("n2", 2), settings: settings(), replaces: None };
        let removed = Command::Remove { node: NodeId(2), reach: Reach::Unreachable };
        let lifecycle = [created, added, placement.clone(), Command::Drain { node: NodeId(2) }, removed, Command::Gone { node: NodeId(2) }];
        vec![
            ("command", body(9, &placement)),
            ("reply", body(10, &Reply::Refused(MetaRejection::Stale))),
            ("state", body(11, meta_of(3).state().as_ref())),
            ("life_of_a_cluster", log(&lifecycle)),
        ]
    }

    #[test]
    fn node_message_corpus_passes() {
        walk("node_message", [calls(), control_messages(), meta()].concat(), node_message);
    }
}
