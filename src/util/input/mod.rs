//! Parses numbers, durations and times as people type them. A value with several possible meanings is rejected.

pub(crate) mod number;
pub(crate) mod duration;
pub(crate) mod time_syntax;
pub(crate) mod time;

#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum InputError {
    /// The text has several possible meanings.
    #[error("ambiguous: {0}")]
    Ambiguous(String),
    #[error("{0}")]
    Invalid(String),
}

/// A parsed value.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Reading<T> {
    pub value: T,
    /// How the text was understood, unless it was in canonical form.
    pub note: Option<String>,
}

impl<T> Reading<T> {
    pub(crate) fn new(value: T, text: &str, canonical: String) -> Self {
        Reading { value, note: (text != canonical).then_some(canonical) }
    }
}
