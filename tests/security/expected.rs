//! The expected result of a test case. The same text is asserted by the test and listed in `cases.md`.

use serde_json::Value;

use crate::support::api::ApiResponse;
use crate::support::device::{Device, Event};
use crate::support::runner::CommandOutput;

/// An expected result, in one of these forms:
///
/// - `403 forbidden`: an HTTP status and error code.
/// - `4401 unauthorized`: a WebSocket close code and error code.
/// - `error unknown_delivery`: the error for a single message.
/// - `exit 1`: the exit code of a command.
/// - `link wrong_secret`: the reason for a rejection on the cluster port.
/// - Free text.
pub struct Expected(&'static str);

/// Declares the expected result of a test. `table.rs` extracts the text from the source code.
pub fn expected_result(text: &'static str) -> Expected {
    Expected(text)
}

impl Expected {
    /// Splits the text into the status and the error code.
    fn parts(&self) -> (u16, &'static str) {
        let (number, code) = self.0.split_once(' ').unwrap_or((self.0, ""));
        (number.parse().unwrap_or_else(|_| panic!("{:?} does not start with a status", self.0)), code)
    }

    /// Returns the text after `prefix`.
    fn after_prefix(&self, prefix: &str) -> &'static str {
        self.0.strip_prefix(prefix).unwrap_or_else(|| panic!("{:?} does not begin with {prefix:?}", self.0)).trim_start()
    }

    /// Asserts that the response is a problem document with the expected status and code.
    #[track_caller]
    pub fn assert_problem(&self, response: &ApiResponse) {
        let (status, code) = self.parts();
        response.problem(status, code);
    }

    /// Asserts only the status, for errors that the HTTP library generates.
    #[track_caller]
    pub fn assert_status(&self, status: u16) {
        assert_eq!(status, self.parts().0);
    }

    /// Asserts that the WebSocket upgrade was rejected with the expected status.
    #[track_caller]
    pub fn assert_upgrade_rejected(&self, opened: Result<Device, u16>) {
        assert_eq!(opened.err(), Some(self.parts().0), "unexpected upgrade status (None means accepted)");
    }

    /// Asserts that the next message is the expected error, and that the connection then closes with the expected code.
    pub async fn assert_closes(&self, device: &mut Device) {
        let (close, code) = self.parts();
        device.expect_error(code).await;
        device.expect_closed(close).await;
    }

    /// Like `assert_closes`, but allows other messages and errors first.
    pub async fn assert_closes_eventually(&self, device: &mut Device) {
        let (close, code) = self.parts();
        let mut last = Value::Null;
        loop {
            match device.next().await {
                Event::Message(message) => last = message,
                Event::Closed(closed) => {
                    assert_eq!((closed, &last["code"]), (close, &Value::from(code)), "{last}");
                    return;
                }
                Event::Broken => panic!("the connection ended without a Close frame, after {last}"),
            }
        }
    }

    /// Asserts that `message` is the expected error.
    #[track_caller]
    pub fn assert_error_message(&self, message: &Value) {
        assert_eq!(message["type"], "error", "{message}");
        assert_eq!(message["code"], self.after_prefix("error"), "{message}");
    }

    /// Asserts the exit code of a command, and that its stderr contains all of `parts`.
    #[track_caller]
    pub fn assert_exit(&self, output: &CommandOutput, parts: &[&str]) {
        assert_eq!(output.code.to_string(), self.after_prefix("exit"), "{}{}", output.stdout, output.stderr);
        for part in parts {
            assert!(output.stderr.contains(part), "{part:?} is not in: {}", output.stderr);
        }
    }

    /// Returns the text, for use in a failure message.
    pub fn text(&self) -> &'static str {
        self.0
    }

    /// Returns the expected reason for a rejection on the cluster port.
    pub fn link_reason(&self) -> &'static str {
        self.after_prefix("link")
    }
}
