//! Validates banners, toasts and modals: text and up to two buttons.

use super::BuiltInView;
use super::appearance::check_image;
use super::object::{Faults, Flag, Length, PayloadObject};
use crate::ledger::model::engagement::SettleOn;

pub(super) const FIELDS: &[&str] =
    &["kind", "title", "text", "lang", "slot", "where", "except", "delay", "closable", "buttons", "push", "image", "theme", "format"];

pub(super) fn read(message: &PayloadObject<'_>, link_schemes: &[String], faults: &mut Faults) -> BuiltInView {
    message.check_common(faults);
    check_image(message, faults);
    message.is("closable", Flag::On, faults);
    if message.is("push", Flag::Off, faults) && !is_at_top(message) {
        message.reject("push", "applies only to the top slot; hint: omit it, or set \"slot\": \"top\"", faults);
    }
    if !message.has("title") && !message.has("text") {
        message.reject("title", "or `text` is required", faults);
    }
    let buttons = message.list("buttons", 0..=2, faults);
    let mut first_id = None;
    let mut asks_for_input = false;
    for (path, button) in &buttons {
        let Some(button) = PayloadObject::read(button, path, &["id", "text", "href", "request", "does"], faults) else { continue };
        if button.id(faults).is_some_and(|id| first_id.replace(id) == Some(id)) {
            button.reject("id", "duplicates the ID of the other button", faults);
        }
        button.require(&["text"], faults);
        button.texts("text", Length::Label, faults);
        button.href(link_schemes, faults);
        button.request(faults);
        button.word("does", &["complete", "dismiss"], faults);
        asks_for_input |= !button.has("href") && button.string("does", &mut Faults::default()) != Some("dismiss");
    }
    // Clicks are recorded only if showing the message does not settle it.
    BuiltInView::message(if buttons.is_empty() { SettleOn::Shown } else { SettleOn::Completed }, asks_for_input)
}

/// Whether the message is shown in the top slot, which is the default for banners.
fn is_at_top(message: &PayloadObject<'_>) -> bool {
    // The caller reports invalid values of these fields.
    let ignored = &mut Faults::default();
    match message.string("slot", ignored) {
        Some(slot) => slot == "top",
        None => message.string("kind", ignored) == Some("banner"),
    }
}
