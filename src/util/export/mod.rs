//! Writes CSV ([`table`]) and JSON ([`json`]), so that text from users is harmless in a spreadsheet and in a terminal.

pub(crate) mod json;
pub(crate) mod table;
