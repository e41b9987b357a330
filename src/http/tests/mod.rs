//! Tests of the HTTP API routes, with fakes for the rest of the node.

mod fakes;
mod fake_members;
mod publish;
mod users;
mod outcome_feed;
mod webhooks;
mod rejections;
mod cluster;
mod campaign_consistency;
mod merges;

use actix_web::body::to_bytes;
use actix_web::dev::ServiceResponse;
use actix_web::http::header::{AUTHORIZATION, HeaderMap};
use actix_web::http::{Method, StatusCode};
use actix_web::test::TestRequest;
use actix_web::{App, test, web};
use bytes::Bytes;
use serde_json::Value;
use std::sync::Arc;

use self::fakes::FakeNode;
use super::admin::health;
use super::clients::edge;
use super::{console, problem, routes, survey_page, views, visitors};
use crate::ledger::model::time::Millis;
use crate::services::campaigns::{self, Campaigns};
use crate::services::merges::Merges;

/// A fully read response.
struct TestResponse {
    status: StatusCode,
    headers: HeaderMap,
    body: Bytes,
}

impl TestResponse {
    fn json(&self) -> Value {
        serde_json::from_slice(&self.body).unwrap_or_else(|error| panic!("{error}: {:?}", self.body))
    }

    fn header(&self, name: &str) -> &str {
        self.headers.get(name).unwrap_or_else(|| panic!("missing header {name}")).to_str().unwrap()
    }

    /// Asserts that the response is a complete problem document with this status and code, and returns it.
    #[track_caller]
    fn problem(&self, status: u16, code: &str) -> Value {
        assert_eq!(self.header("content-type"), "application/problem+json", "{:?}", self.body);
        let problem = self.json();
        assert_eq!((self.status.as_u16(), problem["code"].as_str()), (status, Some(code)), "{problem}");
        assert_eq!(problem["status"], status);
        assert_eq!(problem["type"], format!("urn:engage:problem:{code}"));
        assert!(problem["title"].is_string() && problem["detail"].is_string(), "{problem}");
        problem
    }
}

/// Builds a request with the admin key.
fn admin(method: Method, path: &str) -> TestRequest {
    TestRequest::with_uri(path).method(method).insert_header((AUTHORIZATION, "Bearer admin-key"))
}

/// Sends a request and returns the response without reading its body.
async fn start(node: &FakeNode, request: TestRequest) -> ServiceResponse {
    let (api, cluster) = (web::Data::from(Arc::clone(&node.api)), web::Data::from(Arc::clone(&node.cluster)));
    let campaigns = Campaigns::new(campaigns::CampaignsParts {
        users: node.users.clone(),
        read: node.read.clone(),
        owners: node.members.clone(),
        keep: Millis(3_600_000),
        responses_max_bytes: u64::MAX,
    });
    let app = App::new()
        .app_data(api)
        .app_data(cluster)
        .app_data(web::Data::from(campaigns))
        .app_data(web::Data::from(Merges::new(node.users.clone(), node.read.clone())))
        .configure(routes::routes)
        .configure(health::routes)
        .configure(edge::routes)
        .configure(console::routes)
        .configure(visitors::routes)
        .configure(survey_page::routes)
        .configure(views::routes);
    let app = app.default_service(web::to(problem::no_route));
    let app = test::init_service(app).await;
    match test::try_call_service(&app, request.to_request()).await {
        Ok(response) => response.map_into_boxed_body(),
        Err(error) => {
            let request = TestRequest::default().to_http_request();
            ServiceResponse::new(request, error.error_response())
        }
    }
}

/// Sends a request and reads the whole response.
async fn send(node: &FakeNode, request: TestRequest) -> TestResponse {
    let response = start(node, request).await;
    let (status, headers) = (response.status(), response.headers().clone());
    let body = to_bytes(response.into_body()).await.unwrap_or_else(|error| panic!("{error}"));
    TestResponse { status, headers, body }
}
