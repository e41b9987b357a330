//! Stores campaign definitions in a directory, as one JSON file per campaign.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use anyhow::{Context as _, bail};
use percent_encoding::percent_decode_str;
use serde_json::value::{RawValue, to_raw_value};

use super::{contents, read_json};
use crate::cli::{encoding, escape, output};

const EXTENSION: &str = "json";

/// A campaign's file.
pub(super) struct CampaignFile {
    pub id: String,
    pub path: PathBuf,
    pub definition: Box<RawValue>,
    /// Whether the campaign was paused when it was exported.
    pub is_paused: bool,
    /// Whether a later export found that the campaign had ended or was deleted.
    pub has_ended: bool,
}

/// Lists the JSON files of a directory. Hidden files and subdirectories are ignored.
pub(super) fn paths(dir: &Path) -> anyhow::Result<Vec<PathBuf>> {
    let mut paths = Vec::new();
    for entry in std::fs::read_dir(dir).with_context(|| format!("cannot read the directory {}", dir.display()))? {
        let path = entry?.path();
        let is_hidden = path.file_stem().unwrap_or_default().as_encoded_bytes().starts_with(b".");
        if !is_hidden && !path.is_dir() && path.extension().is_some_and(|extension| extension.eq_ignore_ascii_case(EXTENSION)) {
            paths.push(path);
        }
    }
    paths.sort();
    Ok(paths)
}

/// Reads the JSON files of a directory, sorted by campaign ID.
pub(super) fn read_all(dir: &Path) -> anyhow::Result<Vec<CampaignFile>> {
    if dir.is_file() {
        let (file, id) = (escape::line(&dir.display().to_string()), escape::line(&campaign_id(dir)?));
        bail!("{file} is not a directory; hint: to use only this file, pass its directory and then the ID {id}");
    }
    let mut files: BTreeMap<String, CampaignFile> = BTreeMap::new();
    for path in paths(dir)? {
        let id = campaign_id(&path)?;
        let file = read_file(id.clone(), path)?;
        if let Some(other) = files.get(&id) {
            bail!("{} and {} define the same campaign; hint: remove one", other.path.display(), file.path.display());
        }
        files.insert(id, file);
    }
    if files.is_empty() {
        bail!("{} has no .json files; hint: create them with `engage campaign export`", dir.display());
    }
    Ok(files.into_values().collect())
}

/// Returns the ID in a file's name.
pub(super) fn campaign_id(path: &Path) -> anyhow::Result<String> {
    let stem = path.file_stem().unwrap_or_default().as_encoded_bytes();
    let id = str::from_utf8(stem).ok().and_then(|stem| percent_decode_str(stem).decode_utf8().ok());
    Ok(id.with_context(|| format!("the name of {} is not UTF-8", path.display()))?.into_owned())
}

/// Reads a file. Its definition lacks `paused` and `ended`, which a PUT rejects, and `again`, which would repeat the
/// campaign with every later edit.
fn read_file(id: String, path: PathBuf) -> anyhow::Result<CampaignFile> {
    let fields = serde_json::from_str::<BTreeMap<String, Box<RawValue>>>(read_json(&path)?.get());
    let mut fields = fields.ok().with_context(|| format!("{} is not a JSON object", path.display()))?;
    if fields.remove("again").is_some_and(|again| again.get() != "false") {
        let path = escape::line(&path.display().to_string());
        output::note(format_args!("warning: {path}: `again` is ignored; hint: repeat a campaign with `engage campaign put --file`"));
    }
    let is_paused = match fields.remove("paused").as_deref().map(RawValue::get) {
        None | Some("false") => false,
        Some("true") => true,
        Some(_) => bail!("{}: `paused` must be true or false", path.display()),
    };
    let has_ended = match fields.remove("ended").as_deref().map(RawValue::get) {
        None => false,
        Some("true") => true,
        Some(_) => bail!("{}: `ended` can only be true; hint: remove the field", path.display()),
    };
    Ok(CampaignFile { id, path, definition: to_raw_value(&fields)?, is_paused, has_ended })
}

/// Rejects a file that `export` has marked as ended or paused, because a PUT cannot keep either state.
pub(super) fn reject_export_flags(path: &Path, definition: &RawValue) -> anyhow::Result<()> {
    // The node reports a body that is not an object.
    let Ok(fields) = serde_json::from_str::<BTreeMap<String, &RawValue>>(definition.get()) else { return Ok(()) };
    let has_flag = |name: &str| fields.get(name).is_some_and(|value| value.get() == "true");
    if has_flag("ended") {
        bail!(
            "{} has `\"ended\": true`, which `export` adds if the campaign has ended or was deleted; \
             hint: remove that field to save the campaign anyway; `engage campaign end` ends a campaign",
            path.display()
        );
    }
    if has_flag("paused") {
        bail!(
            "{} has `\"paused\": true`, which `export` adds if the campaign is paused; \
             hint: remove that field to save the campaign anyway; `engage campaign pause` pauses a campaign",
            path.display()
        );
    }
    Ok(())
}

/// Writes a campaign's file. That of a paused campaign starts with `"paused": true`.
pub(super) fn write_definition(path: &Path, definition: &RawValue, is_paused: bool) -> anyhow::Result<()> {
    let mut text = indented(definition) + "\n";
    if is_paused {
        text = with_flag(&text, "paused");
    }
    write(path, &text)
}

/// Adds `"ended": true` to a file that lacks it. The rest of its text stays, because a user may have written it.
pub(super) fn mark_as_ended(id: &str, path: &Path) -> anyhow::Result<()> {
    if read_file(id.to_owned(), path.to_owned())?.has_ended {
        return Ok(());
    }
    let text = encoding::decode(&contents(path)?)?;
    write(path, &with_flag(&text, "ended"))
}

/// Inserts a field that is `true` at the start of a JSON object.
fn with_flag(object: &str, name: &str) -> String {
    object.replacen('{', &format!("{{\n  \"{name}\": true,"), 1)
}

fn write(path: &Path, text: &str) -> anyhow::Result<()> {
    std::fs::write(path, text).with_context(|| format!("cannot write {}", path.display()))
}

/// Returns the name of a campaign's file. Characters that some file system rejects are percent-encoded. So are capital
/// letters if another of `all_ids` differs only in case.
pub(super) fn file_name(id: &str, all_ids: &[String]) -> String {
    let has_twin = all_ids.iter().any(|other| other != id && other.eq_ignore_ascii_case(id));
    let encode = |(index, c): (usize, char)| match c {
        _ if r#"%/\:*?"<>|"#.contains(c) || c == '.' && index == 0 || c.is_ascii_uppercase() && has_twin => {
            format!("%{:02X}", u32::from(c))
        }
        _ => c.to_string(),
    };
    format!("{}.{EXTENSION}", id.char_indices().map(encode).collect::<String>())
}

/// Indents JSON. Unlike a parsed value, the result keeps the order of fields and the digits of numbers.
pub(super) fn indented(json: &RawValue) -> String {
    let (mut text, mut depth, mut is_in_string) = (String::new(), 0, false);
    let mut chars = json.get().chars();
    while let Some(c) = chars.next() {
        let line_break = |depth: usize| format!("\n{}", "  ".repeat(depth));
        match c {
            '\\' => text.extend(std::iter::once(c).chain(chars.next())),
            '"' => {
                is_in_string = !is_in_string;
                text.push(c);
            }
            _ if is_in_string => text.push(c),
            '{' | '[' => {
                depth += 1;
                text += &format!("{c}{}", line_break(depth));
            }
            '}' | ']' => {
                depth -= 1;
                text.truncate(text.trim_end().len());
                let is_empty = text.ends_with(['{', '[']);
                text += &format!("{}{c}", if is_empty { String::new() } else { line_break(depth) });
            }
            ',' => text += &format!(",{}", line_break(depth)),
            ':' => text += ": ",
            _ => text.extend((!c.is_whitespace()).then_some(c)),
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn indenting_keeps_order_digits_and_strings() {
        let json = RawValue::from_string(r#"{"z": [1.50,{ }], "a":"x, {\"y\": \\"}"#.to_owned()).unwrap();
        assert_eq!(indented(&json), "{\n  \"z\": [\n    1.50,\n    {}\n  ],\n  \"a\": \"x, {\\\"y\\\": \\\\\"\n}");
    }

    #[test]
    fn file_names_are_distinct_and_stay_in_the_directory() {
        let ids = ["../a b", "NPS", "nps", "Größe 5%"].map(str::to_owned);
        assert_eq!(ids.each_ref().map(|id| file_name(id, &ids)), ["%2E.%2Fa b.json", "%4E%50%53.json", "nps.json", "Größe 5%25.json"]);
    }
}
