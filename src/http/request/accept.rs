//! In which form a caller wants an answer, where there are several (RFC 9110 §12.5.1). A route lists its forms, the one for those who don't mind first.

use actix_web::http::header::{ACCEPT, HeaderMap};

/// How much a caller wants a form: in thousandths, and how exactly it was named, from `*/*` to itself.
type Preference = (u16, u8);

/// The form that is wanted most. Of two that are wanted alike it is the one that was named more exactly, then the one that stands first. It is the first where none would do:
/// whoever asks for something else by habit is better off with an answer than without.
pub fn choose<T: Copy>(headers: &HeaderMap, forms: &[(&str, T)]) -> T {
    let mut best: (Preference, T) = ((0, 0), forms.first().expect("a route has a form").1);
    for (name, form) in forms {
        let wish = wish(headers, name);
        if wish.0 > 0 && wish > best.0 {
            best = (wish, *form);
        }
    }
    best.1
}

/// How much a form is wanted, in thousandths.
pub fn weight(headers: &HeaderMap, name: &str) -> u16 {
    wish(headers, name).0
}

fn wish(headers: &HeaderMap, name: &str) -> Preference {
    let values = headers.get_all(ACCEPT).filter_map(|value| value.to_str().ok());
    let ranges = values.flat_map(|value| value.split(',')).filter_map(Range::read);
    // What is said of a form itself counts more than what is said of many.
    let said = ranges.filter_map(|range| Some((range.exactness(name)?, range.weight))).max_by_key(|(exactness, _)| *exactness);
    said.map_or((0, 0), |(exactness, weight)| (weight, exactness))
}

/// One of the ranges of an `Accept` header.
struct Range<'a> {
    kind: &'a str,
    subkind: &'a str,
    /// In thousandths.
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

/// A weight such as `0.8`. What is none counts as nothing said.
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
    fn the_form_that_is_wanted_most_is_chosen() {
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
    fn of_two_that_are_wanted_alike_the_named_one_is_chosen_and_then_the_first() {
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
