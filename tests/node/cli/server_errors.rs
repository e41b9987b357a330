//! Client commands against a mock server that is briefly unavailable, fails midway or redirects.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;

use crate::support::node::PUBLISH_KEY;
use crate::support::runner::{CommandOutput, run};

/// Runs a command against a mock server that sends `responses` in order. Each is a status with headers, and a body.
fn run_against_mock(responses: Vec<(&'static str, String)>, arguments: &[&str]) -> CommandOutput {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("its address"));
    std::thread::spawn(move || {
        for (head, body) in responses {
            let (mut stream, _) = listener.accept().expect("a connection");
            let mut request = BufReader::new(stream.try_clone().expect("the same connection"));
            let (mut line, mut length) = (String::new(), 0);
            while line != "\r\n" {
                line.clear();
                request.read_line(&mut line).expect("a header line");
                if let Some(bytes) = line.to_lowercase().strip_prefix("content-length:") {
                    length = bytes.trim().parse().expect("a number");
                }
            }
            request.read_exact(&mut vec![0; length]).expect("the whole body");
            let length = if head.contains("Transfer-Encoding") { String::new() } else { format!("Content-Length: {}\r\n", body.len()) };
            write!(stream, "HTTP/1.1 {head}\r\nConnection: close\r\n{length}\r\n{body}").expect("the response can be sent");
        }
    });
    run(&[arguments, &["--url", &url, "--key", PUBLISH_KEY]].concat(), &[])
}

fn problem(status: u16, code: &str) -> String {
    format!(r#"{{"status":{status},"code":"{code}","detail":"…"}}"#)
}

fn none_known() -> (&'static str, String) {
    ("200 OK", r#"{"known":[]}"#.to_owned())
}

#[test]
fn campaign_add_works_on_a_node_that_cannot_check_the_users() {
    let listed = r#"{"results":[{"user":"ann","status":"listed"}]}"#.to_owned();
    let output =
        run_against_mock(vec![("404 Not Found", problem(404, "not_found")), ("200 OK", listed)], &["campaign", "add", "nps", "ann"]);
    assert!(output.code == 0 && output.stderr.contains("cannot check which users are known"), "{}", output.stderr);
}

#[test]
fn campaign_add_retries_while_the_node_is_unavailable() {
    let listed = r#"{"results":[{"user":"ann","status":"listed"}]}"#.to_owned();
    let responses = vec![("503 Service Unavailable", problem(503, "unavailable")), none_known(), ("200 OK", listed)];
    let output = run_against_mock(responses, &["campaign", "add", "nps", "ann"]);
    assert!(output.code == 0 && output.stdout.starts_with("1 user added"), "{}{}", output.stdout, output.stderr);
    assert!(output.stderr.contains("retrying for up to"), "{}", output.stderr);
}

#[test]
fn interrupted_campaign_add_reports_its_progress() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let file = home.path().join("people.txt");
    let users: Vec<String> = (0..10_001).map(|number| format!("person-{number}")).collect();
    std::fs::write(&file, users.join("\n")).expect("the file can be written");
    let listed = vec![r#"{"user":"ann","status":"listed"}"#; 10_000].join(",");
    let responses = vec![
        none_known(),
        none_known(),
        ("200 OK", format!(r#"{{"results":[{listed}]}}"#)),
        ("409 Conflict", problem(409, "campaign_ended")),
    ];
    let output = run_against_mock(responses, &["campaign", "add", "nps", "--file", file.to_str().expect("a UTF-8 path")]);
    assert_eq!(output.code, 1, "{}", output.stdout);
    assert!(output.stderr.contains("10000 of 10001 users added so far") && output.stderr.contains("campaign_ended"), "{}", output.stderr);
}

#[test]
fn replacement_that_cannot_read_the_list_or_add_its_users_removes_none() {
    let list = ("200 OK", "{\"user\":\"bob\"}\n".to_owned());
    let cases = [
        (vec![none_known(), ("405 Method Not Allowed", problem(405, "method_not_allowed"))], "upgrade it"),
        (vec![none_known(), list, ("409 Conflict", problem(409, "campaign_ended"))], "no user was removed"),
    ];
    for (responses, cause) in cases {
        let output = run_against_mock(responses, &["campaign", "add", "nps", "ann", "--replace", "--yes"]);
        assert!(output.code == 1 && output.stderr.contains(cause), "{}", output.stderr);
    }
}

#[test]
fn interrupted_download_fails() {
    // The final, empty chunk is missing.
    let responses = vec![("200 OK\r\nTransfer-Encoding: chunked", "3\r\n{}\n\r\n".to_owned())];
    let output = run_against_mock(responses, &["campaign", "responses", "nps"]);
    assert!(output.code == 1 && output.stderr.contains("the download was interrupted"), "{}: {}", output.code, output.stderr);
}

#[test]
fn warning_header_is_printed() {
    let summary = r#"{"groups":[],"attributes":[],"progress":{}}"#;
    for verb in ["responses", "summary"] {
        let output = run_against_mock(vec![("200 OK\r\nEngage-Warning: planted", summary.to_owned())], &["campaign", verb, "nps"]);
        assert_eq!((output.code, output.stderr.as_str()), (0, "warning: planted\n"), "{verb}");
    }
}

#[test]
fn redirect_is_reported_with_its_target() {
    let moved = "308 Permanent Redirect\r\nLocation: https://engage.example/v1/campaigns";
    let output = run_against_mock(vec![(moved, "<html>".to_owned())], &["campaign", "list"]);
    assert_eq!(output.code, 1, "{}", output.stdout);
    assert!(output.stderr.contains("redirects to https://engage.example/") && output.stderr.contains("--url"), "{}", output.stderr);
}
