//! Runs the cases that the views share, and tests what only the server does.

use serde::Deserialize;
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::{Languages, country_code_warnings, in_original_language, tags};

#[derive(Deserialize)]
struct Cases {
    /// The reader's language, the known tags, and the one that is chosen.
    matches: Vec<(String, String, Option<String>)>,
    views: Vec<ViewCase>,
}

#[derive(Deserialize)]
struct ViewCase {
    name: String,
    payload: Box<RawValue>,
    /// The title, and the title of the first question.
    original: Value,
}

fn cases() -> Cases {
    serde_json::from_str(include_str!("cases.json")).expect("the cases are valid")
}

#[test]
fn shared_tags_match() {
    for (preferred, known, expected) in cases().matches {
        let chosen = tags::choose(known.split(' '), &preferred).and_then(|position| known.split(' ').nth(position));
        assert_eq!(chosen, expected.as_deref(), "{preferred} among {known}");
    }
}

#[test]
fn shared_views_have_their_originals() {
    for ViewCase { name, payload, original } in cases().views {
        let view = in_original_language(payload.get().as_bytes());
        assert_eq!(json!([view["title"], view["questions"][0]["title"]]), original, "{name}");
    }
}

#[test]
fn button_is_found_by_any_translation() {
    let languages = Languages::of(br#"{"title":{"sv":"Fraga","de":"Nein"},"buttons":[{"text":"OK"},{"text":{"sv":"Nej","de":"Nein"}}]}"#);
    assert_eq!(languages.original_of_button("Nein"), Some("Nej"));
    assert_eq!(languages.original_of_button("OK"), None);
}

#[test]
fn country_code_is_reported_once_with_its_language() {
    let choices = json!([{"text": {"JP-jp": "a", "ua": "b"}}]);
    let payload = json!({"lang": "ua", "title": {"ua": "c"}, "questions": [{"choices": choices}]});
    let warnings = country_code_warnings(payload.to_string().as_bytes());
    let fields: Vec<&str> = warnings.iter().map(|fault| fault.field.as_str()).collect();
    assert_eq!(fields, ["payload.lang", "payload.questions[0].choices[0].text.JP-jp"]);
    assert!(warnings[0].must.ends_with("use \"uk\"") && warnings[1].must.ends_with("use \"ja\""), "{warnings:?}");
}

#[test]
fn languages_and_regions_are_not_country_codes() {
    for tag in ["uk", "uk-UA", "ja-JP", "de", "se", "no", "iw", "in", "tl", "id", "fil"] {
        let warnings = country_code_warnings(json!({"lang": tag, "title": {tag: "a"}}).to_string().as_bytes());
        assert!(warnings.is_empty(), "{tag}: {warnings:?}");
    }
}
