//! What an answer warns of, in one place for all: the parameters of a query that a route doesn't have, and whatever a route adds.
//!
//! Parameters: They change nothing, since callers have their reasons for some (to pass a cache, to count), but a misspelt one must not go
//! unnoticed.

use std::fmt::Write as _;

use actix_web::body::{BoxBody, MessageBody as _};
use actix_web::dev::ServiceResponse;
use actix_web::http::header::{CONTENT_TYPE, HeaderName, HeaderValue};
use actix_web::web::Query;
use actix_web::{HttpMessage as _, HttpRequest};
use bytes::Bytes;

use crate::http::request::input::RouteParameters;

/// The header that names them, in every answer.
const HEADER: HeaderName = HeaderName::from_static("engage-warning");
/// The most that are named, and the most characters of each.
const NAMED_MAX: usize = 8;
const NAME_MAX_CHARS: usize = 64;

/// What a route warns of. In the extensions of the request.
struct Warned(Vec<String>);

/// Has the answer to a request warn of these too.
pub fn warn(request: &HttpRequest, warnings: Vec<String>) {
    if !warnings.is_empty() {
        request.extensions_mut().insert(Warned(warnings));
    }
}

/// An answer that warns: of parameters in a header, and where it is an object of the API of everything in `warnings`. An error is about something else, or names them itself.
pub fn named(mut response: ServiceResponse<BoxBody>) -> ServiceResponse<BoxBody> {
    let request = response.request();
    if response.status().as_u16() >= 400 {
        return response;
    }
    let warned = request.extensions_mut().remove::<Warned>().map_or_else(Vec::new, |Warned(warnings)| warnings);
    let known: &[&str] = request.extensions().get::<RouteParameters>().map_or(&[], |RouteParameters(known)| known);
    let mut warnings = if request.query_string().is_empty() { Vec::new() } else { warnings(request.query_string(), known) };
    if warnings.is_empty() && warned.is_empty() {
        return response;
    }
    let is_object =
        request.path().starts_with("/v1/") && response.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
    if !warnings.is_empty() {
        let header = HeaderValue::try_from(warnings.join(", ")).expect("names are written in plain ASCII");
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
    names.into_iter().map(|name| format!("there is no parameter `{name}`")).collect()
}

/// A name in letters that may stand anywhere.
fn plain(name: &str) -> String {
    let mut plain = String::new();
    for byte in name.chars().take(NAME_MAX_CHARS).collect::<String>().bytes() {
        if byte.is_ascii_alphanumeric() || b"-_.~[]".contains(&byte) {
            plain.push(char::from(byte));
        } else {
            write!(plain, "%{byte:02X}").expect("a string takes everything");
        }
    }
    plain
}

/// The same object with one more field; what is no object is left as it is.
fn with(body: BoxBody, warnings: &[String]) -> BoxBody {
    let object = match body.try_into_bytes() {
        Ok(object) => object,
        Err(body) => return body,
    };
    let Some(fields) = object.strip_prefix(b"{").and_then(|rest| rest.strip_suffix(b"}")) else { return BoxBody::new(object) };
    let comma = if fields.is_empty() { "" } else { "," };
    let warnings = serde_json::to_string(warnings).expect("texts are JSON");
    let more = format!("{comma}\"warnings\":{warnings}}}");
    BoxBody::new(Bytes::from([&object[..object.len() - 1], more.as_bytes()].concat()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_unknown_parameter_is_named_once_and_in_plain_letters() {
        assert_eq!(warnings("dry_run=true&_=17&_=18&fast", &["dry_run"]), ["there is no parameter `_`", "there is no parameter `fast`"]);
        assert_eq!(warnings("a%0A%22b=1", &[]), ["there is no parameter `a%0A%22b`"]);
        assert!(warnings("dry_run=true", &["dry_run"]).is_empty());
        let many: String = (0..100).map(|number| format!("p{number}=&")).collect();
        assert_eq!(warnings(&many, &[]).len(), NAMED_MAX);
    }

    #[test]
    fn an_object_gets_a_field_and_a_list_none() {
        let body = |text: &'static str| with(BoxBody::new(text), &["w".to_owned()]).try_into_bytes().unwrap();
        assert_eq!(body(r#"{"a":{}}"#), r#"{"a":{},"warnings":["w"]}"#);
        assert_eq!(body("{}"), r#"{"warnings":["w"]}"#);
        assert_eq!(body("[{}]"), "[{}]");
    }
}
