//! Describes an outcome for a chat message, with the campaign's question titles and choice labels.

use serde_json::{Map, Value, json};

use super::answers::AnswerReader;
use crate::ledger::model::effect::PersonalValues;
use crate::ledger::model::engagement::Payload;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::personalize;
use crate::ledger::responses::stops::STOPS_ANSWER;
use crate::protocol::kinds::languages::{Languages, in_original_language};
use crate::protocol::kinds::words::{choice_label, items, plain, string};
use crate::protocol::kinds::{PAGE_ANSWER, checklist_items, is_built_in};

/// Further answers are only counted.
pub(super) const ANSWERS_MAX: usize = 50;

/// One outcome as unescaped text.
pub(super) struct Entry {
    pub heading: String,
    /// Titles and answers, in the order of the questions.
    pub answers: Vec<(String, String)>,
}

impl Entry {
    /// Describes an outcome. Answers that its campaign has no current question for are listed under their keys.
    /// Of a visitor's response to a built-in view, only the valid answers are listed.
    pub(super) fn new(outcome: &Outcome, state: &str, reader: &AnswerReader) -> Entry {
        let campaign = reader.spec(outcome);
        let name = campaign.and_then(|campaign| campaign.options.name.as_deref()).unwrap_or(outcome.id.as_str());
        let variant = outcome.variant.as_ref().map(|variant| format!(" (variant {variant})")).unwrap_or_default();
        let user = if outcome.is_anonymous { "erased user" } else { outcome.user.as_str() };
        // An outcome has no attributes, so texts get their fallbacks.
        let no_values =
            PersonalValues(campaign.iter().flat_map(|campaign| &campaign.options.personalize).map(|name| (name.clone(), None)).collect());
        let fill = |template: &Payload| in_original_language(&personalize::fill(template, &no_values).0);
        let template = campaign.map(|campaign| {
            let variant = campaign.options.variants.iter().find(|variant| Some(&variant.id) == outcome.variant.as_ref());
            variant.and_then(|variant| variant.payload.as_ref()).unwrap_or(&campaign.engagement.payload)
        });
        let button = reader.button(outcome).zip(template).map(|(seen, template)| {
            // The ledger keeps a button's translations without their tags and order.
            let languages = Languages::of(&template.0);
            let text = languages.original_of_button(seen).unwrap_or(seen);
            plain(&fill(&Payload(json!({"text": text}).to_string().into()))["text"])
        });
        let payload = template.map(fill).unwrap_or_default();
        let mut answers = match reader.answers(outcome) {
            data if outcome.user.is_of_visitor() && is_built_in(&payload) => {
                label_answers(with_write_ins(reader.valid_answers(outcome), &data, &payload), &payload, button)
            }
            Value::Object(data) => label_answers(data, &payload, button),
            other => vec![("Answer".to_owned(), plain(&other))],
        };
        answers.retain(|(_, answer)| !answer.is_empty());
        if answers.len() > ANSWERS_MAX {
            let omitted = answers.split_off(ANSWERS_MAX);
            answers.push(("More answers".to_owned(), omitted.len().to_string()));
        }
        Entry { heading: format!("{name}{variant} · {state} · {user}"), answers }
    }
}

/// Adds the texts in `data` that were typed for the choice "Other", for the answered questions that have it.
fn with_write_ins(mut valid: Map<String, Value>, data: &Value, payload: &Value) -> Map<String, Value> {
    let questions = items(&payload["questions"]).iter().filter(|question| question["other"] == true);
    for id in questions.filter_map(|question| question["id"].as_str()) {
        let key = format!("{id}.other");
        if let Some(text) = data[&key].as_str().filter(|_| valid.contains_key(id)) {
            valid.insert(key, text.into());
        }
    }
    valid
}

fn label_answers(mut data: Map<String, Value>, payload: &Value, button: Option<String>) -> Vec<(String, String)> {
    let mut answers = Vec::new();
    for question in items(&payload["questions"]) {
        let Some((id, answer)) = question["id"].as_str().and_then(|id| data.remove_entry(id)) else { continue };
        let write_in = data.remove(&format!("{id}.other"));
        let label = |value: &Value| match &write_in {
            Some(text) if value == "other" => format!("Other ({})", plain(text)),
            _ => choice_label(question, value),
        };
        if question["type"] != "info" {
            answers.push((string(&question["title"]).unwrap_or(id), items(&answer).iter().map(label).collect::<Vec<_>>().join(", ")));
        }
    }
    for item in checklist_items(payload) {
        let Some((id, _)) = item["id"].as_str().and_then(|id| data.remove_entry(id)) else { continue };
        answers.push((string(&item["text"]).unwrap_or(id), "Done".to_owned()));
    }
    if let Some(text) = button {
        data.remove("button");
        answers.push(("Button".to_owned(), text));
    }
    data.remove("$lang");
    data.remove(STOPS_ANSWER);
    answers.extend(data.remove(PAGE_ANSWER).map(|page| ("Page".to_owned(), plain(&page))));
    answers.extend(data.into_iter().map(|(key, value)| (key, plain(&value))));
    answers
}
