//! `engage bench`: each job reports its results and removes its temporary files.

use std::time::Duration;

use serde_json::Value;

use crate::support::runner::{CommandOutput, run_for};

/// Long enough to start the nodes and finish a short run on a busy machine.
const DEADLINE: Duration = Duration::from_secs(180);
/// The lengths of successive runs. See [`expect_results`].
const SPANS: [&str; 3] = ["1s", "4s", "16s"];

fn bench(arguments: &[&str]) -> CommandOutput {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let temp_dir = folder.path().to_str().expect("a UTF-8 path");
    let arguments: Vec<&str> = ["bench"].iter().chain(arguments).copied().collect();
    let output = run_for(&arguments, &[("TMPDIR", temp_dir)], DEADLINE);
    let leftovers: Vec<_> = folder.path().read_dir().expect("the path exists").flatten().map(|entry| entry.file_name()).collect();
    assert!(leftovers.is_empty(), "{arguments:?} left {leftovers:?}");
    output
}

/// Runs a job for `span` and returns its report. The run must keep every guarantee.
fn run_job(arguments: &[&str], span: &str) -> Value {
    let output = bench(&[arguments, &["--span", span, "--warm-up", "500ms", "--json"]].concat());
    output.succeeds();
    let report: Value = serde_json::from_str(&output.stdout).expect("valid JSON");
    assert_eq!(report["broken"], serde_json::json!([]));
    report
}

/// Runs a job until its results satisfy `is_expected`, and returns that report.
///
/// One stall can leave a short run with few samples or none, so each run is longer than the last. A run that fails or
/// breaks a guarantee fails the test and is not repeated.
#[track_caller]
fn expect_results(arguments: &[&str], is_expected: impl Fn(&Value) -> bool) -> Value {
    for span in SPANS {
        let report = run_job(arguments, span);
        if is_expected(&report) {
            return report;
        }
        println!("unexpected results after {span}: {report}");
    }
    panic!("no run of {arguments:?} had the expected results");
}

/// Returns a metric of the report. A missing metric is NaN, which fails every comparison.
fn metric(report: &Value, key: &str) -> f64 {
    report["figures"][key].as_f64().unwrap_or(f64::NAN)
}

#[test]
fn delivery_rate_and_latency_are_reported_and_plotted() {
    let plot = tempfile::NamedTempFile::new().expect("a temporary file");
    let path = plot.path().to_str().expect("a UTF-8 path");
    let report = expect_results(&["deliver", "--nodes", "3", "--shards", "3", "--users", "20", "--plot", path], |report| {
        metric(report, "deliveries_per_second") > 1.0 && metric(report, "publish_to_confirm_p50_ms") > 0.0
    });
    assert!(metric(&report, "publish_to_confirm_p50_ms") <= metric(&report, "publish_to_confirm_max_ms"));
    let svg = std::fs::read_to_string(path).expect("the path exists");
    assert!(svg.starts_with("<svg") && svg.contains("<polyline"), "{svg}");
}

#[test]
#[ignore = "slow"]
fn slow_disk_is_reported_separately() {
    let report = expect_results(&["deliver", "--shards", "6", "--users", "60", "--rate", "60", "--slow-disk", "400ms"], |report| {
        metric(report, "syncs_2_p50_ms") > 250.0 && metric(report, "offer_elsewhere_p50_ms") > 0.0
    });
    // The metric is reported even if the slow node leads no shard.
    assert!(report["figures"]["offer_on_slow_disk_p50_ms"].is_number(), "{report}");
    let rejected = bench(&["recover", "--slow-disk", "20ms"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("--slow-disk requires `deliver`"), "{}", rejected.stderr);
}

#[test]
fn commit_delay_batches_syncs() {
    let job = ["deliver", "--nodes", "1", "--shards", "2", "--users", "100", "--rate", "200", "--commit-delay", "100ms"];
    // Without the delay, each delivery would need two syncs and be much faster.
    expect_results(&job, |report| metric(report, "syncs_per_delivery") < 1.0 && metric(report, "publish_to_confirm_p50_ms") > 50.0);
    let rejected = bench(&["deliver", "--commit-delay", "25s"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("--commit-delay is out of range; hint: 0s to 100ms"), "{}", rejected.stderr);
}

#[test]
fn requested_rate_is_maintained() {
    let job = ["deliver", "--nodes", "1", "--memory", "--users", "20", "--rate", "50"];
    expect_results(&job, |report| (35.0..=65.0).contains(&metric(report, "deliveries_per_second")));
}

#[test]
fn recovery_offers_each_waiting_delivery_once() {
    let report = run_job(&["recover", "--nodes", "1", "--memory", "--users", "30", "--waiting", "4"], SPANS[0]);
    assert_eq!((metric(&report, "offers"), metric(&report, "second_offers")), (120.0, 0.0));
}

#[test]
#[ignore = "slow"]
fn idle_connections_are_measured() {
    let report = run_job(&["idle", "--nodes", "1", "--memory", "--users", "200"], SPANS[0]);
    assert!(metric(&report, "hellos_per_second") > 1.0, "{report}");
}

#[test]
#[ignore = "slow"]
fn page_views_are_counted() {
    let report = run_job(&["page-views", "--nodes", "1", "--shards", "2", "--users", "5", "--rate", "4"], SPANS[0]);
    assert_eq!(metric(&report, "page_views"), 25.0, "{report}");
    assert!(report["errors"]["unexpected message: offer"].is_null(), "{report}");
    for key in ["server_cpu_ms_per_view", "disk_bytes_per_view", "hello_p99_ms"] {
        assert!(report["figures"][key].is_number(), "{key}: {report}");
    }
    let rejected = bench(&["page-views", "--users", "5", "--rate", "100"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("page views would overlap"), "{}", rejected.stderr);
}

#[test]
#[ignore = "slow"]
fn page_views_defer_a_waiting_survey() {
    let job = ["page-views", "--waiting-survey", "--nodes", "1", "--memory", "--shards", "2", "--users", "5", "--rate", "4"];
    expect_results(&job, |report| (metric(report, "page_views"), metric(report, "deferred_offers")) == (25.0, 25.0));
    let rejected = bench(&["deliver", "--waiting-survey"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("use --waiting-survey with page-views"), "{}", rejected.stderr);
}

#[test]
#[ignore = "slow"]
fn page_views_are_compared_with_conditions() {
    let job = ["page-views", "--conditions", "8", "--nodes", "1", "--memory", "--shards", "2", "--users", "5", "--rate", "4"];
    let report = run_job(&job, SPANS[0]);
    assert_eq!((metric(&report, "campaigns"), metric(&report, "page_views")), (8.0, 25.0), "{report}");
    assert!(metric(&report, "baseline_cpu_ms_per_view") >= 0.0 && metric(&report, "server_cpu_ms_per_view") >= 0.0, "{report}");
    let rejected = bench(&["deliver", "--conditions", "8"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("use --conditions with page-views"), "{}", rejected.stderr);
}

#[test]
fn unnamed_events_cause_no_commit() {
    let report = run_job(&["events", "--memory", "--shards", "2", "--users", "50", "--batch", "10"], "300ms");
    assert!(metric(&report, "events_per_second") > 0.0 && metric(&report, "commands_committed") == 0.0, "{report}");
}

#[test]
fn triggers_are_compared_with_publishes() {
    let report = run_job(&["triggers", "--nodes", "1", "--memory", "--shards", "2", "--users", "20", "--rate", "40"], SPANS[0]);
    assert_eq!((metric(&report, "events"), metric(&report, "publishes")), (10.0, 10.0), "{report}");
    assert!(metric(&report, "ratio_p50") > 0.0 && metric(&report, "ratio_p99") > 0.0, "{report}");
}

#[test]
#[ignore = "slow"]
fn attributes_are_measured() {
    let report = run_job(&["attributes", "--memory", "--shards", "1", "--users", "250"], "300ms");
    assert!(metric(&report, "users") == 250.0 && metric(&report, "ledger_bytes_per_user") > 0.0, "{report}");
    assert!(metric(&report, "memory_bytes_per_user").is_finite() && metric(&report, "marginal_bytes_per_user").is_finite(), "{report}");
}

#[test]
#[ignore = "slow"]
fn estimates_are_compared_with_the_true_counts() {
    let report = run_job(&["estimates", "--memory", "--shards", "2", "--users", "250", "--rate", "40"], SPANS[0]);
    assert!(metric(&report, "estimates") >= 10.0 && metric(&report, "error_max_percent") == 0.0, "{report}");
}

#[test]
#[ignore = "slow"]
fn history_is_compared_at_two_points() {
    let report = run_job(&["history", "--shards", "2", "--users", "20", "--campaigns", "4"], SPANS[0]);
    assert!(metric(&report, "early_ledger_mib") > 0.0 && metric(&report, "errors") == 0.0, "{report}");
    assert!(["resident_mib", "list_ms", "restart_s"].iter().all(|key| metric(&report, &format!("ratio_{key}")) > 0.0), "{report}");
}

#[test]
#[ignore = "slow"]
fn freeing_is_measured() {
    let report = run_job(&["history", "--freeing", "--memory", "--shards", "1", "--users", "2000", "--rate", "20"], SPANS[0]);
    assert!(metric(&report, "users_completed") == 2000.0 && metric(&report, "freed_mib") > 0.0, "{report}");
}

#[test]
fn every_visitor_completes_the_campaign() {
    let job = ["visitors", "--memory", "--shards", "1", "--users", "10", "--rate", "20", "--visitors", "100", "--arrivals", "100"];
    let report = run_job(&job, SPANS[0]);
    assert!(metric(&report, "visitors_accepted") == 100.0 && metric(&report, "user_failures") == 0.0, "{report}");
}

#[test]
fn campaign_reaches_every_user() {
    let job = ["campaign", "--nodes", "1", "--memory", "--shards", "2", "--users", "40"];
    for rate in [&[][..], &["--rate", "50"][..]] {
        let report = run_job(&[&job[..], rate].concat(), SPANS[0]);
        assert_eq!(metric(&report, "users_reached"), 40.0, "{report}");
        assert_eq!(report["figures"]["publish_to_offer_p99_ms"].is_number(), !rate.is_empty(), "{report}");
    }
}

#[test]
fn acked_campaign_is_confirmed_to_every_user() {
    let report = run_job(&["campaign", "--ack", "--nodes", "1", "--memory", "--shards", "2", "--users", "40"], SPANS[0]);
    assert_eq!(metric(&report, "users_reached"), 40.0, "{report}");
    let rejected = bench(&["deliver", "--ack"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("use --ack with campaign"), "{}", rejected.stderr);
}

#[test]
fn unknown_pid_is_rejected() {
    let rejected = bench(&["deliver", "--url", "http://127.0.0.1:1", "--pid", "4294967295"]);
    assert!(rejected.code == 1 && rejected.stderr.contains("cannot read the CPU time of process"), "{}", rejected.stderr);
}

#[test]
fn commits_are_measured() {
    let job = ["commit", "--nodes", "1", "--shards", "2", "--users", "50", "--writers", "8"];
    expect_results(&job, |report| metric(report, "commits_per_second") > 1.0);
}

#[test]
#[ignore = "slow"]
fn failovers_are_measured() {
    // After an unplanned election the killed node may lead no shard, and the run has no outage to measure.
    expect_results(&["failover", "--shards", "3", "--users", "60", "--rate", "60", "--kills", "1"], |report| {
        metric(report, "outages") >= 1.0 && metric(report, "next_confirm_max_s") > 0.0 && metric(report, "slowest_stayed_p50_ms") > 0.0
    });
}

#[test]
#[ignore = "slow"]
fn absent_users_are_measured() {
    // One shard and few, large payloads keep the number of commands low.
    let job = ["absent", "--memory", "--shards", "1", "--users", "100", "--settled", "1", "--waiting", "20", "--payload", "10000"];
    let absent = run_job(&job, SPANS[0]);
    // With fewer waiting deliveries, normal variation in process memory would hide their cost. Waiting deliveries may
    // reuse memory that settled ones freed, so only the sum is checked.
    let per_user = metric(&absent, "settled_kib_per_user") + metric(&absent, "waiting_kib_per_user");
    assert!(metric(&absent, "ledger_mib") > 1.0 && per_user > 0.0, "{absent}");
    assert!(metric(&absent, "full_mib") > 0.0, "{absent}");
}

#[test]
#[ignore = "slow"]
fn responses_are_measured() {
    let report = run_job(&["answers", "--shards", "1", "--users", "50", "--rate", "20", "--responses", "400"], "300ms");
    assert_eq!([metric(&report, "responses"), metric(&report, "expired")], [400.0; 2]);
    for key in [
        "summary_first_s",
        "summary_repeated_s",
        "small_read_before_ms",
        "small_read_after_ms",
        "quiet_snapshot_mib",
        "store_disk_mib",
        "workbook_s",
        "changes_new_s",
    ] {
        assert!(metric(&report, key) > 0.0, "{key}: {report}");
    }
    assert!(metric(&report, "memory_bytes_per_response").is_finite(), "{report}");
}

#[test]
#[ignore = "slow"]
fn summaries_of_accounts_are_measured() {
    let report = run_job(&["answers", "--memory", "--shards", "2", "--responses", "200", "--accounts", "70"], "300ms");
    for key in ["plain_half_s", "weighted_all_s", "lowest_all_s"] {
        assert!(metric(&report, key) > 0.0, "{key}: {report}");
    }
}

#[test]
#[ignore = "slow"]
fn growth_is_a_series_of_runs() {
    let growth = expect_results(&["growth", "--memory", "--users", "200", "--nodes", "1", "--shards", "4", "--writers", "8"], |report| {
        metric(report, "users_2_4_1_cpu_us") > 0.0 && metric(report, "shards_200_1_1_per_second") > 1.0
    });
    assert!(growth["figures"]["nodes_200_4_3_cpu_us"].is_null(), "{growth}");
}

#[test]
fn non_loopback_target_is_rejected() {
    let output = bench(&["deliver", "--url", "http://192.0.2.1:7400", "--key", "a-key-of-16-bytes"]);
    assert_eq!(output.code, 1);
    assert!(output.stderr.contains("benchmarks only use loopback addresses"), "{}", output.stderr);
    assert_eq!(bench(&["sprint"]).code, 2);
}
