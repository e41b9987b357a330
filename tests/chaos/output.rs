//! Output that bypasses the test runner's capture.

use std::io::Write;

/// Writes a line to the real stderr, where it is visible even if the test passes.
pub fn print_uncaptured(line: &str) {
    // A closed stderr is no reason to fail.
    let _ = writeln!(std::io::stderr(), "chaos: {line}");
}
