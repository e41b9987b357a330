//! Merges the configuration sources, detects unknown keys, tracks where each value came from, and turns serde errors
//! into messages for operators.

use figment::Figment;
use figment::error::{Actual, Kind as ErrorKind};
use figment::providers::{Format, Serialized, Toml};
use figment::value::{Dict, Value};
use std::collections::BTreeMap;
use std::ffi::OsStr;
use std::path::Path;

use super::Config;
use super::env;
use super::error::{ConfigError, Problem};
use super::keys::{Keys, Kind, SECRET_KEYS, variable_of};
use super::ranges::range_of;

/// The file path or variable that set each key.
pub(super) type Origins = BTreeMap<String, String>;

/// Merges the file and the environment. Checks only the types of values.
pub(super) fn merge<N: AsRef<OsStr>, V: AsRef<OsStr>>(
    file: Option<&Path>,
    environment: impl IntoIterator<Item = (N, V)>,
) -> Result<(Config, Origins), ConfigError> {
    let keys = Keys::all();
    let mut origins = Origins::new();
    let mut problems = Vec::new();
    let mut figment = Figment::new();
    if let Some(path) = file {
        let settings = read_file(path)?;
        check_file_keys(&settings, path, &keys, &mut origins, &mut problems);
        figment = figment.merge(Serialized::defaults(settings));
    }
    let environment = env::read(environment, &keys);
    problems.extend(environment.problems);
    origins.extend(environment.keys.into_iter().map(|key| (key.clone(), variable_of(&key))));
    figment = figment.merge(Serialized::defaults(environment.settings));
    if !problems.is_empty() {
        return Err(ConfigError::Invalid(problems));
    }
    match figment.extract() {
        Ok(config) => Ok((config, origins)),
        Err(first) => Err(ConfigError::Invalid(invalid_values(first, &figment, &origins))),
    }
}

/// Collects all invalid values. serde stops at the first error, so each configured key is deserialized separately.
fn invalid_values(first: figment::Error, figment: &Figment, origins: &Origins) -> Vec<Problem> {
    let error_of_key = |key: &String| {
        let value = figment.find_value(key).ok()?;
        Figment::from(Serialized::default(key, value)).extract::<Config>().err()
    };
    let all: Vec<Problem> = origins.keys().filter_map(error_of_key).flatten().map(|error| explain(&error, figment, origins)).collect();
    if all.is_empty() { first.into_iter().map(|error| explain(&error, figment, origins)).collect() } else { all }
}

fn read_file(path: &Path) -> Result<Dict, ConfigError> {
    let text = std::fs::read_to_string(path).map_err(|error| ConfigError::File { path: path.to_owned(), error })?;
    Toml::from_str(&text).map_err(|error| {
        // The library's full message quotes the offending line, which may contain a secret.
        let position = error.span().map(|span| position_of(&text, span.start)).unwrap_or_default();
        ConfigError::Syntax { path: path.to_owned(), message: format!("{position}{}", error.message().trim().replace('\n', ", ")) }
    })
}

/// Formats the line and column of a byte offset.
fn position_of(text: &str, at: usize) -> String {
    // Report an error at the end of the file on the last line.
    let before = String::from_utf8_lossy(&text.as_bytes()[..at.min(text.len().saturating_sub(1))]);
    let column = before.chars().rev().take_while(|char| *char != '\n').count() + 1;
    format!("line {}, column {column}: ", before.matches('\n').count() + 1)
}

fn check_file_keys(settings: &Dict, path: &Path, keys: &Keys, origins: &mut Origins, problems: &mut Vec<Problem>) {
    let source = path.display().to_string();
    for (section, value) in settings {
        let Value::Dict(_, entries) = value else {
            let suggestion = keys.names().find(|key| key.ends_with(&format!(".{section}")));
            let hint = suggestion.map_or_else(String::new, |key| format!("; hint: did you mean {key}?"));
            problems.push(Problem::from(&source, section, format!("is not in a section{hint}")));
            continue;
        };
        if !keys.has_section(section) {
            let message = format!("is not a known section; hint: did you mean [{}]?", keys.nearest_section(section));
            problems.push(Problem::from(&source, &format!("[{section}]"), message));
            continue;
        }
        for (key, value) in entries {
            let dotted = format!("{section}.{key}");
            match keys.kind(section, key) {
                Some(_) => {
                    origins.insert(dotted, source.clone());
                }
                None if keys.has_section(&dotted) => match value {
                    Value::Dict(..) => check_file_keys(&Dict::from([(dotted, value.clone())]), path, keys, origins, problems),
                    _ => problems.push(Problem::from(&source, &dotted, format!("is a section; hint: put its keys below [{dotted}]"))),
                },
                None => problems.push(Problem::from(
                    &source,
                    &dotted,
                    format!("is not a known key; hint: did you mean {}?", keys.nearest(&dotted)),
                )),
            }
        }
    }
}

fn explain(error: &figment::Error, figment: &Figment, origins: &Origins) -> Problem {
    let path = error.path.join(".");
    // The path can continue into the value, as in `auth.api_keys.0.role`.
    let key = origins.keys().find(|key| path.starts_with(&format!("{key}."))).unwrap_or(&path).clone();
    let is_secret = SECRET_KEYS.contains(&key.as_str());
    let value = figment.find_value(&path).ok().filter(|_| !is_secret).map(|value| format_value(&value));
    let message = match &error.kind {
        ErrorKind::InvalidType(..) | ErrorKind::InvalidValue(..) | ErrorKind::InvalidLength(..) if is_secret => {
            "has the wrong type".to_owned()
        }
        ErrorKind::InvalidType(..) if key.ends_with(".listen") => {
            format!("= {} is not valid; hint: an IP address and a port, like \"127.0.0.1:7400\"", value.unwrap_or_default())
        }
        ErrorKind::InvalidType(..) if !variants_of(&key).is_empty() => {
            format!("= {} is not one of {}", value.unwrap_or_default(), variants_of(&key).join(", "))
        }
        ErrorKind::InvalidType(found, _) => format!("= {} {}", value.unwrap_or_default(), wrong_type(&path, found)),
        ErrorKind::InvalidValue(_, expected) => {
            let allowed = range_of(&key).map_or_else(|| expected.clone(), |range| range.to_string());
            format!("= {} is out of range; hint: {allowed}", value.unwrap_or_default())
        }
        ErrorKind::UnknownVariant(_, allowed) if is_secret => format!("contains a value that is not one of {}", allowed.join(", ")),
        ErrorKind::UnknownVariant(variant, allowed) => format!("= {variant:?} is not one of {}", allowed.join(", ")),
        ErrorKind::UnknownField(field, allowed) => format!("has an unknown field {field}; hint: the fields are {}", allowed.join(", ")),
        ErrorKind::MissingField(field) => format!("is missing the field {field}"),
        _ if is_secret => "is not valid".to_owned(),
        other if key.ends_with(".listen") => {
            format!("= {} is not valid: {other}; hint: an IP address and a port, like 127.0.0.1:7400", value.unwrap_or_default())
        }
        other => format!("= {} {other}", value.unwrap_or_default()),
    };
    Problem { source: origins.get(&key).cloned(), key: if path.is_empty() { "configuration".to_owned() } else { path }, message }
}

/// Explains a value of the wrong TOML type. `path` names a key, or an element of its list.
fn wrong_type(path: &str, found: &Actual) -> String {
    let kind = path.rsplit_once('.').and_then(|(section, key)| Keys::all().kind(section, key));
    let message = match (kind, found, range_of(path)) {
        (Some(Kind::Number), Actual::Str(text), _) if text.parse::<u64>().is_ok() => "is a string, not a number; hint: remove the quotes",
        (Some(Kind::Number), _, Some(range)) => return format!("is not a whole number; hint: {range}"),
        (_, _, Some(range)) => return format!("is not a string with a number and a unit; hint: {range}"),
        (Some(Kind::Boolean), Actual::Str(text), _) if text.parse::<bool>().is_ok() => {
            "is a string, not a boolean; hint: remove the quotes"
        }
        (Some(Kind::Boolean), ..) => "is not a boolean; hint: true or false, without quotes",
        (Some(Kind::List), ..) => r#"is not a list; hint: use square brackets, as in ["a", "b"]"#,
        _ => "is not a string; hint: write one value, in quotes",
    };
    message.to_owned()
}

/// Returns the allowed values of an enum key, or an empty slice for other keys. serde lists the variants only in an
/// unknown-variant error, so this provokes one.
fn variants_of(key: &str) -> &'static [&'static str] {
    let error = Figment::from((key, "")).extract::<Config>().err();
    match error.as_ref().map(|error| &error.kind) {
        Some(ErrorKind::UnknownVariant(_, variants)) => variants,
        _ => &[],
    }
}

fn format_value(value: &Value) -> String {
    match value {
        Value::Bool(_, is_true) => is_true.to_string(),
        Value::String(_, text) => format!("{text:?}"),
        Value::Num(_, number) => number.to_actual().to_string().rsplit(' ').next().unwrap_or_default().trim_matches('`').to_owned(),
        other => other.to_actual().to_string(),
    }
}
