//! Error responses of the demo server.

use std::fmt;

use actix_web::http::{StatusCode, header};
use actix_web::{HttpResponse, ResponseError};
use serde_json::json;

use super::DemoError;
use crate::client::ApiError;

/// An error that is sent as a problem document, like those of the nodes.
#[derive(Debug)]
pub(super) struct Problem {
    status: StatusCode,
    code: String,
    detail: String,
}

impl Problem {
    /// The request did not come from the demo page.
    pub(super) fn foreign(detail: &str) -> Problem {
        Problem { status: StatusCode::FORBIDDEN, code: "forbidden".to_owned(), detail: detail.to_owned() }
    }

    /// The named resource or action does not exist.
    pub(super) fn unknown(what: &str) -> Problem {
        Problem { status: StatusCode::NOT_FOUND, code: "not_found".to_owned(), detail: format!("unknown {what}") }
    }

    /// No node could handle the request.
    pub(super) fn unavailable(detail: impl fmt::Display) -> Problem {
        Problem { status: StatusCode::SERVICE_UNAVAILABLE, code: "unavailable".to_owned(), detail: detail.to_string() }
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: {}", self.code, self.detail)
    }
}

impl ResponseError for Problem {
    fn status_code(&self) -> StatusCode {
        self.status
    }

    fn error_response(&self) -> HttpResponse {
        let body = json!({ "status": self.status.as_u16(), "code": self.code, "detail": self.detail });
        HttpResponse::build(self.status).insert_header((header::CONTENT_TYPE, "application/problem+json")).body(body.to_string())
    }
}

impl From<ApiError> for Problem {
    fn from(error: ApiError) -> Problem {
        match error {
            ApiError::Problem(problem) => Problem {
                status: StatusCode::from_u16(problem.status).unwrap_or(StatusCode::BAD_GATEWAY),
                code: problem.code,
                detail: problem.detail,
            },
            other => Problem::unavailable(other),
        }
    }
}

impl From<DemoError> for Problem {
    fn from(error: DemoError) -> Problem {
        match error {
            DemoError::Api(error) => error.into(),
            other => Problem { status: StatusCode::INTERNAL_SERVER_ERROR, code: "internal".to_owned(), detail: other.to_string() },
        }
    }
}
