//! What is known of a person beside deliveries and devices: tags, lists of campaigns, what was shown of each group, a sign-out, other ids. Most people have nothing of it.

use serde::{Deserialize, Serialize};
use std::cmp::Reverse;

use crate::ledger::campaign::tags::Tags;
use crate::ledger::merge::aliases::OtherKey;
use crate::ledger::merge::{LED_ON_FOR, Merge, Merged, Moved, Stage};
use crate::ledger::model::ids::{EngagementId, GroupName};
use crate::ledger::model::time::{LedgerTime, Millis};

/// The longest time that must pass between two of a group.
pub const SPACING_MAX: Millis = Millis(90 * 24 * 3_600_000);
/// So long tokens of before a sign-out are refused. No token should live longer.
pub const SIGN_OUT_KEPT: Millis = Millis(90 * 24 * 3_600_000);

/// See the head of the file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Profile {
    /// What the newest token says, while a device is there.
    pub tags: Option<Tags>,
    pub listed: Vec<Listing>,
    pub groups: Vec<GroupShown>,
    pub signed_out: Option<SignedOut>,
    /// The person goes by another id now.
    pub merged: Option<Merged>,
    /// Other ids that the person had.
    pub merges: Vec<Merge>,
    pub other_keys: Vec<OtherKey>,
}

/// The person was named for a campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Listing {
    pub id: EngagementId,
    pub number: u64,
    /// It has counted the person as waiting since then, and there was no delivery yet.
    pub is_waiting: bool,
}

/// The last two engagements of a group that the person was shown, the newest first: for one of them the other counts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct GroupShown {
    group: GroupName,
    last: (EngagementId, LedgerTime),
    before: Option<(EngagementId, LedgerTime)>,
}

/// Tokens of before are refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct SignedOut {
    /// In seconds, as tokens have it.
    pub before: u64,
    pub at: LedgerTime,
}

impl Profile {
    pub fn is_empty(&self) -> bool {
        let has_merged = self.merged.is_some() || !self.merges.is_empty() || !self.other_keys.is_empty();
        self.tags.is_none() && self.listed.is_empty() && self.groups.is_empty() && self.signed_out.is_none() && !has_merged
    }

    pub fn is_listed(&self, number: u64) -> bool {
        self.listed.iter().any(|listing| listing.number == number)
    }

    /// About what it takes in memory, in bytes.
    pub fn bytes(&self) -> u64 {
        const PERSON_BYTES: u64 = 128;
        let lists = self.listed.len() * size_of::<Listing>() + self.groups.len() * size_of::<GroupShown>();
        let merges = self.merges.len() * size_of::<Merge>() + self.other_keys.len() * size_of::<OtherKey>();
        let moving = self.merged.iter().flat_map(|merged| &merged.moving).flatten().map(Moved::bytes).sum::<usize>();
        PERSON_BYTES + (lists + merges + moving) as u64 + self.tags.as_ref().map_or(0, Tags::bytes)
    }

    /// An engagement of a group was shown for the first time.
    pub fn shown(&mut self, group: GroupName, id: EngagementId, at: LedgerTime) {
        match self.groups.iter_mut().find(|known| known.group == group) {
            Some(known) if known.last.0 == id => known.last.1 = at,
            Some(known) => known.before = Some(std::mem::replace(&mut known.last, (id, at))),
            None => self.groups.push(GroupShown { group, last: (id, at), before: None }),
        }
    }

    /// Whether it was one of the last two of its group that were shown, and that not before then.
    pub fn was_shown_since(&self, group: &GroupName, id: &EngagementId, since: LedgerTime) -> bool {
        let of_group = self.groups.iter().filter(|known| known.group == *group);
        of_group.flat_map(|known| [Some(&known.last), known.before.as_ref()]).flatten().any(|(shown, at)| shown == id && *at >= since)
    }

    /// The person was shown these under another id.
    pub fn add_shown(&mut self, shown: GroupShown) {
        let Some(own) = self.groups.iter_mut().find(|known| known.group == shown.group) else { return self.groups.push(shown) };
        let mut all: Vec<_> = [Some(own.last.clone()), own.before.clone(), Some(shown.last), shown.before].into_iter().flatten().collect();
        all.sort_by_key(|(_, at)| Reverse(*at));
        let last = all[0].clone();
        own.before = all.into_iter().find(|(id, _)| *id != last.0);
        own.last = last;
    }

    /// When another engagement of the group than this one was shown last.
    pub fn other_shown_at(&self, group: &GroupName, id: &EngagementId) -> Option<LedgerTime> {
        let known = self.groups.iter().find(|known| known.group == *group)?;
        if known.last.0 == *id { known.before.as_ref().map(|(_, at)| *at) } else { Some(known.last.1) }
    }

    /// Forgets what no longer matters.
    pub fn pass_time(&mut self, at: LedgerTime) {
        self.groups.retain(|known| known.last.1.plus(SPACING_MAX) > at);
        self.signed_out = self.signed_out.filter(|signed_out| signed_out.at.plus(SIGN_OUT_KEPT) > at);
        self.merged.take_if(|merged| merged.moving.is_none() && merged.at.plus(LED_ON_FOR) <= at);
        self.merges.retain(|merge| merge.stage != Stage::Over || merge.at.plus(LED_ON_FOR) > at);
        self.other_keys.retain(|key| key.at.plus(LED_ON_FOR) > at);
    }

    /// When something may be forgotten next.
    pub fn next_due(&self) -> Option<LedgerTime> {
        let groups = self.groups.iter().map(|known| known.last.1.plus(SPACING_MAX));
        let merged = self.merged.iter().filter(|merged| merged.moving.is_none()).map(|merged| merged.at);
        let merges = self.merges.iter().filter(|merge| merge.stage == Stage::Over).map(|merge| merge.at);
        let led_on = merged.chain(merges).chain(self.other_keys.iter().map(|key| key.at)).map(|at| at.plus(LED_ON_FOR));
        groups.chain(self.signed_out.map(|signed_out| signed_out.at.plus(SIGN_OUT_KEPT))).chain(led_on).min()
    }
}
