//! Adjusts the OpenAPI document for client generators, in ways that the handler types cannot express. Generators
//! silently skip any route whose schemas they cannot handle.

use std::collections::BTreeSet;

use serde_json::{Map, Value, json};
use utoipa::PartialSchema as _;

use super::{enums, schemas as described};

/// Extension for the schema of each item in a streamed body. OpenAPI 3.2 has `itemSchema`, but 3.1 has no equivalent.
pub(crate) const ITEM_SCHEMA: &str = "x-item-schema";

/// Streamed media types and their string formats. Generated clients pass a body through unparsed if it is declared as
/// text, or as binary for a media type that they do not know.
const ROWS: [(&str, Option<&str>); 2] = [("application/x-ndjson", Some("binary")), ("text/event-stream", None)];

/// Applies all adjustments.
pub(super) fn finish(document: &mut Value) {
    if let Some(schemas) = document["components"]["schemas"].as_object_mut() {
        finish_schemas(schemas);
    }
    document["components"]["headers"] = json!({
        "RequestId": {"description": "The caller's request ID if it has at most 128 printable characters, otherwise a generated ID.", "schema": {"type": "string"}},
        "Warning": {"description": "Lists unknown query parameters, which were ignored. Also reports that a PUT replaced a deleted campaign, or that an erased ID was merged into another user. Non-ASCII characters are percent-encoded.", "schema": {"type": "string"}},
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
    let requests = request_bodies(document);
    for body in bodies {
        let Some(schema) = document.pointer_mut(body.trim_start_matches('#')) else { continue };
        // In an `allOf` schema, the last part has the type's own fields.
        let own =
            if schema.get("allOf").is_some() { schema["allOf"].as_array_mut().and_then(|parts| parts.last_mut()) } else { Some(schema) };
        if let Some(properties) = own.and_then(|own| own.get_mut("properties")) {
            properties["warnings"] = json!({"type": "array", "items": {"type": "string"}, "description": "Warnings, including those in the `Engage-Warning` header. May be omitted if there are none."});
            if requests.contains(&body) {
                properties["warnings"]["readOnly"] = true.into();
            }
        }
    }
}

/// Returns the references to the schemas that requests use.
fn request_bodies(document: &Value) -> BTreeSet<String> {
    let paths = document["paths"].as_object().into_iter().flat_map(Map::values);
    let operations = paths.filter_map(Value::as_object).flat_map(Map::values);
    let references = operations.filter_map(|operation| operation.pointer("/requestBody/content/application~1json/schema/$ref")?.as_str());
    references.map(str::to_owned).collect()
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
    schemas.extend(enums::of_api().into_iter().map(|(name, values)| (name.to_owned(), json!(values))));
    // An item is a publish plus a user. Copy the fields, because an `allOf` of two closed objects matches nothing.
    let mut item = schemas["Publish"].clone();
    let of_item = &schemas["Item"];
    item["description"] = of_item["description"].clone();
    item["properties"]["user"] = of_item["properties"]["user"].clone();
    if let Some(required) = item["required"].as_array_mut() {
        required.push("user".into());
    }
    schemas.insert("Item".to_owned(), item);
    // A campaign's engagement is a publish without the fields that the campaign determines.
    let mut of_campaign = schemas["Publish"].clone();
    of_campaign["description"] =
        "The engagement delivered to each user of a campaign. `null` is the same as omitting a field, except for `payload`.".into();
    if let Some(properties) = of_campaign["properties"].as_object_mut() {
        properties.retain(|name, _| !["id", "mode", "scope", "revision", "expires_at"].contains(&name.as_str()));
        properties["not_before"]["description"] = "Used as the campaign's `starts_at`, unless `starts_at` is later.".into();
    }
    of_campaign["required"] = json!(["payload"]);
    schemas.insert("EngagementOfCampaign".to_owned(), of_campaign);
    // Use one flat object, because the variants overlap and generators reject a `oneOf` inside an `allOf`.
    schemas.insert("ItemResult".to_owned(), json!(described::ItemResult::schema()));
    schemas.remove("ItemOutcome");
}
