//! Records a history from many tasks, in the order that this process observes it. Exceeding the entry limit panics.

use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};

use crate::util::clock;

use super::record::{Entry, Event, Fault, Run, Session};

const ENTRIES_MAX: usize = 4_000_000;

/// A shared handle to a history that is being recorded.
#[derive(Clone)]
pub struct Recorder(Arc<Inner>);

struct Inner {
    /// Microseconds since the start.
    now_us: Box<dyn Fn() -> u64 + Send + Sync>,
    entries: Mutex<Vec<Entry>>,
    sessions: AtomicU64,
    calls: AtomicU64,
}

impl Recorder {
    /// Starts a history in real time.
    #[must_use]
    pub fn begin(lease_ms: u64, request_timeout_ms: u64, seed: u64) -> Recorder {
        Recorder::begin_now(Run { lease_ms, request_timeout_ms, seed, ..Run::default() })
    }

    /// Starts a history in real time and sets `run.wall_ms` from the wall clock.
    #[must_use]
    pub(crate) fn begin_now(run: Run) -> Recorder {
        let start = clock::monotonic();
        let now_us = move || u64::try_from(clock::monotonic().saturating_duration_since(start).as_micros()).unwrap_or(u64::MAX);
        Recorder::begin_at(Run { wall_ms: clock::wall_ms(), ..run }, now_us)
    }

    /// Starts a history with a custom clock. `now_us` returns microseconds since `run.wall_ms`. It is called under the
    /// recorder's lock and must not record entries.
    #[must_use]
    pub fn begin_at(run: Run, now_us: impl Fn() -> u64 + Send + Sync + 'static) -> Recorder {
        let entries = Mutex::new(vec![Entry::at(0, Event::Run(run))]);
        Recorder(Arc::new(Inner { now_us: Box::new(now_us), entries, sessions: AtomicU64::new(1), calls: AtomicU64::new(1) }))
    }

    /// Appends an entry.
    pub fn note(&self, what: Event) {
        let mut entries = self.entries_now();
        // Read the clock under the lock so that timestamps follow the entry order.
        append(&mut entries, (self.0.now_us)(), what);
    }

    /// Appends an entry with an explicit time. A time before the previous entry is raised to that entry's time.
    pub fn note_at(&self, t_us: u64, what: Event) {
        append(&mut self.entries_now(), t_us, what);
    }

    /// Records a fault on a node.
    pub fn fault(&self, node: &str, kind: Fault) {
        self.note(Event::Fault { node: node.to_owned(), kind });
    }

    /// Allocates a session number.
    #[must_use]
    pub fn next_session(&self) -> Session {
        self.0.sessions.fetch_add(1, Ordering::Relaxed)
    }

    /// Allocates a call number.
    #[must_use]
    pub fn next_call(&self) -> u64 {
        self.0.calls.fetch_add(1, Ordering::Relaxed)
    }

    /// Returns a copy of all entries.
    #[must_use]
    pub fn entries(&self) -> Vec<Entry> {
        self.entries_now().clone()
    }

    /// Removes and returns all entries. This avoids a copy at the end of a run.
    #[must_use]
    pub fn take(&self) -> Vec<Entry> {
        std::mem::take(&mut *self.entries_now())
    }

    /// Visits the entries from index `position` onwards and returns the index to continue from.
    pub fn since(&self, position: usize, mut visit: impl FnMut(&Entry)) -> usize {
        let entries = self.entries_now();
        entries.iter().skip(position).for_each(&mut visit);
        entries.len()
    }

    fn entries_now(&self) -> MutexGuard<'_, Vec<Entry>> {
        self.0.entries.lock().expect("lock is not poisoned")
    }
}

fn append(entries: &mut Vec<Entry>, t_us: u64, what: Event) {
    assert!(entries.len() < ENTRIES_MAX, "the history is too long");
    let t = entries.last().map_or(t_us, |last| last.t.max(t_us));
    entries.push(Entry::at(t, what));
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_never_decrease() {
        let now = Arc::new(AtomicU64::new(0));
        let seen = Arc::clone(&now);
        let recorder = Recorder::begin_at(Run { wall_ms: 5, ..Run::default() }, move || seen.load(Ordering::Relaxed));
        now.store(700, Ordering::Relaxed);
        recorder.note(Event::CaughtUp { session: recorder.next_session() });
        recorder.note_at(300, Event::CaughtUp { session: recorder.next_session() });
        recorder.note_at(900, Event::CaughtUp { session: recorder.next_session() });
        let times: Vec<u64> = recorder.entries().iter().map(|entry| entry.t).collect();
        assert_eq!(times, [0, 700, 700, 900]);
    }
}
