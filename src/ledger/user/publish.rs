//! Queues a publish.

use super::idempotency::MatchedDelivery;
use super::state::delivery::buffered_bytes;
use super::{Context, Delivery, OutcomeSubject, Spread, User};
use crate::ledger::model::content::Content;
use crate::ledger::model::engagement::{Engagement, Scope};
use crate::ledger::model::reply::{PublishReply, State};
use crate::ledger::model::window::Window;
use crate::ledger::outcomes::outcome::OutcomeKind;

impl User {
    /// Decides a publish: revises or reports an existing delivery, rejects the publish if a limit is reached, or queues
    /// a new delivery and offers it if possible.
    pub fn publish(&mut self, context: &mut Context<'_>, engagement: &Engagement) -> PublishReply {
        if let Some(known) = self.find_duplicate(context, engagement) {
            if let Some(reply) = self.revise(context, engagement, &known) {
                return reply;
            }
            let MatchedDelivery { window, state, step, closes_at, fingerprint, .. } = known;
            if mutant!(LastPublishWins)
                && let Some(index) = self.buffer.position(|delivery| delivery.is_of(&engagement.id))
            {
                let first = self.buffer.remove(index);
                self.buffer.insert(Delivery { content: Content::of(engagement), ..first });
            }
            return match fingerprint {
                Some(first) if first != engagement.fingerprint => PublishReply::Different { window, state },
                _ => PublishReply::Duplicate { window, state, step, closes_at },
            };
        }
        let content = Content::of(engagement);
        if let Err(limit) = self.reserve_buffer_space(context, buffered_bytes(&content), context.settings.buffer()) {
            return PublishReply::Full(limit);
        }
        let session = self.ensure_window(context);
        let window = match engagement.window {
            Some(length) => Window::open(context.next_window(), context.at, length),
            None if context.settings.version.delivery_shares_session_window() => session,
            // The delivery gets a full window length from now, but its key uses the current session window's ID.
            None => {
                // A session window opened under a longer `window_length` can outlast this delivery's record. Using its
                // ID would allow the same key to be issued twice.
                let outlives = context.settings.version.avoids_window_id_reuse()
                    && session.closes_at > context.at.plus(context.settings.window_length);
                let id = if outlives || self.reset_in == session.id { context.next_window() } else { session.id };
                Window::open(id, context.at, context.settings.window_length)
            }
        };
        self.insert(context, engagement, window, content);
        // Offer first, so that the reply has the delivery's current state.
        self.make_offers(context);
        let state = self.buffer.of(&engagement.id).find(|delivery| delivery.window == window.id).map_or(State::Queued, |d| d.state);
        PublishReply::Queued { window: window.id, state, closes_at: window.closes_at }
    }

    fn insert(&mut self, context: &mut Context<'_>, engagement: &Engagement, window: Window, content: Content) {
        self.last_sequence += 1;
        context.report(OutcomeKind::Published, OutcomeSubject::engagement(engagement.id.clone(), Some(window.id)));
        let ttl_ends_at = engagement.ttl.map_or(window.closes_at, |ttl| context.at.plus(ttl));
        let spread = Spread {
            sequence: self.last_sequence,
            window: window.id,
            published_at: context.at,
            closes_at: window.closes_at,
            expires_at: ttl_ends_at.min(window.closes_at),
            has_deliveries: false,
            ended: None,
            content: context.recent.share(content),
        };
        match engagement.scope {
            Scope::Device => self.spreads.push(spread),
            Scope::User => self.buffer.insert(spread.into_delivery()),
        }
    }

    /// Returns the session window, opening one if necessary.
    pub fn ensure_window(&mut self, context: &mut Context<'_>) -> Window {
        if let Some(window) = self.window {
            return window;
        }
        let window = Window::open(context.next_window(), context.at, context.settings.window_length);
        self.window = Some(window);
        window
    }
}
