//! Follows questions, choices and buttons from one layout to the next, and builds the [`QuestionMap`].
//!
//! A question or choice continues the one with its ID in the previous layout. It resumes one that was removed earlier only
//! if its text is also the same. Anything else is new, and starts without answers. A variant's layout is paired with
//! the campaign's own. Follow-ups depend on these rules, so changing them needs a new rule version.

use std::collections::BTreeSet;
use std::mem::discriminant;
use std::sync::Arc;

use super::layouts::{Button, Layout, Layouts, Span};
use super::question_map::{Label, MappedLayout, MappedQuestion, MappedSpan, QuestionMap, Target};
use super::questions::{Question, QuestionKind};

/// A change in the newest layout that affects how earlier answers are reported.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LayoutWarning {
    /// The path within the payload, such as `questions[0].choices[1]`.
    pub field: String,
    /// The ID of the question, choice or button.
    pub id: String,
    pub change: LayoutChange,
}

/// The kind of a [`LayoutWarning`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum LayoutChange {
    /// The question has another scale or type. The earlier answers are reported under this key.
    Incompatible(String),
    /// A new item has the ID of a removed one, whose answers are reported under this key.
    ReusedId(String),
    /// A removed item is back, with its answers.
    Restored,
}

/// A question, rating, choice or button, across all layouts that have it.
struct Item {
    /// The ID, or the text of a button without one.
    name: String,
    /// The hash of its last text.
    wording: u32,
    first_revision: u64,
    /// The last layout that has it: a span for a question, or a version of its question for a label.
    last_seen: usize,
    /// The last position and form of a button.
    button: Option<(usize, Button)>,
    /// Whether the campaign's own payload lacked it when it was last seen.
    is_variant_only: bool,
}

struct TrackedQuestion {
    item: Item,
    /// Its last form.
    question: Question,
    /// The number of spans that have it.
    version: usize,
    labels: Vec<Item>,
}

/// One question within one span: its path in the payload, its wording, and the span's first revision.
struct QuestionInSpan<'a> {
    field: String,
    first_wording: &'a [u32],
    last_wording: &'a [u32],
    revision: u64,
}

/// One variant within one span, with the buttons that its own can continue.
struct VariantInSpan<'a> {
    span: &'a Span,
    /// The span's number.
    number: usize,
    /// The buttons of the campaign's own payload.
    main: Vec<PairedButton<'a>>,
    /// The variant's buttons in the previous span.
    previous: Vec<PairedButton<'a>>,
}

/// A button, with the indexes under which it is counted.
struct PairedButton<'a> {
    button: &'a Button,
    question: usize,
    label: usize,
}

#[derive(Default)]
struct Tracker {
    questions: Vec<TrackedQuestion>,
    /// For the last span.
    warnings: Vec<LayoutWarning>,
}

impl Item {
    fn new(name: String, first_revision: u64) -> Item {
        Item { name, wording: 0, first_revision, last_seen: 0, button: None, is_variant_only: false }
    }

    /// Marks the item as seen in a variant. Returns `false` if an earlier layout of the same span has it.
    fn see_in_variant(&mut self, number: usize) -> bool {
        let is_first = self.last_seen < number;
        if is_first {
            (self.last_seen, self.is_variant_only) = (number, true);
        }
        is_first
    }

    fn set_button(&mut self, position: usize, button: &Button) {
        self.name = button.id.iter().chain(&button.texts).next().cloned().unwrap_or_default();
        self.button = Some((position, button.clone()));
    }

    /// Returns the key of a removed item whose name is in use.
    fn qualified_name(&self) -> String {
        format!("{}@{}", self.name, self.first_revision)
    }
}

impl Layouts {
    /// Returns the map for reading responses, and the warnings about the newest layout.
    #[must_use]
    pub fn pair(&self) -> (QuestionMap, Vec<LayoutWarning>) {
        let (mut tracker, mut spans) = (Tracker::default(), Vec::<MappedSpan>::new());
        for (span, number) in self.spans.iter().zip(1..) {
            tracker.warnings.clear();
            let layout = &self.distinct[span.layout];
            let wordings = span.first_wording.iter().zip(&span.last_wording);
            let targets = layout.questions.iter().zip(wordings).enumerate().map(|(index, (question, (first_wording, last_wording)))| {
                let in_span =
                    QuestionInSpan { field: format!("questions[{index}]"), first_wording, last_wording, revision: span.first_revision };
                tracker.track(number, layout, question, &in_span)
            });
            let mut mapped = MappedSpan::new(span, targets.collect());
            for (id, index) in span.variants.iter().flatten() {
                let previous = spans.last().map(|previous| self.paired_buttons(previous.layout_of(Some(id)))).unwrap_or_default();
                let variant = VariantInSpan { span, number, main: self.paired_buttons(&mapped.main), previous };
                let layout = &self.distinct[*index];
                let targets = layout.questions.iter().map(|question| tracker.track_in_variant(layout, question, &variant));
                mapped.variants.push((id.clone(), MappedLayout::new(*index, targets.collect())));
            }
            spans.push(mapped);
        }
        let keys = keys(tracker.questions.iter().map(|tracked| &tracked.item), self.spans.len());
        let questions = tracker.questions.into_iter().zip(keys).map(|(tracked, Label { key, is_removed })| MappedQuestion {
            key,
            is_removed,
            labels: self::keys(tracked.labels.iter(), tracked.version),
            question: tracked.question,
        });
        (QuestionMap::new(questions.collect(), self.distinct.iter().map(Arc::clone).collect(), spans), tracker.warnings)
    }

    fn paired_buttons(&self, mapped: &MappedLayout) -> Vec<PairedButton<'_>> {
        // A message's buttons are its only question.
        let Some(Target { question, labels }) = mapped.targets.first() else { return Vec::new() };
        let buttons = self.distinct[mapped.layout].buttons.iter().zip(labels);
        buttons.map(|(button, label)| PairedButton { button, question: *question, label: *label }).collect()
    }
}

impl Tracker {
    /// Pairs a question of the span with this number, which starts at 1.
    fn track(&mut self, span: usize, layout: &Layout, question: &Question, in_span: &QuestionInSpan<'_>) -> Target {
        let same_id =
            || self.questions.iter().enumerate().rev().filter(|(_, known)| known.item.name == question.id && known.item.last_seen < span);
        let is_current = |known: &TrackedQuestion| {
            known.item.last_seen + 1 == span && (!known.item.is_variant_only || is_compatible(&known.question, question))
        };
        let current = same_id().find(|(_, known)| is_current(known));
        let restored =
            same_id().find(|(_, known)| is_compatible(&known.question, question) && known.item.wording == in_span.first_wording[0]);
        let (index, change) = match (current, restored) {
            (Some((index, known)), _) if is_compatible(&known.question, question) => (Some(index), None),
            (Some((_, known)), _) => (restored.map(|(index, _)| index), Some(LayoutChange::Incompatible(known.item.qualified_name()))),
            (None, Some((index, _))) => (Some(index), (!question.is_buttons()).then_some(LayoutChange::Restored)),
            (None, None) => (None, same_id().next().map(|(_, known)| LayoutChange::ReusedId(known.item.qualified_name()))),
        };
        self.warnings.extend(change.map(|change| LayoutWarning { field: in_span.field.clone(), id: question.id.clone(), change }));
        let index = index.unwrap_or_else(|| self.add(question, in_span.revision));
        let tracked = &mut self.questions[index];
        (tracked.item.last_seen, tracked.item.wording, tracked.item.is_variant_only) = (span, in_span.last_wording[0], false);
        (tracked.question, tracked.version) = (question.clone(), tracked.version + 1);
        let labels = match question.is_buttons() {
            true => tracked.track_buttons(&layout.buttons, in_span.revision, &mut self.warnings),
            false => tracked.track_labels(in_span, &mut self.warnings),
        };
        for label in &labels {
            tracked.labels[*label].is_variant_only = false;
        }
        Target { question: index, labels }
    }

    fn add(&mut self, question: &Question, revision: u64) -> usize {
        let item = Item::new(question.id.clone(), revision);
        self.questions.push(TrackedQuestion { item, question: question.clone(), version: 0, labels: Vec::new() });
        self.questions.len() - 1
    }

    /// Pairs a variant's question. The campaign's own payload must already be paired.
    fn track_in_variant(&mut self, layout: &Layout, question: &Question, variant: &VariantInSpan<'_>) -> Target {
        let revision = variant.span.first_revision;
        let recent = self.questions.iter().enumerate().filter(|(_, known)| known.item.last_seen + 1 >= variant.number);
        let fitting = recent.filter(|(_, known)| known.item.name == question.id && is_compatible(&known.question, question));
        let index = fitting.max_by_key(|(_, known)| known.item.last_seen).map(|(index, _)| index);
        let index = index.unwrap_or_else(|| self.add(question, revision));
        let tracked = &mut self.questions[index];
        if tracked.item.see_in_variant(variant.number) {
            (tracked.question, tracked.version) = (question.clone(), tracked.version + 1);
        }
        let (names, version) = (question.labels(), tracked.version);
        let paired = match question.is_buttons() {
            true => variant.pair_buttons(&layout.buttons, index),
            false => {
                let recent = |name: &String| tracked.labels.iter().rposition(|known| known.name == *name && known.last_seen + 1 >= version);
                names.iter().map(recent).collect()
            }
        };
        let mut labels = Vec::new();
        for (position, (name, label)) in names.into_iter().zip(paired).enumerate() {
            let label = label.unwrap_or(tracked.labels.len());
            if label == tracked.labels.len() {
                tracked.labels.push(Item::new(name, revision));
            }
            if tracked.labels[label].see_in_variant(version)
                && let Some(button) = layout.buttons.get(position)
            {
                tracked.labels[label].set_button(position, button);
            }
            labels.push(label);
        }
        Target { question: index, labels }
    }
}

impl VariantInSpan<'_> {
    /// Pairs buttons one to one by ID, then by text, and then by position, because a variant may reword every button.
    fn pair_buttons(&self, buttons: &[Button], question: usize) -> Vec<Option<usize>> {
        let mut paired: Vec<Option<usize>> = vec![None; buttons.len()];
        let (main, previous) = (&self.main, &self.previous);
        let passes = [
            (Pass::Id, main),
            (Pass::Id, previous),
            (Pass::Text, main),
            (Pass::Text, previous),
            (Pass::Position, previous),
            (Pass::Position, main),
        ];
        for (pass, candidates) in passes {
            for (position, button) in buttons.iter().enumerate() {
                let mut free =
                    candidates.iter().enumerate().filter(|(_, known)| known.question == question && !paired.contains(&Some(known.label)));
                let found = free.find(|(known_position, known)| match pass {
                    Pass::Id => button.id.is_some() && button.id == known.button.id,
                    Pass::Position => *known_position == position,
                    _ => button.texts.iter().any(|text| known.button.texts.contains(text)),
                });
                paired[position] = paired[position].or(found.map(|(_, known)| known.label));
            }
        }
        paired
    }
}

impl TrackedQuestion {
    /// Pairs ratings or choices, and returns the index of each.
    fn track_labels(&mut self, in_span: &QuestionInSpan<'_>, warnings: &mut Vec<LayoutWarning>) -> Vec<usize> {
        let mut indexes = Vec::new();
        for (position, name) in self.question.labels().into_iter().enumerate() {
            let wording = |hashes: &[u32]| hashes.get(position + 1).copied().unwrap_or(0);
            let same_id = || self.labels.iter().enumerate().rev().filter(|(_, known)| known.name == name && known.last_seen < self.version);
            let current = same_id().find(|(_, known)| known.last_seen + 1 == self.version);
            let restored = same_id().find(|(_, known)| known.wording == wording(in_span.first_wording));
            let change = match (current, restored) {
                (Some(_), _) => None,
                // The free-text choice has no ID in the payload.
                (None, Some(_)) => (position + 1 < in_span.first_wording.len()).then_some(LayoutChange::Restored),
                (None, None) => same_id().next().map(|(_, known)| LayoutChange::ReusedId(known.qualified_name())),
            };
            warnings.extend(change.map(|change| LayoutWarning {
                field: format!("{}.choices[{position}]", in_span.field),
                id: name.clone(),
                change,
            }));
            let index = current.or(restored).map_or(self.labels.len(), |(index, _)| index);
            if index == self.labels.len() {
                self.labels.push(Item::new(name, in_span.revision));
            }
            (self.labels[index].last_seen, self.labels[index].wording) = (self.version, wording(in_span.last_wording));
            indexes.push(index);
        }
        indexes
    }

    /// Pairs buttons one to one, and returns the index of each button's earlier form.
    fn pair_buttons(&self, buttons: &[Button]) -> Vec<Option<usize>> {
        let mut paired: Vec<Option<usize>> = vec![None; buttons.len()];
        for pass in [Pass::Id, Pass::TextAndPosition, Pass::Text, Pass::RemovedText, Pass::Position] {
            for (position, button) in buttons.iter().enumerate() {
                let is_pair = |index: &usize| !paired.contains(&Some(*index)) && self.is_pair(pass, &self.labels[*index], position, button);
                paired[position] = paired[position].or((0..self.labels.len()).rfind(is_pair));
            }
        }
        paired
    }

    fn is_pair(&self, pass: Pass, known: &Item, position: usize, button: &Button) -> bool {
        let Some((known_position, known_button)) = &known.button else { return false };
        let is_current = known.last_seen + 1 == self.version;
        let has_same_text = button.texts.iter().any(|text| known_button.texts.contains(text));
        let has_same_position = is_current && !known.is_variant_only && *known_position == position;
        match pass {
            Pass::Id => is_current && known.has_button_id(button),
            Pass::TextAndPosition => has_same_text && has_same_position,
            Pass::Text => has_same_text && is_current,
            Pass::RemovedText => has_same_text,
            // Another ID, or the ID of a removed button, means that the author replaced the button.
            Pass::Position => {
                let has_two_ids = button.id.is_some() && known_button.id.is_some();
                has_same_position && !has_two_ids && !self.labels.iter().any(|other| other.has_button_id(button))
            }
        }
    }

    /// Pairs buttons, and returns the index of each.
    fn track_buttons(&mut self, buttons: &[Button], revision: u64, warnings: &mut Vec<LayoutWarning>) -> Vec<usize> {
        let mut indexes = Vec::new();
        for (position, (button, index)) in buttons.iter().zip(self.pair_buttons(buttons)).enumerate() {
            let change = match index {
                Some(index) => (self.labels[index].last_seen + 1 < self.version).then_some(LayoutChange::Restored),
                None => {
                    self.labels.iter().rfind(|known| known.has_button_id(button)).map(|known| LayoutChange::ReusedId(known.name.clone()))
                }
            };
            warnings.extend(change.zip(button.id.clone()).map(|(change, id)| LayoutWarning {
                field: format!("buttons[{position}]"),
                id,
                change,
            }));
            let index = index.unwrap_or(self.labels.len());
            if index == self.labels.len() {
                self.labels.push(Item::new(String::new(), revision));
            }
            self.labels[index].set_button(position, button);
            self.labels[index].last_seen = self.version;
            indexes.push(index);
        }
        indexes
    }
}

/// A criterion for pairing buttons.
#[derive(Clone, Copy)]
enum Pass {
    Id,
    TextAndPosition,
    Text,
    RemovedText,
    Position,
}

impl Item {
    fn has_button_id(&self, button: &Button) -> bool {
        button.id.is_some() && self.button.as_ref().is_some_and(|(_, own)| own.id == button.id)
    }
}

/// Returns whether the answers to two questions can be counted together.
pub(crate) fn is_compatible(one: &Question, other: &Question) -> bool {
    match (&one.kind, &other.kind) {
        _ if one.is_buttons() || other.is_buttons() => one.is_buttons() == other.is_buttons(),
        (QuestionKind::Number { .. }, QuestionKind::Number { .. }) => one.labels() == other.labels(),
        (QuestionKind::One(_) | QuestionKind::Some(_), QuestionKind::One(_) | QuestionKind::Some(_)) => true,
        (one, other) => discriminant(one) == discriminant(other),
    }
}

/// Gives each item a unique key. `newest` is the `last_seen` of the items that were not removed.
fn keys<'a>(items: impl Iterator<Item = &'a Item>, newest: usize) -> Vec<Label> {
    let mut items: Vec<(usize, &Item)> = items.enumerate().collect();
    let (mut labels, mut used) = (vec![Label::default(); items.len()], BTreeSet::<String>::new());
    items.sort_by_key(|(_, item)| (std::cmp::Reverse(item.last_seen), item.is_variant_only));
    for (index, item) in items {
        let is_removed = item.last_seen != newest;
        let mut key = match &item.button {
            // A button that only a variant has keeps its position if that is free.
            Some((position, _)) if !is_removed && !used.contains(&(position + 1).to_string()) => (position + 1).to_string(),
            // A number would be read as a position.
            Some(_) if item.name.parse::<u8>().is_ok() => item.qualified_name(),
            _ => item.name.clone(),
        };
        while !used.insert(key.clone()) {
            key = format!("{key}@{}", item.first_revision);
        }
        labels[index] = Label { key, is_removed };
    }
    labels
}
