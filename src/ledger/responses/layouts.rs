//! The questions, choices, scales and buttons that a campaign has had, which are needed to read its responses.

use std::collections::BTreeSet;
use std::sync::Arc;

use serde::{Deserialize, Serialize};
use serde_json::Value;
use xxhash_rust::xxh3::xxh3_64;

use super::questions::{Question, list};
use crate::ledger::campaign::{Campaign, CampaignSpec};
use crate::ledger::model::{LedgerTime, Payload, VariantId, impl_extensible};

/// The number of distinct layouts that a campaign can keep, whatever their size.
pub const LAYOUTS_MAX: usize = 64;
/// A campaign keeps more layouts while their encoded size is within this limit.
const LAYOUTS_MAX_BYTES: usize = 256 * 1024;
/// Maximum number of switches between layouts, which keeps all of them within one message between nodes.
const LAYOUT_CHANGES_MAX: usize = 500;

/// The parts of a payload that give its answers their meaning.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Layout {
    pub questions: Vec<Question>,
    /// The buttons of a message. An answer is only a position among them.
    pub buttons: Vec<Button>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Button {
    pub id: Option<String>,
    /// The text in each language, starting with the main one.
    pub texts: Vec<String>,
}

/// For each question, a hash of its title followed by a hash of each choice's text.
pub(super) type Wording = Vec<Vec<u32>>;

/// Consecutive revisions with the same layouts.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(super) struct Span {
    pub first_revision: u64,
    pub saved_at: LedgerTime,
    /// An index into [`Layouts::distinct`].
    pub layout: usize,
    /// The wording of the first and last revision. It distinguishes a restored question or choice from a new one
    /// that reuses an ID.
    pub first_wording: Wording,
    pub last_wording: Wording,
    /// The variants that have another layout, each with its index. `None` if the span ended under rule version 8.
    #[serde(default)]
    pub variants: Option<Vec<(VariantId, usize)>>,
}
impl_extensible!(Span, released: 5, first: u64, as_released: |span| span.variants.is_none());

impl Span {
    fn layout_indexes(&mut self) -> impl Iterator<Item = &mut usize> {
        std::iter::once(&mut self.layout).chain(self.variants.iter_mut().flatten().map(|(_, layout)| layout))
    }
}

/// The layouts of a campaign's launched revisions.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Layouts {
    pub(super) distinct: Vec<Arc<Layout>>,
    /// Oldest first.
    pub(super) spans: Vec<Span>,
}

impl Layouts {
    /// Adds the layout of a revision that was saved at `at`. Does nothing if a later revision is known. Returns whether
    /// the layout differs from the previous one. As rule version 8 requires, a checklist has no questions here.
    pub fn record(&mut self, payload: &Payload, revision: u64, at: LedgerTime) -> bool {
        self.record_layout(read_questions(payload), revision, at)
    }

    fn record_layout(&mut self, (layout, wording): (Layout, Wording), revision: u64, at: LedgerTime) -> bool {
        let (distinct, has_questions) = (&self.distinct, !layout.questions.is_empty());
        // Replace the layout of a checklist that rule version 8 stored without its items.
        let lacks_items = |last: &mut Span| has_questions && last.first_revision == revision && distinct[last.layout].questions.is_empty();
        let at = self.spans.pop_if(lacks_items).map_or(at, |last| last.saved_at);
        let known = self.distinct.iter().position(|known| **known == layout);
        match self.spans.last_mut() {
            Some(last) if last.first_revision >= revision => return false,
            Some(last) if known == Some(last.layout) => {
                last.last_wording = wording;
                return false;
            }
            _ => {}
        }
        let index = self.index_of(layout);
        self.spans.push(Span {
            first_revision: revision,
            saved_at: at,
            layout: index,
            first_wording: wording.clone(),
            last_wording: wording,
            variants: None,
        });
        true
    }

    /// Like [`Layouts::record`], and also adds the items of a checklist and the layouts of the variants. The result needs
    /// rule version 9.
    pub fn record_spec(&mut self, spec: &CampaignSpec, revision: u64, at: LedgerTime) -> bool {
        let is_new = self.record_layout(read(&spec.engagement.payload), revision, at);
        let Some(last) = self.spans.last().filter(|last| last.first_revision <= revision).cloned() else { return is_new };
        let payloads = spec.options.variants.iter().filter_map(|variant| Some((variant.id.clone(), variant.payload.as_ref()?)));
        let layouts = payloads.map(|(id, payload)| (id, self.index_of(read(payload).0)));
        let variants = Some(layouts.filter(|(_, layout)| *layout != last.layout).collect::<Vec<_>>());
        if last.variants.is_none() {
            self.spans.pop();
            self.spans.push(Span { variants, ..last });
        } else if last.variants != variants {
            self.spans.push(Span { first_revision: revision, saved_at: at, first_wording: last.last_wording.clone(), variants, ..last });
            return true;
        }
        is_new
    }

    /// Returns the index of a layout, which is added if it is new.
    fn index_of(&mut self, layout: Layout) -> usize {
        self.distinct.iter().position(|known| **known == layout).unwrap_or_else(|| {
            self.distinct.push(Arc::new(layout));
            self.distinct.len() - 1
        })
    }

    /// Leaves out the spans that ended under rule version 8, which only shard 0 has.
    pub(crate) fn shared_by_all_shards(mut self) -> Layouts {
        self.spans.retain(|span| span.variants.is_some());
        self
    }

    /// Adds a campaign's current layout, which is missing if the campaign was saved under older rules.
    pub(crate) fn record_current(&mut self, campaign: &Campaign) {
        self.record_layout(read(&campaign.spec().engagement.payload), campaign.content_revision, campaign.created_at);
    }

    /// Returns whether the layouts exceed a limit of rule version 8, which rejects the edit.
    pub(crate) fn is_over_limit(&self) -> bool {
        self.distinct.len() > LAYOUTS_MAX || self.spans.len() > LAYOUT_CHANGES_MAX + 1
    }

    /// Drops spans until the layouts are within their limits, and returns whether it dropped any. Their responses are
    /// then read against the span before. It drops from the middle, because most responses follow the launch, and
    /// recent ones matter most.
    pub(crate) fn shrink(&mut self) -> bool {
        let count_before = self.spans.len();
        while self.spans.len() > LAYOUT_CHANGES_MAX + 1 || self.distinct.len() > LAYOUTS_MAX && self.is_too_large() {
            let mut span = self.spans.remove(self.spans.len() / 2);
            let candidates: BTreeSet<usize> = span.layout_indexes().map(|index| *index).collect();
            for dropped in candidates.into_iter().rev() {
                if self.spans.iter_mut().flat_map(Span::layout_indexes).all(|index| *index != dropped) {
                    self.distinct.remove(dropped);
                    self.spans.iter_mut().flat_map(Span::layout_indexes).filter(|index| **index > dropped).for_each(|index| *index -= 1);
                }
            }
        }
        self.spans.len() < count_before
    }

    fn is_too_large(&self) -> bool {
        !postcard::to_vec(&self.distinct).is_ok_and(|encoded| encoded.len() <= LAYOUTS_MAX_BYTES)
    }
}

fn read(payload: &Payload) -> (Layout, Wording) {
    let json: Value = serde_json::from_slice(&payload.0).unwrap_or_default();
    let questions = Question::items_of(&json);
    if questions.is_empty() {
        return read_questions(payload);
    }
    let language = json["lang"].as_str().unwrap_or("en");
    let items = list(&json["items"]).filter(|item| item["id"].is_string());
    let wording = items.map(|item| vec![hash_text(&item["text"], language)]).collect();
    (Layout { questions, buttons: Vec::new() }, wording)
}

fn read_questions(payload: &Payload) -> (Layout, Wording) {
    let questions = Question::all_of(payload);
    let payload: Value = serde_json::from_slice(&payload.0).unwrap_or_default();
    let language = payload["lang"].as_str().unwrap_or("en");
    let hash = |text: &Value| hash_text(text, language);
    let wording = |question: &Question| {
        let written = list(&payload["questions"]).find(|written| written["id"] == question.id).unwrap_or(&Value::Null);
        std::iter::once(hash(&written["title"])).chain(list(&written["choices"]).map(|choice| hash(&choice["text"]))).collect()
    };
    let wording = questions.iter().map(wording).collect();
    let button = |button: &Value| Button { id: button["id"].as_str().map(str::to_owned), texts: translations(&button["text"], language) };
    let buttons = list(&payload["buttons"]).filter(|_| questions.iter().any(Question::is_buttons)).map(button).collect();
    (Layout { questions, buttons }, wording)
}

fn hash_text(text: &Value, language: &str) -> u32 {
    translations(text, language).first().map_or(0, |text| xxh3_64(text.as_bytes()) as u32)
}

/// Returns a text, or its translations with the one in `language` first.
fn translations(text: &Value, language: &str) -> Vec<String> {
    let mut by_language: Vec<(&String, &Value)> = text.as_object().into_iter().flatten().collect();
    by_language.sort_by_key(|(own, _)| (*own != language, *own));
    by_language.into_iter().map(|(_, text)| text).chain([text]).filter_map(Value::as_str).map(str::to_owned).collect()
}
