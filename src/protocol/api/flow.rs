//! Decides an engagement's *flow*: its `steps` and `settle_on`.
//!
//! Explicit values win. The others follow from the payload if it is a valid built-in view.

use super::fields::{BodyError, Fields};
use super::publish::STEPS;
use crate::ledger::model::engagement::{Engagement, SettleOn};
use crate::protocol::kinds::BuiltInView;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Flow {
    pub steps: u8,
    pub settle_on: SettleOn,
}

impl Flow {
    pub(crate) fn of(engagement: &Engagement) -> Flow {
        Flow { steps: engagement.steps, settle_on: engagement.settle_on }
    }

    pub(crate) fn apply_to(self, engagement: &Engagement) -> Engagement {
        Engagement { steps: self.steps, settle_on: self.settle_on, ..engagement.clone() }
    }
}

/// The `steps` and `settle_on` that a request names.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RequestedFlow {
    pub(crate) steps: Option<u8>,
    pub(crate) settle_on: Option<SettleOn>,
}

impl RequestedFlow {
    pub(super) fn read(fields: &Fields<'_>) -> Result<RequestedFlow, BodyError> {
        Ok(RequestedFlow {
            steps: fields.integer("steps", STEPS)?.map(|steps| u8::try_from(steps).expect("STEPS fits")),
            settle_on: fields.word("settle_on", &[("shown", SettleOn::Shown), ("completed", SettleOn::Completed)])?,
        })
    }

    /// Returns the flow of a payload that the app renders.
    pub(super) fn without_view(self) -> Flow {
        let steps = self.steps.unwrap_or(1);
        self.or(Flow { steps, settle_on: if steps == 1 { SettleOn::Shown } else { SettleOn::Completed } })
    }

    pub(super) fn of_campaign(self, view: Option<BuiltInView>) -> Flow {
        view.map_or(self.without_view(), |view| self.or(Flow { steps: view.steps, settle_on: view.settle_on }))
    }

    /// A message with a `revision` stays open, because a settled delivery takes no further revision.
    pub(super) fn of_publish(self, view: Option<BuiltInView>, revision: u64) -> Flow {
        match view {
            Some(view) if view.asks_for_input || revision > 0 => self.or(Flow { steps: view.steps, settle_on: SettleOn::Completed }),
            _ => self.without_view(),
        }
    }

    /// Takes the omitted values from `default`.
    pub(crate) fn or(self, default: Flow) -> Flow {
        Flow { steps: self.steps.unwrap_or(default.steps), settle_on: self.settle_on.unwrap_or(default.settle_on) }
    }
}
