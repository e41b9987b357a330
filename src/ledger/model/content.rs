//! The stored form of an [`Engagement`]: all fields and the payload in one allocation, which its deliveries share.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::engagement::{Engagement, Payload, Scope, SettleOn, Targets};
use super::ids::{EngagementId, GroupName};
use super::time::{LedgerTime, Millis};
use crate::ledger::targeting::condition::Condition;

// Offsets in the header. It is followed by the optional numbers, the optional extension, the ID and the payload.
const FINGERPRINT_BYTES: usize = 8;
const STEPS: usize = 8;
const PRIORITY: usize = 9;
const FLAGS: usize = 10;
const ID_LENGTH: usize = 11;
const HEAD_BYTES: usize = 12;
const NUMBER_BYTES: usize = 8;

// Bits of the flags byte.
const COMPLETED: u8 = 1;
const DEVICE: u8 = 1 << 1;
const ALL: u8 = 1 << 2;
/// Presence bits of the optional numbers, in storage order.
const WINDOW: u8 = 1 << 3;
const TTL: u8 = 1 << 4;
const NOT_BEFORE: u8 = 1 << 5;
const MAX_OFFERS: u8 = 1 << 6;
const SNOOZE: u8 = 1 << 7;
const NUMBERS: u8 = WINDOW | TTL | NOT_BEFORE | MAX_OFFERS | SNOOZE;
/// Set in the steps byte, whose top bit is unused, if an extension follows the numbers. The extension starts with a
/// second flags byte, whose bits are defined below.
const HAS_MORE: u8 = 1 << 7;

const FOREVER: u8 = 1;
/// Presence bits of the extension's numbers, in storage order.
const REVISION: u8 = 1 << 1;
const CAMPAIGN: u8 = 1 << 2;
const SPACING: u8 = 1 << 3;
const UNSEEN_AFTER: u8 = 1 << 4;
const EXPIRES_AT: u8 = 1 << 7;
const MORE_NUMBERS: u8 = REVISION | CAMPAIGN | SPACING | UNSEEN_AFTER | EXPIRES_AT;
/// The extension continues with a group name, after a one-byte length.
const GROUP: u8 = 1 << 5;
/// The extension ends with the text of a condition, after a two-byte length.
const SHOW_ON: u8 = 1 << 6;

/// A packed engagement. Invariant: the bytes pass the checks in [`Content::read`].
#[derive(Clone, PartialEq, Eq)]
pub(crate) struct Content(Arc<[u8]>);

impl Content {
    /// Packs an engagement.
    pub fn of(engagement: &Engagement) -> Content {
        let (id, payload) = (engagement.id.as_str().as_bytes(), &engagement.payload.0);
        let flag = |is_set: bool, flag: u8| if is_set { flag } else { 0 };
        let numbers = [
            (WINDOW, engagement.window.map(|window| window.0)),
            (TTL, engagement.ttl.map(|ttl| ttl.0)),
            (NOT_BEFORE, engagement.not_before.map(|at| at.0)),
            (MAX_OFFERS, (engagement.max_offers > 0).then_some(u64::from(engagement.max_offers))),
            (SNOOZE, engagement.snooze.map(|snooze| snooze.0)),
        ];
        let flags = flag(engagement.settle_on == SettleOn::Completed, COMPLETED)
            | flag(engagement.scope == Scope::Device, DEVICE)
            | flag(engagement.targets == Targets::All, ALL)
            | numbers.iter().fold(0, |flags, (number, value)| flags | flag(value.is_some(), *number));
        let more_numbers = [
            (REVISION, (engagement.revision > 0).then_some(engagement.revision)),
            (CAMPAIGN, (engagement.campaign > 0).then_some(engagement.campaign)),
            (SPACING, engagement.spacing.map(|spacing| spacing.0)),
            (UNSEEN_AFTER, engagement.unseen_after.map(|span| span.0)),
            (EXPIRES_AT, engagement.expires_at.map(|at| at.0)),
        ];
        let group = engagement.group.as_ref().map(|group| group.as_str().as_bytes());
        let show_on = engagement.show_on.as_ref().map(|show_on| show_on.text().as_bytes());
        let more = flag(engagement.is_forever, FOREVER)
            | flag(show_on.is_some(), SHOW_ON)
            | flag(group.is_some(), GROUP)
            | more_numbers.iter().fold(0, |flags, (number, value)| flags | flag(value.is_some(), *number));
        let has_more = flag(more != 0, HAS_MORE);
        let more_bytes = if more == 0 { 0 } else { 1 + numbers_bytes(more & MORE_NUMBERS) + group.map_or(0, |group| 1 + group.len()) };
        let head_bytes = HEAD_BYTES + numbers_bytes(flags & NUMBERS) + more_bytes + show_on.map_or(0, |text| 2 + text.len());
        let mut packed: Arc<[u8]> = std::iter::repeat_n(0, head_bytes + id.len() + payload.len()).collect();
        // Write in place. Building a `Vec` first would allocate and copy twice.
        let mut rest = Arc::get_mut(&mut packed).expect("the new allocation is not shared yet");
        let mut put = |bytes: &[u8]| {
            let (target, tail) = std::mem::take(&mut rest).split_at_mut(bytes.len());
            target.copy_from_slice(bytes);
            rest = tail;
        };
        put(&engagement.fingerprint.to_le_bytes());
        put(&[engagement.steps | has_more, engagement.priority.to_le_bytes()[0], flags, id.len() as u8]);
        numbers.iter().filter_map(|(_, value)| *value).for_each(|value| put(&value.to_le_bytes()));
        if more != 0 {
            put(&[more]);
            more_numbers.iter().filter_map(|(_, value)| *value).for_each(|value| put(&value.to_le_bytes()));
            if let Some(group) = group {
                put(&[group.len() as u8]);
                put(group);
            }
            if let Some(text) = show_on {
                put(&(text.len() as u16).to_le_bytes());
                put(text);
            }
        }
        put(id);
        put(payload);
        Content(packed)
    }

    /// Packs an engagement that is published at `at`. Its `expires_at` becomes the `ttl`, unless that ends sooner.
    pub(crate) fn published_at(engagement: &Engagement, at: LedgerTime) -> Content {
        let Some(expires_at) = engagement.expires_at else { return Content::of(engagement) };
        let time_left = expires_at.since(at);
        let ttl = engagement.ttl.map_or(time_left, |ttl| ttl.min(time_left));
        Content::of(&Engagement { ttl: Some(ttl), ..engagement.clone() })
    }

    /// Validates packed bytes. Returns `None` if they are malformed.
    fn read(packed: &[u8]) -> Option<Content> {
        let (_, rest) = packed.split_at_checked(id_start(packed)?)?;
        let (id, _) = rest.split_at_checked(usize::from(packed[ID_LENGTH]))?;
        EngagementId::parse(std::str::from_utf8(id).ok()?).ok()?;
        let content = Content(Arc::from(packed));
        let is_valid =
            content.group_bytes().is_none_or(|group| std::str::from_utf8(group).is_ok_and(|group| GroupName::parse(group).is_ok()));
        (is_valid && content.has_show_on() == content.show_on().is_some()).then_some(content)
    }

    pub fn fingerprint(&self) -> u64 {
        u64::from_le_bytes(self.0[..FINGERPRINT_BYTES].try_into().expect("the slice is eight bytes long"))
    }

    pub fn steps(&self) -> u8 {
        self.0[STEPS] & !HAS_MORE
    }

    pub fn priority(&self) -> i8 {
        i8::from_le_bytes([self.0[PRIORITY]])
    }

    pub fn settle_on(&self) -> SettleOn {
        if self.has(COMPLETED) { SettleOn::Completed } else { SettleOn::Shown }
    }

    pub fn scope(&self) -> Scope {
        if self.has(DEVICE) { Scope::Device } else { Scope::User }
    }

    pub fn targets(&self) -> Targets {
        if self.has(ALL) { Targets::All } else { Targets::Active }
    }

    /// Returns the length of the engagement's own window, if it has one.
    pub fn window(&self) -> Option<Millis> {
        self.number(WINDOW).map(Millis)
    }

    pub fn ttl(&self) -> Option<Millis> {
        self.number(TTL).map(Millis)
    }

    /// Returns the revision, or 0 if there is none.
    pub fn revision(&self) -> u64 {
        self.extended_number(REVISION).unwrap_or(0)
    }

    /// Returns the number of the engagement's campaign.
    pub fn campaign(&self) -> Option<u64> {
        self.extended_number(CAMPAIGN)
    }

    pub fn spacing(&self) -> Option<Millis> {
        self.extended_number(SPACING).map(Millis)
    }

    pub fn unseen_after(&self) -> Option<Millis> {
        self.extended_number(UNSEEN_AFTER).map(Millis)
    }

    /// Returns the latest `expires_at` of the publish and its revisions. The ID stays a duplicate until then, while
    /// [`Content::ttl`] ends the delivery.
    pub(crate) fn expires_at(&self) -> Option<LedgerTime> {
        self.extended_number(EXPIRES_AT).map(LedgerTime)
    }

    /// Returns until when the ID stays a duplicate, if its window closes at `closes_at`.
    pub(crate) fn blocks_until(&self, closes_at: LedgerTime) -> LedgerTime {
        closes_at.max(self.expires_at().unwrap_or_default())
    }

    pub fn group(&self) -> Option<GroupName> {
        self.group_bytes().map(|group| GroupName::checked(std::str::from_utf8(group).expect("invariant: a group is UTF-8")))
    }

    pub(crate) fn group_bytes(&self) -> Option<&[u8]> {
        let more = self.more();
        if more & GROUP == 0 {
            return None;
        }
        let start = self.more_start() + 1 + numbers_bytes(more & MORE_NUMBERS);
        Some(&self.0[start + 1..start + 1 + usize::from(self.0[start])])
    }

    pub(crate) fn has_show_on(&self) -> bool {
        self.more() & SHOW_ON != 0
    }

    /// Parses the condition on devices, if any.
    pub fn show_on(&self) -> Option<Condition> {
        let text = self.has_show_on().then(|| &self.0[self.text_start() + 2..self.id_start()])?;
        Condition::parse(std::str::from_utf8(text).ok()?).ok()
    }

    pub(crate) fn has_own_window(&self) -> bool {
        self.has(WINDOW)
    }

    pub fn not_before(&self) -> Option<LedgerTime> {
        self.number(NOT_BEFORE).map(LedgerTime)
    }

    pub fn max_offers(&self) -> u32 {
        self.number(MAX_OFFERS).map_or(0, |count| count as u32)
    }

    pub fn snooze(&self) -> Option<Millis> {
        self.number(SNOOZE).map(Millis)
    }

    /// Returns whether the engagement was published with `window: "forever"`.
    pub fn is_forever(&self) -> bool {
        self.more() & FOREVER != 0
    }

    pub fn id(&self) -> EngagementId {
        EngagementId::checked(std::str::from_utf8(self.id_bytes()).expect("invariant: an id is UTF-8"))
    }

    pub(crate) fn is_of(&self, id: &EngagementId) -> bool {
        self.id_bytes() == id.as_bytes()
    }

    /// Returns the payload without copying it.
    pub fn payload(&self) -> Payload {
        Payload(Bytes::from_owner(Arc::clone(&self.0)).slice(self.payload_start()..))
    }

    /// Returns the combined size of the condition, the ID and the payload.
    pub(crate) fn text_bytes(&self) -> usize {
        self.0.len() - self.text_start()
    }

    fn text_start(&self) -> usize {
        text_start(&self.0).expect("invariant: the content is well formed").0
    }

    fn has(&self, flag: u8) -> bool {
        self.0[FLAGS] & flag != 0
    }

    fn number(&self, number: u8) -> Option<u64> {
        // Numbers with lower flag bits are stored first.
        self.has(number).then(|| self.number_at(HEAD_BYTES + numbers_bytes(self.0[FLAGS] & NUMBERS & (number - 1))))
    }

    /// Like `number`, for the extension's numbers.
    fn extended_number(&self, number: u8) -> Option<u64> {
        let more = self.more();
        (more & number != 0).then(|| self.number_at(self.more_start() + 1 + numbers_bytes(more & MORE_NUMBERS & (number - 1))))
    }

    fn number_at(&self, start: usize) -> u64 {
        u64::from_le_bytes(self.0[start..start + NUMBER_BYTES].try_into().expect("the slice is eight bytes long"))
    }

    fn more_start(&self) -> usize {
        HEAD_BYTES + numbers_bytes(self.0[FLAGS] & NUMBERS)
    }

    fn more(&self) -> u8 {
        if self.0[STEPS] & HAS_MORE == 0 { 0 } else { self.0[self.more_start()] }
    }

    fn id_start(&self) -> usize {
        id_start(&self.0).expect("invariant: the content is well formed")
    }

    fn payload_start(&self) -> usize {
        self.id_start() + usize::from(self.0[ID_LENGTH])
    }

    fn id_bytes(&self) -> &[u8] {
        &self.0[self.id_start()..self.payload_start()]
    }
}

/// Returns the offset of the ID, or `None` if the bytes are truncated.
fn id_start(packed: &[u8]) -> Option<usize> {
    let (start, has_show_on) = text_start(packed)?;
    if has_show_on { Some(start + 2 + usize::from(u16::from_le_bytes(*packed.get(start..)?.first_chunk()?))) } else { Some(start) }
}

/// Returns the offset after the numbers and the group, and whether a condition is stored there.
fn text_start(packed: &[u8]) -> Option<(usize, bool)> {
    let more_start = HEAD_BYTES + numbers_bytes(packed.get(FLAGS)? & NUMBERS);
    if packed[STEPS] & HAS_MORE == 0 {
        return (packed.len() >= HEAD_BYTES).then_some((more_start, false));
    }
    let more = *packed.get(more_start)?;
    let group_start = more_start + 1 + numbers_bytes(more & MORE_NUMBERS);
    let group_bytes = if more & GROUP == 0 { 0 } else { 1 + usize::from(*packed.get(group_start)?) };
    Some((group_start + group_bytes, more & SHOW_ON != 0))
}

/// Returns the size of the numbers whose presence bits are set.
fn numbers_bytes(flags: u8) -> usize {
    flags.count_ones() as usize * NUMBER_BYTES
}

impl fmt::Debug for Content {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Content({}, {} bytes)", self.id(), self.0.len())
    }
}

impl Serialize for Content {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_bytes(&self.0)
    }
}

impl<'de> Deserialize<'de> for Content {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let packed = <&[u8]>::deserialize(deserializer)?;
        Content::read(packed).ok_or_else(|| serde::de::Error::custom("packed engagement is malformed"))
    }
}

/// A cache of recent contents, so that an engagement published to many users is stored once. A miss only costs memory
/// and does not change the logical state.
#[derive(Clone, Debug)]
pub(crate) struct RecentContents {
    slots: Vec<Option<Content>>,
}

impl Default for RecentContents {
    fn default() -> Self {
        RecentContents::with_capacity(64)
    }
}

impl RecentContents {
    /// Creates a direct-mapped cache with `count` slots, indexed by fingerprint.
    pub fn with_capacity(count: usize) -> RecentContents {
        RecentContents { slots: vec![None; count] }
    }

    /// Returns an equal cached content, or caches and returns this one.
    pub fn share(&mut self, content: Content) -> Content {
        let target = (content.fingerprint() % self.slots.len() as u64) as usize;
        match &self.slots[target] {
            Some(earlier) if *earlier == content => earlier.clone(),
            _ => {
                self.slots[target] = Some(content.clone());
                content
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn engagement(rest: u8) -> Engagement {
        let has = |number: u8| rest & number != 0;
        let id = EngagementId::parse("a survey with a name that is long enough to be shared").expect("a valid id");
        let payload = Payload(Bytes::from_static(b"{\"title\":\"?\"}"));
        Engagement {
            fingerprint: 0x0102_0304_0506_0708,
            steps: 7,
            settle_on: if has(COMPLETED) { SettleOn::Completed } else { SettleOn::Shown },
            scope: if has(DEVICE) { Scope::Device } else { Scope::User },
            targets: if has(ALL) { Targets::All } else { Targets::Active },
            window: has(WINDOW).then_some(Millis(1)),
            ttl: has(TTL).then_some(Millis(2)),
            not_before: has(NOT_BEFORE).then_some(LedgerTime(3)),
            priority: -100,
            max_offers: if has(MAX_OFFERS) { 4 } else { 0 },
            snooze: has(SNOOZE).then_some(Millis(5)),
            ..Engagement::new(id, payload)
        }
    }

    #[test]
    fn content_round_trips() {
        for flags in 0..2 * 256_u16 {
            let engagement = Engagement { is_forever: flags > 255, ..engagement(flags as u8) };
            let content = Content::of(&engagement);
            let Engagement {
                id,
                payload,
                fingerprint,
                steps,
                settle_on,
                scope,
                targets,
                window,
                not_before,
                priority,
                max_offers,
                snooze,
                is_forever,
                ..
            } = engagement;
            assert!(content.is_of(&id) && content.is_forever() == is_forever);
            assert_eq!((content.id(), content.payload(), content.fingerprint()), (id, payload, fingerprint));
            assert_eq!((content.steps(), content.priority(), content.max_offers()), (steps, priority, max_offers));
            assert_eq!((content.settle_on(), content.scope(), content.targets()), (settle_on, scope, targets));
            assert_eq!((content.not_before(), content.snooze(), content.has_own_window()), (not_before, snooze, window.is_some()));
            assert_eq!(Content::read(&content.0), Some(content));
        }
    }

    #[test]
    fn read_rejects_truncated_bytes_and_invalid_id() {
        let content = Content::of(&engagement(WINDOW));
        for length in 0..content.payload_start() {
            assert_eq!(Content::read(&content.0[..length]), None);
        }
        assert!(Content::read(&content.0[..content.payload_start()]).is_some());
        let mut other = content.0.to_vec();
        other[content.id_start()] = 7;
        assert_eq!(Content::read(&other), None);
        other[ID_LENGTH] = 0;
        assert_eq!(Content::read(&other), None);
    }

    #[test]
    fn content_keeps_show_on_beside_group() {
        let (show_on, group) = (Condition::parse(r#"{"platform":"ios"}"#).ok(), GroupName::parse("surveys").ok());
        let engagement = Engagement { show_on, group, ..engagement(WINDOW) };
        let content = Content::of(&engagement);
        assert_eq!((content.show_on(), content.group(), content.id()), (engagement.show_on, engagement.group, engagement.id));
        assert!((0..content.payload_start()).all(|length| Content::read(&content.0[..length]).is_none()));
        assert_eq!(Content::read(&content.0), Some(content));
    }

    #[test]
    fn content_keeps_expires_at_beside_other_extensions() {
        let (show_on, group) = (Condition::parse(r#"{"platform":"ios"}"#).ok(), GroupName::parse("surveys").ok());
        let engagement = Engagement { show_on, group, revision: 3, expires_at: Some(LedgerTime(50)), ..engagement(WINDOW) };
        let content = Content::published_at(&engagement, LedgerTime(20));
        assert_eq!((content.expires_at(), content.ttl(), content.revision()), (Some(LedgerTime(50)), Some(Millis(30)), 3));
        assert_eq!((content.show_on(), content.group(), content.id()), (engagement.show_on, engagement.group, engagement.id));
        assert_eq!(Content::read(&content.0), Some(content));
    }

    #[test]
    fn equal_contents_share_one_allocation() {
        let mut recent = RecentContents::default();
        let first = recent.share(Content::of(&engagement(0)));
        assert!(Arc::ptr_eq(&first.0, &recent.share(Content::of(&engagement(0))).0));
        // Same fingerprint, different content.
        assert!(!Arc::ptr_eq(&first.0, &recent.share(Content::of(&engagement(TTL))).0));
    }
}
