//! Validates tours: a sequence of stops, each pointing at an element on the page.

use super::Drawn;
use super::object::{Faults, Flag, Length, PlacedObject};

pub(super) const FIELDS: &[&str] = &["kind", "title", "lang", "where", "closable", "stops"];

pub(super) fn read(tour: &PlacedObject<'_>, faults: &mut Faults) -> Drawn {
    tour.looks(faults);
    tour.is("closable", Flag::On, faults);
    tour.needs(&["stops"], faults);
    let stops = tour.list("stops", 1..=20, faults);
    for (path, stop) in &stops {
        let Some(stop) = PlacedObject::read(stop, path, &["title", "text", "target", "where", "advance"], faults) else { continue };
        stop.needs(&["title"], faults);
        stop.texts("title", Length::Title, faults);
        stop.texts("text", Length::Text, faults);
        stop.target(faults);
        stop.page(faults);
        if stop.word("advance", &["button", "click"], faults) == Some("click") && !stop.has("target") {
            stop.refuse("advance", "cannot be \"click\" without a `target`", faults);
        }
    }
    Drawn::steps(stops.len())
}
