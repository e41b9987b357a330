//! Counts things in messages.

/// Formats a count with its noun, as in `1 user` and `2 users`.
pub(crate) fn count(count: u64, noun: &str) -> String {
    if count == 1 { format!("1 {noun}") } else { format!("{count} {noun}s") }
}
