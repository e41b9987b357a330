//! Commands that the ledger applies. They are safe to retry, except that a repeated `Notice`, `Test` or `StartPicker`
//! runs again.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::engagement::{Engagement, Payload};
use super::extensible::impl_extensible;
use super::ids::{ConnectionId, DeviceId, EdgeId, EngagementId, NoteName, ReaderName, UserId, VariantId, WindowId};
use super::limits::Settings;
use super::time::Millis;
use super::version::Version;
use crate::ledger::audit::AuditEntry;
use crate::ledger::campaign::revisions::Precondition;
use crate::ledger::campaign::team::TeamSettings;
use crate::ledger::campaign::{Campaign, Change};
use crate::ledger::features::writes::Identify;
use crate::ledger::merge::MergeStep;
use crate::ledger::outcomes::outcome::NoticeOutcome;
use crate::ledger::responses::deletion::{Deletion, Expiry};
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::attributes::AttributePatch;
use crate::ledger::targeting::device::DeviceContext;
use crate::ledger::targeting::tags::Tags;
use crate::ledger::targeting::trigger::Track;

/// An input to the ledger. A command with a `user` field changes only that user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Command {
    /// Publishes an engagement to a user. Returns [`super::reply::Reply::Publish`].
    Publish { user: UserId, engagement: Arc<Engagement> },
    /// Attaches a device after its hello. Returns [`super::reply::Reply::Attach`].
    Attach { user: UserId, attach: Attach },
    /// Reports that a connection ended. Returns [`super::reply::Reply::Done`].
    Detach { user: UserId, device: DeviceId, connection: ConnectionId, departure: Departure },
    /// Reports that a device became visible or hidden. Returns [`super::reply::Reply::Done`].
    Visible { user: UserId, device: DeviceId, connection: ConnectionId, visibility: Visibility },
    /// Acks a step of a delivery, or dismisses it. Returns [`super::reply::Reply::Ack`].
    Ack { user: UserId, by: By, ack: Ack },
    /// A dismiss in the form that rule versions before 8 decode. Returns [`super::reply::Reply::Ack`].
    Dismiss { user: UserId, by: By, id: EngagementId, window: WindowId },
    /// Withdraws an engagement. Returns [`super::reply::Reply::Withdraw`].
    Withdraw { user: UserId, id: EngagementId },
    /// Erases a user. Returns [`super::reply::Reply::Done`].
    Forget { user: UserId },
    /// Appends the outcome of a fire-and-forget notice to the outcome feed. Returns [`super::reply::Reply::Done`].
    Notice { user: UserId, id: EngagementId, device: Option<DeviceId>, outcome: NoticeOutcome },
    /// Runs timed work for at most [`crate::ledger::apply::advance::ADVANCE_USERS_MAX`] users. Returns
    /// [`super::reply::Reply::Done`].
    Advance,
    /// A leader's first entry, created by [`Command::take_over`]. Installs the settings and gives every device a new
    /// lease in which to reattach. Existing leases restart too, because they were based on another leader's clock.
    ///
    /// `edges` is always empty. It remains because rule version 1 decodes it.
    Takeover { settings: Settings, edges: Vec<EdgeId> },
    /// Restarts running leases after the leader's clock jumped ahead, so that the jump does not expire them. Returns
    /// [`super::reply::Reply::Done`].
    RenewLeases,
    /// Raises the rule version to the one in `settings`. Returns [`super::reply::Reply::Done`].
    Upgrade { settings: Settings },
    /// A `Dismiss` that includes the user's answers. Returns [`super::reply::Reply::Ack`].
    DismissWithData { user: UserId, by: By, key: Key, data: Payload },
    /// Stores a named reader's position in this shard's outcomes, or deletes the reader if `after` is `None`. Returns
    /// [`super::reply::Reply::Done`], or `Full` if there are too many readers.
    Reader { name: ReaderName, after: Option<u64> },
    /// Allows an engagement to be delivered to the user again. Returns [`super::reply::Reply::Done`].
    Reset { user: UserId, id: EngagementId },
    /// Writes or deletes a note if its revision is still `seen`. Returns [`super::reply::Reply::Note`].
    Note { name: NoteName, seen: u64, text: Option<Payload> },
    /// Changes a campaign on the shard that decides campaign changes. Returns [`super::reply::Reply::Campaign`].
    ChangeCampaign { id: EngagementId, change: Change },
    /// Copies a changed campaign to one of the other shards. Returns [`super::reply::Reply::Done`].
    #[serde(rename = "BringCampaign")]
    CopyCampaign(Arc<Campaign>),
    /// Removes a campaign that was withdrawn long ago, if it still has this number. Returns
    /// [`super::reply::Reply::Done`].
    DropCampaign { id: EngagementId, number: u64 },
    /// Adds a user to a campaign's list. Returns [`super::reply::Reply::List`].
    List { user: UserId, campaign: EngagementId },
    /// Rejects the user's tokens issued before `before`, in Unix seconds. Returns [`super::reply::Reply::Done`] or
    /// `Full`.
    SignOut { user: UserId, before: u64 },
    /// Applies one step of a merge to `user`. Returns [`super::reply::Reply::Merge`].
    Merge { user: UserId, other: UserId, step: MergeStep },
    /// Blocks or unblocks the campaigns that collect responses. The ledger cannot tell by itself, because the limit
    /// applies to all shards together. Returns [`super::reply::Reply::Done`].
    ResponseStore { is_full: bool },
    /// Defers a delivery that the device holds, or asks to resume it. Returns [`super::reply::Reply::Done`].
    Defer { user: UserId, device: DeviceId, connection: ConnectionId, defer: Defer },
    /// Changes the user's stored attributes. Returns [`super::reply::Reply::Attributes`].
    SetAttributes { user: UserId, patch: AttributePatch },
    /// Counts an event towards the triggers that it matches. Returns [`super::reply::Reply::Track`].
    Track { user: UserId, track: Track },
    /// Shows a campaign to the user as a test. Returns [`super::reply::Reply::Test`].
    Test { user: UserId, campaign: EngagementId },
    /// Appends an entry to the audit log. Returns [`super::reply::Reply::Done`].
    Audit(Box<AuditEntry>),
    /// Applies the traits that an analytics SDK sent. Returns [`super::reply::Reply::Attributes`].
    Identify { user: UserId, identify: Identify },
    /// Sends the element picker to the user. Returns [`super::reply::Reply::Picker`] or `Full`.
    StartPicker { user: UserId },
    /// Withdraws the user's element picker if it is open. Returns [`super::reply::Reply::Picker`].
    WithdrawPicker { user: UserId },
    /// A `Test` of one variant, which must not be a control.
    TestVariant { user: UserId, campaign: EngagementId, variant: VariantId },
    /// Changes the team's settings on the shard that decides campaign changes, if they have an `expected` revision.
    /// Returns [`super::reply::Reply::TeamSettings`].
    SaveTeamSettings { settings: Arc<TeamSettings>, expected: Option<Vec<u64>> },
    /// Copies the team's settings to another shard. Returns [`super::reply::Reply::Done`].
    CopyTeamSettings(Arc<TeamSettings>),
    /// Opens a campaign on the device that asks for it. Returns [`super::reply::Reply::Request`].
    Request { user: UserId, device: DeviceId, id: EngagementId },
    /// Like `ResponseStore`, for visitors only. Returns [`super::reply::Reply::Done`].
    VisitorResponses { is_blocked: bool },
    /// Deletes responses of this shard's users. With `expiry`, it also clears the data of some expired outcomes. Returns
    /// [`super::reply::Reply::Deleted`] or `NotYet`.
    DeleteResponses { deletions: Vec<Deletion>, expiry: Option<Expiry> },
}

impl Command {
    /// Creates the first command of a new leader.
    #[must_use]
    pub fn take_over(settings: Settings) -> Command {
        Command::Takeover { settings, edges: Vec::new() }
    }

    /// Returns the affected user, or `None` for a shard-wide command.
    #[must_use]
    pub fn user(&self) -> Option<&UserId> {
        match self {
            Command::Publish { user, .. }
            | Command::Attach { user, .. }
            | Command::Detach { user, .. }
            | Command::Visible { user, .. }
            | Command::Defer { user, .. }
            | Command::Ack { user, .. }
            | Command::Dismiss { user, .. }
            | Command::Withdraw { user, .. }
            | Command::Forget { user }
            | Command::Notice { user, .. }
            | Command::DismissWithData { user, .. }
            | Command::List { user, .. }
            | Command::SignOut { user, .. }
            | Command::Merge { user, .. }
            | Command::SetAttributes { user, .. }
            | Command::Identify { user, .. }
            | Command::Track { user, .. }
            | Command::Test { user, .. }
            | Command::TestVariant { user, .. }
            | Command::StartPicker { user }
            | Command::WithdrawPicker { user }
            | Command::Request { user, .. }
            | Command::Reset { user, .. } => Some(user),
            Command::Advance
            | Command::Takeover { .. }
            | Command::RenewLeases
            | Command::Upgrade { .. }
            | Command::Reader { .. }
            | Command::ChangeCampaign { .. }
            | Command::CopyCampaign(_)
            | Command::DropCampaign { .. }
            | Command::ResponseStore { .. }
            | Command::DeleteResponses { .. }
            | Command::VisitorResponses { .. }
            | Command::Audit(_)
            | Command::SaveTeamSettings { .. }
            | Command::CopyTeamSettings(_)
            | Command::Note { .. } => None,
        }
    }

    /// Describes the client's token, if the command records anything about it.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub(crate) fn sender_token(&self) -> Option<SenderToken> {
        match self {
            Command::Attach { attach, .. } => Some(SenderToken {
                issued_at: attach.issued_at,
                is_link: attach.device.link_campaign().is_some(),
                is_visitor: attach.is_visitor,
                is_from_hello: true,
            }),
            Command::Ack { by, .. } | Command::Dismiss { by, .. } | Command::DismissWithData { by, .. } => Some(SenderToken {
                issued_at: by.issued_at,
                is_link: by.device.link_campaign().is_some(),
                is_visitor: false,
                is_from_hello: false,
            }),
            Command::Track { track, .. } => {
                Some(SenderToken { issued_at: track.issued_at, is_link: false, is_visitor: track.is_visitor, is_from_hello: false })
            }
            Command::Publish { .. }
            | Command::Detach { .. }
            | Command::Visible { .. }
            | Command::Withdraw { .. }
            | Command::Forget { .. }
            | Command::Notice { .. }
            | Command::Advance
            | Command::Takeover { .. }
            | Command::RenewLeases
            | Command::Upgrade { .. }
            | Command::Reader { .. }
            | Command::Reset { .. }
            | Command::Note { .. }
            | Command::ChangeCampaign { .. }
            | Command::CopyCampaign(_)
            | Command::DropCampaign { .. }
            | Command::List { .. }
            | Command::SignOut { .. }
            | Command::Merge { .. }
            | Command::ResponseStore { .. }
            | Command::Defer { .. }
            | Command::SetAttributes { .. }
            | Command::Test { .. }
            | Command::Audit(_)
            | Command::Identify { .. }
            | Command::StartPicker { .. }
            | Command::WithdrawPicker { .. }
            | Command::TestVariant { .. }
            | Command::SaveTeamSettings { .. }
            | Command::CopyTeamSettings(_)
            | Command::Request { .. }
            | Command::DeleteResponses { .. }
            | Command::VisitorResponses { .. } => None,
        }
    }

    /// Returns whether the command was sent through a link.
    pub(crate) fn is_from_link(&self) -> bool {
        self.sender_token().is_some_and(|token| token.is_link)
    }

    /// Returns whether a visitor's client can cause the command at will.
    pub(crate) fn is_from_visitor(&self) -> bool {
        let is_from_client =
            self.sender_token().is_some() || matches!(self, Command::Request { .. } | Command::Defer { .. } | Command::Visible { .. });
        is_from_client && self.user().is_some_and(UserId::is_of_visitor)
    }

    /// Returns whether the sender has a link's or a visitor's token, which older rules would take for a user's.
    fn has_limited_access(&self) -> bool {
        self.sender_token().is_some_and(|token| token.is_link || token.is_visitor)
    }

    /// Downgrades the command for replicas of `version` if necessary. Returns `None` if it has no older equivalent.
    #[must_use]
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub fn for_version(self, version: Version) -> Option<Command> {
        match self {
            _ if self.version() <= version => Some(self),
            _ if self.has_limited_access() => None,
            Command::ChangeCampaign { id, change: Change::Edit(edit) } if edit.precondition == Precondition::None => {
                Command::ChangeCampaign { id, change: edit.to_plain() }.for_version(version)
            }
            Command::ChangeCampaign { id, change: Change::Filled { number, revision } } => {
                Command::ChangeCampaign { id, change: Change::Reached { number, revision } }.for_version(version)
            }
            Command::DismissWithData { user, by, key: Key { id, window }, .. } => {
                Some(Command::Dismiss { user, by: By { issued_at: 0, ..by }, id, window })
            }
            Command::Attach { user, attach } => Some(Command::Attach { user, attach: attach.for_version(version) }),
            Command::Ack { user, by, ack: Ack { id, window, data, is_dismiss: true, .. } } => match data {
                Some(data) => Command::DismissWithData { user, by, key: Key { id, window }, data }.for_version(version),
                None => Command::Dismiss { user, by, id, window }.for_version(version),
            },
            Command::Ack { user, by, ack } => {
                let issued_at = if version < Version::EXTENDED_COMMANDS { 0 } else { by.issued_at };
                Some(Command::Ack { user, by: By { issued_at, ..by }, ack: Ack { revision: 0, ..ack } })
            }
            Command::Dismiss { user, by, id, window } => Some(Command::Dismiss { user, by: By { issued_at: 0, ..by }, id, window }),
            Command::Defer { user, device, connection, defer } if defer.missing_step > 0 => {
                Command::Defer { user, device, connection, defer: Defer { missing_step: 0, ..defer } }.for_version(version)
            }
            Command::Merge { user, other, step: MergeStep::TakeWithResponses(part, _) } => {
                Command::Merge { user, other, step: MergeStep::Take(part) }.for_version(version)
            }
            Command::Identify { user, identify } => Command::SetAttributes { user, patch: identify.patch }.for_version(version),
            Command::Track { user, track } if !track.fits_4_fields() => {
                Command::Track { user, track: Track { is_anonymous: false, occurred_at: None, ..track } }.for_version(version)
            }
            Command::ChangeCampaign {
                change:
                    Change::Put(_)
                    | Change::Pause(_)
                    | Change::TakeBack
                    | Change::Reached { .. }
                    | Change::End
                    | Change::Replace(_)
                    | Change::Edit(_)
                    | Change::Archive { .. }
                    | Change::Winner(_),
                ..
            }
            | Command::Merge {
                step:
                    MergeStep::Begin
                    | MergeStep::Give { .. }
                    | MergeStep::Take(_)
                    | MergeStep::Given
                    | MergeStep::Forget { .. }
                    | MergeStep::End
                    | MergeStep::GiveUp
                    | MergeStep::EndAndKeep
                    | MergeStep::Unlink
                    | MergeStep::MarkDuplicate { .. }
                    | MergeStep::DuplicateMarked { .. },
                ..
            }
            | Command::Publish { .. }
            | Command::Detach { .. }
            | Command::Visible { .. }
            | Command::Withdraw { .. }
            | Command::Forget { .. }
            | Command::Notice { .. }
            | Command::Advance
            | Command::Takeover { .. }
            | Command::RenewLeases
            | Command::Upgrade { .. }
            | Command::Reader { .. }
            | Command::Reset { .. }
            | Command::Note { .. }
            | Command::CopyCampaign(_)
            | Command::DropCampaign { .. }
            | Command::List { .. }
            | Command::SignOut { .. }
            | Command::ResponseStore { .. }
            | Command::Defer { .. }
            | Command::SetAttributes { .. }
            | Command::Track { .. }
            | Command::Test { .. }
            | Command::Audit(_)
            | Command::StartPicker { .. }
            | Command::WithdrawPicker { .. }
            | Command::TestVariant { .. }
            | Command::SaveTeamSettings { .. }
            | Command::CopyTeamSettings(_)
            | Command::Request { .. }
            | Command::DeleteResponses { .. }
            | Command::VisitorResponses { .. } => None,
        }
    }

    /// Readdresses the command to the merge target `user`. Returns `None` if it applies only to the old ID.
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub(crate) fn redirected(&self, user: &UserId) -> Option<Command> {
        let user = user.clone();
        // A link acts for the target, so the target's sign-out revokes it too.
        let posted = |by: &By| By { issued_at: if self.is_from_link() { by.issued_at } else { 0 }, ..By::posted(by.device.clone()) };
        Some(match self.clone() {
            Command::Publish { engagement, .. } => Command::Publish { user, engagement },
            Command::Attach { attach, .. } => Command::Attach { user, attach },
            Command::Ack { by, ack, .. } => Command::Ack { user, by: posted(&by), ack },
            Command::Dismiss { by, id, window, .. } => Command::Dismiss { user, by: posted(&by), id, window },
            Command::DismissWithData { by, key, data, .. } => Command::DismissWithData { user, by: posted(&by), key, data },
            Command::Withdraw { id, .. } => Command::Withdraw { user, id },
            Command::Reset { id, .. } => Command::Reset { user, id },
            Command::List { campaign, .. } => Command::List { user, campaign },
            Command::SetAttributes { patch, .. } => Command::SetAttributes { user, patch },
            Command::Identify { identify, .. } => Command::Identify { user, identify: Identify { identity: Identity::Merged, ..identify } },
            Command::Track { track, .. } => {
                Command::Track { user, track: Track { issued_at: 0, is_anonymous: false, is_visitor: false, ..track } }
            }
            Command::Test { campaign, .. } => Command::Test { user, campaign },
            Command::TestVariant { campaign, variant, .. } => Command::TestVariant { user, campaign, variant },
            Command::StartPicker { .. } => Command::StartPicker { user },
            Command::WithdrawPicker { .. } => Command::WithdrawPicker { user },
            Command::Detach { .. }
            | Command::Visible { .. }
            | Command::Forget { .. }
            | Command::Notice { .. }
            | Command::Advance
            | Command::Takeover { .. }
            | Command::RenewLeases
            | Command::Upgrade { .. }
            | Command::Reader { .. }
            | Command::Note { .. }
            | Command::ChangeCampaign { .. }
            | Command::CopyCampaign(_)
            | Command::DropCampaign { .. }
            | Command::SignOut { .. }
            | Command::Merge { .. }
            | Command::ResponseStore { .. }
            | Command::Defer { .. }
            | Command::Audit(_)
            | Command::SaveTeamSettings { .. }
            | Command::CopyTeamSettings(_)
            | Command::Request { .. }
            | Command::DeleteResponses { .. }
            | Command::VisitorResponses { .. } => return None,
        })
    }

    /// Returns the lowest rule version that can decode this command.
    #[must_use]
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    pub fn version(&self) -> Version {
        match self {
            _ if self.has_limited_access() => Version::REQUESTS,
            Command::Request { .. } | Command::VisitorResponses { .. } => Version::REQUESTS,
            Command::Publish { engagement, .. } => engagement.version(),
            Command::Attach { attach, .. } => attach.version(),
            Command::Ack { ack, .. } if !ack.is_as_released() => Version::OFFLINE_ANSWERS,
            Command::Ack { by, .. } | Command::Dismiss { by, .. } if by.issued_at > 0 => Version::EXTENDED_COMMANDS,
            Command::Defer { defer, .. } if defer.missing_step > 0 => Version::MISSING_TARGETS,
            Command::Defer { .. } => Version::DEFERRALS,
            Command::StartPicker { .. } | Command::WithdrawPicker { .. } => Version::PICKER,
            Command::TestVariant { .. } => Version::EXPERIMENTS,
            Command::Takeover { settings, .. } => settings.version,
            Command::Upgrade { settings } => settings.version.max(Version::EXTENDED_COMMANDS),
            Command::Merge { step: MergeStep::Take(part), .. } => part.version(),
            Command::Merge { step: MergeStep::TakeWithResponses(part, _), .. } => part.version().max(Version::RESPONSE_SYNC),
            Command::ResponseStore { .. }
            | Command::ChangeCampaign { change: Change::End, .. }
            | Command::Merge { step: MergeStep::EndAndKeep | MergeStep::Unlink, .. } => Version::RESPONSE_STORE,
            Command::Merge { step: MergeStep::MarkDuplicate { .. } | MergeStep::DuplicateMarked { .. }, .. } => Version::ONCE_PER_PERSON,
            Command::Identify { .. } => Version::TIMED_WRITES,
            Command::Track { track, .. } if !track.fits_4_fields() => Version::TIMED_WRITES,
            Command::SetAttributes { .. } | Command::Track { .. } | Command::Test { .. } | Command::Audit(_) => Version::TARGETING,
            Command::ChangeCampaign { change: Change::Replace(spec), .. } => spec.version().max(Version::TARGETING),
            Command::ChangeCampaign { change: Change::Put(spec), .. } => spec.version(),
            Command::ChangeCampaign { change: Change::Edit(edit), .. } => edit.spec.version().max(Version::REVISIONS),
            Command::ChangeCampaign { change: Change::Archive { .. }, .. } => Version::ARCHIVES,
            Command::ChangeCampaign { change: Change::Winner(_), .. } => Version::WINNERS,
            Command::ChangeCampaign { change: Change::Filled { .. }, .. } => Version::FILLED_QUOTAS,
            Command::DeleteResponses { .. } => Version::DELETIONS,
            Command::SaveTeamSettings { settings, .. } | Command::CopyTeamSettings(settings) => {
                if settings.retention.is_some() {
                    Version::DELETIONS
                } else {
                    Version::CAP
                }
            }
            Command::CopyCampaign(campaign) => campaign.version(),
            Command::Reader { .. }
            | Command::Note { .. }
            | Command::ChangeCampaign { change: Change::Pause(_) | Change::TakeBack | Change::Reached { .. }, .. }
            | Command::DropCampaign { .. }
            | Command::List { .. }
            | Command::SignOut { .. }
            | Command::Merge { step: MergeStep::Begin | MergeStep::Give { .. } | MergeStep::Given, .. }
            | Command::Merge { step: MergeStep::Forget { .. } | MergeStep::End | MergeStep::GiveUp, .. }
            | Command::DismissWithData { .. }
            | Command::Reset { .. } => Version::EXTENDED_COMMANDS,
            Command::Detach { .. }
            | Command::Visible { .. }
            | Command::Ack { .. }
            | Command::Dismiss { .. }
            | Command::Withdraw { .. }
            | Command::Forget { .. }
            | Command::Notice { .. }
            | Command::Advance
            | Command::RenewLeases => Version::RELEASED,
        }
    }
}

/// The properties of the token with which a client sent a command.
pub(crate) struct SenderToken {
    /// The issue time in Unix seconds, or 0 if unknown.
    pub issued_at: u64,
    pub is_from_hello: bool,
    is_link: bool,
    is_visitor: bool,
}

/// The contents of a hello.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Attach {
    /// The connecting device. Any earlier connection of this device is replaced.
    pub device: DeviceId,
    /// The connection that receives effects.
    pub connection: ConnectionId,
    pub visibility: Visibility,
    /// Maximum number of unsettled offers that the connection holds at a time, from 1 to 256.
    pub max_in_flight: u16,
    /// The acks and then the dismisses that the client has no confirm for. They are applied before any offer (G9).
    pub acks: Vec<Ack>,
    /// The deliveries that the client has on screen.
    pub open: Vec<Key>,
    /// Whether this is a new hello or the edge is reattaching an existing connection.
    pub greeting: Greeting,
    /// Time between the client's hello and this command. The ledger uses it to date the connection, because a delayed
    /// hello or a reattach must not appear newer than a connection that the device opened since.
    #[serde(default)]
    pub waited: Millis,
    /// The user's tags from the token.
    #[serde(default)]
    pub tags: Tags,
    /// The token's issue time in Unix seconds, or 0 if unknown.
    #[serde(default)]
    pub issued_at: u64,
    /// The payload revision that the client has for each key in `open`. Missing entries count as 0.
    #[serde(default)]
    pub revisions: Vec<u64>,
    #[serde(default)]
    pub context: DeviceContext,
    /// Whether the token is a visitor's.
    #[serde(default)]
    pub is_visitor: bool,
}
impl_extensible!(
    Attach,
    released: 7,
    first: &'de str,
    as_released: Attach::is_as_released,
    until 11: Attach::fits_11_fields,
    until 12: |attach| !attach.is_visitor
);

impl Attach {
    /// Creates a hello with the protocol's default for every optional field.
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
            context: DeviceContext::default(),
            is_visitor: false,
        }
    }

    fn fits_11_fields(&self) -> bool {
        self.context.is_default() && !self.is_visitor
    }

    /// Returns whether rule version 1 can represent all fields.
    fn is_as_released(&self) -> bool {
        self.waited == Millis(0) && self.tags.is_empty() && self.issued_at == 0 && self.revisions.is_empty() && self.fits_11_fields()
    }

    /// Returns the lowest rule version that can decode the attach.
    fn version(&self) -> Version {
        match self.is_as_released() {
            _ if !self.context.is_default() => Version::DEVICE_CONDITIONS,
            _ if !self.acks.iter().all(Ack::is_as_released) => Version::OFFLINE_ANSWERS,
            false => Version::EXTENDED_COMMANDS,
            true => Version::RELEASED,
        }
    }

    /// Clears the fields that `version` does not support. Dismisses that are removed get no reply.
    #[must_use]
    pub fn for_version(mut self, version: Version) -> Attach {
        if version < Version::DEVICE_CONDITIONS {
            self.context = DeviceContext::default();
        }
        if version < Version::OFFLINE_ANSWERS {
            self.acks.retain(|ack| !ack.is_dismiss);
            self.acks.iter_mut().for_each(|ack| ack.revision = 0);
        }
        match version < Version::EXTENDED_COMMANDS {
            true => Attach { waited: Millis(0), tags: Tags::default(), issued_at: 0, revisions: Vec::new(), ..self },
            false => self,
        }
    }
}

/// The origin of an attach.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Greeting {
    /// The client sent a hello on a new connection.
    Hello,
    /// The edge reattaches an existing connection after an owner change or a link failure. The edge knows exactly what
    /// it wrote to the connection, so the ledger sends only what is missing.
    Again {
        /// The last session window sent to the connection.
        window: Option<WindowId>,
        /// The highest step sent to the connection, for each key in `open`.
        steps: Vec<u32>,
        /// Whether the connection has already received `CaughtUp`.
        is_caught_up: bool,
    },
}

/// Identifies a delivery, given the user and the device.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key {
    pub id: EngagementId,
    pub window: WindowId,
}

/// The sender of an ack or dismiss.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct By {
    pub device: DeviceId,
    /// The connection that carried the message and receives the confirm. `None` if the message was posted over HTTP or
    /// included in a hello. If the device has reconnected since, the new connection must be notified of the change.
    pub connection: Option<ConnectionId>,
    /// The issue time of the sender's token in Unix seconds. 0 if unknown or if the message came on a connection.
    #[serde(default)]
    pub issued_at: u64,
}
impl_extensible!(By, released: 2, first: &'de str, as_released: |by| by.issued_at == 0);

impl By {
    /// Creates a sender for a message that did not arrive on the device's connection and gets its own response.
    #[must_use]
    pub fn posted(device: DeviceId) -> By {
        By { device, connection: None, issued_at: 0 }
    }
}

/// A device's report that a delivery was shown or dismissed, or that a step was finished.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Ack {
    pub id: EngagementId,
    pub window: WindowId,
    /// 0 means shown. `k` means that steps 1 to `k` are finished. The step of a dismiss only ranks its data.
    pub step: u32,
    /// JSON text that replaces the delivery's data. `None` leaves the data unchanged.
    pub data: Option<Payload>,
    /// The revision that was on screen, or 0 if the client did not report it.
    #[serde(default)]
    pub revision: u64,
    #[serde(default)]
    pub is_dismiss: bool,
}
impl_extensible!(Ack, released: 4, first: &'de str, as_released: Ack::is_as_released);

impl Ack {
    /// Creates an ack without a revision.
    #[must_use]
    pub fn new(id: EngagementId, window: WindowId, step: u32, data: Option<Payload>) -> Ack {
        Ack { id, window, step, data, revision: 0, is_dismiss: false }
    }

    /// Creates a dismiss without a step or a revision.
    #[must_use]
    pub fn dismiss(Key { id, window }: Key, data: Option<Payload>) -> Ack {
        Ack { is_dismiss: true, ..Ack::new(id, window, 0, data) }
    }

    #[must_use]
    pub fn key(&self) -> Key {
        Key { id: self.id.clone(), window: self.window }
    }

    fn is_as_released(&self) -> bool {
        self.revision == 0 && !self.is_dismiss
    }
}

/// A holder's request to defer a delivery or to resume it. Repeating a request is harmless.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub struct Defer {
    pub id: EngagementId,
    pub window: WindowId,
    /// `false` asks to resume.
    pub is_deferred: bool,
    /// Chosen by the client and echoed in the grant, so that a late grant is not mistaken for a newer one.
    pub request: u32,
    /// The step, starting at 1, whose target did not appear. 0 if the request reports none.
    #[serde(default)]
    pub missing_step: u8,
}
impl_extensible!(Defer, released: 4, first: &'de str, as_released: |defer| defer.missing_step == 0);

impl Defer {
    /// Creates a request to defer that reports no missing target.
    #[must_use]
    pub fn new(Key { id, window }: Key, request: u32) -> Defer {
        Defer { id, window, is_deferred: true, request, missing_step: 0 }
    }

    #[must_use]
    pub fn key(&self) -> Key {
        Key { id: self.id.clone(), window: self.window }
    }
}

/// Whether the user can see a device's app.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Visibility {
    Visible,
    Hidden,
}

/// How a connection ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Departure {
    /// The client closed the connection. The device's deliveries are released immediately.
    Closed,
    /// The connection broke or the server closed it. The device keeps its deliveries until its lease expires.
    Lost,
}
