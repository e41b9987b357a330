//! Request parsing: path and query parameters ([`input`]), JSON bodies ([`body`]), content negotiation (`accept`), and
//! escaping of untrusted text for logs (`sanitize`).

pub(super) mod accept;
pub mod body;
pub mod input;
pub(super) mod sanitize;
