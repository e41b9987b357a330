//! Validates banners, toasts and modals: text and up to two buttons.

use super::Drawn;
use super::object::{Faults, Flag, Length, PlacedObject};
use crate::ledger::model::engagement::SettleOn;

pub(super) const FIELDS: &[&str] = &["kind", "title", "text", "lang", "slot", "where", "closable", "buttons"];

pub(super) fn read(message: &PlacedObject<'_>, faults: &mut Faults) -> Drawn {
    message.looks(faults);
    message.is("closable", Flag::On, faults);
    if !message.has("title") && !message.has("text") {
        message.refuse("title", "or `text` is required", faults);
    }
    let buttons = message.list("buttons", 0..=2, faults);
    for (path, button) in &buttons {
        let Some(button) = PlacedObject::read(button, path, &["text", "href", "does"], faults) else { continue };
        button.needs(&["text"], faults);
        button.texts("text", Length::Label, faults);
        button.href(faults);
        button.word("does", &["complete", "dismiss"], faults);
    }
    // Clicks are recorded only if showing the message does not settle it.
    Drawn::message(if buttons.is_empty() { SettleOn::Shown } else { SettleOn::Completed })
}
