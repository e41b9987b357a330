//! Proposes a connection's requests for campaigns, and responds to them.

use actix::Context;

use super::User;
use crate::ledger::Command;
use crate::ledger::model::reply::RequestReply;
use crate::session::messages::Item;
use crate::session::owner::work::{CampaignRequest, QueuedCommand, ReplyTo, StepOutput};

/// Retries while a merge is in progress. They take about three seconds. The edge then lets the request time out.
const RETRIES_MAX: u32 = 5;

impl User {
    /// Queues a request, or rejects it if the queue is full.
    pub(super) fn queue_request(&mut self, output: &mut StepOutput, request: CampaignRequest) {
        // If the connection has re-attached since, its edge has repeated the request.
        let Some(attached) = self.attached.of_attempt(request.attempt) else { return };
        if self.queue_is_full() {
            return output.send(request.attempt.connection, Item::NotTaken { number: request.number });
        }
        let command = Command::Request { user: self.user.clone(), device: attached.device.clone(), id: request.id.clone() };
        self.queue.push_back(QueuedCommand { command, reply_to: ReplyTo::Request(request) });
    }

    pub(super) fn respond_to_request(&self, output: &mut StepOutput, request: &CampaignRequest, reply: RequestReply) {
        if self.attached.of_attempt(request.attempt).is_some() {
            output.send(request.attempt.connection, Item::Requested { number: request.number, reply });
        }
    }

    /// Repeats a request that the ledger cannot decide until a merge has finished.
    pub(super) fn retry_request(&mut self, request: CampaignRequest, context: &mut Context<Self>) {
        if request.tries >= RETRIES_MAX {
            return;
        }
        self.after_backoff(request.tries, context, move |user| {
            let mut output = StepOutput::default();
            user.queue_request(&mut output, CampaignRequest { tries: request.tries + 1, ..request });
            user.send_output(output);
        });
    }
}
