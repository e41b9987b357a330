//! Validates the payloads that the built-in views render: those with a known `kind`.
//!
//! The rules match `/schemas/engagement.json`, and add checks that a schema cannot express, such as that a branch
//! targets a later question or an existing choice. All problems are reported together, each with its field path.
//!
//! Start with [`read`]. `message` validates banners, toasts and modals, and `survey`, `tour` and `checklist` validate
//! their kinds. All use the helpers in `object`. `appearance` validates themes, images and formatted text.

mod object;
mod appearance;
mod checklist;
mod message;
mod pages;
mod survey;
mod tour;
pub(crate) mod languages;
pub(crate) mod words;
#[cfg(test)]
mod tests;

use serde_json::Value;

use crate::ledger::model::engagement::{BUILT_IN_KINDS, CHECKLIST_KIND, Payload, SettleOn};
pub(crate) use appearance::theme_faults;
pub(crate) use checklist::checklist_items;
use object::{Faults, PayloadObject};
pub(crate) use pages::unmatchable;
pub(crate) use pages::unopenable;

/// A problem that prevents the views from rendering a payload as intended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// The field path relative to the engagement, such as `payload.questions[2].title`.
    pub field: String,
    /// The message, worded to follow the field name.
    pub must: String,
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}` {}", self.field, self.must)
    }
}

/// The engagement options that a valid payload implies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct BuiltInView {
    /// A survey has a step for each question, a tour one for each stop.
    pub steps: u8,
    /// The default for a campaign's `settle_on`. It counts the clicks on any button.
    pub settle_on: SettleOn,
    /// Whether the user is asked for more than to follow a link or to dismiss the view.
    pub asks_for_input: bool,
    /// Whether the payload has questions, stops or items, which `settle_on: "shown"` would cut short.
    is_answered: bool,
    /// The survey view resumes by answer, so a campaign's survey can gain questions while `steps` stays.
    allows_fewer_steps: bool,
}

impl BuiltInView {
    /// A message that is finished after one view or one click.
    fn message(settle_on: SettleOn, asks_for_input: bool) -> BuiltInView {
        BuiltInView { steps: 1, settle_on, asks_for_input, is_answered: false, allows_fewer_steps: false }
    }

    /// A survey or tour with `count` questions or stops.
    fn steps(count: usize) -> BuiltInView {
        let steps = u8::try_from(count).expect("the list length is validated");
        BuiltInView { steps, settle_on: SettleOn::Completed, asks_for_input: true, is_answered: true, allows_fewer_steps: false }
    }

    /// Returns the view as a campaign with this many steps uses it.
    pub(crate) fn in_campaign(self, steps: u8) -> BuiltInView {
        BuiltInView { steps: if self.allows_fewer_steps { self.steps.min(steps) } else { self.steps }, ..self }
    }

    /// Returns the engagement options that conflict with the payload.
    #[must_use]
    pub fn misfits(&self, steps: u8, settle_on: SettleOn) -> Vec<Fault> {
        let mut faults = Faults::default();
        if steps != self.steps {
            faults.add("steps", format!("must be {}, to match the payload; hint: {{\"steps\":{}}}", self.steps, self.steps));
        }
        if self.is_answered && settle_on == SettleOn::Shown {
            faults.add("settle_on", "must be \"completed\", or the engagement settles when it is shown, before the user can finish it");
        }
        faults.into()
    }

    /// Warns if `settle_on` would discard button clicks. The payload is still rendered.
    #[must_use]
    pub fn loss(&self, settle_on: SettleOn) -> Option<Fault> {
        let has_buttons = !self.is_answered && self.settle_on == SettleOn::Completed;
        (has_buttons && settle_on == SettleOn::Shown).then(|| Fault {
            field: "settle_on".to_owned(),
            must: "should be \"completed\", or the engagement settles when it is shown and button clicks are not counted".to_owned(),
        })
    }
}

/// The answer key for the page on which a survey with `record_page` was answered.
pub(crate) const PAGE_ANSWER: &str = "$page";

/// Returns whether the payload names one of the built-in views.
pub(crate) fn is_built_in(payload: &Value) -> bool {
    payload["kind"].as_str().is_some_and(|kind| BUILT_IN_KINDS.contains(&kind))
}

/// Returns the built-in kind that equals the payload's, ignoring case, whitespace and the prefix `engage.`.
fn intended_kind(payload: &Value) -> Option<&'static str> {
    let kind = payload.get("kind")?.as_str()?.trim().to_ascii_lowercase();
    BUILT_IN_KINDS.into_iter().find(|known| known.trim_start_matches("engage.") == kind.trim_start_matches("engage."))
}

/// Warns if a payload seems meant for the built-in views, but has a misspelt `kind` or was encoded as JSON twice. Such
/// a payload goes to the app, which probably does not handle it.
#[must_use]
pub(crate) fn misspelt(payload: &Value) -> Option<Fault> {
    if let Some(text) = payload.as_str() {
        return intended_kind(&serde_json::from_str(text).ok()?).map(|_| Fault {
            field: "payload".to_owned(),
            must: "is a string of JSON, which the built-in views do not render; hint: send the object itself, without encoding it twice"
                .to_owned(),
        });
    }
    let intended = intended_kind(payload).filter(|intended| payload["kind"] != *intended)?;
    Some(Fault {
        field: "payload.kind".to_owned(),
        must: format!("is not a built-in kind and is left to your app's handlers; the built-in views render \"{intended}\""),
    })
}

/// Warns if an edit reorders a survey's questions. An added question does not count as moving the later ones.
#[must_use]
pub(crate) fn reordered(before: &Value, now: &Value) -> Option<Fault> {
    let (before, now) = (survey::question_ids(before), survey::question_ids(now));
    let kept = now.iter().enumerate().filter(|(_, id)| before.contains(id));
    let ((index, _), _) = kept.zip(before.iter().filter(|id| now.contains(id))).find(|((_, id), earlier)| id != earlier)?;
    Some(Fault {
        field: format!("payload.questions[{index}]"),
        must: "has moved, so users in progress may see a question twice or miss one; hint: PUT the questions in their original order"
            .to_owned(),
    })
}

/// Warns if an edit puts a new question ID in an existing position. Earlier answers stay under the old ID.
#[must_use]
pub(crate) fn replaced(before: &Value, now: &Value) -> Option<Fault> {
    let (before, now) = (survey::question_ids(before), survey::question_ids(now));
    let (index, (earlier, _)) =
        before.iter().zip(&now).enumerate().find(|(_, (earlier, id))| !before.contains(id) && !now.contains(earlier))?;
    Some(Fault {
        field: format!("payload.questions[{index}]"),
        must: format!(
            "replaces `{earlier}`: users who answered `{earlier}` are not asked this question, and their answers stay under the old ID; hint: keep the ID if it is the same question"
        ),
    })
}

/// Returns whether a payload is a survey that records its page.
pub(crate) fn records_page(Payload(payload): &Payload) -> bool {
    serde_json::from_slice::<Value>(payload).is_ok_and(|payload| payload["kind"] == "survey" && payload["record_page"] == true)
}

/// Returns the keys under which `data` stores the answers, in question order. Empty if the views collect no answers.
#[must_use]
pub(crate) fn answer_names(payload: &Value) -> Vec<String> {
    match payload.get("kind").and_then(Value::as_str) {
        Some("survey") => survey::answer_names(payload),
        Some("banner" | "toast" | "modal") => vec!["button".to_owned()],
        _ => checklist_items(payload).iter().filter_map(|item| item["id"].as_str()).map(str::to_owned).collect(),
    }
}

/// Returns the path and the campaign ID of each `request` of a message's buttons or a checklist's items.
pub(crate) fn requests(payload: &Value) -> Vec<(String, &str)> {
    let name = match payload["kind"].as_str() {
        Some("banner" | "toast" | "modal") => "buttons",
        Some(CHECKLIST_KIND) => "items",
        _ => return Vec::new(),
    };
    let entries = payload[name].as_array().into_iter().flatten().enumerate();
    entries.filter_map(|(index, entry)| Some((format!("payload.{name}[{index}].request"), entry["request"].as_str()?))).collect()
}

/// Validates a payload. Returns `None` if its kind is not built in, so that the app renders it.
/// Links may also have one of `link_schemes`.
///
/// # Errors
/// All problems found, up to a limit.
#[must_use]
pub(crate) fn read(payload: &Value, link_schemes: &[String]) -> Option<Result<BuiltInView, Vec<Fault>>> {
    type Read = fn(&PayloadObject<'_>, &[String], &mut Faults) -> BuiltInView;
    let (known, read): (&[&str], Read) = match payload.get("kind")?.as_str()? {
        "banner" | "toast" | "modal" => (message::FIELDS, message::read),
        "survey" => (survey::FIELDS, survey::read),
        "tour" => (tour::FIELDS, tour::read),
        CHECKLIST_KIND => (checklist::FIELDS, checklist::read),
        _ => return None,
    };
    let mut faults = Faults::default();
    let view = PayloadObject::read(payload, "payload", known, &mut faults).map(|object| {
        appearance::check(&object, link_schemes, &mut faults);
        read(&object, link_schemes, &mut faults)
    });
    let faults: Vec<Fault> = faults.into();
    Some(view.filter(|_| faults.is_empty()).ok_or(faults))
}
