//! Lets a connection pass from one future to another while the server still counts it as one connection. The first
//! future, including its HTTP buffers, is dropped at the handover.

use std::cell::Cell;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use actix_service::{Service, ServiceFactory};
use futures_util::future::LocalBoxFuture;

use super::idle_connections::{IdleConnections, TrackedConnection};

thread_local! {
    /// Set by a connection future during its last poll. The [`ConnectionSlot`] that polled it takes the value before
    /// anything else runs on the thread.
    static NEXT: Cell<Option<LocalBoxFuture<'static, ()>>> = const { Cell::new(None) };
}

/// Hands the connection over to `next`. The calling future must complete in the same poll.
pub(crate) fn then(next: LocalBoxFuture<'static, ()>) {
    NEXT.set(Some(next));
}

/// Wraps a service so that each connection runs in a [`ConnectionSlot`].
pub(super) struct SlotService<F>(pub(super) F, pub(super) Rc<IdleConnections>);

impl<F, Io> ServiceFactory<Io> for SlotService<F>
where
    F: ServiceFactory<Io, Config = (), Response = ()>,
    F::Service: 'static,
    F::Future: 'static,
    <F::Service as Service<Io>>::Future: 'static,
{
    type Response = ();
    type Error = F::Error;
    type Config = ();
    type Service = SlotService<F::Service>;
    type InitError = F::InitError;
    type Future = LocalBoxFuture<'static, Result<Self::Service, F::InitError>>;

    fn new_service(&self, (): ()) -> Self::Future {
        let made = self.0.new_service(());
        let connections = Rc::clone(&self.1);
        Box::pin(async move { Ok(SlotService(made.await?, connections)) })
    }
}

impl<S, Io> Service<Io> for SlotService<S>
where
    S: Service<Io, Response = ()>,
    S::Future: 'static,
{
    type Response = ();
    type Error = S::Error;
    type Future = ConnectionSlot<S::Error>;

    fn poll_ready(&self, task: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(task)
    }

    fn call(&self, io: Io) -> ConnectionSlot<S::Error> {
        ConnectionSlot(SlotHolder::First(Box::pin(self.0.call(io))), self.1.open())
    }
}

/// A future that runs a connection across handovers and completes when its last holder does.
pub(crate) struct ConnectionSlot<E>(SlotHolder<E>, TrackedConnection);

enum SlotHolder<E> {
    First(LocalBoxFuture<'static, Result<(), E>>),
    Next(LocalBoxFuture<'static, ()>),
}

impl<E> Future for ConnectionSlot<E> {
    type Output = Result<(), E>;

    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Self::Output> {
        loop {
            let ConnectionSlot(holder, tracked) = &mut *self;
            let ended = match holder {
                SlotHolder::First(first) => tracked.poll(first.as_mut(), task),
                SlotHolder::Next(next) => next.as_mut().poll(task).map(Ok),
            };
            match NEXT.take() {
                Some(next) => self.0 = SlotHolder::Next(next),
                None => return ended,
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn handover_drops_first_future() {
        let held = Rc::new([0u8; 64]);
        let watched = Rc::downgrade(&held);
        let mut kept = ConnectionSlot::<()>(
            SlotHolder::First(Box::pin(std::future::poll_fn(move |_| {
                // Stands for the buffers that the HTTP future holds until it is dropped.
                let _ = &held;
                then(Box::pin(tokio::task::yield_now()));
                Poll::Ready(Ok(()))
            }))),
            IdleConnections::new(100).open(),
        );
        assert!(futures_util::poll!(&mut kept).is_pending(), "the second future holds the connection");
        assert_eq!(watched.strong_count(), 0);
        assert_eq!(kept.await, Ok(()));
    }

    #[tokio::test]
    async fn slot_without_handover_ends_with_first_future() {
        assert_eq!(ConnectionSlot(SlotHolder::First(Box::pin(async { Err(7) })), IdleConnections::new(100).open()).await, Err(7));
    }
}
