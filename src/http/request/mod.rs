//! Request parsing: path and query parameters ([`input`]), JSON bodies ([`body`]), compressed batches (`batch_body`),
//! content negotiation (`accept`), and escaping of untrusted text for logs (`sanitize`).

pub(super) mod accept;
pub(super) mod batch_body;
pub(crate) mod body;
pub(crate) mod input;
pub(super) mod sanitize;
