//! Validates banners, toasts and modals: text and up to two buttons.

use super::Drawn;
use super::object::{Faults, Flag, Length, PlacedObject};
use crate::ledger::model::engagement::SettleOn;

pub(super) const FIELDS: &[&str] = &["kind", "title", "text", "lang", "slot", "where", "closable", "buttons", "push"];

pub(super) fn read(message: &PlacedObject<'_>, link_schemes: &[String], faults: &mut Faults) -> Drawn {
    message.looks(faults);
    message.is("closable", Flag::On, faults);
    if message.is("push", Flag::Off, faults) && !is_at_top(message) {
        message.refuse("push", "applies only to the top slot; hint: omit it, or set \"slot\": \"top\"", faults);
    }
    if !message.has("title") && !message.has("text") {
        message.refuse("title", "or `text` is required", faults);
    }
    let buttons = message.list("buttons", 0..=2, faults);
    for (path, button) in &buttons {
        let Some(button) = PlacedObject::read(button, path, &["text", "href", "does"], faults) else { continue };
        button.needs(&["text"], faults);
        button.texts("text", Length::Label, faults);
        button.href(link_schemes, faults);
        button.word("does", &["complete", "dismiss"], faults);
    }
    // Clicks are recorded only if showing the message does not settle it.
    Drawn::message(if buttons.is_empty() { SettleOn::Shown } else { SettleOn::Completed })
}

/// Whether the message is shown in the top slot, which is the default for banners.
fn is_at_top(message: &PlacedObject<'_>) -> bool {
    // The caller reports invalid values of these fields.
    let ignored = &mut Faults::default();
    match message.string("slot", ignored) {
        Some(slot) => slot == "top",
        None => message.string("kind", ignored) == Some("banner"),
    }
}
