//! Keeps the text that a user has typed in a built-in survey from the holder of a link, who may have been forwarded it.
//!
//! A link gets a mask in place of each text: `{"score": 3, "why": "Too expensive"}` becomes
//! `{"score": 3, "why": "•••••"}`. The question thus counts as answered, and the survey resumes on the same branch. A
//! mask in a link's ack stands for the stored text.

use super::survey_answers::current_questions;
use crate::ledger::model::{Ack, DeviceId, Payload};
use crate::ledger::responses::answer_set::AnswerSet;
use crate::ledger::user::{Context, Delivery, User};

fn gets_masks(context: &Context<'_>, device: &DeviceId) -> bool {
    context.settings.version.masks_text_for_links() && context.link_campaign(device).is_some()
}

/// Returns the data with masks, or `None` if the device may read it as it is.
pub(crate) fn masked(context: &Context<'_>, delivery: &Delivery, device: &DeviceId, data: &Payload) -> Option<Payload> {
    if !gets_masks(context, device) {
        return None;
    }
    let questions = current_questions(context, delivery)?;
    Some(AnswerSet::read(data, 0)?.write_masked(&questions))
}

/// Returns the ack with the stored texts in place of its masks, or `None` if it has no masks. The result has no data if
/// the stored answers are no longer kept or would not fit, because that data would replace them.
pub(crate) fn unmasked(user: &User, context: &Context<'_>, device: &DeviceId, ack: &Ack) -> Option<Ack> {
    let data = ack.data.as_ref().filter(|_| gets_masks(context, device))?;
    let sent = AnswerSet::read(data, 0).filter(AnswerSet::has_mask)?;
    let key = ack.key();
    let stored = match user.buffer.find(&key, device) {
        // Without stored answers, the user has typed the bullets.
        Some(index) => Some(user.buffer.get(index).data()?.clone()),
        None => user.late_records.surveys().find(|survey| survey.key == key).map(|survey| survey.data.clone()),
    };
    let data = stored.as_ref().and_then(|stored| sent.write_unmasked(&AnswerSet::read(stored, 0)?));
    Some(Ack { data, ..ack.clone() })
}
