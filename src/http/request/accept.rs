//! Content negotiation by `Accept` (RFC 9110 §12.5.1). A route lists its formats with the default first.

use actix_web::http::header::{ACCEPT, HeaderMap};

/// A format's quality value in thousandths, and the specificity of the media range that matched it.
type Preference = (u16, u8);

/// Returns the format with the highest quality value. Ties go to the more specific match, then to the earlier format.
///
/// If no format is acceptable, returns the first instead of failing, because many clients send `Accept` without meaning
/// it.
pub fn choose<T: Copy>(headers: &HeaderMap, forms: &[(&str, T)]) -> T {
    let mut best: (Preference, T) = ((0, 0), forms.first().expect("a route has at least one format").1);
    for (name, form) in forms {
        let preference = preference(headers, name);
        if preference.0 > 0 && preference > best.0 {
            best = (preference, *form);
        }
    }
    best.1
}

/// Returns the quality value of a media type, in thousandths.
pub fn weight(headers: &HeaderMap, name: &str) -> u16 {
    preference(headers, name).0
}

fn preference(headers: &HeaderMap, name: &str) -> Preference {
    let values = headers.get_all(ACCEPT).filter_map(|value| value.to_str().ok());
    let ranges = values.flat_map(|value| value.split(',')).filter_map(Range::read);
    // The most specific matching range takes precedence.
    let best_match = ranges.filter_map(|range| Some((range.exactness(name)?, range.weight))).max_by_key(|(exactness, _)| *exactness);
    best_match.map_or((0, 0), |(exactness, weight)| (weight, exactness))
}

/// A media range in an `Accept` header.
struct Range<'a> {
    kind: &'a str,
    subkind: &'a str,
    /// Quality value in thousandths.
    weight: u16,
}

impl<'a> Range<'a> {
    fn read(text: &'a str) -> Option<Range<'a>> {
        let mut parts = text.split(';').map(str::trim);
        let (kind, subkind) = parts.next()?.split_once('/')?;
        let weight = parts.find_map(|part| part.strip_prefix("q=").or_else(|| part.strip_prefix("Q=")));
        Some(Range { kind, subkind, weight: weight.map_or(1_000, thousandths) })
    }

    fn exactness(&self, name: &str) -> Option<u8> {
        let (kind, subkind) = name.split_once('/')?;
        if self.kind == "*" && self.subkind == "*" {
            return Some(1);
        }
        if !self.kind.eq_ignore_ascii_case(kind) {
            return None;
        }
        if self.subkind == "*" { Some(2) } else { self.subkind.eq_ignore_ascii_case(subkind).then_some(3) }
    }
}

/// Parses a quality value such as `0.8`. An invalid value counts as the default of 1.
fn thousandths(text: &str) -> u16 {
    let weight = text.trim().parse::<f32>().ok().filter(|weight| (0.0..=1.0).contains(weight));
    weight.map_or(1_000, |weight| (weight * 1_000.0).round() as u16)
}

#[cfg(test)]
mod tests {
    use super::*;
    use actix_web::http::header::HeaderValue;

    const FORMS: [(&str, char); 3] = [("application/x-ndjson", 'n'), ("text/event-stream", 'e'), ("text/csv", 'c')];

    fn chosen(accepts: &[&str]) -> char {
        let mut headers = HeaderMap::new();
        for accept in accepts {
            headers.append(ACCEPT, HeaderValue::from_str(accept).unwrap());
        }
        choose(&headers, &FORMS)
    }

    #[test]
    fn highest_quality_wins() {
        for (accept, form) in [
            ("text/event-stream", 'e'),
            ("Text/Event-Stream; charset=utf-8", 'e'),
            ("application/x-ndjson;q=0.5, text/event-stream;q=0.9", 'e'),
            ("application/x-ndjson, text/event-stream;q=0.9", 'n'),
            ("text/event-stream;q=0.1, text/csv; q=0.2", 'c'),
            ("text/event-stream;q=0", 'n'),
            ("text/event-stream;q=0, */*", 'n'),
            ("text/*, text/event-stream;q=0", 'c'),
            ("*/*;q=0.1, text/csv;q=0.2", 'c'),
        ] {
            assert_eq!(chosen(&[accept]), form, "{accept}");
        }
        assert_eq!(chosen(&["text/csv;q=0.3", "text/event-stream;q=0.4"]), 'e');
    }

    #[test]
    fn ties_go_to_specific_match_then_first_format() {
        for (accept, form) in [
            ("text/event-stream, */*", 'e'),
            ("text/event-stream, application/x-ndjson", 'n'),
            ("*/*", 'n'),
            ("text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8", 'n'),
            ("", 'n'),
            ("application/json", 'n'),
            ("garbage;;q=,/", 'n'),
        ] {
            assert_eq!(chosen(&[accept]), form, "{accept}");
        }
        assert_eq!(chosen(&[]), 'n');
    }
}
