//! A simulated process: a Tokio runtime with a paused clock, which the world advances tick by tick. Dropping a host
//! kills all its tasks.

use std::future::Future;
use std::time::Duration;

use engage::util::clock::{self, Clocks};
use tokio::runtime::{Builder, Runtime};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::task::LocalSet;

use crate::determinism::time::{begin_tick, set_now};
use crate::determinism::trace;
use crate::network::message::{Address, Message};

pub struct Host {
    pub address: Address,
    name: String,
    // An `Option` so that `drop` can destroy the tasks inside the runtime's context.
    local: Option<LocalSet>,
    runtime: Runtime,
    clocks: Clocks,
    inbox: UnboundedSender<Message>,
}

impl Host {
    /// Creates a host that runs `main`. `wall_ms` is the initial time of its wall clock.
    pub fn start<F>(address: Address, (name, wall_ms): (&str, i64), main: impl FnOnce(UnboundedReceiver<Message>) -> F) -> Host
    where
        F: Future<Output = ()> + 'static,
    {
        let runtime = Builder::new_current_thread().enable_time().start_paused(true).build().expect("failed to build a runtime");
        let (inbox, messages) = unbounded_channel();
        let start = runtime.block_on(async { clock::monotonic() });
        let local = LocalSet::new();
        local.spawn_local(main(messages));
        // In production this value is a static. Leaking it costs a few bytes per host.
        let clocks = Clocks { start, wall_at_start_ms: wall_ms, agreement: Box::leak(Box::default()) };
        Host { address, name: name.to_owned(), local: Some(local), runtime, clocks, inbox }
    }

    /// Runs the host for one tick.
    pub fn run(&self, at_us: u64, tick: Duration) {
        trace::enter(at_us, &self.name);
        self.block_on(async {
            begin_tick(at_us);
            tokio::time::sleep(tick).await;
        });
        set_now(at_us);
    }

    /// Advances the host's clocks by the length of a pause.
    pub fn advance_clocks(&self, by: Duration) {
        self.block_on(tokio::time::advance(by));
    }

    /// Shifts the wall clock. The monotonic clock is unaffected.
    pub fn jump_wall_clock(&mut self, by_ms: i64) {
        self.clocks.wall_at_start_ms += by_ms;
    }

    /// Puts a message into the host's inbox.
    pub fn deliver(&self, message: Message) {
        // The send fails only if the main task has ended.
        let _ = self.inbox.send(message);
    }

    /// Runs a future to completion on this host.
    pub fn block_on<F: Future>(&self, future: F) -> F::Output {
        clock::simulate(Some(self.clocks));
        let local = self.local.as_ref().expect("only `drop` takes the task set");
        let output = self.runtime.block_on(local.run_until(future));
        clock::simulate(None);
        output
    }
}

impl Drop for Host {
    fn drop(&mut self) {
        clock::simulate(Some(self.clocks));
        let _runtime = self.runtime.enter();
        self.local.take();
        clock::simulate(None);
    }
}
