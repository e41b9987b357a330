//! What generators of clients need and the types of the handlers can't say. They make no method of a route whose parts they can't put together, and none says so aloud.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use utoipa::PartialSchema as _;

use super::{schemas as described, words};

/// Where a body is a row of documents: the schema of each. OpenAPI 3.2 has `itemSchema` for that, and 3.1 no word.
pub const ITEM_SCHEMA: &str = "x-item-schema";

/// Of these bodies the documents are read one after another. Generated clients hand a body on as it is where it is text, or bytes where its type is none that they know.
const ROWS: [(&str, Option<&str>); 2] = [("application/x-ndjson", Some("binary")), ("text/event-stream", None)];

/// Puts all of it into the document.
pub(super) fn finish(document: &mut Value) {
    if let Some(schemas) = document["components"]["schemas"].as_object_mut() {
        finish_schemas(schemas);
    }
    document["components"]["headers"] = json!({
        "RequestId": {"description": "The caller's, if it sent one of up to 128 printable characters, else a new one.", "schema": {"type": "string"}},
        "Warning": {"description": "Names the parameters of the query that the call doesn't have. They changed nothing.", "schema": {"type": "string"}},
    });
    let mut bodies = BTreeSet::new();
    for (path, item) in document["paths"].as_object_mut().into_iter().flatten() {
        let operations = item.as_object_mut().into_iter().flat_map(Map::values_mut);
        for (status, response) in operations.filter_map(|operation| operation["responses"].as_object_mut()).flatten() {
            finish_response(status, response);
            let body = response.pointer("/content/application~1json/schema/$ref").and_then(Value::as_str);
            bodies.extend(body.filter(|_| path.starts_with("/v1/") && status.starts_with('2')).map(ToOwned::to_owned));
        }
    }
    for body in bodies {
        let Some(schema) = document.pointer_mut(body.trim_start_matches('#')) else { continue };
        // Of a schema that is put together, the last part holds what is its own.
        let own =
            if schema.get("allOf").is_some() { schema["allOf"].as_array_mut().and_then(|parts| parts.last_mut()) } else { Some(schema) };
        if let Some(properties) = own.and_then(|own| own.get_mut("properties")) {
            properties["warnings"] = json!({"type": "array", "items": {"type": "string"}, "description": "As the header `Engage-Warning`; only where there are some."});
        }
    }
}

fn finish_response(status: &str, response: &mut Value) {
    response["headers"]["X-Request-Id"] = json!({"$ref": "#/components/headers/RequestId"});
    if status.starts_with('2') {
        response["headers"]["Engage-Warning"] = json!({"$ref": "#/components/headers/Warning"});
    }
    let Some(content) = response.get_mut("content") else { return };
    for (kind, format) in ROWS {
        let Some(body) = content.get_mut(kind) else { continue };
        let each = body["schema"].take();
        *body = json!({"schema": {"type": "string"}, ITEM_SCHEMA: each});
        if let Some(format) = format {
            body["schema"]["format"] = format.into();
        }
    }
}

fn finish_schemas(schemas: &mut Map<String, Value>) {
    schemas.extend(words::of_api().into_iter().map(|(name, words)| (name.to_owned(), json!(words))));
    // An item is a publish with a user. An `allOf` of two objects that take no other fields takes none at all.
    let mut item = schemas["Publish"].clone();
    let of_item = &schemas["Item"];
    item["description"] = of_item["description"].clone();
    item["properties"]["user"] = of_item["properties"]["user"].clone();
    if let Some(required) = item["required"].as_array_mut() {
        required.push("user".into());
    }
    schemas.insert("Item".to_owned(), item);
    // A campaign's engagement is a publish, but for what the campaign says itself.
    let mut of_campaign = schemas["Publish"].clone();
    of_campaign["description"] = "What each person of a campaign is delivered. `null` counts as left out, but for `payload`.".into();
    if let Some(properties) = of_campaign["properties"].as_object_mut() {
        properties.retain(|name, _| !["id", "mode", "scope", "revision"].contains(&name.as_str()));
        properties["not_before"]["description"] = "Counts as the campaign's `starts_at`, where that is not later.".into();
    }
    of_campaign["required"] = json!(["payload"]);
    schemas.insert("EngagementOfCampaign".to_owned(), of_campaign);
    // One flat object: its parts overlap, and generators refuse an `allOf` with a `oneOf` in it.
    schemas.insert("ItemResult".to_owned(), json!(described::ItemResult::schema()));
    schemas.remove("ItemOutcome");
}
