//! Content negotiation by `Accept` (RFC 9110 §12.5.1). A route lists its formats with the default first.

use actix_web::http::header::{Accept, Quality};
use actix_web::mime::{self, Mime};
use actix_web::{HttpMessage as _, HttpRequest};

/// How exactly a media range names a format.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Specificity {
    /// `*/*`
    Any,
    /// Such as `text/*`.
    Type,
    Exact,
}

/// Returns the format with the highest quality value. Ties go to the more specific match, then to the earlier format.
/// [`Accept::negotiate`] would give a tie to the header's order, which HTTP libraries choose without a reason.
///
/// If no format is acceptable, returns the first instead of failing, because many clients send `Accept` without meaning
/// it.
pub(crate) fn choose<T: Copy>(request: &HttpRequest, forms: &[(&str, T)]) -> T {
    let mut chosen = forms.first().expect("a route has at least one format").1;
    let mut best = None;
    for (name, form) in forms {
        let preference = preference(request, name).filter(|(quality, _)| *quality > Quality::ZERO);
        if preference > best {
            best = preference;
            chosen = *form;
        }
    }
    chosen
}

/// Returns the quality value of a media type.
pub(crate) fn quality(request: &HttpRequest, name: &str) -> Quality {
    preference(request, name).map_or(Quality::ZERO, |(quality, _)| quality)
}

/// Returns the most specific range that matches a media type.
fn preference(request: &HttpRequest, name: &str) -> Option<(Quality, Specificity)> {
    let ranges = request.get_header::<Accept>()?;
    let matches = ranges.iter().filter_map(|range| Some((range.quality, specificity(&range.item, name)?)));
    matches.max_by_key(|(_, specificity)| *specificity)
}

fn specificity(range: &Mime, name: &str) -> Option<Specificity> {
    let (kind, _) = name.split_once('/')?;
    if range.essence_str() == name {
        Some(Specificity::Exact)
    } else if range.type_() == kind && range.subtype() == mime::STAR {
        Some(Specificity::Type)
    } else if range.essence_str() == "*/*" {
        Some(Specificity::Any)
    } else {
        None
    }
}

#[cfg(test)]
mod tests {
    use actix_web::test::TestRequest;

    use super::*;

    const FORMS: [(&str, char); 3] = [("application/x-ndjson", 'n'), ("text/event-stream", 'e'), ("text/csv", 'c')];

    fn chosen(accepts: &[&str]) -> char {
        let request = accepts.iter().fold(TestRequest::default(), |request, accept| request.append_header(("accept", *accept)));
        choose(&request.to_http_request(), &FORMS)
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
