//! Adds warnings to successful responses: unknown query parameters, and any warnings from the handler.
//!
//! Unknown parameters have no effect, because callers use them for cache busting or analytics. The warning makes sure
//! that a misspelled parameter is noticed.

use actix_web::body::{BoxBody, MessageBody as _};
use actix_web::dev::ServiceResponse;
use actix_web::http::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use actix_web::web::Query;
use actix_web::{HttpMessage as _, HttpRequest};
use bytes::Bytes;
use percent_encoding::{AsciiSet, CONTROLS, NON_ALPHANUMERIC, utf8_percent_encode};

use crate::http::request::input::RouteParameters;

/// Response header that lists unknown parameters and the warnings from [`warn_in_header`].
const HEADER: HeaderName = HeaderName::from_static("engage-warning");
/// Limits on the number of reported parameters and on the length of each name.
const NAMED_MAX: usize = 8;
const NAME_MAX_CHARS: usize = 64;

/// Warnings from the handler, stored in the request extensions.
struct Warned(Vec<String>);

/// Attaches warnings to the response to `request`.
pub(crate) fn warn(request: &HttpRequest, warnings: Vec<String>) {
    if !warnings.is_empty() {
        request.extensions_mut().insert(Warned(warnings));
    }
}

/// Warnings that also go into the header.
struct HeaderWarnings(Vec<String>);

/// Adds a short warning to both the body and the header, where non-ASCII characters are percent-encoded.
pub(crate) fn warn_in_header(request: &HttpRequest, warning: String) {
    request.extensions_mut().get_or_insert_with(|| HeaderWarnings(Vec::new())).0.push(warning);
}

/// Marks a response whose body must not get a `warnings` field.
struct KeptBody;

/// Reports the warnings about `request` only in the header.
pub(crate) fn keep_body(request: &HttpRequest) {
    request.extensions_mut().insert(KeptBody);
}

/// Reports unknown parameters in a header. If the body is a JSON object under `/v1`, also adds all warnings to it as
/// `warnings`. Error responses are left unchanged.
pub(crate) fn named(mut response: ServiceResponse<BoxBody>) -> ServiceResponse<BoxBody> {
    let request = response.request();
    if response.status().as_u16() >= 400 {
        return response;
    }
    let warned = request.extensions_mut().remove::<Warned>().map_or_else(Vec::new, |Warned(warnings)| warnings);
    let header_warnings = request.extensions_mut().remove::<HeaderWarnings>().map_or_else(Vec::new, |HeaderWarnings(warnings)| warnings);
    let known: &[&str] = request.extensions().get::<RouteParameters>().map_or(&[], |RouteParameters(known)| known);
    let mut warnings = if request.query_string().is_empty() { Vec::new() } else { warnings(request.query_string(), known) };
    warnings.extend(header_warnings);
    if warnings.is_empty() && warned.is_empty() {
        return response;
    }
    let is_object = request.path().starts_with("/v1/")
        && !request.extensions().contains::<KeptBody>()
        && response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if !warnings.is_empty() {
        let text = utf8_percent_encode(&warnings.join(", "), CONTROLS).to_string();
        let header = HeaderValue::try_from(text).expect("the text is printable ASCII");
        response.headers_mut().insert(HEADER, header);
    }
    warnings.extend(warned);
    if is_object { response.map_body(|_, body| with(body, &warnings)) } else { response }
}

fn warnings(query: &str, known: &[&str]) -> Vec<String> {
    let pairs = Query::<Vec<(String, String)>>::from_query(query).map(Query::into_inner).unwrap_or_default();
    let mut names: Vec<String> = Vec::new();
    for (name, _) in pairs.iter().filter(|(name, _)| !known.contains(&name.as_str())) {
        let name = plain(name);
        if names.len() < NAMED_MAX && !names.contains(&name) {
            names.push(name);
        }
    }
    names.into_iter().map(|name| format!("unknown parameter `{name}`")).collect()
}

/// Truncates and percent-encodes a name, so that it is safe in a header.
fn plain(name: &str) -> String {
    const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.').remove(b'~').remove(b'[').remove(b']');
    let name: String = name.chars().take(NAME_MAX_CHARS).collect();
    utf8_percent_encode(&name, ENCODED).to_string()
}

/// Appends a `warnings` field to a JSON object, or fills in an empty one at its end. Other bodies are unchanged.
fn with(body: BoxBody, warnings: &[String]) -> BoxBody {
    let object = match body.try_into_bytes() {
        Ok(object) => object,
        Err(body) => return body,
    };
    let Some(fields) = object.strip_prefix(b"{").and_then(|rest| rest.strip_suffix(b"}")) else { return BoxBody::new(object) };
    let fields = fields.strip_suffix(br#","warnings":[]"#).unwrap_or(fields);
    let comma = if fields.is_empty() { "" } else { "," };
    let warnings = serde_json::to_string(warnings).expect("strings always serialize");
    let more = format!("{comma}\"warnings\":{warnings}}}");
    BoxBody::new(Bytes::from([&object[..=fields.len()], more.as_bytes()].concat()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unknown_parameters_are_deduplicated_and_encoded() {
        assert_eq!(warnings("dry_run=true&_=17&_=18&fast", &["dry_run"]), ["unknown parameter `_`", "unknown parameter `fast`"]);
        assert_eq!(warnings("a%0A%22b=1", &[]), ["unknown parameter `a%0A%22b`"]);
        assert!(warnings("dry_run=true", &["dry_run"]).is_empty());
        let many: String = (0..100).map(|number| format!("p{number}=&")).collect();
        assert_eq!(warnings(&many, &[]).len(), NAMED_MAX);
    }

    #[test]
    fn warnings_are_added_to_objects_only() {
        let body = |text: &'static str| with(BoxBody::new(text), &["w".to_owned()]).try_into_bytes().unwrap();
        assert_eq!(body(r#"{"a":{}}"#), r#"{"a":{},"warnings":["w"]}"#);
        assert_eq!(body("{}"), r#"{"warnings":["w"]}"#);
        assert_eq!(body("[{}]"), "[{}]");
    }
}
