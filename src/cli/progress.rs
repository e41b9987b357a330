//! Progress output on stderr: a bar on a terminal, otherwise one line per change.

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

use super::output;

/// A spinner or progress bar.
pub(super) struct ProgressDisplay {
    bar: ProgressBar,
    /// The last line printed, used to suppress repeats when stderr is not a terminal.
    last_message: String,
}

impl ProgressDisplay {
    /// Creates an empty display. It uses no colour.
    pub(super) fn new() -> ProgressDisplay {
        let bar = ProgressBar::with_draw_target(None, ProgressDrawTarget::stderr_with_hz(10));
        if let Ok(style) = ProgressStyle::with_template("{spinner} {msg}") {
            bar.set_style(style);
        }
        ProgressDisplay { bar, last_message: String::new() }
    }

    /// Shows a status line for work of unknown length.
    pub(super) fn set_message(&mut self, line: impl Into<String>) {
        let line = line.into();
        if self.bar.is_hidden() && self.last_message != line {
            output::note(format_args!("{line}"));
        }
        self.bar.set_message(line.clone());
        self.bar.tick();
        self.last_message = line;
    }

    /// Shows `done` of `all`, labelled with `what`.
    pub(super) fn count(&mut self, done: u64, all: u64, what: &str) {
        if self.bar.is_hidden() {
            return self.set_message(format!("{done} of {all} {what}"));
        }
        if self.bar.length() != Some(all)
            && let Ok(style) = ProgressStyle::with_template("{bar:30} {pos} of {len} {msg}")
        {
            self.bar.set_length(all);
            self.bar.set_style(style.progress_chars("##-"));
        }
        self.bar.set_message(what.to_owned());
        self.bar.set_position(done);
    }

    /// Clears the bar. The caller prints the result.
    pub(super) fn end(&self) {
        self.bar.finish_and_clear();
    }
}

impl Drop for ProgressDisplay {
    fn drop(&mut self) {
        self.end();
    }
}

/// The progress of a command that sends its users in batches, and is safe to run again.
pub(super) struct BatchProgress {
    display: ProgressDisplay,
    /// Follows the numbers, as in "5 of 20 users added".
    label: &'static str,
    done: usize,
    total: usize,
}

impl BatchProgress {
    pub(super) fn new(total: usize, label: &'static str) -> BatchProgress {
        BatchProgress { display: ProgressDisplay::new(), label, done: 0, total }
    }

    /// Counts a finished batch. A command with only one batch shows no progress.
    pub(super) fn advance(&mut self, batch_len: usize) {
        self.done += batch_len;
        if batch_len < self.total {
            self.display.count(self.done as u64, self.total as u64, self.label);
        }
    }

    /// Adds to a batch's error how many users the earlier batches had.
    pub(super) fn explain(&self, error: impl Into<anyhow::Error>) -> anyhow::Error {
        let BatchProgress { label, done, total, .. } = self;
        if *done == 0 {
            return error.into();
        }
        error.into().context(format!("{done} of {total} {label} so far; it is safe to run the command again"))
    }
}
