//! The element picker: a test delivery that lets a tour's author click an element in their own app.
//!
//! The completing ack carries the selector. The newest result is kept for as long as the test's record.

use bytes::Bytes;
use serde::{Deserialize, Serialize};

use super::targeting::Targeting;
use super::test_delivery;
use crate::ledger::model::engagement::SettleOn;
use crate::ledger::model::reply::ExceededLimit;
use crate::ledger::model::{Engagement, EngagementId, Payload, State, WindowId};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::targeting::device::web_only;
use crate::ledger::user::{Context, Delivery, Ending, User};

const ID: &str = "engage:picker";
const PAYLOAD: &[u8] = br#"{"kind":"picker"}"#;
const TOP_PRIORITY: i8 = 100;
/// Distinguishes the picker from the test of a campaign, which can have any ID but always has the fingerprint 0.
const FINGERPRINT: u64 = 1;

/// The status of a picker.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PickerView {
    pub state: State,
    pub window: WindowId,
    /// `None` unless the picker was completed.
    pub data: Option<Payload>,
}

impl PickerView {
    pub(super) fn of(delivery: &Delivery, state: State) -> PickerView {
        PickerView { state, window: delivery.window, data: delivery.data().filter(|_| state == State::Completed).cloned() }
    }
}

pub(super) fn is_picker(delivery: &Delivery) -> bool {
    delivery.is_test && delivery.content.fingerprint() == FINGERPRINT
}

impl Targeting {
    /// Removes the picker's result once its record is gone.
    pub(super) fn prune_picker(&mut self) {
        self.picker.take_if(|picker| self.tests.iter().all(|record| record.window != picker.window));
    }
}

/// Creates a picker, in place of any open one.
pub(crate) fn start(user: &mut User, context: &mut Context<'_>) -> Result<Option<PickerView>, ExceededLimit> {
    let engagement = Engagement {
        fingerprint: FINGERPRINT,
        settle_on: SettleOn::Completed,
        priority: TOP_PRIORITY,
        show_on: Some(web_only()),
        ..Engagement::new(EngagementId::checked(ID), Payload(Bytes::from_static(PAYLOAD)))
    };
    test_delivery::replace(user, context, engagement, None)?;
    Ok(view(user))
}

/// Withdraws the open picker. A settled one keeps its result.
pub(crate) fn withdraw(user: &mut User, context: &mut Context<'_>) -> Option<PickerView> {
    if let Some(index) = user.buffer.position(is_picker) {
        user.settle(context, index, Ending::because(State::Withdrawn, Reason::Publisher));
    }
    view(user)
}

/// Returns the newest picker.
pub(crate) fn view(user: &User) -> Option<PickerView> {
    match user.buffer.iter().find(|delivery| is_picker(delivery)) {
        Some(open) => Some(PickerView::of(open, open.state)),
        None => user.targeting()?.picker.as_deref().cloned(),
    }
}
