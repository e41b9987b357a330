//! Parses the batches and single messages that the server SDKs of Segment and RudderStack send.
//!
//! Unlike the other request bodies, a batch is parsed leniently: unknown fields and message types are ignored, and an
//! invalid message does not affect the others. Most events in an analytics stream trigger nothing, so fields are
//! borrowed as raw JSON and parsed only when needed.
//!
//! Flattened properties and traits can take 25 times the size of their JSON. A [`Batch`] therefore keeps the JSON, and
//! only the message that is being processed is flattened.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;

use data_encoding::HEXLOWER;
use serde::de::{SeqAccess, Visitor};
use serde::{Deserialize, Deserializer as _};
use serde_json::value::RawValue;
use serde_json::{Map, Value};
use sha2::{Digest as _, Sha256};

use super::fields::new_id;
use super::message_time::SenderClock;
use super::targeting::PROPERTIES_MAX_BYTES;
use crate::ledger::model::ids::{EventId, EventName, UserId};
use crate::ledger::model::time::{LedgerTime, Millis};
use crate::ledger::targeting::attributes::{AttributePatch, Attributes};
use crate::ledger::targeting::trigger::Event;
use crate::protocol::{integers, json};

/// Limit on the errors that are reported individually.
const ERRORS_MAX: usize = 100;
/// Limit on the memory of one message's flattened traits, which is enough for about 3,000 of them.
const PATCH_MAX_BYTES: usize = 256 * 1024;
/// Limit on the batch's own traits, counted once per `identify`, so that a small body cannot cause gigabytes of work.
const INHERITED_MAX_BYTES: usize = 4 * 1024 * 1024;
/// Limit on a `groupId`.
const GROUP_ID_MAX_BYTES: usize = 128;

/// An error that affects the whole batch.
#[derive(Debug, thiserror::Error)]
pub enum BatchError {
    #[error("the body is not valid JSON: {0}")]
    Syntax(serde_json::Error),
    #[error("the body must be a JSON object with a `batch` array")]
    Shape,
}

/// A parsed batch.
#[derive(Default)]
pub struct Batch {
    /// Number of messages.
    pub total: u64,
    /// Number of messages of an unsupported type.
    pub ignored: u64,
    /// Number of events that no campaign names.
    pub unnamed: u64,
    pub rejections: Rejections,
    /// The items to commit. Each sequence must run in order, and is independent of the others.
    pub sequences: Vec<Vec<Item>>,
}

/// A message that needs a commit.
pub struct Item {
    /// The message's position in the batch.
    pub index: u64,
    pub user: UserId,
    /// Whether the user is the message's `anonymousId`.
    pub is_anonymous: bool,
    /// The message's time by the cluster's clock, if it has one.
    pub occurred_at: Option<LedgerTime>,
    /// The same time by the sender's clock.
    pub timestamp: Option<LedgerTime>,
    pub operation: Operation,
}

/// The inputs of parsing, other than the body.
pub struct BatchContext<'a> {
    pub filter: EventFilter<'a>,
    pub received_at: LedgerTime,
    /// `analytics.merge_anonymous`.
    pub merges_anonymous: bool,
}

/// The campaigns' triggers, as far as parsing needs them.
pub struct EventFilter<'a> {
    /// Returns whether any campaign has a trigger for an event name.
    pub is_named: &'a dyn Fn(&str) -> bool,
    /// Returns whether an event matches, for each trigger that names it. Empty if none of them matches.
    pub matches: &'a dyn Fn(&Event) -> Box<[bool]>,
}

/// An event that was tested against the triggers.
pub struct BatchEvent {
    /// The event without its properties.
    pub header: Event,
    /// The result of [`EventFilter::matches`].
    pub matches: Box<[bool]>,
    /// Kept only for a matching event, which is tested again if a trigger changes before the commit.
    properties: Option<Box<RawValue>>,
}

impl BatchEvent {
    /// Returns a matching event with its properties.
    #[must_use]
    pub fn parse(&self) -> Event {
        let properties = read_map("properties", self.properties.as_deref()).expect("the properties were validated with the batch");
        Event { properties: Attributes::from_properties(&properties), ..self.header.clone() }
    }
}

/// The fields that have traits, by rising precedence: the batch's context, the message's context, and the message.
const TRAIT_SOURCES: [&str; 3] = ["context.traits", "context.traits", "traits"];

/// The valid traits of an `identify` message.
pub struct Traits {
    /// The JSON of each of the [`TRAIT_SOURCES`].
    sources: [Option<Box<RawValue>>; 3],
    /// The approximate memory use of the result of [`Traits::parse`].
    pub patch_bytes: usize,
    /// The `anonymousId` to merge into the user first.
    pub merges: Option<UserId>,
}

impl Traits {
    /// Returns the changes to the user's attributes.
    #[must_use]
    pub fn parse(&self) -> AttributePatch {
        read_patch(self.sources.each_ref().map(|source| source.as_deref())).expect("the traits were validated with the batch")
    }
}

/// The valid ID and traits of a `group` message.
pub struct Account {
    id: String,
    traits: Option<Box<RawValue>>,
    /// The approximate memory use of the result of [`Account::parse`].
    pub patch_bytes: usize,
}

impl Account {
    /// Returns the changes to the user's `account.*` attributes.
    #[must_use]
    pub fn parse(&self) -> AttributePatch {
        read_account(&self.id, self.traits.as_deref()).expect("the traits were validated with the batch")
    }
}

/// The effect of a message.
pub enum Operation {
    Track(Box<BatchEvent>),
    Identify(Box<Traits>),
    Group(Box<Account>),
    /// Merges this ID into the item's user.
    Alias(UserId),
}

impl Operation {
    /// Returns the message field that the operation was read from.
    #[must_use]
    pub fn field(&self) -> &'static str {
        match self {
            Operation::Track(_) => "event",
            Operation::Identify(_) => "traits",
            Operation::Group(_) => "groupId",
            Operation::Alias(_) => "previousId",
        }
    }

    /// Returns the ID that the operation merges into the item's user.
    fn merged_id(&self) -> Option<&UserId> {
        match self {
            Operation::Track(_) | Operation::Group(_) => None,
            Operation::Identify(traits) => traits.merges.as_ref(),
            Operation::Alias(previous) => Some(previous),
        }
    }
}

/// A rejected message.
#[derive(Clone, Debug)]
pub struct ItemError {
    pub index: u64,
    /// The offending field. Unlike `detail`, it never contains user data.
    pub field: &'static str,
    pub detail: String,
}

/// Counts rejected messages, and keeps the errors with the lowest indexes.
#[derive(Debug, Default)]
pub struct Rejections {
    count: u64,
    first: Vec<ItemError>,
}

impl Rejections {
    /// Records an error. Errors can be added in any order.
    pub fn add(&mut self, error: ItemError) {
        self.count += 1;
        let position = self.first.partition_point(|earlier| earlier.index < error.index);
        self.first.insert(position, error);
        self.first.truncate(ERRORS_MAX);
    }

    /// Returns the number of rejected messages.
    #[must_use]
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the first errors, ordered by index.
    #[must_use]
    pub fn first(&self) -> &[ItemError] {
        &self.first
    }
}

impl Batch {
    /// Parses a request body.
    ///
    /// # Errors
    /// [`BatchError`] if the body is not a JSON object with a `batch` array.
    pub fn parse(body: &[u8], context: &BatchContext<'_>) -> Result<Batch, BatchError> {
        match Batch::parse_json(body, context) {
            Err(BatchError::Syntax(_)) => Batch::parse_json(&replace_non_finite(body), context),
            result => result,
        }
    }

    /// Parses a body that is one message of the type `kind`. Returns `None` if it is not a JSON object.
    pub(crate) fn parse_single(body: &[u8], kind: &str, context: &BatchContext<'_>) -> Option<Batch> {
        let body = replace_non_finite(body);
        let message = serde_json::from_slice::<&RawValue>(&body).ok().filter(|raw| is_object(raw))?;
        let mut reader = MessageReader::new(context, None, None);
        reader.read(message, Some(kind));
        Some(reader.finish())
    }

    fn parse_json(body: &[u8], context: &BatchContext<'_>) -> Result<Batch, BatchError> {
        #[derive(Deserialize)]
        struct Envelope<'a> {
            #[serde(borrow)]
            batch: &'a RawValue,
            #[serde(borrow, rename = "sentAt")]
            sent_at: Option<&'a RawValue>,
            #[serde(borrow)]
            context: Option<&'a RawValue>,
        }
        // Data errors quote the offending value, so they are replaced with a fixed message.
        let classify = |error: serde_json::Error| if error.is_data() { BatchError::Shape } else { BatchError::Syntax(error) };
        // Serde would also read the struct from an array.
        if body.trim_ascii_start().starts_with(b"[") {
            return Err(BatchError::Shape);
        }
        let envelope: Envelope<'_> = serde_json::from_slice(body).map_err(classify)?;
        let mut messages = serde_json::Deserializer::from_str(envelope.batch.get());
        // PHP writes an empty object as `[]`, which must not fail the messages.
        let traits = context_traits(envelope.context).unwrap_or(None).filter(|raw| is_object(raw));
        (&mut messages).deserialize_seq(MessageReader::new(context, envelope.sent_at, traits)).map_err(classify)
    }
}

/// Returns the `writeKey` of a request body, if it has one.
#[must_use]
pub(crate) fn write_key(body: &[u8]) -> Option<String> {
    #[derive(Deserialize)]
    struct Envelope {
        #[serde(rename = "writeKey")]
        write_key: String,
    }
    let envelope: serde_json::Result<Envelope> = match serde_json::from_slice(body) {
        Err(error) if error.is_syntax() => serde_json::from_slice(&replace_non_finite(body)),
        result => result,
    };
    envelope.ok().map(|envelope| envelope.write_key)
}

/// Replaces `NaN`, `Infinity` and `-Infinity` outside strings with `null`. Python writes these tokens although they are
/// not JSON, and one such property must not fail the whole batch.
fn replace_non_finite(body: &[u8]) -> Vec<u8> {
    const TOKENS: [&[u8]; 3] = [b"NaN", b"Infinity", b"-Infinity"];
    let mut replaced = Vec::with_capacity(body.len());
    let (mut rest, mut in_string) = (body, false);
    while let Some(&byte) = rest.first() {
        if !in_string && let Some(after) = TOKENS.iter().find_map(|token| rest.strip_prefix(*token)) {
            replaced.extend_from_slice(b"null");
            rest = after;
            continue;
        }
        in_string ^= byte == b'"';
        let length = if in_string && byte == b'\\' { rest.len().min(2) } else { 1 };
        replaced.extend_from_slice(&rest[..length]);
        rest = &rest[length..];
    }
    replaced
}

/// Reads the messages one at a time, so that those without an effect use no memory.
struct MessageReader<'a> {
    context: &'a BatchContext<'a>,
    clock: SenderClock,
    /// The batch's `context.traits`, which each `identify` inherits.
    traits: Option<&'a RawValue>,
    inherited_bytes: usize,
    batch: Batch,
    items: Vec<Item>,
}

impl<'a> MessageReader<'a> {
    fn new(context: &'a BatchContext<'a>, sent_at: Option<&RawValue>, traits: Option<&'a RawValue>) -> MessageReader<'a> {
        let clock = SenderClock::new(sent_at, context.received_at);
        MessageReader { context, clock, traits, inherited_bytes: 0, batch: Batch::default(), items: Vec::new() }
    }

    /// Adds a message. `kind` replaces its `type`.
    fn read(&mut self, raw: &RawValue, kind: Option<&str>) {
        let index = self.batch.total;
        self.batch.total += 1;
        match read_object::<Message<'_>>("batch", raw).and_then(|message| Ok((self.effect(&message, kind)?, message))) {
            Ok((Effect::Commit { user, is_anonymous, operation }, message)) => {
                let time = self.clock.time_of(message.timestamp.or(message.original_timestamp), message.sent_at);
                let occurred_at = time.map(|time| time.corrected);
                self.items.push(Item { index, user, is_anonymous, occurred_at, timestamp: time.map(|time| time.written), operation });
            }
            Ok((Effect::Unnamed, _)) => self.batch.unnamed += 1,
            Ok((Effect::Ignored, _)) => self.batch.ignored += 1,
            Ok((Effect::NoChange, _)) => {}
            Err(Invalid { field, detail }) => self.batch.rejections.add(ItemError { index, field, detail }),
        }
    }

    fn effect(&mut self, message: &Message<'_>, kind: Option<&str>) -> Result<Effect, Invalid> {
        let kind = kind.map_or_else(|| required_text("type", message.kind), |kind| Ok(kind.to_owned()))?;
        match kind.as_str() {
            "track" => message.track(&self.context.filter),
            "identify" => message.identify(self.context, self.inherit_traits()?),
            "group" => message.group(),
            "alias" => message.alias(),
            _ => Ok(Effect::Ignored),
        }
    }

    fn inherit_traits(&mut self) -> Result<Option<&'a RawValue>, Invalid> {
        self.inherited_bytes = self.inherited_bytes.saturating_add(self.traits.map_or(0, |traits| traits.get().len()));
        if self.inherited_bytes > INHERITED_MAX_BYTES {
            let problem = format!("of the batch adds more than {INHERITED_MAX_BYTES} bytes to its messages; hint: send smaller batches");
            return Err(Invalid::new("context.traits", problem));
        }
        Ok(self.traits)
    }

    fn finish(self) -> Batch {
        Batch { sequences: group_by_user(self.items), ..self.batch }
    }
}

impl<'de> Visitor<'de> for MessageReader<'_> {
    type Value = Batch;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array of messages")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut messages: A) -> Result<Batch, A::Error> {
        while let Some(raw) = messages.next_element::<&'de RawValue>()? {
            self.read(raw, None);
        }
        Ok(self.finish())
    }
}

/// The fields of a message that have a meaning here. `null` is the same as a missing field.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Message<'a> {
    #[serde(borrow, rename = "type")]
    kind: Option<&'a RawValue>,
    #[serde(borrow)]
    user_id: Option<&'a RawValue>,
    #[serde(borrow)]
    anonymous_id: Option<&'a RawValue>,
    #[serde(borrow)]
    previous_id: Option<&'a RawValue>,
    #[serde(borrow)]
    group_id: Option<&'a RawValue>,
    #[serde(borrow)]
    message_id: Option<&'a RawValue>,
    #[serde(borrow)]
    event: Option<&'a RawValue>,
    #[serde(borrow)]
    properties: Option<&'a RawValue>,
    #[serde(borrow)]
    traits: Option<&'a RawValue>,
    #[serde(borrow)]
    context: Option<&'a RawValue>,
    #[serde(borrow)]
    timestamp: Option<&'a RawValue>,
    /// RudderStack's Node SDK sends only this time.
    #[serde(borrow)]
    original_timestamp: Option<&'a RawValue>,
    #[serde(borrow)]
    sent_at: Option<&'a RawValue>,
}

#[derive(Deserialize)]
struct Context<'a> {
    #[serde(borrow)]
    traits: Option<&'a RawValue>,
}

enum Effect {
    Commit {
        user: UserId,
        is_anonymous: bool,
        operation: Operation,
    },
    /// An event that no campaign names.
    Unnamed,
    /// An unsupported message type.
    Ignored,
    /// An `identify` without traits or a merge, or an `alias` of an ID to itself.
    NoChange,
}

/// The reason why a message is rejected.
#[derive(Debug)]
struct Invalid {
    field: &'static str,
    detail: String,
}

impl Invalid {
    fn new(field: &'static str, problem: impl fmt::Display) -> Invalid {
        Invalid { field, detail: format!("`{field}` {problem}") }
    }
}

impl Message<'_> {
    fn track(&self, filter: &EventFilter<'_>) -> Result<Effect, Invalid> {
        let (user, is_anonymous) = self.user()?;
        let name = required_text("event", self.event)?;
        let name = EventName::parse(&name).map_err(|error| Invalid::new("event", format_args!("is not a valid name: {error}")))?;
        if !(filter.is_named)(name.as_str()) {
            return Ok(Effect::Unnamed);
        }
        let id = id_text("messageId", self.message_id)?.map(|text| event_id(&text));
        let properties = Attributes::from_properties(&read_map("properties", self.properties)?);
        let event = Event { name, id, properties, age: Millis(0) };
        let matches = (filter.matches)(&event);
        let properties = self.properties.filter(|_| !matches.is_empty()).map(RawValue::to_owned);
        let event = BatchEvent { header: Event { properties: Attributes::default(), ..event }, matches, properties };
        Ok(Effect::Commit { user, is_anonymous, operation: Operation::Track(Box::new(event)) })
    }

    fn identify(&self, batch: &BatchContext<'_>, inherited: Option<&RawValue>) -> Result<Effect, Invalid> {
        let (user, is_anonymous) = self.user()?;
        let sources = [inherited, context_traits(self.context)?, self.traits];
        let patch = read_patch(sources)?;
        let patch_bytes = checked_bytes(&patch)?;
        // An invalid ID has no data to merge, and must not cost the user the traits.
        let anonymous = user_id("anonymousId", self.anonymous_id.filter(|_| batch.merges_anonymous)).unwrap_or(None);
        let merges = anonymous.filter(|anonymous| *anonymous != user);
        if patch.is_empty() && merges.is_none() {
            return Ok(Effect::NoChange);
        }
        let traits = Traits { sources: sources.map(|source| source.map(RawValue::to_owned)), patch_bytes, merges };
        Ok(Effect::Commit { user, is_anonymous, operation: Operation::Identify(Box::new(traits)) })
    }

    /// Ignores `context.traits`, which describes the user.
    fn group(&self) -> Result<Effect, Invalid> {
        let (user, is_anonymous) = self.user()?;
        let id = id_text("groupId", self.group_id)?.ok_or_else(|| Invalid::new("groupId", "is required"))?;
        if id.len() > GROUP_ID_MAX_BYTES {
            return Err(Invalid::new("groupId", format_args!("is longer than {GROUP_ID_MAX_BYTES} bytes")));
        }
        let patch_bytes = checked_bytes(&read_account(&id, self.traits)?)?;
        let account = Account { id, traits: self.traits.map(RawValue::to_owned), patch_bytes };
        Ok(Effect::Commit { user, is_anonymous, operation: Operation::Group(Box::new(account)) })
    }

    fn alias(&self) -> Result<Effect, Invalid> {
        let required = |field: &'static str, raw: Option<&RawValue>| user_id(field, raw)?.ok_or_else(|| Invalid::new(field, "is required"));
        let (user, previous) = (required("userId", self.user_id)?, required("previousId", self.previous_id)?);
        Ok(if user == previous {
            Effect::NoChange
        } else {
            Effect::Commit { user, is_anonymous: false, operation: Operation::Alias(previous) }
        })
    }

    /// Returns the user, and whether it is the `anonymousId`.
    fn user(&self) -> Result<(UserId, bool), Invalid> {
        if let Some(user) = user_id("userId", self.user_id)? {
            return Ok((user, false));
        }
        let anonymous = user_id("anonymousId", self.anonymous_id)?;
        Ok((anonymous.ok_or_else(|| Invalid::new("userId", "or `anonymousId` is required"))?, true))
    }
}

fn context_traits(context: Option<&RawValue>) -> Result<Option<&RawValue>, Invalid> {
    context.map_or(Ok(None), |raw| Ok(read_object::<Context<'_>>("context", raw)?.traits))
}

fn read_patch(sources: [Option<&RawValue>; 3]) -> Result<AttributePatch, Invalid> {
    let mut traits = Map::new();
    for (field, source) in TRAIT_SOURCES.into_iter().zip(sources) {
        merge_traits(&mut traits, read_map(field, source)?);
    }
    Ok(AttributePatch::from_traits(&traits))
}

/// Puts the traits below `account`. The `groupId` replaces a trait named `id`.
fn read_account(id: &str, traits: Option<&RawValue>) -> Result<AttributePatch, Invalid> {
    let mut account = read_map("traits", traits)?;
    account.insert("id".to_owned(), id.into());
    Ok(AttributePatch::from_traits(&Map::from_iter([("account".to_owned(), Value::Object(account))])))
}

/// Returns the approximate memory use of a patch, if it is within the limit.
fn checked_bytes(patch: &AttributePatch) -> Result<usize, Invalid> {
    let bytes = patch.bytes() + patch.overhead_bytes();
    if bytes > PATCH_MAX_BYTES {
        return Err(Invalid::new("traits", "has thousands of values; hint: send only the traits that campaigns need"));
    }
    Ok(bytes)
}

/// Merges `later` into `traits`. Nested objects are merged too, because each of their fields is a separate attribute.
fn merge_traits(traits: &mut Map<String, Value>, later: Map<String, Value>) {
    for (name, value) in later {
        match (traits.entry(name).or_insert(Value::Null), value) {
            (Value::Object(earlier), Value::Object(nested)) => merge_traits(earlier, nested),
            (slot, value) => *slot = value,
        }
    }
}

fn is_object(raw: &RawValue) -> bool {
    raw.get().starts_with('{')
}

fn read_object<'a, T: Deserialize<'a>>(field: &'static str, raw: &'a RawValue) -> Result<T, Invalid> {
    if !is_object(raw) {
        return Err(Invalid::new(field, if field == "batch" { "must contain only objects" } else { "must be an object" }));
    }
    serde_json::from_str(raw.get()).map_err(|error| Invalid::new(field, format_args!("has an invalid object: {error}")))
}

fn read_map(field: &'static str, raw: Option<&RawValue>) -> Result<Map<String, Value>, Invalid> {
    match raw {
        None => Ok(Map::new()),
        Some(raw) if raw.get().len() > PROPERTIES_MAX_BYTES => {
            Err(Invalid::new(field, format_args!("is larger than {PROPERTIES_MAX_BYTES} bytes")))
        }
        Some(raw) => match json::well_formed(raw.get()) {
            Cow::Borrowed(_) => read_object(field, raw),
            Cow::Owned(repaired) => read_object(field, &RawValue::from_string(repaired).expect("only escapes were replaced")),
        },
    }
}

fn required_text(field: &'static str, raw: Option<&RawValue>) -> Result<String, Invalid> {
    let raw = raw.ok_or_else(|| Invalid::new(field, "is required"))?;
    serde_json::from_str(raw.get()).map_err(|_| Invalid::new(field, "must be a string"))
}

/// Reads an ID that is a string or an integer. An empty string is the same as a missing field.
fn id_text(field: &'static str, raw: Option<&RawValue>) -> Result<Option<String>, Invalid> {
    let Some(json) = raw.map(RawValue::get) else { return Ok(None) };
    // Use the digits as sent, so that an integer of any size keeps its value.
    if json.strip_prefix('-').unwrap_or(json).bytes().all(|byte| byte.is_ascii_digit()) {
        return Ok(Some(json.to_owned()));
    }
    if let Some(number) = integers::parse::<i64>(json) {
        return Ok(Some(number.to_string()));
    }
    let text: String = serde_json::from_str(json).map_err(|_| Invalid::new(field, "must be a string or an integer"))?;
    Ok(Some(text).filter(|text| !text.is_empty()))
}

fn user_id(field: &'static str, raw: Option<&RawValue>) -> Result<Option<UserId>, Invalid> {
    id_text(field, raw)?.map(|text| new_id(&text, UserId::parse).map_err(|problem| Invalid::new(field, problem))).transpose()
}

/// Converts a message ID to an event ID. An ID that is too long or contains control characters is replaced by its hash.
fn event_id(message_id: &str) -> EventId {
    EventId::parse(message_id)
        .or_else(|_| EventId::parse(&HEXLOWER.encode(&Sha256::digest(message_id))))
        .expect("64 hexadecimal digits are a valid ID")
}

/// Groups items by user and keeps their order. IDs that a merge connects are one user.
fn group_by_user(items: Vec<Item>) -> Vec<Vec<Item>> {
    // A union-find forest over item positions. Each item is joined to the first item that has one of its IDs.
    let mut parents: Vec<usize> = (0..items.len()).collect();
    let mut first_items: BTreeMap<UserId, usize> = BTreeMap::new();
    for (position, item) in items.iter().enumerate() {
        for user in std::iter::once(&item.user).chain(item.operation.merged_id()) {
            let first = *first_items.entry(user.clone()).or_insert(position);
            let (own, other) = (find_root(&mut parents, position), find_root(&mut parents, first));
            parents[own.max(other)] = own.min(other);
        }
    }
    drop(first_items);
    let mut sequences: BTreeMap<usize, Vec<Item>> = BTreeMap::new();
    for (position, item) in items.into_iter().enumerate() {
        // Most users have one item, and the default capacity would be four.
        sequences.entry(find_root(&mut parents, position)).or_insert_with(|| Vec::with_capacity(1)).push(item);
    }
    sequences.into_values().collect()
}

fn find_root(parents: &mut [usize], mut node: usize) -> usize {
    while parents[node] != node {
        parents[node] = parents[parents[node]];
        node = parents[node];
    }
    node
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    fn parse_text(body: &str) -> Result<Batch, BatchError> {
        let matches = |event: &Event| event.properties.get("cart.total").map(|_| true).into_iter().collect();
        let filter = EventFilter { is_named: &|event| event == "checkout", matches: &matches };
        Batch::parse(body.as_bytes(), &BatchContext { filter, received_at: LedgerTime(0), merges_anonymous: false })
    }

    fn parse(messages: &[Value]) -> Batch {
        parse_text(&json!({"batch": messages, "sentAt": "2027-01-15T00:00:00Z"}).to_string()).unwrap()
    }

    fn checkout(user: &str) -> Value {
        json!({"type": "track", "event": "checkout", "userId": user})
    }

    fn indexes(batch: &Batch) -> Vec<Vec<u64>> {
        batch.sequences.iter().map(|items| items.iter().map(|item| item.index).collect()).collect()
    }

    #[test]
    fn only_messages_with_an_effect_are_kept() {
        let batch = parse(&[
            json!({"type": "track", "event": "scroll", "userId": "ann", "properties": "never parsed"}),
            json!({"type": "page", "name": "Home"}),
            json!({"type": "identify", "userId": "ann", "traits": null, "context": {"library": {}}}),
            json!({"type": "alias", "userId": "ann", "previousId": "ann"}),
            checkout("ann"),
        ]);
        assert_eq!((batch.total, batch.unnamed, batch.ignored, batch.rejections.count()), (5, 1, 1, 0));
        assert_eq!(indexes(&batch), [[4]]);
    }

    #[test]
    fn user_is_user_id_or_anonymous_id() {
        let ids = [(json!("ann"), "ann"), (json!(42), "42"), (json!(42.0), "42"), (json!(""), "visitor"), (Value::Null, "visitor")];
        for (user_id, expected) in ids {
            let batch = parse(&[json!({"type": "track", "event": "checkout", "userId": user_id, "anonymousId": "visitor"})]);
            let item = &batch.sequences[0][0];
            assert_eq!((item.user.as_str(), item.is_anonymous), (expected, expected == "visitor"));
        }
    }

    #[test]
    fn properties_are_kept_as_json_and_only_for_matching_events() {
        let event = |cart: Value| json!({"type": "track", "event": "checkout", "userId": "ann", "properties": {"cart": cart}});
        let batch = parse(&[event(json!({"total": 80})), event(json!({"items": 2}))]);
        let [Operation::Track(matching), Operation::Track(other)] = [0, 1].map(|index| &batch.sequences[0][index].operation) else {
            panic!("both items are events")
        };
        assert!(matching.header.properties.is_empty() && other.header.properties.is_empty());
        assert_eq!(Value::from(matching.parse().properties.to_json()), json!({"cart.total": 80}));
        assert!(other.matches.is_empty() && other.properties.is_none());
    }

    #[test]
    fn invalid_message_names_its_field() {
        let large = json!({"text": "x".repeat(PROPERTIES_MAX_BYTES)});
        let cases = [
            (json!(["track"]), "batch"),
            (json!({"userId": "ann"}), "type"),
            (json!({"type": "track", "event": "checkout"}), "userId"),
            (json!({"type": "track", "event": "checkout", "userId": 1.5}), "userId"),
            (json!({"type": "track", "event": "checkout", "anonymousId": "x".repeat(129)}), "anonymousId"),
            (json!({"type": "track", "event": 7, "userId": "ann"}), "event"),
            (json!({"type": "track", "event": "checkout", "userId": "ann", "properties": []}), "properties"),
            (json!({"type": "track", "event": "checkout", "userId": "ann", "properties": large}), "properties"),
            (json!({"type": "identify", "userId": "ann", "context": {"traits": 7}}), "context.traits"),
            (json!({"type": "alias", "userId": "ann"}), "previousId"),
            (json!({"type": "group", "groupId": "acme"}), "userId"),
            (json!({"type": "group", "userId": "ann", "groupId": "", "traits": {"id": "acme"}}), "groupId"),
            (json!({"type": "group", "userId": "ann", "groupId": ["acme"]}), "groupId"),
            (json!({"type": "group", "userId": "ann", "groupId": "x".repeat(129)}), "groupId"),
            (json!({"type": "group", "userId": "ann", "groupId": "acme", "traits": large}), "traits"),
        ];
        for (message, field) in cases {
            let batch = parse(&[message, checkout("bob")]);
            let errors: Vec<_> = batch.rejections.first().iter().map(|error| (error.index, error.field)).collect();
            assert_eq!(errors, [(0, field)]);
            assert_eq!(indexes(&batch), [[1]]);
        }
    }

    #[test]
    fn errors_are_ordered_and_limited() {
        let mut rejections = Rejections::default();
        for index in (0..150).rev() {
            rejections.add(ItemError { index, field: "type", detail: String::new() });
        }
        assert_eq!(rejections.count(), 150);
        assert!(rejections.first().iter().map(|error| error.index).eq(0..100));
    }

    #[test]
    fn long_message_ids_stay_distinct() {
        let long = |end: &str| event_id(&format!("{}{end}", "x".repeat(128)));
        assert_eq!(long("a").as_str(), "431bad0bf3e352a6d9d28ce1f4346e471fa40a325035b331721d2a1730052c4a", "ledgers store this ID");
        assert_ne!(long("a").as_str(), long("b").as_str());
        assert_eq!(event_id("node-next-1").as_str(), "node-next-1");
    }

    #[test]
    fn traits_override_context_traits() {
        let map = |value: Value| value.as_object().unwrap().clone();
        let mut traits = map(json!({"plan": "free", "seats": 3, "address": {"city": "Oslo", "zip": "0150"}}));
        merge_traits(&mut traits, map(json!({"plan": "pro", "address": {"city": "Bergen"}})));
        assert_eq!(traits, map(json!({"plan": "pro", "seats": 3, "address": {"city": "Bergen", "zip": "0150"}})));
    }

    #[test]
    fn inherited_traits_are_limited() {
        let traits = json!({"text": "x".repeat(30_000)});
        let fitting = INHERITED_MAX_BYTES / traits.to_string().len();
        let mut messages = vec![json!({"type": "identify", "userId": "ann"}); fitting + 1];
        messages.push(checkout("bob"));
        let batch = parse_text(&json!({"batch": messages, "context": {"traits": traits}}).to_string()).unwrap();
        let errors: Vec<_> = batch.rejections.first().iter().map(|error| (error.index, error.field)).collect();
        assert_eq!(errors, [(fitting as u64, "context.traits")]);
    }

    #[test]
    fn aliased_ids_share_a_sequence() {
        let alias = json!({"type": "alias", "userId": "ann", "previousId": "visitor"});
        let batch = parse(&[checkout("ann"), checkout("bob"), checkout("visitor"), alias, checkout("bob"), checkout("visitor")]);
        assert_eq!(indexes(&batch), [vec![0, 2, 3, 5], vec![1, 4]]);
    }

    #[test]
    fn non_finite_numbers_become_null() {
        assert_eq!(replace_non_finite(br#"["NaN \" NaN\\",NaN,-Infinity,Infinity]"#), br#"["NaN \" NaN\\",null,null,null]"#);
        let batch = parse_text(r#"{"batch":[{"type":"track","event":"checkout","userId":"ann","properties":{"total":NaN}}]}"#).unwrap();
        assert_eq!(indexes(&batch), [[0]]);
    }

    #[test]
    fn malformed_body_fails_the_batch() {
        for body in ["{}", "[[]]", "7", r#"{"batch":{}}"#, r#"{"batch":null}"#] {
            assert!(matches!(parse_text(body), Err(BatchError::Shape)), "{body}");
        }
        for body in ["", r#"{"batch":["#, r#"{"batch":[]} x"#] {
            assert!(matches!(parse_text(body), Err(BatchError::Syntax(_))), "{body}");
        }
    }
}
