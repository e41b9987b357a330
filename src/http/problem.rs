//! Errors as RFC 9457 problem documents. Every request error uses this format, including those from actix-web's
//! extractors.

use std::fmt;
use std::time::Duration;

use actix_web::error::JsonPayloadError;
use actix_web::http::{StatusCode, header};
use actix_web::{HttpRequest, HttpResponse, ResponseError, Route, web};
use serde::Serialize;
use serde_json::{Map, Value};

use crate::protocol::api::fields::BodyError;
use crate::protocol::code::Code;

/// The media type of a problem document.
pub(crate) const CONTENT_TYPE: &str = "application/problem+json";
/// Default `Retry-After` for retryable errors.
const RETRY_AFTER: Duration = Duration::from_secs(1);

/// An error returned to the caller. It must not contain secrets or payloads.
#[derive(Clone, Debug)]
pub struct Problem {
    code: Code,
    title: Title,
    detail: String,
    /// Extension members, such as `field`.
    members: Map<String, Value>,
    retry_after: Option<Duration>,
    /// A response header, such as the `Allow` of a 405.
    header: Option<(&'static str, String)>,
}

/// The title of a problem. `buffer_full` has several causes, each with its own title.
#[derive(Clone, Copy, Debug)]
enum Title {
    OfCode,
    LedgerFull,
    StorageLimit,
}

impl Problem {
    /// Creates a problem. `detail` describes this occurrence of the error.
    pub fn new(code: Code, detail: impl Into<String>) -> Problem {
        let retry_after = code.meaning().retry.then_some(RETRY_AFTER);
        Problem { code, title: Title::OfCode, detail: detail.into(), members: Map::new(), retry_after, header: None }
    }

    /// Creates the problem of a full ledger, which shares its code with a full replay buffer.
    pub(crate) fn ledger_full(detail: impl Into<String>) -> Problem {
        Problem { title: Title::LedgerFull, ..Problem::new(Code::BufferFull, detail) }
    }

    /// Creates the problem for a reply that does not tell a user's limit from the ledger's.
    pub(crate) fn storage_limit() -> Problem {
        let problem = Problem::new(Code::BufferFull, "the user or the shard has reached a storage limit");
        Problem { title: Title::StorageLimit, ..problem }
    }

    /// Sets the offending field.
    #[must_use]
    pub fn field(self, field: impl Into<String>) -> Problem {
        let field: String = field.into();
        self.with("field", field)
    }

    /// Adds an extension member.
    #[must_use]
    pub fn with(mut self, name: &str, value: impl Into<Value>) -> Problem {
        self.members.insert(name.to_owned(), value.into());
        self
    }

    pub(crate) fn with_header(self, name: &'static str, value: &str) -> Problem {
        Problem { header: Some((name, value.to_owned())), ..self }
    }

    /// Sets the time to wait before retrying.
    #[must_use]
    pub fn retry_after(mut self, wait: Duration) -> Problem {
        self.retry_after = Some(wait);
        self
    }

    /// Returns the retry delay in seconds, rounded up, or `None` if a retry cannot succeed.
    #[must_use]
    pub(crate) fn retry_after_seconds(&self) -> Option<u64> {
        let wait = self.retry_after?;
        Some((wait.as_secs() + u64::from(wait.subsec_nanos() > 0)).max(1))
    }

    /// Returns the stable error code.
    #[must_use]
    pub fn code(&self) -> Code {
        self.code
    }

    /// Returns the human-readable description.
    #[must_use]
    pub fn detail(&self) -> &str {
        &self.detail
    }

    /// Returns the offending field, if any.
    #[must_use]
    pub(crate) fn named_field(&self) -> Option<&str> {
        self.members.get("field").and_then(Value::as_str)
    }

    /// Serializes the problem as JSON.
    #[must_use]
    pub fn text(&self) -> String {
        /// The standard members, in their conventional order.
        #[derive(Serialize)]
        struct Document<'a> {
            r#type: String,
            title: &'a str,
            status: u16,
            detail: &'a str,
            code: &'a str,
            #[serde(flatten)]
            members: &'a Map<String, Value>,
        }
        let meaning = self.code.meaning();
        let title = match self.title {
            Title::OfCode => meaning.title,
            Title::LedgerFull => "The shard's ledger is full",
            Title::StorageLimit => "The user's state or the shard's ledger is full",
        };
        let r#type = format!("urn:engage:problem:{}", meaning.name);
        let document = Document { r#type, title, status: meaning.status, detail: &self.detail, code: meaning.name, members: &self.members };
        serde_json::to_string(&document).expect("strings and numbers always serialize")
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code.name(), self.detail)
    }
}

impl ResponseError for Problem {
    fn status_code(&self) -> StatusCode {
        StatusCode::from_u16(self.code.meaning().status).expect("every code has a valid HTTP status")
    }

    fn error_response(&self) -> HttpResponse {
        let mut response = HttpResponse::build(self.status_code());
        response.insert_header((header::CONTENT_TYPE, CONTENT_TYPE)).insert_header((header::CACHE_CONTROL, "no-store"));
        if let Some(seconds) = self.retry_after_seconds() {
            response.insert_header((header::RETRY_AFTER, seconds.to_string()));
        }
        if self.status_code() == StatusCode::UNAUTHORIZED {
            response.insert_header((header::WWW_AUTHENTICATE, "Bearer realm=\"engage\""));
        }
        if let Some((name, value)) = &self.header {
            response.insert_header((*name, value.as_str()));
        }
        response.body(self.text())
    }
}

impl From<BodyError> for Problem {
    fn from(error: BodyError) -> Problem {
        let problem = Problem::new(error.code(), error.to_string());
        match error.field() {
            Some(field) => problem.field(field),
            None => problem,
        }
    }
}

/// Responds with 404 to a path that matches no route.
pub(crate) async fn no_route(request: HttpRequest) -> Result<HttpResponse, Problem> {
    Err(Problem::new(Code::NotFound, format!("unknown route {}; hint: /openapi.json lists all routes", request.uri().path())))
}

/// Returns a fallback route that responds with 405. Allowing GET implies HEAD, which the `exchange` middleware handles.
pub(crate) fn other_methods(allow: impl Into<String>) -> Route {
    let mut allow: String = allow.into();
    if allow.split(", ").any(|method| method == "GET") {
        allow.push_str(", HEAD");
    }
    web::to(move || {
        let problem = Problem::new(Code::MethodNotAllowed, format!("this route only supports {allow}")).with_header("allow", &allow);
        async move { Err::<HttpResponse, Problem>(problem) }
    })
}

/// Converts errors from actix-web's extractors to problems.
pub(crate) fn extractor_errors(app: &mut web::ServiceConfig) {
    let bad = |detail: String| Problem::new(Code::BadRequest, detail);
    app.app_data(web::PathConfig::default().error_handler(move |error, _| bad(format!("the path is not valid: {error}")).into()))
        .app_data(web::QueryConfig::default().error_handler(move |error, _| bad(format!("the query is not valid: {error}")).into()))
        .app_data(web::JsonConfig::default().error_handler(|error, _| json_problem(&error).into()));
}

fn json_problem(error: &JsonPayloadError) -> Problem {
    let code = match error {
        JsonPayloadError::OverflowKnownLength { .. } | JsonPayloadError::Overflow { .. } => Code::TooLarge,
        JsonPayloadError::ContentType => Code::UnsupportedMediaType,
        _ => Code::BadRequest,
    };
    Problem::new(code, format!("invalid request body: {error}"))
}
