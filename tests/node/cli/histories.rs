//! `engage check-history` on valid histories, histories that violate a guarantee, and malformed files.

use std::path::{Path, PathBuf};

use engage::tools::history::record::{Clocks, Entry, Event, Key, Leave, Publish, Run, Transport};
use engage::tools::history::{check_history, file};
use serde_json::{Value, json};

use crate::support::runner::{CommandOutput, run, run_unread};

fn key() -> Key {
    Key::new("u1", "nps", "w1")
}

/// Returns the history that the publisher recorded.
fn publisher() -> Vec<Entry> {
    let run = Run { wall_ms: 1_000_000, lease_ms: 10_000, request_timeout_ms: 5_000, clocks: Clocks::Agree, ..Run::default() };
    let publish = Publish { call: 1, user: "u1".to_owned(), id: "nps".to_owned(), payload: json!({}), ..Publish::default() };
    let (state, step) = (Some("queued".to_owned()), Some(0));
    let response = Event::Published { call: 1, status: 201, key: Some(key()), state, step, closes_at: Some(9_000_000) };
    vec![Entry::at(0, Event::Run(run)), Entry::at(10_000, Event::Publish(publish)), Entry::at(20_000, response)]
}

/// Returns the history that the client recorded. The client started 100 ms after the publisher.
fn client() -> Vec<Entry> {
    let run = Run { wall_ms: 1_000_100, lease_ms: 10_000, request_timeout_ms: 5_000, ..Run::default() };
    let hello = |session| Event::Hello {
        session,
        user: "u1".to_owned(),
        device: "d1".to_owned(),
        node: "n1".to_owned(),
        visible: true,
        max_in_flight: 16,
        open: vec![],
        transport: Transport::Websocket,
    };
    let offer = |session, at| Event::Offer { session, key: key(), offer: 1, step: 1, at, data: Value::Null, payload: json!({}) };
    let ack = Event::Ack { session: 1, key: key(), step: Some(1), data: Value::Null, reference: Some(1), data_step: 0 };
    let confirm = Event::Confirm {
        session: 1,
        key: key(),
        step: 1,
        state: "completed".to_owned(),
        yours: true,
        at: 1_000_140,
        reference: Some(1),
        stored: None,
    };
    let first = [Event::Run(run), hello(1), Event::Welcome { session: 1, window: None }, offer(1, 1_000_115), ack, confirm];
    let again =
        [Event::End { session: 1, leave: Leave::Closed }, hello(2), Event::Welcome { session: 2, window: None }, offer(2, 1_000_180)];
    first.into_iter().chain(again).zip(0..).map(|(what, number)| Entry::at(number * 10_000, what)).collect()
}

fn check(files: &[PathBuf], flags: &[&str]) -> CommandOutput {
    let files = files.iter().map(|file| file.to_str().expect("a UTF-8 path"));
    run(&["check-history"].into_iter().chain(files).chain(flags.iter().copied()).collect::<Vec<_>>(), &[])
}

fn write(folder: &Path, name: &str, entries: &[Entry]) -> PathBuf {
    let path = folder.join(name);
    file::write(&path, entries).expect("the file can be written");
    path
}

#[test]
fn valid_history_passes() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let files = [write(folder.path(), "publisher", &publisher()), write(folder.path(), "client", &client()[..9])];
    let output = check(&files, &[]);
    assert_eq!(output.code, 0, "{}{}", output.stdout, output.stderr);
    assert!(
        output.stdout.contains("offer 1, publish 1") && output.stderr.contains("no violations found"),
        "{}{}",
        output.stdout,
        output.stderr
    );
    let output = check(&files, &["--json"]);
    let verdict: Value = serde_json::from_str(&output.stdout).expect("one line of JSON");
    assert_eq!((output.code, &verdict["kept"], &verdict["counts"]["hello"]), (0, &json!(true), &json!(2)));
}

#[test]
fn violation_is_printed_with_its_related_entries() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let files = [write(folder.path(), "publisher", &publisher()), write(folder.path(), "client", &client())];
    let output = check(&files, &[]);
    assert_eq!(output.code, 1, "{}{}", output.stdout, output.stderr);
    assert!(
        output.stdout.contains("G1 at 0.190 s: u1/nps@w1 was offered to session 1000000002, whose hello came after the confirm"),
        "{}",
        output.stdout
    );
    assert!(
        output.stdout.contains(r#"{"t":10000,"e":"publish","call":1"#) && output.stderr.contains("2 violations"),
        "{}{}",
        output.stdout,
        output.stderr
    );
    let (first, entry_lines) = (output.stdout.clone(), output.stdout.lines().filter(|line| line.starts_with("  {")).count());
    let output = check(&files, &["--json"]);
    let verdict: Value = serde_json::from_str(&output.stdout).expect("one line of JSON");
    assert_eq!((output.code, &verdict["kept"], &verdict["violations"][0]["rule"]), (1, &json!(false), &json!("G1")));
    assert_eq!(verdict["about"][0].as_array().map(Vec::len), Some(13), "{verdict}");
    // The related entries are printed once, although two rules refer to them.
    assert_eq!(entry_lines, 13, "{first}");
    let client_only = check_history(&client()[..9]).violations;
    assert!(
        client_only.iter().any(|violation| violation.rule == "phantom"),
        "without the publisher's history, the offer has no publish: {client_only:?}"
    );
}

#[test]
fn violation_exits_with_1_when_stdout_is_closed() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let files = [write(folder.path(), "publisher", &publisher()), write(folder.path(), "client", &client())];
    let [publisher, client] = [&files[0], &files[1]].map(|file| file.to_str().expect("a UTF-8 path"));
    for flags in [&[][..], &["--json"]] {
        let output = run_unread(&[&["check-history", publisher, client], flags].concat(), &[]);
        assert_eq!(output.code, 1, "{flags:?}: {}", output.stderr);
        assert!(output.stderr.contains("2 violations"), "{}", output.stderr);
    }
}

#[test]
fn malformed_history_is_a_usage_error_with_file_and_line() {
    let folder = tempfile::tempdir().expect("a temporary directory");
    let broken = folder.path().join("broken");
    let first = serde_json::to_string(&publisher()[0]).expect("an entry");
    std::fs::write(&broken, format!("{first}\n{{\"t\":5,\"e\":\"caught_up\",\"session\":1,\"colour\":2}}\n"))
        .expect("the file can be written");
    let output = check(&[broken], &[]);
    assert_eq!((output.code, output.stdout.as_str()), (2, ""));
    assert!(output.stderr.contains("broken:2: unknown field `colour`"), "{}", output.stderr);
    assert_eq!(check(&[folder.path().join("missing")], &[]).code, 2);
    assert_eq!(run(&["check-history"], &[]).code, 2);
}
