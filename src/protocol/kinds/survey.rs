//! Validates surveys: questions and the branches between them.

use std::collections::BTreeSet;

use serde_json::Value;

use super::BuiltInView;
use super::appearance::check_image;
use super::object::{Faults, Flag, Length, PayloadObject, is_name};

pub(super) const FIELDS: &[&str] = &[
    "kind",
    "title",
    "text",
    "lang",
    "slot",
    "where",
    "except",
    "delay",
    "closable",
    "questions",
    "thanks",
    "record_page",
    "theme",
    "format",
];

/// The branch target that ends the survey.
const END: &str = "end";
/// The answer key for the language in which the survey was shown.
const LANG: &str = "$lang";
/// The ID of the free-text choice.
const OTHER: &str = "other";
const COMMON: [&str; 8] = ["id", "type", "title", "text", "optional", "next", "image", "same_page"];
const TYPES: [(&str, &[&str]); 5] = [
    ("rating", &["look", "score", "from", "to", "low", "high", "advance"]),
    ("one", &["choices", "other", "shuffle", "advance"]),
    ("some", &["choices", "other", "shuffle", "min", "max"]),
    ("text", &["max", "input"]),
    ("info", &["href", "button"]),
];

pub(super) fn read(survey: &PayloadObject<'_>, link_schemes: &[String], faults: &mut Faults) -> BuiltInView {
    survey.check_common(faults);
    survey.is("closable", Flag::On, faults);
    survey.is("record_page", Flag::Off, faults);
    survey.texts("thanks", Length::Text, faults);
    survey.require(&["questions"], faults);
    let questions = survey.list("questions", 1..=20, faults);
    let ids: Vec<Option<&str>> = questions.iter().map(|(_, question)| question.get("id")?.as_str()).collect();
    for (index, (path, question)) in questions.iter().enumerate() {
        if ids[index].is_some() && ids[..index].contains(&ids[index]) {
            faults.add(format!("{path}.id"), "duplicates the ID of an earlier question");
        }
        read_question(question, path, &ids[index + 1..], link_schemes, faults);
        if let Some(must) = page_conflict(question, &questions[..index]) {
            faults.add(format!("{path}.same_page"), must);
        }
    }
    BuiltInView { allows_fewer_steps: true, ..BuiltInView::steps(questions.len()) }
}

/// Returns why a question cannot be shown together with the one before it, if it has `same_page`.
fn page_conflict(question: &Value, earlier: &[(String, &Value)]) -> Option<&'static str> {
    let branches = |question: &Value| question["next"].as_array().cloned().unwrap_or_default();
    match earlier.last() {
        _ if question["same_page"] != true => None,
        None => Some("cannot be set on the first question"),
        Some((_, previous)) if !branches(previous).is_empty() => {
            Some("cannot follow a question with `next`, whose answer selects the next page")
        }
        _ if earlier.iter().flat_map(|(_, other)| branches(other)).any(|branch| branch["to"] == question["id"]) => {
            Some("cannot be set on the target of a branch, which begins a page")
        }
        _ => None,
    }
}

fn questions(survey: &Value) -> &[Value] {
    survey.get("questions").and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

/// Returns the question IDs in order. Empty if the payload is not a survey.
pub(super) fn question_ids(payload: &Value) -> Vec<&str> {
    let is_survey = payload.get("kind").is_some_and(|kind| *kind == "survey");
    questions(payload).iter().filter(|_| is_survey).filter_map(|question| question.get("id")?.as_str()).collect()
}

/// Returns the answer keys, followed by the language key.
pub(super) fn answer_names(survey: &Value) -> Vec<String> {
    let of = |question: &Value| {
        let id = question["id"].as_str()?;
        let other_answer = (question["other"] == true).then(|| format!("{id}.{OTHER}"));
        Some([Some(id.to_owned()), other_answer])
    };
    questions(survey).iter().filter_map(of).flatten().flatten().chain([LANG.to_owned()]).collect()
}

/// The possible answers to a question, as needed to validate its branches.
enum Answers<'a> {
    Numbers,
    Choices(BTreeSet<&'a str>),
    Others,
}

fn read_question<'a>(question: &'a Value, path: &str, later: &[Option<&str>], link_schemes: &[String], faults: &mut Faults) {
    let own = question.get("type").and_then(|type_| TYPES.iter().find(|(name, _)| *type_ == *name));
    let Some((type_, fields)) = own else {
        let must = if question.get("type").is_some() { "must be one of rating, one, some, text, info" } else { "is required" };
        return faults.add(format!("{path}.type"), must);
    };
    let known: Vec<&str> = COMMON.iter().chain(*fields).copied().collect();
    let Some(question) = PayloadObject::read(question, path, &known, faults) else { return };
    question.require(&["id", "title"], faults);
    if question.id(faults) == Some(END) {
        question.reject("id", "cannot be `end`, which is reserved for ending the survey in `next`", faults);
    }
    question.texts("title", Length::Title, faults);
    question.texts("text", Length::Text, faults);
    check_image(&question, faults);
    question.is("optional", Flag::Off, faults);
    question.is("same_page", Flag::Off, faults);
    if fields.contains(&"advance") {
        question.word("advance", &["button", "click"], faults);
    }
    let answers: Answers<'a> = match *type_ {
        "rating" => read_rating(&question, faults),
        "one" => read_choices(&question, &["id", "text"], faults),
        "some" => read_choices(&question, &["id", "text", "exclusive"], faults),
        "text" => {
            question.integer("max", 1..=1_000, faults);
            question.word("input", &["text", "email", "number", "url", "tel"], faults);
            Answers::Others
        }
        _ => {
            question.href(link_schemes, faults);
            question.texts("button", Length::Label, faults);
            Answers::Others
        }
    };
    for (path, next) in question.list("next", 0..=20, faults) {
        let Some(next) = PayloadObject::read(next, &path, &["is", "min", "max", "skipped", "to"], faults) else { continue };
        read_next(&next, &answers, later, faults);
    }
}

fn read_rating<'a>(rating: &PayloadObject<'a>, faults: &mut Faults) -> Answers<'a> {
    let look = rating.word("look", &["numbers", "stars", "faces"], faults);
    let score = rating.word("score", &["nps", "csat", "ces"], faults);
    let (from, to) = (rating.integer("from", 0..=1, faults), rating.integer("to", 2..=10, faults));
    let (least, most) = match score {
        Some("nps") => (0, 10),
        Some("ces") => (1, 7),
        Some(_) => (1, 5),
        None => (from.unwrap_or(1), to.unwrap_or(5)),
    };
    for (name, given, expected) in [("from", from, least), ("to", to, most)] {
        if given.is_some_and(|given| given != expected) {
            rating.reject(name, format!("must be {expected} with this `score`; hint: omit it"), faults);
        }
    }
    match look {
        Some("stars") if least == 0 => rating.reject("look", "cannot be \"stars\" if the scale starts at 0", faults),
        Some("faces") if least == 0 || most > 5 => {
            rating.reject("look", "can be \"faces\" only if the scale starts at 1 and ends at 5 or lower", faults)
        }
        _ => {}
    }
    rating.texts("low", Length::Label, faults);
    rating.texts("high", Length::Label, faults);
    Answers::Numbers
}

fn read_choices<'a>(question: &PayloadObject<'a>, choice_fields: &[&str], faults: &mut Faults) -> Answers<'a> {
    question.require(&["choices"], faults);
    question.is("shuffle", Flag::Off, faults);
    let mut ids = BTreeSet::new();
    let mut exclusive_count = 0;
    if question.is("other", Flag::Off, faults) {
        ids.insert(OTHER);
    }
    for (path, choice) in question.list("choices", 2..=20, faults) {
        let Some(choice) = PayloadObject::read(choice, &path, choice_fields, faults) else { continue };
        choice.require(&["id", "text"], faults);
        choice.texts("text", Length::Title, faults);
        exclusive_count += i64::from(choice.is("exclusive", Flag::Off, faults));
        if choice.id(faults).is_some_and(|id| !ids.insert(id)) {
            choice.reject("id", "duplicates the ID of another choice", faults);
        }
    }
    let count = i64::try_from(ids.len()).unwrap_or(i64::MAX).max(1);
    let min = question.integer("min", 0..=(count - exclusive_count).max(1), faults);
    let max = question.integer("max", 1..=count, faults);
    if min.zip(max).is_some_and(|(min, max)| min > max) {
        question.reject("min", "must not exceed `max`", faults);
    }
    Answers::Choices(ids)
}

fn read_next(next: &PayloadObject<'_>, answers: &Answers<'_>, later: &[Option<&str>], faults: &mut Faults) {
    next.require(&["to"], faults);
    if next.string("to", faults).is_some_and(|to| to != END && !later.contains(&Some(to))) {
        next.reject("to", "must be the ID of a later question, or \"end\"", faults);
    }
    let known = match answers {
        Answers::Choices(ids) => Some(ids),
        Answers::Numbers | Answers::Others => None,
    };
    if next.has("is") && known.is_none() {
        next.reject("is", "applies only to questions with choices", faults);
    }
    for (path, choice) in next.list("is", 1..=21, faults) {
        let is_known = choice.as_str().is_some_and(|id| is_name(id) && known.is_none_or(|known| known.contains(id)));
        if !is_known {
            faults.add(path, "must be the ID of a choice");
        }
    }
    let (min, max) = (next.integer("min", 0..=10, faults), next.integer("max", 0..=10, faults));
    for name in ["min", "max"].into_iter().filter(|name| next.has(name) && !matches!(answers, Answers::Numbers)) {
        next.reject(name, "applies only to rating questions", faults);
    }
    if min.zip(max).is_some_and(|(min, max)| min > max) {
        next.reject("min", "must not exceed `max`", faults);
    }
    if next.has("skipped") && !next.is("skipped", Flag::Off, faults) {
        next.reject("skipped", "must be true; hint: omit it", faults);
    }
}
