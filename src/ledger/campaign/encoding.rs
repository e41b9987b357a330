//! Encodings of [`Campaign`] and [`Assignment`] that rule version 8 can read while they use nothing newer.

use serde::{Deserialize, Serialize};

use super::assignment::{Assignment, Conversion, Crossed};
use super::experiment::{Arm, Winner};
use super::{Campaign, CampaignEnd, CampaignSpec};
use crate::ledger::model::LedgerTime;

#[derive(Serialize, Deserialize)]
pub(super) struct EncodedCampaign {
    spec: CampaignSpec,
    number: u64,
    edition: u64,
    revision: u64,
    content_revision: u64,
    round: u32,
    status: Status,
    ended: Option<CampaignEnd>,
    created_at: LedgerTime,
}

/// Older versions have the boolean `is_paused` here. The first two variants have the same encoding as its values.
#[derive(Serialize, Deserialize)]
enum Status {
    Unpaused,
    Paused,
    Extended { is_paused: bool, winner: Option<Winner>, is_filled: bool },
}

impl From<Campaign> for EncodedCampaign {
    fn from(campaign: Campaign) -> EncodedCampaign {
        let Campaign { spec, number, edition, revision, content_revision, round, is_paused, ended, created_at, winner, is_filled } =
            campaign;
        let status = match is_paused {
            _ if winner.is_some() || is_filled => Status::Extended { is_paused, winner, is_filled },
            true => Status::Paused,
            false => Status::Unpaused,
        };
        EncodedCampaign { spec, number, edition, revision, content_revision, round, status, ended, created_at }
    }
}

impl From<EncodedCampaign> for Campaign {
    fn from(encoded: EncodedCampaign) -> Campaign {
        let EncodedCampaign { spec, number, edition, revision, content_revision, round, status, ended, created_at } = encoded;
        let (is_paused, winner, is_filled) = match status {
            Status::Unpaused => (false, None, false),
            Status::Paused => (true, None, false),
            Status::Extended { is_paused, winner, is_filled } => (is_paused, winner, is_filled),
        };
        Campaign { spec, number, edition, revision, content_revision, round, is_paused, ended, created_at, winner, is_filled }
    }
}

#[derive(Serialize, Deserialize)]
pub(super) struct EncodedAssignment {
    arm: Option<Arm>,
    at: LedgerTime,
    is_shown: bool,
    tail: Tail,
}

/// Rule version 8 ends an assignment with the boolean `is_converted`, which the first two variants encode.
#[derive(Serialize, Deserialize)]
enum Tail {
    Unconverted,
    Converted,
    Extended { conversion: Option<Conversion>, crossed: Option<Crossed> },
}

impl From<Assignment> for EncodedAssignment {
    fn from(assignment: Assignment) -> EncodedAssignment {
        let Assignment { arm, at, is_shown, conversion, crossed } = assignment;
        let tail = match conversion {
            _ if !assignment.fits_version_8() => Tail::Extended { conversion, crossed },
            Some(_) => Tail::Converted,
            None => Tail::Unconverted,
        };
        EncodedAssignment { arm, at, is_shown, tail }
    }
}

impl From<EncodedAssignment> for Assignment {
    fn from(EncodedAssignment { arm, at, is_shown, tail }: EncodedAssignment) -> Assignment {
        let (conversion, crossed) = match tail {
            Tail::Unconverted => (None, None),
            Tail::Converted => (Some(Conversion { at: None }), None),
            Tail::Extended { conversion, crossed } => (conversion, crossed),
        };
        Assignment { arm, at, is_shown, conversion, crossed }
    }
}
