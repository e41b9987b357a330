//! Sorts comments into the team's topics by keyword. Only reads use topics, so no command depends on them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

use aho_corasick::{AhoCorasick, AhoCorasickKind, BuildError};
use serde::{Deserialize, Serialize};

use crate::ledger::model::impl_extensible;
use crate::ledger::targeting::condition::fold_case;

/// The name of a response's topics, for grouping and in filters.
pub(crate) const BY_TOPIC: &str = "$topic";
/// A keyword of up to this many letters matches only a whole word.
const SHORT_LETTERS_MAX: usize = 3;

/// A comment has a topic if it contains one of the keywords, in any letter case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(remote = "Self")]
pub(crate) struct Topic {
    pub name: String,
    pub keywords: Vec<String>,
    /// Whether a keyword counts only where it [`is_word`].
    #[serde(default)]
    pub matches_words: bool,
}
impl_extensible!(Topic, released: 2, first: &'de str, as_released: |topic| !topic.matches_words);

/// Topics, prepared so that one pass over a comment finds all of their keywords.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(try_from = "Vec<Topic>", into = "Vec<Topic>")]
pub struct Topics {
    list: Arc<[Topic]>,
    keywords: AhoCorasick,
    /// For each of `keywords`, the indexes of its topics in `list`.
    by_keyword: Arc<[BTreeSet<usize>]>,
}

impl Topics {
    /// Returns the name of each topic that one of the comments has.
    pub(super) fn find_in(&self, comments: &[String]) -> Vec<&str> {
        let mut found = BTreeSet::new();
        for comment in comments.iter().filter(|comment| !is_address(comment.trim())) {
            let comment = fold_case(comment);
            let keywords = self.keywords.find_overlapping_iter(&comment);
            found.extend(keywords.map(|keyword| (keyword.pattern().as_usize(), is_word(&comment, keyword.range()))));
        }
        let topics_of = |(keyword, is_word): (usize, bool)| {
            self.by_keyword[keyword].iter().filter(move |index| is_word || !self.list[**index].matches_words)
        };
        let indexes: BTreeSet<&usize> = found.into_iter().flat_map(topics_of).collect();
        indexes.into_iter().map(|index| self.list[*index].name.as_str()).collect()
    }

    /// Returns the approximate memory use.
    pub(super) fn bytes(&self) -> usize {
        self.keywords.memory_usage()
    }
}

/// The scripts in which keywords respect word boundaries.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Script {
    Latin,
    Greek,
    Cyrillic,
}

fn script_of(letter: char) -> Option<Script> {
    match u32::from(letter) {
        _ if !letter.is_alphabetic() => None,
        0..=0x2af | 0x1e00..=0x1eff | 0x2c60..=0x2c7f | 0xa720..=0xa7ff | 0xff21..=0xff5a => Some(Script::Latin),
        0x370..=0x3ff | 0x1f00..=0x1fff => Some(Script::Greek),
        0x400..=0x52f => Some(Script::Cyrillic),
        _ => None,
    }
}

fn is_combining_mark(character: char) -> bool {
    ('\u{300}'..='\u{36f}').contains(&character)
}

/// Returns whether the keyword at `range` starts a word, or is the whole word if it is short. A word is a run of letters
/// of one script. A keyword that starts with any other character counts anywhere.
fn is_word(text: &str, range: Range<usize>) -> bool {
    let letters = text[range.clone()].chars().filter(|letter| !is_combining_mark(*letter));
    let Some(script) = letters.clone().next().and_then(script_of) else { return true };
    let is_of_script = |letter: char| script_of(letter) == Some(script);
    let is_short = letters.clone().nth(SHORT_LETTERS_MAX).is_none() && letters.clone().all(is_of_script);
    let follows_letter = text[..range.start].trim_end_matches(is_combining_mark).ends_with(is_of_script);
    let precedes_letter = text[range.end..].starts_with(|next| is_of_script(next) || is_combining_mark(next));
    !(follows_letter || is_short && precedes_letter)
}

/// Returns whether an answer is only an email address or a URL. `support@example.com` is not about support.
fn is_address(answer: &str) -> bool {
    let is_email = answer.split_once('@').is_some_and(|(_, domain)| domain.contains('.'));
    answer.bytes().all(|byte| byte.is_ascii_graphic()) && (is_email || answer.contains("://"))
}

impl TryFrom<Vec<Topic>> for Topics {
    type Error = BuildError;

    fn try_from(list: Vec<Topic>) -> Result<Topics, BuildError> {
        let mut by_keyword: BTreeMap<String, BTreeSet<usize>> = BTreeMap::new();
        for (index, topic) in list.iter().enumerate() {
            for keyword in &topic.keywords {
                by_keyword.entry(fold_case(keyword)).or_default().insert(index);
            }
        }
        // The default can be ten times larger, and the summary cache keeps the topics.
        let keywords = AhoCorasick::builder().kind(Some(AhoCorasickKind::ContiguousNFA)).build(by_keyword.keys())?;
        Ok(Topics { list: list.into(), keywords, by_keyword: by_keyword.into_values().collect() })
    }
}

impl From<Topics> for Vec<Topic> {
    fn from(topics: Topics) -> Vec<Topic> {
        topics.list.to_vec()
    }
}

impl PartialEq for Topics {
    fn eq(&self, other: &Topics) -> bool {
        self.list == other.list
    }
}

impl Eq for Topics {}

#[test]
fn keywords_match_words() {
    for (keyword, hits, misses) in [
        ("ai", &["AI!", "email the AI-bot", "このAIは", "новыйAI", "ai2"][..], &["email", "air", "Thai", "aié", "ai\u{35c}"][..]),
        ("pric", &["Pricing", "(price)"], &["capricious", "épric", "q\u{301}pric"]),
        ("цен", &["нет ЦЕН"], &["цена", "сцен"]),
        ("τιμή", &["ΤΙΜΗΣ"], &["εκτίμηση"]),
        ("価格", &["とても価格が"], &[]),
        ("c++", &["C++x"], &["abc++"]),
    ] {
        let topic = |name: &str, matches_words| Topic { name: name.to_owned(), keywords: vec![keyword.to_owned()], matches_words };
        let topics = Topics::try_from(vec![topic("anywhere", false), topic("words", true)]).expect("valid topics");
        let topics: Topics = postcard::from_bytes(&postcard::to_vec(&topics).expect("encodes")).expect("decodes");
        hits.iter().for_each(|text| assert_eq!(topics.find_in(&[(*text).to_owned()]), ["anywhere", "words"], "{text}"));
        misses.iter().for_each(|text| assert_eq!(topics.find_in(&[(*text).to_owned()]), ["anywhere"], "{text}"));
    }
}
