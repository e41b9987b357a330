//! Lets a connection pass from one future to another while the server still counts it as one connection. The first
//! future, including its HTTP buffers, is dropped at the handover. This module is independent of HTTP and WebSocket.

use std::cell::Cell;
use std::pin::Pin;
use std::task::{Context, Poll};

use actix_service::{Service, ServiceFactory};
use futures_util::future::LocalBoxFuture;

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
pub(crate) struct SlotService<F>(pub(crate) F);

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
        Box::pin(async move { Ok(SlotService(made.await?)) })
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
        ConnectionSlot(SlotHolder::First(Box::pin(self.0.call(io))))
    }
}

/// A future that runs a connection across handovers and completes when its last holder does.
pub(crate) struct ConnectionSlot<E>(SlotHolder<E>);

enum SlotHolder<E> {
    First(LocalBoxFuture<'static, Result<(), E>>),
    Next(LocalBoxFuture<'static, ()>),
}

impl<E> Future for ConnectionSlot<E> {
    type Output = Result<(), E>;

    fn poll(mut self: Pin<&mut Self>, task: &mut Context<'_>) -> Poll<Self::Output> {
        loop {
            let ended = match &mut self.0 {
                SlotHolder::First(first) => first.as_mut().poll(task),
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
    use std::rc::Rc;

    #[tokio::test]
    async fn handover_drops_first_future() {
        let held = Rc::new([0u8; 64]);
        let watched = Rc::downgrade(&held);
        let mut kept = ConnectionSlot::<()>(SlotHolder::First(Box::pin(std::future::poll_fn(move |_| {
            // Stands for the buffers that the HTTP future holds until it is dropped.
            let _ = &held;
            then(Box::pin(tokio::task::yield_now()));
            Poll::Ready(Ok(()))
        }))));
        assert!(futures_util::poll!(&mut kept).is_pending(), "the second future holds the connection");
        assert_eq!(watched.strong_count(), 0);
        assert_eq!(kept.await, Ok(()));
    }

    #[tokio::test]
    async fn slot_without_handover_ends_with_first_future() {
        assert_eq!(ConnectionSlot(SlotHolder::First(Box::pin(async { Err(7) }))).await, Err(7));
    }
}
