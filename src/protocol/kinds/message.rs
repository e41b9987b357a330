//! Banners, toasts and modals: something to say, and up to two buttons.

use super::Drawn;
use super::object::{Faults, Flag, Length, PlacedObject};
use crate::ledger::model::engagement::SettleOn;

pub(super) const FIELDS: &[&str] = &["kind", "title", "text", "lang", "slot", "where", "closable", "buttons"];

/// Reads one.
pub(super) fn read(message: &PlacedObject<'_>, faults: &mut Faults) -> Drawn {
    message.looks(faults);
    message.is("closable", Flag::On, faults);
    if !message.has("title") && !message.has("text") {
        message.refuse("title", "or `text` is needed", faults);
    }
    let buttons = message.list("buttons", 0..=2, faults);
    for (path, button) in &buttons {
        let Some(button) = PlacedObject::read(button, path, &["text", "href", "does"], faults) else { continue };
        button.needs(&["text"], faults);
        button.texts("text", Length::Label, faults);
        button.href(faults);
        button.word("does", &["complete", "dismiss"], faults);
    }
    // What was clicked counts only where showing it is not the end of it.
    Drawn::message(if buttons.is_empty() { SettleOn::Shown } else { SettleOn::Completed })
}
