//! Chooses among the translations of a payload's texts.
//!
//! Exports and chat posts show the texts that a user sees whose language the payload lacks. That is the *original
//! language*: the payload's `lang`, or else English if a text has it, or else the first entry of the first translated
//! text. A text that lacks the original language appears in English, or else as its first entry. A [`Value`] sorts its
//! keys, so this module reads the payload's JSON text.
//!
//! The views and the console follow the same rule in `clients/js/src/ui/content/language.ts`. Both are tested against
//! `cases.json`.

mod tags;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::LazyLock;

use serde_json::Value;
use serde_json::value::RawValue;

use super::Fault;
use crate::ledger::responses::json;

const ENGLISH: &str = "en";
/// The fields that hold a text, in the order in which they count as first.
const TEXT_FIELDS: [&str; 7] = ["title", "text", "thanks", "low", "high", "button", "alt"];
/// The fields that hold one or more objects with further texts.
const PART_FIELDS: [&str; 6] = ["questions", "choices", "stops", "items", "buttons", "image"];

/// The country codes that are not also a language's code, each with the tag that was probably meant.
static COUNTRY_CODES: LazyLock<BTreeMap<&str, &str>> =
    LazyLock::new(|| serde_json::from_str(include_str!("country-codes.json")).expect("the table is valid"));

struct Translation {
    tag: String,
    text: String,
}

/// A text with at least one translation.
struct TranslatedText {
    /// The path within the payload, such as `.questions[0].title`.
    path: String,
    /// In the order in which they were written.
    translations: Vec<Translation>,
}

impl TranslatedText {
    fn tags(&self) -> impl Iterator<Item = &str> {
        self.translations.iter().map(|translation| translation.tag.as_str())
    }

    fn in_language(&self, language: &str) -> &str {
        let position = tags::choose(self.tags(), language).or_else(|| tags::choose(self.tags(), ENGLISH));
        &self.translations[position.unwrap_or(0)].text
    }
}

/// A country code that a payload uses as a language.
pub(crate) struct CountryCode {
    /// The tag as it was written.
    pub tag: String,
    pub fault: Fault,
}

/// The languages of one payload.
pub(crate) struct Languages {
    lang: Option<String>,
    texts: Vec<TranslatedText>,
}

impl Languages {
    pub(crate) fn of(payload: &[u8]) -> Languages {
        let lang = json::field(&json::fields(payload), "lang").and_then(|lang| serde_json::from_str(lang.get()).ok());
        let mut texts = Vec::new();
        collect_texts(payload, "", &mut texts);
        Languages { lang, texts }
    }

    /// Returns `None` if the payload has neither `lang` nor a translation.
    pub(crate) fn original(&self) -> Option<&str> {
        let known = || self.texts.iter().flat_map(TranslatedText::tags);
        self.lang.as_deref().or_else(|| known().nth(tags::choose(known(), ENGLISH).unwrap_or(0)))
    }

    /// Returns the original of a message's button, given any of its translations.
    pub(crate) fn original_of_button(&self, label: &str) -> Option<&str> {
        let mut buttons = self.texts.iter().filter(|text| text.path.starts_with(".buttons["));
        let button = buttons.find(|button| button.translations.iter().any(|translation| translation.text == label))?;
        Some(button.in_language(self.original()?))
    }

    /// Returns the first use of each tag that starts with a country code instead of a language.
    pub(crate) fn country_codes(&self) -> Vec<CountryCode> {
        let mut found: Vec<CountryCode> = Vec::new();
        let mut check = |tag: &str, path: &str, name: &str| {
            let code = tag.split('-').next().unwrap_or_default().to_ascii_lowercase();
            if let Some(meant) = COUNTRY_CODES.get(code.as_str())
                && !found.iter().any(|known| known.tag == tag)
            {
                let must = format!("uses the country code \"{code}\" as a language, which matches no user; hint: use \"{meant}\"");
                found.push(CountryCode { tag: tag.to_owned(), fault: Fault { field: format!("payload{path}.{name}"), must } });
            }
        };
        if let Some(lang) = &self.lang {
            check(lang, "", "lang");
        }
        for text in &self.texts {
            for translation in &text.translations {
                check(&translation.tag, &text.path, &translation.tag);
            }
        }
        found
    }
}

/// Parses a payload, and replaces each translated text with its original. Invalid JSON becomes `null`.
pub(crate) fn in_original_language(payload: &[u8]) -> Value {
    let mut parsed: Value = serde_json::from_slice(payload).unwrap_or_default();
    let languages = Languages::of(payload);
    let original = languages.original().unwrap_or_default();
    for text in &languages.texts {
        let pointer = text.path.replace(['.', '['], "/").replace(']', "");
        if let Some(value) = parsed.pointer_mut(&pointer) {
            *value = text.in_language(original).into();
        }
    }
    parsed
}

/// Warns about each country code that a built-in view uses as a language.
pub(crate) fn country_code_warnings(payload: &[u8]) -> Vec<Fault> {
    Languages::of(payload).country_codes().into_iter().map(|code| code.fault).collect()
}

fn collect_texts(object: &[u8], path: &str, texts: &mut Vec<TranslatedText>) {
    let fields = json::fields(object);
    for name in TEXT_FIELDS {
        let translations = json::field(&fields, name).map_or_else(Vec::new, read_translations);
        if !translations.is_empty() {
            texts.push(TranslatedText { path: format!("{path}.{name}"), translations });
        }
    }
    for name in PART_FIELDS {
        let Some(part) = json::field(&fields, name) else { continue };
        if let Ok(list) = serde_json::from_str::<Vec<&RawValue>>(part.get()) {
            for (index, entry) in list.iter().enumerate() {
                collect_texts(entry.get().as_bytes(), &format!("{path}.{name}[{index}]"), texts);
            }
        } else {
            collect_texts(part.get().as_bytes(), &format!("{path}.{name}"), texts);
        }
    }
}

/// Returns nothing for a plain string.
fn read_translations(text: &RawValue) -> Vec<Translation> {
    let entries = json::fields(text.get().as_bytes()).into_iter();
    entries.filter_map(|(tag, text)| Some(Translation { tag: tag.0.into_owned(), text: serde_json::from_str(text.get()).ok()? })).collect()
}
