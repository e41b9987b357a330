//! Classifies the commands: whom each concerns, who sent it, and which rule version it needs.

use super::command::{Ack, Attach, By, Command, Defer, Departure, ImportChange, Key, Visibility};
use super::ids::UserId;
use super::version::Version;
use crate::ledger::campaign::Change;
use crate::ledger::campaign::revisions::Precondition;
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
    is_visitor: bool,
}

/// One row of the table of commands.
struct Class<'a> {
    /// `None` for a shard-wide command.
    user: Option<&'a UserId>,
    /// Whether the command passes from a merged ID to the user that it was merged into.
    follows_merge: bool,
    token: Option<SenderToken>,
    /// The lowest rule version that decodes the command.
    version: Version,
    /// The lowest rule version that can do without its newer parts. From there on, it causes no early upgrade, which
    /// would prevent a rollback.
    optional_from: Option<Version>,
    /// Whether it ends the upgrade delay, because only the newest rules do what this release documents.
    needs_newest_rules: bool,
}

fn for_shard(version: Version) -> Class<'static> {
    Class { user: None, follows_merge: false, token: None, version, optional_from: None, needs_newest_rules: false }
}

/// A command for exactly this ID, even after a merge.
fn for_exact_id(user: &UserId, version: Version) -> Class<'_> {
    Class { user: Some(user), ..for_shard(version) }
}

/// A command that follows a merge to the user's current ID.
fn for_user(user: &UserId, version: Version) -> Class<'_> {
    Class { follows_merge: true, ..for_exact_id(user, version) }
}

/// An ack or dismiss.
fn from_device<'a>(user: &'a UserId, by: &By, version: Version) -> Class<'a> {
    let is_link = by.device.link_campaign().is_some();
    let token = Some(SenderToken { issued_at: by.issued_at, is_link, is_visitor: false, is_from_hello: false });
    Class { token, ..for_user(user, version.max(needs_if(by.issued_at > 0, Version::EXTENDED_COMMANDS))) }
}

fn for_attach<'a>(user: &'a UserId, attach: &Attach, version: Version) -> Class<'a> {
    let is_link = attach.device.link_campaign().is_some();
    let token = Some(SenderToken { issued_at: attach.issued_at, is_link, is_visitor: attach.is_visitor, is_from_hello: true });
    // Without its context, a device would count as a browser until it reconnects.
    let optional_from = match attach.context.is_default() {
        true => Version::RELEASED,
        false if is_link || attach.is_visitor => Version::REQUESTS,
        false => Version::DEVICE_CONDITIONS,
    };
    Class { token, optional_from: Some(optional_from), ..for_user(user, version) }
}

/// A change of a connection, which older rules can apply without its report of use.
fn for_connection(user: &UserId, reports_use: bool) -> Class<'_> {
    Class { optional_from: Some(Version::RELEASED), ..for_exact_id(user, needs_if(reports_use, Version::USE_REPORTS)) }
}

fn for_event<'a>(user: &'a UserId, track: &Track, version: Version) -> Class<'a> {
    let token = Some(SenderToken { issued_at: track.issued_at, is_link: false, is_visitor: track.is_visitor, is_from_hello: false });
    Class { token, optional_from: Some(Version::TARGETING), ..for_user(user, version) }
}

fn needs_if(is_used: bool, version: Version) -> Version {
    if is_used { version } else { Version::RELEASED }
}

impl Command {
    /// The table of commands. It is inlined so that a caller computes only the column that it reads.
    #[inline(always)]
    #[deny(clippy::wildcard_enum_match_arm, clippy::match_wildcard_for_single_variants)]
    fn class(&self) -> Class<'_> {
        const ALWAYS: Option<Version> = Some(Version::RELEASED);
        match self {
            Command::Publish { user, engagement } => for_user(user, engagement.version()),
            Command::Withdraw { user, .. } => for_user(user, Version::RELEASED),
            Command::Reset { user, .. } | Command::List { user, .. } => for_user(user, Version::EXTENDED_COMMANDS),
            Command::Attach { user, attach } => for_attach(user, attach, attach.version()),
            Command::AttachWithUse { user, attach, .. } => for_attach(user, attach, Version::USE_REPORTS),
            Command::Ack { user, by, ack } => Class {
                // Rule version 1 would lose the data of a dismiss.
                optional_from: Some(needs_if(ack.is_dismiss && ack.data.is_some(), Version::EXTENDED_COMMANDS)),
                ..from_device(user, by, needs_if(!ack.is_as_released(), Version::OFFLINE_ANSWERS))
            },
            Command::Dismiss { user, by, .. } => Class { optional_from: ALWAYS, ..from_device(user, by, Version::RELEASED) },
            Command::DismissWithData { user, by, .. } => from_device(user, by, Version::EXTENDED_COMMANDS),
            Command::SetAttributes { user, .. } | Command::Test { user, .. } => for_user(user, Version::TARGETING),
            // Analytics SDKs send their times unasked.
            Command::Identify { user, .. } => Class { optional_from: Some(Version::TARGETING), ..for_user(user, Version::TIMED_WRITES) },
            Command::Track { user, track } => {
                for_event(user, track, if track.fits_4_fields() { Version::TARGETING } else { Version::TIMED_WRITES })
            }
            Command::TrackWithValues { user, track, .. } => for_event(user, track, Version::EVENT_VALUES),
            Command::Import { user, .. } => for_user(user, Version::IMPORTS),
            Command::TestVariant { user, .. } => for_user(user, Version::EXPERIMENTS),
            Command::StartPicker { user } | Command::WithdrawPicker { user } => for_user(user, Version::PICKER),

            Command::Detach { user, departure, .. } => for_connection(user, *departure == Departure::Unresponsive),
            Command::Visible { user, visibility, .. } => for_connection(user, *visibility == Visibility::Released),
            Command::Used { user, .. } => for_connection(user, true),
            Command::Notice { user, .. } => for_exact_id(user, Version::RELEASED),
            Command::Defer { user, defer, .. } => {
                let version = if defer.missing_step > 0 { Version::MISSING_TARGETS } else { Version::DEFERRALS };
                Class { optional_from: ALWAYS, ..for_exact_id(user, version) }
            }
            Command::Request { user, .. } => for_exact_id(user, Version::REQUESTS),
            Command::SignOut { user, .. } => for_exact_id(user, Version::EXTENDED_COMMANDS),
            Command::Forget { user } => Class { needs_newest_rules: true, ..for_exact_id(user, Version::RELEASED) },
            Command::Merge { user, step, .. } => match step {
                MergeStep::Begin | MergeStep::Give { .. } | MergeStep::Given => for_exact_id(user, Version::EXTENDED_COMMANDS),
                MergeStep::Take(part) => for_exact_id(user, part.version()),
                MergeStep::TakeWithResponses(part, _) => for_exact_id(user, part.version().max(Version::RESPONSE_SYNC)),
                MergeStep::Forget { .. } | MergeStep::End | MergeStep::GiveUp => for_exact_id(user, Version::EXTENDED_COMMANDS),
                MergeStep::EndAndKeep | MergeStep::Unlink => for_exact_id(user, Version::RESPONSE_STORE),
                MergeStep::MarkDuplicate { .. } | MergeStep::DuplicateMarked { .. } => for_exact_id(user, Version::ONCE_PER_PERSON),
            },

            Command::Advance | Command::RenewLeases => for_shard(Version::RELEASED),
            Command::Takeover { settings, .. } => for_shard(settings.version),
            Command::Upgrade { settings } => for_shard(settings.version.max(Version::EXTENDED_COMMANDS)),
            Command::Reader { .. } | Command::Note { .. } | Command::DropCampaign { .. } => for_shard(Version::EXTENDED_COMMANDS),
            // Draining or backing up a node is audited.
            Command::Audit(_) => Class { optional_from: ALWAYS, ..for_shard(Version::TARGETING) },
            Command::ChangeCampaign { change, .. } => match change {
                Change::Put(spec) => for_shard(spec.version()),
                Change::Replace(spec) => for_shard(spec.version().max(Version::TARGETING)),
                Change::Edit(edit) => Class { needs_newest_rules: true, ..for_shard(edit.spec.version().max(Version::REVISIONS)) },
                Change::Pause(_) | Change::TakeBack | Change::Reached { .. } => for_shard(Version::EXTENDED_COMMANDS),
                Change::End => for_shard(Version::RESPONSE_STORE),
                Change::Archive { .. } => for_shard(Version::ARCHIVES),
                Change::Winner(_) => for_shard(Version::WINNERS),
                // The campaign still ends, and it is filled after the upgrade.
                Change::Filled { .. } => Class { optional_from: ALWAYS, ..for_shard(Version::FILLED_QUOTAS) },
            },
            Command::CopyCampaign(campaign) => for_shard(campaign.version()),
            Command::SaveTeamSettings { settings, .. } | Command::CopyTeamSettings(settings) => {
                for_shard(if settings.retention.is_some() { Version::DELETIONS } else { Version::CAP })
            }
            Command::ResponseStore { .. } => for_shard(Version::RESPONSE_STORE),
            Command::VisitorResponses { .. } => Class { optional_from: ALWAYS, ..for_shard(Version::REQUESTS) },
            // Retention must not end the rollback window without an operator.
            Command::DeleteResponses { expiry, .. } => Class { needs_newest_rules: expiry.is_none(), ..for_shard(Version::DELETIONS) },
        }
    }

    /// Returns the affected user, or `None` for a shard-wide command.
    #[must_use]
    pub fn user(&self) -> Option<&UserId> {
        self.class().user
    }

    /// Returns the lowest rule version that can decode this command.
    #[must_use]
    pub fn version(&self) -> Version {
        self.class().version.max(needs_if(self.has_limited_access(), Version::REQUESTS))
    }

    /// Returns whether a ledger with this rule version must be upgraded before it applies the command.
    pub(crate) fn needs_upgrade_from(&self, version: Version) -> bool {
        version < self.version() && self.class().optional_from.is_none_or(|optional_from| version < optional_from)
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

    /// Returns whether the sender has a link's or a visitor's token, which older rules would take for a user's.
    fn has_limited_access(&self) -> bool {
        self.sender_token().is_some_and(|token| token.is_link || token.is_visitor)
    }

    /// Downgrades the command for replicas of `version` if necessary. Returns `None` if it has no older equivalent.
    #[must_use]
    pub fn for_version(self, version: Version) -> Option<Command> {
        match self {
            _ if self.version() <= version => Some(self),
            Command::TrackWithValues { user, track, .. } => Command::Track { user, track }.for_version(version),
            Command::AttachWithUse { user, attach, .. } => {
                let attach = Attach { visibility: attach.visibility.for_version(version), ..attach };
                Command::Attach { user, attach }.for_version(version)
            }
            Command::Visible { user, device, connection, visibility } | Command::Used { user, device, connection, visibility } => {
                Some(Command::Visible { user, device, connection, visibility: visibility.for_version(version) })
            }
            Command::Detach { user, device, connection, departure } => {
                Some(Command::Detach { user, device, connection, departure: departure.for_version(version) })
            }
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
            _ => None,
        }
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
            Command::Reset { id, .. } => Command::Reset { user, id },
            Command::List { campaign, .. } => Command::List { user, campaign },
            Command::SetAttributes { patch, .. } => Command::SetAttributes { user, patch },
            Command::Identify { identify, .. } => Command::Identify { user, identify: Identify { identity: Identity::Merged, ..identify } },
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
