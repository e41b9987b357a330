//! What client commands say where a node is away for a moment, or something else answers in its place.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpListener;

use crate::support::node::PUBLISH_KEY;
use crate::support::runner::{Ran, run};

/// Runs a command against a server that gives each call the next of these answers: a status with headers, and a body.
fn against(answers: Vec<(&'static str, String)>, arguments: &[&str]) -> Ran {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let url = format!("http://{}", listener.local_addr().expect("its address"));
    std::thread::spawn(move || {
        for (head, body) in answers {
            let (mut stream, _) = listener.accept().expect("a call");
            let mut call = BufReader::new(stream.try_clone().expect("the same connection"));
            let (mut line, mut length) = (String::new(), 0);
            while line != "\r\n" {
                line.clear();
                call.read_line(&mut line).expect("a line of the head");
                if let Some(bytes) = line.to_lowercase().strip_prefix("content-length:") {
                    length = bytes.trim().parse().expect("a number");
                }
            }
            call.read_exact(&mut vec![0; length]).expect("the whole body");
            let length = if head.contains("Transfer-Encoding") { String::new() } else { format!("Content-Length: {}\r\n", body.len()) };
            write!(stream, "HTTP/1.1 {head}\r\nConnection: close\r\n{length}\r\n{body}").expect("it is read");
        }
    });
    run(&[arguments, &["--url", &url, "--key", PUBLISH_KEY]].concat(), &[])
}

fn problem(status: u16, code: &str) -> String {
    format!(r#"{{"status":{status},"code":"{code}","detail":"…"}}"#)
}

#[test]
fn people_are_listed_also_while_a_node_starts_again() {
    let listed = r#"{"results":[{"user":"ann","status":"listed"}]}"#.to_owned();
    let answers = vec![("503 Service Unavailable", problem(503, "unavailable")), ("200 OK", listed)];
    let ran = against(answers, &["campaign", "add", "nps", "ann"]);
    assert!(ran.code == 0 && ran.stdout.starts_with("1 user added"), "{}{}", ran.stdout, ran.stderr);
    assert!(ran.stderr.contains("retrying for up to"), "{}", ran.stderr);
}

#[test]
fn a_long_list_that_ends_halfway_says_how_far_it_came() {
    let home = tempfile::tempdir().expect("a temporary directory");
    let file = home.path().join("people.txt");
    let people: Vec<String> = (0..10_001).map(|number| format!("person-{number}")).collect();
    std::fs::write(&file, people.join("\n")).expect("it can be written");
    let listed = vec![r#"{"user":"ann","status":"listed"}"#; 10_000].join(",");
    let answers = vec![("200 OK", format!(r#"{{"results":[{listed}]}}"#)), ("409 Conflict", problem(409, "campaign_ended"))];
    let ran = against(answers, &["campaign", "add", "nps", "--file", file.to_str().expect("a path of UTF-8")]);
    assert_eq!(ran.code, 1, "{}", ran.stdout);
    assert!(ran.stderr.contains("10000 of 10001 users added so far") && ran.stderr.contains("campaign_ended"), "{}", ran.stderr);
}

#[test]
fn interrupted_download_fails() {
    // The final, empty chunk is missing.
    let answers = vec![("200 OK\r\nTransfer-Encoding: chunked", "3\r\n{}\n\r\n".to_owned())];
    let ran = against(answers, &["campaign", "responses", "nps"]);
    assert!(ran.code == 1 && ran.stderr.contains("the download was interrupted"), "{}: {}", ran.code, ran.stderr);
}

#[test]
fn warning_header_is_printed() {
    let summary = r#"{"groups":[],"attributes":[],"progress":{}}"#;
    for verb in ["responses", "summary"] {
        let ran = against(vec![("200 OK\r\nEngage-Warning: planted", summary.to_owned())], &["campaign", verb, "nps"]);
        assert_eq!((ran.code, ran.stderr.as_str()), (0, "warning: planted\n"), "{verb}");
    }
}

#[test]
fn an_address_that_leads_elsewhere_is_told_as_such() {
    let moved = "308 Permanent Redirect\r\nLocation: https://engage.example/v1/campaigns";
    let ran = against(vec![(moved, "<html>".to_owned())], &["campaign", "list"]);
    assert_eq!(ran.code, 1, "{}", ran.stdout);
    assert!(ran.stderr.contains("redirects to https://engage.example/") && ran.stderr.contains("--url"), "{}", ran.stderr);
}
