//! Valid and invalid histories of a job queue.

use super::samples::Sample;
use crate::tools::history::check_history;
use crate::tools::history::record::JobResult::{self, Duplicate, Expired, Queued, Withdrawn};
use crate::tools::history::record::{Event, Fault, Key, Targets};

fn job(results: &[JobResult]) -> Sample {
    let respond =
        |sample: Sample, result: &JobResult| sample.then(Event::Job { user: "u".to_owned(), id: "x".to_owned(), result: *result });
    results.iter().fold(Sample::new(Targets::Active), respond)
}

/// Adds a delivery that only the end of the run reveals.
fn with_delivery(sample: Sample, window: &str) -> Sample {
    sample.then(Event::Last { key: Key::new("u", "x", window), state: "queued".to_owned() })
}

fn broken_rules(sample: &Sample) -> Vec<&'static str> {
    check_history(&sample.entries).violations.iter().map(|found| found.rule).collect()
}

#[test]
fn second_delivery_of_a_job_is_detected() {
    for first in [Queued, Duplicate, Expired] {
        assert_eq!(broken_rules(&job(&[first, Queued])), ["G3"], "{first:?}");
    }
    assert_eq!(broken_rules(&job(&[Withdrawn, Queued])), ["G10"]);
    assert_eq!(broken_rules(&with_delivery(with_delivery(job(&[Duplicate]), "w1"), "w2")), ["G3"]);
}

#[test]
fn valid_jobs_pass() {
    let cases = [
        ("repeated", with_delivery(job(&[Queued, Duplicate, Withdrawn, Duplicate, Expired]), "w1")),
        ("overtaken", job(&[Withdrawn, Duplicate])),
        ("clock set back", job(&[Expired, Queued]).fault("n1", Fault::ClockJump)),
    ];
    for (name, sample) in cases {
        assert_eq!(broken_rules(&sample), [""; 0], "{name}");
    }
}
