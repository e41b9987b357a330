//! Matches language tags: by language, then by script, then by region.
//!
//! The views get a tag's likely script and region from the browser. This module lists the ones that decide between
//! common translations.

/// Codes that name the same language, each with the code that stands for both.
const ALIASES: [(&str, &str); 5] = [("no", "nb"), ("iw", "he"), ("in", "id"), ("ji", "yi"), ("tl", "fil")];
/// The two written forms of Norwegian. A reader of one also reads the other.
const NORWEGIAN: [&str; 2] = ["nb", "nn"];

/// A tag in lower case, with its alias resolved.
struct Tag {
    language: String,
    /// `None` if the tag has no script, and its language has only one in common use.
    script: Option<String>,
    region: String,
    /// All subtags, each followed by a hyphen.
    spelling: String,
}

impl Tag {
    fn parse(tag: &str) -> Tag {
        let tag = tag.to_ascii_lowercase();
        let mut subtags: Vec<&str> = tag.split(['-', '_']).collect();
        let language = ALIASES.iter().find(|(alias, _)| *alias == subtags[0]).map_or(subtags[0], |(_, language)| *language);
        subtags[0] = language;
        let script = subtags.get(1).copied().filter(|subtag| subtag.len() == 4);
        let region = subtags.get(if script.is_some() { 2 } else { 1 }).copied();
        let region = region.unwrap_or_else(|| likely_region(language, script));
        Tag {
            language: language.to_owned(),
            script: script.or_else(|| likely_script(language, region)).map(str::to_owned),
            region: region.to_owned(),
            spelling: subtags.join("-") + "-",
        }
    }

    /// Rates how well a text with this tag suits a reader. 0 means not at all.
    fn rate(&self, reader: &Tag) -> usize {
        if self.language != reader.language {
            return usize::from(NORWEGIAN.contains(&self.language.as_str()) && NORWEGIAN.contains(&reader.language.as_str()));
        }
        let prefix_length = if reader.spelling.starts_with(&self.spelling) { self.spelling.len() } else { 0 };
        if self.script.is_some() && reader.script.is_some() && self.script != reader.script {
            return prefix_length;
        }
        prefix_length + if self.region == reader.region { 200 } else { 100 }
    }
}

fn likely_region<'a>(language: &'a str, script: Option<&str>) -> &'a str {
    match (language, script) {
        ("zh", Some("hant")) => "tw",
        ("zh", _) => "cn",
        ("ar", _) => "eg",
        ("en", _) => "us",
        ("pt", _) => "br",
        ("sv", _) => "se",
        // As in `de-DE` and `fr-FR`.
        _ => language,
    }
}

fn likely_script(language: &str, region: &str) -> Option<&'static str> {
    match (language, region) {
        ("zh", "tw" | "hk" | "mo") => Some("hant"),
        ("zh", _) => Some("hans"),
        ("sr", "me") | ("az" | "bs" | "uz", _) => Some("latn"),
        ("sr" | "kk" | "mn", _) => Some("cyrl"),
        _ => None,
    }
}

/// Returns the position of the best of the `known` tags for a reader of `preferred`. The first one wins a tie.
pub(super) fn choose<'a>(known: impl Iterator<Item = &'a str>, preferred: &str) -> Option<usize> {
    let reader = Tag::parse(preferred);
    let ratings: Vec<usize> = known.map(|tag| Tag::parse(tag).rate(&reader)).collect();
    let best = ratings.iter().max().filter(|best| **best > 0)?;
    ratings.iter().position(|rating| rating == best)
}
