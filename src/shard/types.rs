//! The openraft type configuration, log entry payloads and type aliases. Private to the `shard` module.

use std::sync::Arc;
use std::{fmt, io};

use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use crate::ledger::campaign::{Audience, CampaignSpec, Change};
use crate::ledger::features::writes::Identify;
use crate::ledger::merge::MergeStep;
use crate::ledger::model::engagement::Engagement;
use crate::ledger::model::ids::ShardId;
use crate::ledger::model::repeats::Repeats;
use crate::ledger::model::time::LedgerTime;
use crate::ledger::responses::Response;
use crate::ledger::{Applied, Command};

openraft::declare_raft_types!(
    /// Standard Raft, with one leader per term, so that the term fences messages from an old leader.
    pub TypeConfig:
        D = Data,
        R = Replies,
        NodeId = u64,
        Node = Node,
        AsyncRuntime = super::raft_runtime::RaftRuntime,
        LeaderId = openraft::impls::leader_id_std::LeaderId<Self::Term, Self::NodeId>,
);

pub type LogId = openraft::alias::LogIdOf<TypeConfig>;
pub type Vote = openraft::alias::VoteOf<TypeConfig>;
pub type Entry = openraft::alias::EntryOf<TypeConfig>;
pub type Membership = openraft::alias::StoredMembershipOf<TypeConfig>;
pub type SnapshotMeta = openraft::alias::SnapshotMetaOf<TypeConfig>;
pub(crate) type CommittedLeader = openraft::alias::CommittedLeaderIdOf<TypeConfig>;
pub(crate) type WriteResult = openraft::raft::ClientWriteResult<TypeConfig>;
pub(crate) type WriteReceiver = openraft::alias::OneshotReceiverOf<TypeConfig, WriteResult>;
pub type Metrics = openraft::RaftMetrics<TypeConfig>;

/// Group ID of the metadata group. No shard has this ID.
pub(crate) const META_GROUP: ShardId = ShardId(u16::MAX);

/// Names a group in an error message.
pub(crate) fn named(group: ShardId) -> String {
    if group == META_GROUP { "the metadata group".to_owned() } else { format!("shard {group}") }
}

/// Names a group in log fields, metric labels and folder names.
pub(crate) fn group_name(group: ShardId) -> String {
    if group == META_GROUP { "meta".to_owned() } else { group.to_string() }
}

/// A group member, as stored in membership entries.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Node {
    /// The node's name when it joined, for display only. Links address a node by its ID.
    pub name: String,
}

/// Estimated heap memory of the ID strings in one command.
const TEXTS_BYTES: usize = 64;

/// The payload of a log entry.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub enum Data {
    /// Commands for a shard.
    Commands(Batch),
    /// One command for the metadata group, which this module does not decode.
    Opaque(Bytes),
    /// Commands for a shard, without their repeated payloads.
    SharedPayloads(Batch, Repeats),
}

impl Data {
    /// Returns the shortest form of a batch.
    pub fn of(mut batch: Batch) -> Data {
        match Repeats::extract(Arc::make_mut(&mut batch.commands).as_mut_slice()) {
            Some(repeats) => Data::SharedPayloads(batch, repeats),
            None => Data::Commands(batch),
        }
    }

    /// Returns the time and the complete commands of a shard's entry.
    pub(crate) fn into_commands(self) -> io::Result<(LedgerTime, Vec<Command>)> {
        match self {
            Data::Commands(batch) => Ok((batch.at, Arc::unwrap_or_clone(batch.commands))),
            Data::SharedPayloads(batch, repeats) => {
                let mut commands = Arc::unwrap_or_clone(batch.commands);
                repeats.restore(&mut commands).map_err(io::Error::other)?;
                Ok((batch.at, commands))
            }
            Data::Opaque(_) => Err(io::Error::other("shard log contains a metadata group entry")),
        }
    }

    /// Approximate encoded size.
    pub fn bytes(&self) -> u64 {
        match self {
            Data::Commands(batch) | Data::SharedPayloads(batch, _) => batch.bytes(),
            Data::Opaque(command) => command.len() as u64,
        }
    }

    /// Approximate memory used in addition to [`Data::bytes`]. Each command is as large as the largest variant and owns
    /// its strings.
    pub(crate) fn held_bytes(&self) -> u64 {
        let held = |command: &Command| {
            let heap_bytes = match command {
                Command::SetAttributes { patch, .. }
                | Command::Identify { identify: Identify { patch, .. }, .. }
                | Command::Group { identify: Identify { patch, .. }, .. } => patch.overhead_bytes(),
                Command::Publish { .. } => size_of::<Engagement>(),
                _ => 0,
            };
            (size_of::<Command>() + TEXTS_BYTES + heap_bytes) as u64
        };
        match self {
            Data::Commands(batch) | Data::SharedPayloads(batch, _) => batch.commands.iter().map(held).sum(),
            Data::Opaque(_) => 0,
        }
    }
}

impl fmt::Debug for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Data {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Data::Commands(batch) | Data::SharedPayloads(batch, _) => fmt::Display::fmt(batch, f),
            Data::Opaque(command) => write!(f, "a command of {} bytes", command.len()),
        }
    }
}

/// Commands that share a log entry. They are applied in order, all at the same ledger time.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Batch {
    pub at: LedgerTime,
    /// Shared, so that the log tail, replication and the state machine use one copy.
    pub commands: Arc<Vec<Command>>,
}

impl Batch {
    /// Approximate encoded size.
    pub fn bytes(&self) -> u64 {
        self.commands.iter().map(command_bytes).sum()
    }
}

impl fmt::Debug for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

impl fmt::Display for Batch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} commands at {}", self.commands.len(), self.at.0)
    }
}

/// Approximate encoded size of a command. Cheap to compute and identical on every node.
pub(crate) fn command_bytes(command: &Command) -> u64 {
    let user = command.user().map_or(0, |user| user.as_str().len());
    let rest = match command {
        Command::Publish { engagement, .. } => {
            64 + engagement.id.as_str().len()
                + engagement.payload.0.len()
                + engagement.show_on.as_ref().map_or(0, |show_on| show_on.text().len())
        }
        Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } => {
            64 + attach.context.bytes() + attach.revisions.len() + attach.acks.iter().map(ack_bytes).sum::<usize>() + attach.open.len() * 32
        }
        Command::Ack { ack, .. } => 16 + ack_bytes(ack),
        Command::Takeover { .. } => 64,
        Command::DeleteResponses { deletions, .. } => 32 + deletions.iter().map(|own| 64 + own.key.user.as_str().len()).sum::<usize>(),
        Command::Detach { .. }
        | Command::Visible { .. }
        | Command::Used { .. }
        | Command::Defer { .. }
        | Command::Dismiss { .. }
        | Command::Withdraw { .. }
        | Command::WithdrawBeforePublish { .. }
        | Command::Forget { .. }
        | Command::Notice { .. }
        | Command::Advance
        | Command::RenewLeases
        | Command::Upgrade { .. }
        | Command::Reader { .. }
        | Command::DropCampaign { .. }
        | Command::ResponseStore { .. }
        | Command::VisitorResponses { .. }
        | Command::Request { .. }
        | Command::List { .. }
        | Command::Unlist { .. }
        | Command::Import { .. }
        | Command::Test { .. }
        | Command::TestVariant { .. }
        | Command::StartPicker { .. }
        | Command::WithdrawPicker { .. }
        | Command::SignOut { .. }
        | Command::Reset { .. } => 32,
        Command::Merge { other, step: MergeStep::TakeWithResponses(part, responses), .. } => {
            32 + other.as_str().len() + part.bytes() + responses.iter().map(Response::bytes).sum::<usize>()
        }
        Command::Merge { other, step, .. } => 32 + other.as_str().len() + if let MergeStep::Take(part) = step { part.bytes() } else { 0 },
        Command::DismissWithData { data, .. } => 32 + data.0.len(),
        Command::ChangeCampaign { change: Change::Put(spec) | Change::Replace(spec), .. } => campaign_bytes(spec),
        Command::ChangeCampaign { change: Change::Edit(edit), .. } => 64 + edit.author.len() + campaign_bytes(&edit.spec),
        Command::ChangeCampaign { .. } => 64,
        Command::CopyCampaign(campaign) => campaign_bytes(campaign.spec()),
        Command::SetAttributes { patch, .. }
        | Command::Identify { identify: Identify { patch, .. }, .. }
        | Command::Group { identify: Identify { patch, .. }, .. } => 16 + patch.bytes(),
        Command::Track { track, .. } => 32 + track.event.as_str().len() + size_of_val(&*track.evaluations),
        Command::TrackWithValues { track, values, .. } => {
            32 + track.event.as_str().len() + size_of_val(&*track.evaluations) + values.bytes()
        }
        Command::Audit(entry) => 64 + entry.key.len() + entry.target.len() + entry.request_id.len(),
        Command::SaveTeamSettings { settings, .. } | Command::CopyTeamSettings(settings) => {
            256 + settings.theme.as_ref().map_or(0, |theme| theme.0.len())
        }
        Command::Note { text, .. } => 64 + text.as_ref().map_or(0, |text| text.0.len()),
    };
    (8 + user + rest) as u64
}

fn campaign_bytes(spec: &CampaignSpec) -> usize {
    let tag_bytes = match &spec.audience {
        Audience::Tags(tags) => tags.iter().flat_map(|(key, values)| values.iter().chain([key])).map(String::len).sum(),
        Audience::Everyone | Audience::Listed | Audience::Match(_) => 0,
    };
    256 + spec.payload_bytes() + tag_bytes + spec.targeting_bytes()
}

fn ack_bytes(ack: &crate::ledger::model::command::Ack) -> usize {
    24 + ack.id.as_str().len() + ack.data.as_ref().map_or(0, |data| data.0.len())
}

/// The result of applying an entry. It is never replicated, because each node computes its own.
#[derive(Default)]
pub enum Replies {
    /// The entry held no command.
    #[default]
    None,
    /// One result per command, in order.
    Applied(Vec<Applied>),
    Opaque(Bytes),
}

impl fmt::Debug for Replies {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("replies")
    }
}

impl Serialize for Replies {
    fn serialize<S: Serializer>(&self, _: S) -> Result<S::Ok, S::Error> {
        Err(serde::ser::Error::custom("replies cannot be serialized"))
    }
}

impl<'de> Deserialize<'de> for Replies {
    fn deserialize<D: Deserializer<'de>>(_: D) -> Result<Self, D::Error> {
        Err(serde::de::Error::custom("replies cannot be deserialized"))
    }
}
