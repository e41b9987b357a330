//! Validates tours: a sequence of stops, each pointing at an element on the page.

use super::BuiltInView;
use super::appearance::check_image;
use super::object::{Faults, Flag, Length, PayloadObject};

pub(super) const FIELDS: &[&str] = &["kind", "title", "lang", "where", "except", "delay", "closable", "stops", "theme", "format"];
const STOP_FIELDS: &[&str] = &["title", "text", "target", "where", "href", "optional", "advance", "image"];

pub(super) fn read(tour: &PayloadObject<'_>, link_schemes: &[String], faults: &mut Faults) -> BuiltInView {
    tour.check_common(faults);
    tour.is("closable", Flag::On, faults);
    tour.require(&["stops"], faults);
    let stops = tour.list("stops", 1..=20, faults);
    for (path, stop) in &stops {
        let Some(stop) = PayloadObject::read(stop, path, STOP_FIELDS, faults) else {
            continue;
        };
        stop.require(&["title"], faults);
        stop.texts("title", Length::Title, faults);
        stop.texts("text", Length::Text, faults);
        check_image(&stop, faults);
        stop.target(faults);
        stop.page(faults);
        stop.href(link_schemes, faults);
        stop.is("optional", Flag::Off, faults);
        if stop.word("advance", &["button", "click"], faults) == Some("click") && !stop.has("target") {
            stop.reject("advance", "cannot be \"click\" without a `target`", faults);
        }
    }
    BuiltInView::steps(stops.len())
}
