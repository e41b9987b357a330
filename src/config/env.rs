//! Reads settings from `ENGAGE_<SECTION>__<KEY>` variables. An unknown key is an error, as it is in the file.

use figment::value::{Dict, Value};
use std::ffi::OsStr;

use super::error::Problem;
use super::keys::{Keys, Kind, SECRET_KEYS};
use super::secret::ApiKey;

pub(super) const PREFIX: &str = "ENGAGE_";

/// The settings found in the environment.
#[derive(Default)]
pub(super) struct Environment {
    /// Values by section and key.
    pub(super) settings: Dict,
    /// The keys that are set.
    pub(super) keys: Vec<String>,
    pub(super) problems: Vec<Problem>,
}

/// Extracts the `ENGAGE_` variables from an environment.
pub(super) fn read<N: AsRef<OsStr>, V: AsRef<OsStr>>(environment: impl IntoIterator<Item = (N, V)>, keys: &Keys) -> Environment {
    let mut read = Environment::default();
    for (name, value) in environment {
        let Some(name) = name.as_ref().to_str() else { continue };
        let Some(rest) = name.strip_prefix(PREFIX) else { continue };
        match parse_variable(name, rest, value.as_ref(), keys) {
            Ok(Some((section, key, value))) => {
                read.keys.push(format!("{section}.{key}"));
                insert(&mut read.settings, &format!("{section}.{key}"), value);
            }
            Ok(None) => {}
            Err(problem) => read.problems.push(problem),
        }
    }
    // The order of the environment is unspecified, so sort for stable output.
    read.problems.sort_by(|a, b| (&a.key, &a.message).cmp(&(&b.key, &b.message)));
    read
}

type Setting = (String, String, Value);

fn parse_variable(name: &str, rest: &str, value: &OsStr, keys: &Keys) -> Result<Option<Setting>, Problem> {
    let Some((section, key)) = rest.rsplit_once("__") else { return single_underscore(name, rest, keys).map(|()| None) };
    let (section, key) = (section.to_lowercase().replace("__", "."), key.to_lowercase());
    let dotted = format!("{section}.{key}");
    let is_exact = super::keys::variable_of(&dotted) == name;
    let Some(kind) = keys.kind(&section, &key).filter(|_| is_exact) else {
        let suggestion = super::keys::variable_of(&keys.nearest(&dotted));
        return Err(Problem::of(name, format!("(environment) is not a known key; hint: did you mean {suggestion}?")));
    };
    let value = value.to_str().ok_or_else(|| Problem::from(name, &dotted, "is not valid UTF-8"))?;
    // Kubernetes sets an empty variable for a pod that has no zone label.
    if dotted == "node.zone" && value.is_empty() {
        return Ok(None);
    }
    let value = parse(value, kind).map_err(|message| {
        let shown = if SECRET_KEYS.contains(&dotted.as_str()) || value.is_empty() { String::new() } else { format!("= {value:?} ") };
        Problem::from(name, &dotted, format!("{shown}{message}"))
    })?;
    Ok(Some((section, key, value)))
}

/// Reports typos like `ENGAGE_HTTP_LISTEN` for `ENGAGE_HTTP__LISTEN`. Other variables without a double underscore are
/// ignored: client commands use some, and Kubernetes sets `ENGAGE_SERVICE_HOST` and similar for a service named
/// `engage`.
fn single_underscore(name: &str, rest: &str, keys: &Keys) -> Result<(), Problem> {
    let lower = rest.to_lowercase();
    let suggestion = keys.names().find(|key| key.replace('.', "_") == lower);
    match suggestion {
        Some(key) => {
            let suggestion = super::keys::variable_of(&key);
            Err(Problem::of(name, format!("(environment) is not a known key; hint: put two underscores after the section: {suggestion}")))
        }
        None => Ok(()),
    }
}

fn parse(text: &str, kind: Kind) -> Result<Value, String> {
    let list = || text.split(',').map(str::trim).filter(|item| !item.is_empty());
    match kind {
        Kind::List => Ok(Value::from(list().map(Value::from).collect::<Vec<_>>())),
        Kind::ApiKeys => list()
            .map(|item| item.parse().map(api_key))
            .collect::<Result<Vec<Value>, _>>()
            .map(Value::from)
            .map_err(|error| error.to_string()),
        _ if text.is_empty() => Err("is empty; hint: unset the variable to get the default".to_owned()),
        Kind::Text => Ok(Value::from(text)),
        Kind::Number => text.parse::<u64>().map(Value::from).map_err(|_| "is not a whole number".to_owned()),
        Kind::Boolean => text.parse::<bool>().map(Value::from).map_err(|_| "is not `true` or `false`".to_owned()),
    }
}

fn api_key(key: ApiKey) -> Value {
    let fields = [("name", key.name.as_str()), ("key", key.key.expose()), ("role", key.role.as_str())];
    Value::from(fields.into_iter().map(|(name, value)| (name.to_owned(), Value::from(value))).collect::<Dict>())
}

fn insert(settings: &mut Dict, dotted: &str, value: Value) {
    let Some((section, rest)) = dotted.split_once('.') else {
        settings.insert(dotted.to_owned(), value);
        return;
    };
    if let Value::Dict(_, keys) = settings.entry(section.to_owned()).or_insert_with(|| Value::from(Dict::new())) {
        insert(keys, rest, value);
    }
}
