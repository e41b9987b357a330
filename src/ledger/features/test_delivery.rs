//! Tests of a campaign: a delivery of its payload to one user, which leaves no trace.
//!
//! A test has the campaign's ID and its own window, but belongs to no campaign or group. `Delivery::is_test` keeps it
//! out of outcomes, responses, status queries and deduplication.

use super::picker::{PickerView, is_picker};
use crate::ledger::campaign::experiment::Arm;
use crate::ledger::model::limits::{BufferLimits, Overflow};
use crate::ledger::model::reply::{ExceededLimit, TestReply};
use crate::ledger::model::{Content, DeviceId, Engagement, EngagementId, Key, Millis, State, VariantId, Version};
use crate::ledger::outcomes::outcome::Reason;
use crate::ledger::user::state::delivery::buffered_bytes;
use crate::ledger::user::{Context, Delivery, Ending, Settled, Spread, User};

/// How long a test waits for a device, and how long its record is kept.
pub(super) const TEST_LIFETIME: Millis = Millis(3_600_000);
const RECORDS_MAX: usize = 8;

/// Creates a test of a campaign, in place of any open one.
pub(crate) fn start(user: &mut User, context: &mut Context<'_>, id: &EngagementId, variant: Option<&VariantId>) -> TestReply {
    let Some(campaign) = context.campaigns.get(id).filter(|campaign| !campaign.is_deleted()) else { return TestReply::Unknown };
    let Engagement { ref payload, steps, settle_on, targets, priority, .. } = campaign.spec().engagement;
    let arm = variant.and_then(|variant| campaign.deliverable_arm(variant));
    if variant.is_some() && arm.is_none() {
        return TestReply::Unknown;
    }
    let payload = campaign.variant(arm).and_then(|variant| variant.payload.as_ref()).unwrap_or(payload);
    let filter = context.campaigns.device_filter(id, context.at, context.settings.version);
    let show_on = filter.show_on.filter(|_| context.settings.version >= Version::DEVICE_CONDITIONS);
    let engagement = Engagement { steps, settle_on, targets, priority, show_on, ..Engagement::new(id.clone(), payload.clone()) };
    replace(user, context, engagement, arm).map_or_else(TestReply::Full, TestReply::Started)
}

/// Creates a test delivery in place of any open one with the same ID, and returns its state.
pub(super) fn replace(
    user: &mut User,
    context: &mut Context<'_>,
    mut engagement: Engagement,
    arm: Option<Arm>,
) -> Result<State, ExceededLimit> {
    engagement.window = Some(TEST_LIFETIME);
    let content = Content::of(&engagement);
    let is_this_test = |delivery: &Delivery| delivery.is_test && delivery.content.is_of(&engagement.id);
    if let Some(index) = user.buffer.position(is_this_test) {
        user.settle(context, index, Ending::because(State::Withdrawn, Reason::Reset));
    }
    // A test never evicts a real delivery.
    let limits = BufferLimits { overflow: Overflow::Reject, ..context.settings.buffer() };
    user.reserve_buffer_space(context, buffered_bytes(&content), limits)?;
    user.last_sequence += 1;
    let closes_at = context.at.plus(TEST_LIFETIME);
    let spread = Spread {
        sequence: user.last_sequence,
        content,
        window: context.next_window(),
        published_at: context.at,
        closes_at,
        expires_at: closes_at,
        has_deliveries: false,
        ended: None,
    };
    user.buffer.insert(Delivery { is_test: true, arm, ..spread.into_delivery() });
    user.make_offers(context);
    Ok(user.buffer.iter().find(|delivery| is_this_test(delivery)).map_or(State::Queued, |delivery| delivery.state))
}

pub(crate) fn store_record(user: &mut User, delivery: &Delivery, record: Settled) {
    let targeting = user.ensure_targeting();
    if is_picker(delivery) {
        targeting.picker = Some(Box::new(PickerView::of(delivery, record.state)));
    }
    let dropped_count = targeting.tests.len().saturating_sub(RECORDS_MAX - 1);
    targeting.tests = targeting.tests.iter().skip(dropped_count).cloned().chain([record]).collect();
    targeting.prune_picker();
}

/// Returns the record of a settled test.
pub(crate) fn find_record(user: &User, key: &Key, device: &DeviceId) -> Option<Settled> {
    user.targeting()?.tests.iter().find(|record| record.is_key(key, device)).cloned()
}
