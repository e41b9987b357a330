//! A user's assignments, remembered results, imports and unfinished responses. They are stored apart from deliveries
//! and records, and are kept until their campaign is deleted or archived.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::follow_up::CampaignResult;
use super::imports::Import;
use super::moves::Move;
use super::unfinished::Unfinished;
use crate::ledger::campaign::assignment::Assignment;
use crate::ledger::model::impl_extensible;

/// The size counted for the allocation that points to the packed bytes.
const POINTER_BYTES: usize = 16;

/// One user's part in one campaign.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Participation {
    pub campaign_number: u64,
    pub assignment: Option<Assignment>,
    pub result: Option<CampaignResult>,
    #[serde(default)]
    pub unfinished: Option<Unfinished>,
    #[serde(default)]
    pub moves: Vec<Move>,
    #[serde(default)]
    pub import: Option<Import>,
}
impl_extensible!(
    Participation,
    released: 3,
    first: u64,
    as_released: |own| own.unfinished.is_none() && own.moves.is_empty() && own.import.is_none(),
    until 4: |own| own.moves.is_empty() && own.import.is_none(),
    until 5: |own| own.import.is_none()
);

impl Participation {
    pub fn new(campaign_number: u64) -> Participation {
        Participation { campaign_number, assignment: None, result: None, unfinished: None, moves: Vec::new(), import: None }
    }

    pub fn is_empty(&self) -> bool {
        self.assignment.is_none() && self.result.is_none() && self.unfinished.is_none() && self.moves.is_empty() && self.import.is_none()
    }
}

/// All participations of a user. An assignment packs into about 13 bytes, or 22 with a conversion, and the outer box
/// keeps `User` small.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Participations(Option<Box<Packed>>);

/// Concatenated encodings. Invariant: not empty, with at most one entry per campaign.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Packed(Box<[u8]>);

impl Participations {
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Returns the approximate memory use.
    pub fn bytes(&self) -> u64 {
        self.0.as_ref().map_or(0, |packed| POINTER_BYTES + packed.0.len()) as u64
    }

    pub fn iter(&self) -> impl Iterator<Item = Participation> {
        let mut rest = self.0.as_ref().map_or(&[][..], |packed| &packed.0);
        std::iter::from_fn(move || {
            let participation;
            (participation, rest) = postcard::take_from_bytes(rest).ok()?;
            Some(participation)
        })
    }

    /// Returns the entry for a campaign, or an empty one.
    pub fn get(&self, campaign_number: u64) -> Participation {
        let found = self.iter().find(|own| own.campaign_number == campaign_number);
        found.unwrap_or(Participation::new(campaign_number))
    }

    /// Changes the entry for a campaign. An entry that becomes empty is removed.
    pub fn update(&mut self, campaign_number: u64, change: impl FnOnce(&mut Participation)) {
        let mut changed = self.get(campaign_number);
        change(&mut changed);
        let changed = Some(changed).filter(|changed| !changed.is_empty());
        *self = changed.into_iter().chain(self.iter().filter(|own| own.campaign_number != campaign_number)).collect();
    }
}

impl FromIterator<Participation> for Participations {
    fn from_iter<I: IntoIterator<Item = Participation>>(all: I) -> Participations {
        let mut bytes = Vec::new();
        for participation in all {
            postcard::to_extend(&participation, &mut bytes).expect("ledger types always serialize");
        }
        Participations((!bytes.is_empty()).then(|| Box::new(Packed(bytes.as_slice().into()))))
    }
}

impl Serialize for Participations {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Vec::from_iter(self.iter()).serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Participations {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Participations, D::Error> {
        Vec::<Participation>::deserialize(deserializer).map(Participations::from_iter)
    }
}
