//! Deliberate bugs for mutation testing.
//!
//! Each mutant breaks a guarantee, and `tests/mutants/table.md` lists the tests that must detect it. Mutants require
//! the `mutants` feature. At most one is active, selected by `ENGAGE_MUTANT` on first use. Check for a mutant only
//! through [`mutant!`].

/// Returns whether the mutant is active. Always `false` at compile time without the `mutants` feature.
macro_rules! mutant {
    ($name:ident) => {
        cfg!(feature = "mutants") && $crate::mutant::is_active($crate::mutant::Mutant::$name)
    };
}

/// Defines `Mutant` and `Mutant::ALL` from one list, so that they cannot diverge.
macro_rules! mutants {
    ($($(#[$doc:meta])* $name:ident,)*) => {
        /// A deliberate bug.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Mutant {
            $($(#[$doc])* $name,)*
        }

        impl Mutant {
            pub const ALL: &[Mutant] = &[$(Mutant::$name,)*];
        }
    };
}

mutants! {
    /// A full replay buffer accepts one more delivery.
    BufferOneTooMany,
    /// An ack of an earlier step moves a delivery backwards.
    StepFalls,
    /// A settled engagement can be delivered again just before its carry period ends.
    CarryEndsEarly,
    /// A delivery moves without a withdraw to its previous holder.
    MovedWithoutWithdraw,
    /// A delivery moves although the withdraw to its previous holder may have been lost.
    WithdrawNotAwaited,
    /// A new owner gives devices no time to reattach.
    LeaseSkippedAtTakeover,
    /// A lost connection releases its deliveries immediately.
    LostCountsAsClosed,
    /// The acks in a hello are processed after the offers.
    OffersBeforeAcks,
    /// A delayed hello replaces a newer connection.
    LateHelloReplaces,
    /// A reattached connection is offered the deliveries that it already holds.
    HeldIsOfferedAgain,
    /// A second publish of a key replaces the first.
    LastPublishWins,
    /// A settling outcome is reported twice.
    OutcomeTwice,
    /// An expired delivery is not reported.
    ExpiryNotReported,
    /// A window ID depends only on the window's time.
    WindowIdReused,
    /// Restoring a snapshot loses the state carried over from the previous window.
    SnapshotForgetsCarried,
    /// A delivery held by a device never expires.
    HeldNeverExpires,
    /// An ack applies to another device's delivery.
    AckForAnotherDevice,
    /// A webhook skips outcomes that its receiver rejected.
    RefusedCountsAsSent,
    /// Ledger time follows the leader's clock backwards.
    TimeRunsBack,
    /// Each replica applies entries using its own clock.
    OwnClockInApply,
    /// A command's predicted reply is returned before the commit.
    AnswerBeforeCommit,
    /// A command's effects reach connections before the commit.
    OfferWithoutCommit,
    /// Entries are acknowledged before they are synced.
    AppendNotSynced,
    /// A vote is acknowledged before it is synced.
    VoteNotSynced,
    /// A member whose disk was rolled back is accepted.
    RolledBackDiskAccepted,
    /// A second process with a member's identity replaces the first.
    SecondProcessAccepted,
    /// A node that rejects a member's second process does not immediately record the first one's progress.
    SecondProcessNotRecorded,
    /// Entries replaced by a new leader remain on disk.
    TruncationNotWritten,
    /// A command that may still commit is reported as rejected.
    UnknownCountsAsRefused,
    /// A new owner serves without a takeover.
    TakeoverSkipped,
    /// A read is served without checking with a quorum.
    ReadWithoutMajority,
    /// An edge accepts messages from an owner of an earlier term.
    OldTermAccepted,
    /// An edge accepts messages from an owner whose lease has expired.
    OwnerWithoutLeaseAccepted,
    /// An edge that lost its owner leaves deliveries on screen after the lease expires.
    EdgeKeepsAfterLease,
    /// Connections on a node whose link failed still count as attached.
    LostEdgeKeepsAll,
    /// A withdraw is acknowledged before it is committed.
    WithdrawBeforeCommit,
    /// An edge sends the same offer to its client twice.
    OfferSentTwice,
    /// The ID of a removed node is reused.
    NodeIdReused,
    /// An owner is trusted regardless of the age of its last quorum acknowledgement.
    QuorumAgeIgnored,
    /// A lease starts when the owner's heartbeat arrives, instead of when this node sent the heartbeat it echoes.
    LeaseFromReceipt,
    /// A removed node keeps its links.
    RemovedNodeKeepsLinks,
    /// A call with an unknown result is retried automatically.
    UnknownResultRetried,
    /// A delivery in progress is removed from the screen when its window closes.
    ClockTakesFromScreen,
    /// A campaign is shown to users who have settled it.
    CampaignAsksAgain,
    /// An engagement settled by an anonymous visitor is shown again after sign-in.
    MergedAsksAgain,
    /// A device showing a delivery is not notified of a payload update.
    UpdateNotSent,
    /// The next delivery in a group is offered too early.
    SpacingIgnored,
    /// A delivery waiting for its turn is reported as unseen.
    UnseenWhileKeptBack,
    /// A `ttl` that ends after the window closes does not remove the delivery from the screen.
    TtlSparesTheScreen,
    /// A merge drops deliveries that do not fit in the user's replay buffer.
    MergeDropsWhatIsTooMuch,
    /// A campaign's answers expire while the campaign still exists.
    AnswersGoWithTime,
    /// The answers in the ack that completes a survey are not stored.
    ResponseEndNotStored,
    /// A snapshot is saved before the responses that it covers are on disk.
    ResponsesNotFlushed,
    /// An erased user's responses stay in the store.
    ErasureKeepsResponses,
    /// The last device to connect sets the tags of all the user's devices.
    LastHelloTags,
    /// A campaign edit does not apply to users who are waiting for the campaign.
    CampaignEditIgnored,
    /// A withdrawn engagement is offered again after a merge.
    MergeBringsBack,
    /// A merged visitor's token can ack the user's deliveries and send the user's events.
    MergedVisitorActsAsUser,
    /// An alias created by a merge for one device's copy redirects the answers of all devices.
    OtherKeyForAllDevices,
    /// Settling an earlier round, or an earlier campaign with the same ID, counts for the current round.
    FormerTurnCounts,
    /// Groups whose leader process has exited wait for the election timeout.
    LeaderExitIgnored,
    /// A follower counts its own stall as its leader's silence.
    OwnStallCounts,
    /// A node is removed although a shard needs it for a quorum.
    RemovalRisksMajority,
    /// A repeated event with the same ID counts again towards a trigger.
    EventCountsTwice,
    /// A backup copies each shard as it is when its turn comes.
    BackupWithoutCut,
    /// An answer that arrives after its delivery has settled is confirmed but not stored.
    LateAnswerDropped,
    /// A device that is not a holder overwrites newer data of the same step.
    StaleDataWins,
    /// A delivery is offered to a device that does not match its `show_on`.
    ShowOnIgnored,
    /// A merge does not subtract the discarded assignment from the counters of its variant.
    MergeCountsBothVariants,
    /// Every goal event of a user counts as a conversion.
    ConvertsTwice,
    /// The cleanup scan also frees the records of a campaign that was only ended.
    EndedCampaignFreed,
    /// The cap counts only showings, so that all offers leave before the first ack.
    CapIgnoresOffers,
    /// A request begins a new delivery after a completion, although the campaign does not repeat.
    RequestIgnoresCompletion,
    /// A campaign that is not automatic is offered without a request.
    ManualCampaignOffered,
    /// A replay replaces the completion before it.
    RequestReplacesCompletion,
    /// A person's unfinished response still counts after a later delivery has got data.
    EarlierResponseCounts,
    /// A dismissed checklist opens again without its ticks.
    DismissalDropsTicks,
    /// A requested delivery waits for a slot below `max_in_flight`.
    RequestWaitsForSlot,
    /// A request stays in force however long its device is away.
    RequestNeverLapses,
    /// An edge does not replace an attach that lists deliveries which it has since withdrawn.
    AttachOutlivesLease,
    /// A deletion removes the remembered answers, whichever response they came from.
    DeletionForgetsOthers,
    /// A deletion leaves the remembered answers.
    DeletionKeepsResult,
    /// A deleted response still makes others duplicates.
    DeletedResponseCounts,
    /// A merge does not record the former key of a response that it moves.
    MoveNotRecorded,
    /// After the redirect has ended, a deletion does not find the user that an ID was merged into.
    MergeTargetNotFound,
    /// Retention leaves the answers in the outcomes of a removed campaign.
    RetentionSkipsRemoved,
    /// A clock that is behind lowers the stored cutoff.
    RetentionCutoffFalls,
    /// The cutoff follows a clock that jumps ahead.
    RetentionTrustsClock,
    /// A user with an imported completion gets the campaign.
    ImportIgnored,
    /// A merge loses the old ID's imported completion.
    MergeDropsImport,
    /// An automatic reconnect makes its device the one used last.
    ReconnectCountsAsUse,
    /// The device used last loses its deliveries as soon as it hides or disconnects.
    NoGracePeriod,
    /// A delivery that has moved to an unattended device stays there.
    UnattendedStays,
    /// An answer that a user gave before an edit is read against the edited question.
    EditMovesAnswer,
    /// A device that was offline replaces answers that it has not seen.
    UnseenAnswerReplaced,
    /// A campaign whose start has moved into the future stays on screen.
    PostponedCampaignShown,
    /// A follow-up forgets that a delivery was shown once it has ended.
    EndLiftsExclusion,
    /// The record of an unfinished delivery is not kept for late answers.
    LateRecordDropped,
    /// A sign-out ends after 90 days.
    SignOutExpires,
    /// A message from before an erasure is applied.
    ErasedMessageApplied,
    /// A restore repeats no revocation.
    RestoreUndoesErasure,
    /// The proofs of a handshake do not cover its TLS session.
    ProofIgnoresSession,
    /// A response records the tags of the device that connected last.
    ResponseHasLatestTags,
    /// A removal from a campaign's list is confirmed, but the user stays listed.
    RemovedUserStaysListed,
    /// The feed of changed responses omits deletions.
    DeletionLeavesNoTombstone,
}

/// Environment variable that holds the name of the active mutant, or [`NONE`].
const VARIABLE: &str = "ENGAGE_MUTANT";
/// Value of [`VARIABLE`] that disables all mutants.
const NONE: &str = "none";

/// Reason why a build with mutants must not start a node.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SelectionError {
    #[error(
        "this build contains deliberate bugs and is for tests only; hint: build without --features mutants, or set {VARIABLE} to {NONE} or the name of a mutant"
    )]
    NotChosen,
    #[error("{VARIABLE} = {0:?} is not a known mutant; hint: see tests/mutants/table.md")]
    Unknown(String),
}

/// Returns the startup warning for a build with mutants, or `None` for a normal build.
///
/// # Errors
/// Returns [`SelectionError`] if the build has mutants and `ENGAGE_MUTANT` is unset or invalid.
pub fn warning() -> Result<Option<String>, SelectionError> {
    match cfg!(feature = "mutants") {
        false => Ok(None),
        true => parse(std::env::var(VARIABLE).ok().as_deref()).map(|mutant| {
            let active = mutant.map_or_else(|| NONE.to_owned(), |mutant| format!("{mutant:?}"));
            Some(format!("this build contains deliberate bugs and is for tests only; active mutant: {active}"))
        }),
    }
}

/// Parses a value of [`VARIABLE`].
fn parse(value: Option<&str>) -> Result<Option<Mutant>, SelectionError> {
    match value {
        None => Err(SelectionError::NotChosen),
        Some(NONE) => Ok(None),
        Some(name) => {
            let found = Mutant::ALL.iter().find(|mutant| format!("{mutant:?}") == name);
            found.copied().map(Some).ok_or_else(|| SelectionError::Unknown(name.to_owned()))
        }
    }
}

/// Returns whether `mutant` is active. No mutant is active if `ENGAGE_MUTANT` is unset. An unknown name panics.
#[must_use]
#[cfg(feature = "mutants")]
pub fn is_active(mutant: Mutant) -> bool {
    static CHOSEN: std::sync::OnceLock<Option<Mutant>> = std::sync::OnceLock::new();
    let choose = || match std::env::var(VARIABLE) {
        Ok(name) => parse(Some(&name)).unwrap_or_else(|error| panic!("{error}")),
        Err(_) => None,
    };
    *CHOSEN.get_or_init(choose) == Some(mutant)
}

/// Always returns `false`, because this build has no mutants.
#[must_use]
#[cfg(not(feature = "mutants"))]
pub const fn is_active(_: Mutant) -> bool {
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn mutant_selection_is_required() {
        assert_eq!(parse(None), Err(SelectionError::NotChosen));
        assert_eq!(parse(Some("none")), Ok(None));
        assert_eq!(parse(Some("StepFalls")), Ok(Some(Mutant::StepFalls)));
        assert_eq!(parse(Some("")), Err(SelectionError::Unknown(String::new())));
    }

    #[test]
    fn normal_build_has_no_mutants() {
        if cfg!(not(feature = "mutants")) {
            assert!(Mutant::ALL.iter().all(|mutant| !is_active(*mutant)));
            assert_eq!(warning(), Ok(None));
        }
    }
}
