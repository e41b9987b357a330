//! The links that a payload may contain. `views.link_schemes` adds an app's own URL schemes to the standard ones.

const HREF_MAX: usize = 2_000;
const STANDARD_SCHEMES: [&str; 4] = ["https", "http", "mailto", "tel"];
/// These schemes run code, read local data or start arbitrary components, so they can never be allowed.
const UNSAFE_SCHEMES: [&str; 9] = ["about", "blob", "content", "data", "file", "filesystem", "intent", "javascript", "vbscript"];
const SCHEME_MAX_BYTES: usize = 64;
/// Every welcome repeats the list.
const SCHEMES_MAX: usize = 16;

/// Whether `href` is relative, or has a standard scheme or one of `app_schemes`. Whitespace and control characters are
/// rejected, because browsers strip them from links.
pub(crate) fn is_allowed(href: &str, app_schemes: &[String]) -> bool {
    let is_plain = !href.chars().any(|char| char.is_whitespace() || char.is_control()) && href.chars().count() <= HREF_MAX;
    let scheme = href.find([':', '/', '?', '#']).filter(|at| href.as_bytes()[*at] == b':').map(|at| href[..at].to_ascii_lowercase());
    let is_listed = |scheme: String| STANDARD_SCHEMES.contains(&scheme.as_str()) || app_schemes.contains(&scheme);
    !href.is_empty() && is_plain && scheme.is_none_or(is_listed)
}

/// Returns why `views.link_schemes` is invalid, worded to follow the key's name.
pub(crate) fn problem_with_schemes(app_schemes: &[String]) -> Option<String> {
    if app_schemes.len() > SCHEMES_MAX {
        return Some(format!("has {} entries, but the limit is {SCHEMES_MAX}", app_schemes.len()));
    }
    app_schemes.iter().find_map(|scheme| {
        let is_scheme = scheme.len() <= SCHEME_MAX_BYTES
            && scheme.starts_with(|first: char| first.is_ascii_lowercase())
            && scheme.bytes().all(|byte| byte.is_ascii_lowercase() || byte.is_ascii_digit() || b"+-.".contains(&byte));
        if !is_scheme {
            Some(format!("contains {scheme:?}, which is not a URL scheme; hint: use lower case and omit \"://\", as in \"acme\""))
        } else if UNSAFE_SCHEMES.contains(&scheme.as_str()) {
            Some(format!("contains {scheme:?}, which is never allowed, because such links can run code or read local data"))
        } else {
            None
        }
    })
}
