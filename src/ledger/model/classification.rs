//! Classifies the commands: whom each concerns, who sent it, and which rule version it needs.

use super::command::{Attach, By, Command, ImportChange};
use super::ids::UserId;
use super::version::Version;
use crate::ledger::campaign::{CampaignSpec, Change};
use crate::ledger::features::writes::Identify;
use crate::ledger::merge::MergeStep;
use crate::ledger::targeting::Identity;
use crate::ledger::targeting::trigger::Track;

/// The properties of the token with which a client sent a command.
pub(crate) struct SenderToken {
    /// The issue time in Unix seconds, or 0 if unknown.
    pub issued_at: u64,
    pub is_from_hello: bool,
    is_link: bool,
}

/// One row of the table of commands.
struct Class<'a> {
    /// `None` for a shard-wide command.
    user: Option<&'a UserId>,
    /// Whether the command passes from a merged ID to the user that it was merged into.
    follows_merge: bool,
    token: Option<SenderToken>,
    /// The lowest rule version that decodes the command, among those under which a shard serves.
    version: Version,
    /// Whether it ends the upgrade delay, because only the newest rules do what this release documents.
    needs_newest_rules: bool,
}

fn for_shard() -> Class<'static> {
    Class { user: None, follows_merge: false, token: None, version: Version::OLDEST_SERVED, needs_newest_rules: false }
}

/// A command that stores a campaign's settings.
fn for_campaign(spec: &CampaignSpec) -> Class<'static> {
    let has_waiting_trigger = spec.options.trigger.as_ref().is_some_and(|trigger| trigger.waits_for_visit);
    Class { version: if has_waiting_trigger { Version::WAITING_TRIGGERS } else { Version::OLDEST_SERVED }, ..for_shard() }
}

/// A command for exactly this ID, even after a merge.
fn for_exact_id(user: &UserId) -> Class<'_> {
    Class { user: Some(user), ..for_shard() }
}

/// A command that follows a merge to the user's current ID.
fn for_user(user: &UserId) -> Class<'_> {
    Class { follows_merge: true, ..for_exact_id(user) }
}

/// An ack or dismiss.
fn from_device<'a>(user: &'a UserId, by: &By) -> Class<'a> {
    let is_link = by.device.link_campaign().is_some();
    let token = Some(SenderToken { issued_at: by.issued_at, is_link, is_from_hello: false });
    Class { token, ..for_user(user) }
}

fn for_attach<'a>(user: &'a UserId, attach: &Attach) -> Class<'a> {
    let is_link = attach.device.link_campaign().is_some();
    let token = Some(SenderToken { issued_at: attach.issued_at, is_link, is_from_hello: true });
    Class { token, ..for_user(user) }
}

fn for_event<'a>(user: &'a UserId, track: &Track) -> Class<'a> {
    let token = Some(SenderToken { issued_at: track.issued_at, is_link: false, is_from_hello: false });
    Class { token, ..for_user(user) }
}

impl Command {
    /// The table of commands. It is inlined so that a caller computes only the column that it reads.
    #[inline(always)]
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    fn class(&self) -> Class<'_> {
        match self {
            Command::Attach { user, attach } | Command::AttachWithUse { user, attach, .. } => for_attach(user, attach),
            Command::Ack { user, by, .. } | Command::Dismiss { user, by, .. } | Command::DismissWithData { user, by, .. } => {
                from_device(user, by)
            }
            Command::Track { user, track } | Command::TrackWithValues { user, track, .. } => for_event(user, track),
            Command::Publish { user, engagement } => Class { version: engagement.version().max(Version::OLDEST_SERVED), ..for_user(user) },
            Command::WithdrawBeforePublish { user, .. } => Class { version: Version::QUEUED_JOBS, ..for_user(user) },
            Command::Withdraw { user, .. }
            | Command::Reset { user, .. }
            | Command::List { user, .. }
            | Command::SetAttributes { user, .. }
            | Command::Identify { user, .. }
            | Command::Import { user, .. }
            | Command::Test { user, .. }
            | Command::TestVariant { user, .. }
            | Command::StartPicker { user }
            | Command::WithdrawPicker { user } => for_user(user),
            Command::Unlist { user, .. } => Class { version: Version::LIST_REMOVALS, ..for_user(user) },
            Command::Group { user, .. } => Class { version: Version::GROUP_MESSAGES, ..for_user(user) },

            Command::Merge { user, step: MergeStep::Take(part) | MergeStep::TakeWithResponses(part, _), .. } => {
                Class { version: part.version(), ..for_exact_id(user) }
            }
            Command::Detach { user, .. }
            | Command::Visible { user, .. }
            | Command::Used { user, .. }
            | Command::Notice { user, .. }
            | Command::Defer { user, .. }
            | Command::Request { user, .. }
            | Command::SignOut { user, .. }
            | Command::Merge { user, .. } => for_exact_id(user),
            Command::Forget { user } => Class { needs_newest_rules: true, ..for_exact_id(user) },

            Command::Takeover { settings, .. } | Command::Upgrade { settings } => {
                Class { version: settings.version.max(Version::OLDEST_SERVED), ..for_shard() }
            }
            Command::ChangeCampaign { change: Change::Edit(edit), .. } if edit.is_from_file => {
                Class { version: for_campaign(&edit.spec).version.max(Version::APPLIED_FILES), needs_newest_rules: true, ..for_shard() }
            }
            Command::ChangeCampaign { change: Change::Edit(edit), .. } => Class { needs_newest_rules: true, ..for_campaign(&edit.spec) },
            Command::ChangeCampaign { change: Change::Put(spec) | Change::Replace(spec), .. } => for_campaign(spec),
            Command::CopyCampaign(campaign) => for_campaign(campaign.spec()),
            // Retention must not end the rollback window without an operator.
            Command::DeleteResponses { expiry, .. } => Class { needs_newest_rules: expiry.is_none(), ..for_shard() },
            Command::Advance
            | Command::RenewLeases
            | Command::Reader { .. }
            | Command::Note { .. }
            | Command::Audit(_)
            | Command::ChangeCampaign { .. }
            | Command::DropCampaign { .. }
            | Command::SaveTeamSettings { .. }
            | Command::CopyTeamSettings(_)
            | Command::ResponseStore { .. }
            | Command::VisitorResponses { .. } => for_shard(),
        }
    }

    /// Returns the affected user, or `None` for a shard-wide command.
    #[must_use]
    pub fn user(&self) -> Option<&UserId> {
        self.class().user
    }

    /// Returns the lowest rule version under which a shard can serve this command.
    #[must_use]
    pub fn version(&self) -> Version {
        self.class().version
    }

    /// Returns the lowest rule version under which a new command does all that it asks for. It is above
    /// [`Command::version`] if older rules decode the command, but give it another meaning.
    #[must_use]
    pub fn required_rules(&self) -> Version {
        match self {
            Command::ChangeCampaign { change: Change::Edit(edit), .. } if edit.spec.options.shows_event_properties() => {
                self.version().max(Version::EVENT_PLACEHOLDERS)
            }
            _ => self.version(),
        }
    }

    pub(crate) fn needs_newest_rules(&self) -> bool {
        self.class().needs_newest_rules
    }

    /// Describes the client's token, if the command records anything about it.
    pub(crate) fn sender_token(&self) -> Option<SenderToken> {
        self.class().token
    }

    /// Returns whether the command was sent through a link.
    pub(crate) fn is_from_link(&self) -> bool {
        self.sender_token().is_some_and(|token| token.is_link)
    }

    /// Returns whether a visitor's client can cause the command at will.
    pub(crate) fn is_from_visitor(&self) -> bool {
        let is_from_client = self.sender_token().is_some()
            || matches!(self, Command::Request { .. } | Command::Defer { .. } | Command::Visible { .. } | Command::Used { .. });
        is_from_client && self.user().is_some_and(UserId::is_of_visitor)
    }

    /// Returns whether the command usually comes in large numbers, for users who are not connected.
    pub(crate) fn is_offline_write(&self) -> bool {
        matches!(
            self,
            Command::SetAttributes { .. }
                | Command::Identify { .. }
                | Command::Group { .. }
                | Command::List { .. }
                | Command::Unlist { .. }
                | Command::Import { .. }
        )
    }

    /// Readdresses the command to the merge target `user`. Returns `None` if it applies only to the old ID.
    pub(crate) fn redirected(&self, user: &UserId) -> Option<Command> {
        let user = user.clone();
        // A link acts for the target, so the target's sign-out revokes it too.
        let posted = |by: &By| By { issued_at: if self.is_from_link() { by.issued_at } else { 0 }, ..By::posted(by.device.clone()) };
        let identified = |track: Track| Track { issued_at: 0, is_anonymous: false, is_visitor: false, ..track };
        Some(match self.clone() {
            Command::Publish { engagement, .. } => Command::Publish { user, engagement },
            // Only its acks apply to the target. A link's edge attaches again.
            Command::Attach { attach, .. } | Command::AttachWithUse { attach, .. } => Command::Attach { user, attach },
            Command::Ack { by, ack, .. } => Command::Ack { user, by: posted(&by), ack },
            Command::Dismiss { by, id, window, .. } => Command::Dismiss { user, by: posted(&by), id, window },
            Command::DismissWithData { by, key, data, .. } => Command::DismissWithData { user, by: posted(&by), key, data },
            Command::Withdraw { id, .. } => Command::Withdraw { user, id },
            Command::WithdrawBeforePublish { id, .. } => Command::WithdrawBeforePublish { user, id },
            Command::Reset { id, .. } => Command::Reset { user, id },
            Command::List { campaign, .. } => Command::List { user, campaign },
            Command::Unlist { campaign, .. } => Command::Unlist { user, campaign },
            Command::SetAttributes { patch, .. } => Command::SetAttributes { user, patch },
            Command::Identify { identify, .. } => Command::Identify { user, identify: Identify { identity: Identity::Merged, ..identify } },
            Command::Group { identify, .. } => Command::Group { user, identify: Identify { identity: Identity::Merged, ..identify } },
            Command::Track { track, .. } => Command::Track { user, track: identified(track) },
            Command::TrackWithValues { track, values, .. } => Command::TrackWithValues { user, track: identified(track), values },
            Command::Import { campaign, change: ImportChange::Mark(Some(at)), .. } => {
                Command::Import { user, campaign, change: ImportChange::MarkUnlessLater(at) }
            }
            Command::Import { campaign, change, .. } => Command::Import { user, campaign, change },
            Command::Test { campaign, .. } => Command::Test { user, campaign },
            Command::TestVariant { campaign, variant, .. } => Command::TestVariant { user, campaign, variant },
            Command::StartPicker { .. } => Command::StartPicker { user },
            Command::WithdrawPicker { .. } => Command::WithdrawPicker { user },
            _ => {
                debug_assert!(!self.class().follows_merge, "a command that follows a merge needs an arm here");
                return None;
            }
        })
    }
}
