//! The time zones in exports.
//!
//! An hour hardly matters for a finish date. So unlike a time in an option, a doubtful one is not rejected: an
//! abbreviation is a fixed offset in every season, and a written offset wins over a name.

use jiff::tz::{Offset, TimeZone};

use crate::util::input::time_syntax::{SHARED_ABBREVIATIONS, TimeFields, not_a_time};
use crate::util::input::{InputError, time};

/// Offsets in minutes, with their abbreviations.
const ABBREVIATIONS: [(i32, &[&str]); 26] = [
    (-600, &["hst"]),
    (-540, &["akst"]),
    (-480, &["pst", "akdt"]),
    (-420, &["mst", "pdt"]),
    (-360, &["cst", "mdt"]),
    (-300, &["est", "cdt", "cot", "pet"]),
    (-240, &["ast", "edt", "clt"]),
    (-210, &["nst"]),
    (-180, &["adt", "art", "brt", "clst"]),
    (-150, &["ndt"]),
    (0, &["wet"]),
    (60, &["bst", "cet", "met", "mez", "wat", "west"]),
    (120, &["cat", "cest", "eet", "mest", "mesz", "sast"]),
    (180, &["eat", "eest", "idt", "msk", "trt"]),
    (240, &["gst"]),
    (300, &["pkt"]),
    (330, &["ist"]),
    (420, &["ict", "wib"]),
    (480, &["awst", "hkt", "myt", "pht", "sgt"]),
    (540, &["jst", "kst"]),
    (570, &["acst"]),
    (600, &["aest"]),
    (630, &["acdt"]),
    (660, &["aedt"]),
    (720, &["nzst"]),
    (780, &["nzdt"]),
];
/// Abbreviations whose offset depends on the season.
const REGIONS: [(&str, &str); 4] =
    [("et", "America/New_York"), ("ct", "America/Chicago"), ("mt", "America/Denver"), ("pt", "America/Los_Angeles")];

/// Returns the zone of a time whose fields are as written. Without one, it is UTC.
pub(super) fn resolve(fields: &TimeFields) -> Result<TimeZone, InputError> {
    let name = match (fields.offset_s, fields.zone.as_deref()) {
        (Some(offset_s), _) => return fixed(offset_s),
        (None, None) => return Ok(TimeZone::UTC),
        (None, Some(name)) => name,
    };
    if let Some((minutes, _)) = ABBREVIATIONS.iter().find(|(_, names)| names.contains(&name)) {
        return fixed(minutes * 60);
    }
    let region = REGIONS.iter().find(|(abbreviation, _)| *abbreviation == name);
    time::named_zone(region.map_or(name, |(_, zone)| zone))
}

/// Returns whether the time may be in another zone than [`resolve`] returns.
pub(super) fn is_guessed(fields: &TimeFields) -> bool {
    fields.offset_s.is_none() && fields.zone.as_deref().is_none_or(|name| SHARED_ABBREVIATIONS.contains(&name))
}

fn fixed(offset_s: i32) -> Result<TimeZone, InputError> {
    Offset::from_seconds(offset_s).map(TimeZone::fixed).map_err(|_| not_a_time())
}
