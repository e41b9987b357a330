//! Parses and validates a condition.
//!
//! Stored conditions are parsed again when they are loaded, so these rules must never become stricter.

use std::sync::Arc;

use serde_json::{Map, Value as Json};
use xxhash_rust::xxh3::xxh3_64;

use super::{Condition, Meaning, Name, Node, Operand, Position, Relation, Root, Test, formats, spelling};
use crate::ledger::model::{EngagementId, Version, duration};
use crate::ledger::responses::filter::{ANSWER_PREFIX, STATE};
use crate::ledger::responses::summary::BY_VARIANT;
use crate::ledger::responses::topics::BY_TOPIC;
use crate::ledger::targeting::attributes::{NAME_MAX_BYTES, Scalar, Value, is_name};
use crate::ledger::targeting::recorded::EVENT_PREFIX;

/// Maximum size of a condition's JSON text.
pub(crate) const CONDITION_MAX_BYTES: usize = 16 * 1024;
/// A bare value counts as one operator.
const OPERATORS_MAX: usize = 100;
/// The outer object is the first level. Each `$and`, `$or` and `$not` adds one.
const LEVELS_MAX: usize = 8;
const OPERATORS: &str = "$eq $ne $in $nin $gt $gte $lt $lte $exists $not $contains $startsWith $endsWith \
                         $veq $vne $vgt $vgte $vlt $vlte $olderThan $newerThan";

/// Why a condition is invalid, or probably a mistake.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("condition{path} {must}")]
pub struct ConditionError {
    /// The location within the condition, such as `.$or[1].seats.$gt`. Empty for the whole condition.
    pub path: String,
    /// The broken rule, worded to follow the location.
    pub must: String,
}

/// The use of a condition, which decides the names that it may have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Purpose {
    Plain,
    Audience,
    Filter,
    /// The `match` of a `$campaign`.
    History,
    /// A condition that was validated before it was stored.
    Stored,
}

type Parsed<T> = Result<T, ConditionError>;

fn invalid(must: impl Into<String>) -> ConditionError {
    ConditionError { path: String::new(), must: must.into() }
}

/// Prefixes the path of an error with an object key.
fn under<T>(key: &str, parsed: Parsed<T>) -> Parsed<T> {
    let shown = key.chars().take(NAME_MAX_BYTES);
    parsed.map_err(|error| ConditionError { path: format!(".{}{}", shown.collect::<String>(), error.path), ..error })
}

impl Condition {
    /// Parses JSON text.
    ///
    /// # Errors
    /// [`ConditionError`] for an unknown operator, an operand of the wrong type, or too many operators or levels.
    pub fn parse(text: &str) -> Result<Condition, ConditionError> {
        Condition::parse_for(text, Purpose::Plain)
    }

    /// Parses an audience, which may also test `$campaign`.
    ///
    /// # Errors
    /// See [`Condition::parse`].
    pub fn parse_audience(text: &str) -> Result<Condition, ConditionError> {
        Condition::parse_for(text, Purpose::Audience)
    }

    /// Parses a filter of responses, which may also test `$variant`, `$topic`, `$state` and `$event.<name>`.
    ///
    /// # Errors
    /// See [`Condition::parse`].
    pub fn parse_filter(text: &str) -> Result<Condition, ConditionError> {
        Condition::parse_for(text, Purpose::Filter)
    }

    pub(super) fn parse_for(text: &str, purpose: Purpose) -> Parsed<Condition> {
        let json: Json =
            serde_json::from_str(text).map_err(|error| invalid(format!("must be JSON with at most {LEVELS_MAX} levels: {error}")))?;
        let mut parser = Parser { purpose, operator_count: 0, version: Version::TARGETING, depends_on_time: false };
        let node = parser.condition(&json, 1)?;
        if parser.operator_count > OPERATORS_MAX {
            return Err(invalid(format!(
                "has {} operators, but the limit is {OPERATORS_MAX}; hint: use `$in` for lists",
                parser.operator_count
            )));
        }
        let (fingerprint, Parser { version, depends_on_time, .. }) = (xxh3_64(json.to_string().as_bytes()), parser);
        let root = Root { followed: node.followed().into_iter().map(|(id, _)| id.clone()).collect(), node };
        Ok(Condition { text: text.into(), root: Arc::new(root), fingerprint, version, depends_on_time })
    }
}

struct Parser {
    purpose: Purpose,
    operator_count: usize,
    version: Version,
    depends_on_time: bool,
}

impl Parser {
    fn condition(&mut self, json: &Json, level: usize) -> Parsed<Node> {
        check_level(level)?;
        let object = json.as_object().ok_or_else(|| invalid(r#"must be an object, such as {"plan":"pro"}"#))?;
        object.iter().map(|(key, json)| under(key, self.entry(key, json, level))).collect::<Parsed<_>>().map(all)
    }

    fn entry(&mut self, key: &str, json: &Json, level: usize) -> Parsed<Node> {
        self.operator_count += usize::from(key.starts_with('$'));
        match key {
            "$and" => self.list(json, level).map(all),
            // As in GrowthBook, an empty `$or` matches everything.
            "$or" => self.list(json, level).map(|nodes| if nodes.is_empty() { Node::All(nodes) } else { Node::Any(nodes) }),
            "$not" => self.condition(json, level + 1).map(not),
            _ if self.purpose == Purpose::History && !is_history_field(key) => {
                Err(invalid("is not a field of a campaign's history; hint: use state, at, variant or answer.<question>"))
            }
            "$campaign" if matches!(self.purpose, Purpose::Audience | Purpose::Stored) => self.campaign(json, level),
            "$campaign" => Err(invalid("is allowed only in a campaign's audience")),
            BY_VARIANT if matches!(self.purpose, Purpose::Filter | Purpose::Stored) => {
                self.version = self.version.max(Version::EXPERIMENTS);
                self.attribute(key, json, level)
            }
            BY_TOPIC if matches!(self.purpose, Purpose::Filter | Purpose::Stored) => self.attribute(key, json, level),
            _ if (key == STATE || key.starts_with(EVENT_PREFIX)) && matches!(self.purpose, Purpose::Filter | Purpose::Stored) => {
                self.version = self.version.max(Version::RESULT_QUERIES);
                self.attribute(key, json, level)
            }
            _ if matches!(key, BY_TOPIC | STATE) || key.starts_with(EVENT_PREFIX) => {
                Err(invalid("is allowed only in a filter of a campaign's responses"))
            }
            _ if key.starts_with('$') => Err(invalid("is not an operator that combines conditions; hint: use $and, $or or $not")),
            _ if !is_name(key) => Err(invalid(format!("must be a name of 1 to {NAME_MAX_BYTES} bytes without control characters"))),
            name => self.attribute(name, json, level),
        }
    }

    fn campaign(&mut self, json: &Json, level: usize) -> Parsed<Node> {
        let is_known = |key: &String| key == "id" || key == "match";
        if !json.as_object().is_some_and(|object| object.keys().all(is_known)) {
            return Err(invalid(r#"must have only `id` and `match`, as in {"id":"nps","match":{"state":"completed"}}"#));
        }
        let id = json["id"].as_str().and_then(|id| EngagementId::parse(id).ok());
        let id = under("id", id.ok_or_else(|| invalid("must be the ID of a campaign")))?;
        if json["match"].as_object().is_none_or(Map::is_empty) {
            return under("match", Err(invalid(r#"must test a field, as in {"state":"completed"}"#)));
        }
        let outer = std::mem::replace(&mut self.purpose, Purpose::History);
        let node = under("match", self.condition(&json["match"], level + 1))?;
        self.purpose = outer;
        self.version = self.version.max(Version::EXPERIMENTS);
        Ok(Node::Campaign(id, Box::new(node)))
    }

    fn list(&mut self, json: &Json, level: usize) -> Parsed<Vec<Node>> {
        let items = json.as_array().ok_or_else(|| invalid("must be a list of conditions"))?;
        let item = |(index, json)| {
            self.condition(json, level + 1).map_err(|error| ConditionError { path: format!("[{index}]{}", error.path), ..error })
        };
        items.iter().enumerate().map(item).collect()
    }

    fn attribute(&mut self, name: &str, json: &Json, level: usize) -> Parsed<Node> {
        check_level(level)?;
        if let Json::Object(operators) = json {
            return self.operators(name, operators, level);
        }
        self.operator_count += 1;
        match Value::from_json(json) {
            Some(Value::One(scalar)) => Ok(Node::Attribute(Name::new(name), Test::Resembles(Operand::new(scalar)))),
            Some(Value::List(items)) => {
                Ok(Node::Attribute(Name::new(name), Test::ResemblesList(items.into_iter().map(Operand::new).collect())))
            }
            None if json.is_null() => Ok(not(Node::Attribute(Name::new(name), Test::Exists))),
            None => Err(invalid("must be a list of strings, numbers or booleans")),
        }
    }

    fn operators(&mut self, name: &str, operators: &Map<String, Json>, level: usize) -> Parsed<Node> {
        if operators.is_empty() {
            return Err(invalid(r#"must be a value or have an operator, such as {"$gt":5}"#));
        }
        self.operator_count += operators.len();
        for key in operators.keys() {
            match key.as_str() {
                "$contains" | "$startsWith" | "$endsWith" => self.version = self.version.max(Version::TEXT_OPERATORS),
                "$olderThan" | "$newerThan" => self.depends_on_time = true,
                _ => {}
            }
        }
        let node = |(key, operand): (&String, &Json)| match key.as_str() {
            "$not" => under(key, self.attribute(name, operand, level + 1).map(not)),
            // The state of a delivery that was seen and has ended is a list, which `$eq` would never match.
            "$eq" | "$ne" if self.purpose == Purpose::History && name == "state" && operand.is_string() => {
                let is_in = operator(name, "$in", &Json::from([operand.clone()]));
                under(key, if key == "$eq" { is_in } else { is_in.map(not) })
            }
            _ => under(key, operator(name, key, operand)),
        };
        operators.iter().map(node).collect::<Parsed<_>>().map(all)
    }
}

fn is_history_field(name: &str) -> bool {
    matches!(name, "state" | "at" | "variant") || name.strip_prefix(ANSWER_PREFIX).is_some_and(|question| !question.is_empty())
}

fn check_level(level: usize) -> Parsed<()> {
    if level > LEVELS_MAX { Err(invalid(format!("is nested too deeply; a condition has at most {LEVELS_MAX} levels"))) } else { Ok(()) }
}

fn operator(name: &str, key: &str, operand: &Json) -> Parsed<Node> {
    let node = |test| Node::Attribute(Name::new(name), test);
    let scalar = |must: &str| Scalar::from_json(operand).ok_or_else(|| invalid(must));
    let compare = |relation| match Scalar::from_json(operand) {
        Some(Scalar::Text(text)) if formats::is_impossible_date(&text) => Err(invalid(r#"must be a valid date, such as "2027-01-31""#)),
        Some(operand @ (Scalar::Number(_) | Scalar::Text(_))) => Ok(node(Test::Compare(relation, Operand::new(operand)))),
        _ => Err(invalid("must be a number or a string")),
    };
    let version = |relation| match operand.as_str().filter(|text| text.contains(|c: char| c.is_ascii_digit())) {
        Some(text) => {
            let (key, spelling_key) = (formats::version_key(text).into(), spelling::version_key(text).into());
            Ok(node(Test::Version { relation, operand: text.into(), key, spelling_key }))
        }
        None => Err(invalid(r#"must be a version string, such as "2.10.0""#)),
    };
    let has_text = |position| match operand.as_str() {
        Some(text) => Ok(node(Test::HasText(position, text.to_ascii_lowercase().into(), formats::fold_case(text).into()))),
        None => Err(invalid("must be a string")),
    };
    let span = || {
        let span = operand.as_str().and_then(|text| duration::parse(text).ok());
        span.ok_or_else(|| invalid(r#"must be a duration, such as "30d" or "12h"; hint: compare with a fixed date using $lt or $gt"#))
    };
    match key {
        "$eq" if operand.is_null() => Ok(not(node(Test::Exists))),
        // Topics are a list, which `$eq` would never match.
        "$eq" if name == BY_TOPIC => scalar("must be the name of a topic").map(Operand::new).map(Test::Resembles).map(node),
        "$eq" => scalar("must be a string, a number, a boolean or null; hint: use `$in` for a list").map(Test::Equals).map(node),
        "$in" => match Value::from_json(operand) {
            Some(Value::List(items)) => Ok(node(one_of(items))),
            _ => Err(invalid("must be a list of strings, numbers or booleans")),
        },
        "$ne" => operator(name, "$eq", operand).map(not),
        "$nin" => operator(name, "$in", operand).map(not),
        "$vne" => operator(name, "$veq", operand).map(not),
        "$exists" => match operand {
            Json::Bool(true) => Ok(node(Test::Exists)),
            Json::Bool(false) => Ok(not(node(Test::Exists))),
            _ => Err(invalid("must be true or false")),
        },
        "$lt" => compare(Relation::Less),
        "$lte" => compare(Relation::AtMost),
        "$gte" => compare(Relation::AtLeast),
        "$gt" => compare(Relation::Greater),
        "$vlt" => version(Relation::Less),
        "$vlte" => version(Relation::AtMost),
        "$veq" => version(Relation::Equal),
        "$vgte" => version(Relation::AtLeast),
        "$vgt" => version(Relation::Greater),
        "$contains" => has_text(Position::Anywhere),
        "$startsWith" => has_text(Position::Start),
        "$endsWith" => has_text(Position::End),
        "$olderThan" => span().map(Test::OlderThan).map(node),
        "$newerThan" => span().map(Test::NewerThan).map(node),
        _ if key.starts_with('$') => Err(invalid(format!("is an unknown operator; hint: use one of {OPERATORS}"))),
        _ => {
            Err(invalid(r#"is not an operator; hint: operators start with $, and nested values have dotted names such as "address.city""#))
        }
    }
}

fn one_of(mut listed: Box<[Scalar]>) -> Test {
    let mut meanings: Box<[Meaning]> = listed.iter().map(Meaning::of).filter(|meaning| *meaning != Meaning::Text).collect();
    meanings.sort_unstable();
    listed.sort();
    Test::OneOf { listed, meanings }
}

fn not(node: Node) -> Node {
    Node::Not(Box::new(node))
}

fn all(mut nodes: Vec<Node>) -> Node {
    nodes.sort_by_key(Node::is_indirect);
    if nodes.len() == 1 { nodes.remove(0) } else { Node::All(nodes) }
}
