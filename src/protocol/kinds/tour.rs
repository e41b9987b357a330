//! Validates tours: a sequence of stops, each pointing at an element on the page.

use super::BuiltInView;
use super::appearance::check_image;
use super::object::{Faults, Flag, Length, PayloadObject};
use crate::ledger::responses::stops::STOPS_MAX;

pub(super) const FIELDS: &[&str] =
    &["kind", "title", "lang", "where", "except", "delay", "closable", "stops", "if_missing", "record_stops", "theme", "format"];
const STOP_FIELDS: &[&str] =
    &["title", "text", "target", "label", "require_label", "side", "where", "href", "optional", "if_missing", "advance", "event", "image"];
const IF_MISSING: &[&str] = &["wait", "show"];

pub(super) fn read(tour: &PayloadObject<'_>, link_schemes: &[String], faults: &mut Faults) -> BuiltInView {
    tour.check_common(faults);
    tour.is("closable", Flag::On, faults);
    tour.is("record_stops", Flag::Off, faults);
    tour.word("if_missing", IF_MISSING, faults);
    tour.require(&["stops"], faults);
    let stops = tour.list("stops", 1..=STOPS_MAX, faults);
    for (path, stop) in &stops {
        let Some(stop) = PayloadObject::read(stop, path, STOP_FIELDS, faults) else {
            continue;
        };
        stop.require(&["title"], faults);
        stop.texts("title", Length::Title, faults);
        stop.texts("text", Length::Text, faults);
        check_image(&stop, faults);
        stop.target(faults);
        stop.texts("label", Length::Title, faults);
        stop.is("require_label", Flag::Off, faults);
        stop.word("side", &["top", "bottom", "left", "right"], faults);
        stop.page(faults);
        stop.href(link_schemes, faults);
        stop.is("optional", Flag::Off, faults);
        stop.word("if_missing", IF_MISSING, faults);
        stop.event(faults);
        let is_by_click = stop.word("advance", &["button", "click"], faults) == Some("click");
        if is_by_click && !stop.has("target") {
            stop.reject("advance", "cannot be \"click\" without a `target`", faults);
        }
        if is_by_click && stop.has("event") {
            stop.reject("event", "cannot be combined with `\"advance\": \"click\"`; hint: omit one of them", faults);
        }
    }
    BuiltInView::steps(stops.len())
}
