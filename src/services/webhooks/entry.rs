//! Describes an outcome for a chat message, with the campaign's question titles and choice labels.

use serde_json::{Map, Value};

use crate::ledger::campaign::CampaignSpec;
use crate::ledger::model::effect::PersonalValues;
use crate::ledger::model::engagement::Payload;
use crate::ledger::outcomes::outcome::Outcome;
use crate::ledger::personalize;

/// Further answers are only counted.
pub(super) const ANSWERS_MAX: usize = 50;

/// One outcome as unescaped text.
pub(super) struct Entry {
    pub heading: String,
    /// Titles and answers, in the order of the questions.
    pub answers: Vec<(String, String)>,
}

impl Entry {
    /// Describes an outcome. Answers that `campaign` has no question for are listed under their keys.
    pub(super) fn new(outcome: &Outcome, state: &str, campaign: Option<&CampaignSpec>) -> Entry {
        let name = campaign.and_then(|campaign| campaign.options.name.as_deref()).unwrap_or(outcome.id.as_str());
        let variant = outcome.variant.as_ref().map(|variant| format!(" (variant {variant})")).unwrap_or_default();
        let user = if outcome.is_anonymous { "erased user" } else { outcome.user.as_str() };
        let payload = campaign.map(|campaign| {
            let variant = campaign.options.variants.iter().find(|variant| Some(&variant.id) == outcome.variant.as_ref());
            let template = variant.and_then(|variant| variant.payload.as_ref()).unwrap_or(&campaign.engagement.payload);
            // An outcome has no attributes, so titles get their fallbacks.
            personalize::fill(template, &PersonalValues(campaign.options.personalize.iter().map(|name| (name.clone(), None)).collect()))
        });
        let mut answers = match parse(outcome.data.as_ref()) {
            Value::Object(data) => label_answers(data, &parse(payload.as_ref())),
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

/// Returns `null` if there is no readable JSON.
pub(super) fn parse(json: Option<&Payload>) -> Value {
    json.and_then(|json| serde_json::from_slice(&json.0).ok()).unwrap_or_default()
}

fn label_answers(mut data: Map<String, Value>, payload: &Value) -> Vec<(String, String)> {
    let language = payload["lang"].as_str().unwrap_or("en");
    let translate = |text: &Value| {
        let translation = text.get(language).or_else(|| text.as_object()?.values().next());
        translation.unwrap_or(text).as_str().map(str::to_owned)
    };
    let mut answers = Vec::new();
    for question in items(&payload["questions"]) {
        let Some((id, answer)) = question["id"].as_str().and_then(|id| data.remove_entry(id)) else { continue };
        let write_in = data.remove(&format!("{id}.other"));
        let label = |value: &Value| match &write_in {
            Some(text) if value == "other" => format!("Other ({})", plain(text)),
            _ => {
                let choice = items(&question["choices"]).iter().find(|choice| choice["id"] == *value);
                choice.and_then(|choice| translate(&choice["text"])).unwrap_or_else(|| plain(value))
            }
        };
        if question["type"] != "info" {
            answers.push((translate(&question["title"]).unwrap_or(id), items(&answer).iter().map(label).collect::<Vec<_>>().join(", ")));
        }
    }
    let button = (1_u64..).zip(items(&payload["buttons"])).find(|(position, _)| data.get("button").is_some_and(|own| own == position));
    if let Some(text) = button.and_then(|(_, button)| translate(&button["text"])) {
        data.remove("button");
        answers.push(("Button".to_owned(), text));
    }
    data.remove("$lang");
    answers.extend(data.into_iter().map(|(key, value)| (key, plain(&value))));
    answers
}

/// Returns the elements of a list, or the single value.
fn items(value: &Value) -> &[Value] {
    value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice)
}

fn plain(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}
