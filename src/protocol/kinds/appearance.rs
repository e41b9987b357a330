//! Validates themes, images and formatted text. The views check these values again, because a single publish may be
//! invalid.

use serde_json::Value;

use super::Fault;
use super::object::{Faults, HREF_RULE, Length, PayloadObject};
use crate::protocol::{integers, links};

const RADIUS_MAX_PX: u64 = 48;
const FONT_MAX: usize = 200;
const THEME_FIELDS: &[&str] = &["accent", "background", "text", "radius", "font", "logo"];

/// Validates a payload's `theme` and `format`, and the links in its formatted text.
pub(super) fn check(payload: &PayloadObject<'_>, link_schemes: &[String], faults: &mut Faults) {
    if let Some(theme) = payload.object("theme", THEME_FIELDS, faults) {
        check_theme(&theme, faults);
    }
    if payload.word("format", &["markdown"], faults).is_none() {
        return;
    }
    for name in ["text", "thanks"] {
        check_links(payload.get(name), &payload.path_of(name), link_schemes, faults);
    }
    for name in ["questions", "stops"] {
        for (index, step) in payload.get(name).and_then(Value::as_array).into_iter().flatten().enumerate() {
            check_links(step.get("text"), &format!("{}[{index}].text", payload.path_of(name)), link_schemes, faults);
        }
    }
}

/// Validates the `image` of a message, question or stop.
pub(super) fn check_image(parent: &PayloadObject<'_>, faults: &mut Faults) {
    let Some(image) = parent.object("image", &["url", "alt"], faults) else { return };
    image.require(&["url"], faults);
    check_image_url(&image, "url", faults);
    // As in HTML, an empty `alt` marks a decorative image.
    if image.get("alt").and_then(Value::as_str) != Some("") {
        image.texts("alt", Length::Title, faults);
    }
}

/// Validates a theme that is not part of a payload.
pub(crate) fn theme_faults(theme: &Value) -> Vec<Fault> {
    let mut faults = Faults::default();
    if let Some(theme) = PayloadObject::read(theme, "theme", THEME_FIELDS, &mut faults) {
        check_theme(&theme, &mut faults);
    }
    faults.into()
}

fn check_theme(theme: &PayloadObject<'_>, faults: &mut Faults) {
    for name in ["accent", "background", "text"] {
        if theme.string(name, faults).is_some_and(|color| !is_hex_color(color)) {
            theme.reject(name, "must be a hex colour of 3 or 6 digits; hint: \"#4658d9\"", faults);
        }
    }
    if theme.get("radius").is_some_and(|radius| pixels(radius).is_none_or(|px| px > RADIUS_MAX_PX)) {
        theme.reject("radius", format!("must be a whole number of pixels from 0 to {RADIUS_MAX_PX}; hint: 12 or \"12px\""), faults);
    }
    if theme.string("font", faults).is_some_and(|font| font.chars().count() > FONT_MAX || !font.split(',').all(is_font_name)) {
        let must = format!("must be a list of font names of up to {FONT_MAX} characters; hint: \"Open Sans, sans-serif\"");
        theme.reject("font", must, faults);
    }
    check_image_url(theme, "logo", faults);
}

fn is_hex_color(color: &str) -> bool {
    color.strip_prefix('#').is_some_and(|digits| matches!(digits.len(), 3 | 6) && digits.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

fn pixels(length: &Value) -> Option<u64> {
    let Some(text) = length.as_str() else { return u64::try_from(integers::from_value(length)?).ok() };
    let digits = text.strip_suffix("px").unwrap_or(text);
    digits.parse().ok().filter(|px: &u64| px.to_string() == digits)
}

fn is_font_name(name: &str) -> bool {
    let name = name.trim_matches(' ');
    let name = ['"', '\''].into_iter().find_map(|quote| name.strip_prefix(quote)?.strip_suffix(quote)).unwrap_or(name);
    !name.is_empty() && name.chars().all(|char| char.is_alphanumeric() || " ._-".contains(char))
}

fn check_image_url(object: &PayloadObject<'_>, name: &str, faults: &mut Faults) {
    let Some(url) = object.string(name, faults) else { return };
    let is_https = url
        .split_once("://")
        .is_some_and(|(scheme, rest)| scheme.eq_ignore_ascii_case("https") && rest.starts_with(|first: char| !"/?#".contains(first)));
    if !is_https || !links::is_allowed(url, &[]) {
        object.reject(name, "must be a URL that starts with https://, without spaces", faults);
    }
}

/// Validates the Markdown links in a text or in each of its translations.
fn check_links(texts: Option<&Value>, path: &str, link_schemes: &[String], faults: &mut Faults) {
    let translations = texts.and_then(Value::as_object).into_iter().flat_map(serde_json::Map::values);
    let mut hrefs = texts.into_iter().chain(translations).filter_map(Value::as_str).flat_map(link_targets);
    if hrefs.any(|href| !links::is_allowed(href, link_schemes)) {
        faults.add(path, format!("has a link that {HREF_RULE}"));
    }
}

/// Returns the target of each `[label](target)`, up to its first closing parenthesis.
fn link_targets(text: &str) -> Vec<&str> {
    let mut targets = Vec::new();
    let mut is_in_label = false;
    let mut chars = text.chars();
    while let Some(char) = chars.next() {
        match char {
            '\\' => _ = chars.next(),
            '[' => is_in_label = true,
            ']' if is_in_label => {
                is_in_label = false;
                let Some(rest) = chars.as_str().strip_prefix('(') else { continue };
                let Some((target, rest)) = rest.split_once(')') else { break };
                targets.push(target);
                chars = rest.chars();
            }
            _ => {}
        }
    }
    targets
}
