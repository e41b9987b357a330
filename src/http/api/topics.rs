//! `GET` and `PUT /v1/topics`: the keywords by which results sort comments. They are a note in shard 0.

use actix_web::http::header::{CACHE_CONTROL, ETAG};
use actix_web::{HttpRequest, HttpResponse, web};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;
use utoipa::openapi::schema::{ArrayBuilder, ObjectBuilder, Type};

use super::settings::{entity_tag, expected_revisions};
use crate::http::problem::Problem;
use crate::http::request::body;
use crate::http::state::{Api, CallError};
use crate::interfaces::ReadError;
use crate::ledger::responses::topics::Topic;
use crate::ledger::storage::notes::NoteReply;
use crate::protocol::api::topics::{self, KEYWORDS_MAX, TEXT_MAX_BYTES};
use crate::protocol::code::Code;
use crate::services::notes;

const NOTE: &str = "results/topics";
/// How often a PUT reads and writes the note while other requests change it.
const ATTEMPTS_MAX: usize = 8;
const CONFLICT: &str = "the topics were changed since you read them; hint: get them again, and repeat your change on that";
const FULL: &str = "the topics cannot be stored, because they share a limit with the webhooks; hint: delete a webhook";

/// The team's topics, which all campaigns share.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Topics)]
pub(crate) struct TopicsBody {
    #[schema(max_items = 30)]
    topics: Vec<TopicBody>,
}

/// A response has a topic if one of its text answers contains one of the keywords. Letter case is ignored, and accents
/// must match.
#[derive(Serialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Topic)]
struct TopicBody {
    /// 1 to 64 bytes, and unique in any letter case.
    #[schema(min_length = 1, max_length = 64)]
    name: String,
    #[schema(schema_with = keywords_schema, required = true)]
    keywords: Vec<String>,
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    rule: Option<KeywordRule>,
}

impl From<Topic> for TopicBody {
    fn from(topic: Topic) -> TopicBody {
        TopicBody { name: topic.name, keywords: topic.keywords, rule: topic.matches_words.then_some(KeywordRule::Words) }
    }
}

/// A topic in the note. It accepts unknown fields, so that a node can read the topics that a newer node saved.
#[derive(Serialize, Deserialize)]
struct StoredTopic {
    name: String,
    keywords: Vec<String>,
    #[serde(rename = "match", skip_serializing_if = "Option::is_none")]
    rule: Option<KeywordRule>,
}

impl From<Topic> for StoredTopic {
    fn from(topic: Topic) -> StoredTopic {
        StoredTopic { name: topic.name, keywords: topic.keywords, rule: topic.matches_words.then_some(KeywordRule::Words) }
    }
}

impl From<StoredTopic> for Topic {
    fn from(stored: StoredTopic) -> Topic {
        Topic { name: stored.name, keywords: stored.keywords, matches_words: stored.rule == Some(KeywordRule::Words) }
    }
}

/// With `words`, a Latin, Greek or Cyrillic keyword must start a word, and one of up to three letters must be the whole
/// word. The default, `anywhere`, also finds a keyword inside a word. Responses omit the default.
#[derive(PartialEq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
enum KeywordRule {
    Anywhere,
    Words,
}

/// Returns the content of the note. An empty list has none, which frees the note.
fn to_note(topics: &[Topic]) -> Option<Value> {
    let stored: Vec<StoredTopic> = topics.iter().cloned().map(StoredTopic::from).collect();
    (!stored.is_empty()).then(|| json!(stored))
}

fn keywords_schema() -> ArrayBuilder {
    let keyword = ObjectBuilder::new().schema_type(Type::String).min_length(Some(1)).max_length(Some(TEXT_MAX_BYTES));
    let description = format!("Each has 1 to {TEXT_MAX_BYTES} bytes.");
    ArrayBuilder::new().items(keyword).min_items(Some(1)).max_items(Some(KEYWORDS_MAX)).description(Some(description))
}

/// Get the team's topics
#[utoipa::path(
    get, path = "/v1/topics", tag = "campaigns", operation_id = "getTopics",
    responses((status = 200, description = "The topics.", body = TopicsBody,
        headers(("ETag" = String, description = "Identifies these topics.")))),
)]
pub(crate) async fn get(api: web::Data<Api>) -> Result<HttpResponse, Problem> {
    let (revision, topics) = load(&api).await?;
    Ok(respond(revision, topics))
}

/// Replace the team's topics
///
/// Topics are computed when results are read, so a change also applies to existing responses. Idempotent.
#[utoipa::path(
    put, path = "/v1/topics", tag = "campaigns", operation_id = "putTopics",
    params(("If-Match" = Option<String>, Header, description = "The `ETag` of the topics that this change is based on.")),
    request_body(content = TopicsBody, example = json!({"topics": [{"name": "Price", "match": "words", "keywords": ["price", "expensive"]}]})),
    responses(
        (status = 200, description = "The saved topics.", body = TopicsBody,
            headers(("ETag" = String, description = "Identifies these topics."))),
        (status = 409, description = "`too_many`: the topics count as one webhook, and the limit on webhooks is reached."),
        (status = 412, description = "`precondition_failed`: the topics have changed since `If-Match`."),
    ),
)]
pub(crate) async fn put(api: web::Data<Api>, request: HttpRequest, payload: web::Payload) -> Result<HttpResponse, Problem> {
    let expected = expected_revisions(&request)?;
    // With JSON escapes, valid topics can exceed the limit of an ordinary body.
    let limits = body::BodyLimits { max_bytes: api.limits.bounds.batch_max_bytes, timeout: api.limits.bounds.body_timeout };
    let topics = topics::read(&body::read_json(&request, payload, limits).await?)?;
    for _ in 0..ATTEMPTS_MAX {
        let (seen, stored) = load(&api).await?;
        if expected.as_ref().is_some_and(|revisions| !revisions.contains(&seen)) {
            return Err(Problem::new(Code::PreconditionFailed, CONFLICT));
        }
        if stored == topics {
            return Ok(respond(seen, topics));
        }
        match notes::write(api.users.as_ref(), NOTE, seen, to_note(&topics)).await.map_err(|error| api.unavailable(error))? {
            NoteReply::Written(revision) => return Ok(respond(if topics.is_empty() { 0 } else { revision }, topics)),
            NoteReply::Full => return Err(Problem::new(Code::TooMany, FULL)),
            NoteReply::Another(_) => {}
        }
    }
    Err(api.unavailable(CallError::Overloaded))
}

/// Returns the revision of the topics, which is 0 while there are none, and the topics.
pub(super) async fn load(api: &Api) -> Result<(u64, Vec<Topic>), ReadError> {
    let (revision, stored): (u64, Vec<StoredTopic>) = notes::read(api.read.as_ref(), NOTE).await?;
    Ok((revision, stored.into_iter().map(Topic::from).collect()))
}

fn respond(revision: u64, topics: Vec<Topic>) -> HttpResponse {
    let topics = topics.into_iter().map(TopicBody::from).collect();
    HttpResponse::Ok().insert_header((ETAG, entity_tag(revision))).insert_header((CACHE_CONTROL, "no-store")).json(TopicsBody { topics })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn topic(name: &str, matches_words: bool) -> Topic {
        Topic { name: name.to_owned(), keywords: vec!["ai".to_owned()], matches_words }
    }

    #[test]
    fn stored_topic_accepts_unknown_fields() {
        let note = json!({"name": "AI", "keywords": ["ai"], "match": "words", "colour": "blue"});
        let stored: StoredTopic = serde_json::from_value(note).unwrap();
        assert_eq!(Topic::from(stored), topic("AI", true));
    }

    #[test]
    fn note_has_only_the_fields_that_released_nodes_accept() {
        let expected = json!([{"name": "Words", "keywords": ["ai"], "match": "words"}, {"name": "Anywhere", "keywords": ["ai"]}]);
        assert_eq!(to_note(&[topic("Words", true), topic("Anywhere", false)]), Some(expected));
        assert_eq!(to_note(&[]), None);
    }
}
