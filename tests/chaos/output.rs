//! Output that bypasses the test runner's capture, so that a skipped test never looks like a pass.

use std::io::Write;

/// The variable that turns a skip into a failure. `tests/chaos/run` sets it.
const NO_SKIP: &str = "ENGAGE_CHAOS_MUST";

/// Writes a line to the real stderr, where it is visible even if the test passes.
pub fn print_uncaptured(line: &str) {
    // A closed stderr is no reason to fail.
    let _ = writeln!(std::io::stderr(), "chaos: {line}");
}

/// Reports that a test cannot run on this machine. Panics if `ENGAGE_CHAOS_MUST` is set.
pub fn report_skip(test: &str, reason: &str) {
    assert!(std::env::var_os(NO_SKIP).is_none(), "{test} can't run here, and {NO_SKIP} is set: {reason}");
    print_uncaptured(&format!("SKIPPED {test}: {reason}"));
}
