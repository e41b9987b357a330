//! Payloads that the ready-made views draw: those with a known `kind`. `/schemas/engagement.json` describes them, and what is read here fits it; this reader also says what no schema can:
//! that a question is followed by a later one, or that the ids of choices are there. All that is wrong is told at once, each by its place.
//!
//! [`message`] reads banners, toasts and modals, [`survey`] and [`tour`] the rest; all stand on [`object`].

mod object;
mod message;
mod survey;
mod tour;
#[cfg(test)]
mod tests;

use serde_json::Value;

use crate::ledger::model::engagement::SettleOn;
use object::{Faults, PlacedObject};

/// Something in a payload that the views can't draw, or would not draw as it was meant.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Fault {
    /// Its place, from the engagement's fields on: `payload.questions[2].title`.
    pub field: String,
    /// What follows the field's name in a sentence.
    pub must: String,
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "`{}` {}", self.field, self.must)
    }
}

/// What a payload that can be drawn asks of its engagement.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Drawn {
    /// A survey has a step for each question, a tour one for each stop.
    pub steps: u8,
    /// What counts as the end of it, unless somebody says otherwise.
    pub settle_on: SettleOn,
    /// Whether it would end before it is answered if showing it were the end of it.
    is_answered: bool,
}

impl Drawn {
    /// Something that is over with one look or one click.
    fn message(settle_on: SettleOn) -> Drawn {
        Drawn { steps: 1, settle_on, is_answered: false }
    }

    /// Something with so many questions or stops.
    fn steps(count: usize) -> Drawn {
        let steps = u8::try_from(count).expect("a list of a payload is shorter than that");
        Drawn { steps, settle_on: SettleOn::Completed, is_answered: true }
    }

    /// What of an engagement's options doesn't fit it.
    #[must_use]
    pub fn misfits(&self, steps: u8, settle_on: SettleOn) -> Vec<Fault> {
        let mut faults = Faults::default();
        if steps != self.steps {
            faults.add("steps", format!("must be {}, one for each part of the payload; hint: {{\"steps\":{}}}", self.steps, self.steps));
        }
        if self.is_answered && settle_on == SettleOn::Shown {
            faults.add("settle_on", "must be \"completed\": else it ends unanswered once it was shown");
        }
        faults.into()
    }

    /// What of the options loses something that its publisher may count on. It is drawn all the same.
    #[must_use]
    pub fn loss(&self, settle_on: SettleOn) -> Option<Fault> {
        let has_buttons = !self.is_answered && self.settle_on == SettleOn::Completed;
        (has_buttons && settle_on == SettleOn::Shown).then(|| Fault {
            field: "settle_on".to_owned(),
            must: "should be \"completed\": else it is over once it was shown, and clicks on its buttons are not counted".to_owned(),
        })
    }
}

const KINDS: [&str; 5] = ["banner", "toast", "modal", "survey", "tour"];

/// What is wrong with a `kind` that is one of those drawn here but for its spelling: the app gets it, and knows nothing of it.
#[must_use]
pub fn misspelt(payload: &Value) -> Option<Fault> {
    let kind = payload.get("kind")?.as_str()?;
    let meant = KINDS.into_iter().find(|known| *known != kind && kind.trim().eq_ignore_ascii_case(known))?;
    Some(Fault {
        field: "payload.kind".to_owned(),
        must: format!("is left to your app's own handlers; the ready-made views draw \"{meant}\""),
    })
}

/// What is wrong with a survey that takes the place of another one while people are in the midst of that: each of them goes on at the next place, whatever stands there now.
#[must_use]
pub fn reordered(before: &Value, now: &Value) -> Option<Fault> {
    let (before, now) = (survey::question_ids(before), survey::question_ids(now));
    let has_moved = |place: usize, id: &str| before.iter().position(|known| *known == id).is_some_and(|earlier| earlier != place);
    let place = now.iter().enumerate().position(|(place, id)| has_moved(place, id))?;
    Some(Fault {
        field: format!("payload.questions[{place}]"),
        must: "stood at another place: who has begun sees a question twice, or one never; hint: PUT them in their order again".to_owned(),
    })
}

/// What is lost with a question that gives its place to one of another id, or gets another id itself: what people have answered stands under the id that it had.
#[must_use]
pub fn replaced(before: &Value, now: &Value) -> Option<Fault> {
    let (before, now) = (survey::question_ids(before), survey::question_ids(now));
    let (place, (earlier, _)) = before.iter().zip(&now).enumerate().find(|(_, (_, id))| !before.contains(id))?;
    Some(Fault {
        field: format!("payload.questions[{place}]"),
        must: format!(
            "stands where `{earlier}` stood: who has answered that is not asked this, and the answers stay under `{earlier}`; hint: the same question keeps its id"
        ),
    })
}

/// What the answers to a payload are called in the `data` that people send, in the order of its questions; none where the views ask nothing.
#[must_use]
pub fn answer_names(payload: &Value) -> Vec<String> {
    match payload.get("kind").and_then(Value::as_str) {
        Some("survey") => survey::answer_names(payload),
        Some("banner" | "toast" | "modal") => vec!["button".to_owned()],
        _ => Vec::new(),
    }
}

/// Reads a payload. `None`: its kind is not known here, and it is drawn by the app.
///
/// # Errors
/// All that is wrong with it, up to a bound.
#[must_use]
pub fn read(payload: &Value) -> Option<Result<Drawn, Vec<Fault>>> {
    type Read = fn(&PlacedObject<'_>, &mut Faults) -> Drawn;
    let (known, read): (&[&str], Read) = match payload.get("kind")?.as_str()? {
        "banner" | "toast" | "modal" => (message::FIELDS, message::read),
        "survey" => (survey::FIELDS, survey::read),
        "tour" => (tour::FIELDS, tour::read),
        _ => return None,
    };
    let mut faults = Faults::default();
    let drawn = PlacedObject::read(payload, "payload", known, &mut faults).map(|object| read(&object, &mut faults));
    let faults: Vec<Fault> = faults.into();
    Some(drawn.filter(|_| faults.is_empty()).ok_or(faults))
}
