//! Sorts comments into the team's topics by keyword. Only reads use topics, so no command depends on them.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use aho_corasick::{AhoCorasick, AhoCorasickKind, BuildError};
use serde::{Deserialize, Serialize};

use crate::ledger::targeting::condition::fold_case;

/// The name of a response's topics, for grouping and in filters.
pub(crate) const BY_TOPIC: &str = "$topic";

/// A comment has a topic if it contains one of the keywords, in any letter case.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Topic {
    pub name: String,
    pub keywords: Vec<String>,
}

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
            found.extend(self.keywords.find_overlapping_iter(&fold_case(comment)).map(|keyword| keyword.pattern().as_usize()));
        }
        let indexes: BTreeSet<&usize> = found.into_iter().flat_map(|keyword| &self.by_keyword[keyword]).collect();
        indexes.into_iter().map(|index| self.list[*index].name.as_str()).collect()
    }

    /// Returns the approximate memory use.
    pub(super) fn bytes(&self) -> usize {
        self.keywords.memory_usage()
    }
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
