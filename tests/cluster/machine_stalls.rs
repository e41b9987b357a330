//! Checks that the load excuses a timeout only if the machine has stalled.

use std::time::Duration;

use engage::tools::history::check_history;
use engage::tools::history::record::Event;
use engage::tools::history::recorder::Recorder;

use crate::load::REQUEST_TIMEOUT_MS;
use crate::load::stalls::record_if_slow;
use crate::support::wait::pass;

#[tokio::test(start_paused = true)]
async fn only_a_recent_stall_excuses_a_timeout() {
    for (sync_ms, later_s, violation_count) in [(90, 1, 1), (400, 1, 0), (400, 10, 1)] {
        let history = Recorder::begin(3_000, REQUEST_TIMEOUT_MS, 1);
        record_if_slow(&history, pass(Duration::from_millis(sync_ms))).await;
        pass(Duration::from_secs(later_s)).await;
        history.note(Event::TakeBack { call: 1, user: "ann".to_owned(), id: "nps".to_owned() });
        history.note(Event::GaveUp { call: 1, why: "503".to_owned() });
        let violations = check_history(&history.entries()).violations;
        assert_eq!(violations.len(), violation_count, "{later_s} s after a sync of {sync_ms} ms: {violations:?}");
    }
}
