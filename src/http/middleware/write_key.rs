//! Authenticates an analytics batch that has its key only in the body, as `writeKey`.
//!
//! Anyone can send such a request, so until its key is found it gets no more time than request headers do, and takes
//! none of the slots of authenticated requests. The bodies share a memory budget that is charged as bytes arrive, so a
//! stalled request costs only its connection.

use std::sync::Arc;
use std::time::Duration;

use actix_web::dev::{Payload, ServiceRequest};
use actix_web::{HttpMessage as _, web};
use bytes::{Bytes, BytesMut};
use futures_util::StreamExt as _;
use metrics::counter;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

use super::auth::{ApiKeys, Caller, unauthorized};
use crate::http::problem::Problem;
use crate::http::request::batch_body::{BODY_MAX_BYTES, Encoding};
use crate::protocol::api::analytics;
use crate::protocol::code::Code;
use crate::telemetry::names::LIMITED_TOTAL;

/// Limit on the received bytes of all unauthenticated bodies.
const BUDGET_BYTES: usize = 8 * BODY_MAX_BYTES;
/// Limit on the bodies that are decompressed and searched concurrently.
const SEARCHES_MAX: usize = 2;

/// Reads write keys from request bodies, within the limits for unauthenticated callers.
pub(crate) struct WriteKeyReader {
    timeout: Duration,
    budget: Arc<Semaphore>,
    searches: Arc<Semaphore>,
}

impl WriteKeyReader {
    /// Creates the reader. `timeout` limits the wait for a body, and again the wait for its search.
    pub(crate) fn new(timeout: Duration) -> WriteKeyReader {
        WriteKeyReader { timeout, budget: Arc::new(Semaphore::new(BUDGET_BYTES)), searches: Arc::new(Semaphore::new(SEARCHES_MAX)) }
    }

    /// Identifies the caller, and puts the body back for the handler.
    pub(crate) async fn caller(&self, keys: &ApiKeys, request: &mut ServiceRequest) -> Result<Caller, Problem> {
        let encoding = Encoding::of(request.headers())?;
        let received = tokio::time::timeout(self.timeout, self.receive(request.take_payload())).await;
        let (body, charges) = received.map_err(|_| missing(&format!("the body was not received within {:?}", self.timeout)))??;
        let Ok(Ok(turn)) = tokio::time::timeout(self.timeout, Arc::clone(&self.searches).acquire_owned()).await else { return Err(busy()) };
        let encoded = body.clone();
        // The closure holds the permits, because it keeps running if the caller disconnects.
        let search = web::block(move || {
            let _permits = (turn, charges);
            encoding.decode(encoded).map(|json| analytics::write_key(&json))
        });
        let key = match search.await.map_err(|error| Problem::new(Code::Internal, format!("cannot parse the batch: {error}")))? {
            Ok(key) => key.ok_or_else(|| missing("the body is not a JSON object with a `writeKey`"))?,
            Err(problem) if problem.code() == Code::TooLarge => return Err(problem),
            Err(problem) => return Err(missing(problem.detail())),
        };
        request.set_payload(Payload::from(body));
        keys.caller_of_write_key(key.as_bytes())
    }

    /// Returns the body and its share of the budget.
    async fn receive(&self, mut payload: Payload) -> Result<(Bytes, OwnedSemaphorePermit), Problem> {
        let charge = |bytes: usize| {
            let permits = Arc::clone(&self.budget).try_acquire_many_owned(u32::try_from(bytes).unwrap_or(u32::MAX));
            permits.map_err(|_| busy())
        };
        let (mut body, mut charges) = (BytesMut::new(), charge(0)?);
        while let Some(chunk) = payload.next().await {
            let chunk = chunk.map_err(|error| missing(&format!("the body cannot be read: {error}")))?;
            if body.len() + chunk.len() > BODY_MAX_BYTES {
                return Err(Problem::new(
                    Code::TooLarge,
                    format!("the body is larger than {BODY_MAX_BYTES} bytes; hint: send smaller batches"),
                ));
            }
            charges.merge(charge(chunk.len())?);
            body.extend_from_slice(&chunk);
        }
        Ok((body.freeze(), charges))
    }
}

fn missing(cause: &str) -> Problem {
    unauthorized(&format!("the API key is missing, and {cause}; hint: send `Authorization: Bearer <api key>`"))
}

fn busy() -> Problem {
    counter!(LIMITED_TOTAL, "limit" => "unauthenticated_batches").increment(1);
    Problem::new(Code::RateLimited, "too many batches without an `Authorization` header are in flight; hint: try again in a second")
}
