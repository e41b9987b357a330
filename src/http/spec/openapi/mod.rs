//! The OpenAPI 3.1 document: every route with its requests, responses and errors. It is generated from the handlers and
//! response types, and a test checks it against the route table.

pub(crate) mod enums;
pub(crate) mod schemas;
mod extra_routes;
mod generators;
mod operations;

use std::sync::OnceLock;

use actix_web::HttpResponse;
use actix_web::http::header::CONTENT_TYPE;
use bytes::Bytes;
use serde_json::Value;
use utoipa::openapi::path::Operation;
use utoipa::openapi::security::{HttpAuthScheme, HttpBuilder, SecurityRequirement, SecurityScheme};
use utoipa::openapi::{ContentBuilder, Ref, RefOr, Required, ResponseBuilder};
use utoipa::{Modify, OpenApi};

use super::asyncapi;
use crate::http::api::delivery_responses;
use crate::http::problem;

#[derive(OpenApi)]
#[openapi(
    info(
        title = "engage",
        description = "Engage is a clustered server that delivers surveys, tours and banners once per user, across devices and failovers. \
                       Durations are strings such as \"90s\". Timestamps are milliseconds since the Unix epoch.",
        license(name = "Apache-2.0", identifier = "Apache-2.0"),
    ),
    components(schemas(schemas::Problem, delivery_responses::OutcomeLine)),
    servers((url = "/", description = "The node that serves this document. Any node in the cluster accepts any request.")),
    tags(
        (name = "publish", description = "Publish, withdraw and reset engagements. Requires role `publish` or `admin`."),
        (name = "users", description = "Read and manage users. Any role can read a user. Searching and listing attributes require role `read` or `editor`, sign-out, merge, events and setting attributes require `publish`, and erasing and exporting require `admin`. Role `admin` can use every route."),
        (name = "outcomes", description = "Read the outcomes of deliveries. Requires role `read`, `editor` or `admin`."),
        (name = "campaigns", description = "Deliver one engagement to many users, and edit, track or end it with a single request. Changes require role `publish`, `editor` or `admin`."),
        (name = "webhooks", description = "Send outcomes to URLs. Requires role `admin`, or `editor` for Slack and Teams."),
        (name = "cluster", description = "Inspect and manage nodes and shards. Requires role `admin`."),
        (name = "access", description = "Inspect the caller's API key, read the audit log, and create a token for the sample user."),
        (name = "sso", description = "Sessions for the console. Other programs use API keys."),
        (name = "clients", description = "The client protocol. Requires a user token."),
        (name = "visitors", description = "Tokens for people who are not signed in. These routes need no authentication."),
        (name = "node", description = "Health, metrics and static files. These routes need no authentication and expose no user data."),
    ),
)]
struct Document;

/// The tags whose routes need an API key.
const KEY_TAGS: [&str; 7] = ["publish", "campaigns", "users", "outcomes", "webhooks", "cluster", "access"];

/// The operation that also accepts the API key as HTTP Basic credentials.
const WRITE_KEY_OPERATION: &str = "sendBatch";
/// The only operation whose request body may be omitted.
const OPTIONAL_BODY_OPERATION: &str = "signOut";

/// Common error statuses that an operation never returns, because it has no input, needs no quorum, allows every role,
/// or reports errors per item.
const NEVER: [(&str, &[&str]); 29] = [
    ("previewLink", &["403"]),
    ("previewSurvey", &["403"]),
    ("createSampleToken", &["503"]),
    ("listEvents", &["400", "503"]),
    ("getSettings", &["400"]),
    ("getTopics", &["400", "403"]),
    ("cluster", &["400", "503"]),
    ("clusterFormats", &["400", "503"]),
    ("figures", &["400", "503"]),
    ("replicas", &["400", "503"]),
    ("listReaders", &["400"]),
    ("listWebhooks", &["400"]),
    ("publishMany", &["503"]),
    ("messages", &["503"]),
    ("getUser", &["403"]),
    ("listDeliveries", &["403"]),
    ("getEngagement", &["403"]),
    ("listCampaigns", &["403"]),
    ("getCampaign", &["403"]),
    ("campaignDefinition", &["403"]),
    ("campaignRevisions", &["403"]),
    ("appliedCampaign", &["403"]),
    ("campaignUsers", &["403"]),
    ("getAttributes", &["403"]),
    ("explainCampaigns", &["403"]),
    ("estimateAudience", &["403"]),
    ("listAttributes", &["400"]),
    ("countConnections", &["400", "503"]),
    ("getKey", &["400", "403", "503"]),
];

/// Adds the security requirements and common error responses to each operation.
struct Keys;

impl Modify for Keys {
    fn modify(&self, document: &mut utoipa::openapi::OpenApi) {
        let bearer = |about: &str| SecurityScheme::Http(HttpBuilder::new().scheme(HttpAuthScheme::Bearer).description(Some(about)).build());
        let components = document.components.get_or_insert_default();
        components.add_security_scheme("api_key", bearer("An API key from `auth.api_keys` in the configuration."));
        components.add_security_scheme("token", bearer("A user's JWT. It can also be sent in the hello."));
        let basic =
            HttpBuilder::new().scheme(HttpAuthScheme::Basic).description(Some("An API key as the user name, with an empty password."));
        components.add_security_scheme("write_key", SecurityScheme::Http(basic.build()));
        for operation in operations(document) {
            let has_tag = |tag: &str| operation.tags.iter().flatten().any(|name| name == tag);
            let (needs_key, is_client) = (KEY_TAGS.iter().any(|tag| has_tag(tag)), has_tag("clients"));
            if !needs_key && !is_client {
                // An explicit empty list marks the route as public. Otherwise tools assume the default requirements.
                operation.security = Some(Vec::new());
            }
            if needs_key {
                let accepts_basic = operation.operation_id.as_deref() == Some(WRITE_KEY_OPERATION);
                let schemes = std::iter::once("api_key").chain(accepts_basic.then_some("write_key"));
                operation.security = Some(schemes.map(|scheme| SecurityRequirement::new(scheme, [] as [&str; 0])).collect());
                add_problem(operation, "401", "`unauthorized`: the API key is missing or unknown.");
                add_problem(operation, "403", "`forbidden`: the key's role does not allow this request.");
            }
            if is_client {
                operation.security = Some(vec![SecurityRequirement::default(), SecurityRequirement::new("token", [] as [&str; 0])]);
                add_problem(operation, "401", "`unauthorized` or `token_expired`.");
                add_problem(operation, "403", "`forbidden`: the origin is not allowed, or the token is for another device.");
            }
            if needs_key || is_client {
                add_problem(
                    operation,
                    "400",
                    "`bad_request` or `unknown_field`, with the offending `field`. Client routes can also return `bad_message`.",
                );
                add_problem(
                    operation,
                    "503",
                    "`unavailable`: there is no quorum, no leader or no free capacity. It is safe to retry after `Retry-After`.",
                );
            }
            if needs_key {
                add_problem(operation, "429", "`rate_limited`: too many requests. Retry after `Retry-After`.");
            }
            if let Some(RefOr::T(body)) = &mut operation.request_body {
                // utoipa does not mark a body as required if it refers to a handwritten schema.
                body.required = (operation.operation_id.as_deref() != Some(OPTIONAL_BODY_OPERATION)).then_some(Required::True);
                add_problem(operation, "413", "`too_large`: the body or payload exceeds its size limit.");
            }
            // Files can have any content type. So can the bodies of client routes, because beacons send `text/plain`.
            let takes_json =
                matches!(&operation.request_body, Some(RefOr::T(body)) if !body.content.contains_key("application/octet-stream"));
            if takes_json && needs_key {
                add_problem(operation, "415", "`unsupported_media_type`: the content type is not JSON.");
            }
        }
    }
}

fn never(operation: &Operation) -> &'static [&'static str] {
    NEVER.iter().find(|(id, _)| operation.operation_id.as_deref() == Some(*id)).map_or(&[], |(_, statuses)| *statuses)
}

/// Sets the problem document as the body of every error response that is not a page.
struct Problems;

impl Modify for Problems {
    fn modify(&self, document: &mut utoipa::openapi::OpenApi) {
        for operation in operations(document) {
            for (status, response) in &mut operation.responses.responses {
                let is_error = status.starts_with('4') || status.starts_with('5');
                if let RefOr::T(response) = response
                    && is_error
                    && !response.content.contains_key("text/html")
                {
                    let content = ContentBuilder::new().schema(Some(Ref::from_schema_name("Problem"))).build();
                    response.content.insert(problem::CONTENT_TYPE.to_owned(), content.into());
                }
            }
        }
    }
}

fn add_problem(operation: &mut Operation, status: &str, description: &str) {
    if never(operation).contains(&status) {
        return;
    }
    let response = ResponseBuilder::new().description(description).build();
    operation.responses.responses.entry(status.to_owned()).or_insert_with(|| response.into());
}

fn operations(document: &mut utoipa::openapi::OpenApi) -> impl Iterator<Item = &mut Operation> {
    document
        .paths
        .paths
        .values_mut()
        .flat_map(|item| [&mut item.get, &mut item.post, &mut item.put, &mut item.patch, &mut item.delete])
        .flatten()
}

/// Returns the document that utoipa generates.
fn describe_api() -> utoipa::openapi::OpenApi {
    let mut document = Document::openapi();
    for describe in operations::ALL {
        document.merge(describe());
    }
    Keys.modify(&mut document);
    Problems.modify(&mut document);
    document
}

/// Returns the serialized document.
fn text() -> &'static Bytes {
    static TEXT: OnceLock<Bytes> = OnceLock::new();
    TEXT.get_or_init(|| Bytes::from(build_document().to_string()))
}

/// Builds the complete document, including the client message schemas shared with AsyncAPI.
fn build_document() -> Value {
    let mut document = serde_json::to_value(describe_api()).expect("strings and numbers always serialize");
    if let Some(schemas) = document["components"]["schemas"].as_object_mut() {
        schemas.extend(asyncapi::schemas::all());
    }
    generators::finish(&mut document);
    document
}

/// Returns the method, route and status of every documented response.
pub(crate) fn answers() -> Vec<(&'static str, String, String)> {
    let paths = describe_api().paths.paths;
    let methods = paths.into_iter().flat_map(|(path, item)| {
        let methods = [("GET", item.get), ("POST", item.post), ("PUT", item.put), ("PATCH", item.patch), ("DELETE", item.delete)];
        methods.into_iter().filter_map(move |(method, operation)| Some((method, path.clone(), operation?)))
    });
    methods
        .flat_map(|(method, path, operation)| operation.responses.responses.into_keys().map(move |status| (method, path.clone(), status)))
        .collect()
}

/// `GET /openapi.json`.
pub async fn serve() -> HttpResponse {
    HttpResponse::Ok().insert_header((CONTENT_TYPE, "application/json")).body(text().clone())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::http::routes::{Access, ROUTES};
    use crate::protocol::api::publish::{FIELDS, ITEM_FIELDS};

    /// Routes outside `ROUTES`: the client protocol, health checks and static files.
    const OTHERS: [(&str, &str); 21] = [
        ("/session", "post"),
        ("/v1/connect", "get"),
        ("/v1/stream", "post"),
        ("/v1/messages", "post"),
        ("/v1/visitors", "get"),
        ("/v1/visitors", "post"),
        ("/s", "get"),
        ("/s/{id}", "get"),
        ("/s/api/preview", "get"),
        ("/s/api/preview", "post"),
        ("/healthz", "get"),
        ("/readyz", "get"),
        ("/metrics", "get"),
        ("/console", "get"),
        ("/engage-ui.js", "get"),
        ("/engage-picker.js", "get"),
        ("/schemas/engagement.json", "get"),
        ("/sso", "get"),
        ("/sso", "post"),
        ("/sso", "delete"),
        ("/sso-callback", "get"),
    ];

    fn document() -> Value {
        serde_json::from_slice(text()).unwrap()
    }

    fn described(document: &Value) -> Vec<(String, String)> {
        let paths = document["paths"].as_object().unwrap();
        let mut all: Vec<_> =
            paths.iter().flat_map(|(path, item)| item.as_object().unwrap().keys().map(|method| (path.clone(), method.clone()))).collect();
        all.sort();
        all
    }

    #[test]
    fn document_matches_route_table() {
        let ours = ROUTES.iter().map(|entry| (entry.path.to_owned(), entry.method.as_str().to_lowercase()));
        let others = OTHERS.iter().map(|(path, method)| ((*path).to_owned(), (*method).to_owned()));
        let mut served: Vec<_> = ours.chain(others).collect();
        served.sort();
        assert_eq!(described(&document()), served);
    }

    #[test]
    fn security_page_lists_all_public_routes() {
        let manual = include_str!("../../../../docs/operating/security.md");
        let row = manual.lines().find(|line| line.starts_with('|') && line.contains("`/healthz`")).expect("the page has a roles table");
        let of_node = OTHERS.iter().map(|(path, _)| *path).filter(|path| !path.starts_with("/v1/"));
        let open = ROUTES.iter().filter(|entry| entry.access == Access::Anyone).map(|entry| entry.path).chain(of_node);
        let missing: Vec<&str> = open.filter(|path| !row.contains(&format!("`{path}`"))).collect();
        assert!(missing.is_empty(), "{missing:?}");
    }

    #[test]
    fn protected_routes_document_security_and_errors() {
        let document = document();
        for entry in ROUTES {
            let operation = &document["paths"][entry.path][entry.method.as_str().to_lowercase()];
            assert_eq!(entry.access != Access::Anyone, operation["security"][0]["api_key"].is_array(), "{} {}", entry.method, entry.path);
            assert!(operation["security"].is_array(), "{} {} has no security requirement", entry.method, entry.path);
            if entry.access != Access::Anyone {
                let never = NEVER.iter().find(|(id, _)| operation["operationId"] == *id).map_or(&[] as &[&str], |(_, statuses)| *statuses);
                for status in ["400", "401", "403", "429", "503"] {
                    let schema = &operation["responses"][status]["content"]["application/problem+json"]["schema"]["$ref"];
                    let is_described = schema == "#/components/schemas/Problem";
                    assert_eq!(is_described, !never.contains(&status), "{} {} {status}", entry.method, entry.path);
                }
            }
        }
    }

    #[test]
    fn only_sign_out_has_an_optional_body() {
        let document = document();
        let mut operations = described(&document);
        operations.retain(|(path, method)| document["paths"][path][method].get("requestBody").is_some_and(|body| body["required"] != true));
        assert_eq!(operations, [("/v1/users/{user}/sign-out".to_owned(), "post".to_owned())]);
    }

    #[test]
    fn path_parameters_are_required() {
        let document = document();
        for entry in ROUTES {
            let operation = &document["paths"][entry.path][entry.method.as_str().to_lowercase()];
            let in_path = entry.path.split('/').filter_map(|part| part.strip_prefix('{')?.strip_suffix('}'));
            let described = operation["parameters"].as_array().into_iter().flatten().filter(|parameter| parameter["in"] == "path");
            let described: Vec<_> =
                described.map(|parameter| (parameter["name"].as_str().unwrap(), parameter["required"].as_bool())).collect();
            let expected: Vec<_> = in_path.map(|name| (name, Some(true))).collect();
            assert_eq!(described, expected, "{} {}", entry.method, entry.path);
        }
    }

    #[test]
    fn document_has_valid_references_and_unique_ids() {
        let document = document();
        assert_eq!(document["openapi"], "3.1.0");
        let text = document.to_string();
        let names: Vec<&str> = text.split("#/components/schemas/").skip(1).map(|rest| rest.split('"').next().unwrap()).collect();
        assert!(!names.is_empty());
        for name in names {
            assert!(document["components"]["schemas"].get(name).is_some(), "{name} is missing");
        }
        let mut ids: Vec<_> = document["paths"]
            .as_object()
            .unwrap()
            .values()
            .flat_map(|item| item.as_object().unwrap().values())
            .map(|it| it["operationId"].as_str().unwrap())
            .collect();
        let count = ids.len();
        ids.sort_unstable();
        ids.dedup();
        assert_eq!(ids.len(), count, "operation ids are unique");
    }

    /// Regression test for mismatches that schemathesis found in the hello and stream event schemas.
    #[test]
    fn hello_and_event_schemas_match_protocol() {
        let document = document();
        let schemas = &document["components"]["schemas"];
        assert_eq!(schemas["Hello"]["properties"]["type"]["const"], "hello");
        for (schema, field) in [("Hello", "type"), ("Hello", "device"), ("HelloAck", "step"), ("Key", "window"), ("Ack", "window")] {
            let required = schemas[schema]["required"].as_array().unwrap();
            assert!(required.contains(&Value::from(field)), "{schema}.{field}");
        }
        for (path, method, event) in [("/v1/stream", "post", "ClientEvent"), ("/v1/outcomes", "get", "OutcomeEvent")] {
            let content = &document["paths"][path][method]["responses"]["200"]["content"]["text/event-stream"];
            assert_eq!(content["schema"]["type"], "string");
            assert_eq!(content[generators::ITEM_SCHEMA]["$ref"], format!("#/components/schemas/{event}"));
            assert_eq!(schemas[event]["properties"]["data"]["contentMediaType"], "application/json");
        }
    }

    #[test]
    fn publish_schemas_match_parsed_fields() {
        let document = document();
        for (schema, fields) in [("Publish", FIELDS), ("Item", ITEM_FIELDS)] {
            let schema = &document["components"]["schemas"][schema];
            let mut described: Vec<_> = schema["properties"].as_object().unwrap().keys().cloned().collect();
            let mut read: Vec<_> = fields.iter().map(ToString::to_string).collect();
            described.sort();
            read.sort();
            assert_eq!(described, read);
            assert_eq!(schema["additionalProperties"], false);
        }
    }

    #[test]
    fn common_headers_and_warnings_are_documented() {
        let document = document();
        let published = &document["paths"]["/v1/users/{user}/engagements"]["post"]["responses"];
        assert!(published["201"]["headers"]["Engage-Warning"].is_object() && published["400"]["headers"]["X-Request-Id"].is_object());
        let schemas = &document["components"]["schemas"];
        assert_eq!(schemas["Published"]["properties"]["warnings"]["type"], "array");
        assert!(schemas["ItemResult"]["properties"]["warnings"].is_object() && schemas["Problem"]["properties"]["dry_run"].is_object());
        assert_eq!(schemas["EngagementAnswer"]["allOf"][1]["properties"]["warnings"]["type"], "array");
        assert!(schemas["Answers"].get("properties").is_none() && schemas["Answers"].get("allOf").is_none());
    }

    /// Generators create a separate type for each inline enum, named after its object and field.
    #[test]
    fn all_enums_are_named_schemas() {
        fn lists(value: &Value, path: &str, found: &mut Vec<String>) {
            if value.get("enum").is_some_and(Value::is_array) {
                found.push(path.to_owned());
            }
            let fields = value.as_object().into_iter().flatten().map(|(key, value)| (key.clone(), value));
            let items = value.as_array().into_iter().flatten().enumerate().map(|(index, value)| (index.to_string(), value));
            fields.chain(items).for_each(|(key, value)| lists(value, &format!("{path}/{key}"), found));
        }
        let mut found = Vec::new();
        lists(&document(), "", &mut found);
        let is_named = |path: &String| path.strip_prefix("/components/schemas/").is_some_and(|name| !name.contains('/'));
        assert!(found.len() > 10 && found.iter().all(is_named), "{found:?}");
    }
}
