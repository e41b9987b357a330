//! Finds the words for a campaign's questions and choices, also for those of variants and earlier revisions.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde_json::Value;

use crate::ledger::campaign::CampaignSpec;
use crate::ledger::campaign::revisions::Revision;
use crate::ledger::model::engagement::Payload;
use crate::ledger::personalize;
use crate::ledger::responses::question_map::{Origin, QuestionMap};
use crate::protocol::kinds::checklist_items;
use crate::protocol::kinds::languages::in_original_language;
use crate::protocol::kinds::words::{items, string};

/// The newest words of one question.
pub(super) struct Wording {
    pub title: String,
    /// Distinguishes the question from others with the same title, as in `question 2`.
    pub position: String,
    /// The text of each choice or button, by its key.
    pub labels: BTreeMap<String, String>,
    pub is_grid_heading: bool,
}

/// Returns the wording of each question by its key. `revisions` starts with the current one.
pub(super) fn collect(map: &QuestionMap, revisions: &[Arc<Revision>]) -> BTreeMap<String, Wording> {
    let mut wordings = BTreeMap::new();
    let earlier = revisions.iter().skip(1).filter(|saved| !saved.spec.options.is_draft);
    for Revision { revision, spec, .. } in revisions.first().into_iter().chain(earlier).map(Arc::as_ref) {
        let variants = spec.options.variants.iter().filter_map(|variant| Some((Some(&variant.id), variant.payload.as_ref()?)));
        for (variant, payload) in std::iter::once((None, &spec.engagement.payload)).chain(variants) {
            let payload = in_words(spec, payload);
            let origin = Origin::new(*revision, variant.cloned());
            for (Question { id, title, labels }, number) in questions_of(&payload).into_iter().zip(1..) {
                let keys = map.keys_of(&origin, id);
                let wording = wordings.entry(keys.as_ref().map_or(id, |keys| &keys.question.key).to_owned()).or_insert_with(|| {
                    let of_variant = variant.map(|variant| format!(" of variant {variant}")).unwrap_or_default();
                    let (title, of_revision) = match keys.as_ref().is_some_and(|keys| keys.question.is_removed) {
                        true => (format!("{title} (removed)"), format!(" in revision {revision}")),
                        false => (title, String::new()),
                    };
                    Wording {
                        title,
                        position: format!("question {number}{of_variant}{of_revision}"),
                        labels: BTreeMap::new(),
                        is_grid_heading: is_grid_heading(&payload, id),
                    }
                });
                for (label, text) in labels {
                    let key = keys.as_ref().and_then(|keys| keys.labels.get(&label).copied()).unwrap_or(&label);
                    wording.labels.entry(key.to_owned()).or_insert(text);
                }
            }
        }
    }
    wordings
}

/// Returns one of a campaign's payloads in its original language, with the fallbacks of its placeholders.
pub(super) fn in_words(spec: &CampaignSpec, payload: &Payload) -> Value {
    in_original_language(&personalize::fill(payload, &spec.fallback_values()).0)
}

/// Returns the titles of a tour's stops. The payload comes from [`in_words`].
pub(super) fn stop_titles(payload: &Value) -> Vec<String> {
    let stops = payload["stops"].as_array().filter(|_| payload["kind"] == "tour");
    stops.into_iter().flatten().map(|stop| string(&stop["title"]).unwrap_or_default()).collect()
}

/// Returns the newest title of each position at which a revision or a variant records a stop.
pub(super) fn recorded_stops(revisions: &[Arc<Revision>]) -> Vec<String> {
    let mut titles = Vec::new();
    for Revision { spec, .. } in revisions.iter().map(Arc::as_ref) {
        for payload in spec.payloads().map(|payload| in_words(spec, payload)).filter(|payload| payload["record_stops"] == true) {
            let known = titles.len();
            titles.extend(stop_titles(&payload).into_iter().skip(known));
        }
    }
    titles
}

/// Returns whether a question only introduces the ratings on its page. With a link, its answer would be the click.
fn is_grid_heading(payload: &Value, id: &str) -> bool {
    items(&payload["questions"]).windows(2).any(|pair| {
        let is_heading = pair[0]["id"] == id && pair[0]["type"] == "info" && pair[0]["href"].is_null();
        is_heading && pair[1]["type"] == "rating" && pair[1]["same_page"] == true
    })
}

/// A survey's question, a checklist's item, or the buttons of a message.
struct Question<'a> {
    id: &'a str,
    title: String,
    /// The ID of each choice or the number of each button, with its text.
    labels: Vec<(String, String)>,
}

fn questions_of(payload: &Value) -> Vec<Question<'_>> {
    let text_of = |item: &Value| string(&item["text"]);
    if let Some(buttons) = payload["buttons"].as_array() {
        let labels = buttons.iter().zip(1_u32..).filter_map(|(button, number)| Some((number.to_string(), text_of(button)?)));
        return vec![Question { id: "button", title: "Button".to_owned(), labels: labels.collect() }];
    }
    let questions = items(&payload["questions"]).iter().chain(checklist_items(payload)).filter_map(|question| {
        let title = string(&question["title"]).or_else(|| text_of(question))?;
        let labels = items(&question["choices"]).iter().filter_map(|choice| Some((choice["id"].as_str()?.to_owned(), text_of(choice)?)));
        Some(Question { id: question["id"].as_str()?, title, labels: labels.collect() })
    });
    questions.collect()
}
