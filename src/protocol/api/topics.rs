//! Parses the team's topics.

use serde_json::value::RawValue;

use super::fields::{BodyError, Fields, text_of};
use crate::ledger::responses::topics::Topic;
use crate::ledger::targeting::condition::fold_case;

const TOPICS_MAX: usize = 30;
pub(crate) const KEYWORDS_MAX: usize = 30;
/// Maximum size of a name or keyword.
pub(crate) const TEXT_MAX_BYTES: usize = 64;

/// Parses the body of a PUT.
pub(crate) fn read(body: &[u8]) -> Result<Vec<Topic>, BodyError> {
    let Ok(Some(items)) = Fields::read(body, &["topics"])?.list("topics", TOPICS_MAX) else {
        return Err(BodyError::bad("topics", format!("must be an array of at most {TOPICS_MAX} topics")));
    };
    let mut topics: Vec<Topic> = Vec::new();
    for (index, item) in items.into_iter().enumerate() {
        let topic = read_topic(item).map_err(|error| error.under(&format!("topics[{index}]")))?;
        if topics.iter().any(|earlier| fold_case(earlier.name.trim()) == fold_case(topic.name.trim())) {
            return Err(BodyError::bad(format!("topics[{index}].name"), "duplicates the name of an earlier topic"));
        }
        topics.push(topic);
    }
    Ok(topics)
}

fn read_topic(topic: &RawValue) -> Result<Topic, BodyError> {
    let fields = Fields::read(topic.get().as_bytes(), &["name", "keywords", "match"])?;
    let name = read_text("name", fields.value("name"))?;
    let keywords = match fields.list("keywords", KEYWORDS_MAX) {
        Ok(Some(keywords)) if !keywords.is_empty() => keywords,
        _ => return Err(BodyError::bad("keywords", format!("must be an array of 1 to {KEYWORDS_MAX} keywords"))),
    };
    let keywords = keywords.into_iter().enumerate().map(|(index, keyword)| read_text(&format!("keywords[{index}]"), Some(keyword)));
    let matches_words = fields.word("match", &[("anywhere", false), ("words", true)])?.unwrap_or(false);
    Ok(Topic { name, keywords: keywords.collect::<Result<_, _>>()?, matches_words })
}

fn read_text(field: &str, value: Option<&RawValue>) -> Result<String, BodyError> {
    match value.and_then(text_of).filter(|text| (1..=TEXT_MAX_BYTES).contains(&text.len())) {
        None => Err(BodyError::bad(field, format!("must be a string of 1 to {TEXT_MAX_BYTES} bytes"))),
        Some(text) if fold_case(&text).trim().is_empty() || text.contains(char::is_control) => {
            Err(BodyError::bad(field, "must not be blank or contain control characters"))
        }
        Some(text) => Ok(text.into_owned()),
    }
}
