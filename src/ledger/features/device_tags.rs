//! Token tags belong to a device, because a user's devices can be in different accounts of an app.
//!
//! **Storage.** Nearly all devices of a user have equal tags. `Profile::tags` therefore has those of the latest attach,
//! the *shared* tags, and only what differs has a copy: a device in `own_tags`, and a campaign's delivery in
//! `offered_tags`. Before the shared tags change, everything that relies on them gets its copy. Older rules make no
//! copies, so after an upgrade each device has the shared tags until it next attaches. A link always has those.
//!
//! **Offers.** A campaign selects a user if one connected device is in its audience. [`excluded_devices`] then keeps the
//! delivery from the others, in the same way as `show_on`, until the user begins it.
//!
//! **Shown views.** Neither an edit nor an attribute takes a shown view away, but other tags do. A shown delivery may
//! therefore also be on a device that agrees with one of its offers in every tag that the audience tests.
//!
//! A message that settles when it is shown leaves no delivery to withdraw. Its offer has `follows_tags` instead.
//!
//! **Answers.** A response records the tags with which the answering device last had the delivery. Only an open
//! delivery remembers those. The device's present tags are the fallback.
//!
//! **Merges.** A delivery takes its tags to the other ID, whose shared tags had no part in its offers. If a merge
//! discards a copy, the tags of that copy go with it, and its answers use the fallback.

use super::selection::{Criteria, Subject};
use super::{deliveries, eligibility};
use crate::ledger::campaign::Campaign;
use crate::ledger::model::{Attach, DeviceId, Key, State, Version, WithdrawReason};
use crate::ledger::targeting::account::{ACCOUNT_ID, describes_account};
use crate::ledger::targeting::tags::Tags;
use crate::ledger::user::state::offered_tags::OfferedTags;
use crate::ledger::user::{Context, Delivery, Device, User};

/// Returns whether the stored attribute of this name must be ignored, because the tags describe an account without it.
pub(crate) fn hides_attribute(tags: Option<&Tags>, name: &str, version: Version) -> bool {
    let Some(tags) = tags.filter(|_| describes_account(name) && version.tags_belong_to_devices()) else { return false };
    tags.values(name).next().is_none() && tags.pairs().any(|(key, _)| describes_account(key))
}

/// Gives a device that has just been registered the tags of its token, however old that is.
pub(crate) fn store(user: &mut User, attach: &Attach) {
    let tags = Some(&attach.tags).filter(|tags| !tags.is_empty());
    if user.shared_tags() != tags {
        let before = std::mem::replace(&mut user.profile.get_or_insert_default().tags, tags.cloned()).unwrap_or_default();
        if !mutant!(LastHelloTags) {
            copy_shared_tags(user, &before);
        }
    }
    for device in user.devices.iter_mut() {
        device.own_tags.take_if(|own| device.id == attach.device || **own == attach.tags);
    }
}

/// Copies the former shared tags to every device and delivery that has relied on them.
fn copy_shared_tags(user: &mut User, shared: &Tags) {
    for device in user.devices.iter_mut().filter(|device| !device.is_link) {
        device.own_tags.get_or_insert_with(|| Box::new(shared.clone()));
    }
    for delivery in user.buffer.iter_mut() {
        copy_to_delivery(delivery, shared);
    }
}

/// Gives a campaign's delivery its own copy of the shared tags with which it was offered, unless it has one.
fn copy_to_delivery(delivery: &mut Delivery, shared: &Tags) {
    if delivery.is_of_campaign() && delivery.state > State::Queued {
        delivery.offered_tags.get_or_insert_with(|| Box::new(OfferedTags::new(Some(shared.clone()))));
    }
}

/// Makes the deliveries independent of the shared tags, which a merge does not transfer.
pub(crate) fn prepare_merge(user: &mut User, version: Version) {
    if let Some(shared) = user.shared_tags().filter(|_| version.tags_belong_to_devices()).cloned() {
        copy_shared_tags(user, &shared);
    }
}

/// Keeps this user's shared tags from applying to a delivery that a merge brings without tags.
pub(crate) fn receive_delivery(user: &User, delivery: &mut Delivery, version: Version) {
    if version.tags_belong_to_devices() && user.shared_tags().is_some() {
        copy_to_delivery(delivery, &Tags::default());
    }
}

/// Records that both IDs of a merge had this key, so that an ack for it may come from a device of either.
pub(crate) fn mark_key_as_ambiguous(user: &mut User, key: &Key, version: Version) {
    let Some(index) = user.buffer.position(|own| own.is_of(&key.id) && own.window == key.window) else { return };
    if let Some(shared) = user.shared_tags().filter(|_| version.tags_belong_to_devices()).cloned() {
        copy_to_delivery(user.buffer.get_mut(index), &shared);
    }
    let holders: Vec<DeviceId> = user.buffer.get(index).holders().iter().map(|holder| holder.device.clone()).collect();
    if let Some(offered) = &mut user.buffer.get_mut(index).offered_tags {
        offered.mark_key_as_ambiguous(&holders);
    }
}

/// Records the tags of a device that is about to get the delivery, or that keeps it.
pub(crate) fn record_offer(user: &mut User, context: &Context<'_>, index: usize, id: &DeviceId) {
    let delivery = user.buffer.get(index);
    let Some(device) = user.devices.get(id).filter(|device| !device.is_link && delivery.is_of_campaign()) else { return };
    if device.own_tags.is_none() && delivery.offered_tags.is_none() {
        return;
    }
    let tags = user.tags_of(device).cloned().unwrap_or_default();
    let earlier = (delivery.state > State::Queued).then(|| user.shared_tags().cloned().unwrap_or_default());
    let has_passed_audience = tags_decide_eligibility(&eligibility::subject_of(user, context), delivery, id);
    if context.keeps_ticks_of(delivery) && user.last_offered_tags(delivery) != user.tags_of(device) {
        // The new tags may tick an item.
        user.evaluated_change.invalidate();
    }
    let offered = user.buffer.get_mut(index).offered_tags.get_or_insert_with(|| Box::new(OfferedTags::new(earlier)));
    offered.record(id, tags, has_passed_audience);
}

/// Withdraws the views that an attaching device may not keep with its new tags. One that only has outdated values is
/// offered again by the `make_offers` that follows.
pub(crate) fn review_screen(user: &mut User, context: &mut Context<'_>, attach: &Attach) {
    if user.buffer.campaign_count() == 0 {
        return;
    }
    for index in 0..user.buffer.len() {
        let delivery = user.buffer.get(index);
        if delivery.offered_tags.is_none() || !delivery.is_held_by(&attach.device) {
            continue;
        }
        let is_excluded = excluded_devices(user, &eligibility::subject_of(user, context), delivery).contains(&attach.device);
        if is_excluded || shows_outdated_values(user, context, delivery, attach) {
            context.send_withdraw(attach.connection, delivery, WithdrawReason::Moved);
            user.buffer.get_mut(index).demote_holder(&attach.device);
        } else {
            record_offer(user, context, index, &attach.device);
        }
    }
}

/// Returns whether the device shows a view that its present tags would personalise differently, and that must be
/// replaced. Within one account, that is not worth collapsing a checklist, or losing a view that cannot return.
fn shows_outdated_values(user: &User, context: &Context<'_>, delivery: &Delivery, attach: &Attach) -> bool {
    let is_open = attach.open.iter().any(|key| delivery.is_key(key, &attach.device));
    if !is_open || !tags_decide_eligibility(&eligibility::subject_of(user, context), delivery, &attach.device) {
        return false;
    }
    let Some(before) = delivery.offered_tags.as_ref().and_then(|offered| offered.of(&attach.device)) else { return false };
    let present = user.tags_of_id(&attach.device);
    let values = |tags| deliveries::personal_values(user, context, delivery, tags);
    if values(Some(before)) == values(present) {
        return false;
    }
    let is_same_account = before.values(ACCOUNT_ID).eq(present.iter().flat_map(|tags| tags.values(ACCOUNT_ID)));
    let can_return = !delivery.has_reached_max_offers()
        && !delivery.is_overdue(context.at)
        && context.campaigns.may_offer(&delivery.content, delivery.state);
    !is_same_account || can_return && !context.keeps_ticks_of(delivery)
}

/// Returns whether the device's present tags have a part in its getting the view, or in the view's text.
pub(crate) fn view_depends_on_tags(user: &User, context: &Context<'_>, delivery: &Delivery, device: &DeviceId) -> bool {
    let version = context.settings.version;
    let Some(tags) = user.tags_of_id(device).filter(|_| version.tags_belong_to_devices() && delivery.is_of_campaign()) else {
        return false;
    };
    let Some(stored) = context.campaigns.of(&delivery.content) else { return false };
    let spec = stored.snapshot.campaign.spec();
    let is_from_token = |name: &String| tags.values(name).next().is_some() || hides_attribute(Some(tags), name, version);
    spec.audience.names().iter().chain(&spec.options.personalize).any(is_from_token)
        && tags_decide_eligibility(&eligibility::subject_of(user, context), delivery, device)
}

/// Returns whether the device's tags decide if it may have the delivery. A checklist's ticks are kept in any case, so
/// it never counts as begun.
fn tags_decide_eligibility(subject: &Subject<'_>, delivery: &Delivery, device: &DeviceId) -> bool {
    let is_begun = delivery.is_begun(subject.version) && !subject.campaigns.is_checklist(&delivery.content, subject.version);
    let is_requested = delivery.is_on_demand() || delivery.is_requested_by(device);
    !is_begun && !is_requested && device.link_campaign().is_none()
}

/// Returns the devices whose tags keep the delivery from them. Empty if only the shared tags are involved, because the
/// user's eligibility then decides for all devices.
pub(crate) fn excluded_devices(user: &User, subject: &Subject<'_>, delivery: &Delivery) -> Vec<DeviceId> {
    if !delivery.is_of_campaign() || delivery.offered_tags.is_none() && !user.has_mixed_tags() {
        return Vec::new();
    }
    let Some(stored) = subject.campaigns.of(&delivery.content) else { return Vec::new() };
    let campaign = &stored.snapshot.campaign;
    let was_shown_with = |tags: Option<&Tags>| {
        let agrees = |offered: Option<&Tags>| are_alike_for(campaign, offered, tags, subject.version);
        delivery.is_seen()
            && match &delivery.offered_tags {
                Some(offered) => offered.matching_audience().any(|offered| agrees(Some(offered))),
                None => agrees(user.shared_tags()),
            }
    };
    let mut devices = devices_outside_audience(user, subject, campaign);
    devices.retain(|id| tags_decide_eligibility(subject, delivery, id) && !was_shown_with(user.tags_of_id(id)));
    devices
}

/// Returns the devices that are not in the campaign's audience with their own tags. Empty if it tests no names.
pub(crate) fn devices_outside_audience(user: &User, subject: &Subject<'_>, campaign: &Campaign) -> Vec<DeviceId> {
    let audience = &campaign.spec().audience;
    let names = audience.names();
    if names.is_empty() {
        return Vec::new();
    }
    let is_outside = |device: &&Device| {
        !subject.with_tags(user.tags_of(device)).limited_to(&names, audience.followed()).is_in_audience(Criteria::of(campaign))
    };
    user.devices.iter().filter(|device| !device.is_link).filter(is_outside).map(|device| device.id.clone()).collect()
}

/// Returns whether the campaign's audience cannot tell two sets of tags apart.
fn are_alike_for(campaign: &Campaign, one: Option<&Tags>, other: Option<&Tags>, version: Version) -> bool {
    campaign.spec().audience.names().iter().all(|name| {
        let has_same_values = one.iter().flat_map(|tags| tags.values(name)).eq(other.iter().flat_map(|tags| tags.values(name)));
        has_same_values && hides_attribute(one, name, version) == hides_attribute(other, name, version)
    })
}

/// Returns the tags that a response records if this device's ack has its first answer. `key` is the one that the device
/// has sent, and `in_hello` has the tags of the hello that carried the ack.
///
/// Returns `None` if no tags are involved, and under older rules, which record the shared tags. The result is empty if
/// only other devices have tags.
pub(crate) fn of_sender(user: &User, context: &Context<'_>, id: &DeviceId, key: &Key, in_hello: Option<&Tags>) -> Option<Tags> {
    if !context.settings.version.tags_belong_to_devices() {
        return None;
    }
    let own = if context.link_campaign(id).is_some() || mutant!(ResponseHasLatestTags) {
        user.shared_tags()
    } else {
        of_offer(user, id, key).or_else(|| user.tags_of_id(id)).or(in_hello).filter(|tags| !tags.is_empty())
    };
    let has_offered_tags = || user.buffer.campaign_count() > 0 && user.buffer.of(&key.id).any(|delivery| delivery.offered_tags.is_some());
    own.cloned().or_else(|| (user.shared_tags().is_some() || has_offered_tags()).then(Tags::default))
}

/// Returns the tags with which the device last had the campaign's open delivery with this key, if it had any.
fn of_offer<'a>(user: &'a User, id: &DeviceId, key: &Key) -> Option<&'a Tags> {
    if user.buffer.campaign_count() == 0 {
        return None;
    }
    let delivery = user.buffer.get(user.buffer.find(key, id)?);
    if !delivery.is_of_campaign() || delivery.state == State::Queued {
        return None;
    }
    match &delivery.offered_tags {
        Some(offered) => offered.of(id).filter(|tags| !tags.is_empty()),
        None => user.shared_tags(),
    }
}
