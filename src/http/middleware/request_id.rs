//! Request IDs, which link a response to its log lines. The caller can supply the ID. Otherwise one is generated.

use std::fmt;

use actix_web::http::header::{HeaderMap, HeaderName, HeaderValue};
use rand::RngExt as _;

use crate::util::rng::rng;

/// The request and response header that carries the ID.
pub(crate) const HEADER: HeaderName = HeaderName::from_static("x-request-id");
/// Longer IDs from callers are ignored.
const MAX_BYTES: usize = 128;

/// The ID of a request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct RequestId(HeaderValue);

impl RequestId {
    /// Returns the caller's ID if it is short and printable, otherwise a new one.
    #[must_use]
    pub fn of(headers: &HeaderMap) -> RequestId {
        let given = headers.get(&HEADER).filter(|id| (1..=MAX_BYTES).contains(&id.len()) && id.as_bytes().iter().all(u8::is_ascii_graphic));
        RequestId(given.cloned().unwrap_or_else(generate))
    }

    /// Returns the value for the response header.
    #[must_use]
    pub fn value(&self) -> HeaderValue {
        self.0.clone()
    }
}

fn generate() -> HeaderValue {
    let id = format!("{:016x}", rng().random::<u64>());
    HeaderValue::try_from(id).expect("hex digits are a valid header value")
}

impl fmt::Display for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.0.to_str().expect("the ID is printable ASCII"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn id_of(given: &str) -> String {
        let mut headers = HeaderMap::new();
        headers.insert(HEADER, HeaderValue::from_str(given).unwrap());
        RequestId::of(&headers).to_string()
    }

    #[test]
    fn caller_id_is_kept_if_short_and_printable() {
        for id in ["7", "1-67891233-abcdef012345678912345678", "7c9e6679-7425-40de-944b-e07fc1f90ae7", &"x".repeat(128)] {
            assert_eq!(id_of(id), id);
        }
        for id in ["", "two words", "tab\tin it", &"x".repeat(129)] {
            let generated = id_of(id);
            assert!(generated.len() == 16 && generated != id, "{generated}");
        }
        assert_ne!(id_of(""), id_of(""));
    }
}
