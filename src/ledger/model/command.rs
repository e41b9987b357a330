//! What a shell asks of the ledger. Every command is safe to send again: its key makes a second one a no-op.

use serde::{Deserialize, Serialize};
use std::sync::Arc;

use super::engagement::{Engagement, Payload};
use super::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, NoteName, ReaderName, UserId, WindowId};
use super::limits::Settings;
use super::time::Millis;
use super::version::Version;
use crate::ledger::campaign::tags::Tags;
use crate::ledger::campaign::{Campaign, Change};
use crate::ledger::merge::MergeStep;
use crate::ledger::outcomes::outcome::NoticeOutcome;
use crate::ledger::storage::extensible::grown;

/// One command. All but the last three concern one user and touch nobody else.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// A publisher's engagement for a user. Replies [`super::reply::Reply::Publish`].
    Publish { user: UserId, engagement: Arc<Engagement> },
    /// A device's hello. Replies [`super::reply::Reply::Attach`].
    Attach { user: UserId, attach: Attach },
    /// A connection ended. Replies [`super::reply::Reply::Done`].
    Detach { user: UserId, device: DeviceId, connection: ConnectionId, departure: Departure },
    /// A device shows or hides itself. Replies [`super::reply::Reply::Done`].
    Visible { user: UserId, device: DeviceId, connection: ConnectionId, visibility: Visibility },
    /// A device shown an engagement, or done with a step. Replies [`super::reply::Reply::Ack`].
    Ack { user: UserId, by: By, ack: Ack },
    /// A device dismisses an engagement. Replies [`super::reply::Reply::Ack`].
    Dismiss { user: UserId, by: By, id: EngagementId, window: WindowId },
    /// A publisher takes an engagement back. Replies [`super::reply::Reply::Withdraw`].
    Withdraw { user: UserId, id: EngagementId },
    /// Everything about a user is forgotten. Replies [`super::reply::Reply::Done`].
    Forget { user: UserId },
    /// What became of a notice (fire-and-forget), for the outcome feed alone. Replies [`super::reply::Reply::Done`].
    Notice { user: UserId, id: EngagementId, device: Option<DeviceId>, outcome: NoticeOutcome },
    /// Time passes: what is due is done, for at most [`super::ledger::ADVANCE_USERS_MAX`] users. Replies [`super::reply::Reply::Done`].
    Advance,
    /// First entry of a leader, made by [`Command::take_over`]: the settings in force. Every connection gets a lease to report in, and who is on a lease gets a new one: the clock
    /// of another leader gave the old one. `edges` says nothing, and is empty: the released version reads it.
    Takeover { settings: Settings, edges: Vec<EdgeId> },
    /// The clock that time is stamped from has jumped ahead: leases that run begin anew, before time passes for who is on them. Replies
    /// [`super::reply::Reply::Done`].
    RenewLeases,
    /// From now on the ledger goes by the rules of this version. Replies [`super::reply::Reply::Done`].
    Upgrade { settings: Settings },
    /// As `Dismiss`, with what the person said to it. Replies [`super::reply::Reply::Ack`].
    DismissWithData { user: UserId, by: By, key: Key, data: Payload },
    /// A named reader of this shard's outcomes has read up to this one; none: it is ended. Replies [`super::reply::Reply::Done`], or `Full` where there are too many.
    Reader { name: ReaderName, after: Option<u64> },
    /// An engagement may be shown to its user again. Replies [`super::reply::Reply::Done`].
    Reset { user: UserId, id: EngagementId },
    /// Writes a note of this shard, or takes it away, if it still has the revision `seen`. Replies [`super::reply::Reply::Note`].
    Note { name: NoteName, seen: u64, text: Option<Payload> },
    /// A change of a campaign, for the shard that decides on them. Replies [`super::reply::Reply::Campaign`].
    ChangeCampaign { id: EngagementId, change: Change },
    /// What came of it, for the others. Replies [`super::reply::Reply::Done`].
    BringCampaign(Arc<Campaign>),
    /// A campaign that was taken back long ago is forgotten, if it still has this number. Replies [`super::reply::Reply::Done`].
    DropCampaign { id: EngagementId, number: u64 },
    /// Names a person for a campaign. Replies [`super::reply::Reply::List`].
    List { user: UserId, campaign: EngagementId },
    /// Tokens of the user that were made before this second are refused. Replies [`super::reply::Reply::Done`], or `Full`.
    SignOut { user: UserId, before: u64 },
    /// Two ids become one person: a step that the ledger of one of them takes. Replies [`super::reply::Reply::Merge`].
    Merge { user: UserId, other: UserId, step: MergeStep },
}

impl Command {
    /// A leader takes over.
    #[must_use]
    pub fn take_over(settings: Settings) -> Command {
        Command::Takeover { settings, edges: Vec::new() }
    }

    /// The user whom it concerns; none for the shard's own commands.
    #[must_use]
    pub fn user(&self) -> Option<&UserId> {
        match self {
            Command::Publish { user, .. }
            | Command::Attach { user, .. }
            | Command::Detach { user, .. }
            | Command::Visible { user, .. }
            | Command::Ack { user, .. }
            | Command::Dismiss { user, .. }
            | Command::Withdraw { user, .. }
            | Command::Forget { user }
            | Command::Notice { user, .. }
            | Command::DismissWithData { user, .. }
            | Command::List { user, .. }
            | Command::SignOut { user, .. }
            | Command::Merge { user, .. }
            | Command::Reset { user, .. } => Some(user),
            Command::Advance
            | Command::Takeover { .. }
            | Command::RenewLeases
            | Command::Upgrade { .. }
            | Command::Reader { .. }
            | Command::ChangeCampaign { .. }
            | Command::BringCampaign(_)
            | Command::DropCampaign { .. }
            | Command::Note { .. } => None,
        }
    }

    /// The same for replicas of this version: as it is, or the nearest that they know; none where there is nothing near.
    #[must_use]
    pub fn for_version(self, version: Version) -> Option<Command> {
        match self {
            _ if self.version() <= version => Some(self),
            Command::DismissWithData { user, by, key: Key { id, window }, .. } => {
                Some(Command::Dismiss { user, by: By { issued_at: 0, ..by }, id, window })
            }
            Command::Attach { user, attach } => Some(Command::Attach { user, attach: attach.as_released() }),
            Command::Ack { user, by, ack } => Some(Command::Ack { user, by: By { issued_at: 0, ..by }, ack }),
            Command::Dismiss { user, by, id, window } => Some(Command::Dismiss { user, by: By { issued_at: 0, ..by }, id, window }),
            _ => None,
        }
    }

    /// The same for the id that the person goes by now; none where it is meant for the old one.
    pub(crate) fn led_on(&self, user: &UserId) -> Option<Command> {
        let user = user.clone();
        let posted = |by: &By| By::posted(by.device.clone());
        Some(match self.clone() {
            Command::Publish { engagement, .. } => Command::Publish { user, engagement },
            Command::Attach { attach, .. } => Command::Attach { user, attach },
            Command::Ack { by, ack, .. } => Command::Ack { user, by: posted(&by), ack },
            Command::Dismiss { by, id, window, .. } => Command::Dismiss { user, by: posted(&by), id, window },
            Command::DismissWithData { by, key, data, .. } => Command::DismissWithData { user, by: posted(&by), key, data },
            Command::Withdraw { id, .. } => Command::Withdraw { user, id },
            Command::Reset { id, .. } => Command::Reset { user, id },
            Command::List { campaign, .. } => Command::List { user, campaign },
            _ => return None,
        })
    }

    /// The version that a replica must have to understand it.
    #[must_use]
    pub fn version(&self) -> Version {
        match self {
            Command::Publish { engagement, .. } if !engagement.is_as_released() => Version::SECOND,
            Command::Attach { attach, .. } if !attach.is_as_released() => Version::SECOND,
            Command::Ack { by, .. } | Command::Dismiss { by, .. } if by.issued_at > 0 => Version::SECOND,
            Command::Takeover { settings, .. } => settings.version,
            Command::Upgrade { settings } => settings.version.max(Version::SECOND),
            Command::Merge { step: MergeStep::Take(part), .. } => part.version(),
            Command::Reader { .. }
            | Command::Note { .. }
            | Command::ChangeCampaign { .. }
            | Command::BringCampaign(_)
            | Command::DropCampaign { .. }
            | Command::List { .. }
            | Command::SignOut { .. }
            | Command::Merge { .. }
            | Command::DismissWithData { .. }
            | Command::Reset { .. } => Version::SECOND,
            _ => Version::RELEASED,
        }
    }
}

/// What a hello says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Attach {
    /// The device that connects; an earlier connection of it is replaced.
    pub device: DeviceId,
    /// The connection that effects go to.
    pub connection: ConnectionId,
    /// Whether a person can see it.
    pub visibility: Visibility,
    /// Most unsettled offers that this connection holds at once; 1 to 256.
    pub max_in_flight: u16,
    /// Acks that the client has no confirm for; taken before anything is offered (G9).
    pub acks: Vec<Ack>,
    /// What the client has on its screen.
    pub open: Vec<Key>,
    /// Whether the client says hello, or its edge reports it again.
    pub greeting: Greeting,
    /// How long ago the client said its hello when this was sent. A hello that waited may be of a client that has long connected anew elsewhere, and a connection that is reported again is no newer than it was.
    #[serde(default)]
    pub waited: Millis,
    /// What the token says of the person.
    #[serde(default)]
    pub tags: Tags,
    /// When the token was made, in seconds since the epoch; 0: it does not say.
    #[serde(default)]
    pub issued_at: u64,
    /// The revision of each payload in `open` that the client has; what is missing is 0.
    #[serde(default)]
    pub revisions: Vec<u64>,
}
grown!(Attach, released: 7, first: &'de str, as_released: Attach::is_as_released);

impl Attach {
    /// A hello that says nothing but who connects: all else is as the contract has it for one that leaves it out.
    #[must_use]
    pub fn new(device: DeviceId, connection: ConnectionId) -> Attach {
        Attach {
            device,
            connection,
            visibility: Visibility::Visible,
            max_in_flight: 16,
            acks: Vec::new(),
            open: Vec::new(),
            greeting: Greeting::Hello,
            waited: Millis(0),
            tags: Tags::default(),
            issued_at: 0,
            revisions: Vec::new(),
        }
    }

    /// Whether the released version knows all that it says.
    fn is_as_released(&self) -> bool {
        self.waited == Millis(0) && self.tags.is_empty() && self.issued_at == 0 && self.revisions.is_empty()
    }

    /// The same, as far as the released version knows it.
    #[must_use]
    pub fn as_released(self) -> Attach {
        Attach { waited: Millis(0), tags: Tags::default(), issued_at: 0, revisions: Vec::new(), ..self }
    }
}

/// Who speaks in an attach.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Greeting {
    /// The client, on a new connection.
    Hello,
    /// The edge, of a connection that goes on: the owner changed, or the way to it was broken. What was written to the connection is known exactly, so only what is missing is told.
    Again {
        /// The last session window that the connection was told of.
        window: Option<WindowId>,
        /// The highest step that it was told of, for each key in `open`.
        steps: Vec<u32>,
        /// It was told that all that waited at its hello has been offered.
        is_caught_up: bool,
    },
}

/// A delivery, as a device names it (the user and the device are known).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    pub id: EngagementId,
    pub window: WindowId,
}

/// Who acks or dismisses.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct By {
    pub device: DeviceId,
    /// The connection that it came on, and is answered on; `None`: it was posted, or is said in a hello. A later connection of the device must be told what became of what it shows.
    pub connection: Option<ConnectionId>,
    /// When the token was made of who posts it, in seconds since the epoch; 0: it does not say, or it came on a connection.
    #[serde(default)]
    pub issued_at: u64,
}
grown!(By, released: 2, first: &'de str, as_released: |by| by.issued_at == 0);

impl By {
    /// An ack or a dismiss that did not come on the device's connection, and is answered by itself.
    #[must_use]
    pub fn posted(device: DeviceId) -> By {
        By { device, connection: None, issued_at: 0 }
    }
}

/// A device's word that something was shown, or done.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Ack {
    pub id: EngagementId,
    pub window: WindowId,
    /// 0: shown. k: the steps 1 to k are done.
    pub step: u32,
    /// JSON text that replaces the delivery's data; `None`: the data stays.
    pub data: Option<Payload>,
}

/// Whether a device is in front of a person.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Visibility {
    Visible,
    Hidden,
}

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Departure {
    /// The client closed it: what the device holds is free at once.
    Closed,
    /// It broke, or the server cut it: the device keeps what it holds for the lease.
    Lost,
}
