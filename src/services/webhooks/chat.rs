//! Slack and Teams: their message formats, size limits, hosts and errors.
//!
//! All text goes into elements that have no markup: `plain_text` in Slack's Block Kit, and `TextRun` in an Adaptive Card.

use reqwest::Url;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use utoipa::ToSchema;

use super::addresses::is_loopback;
use super::entry::Entry;
use super::post::Received;

/// Slack accepts 50 blocks in a message.
pub(super) const BLOCKS_MAX: usize = 50;
/// Limit on all blocks of a message. It stays within the 28 KB of Teams even when counted as UTF-16.
const BLOCKS_MAX_BYTES: usize = 12_000;
/// Slack's limit on the text of a section.
const SECTION_CHARACTERS_MAX: usize = 3_000;
const HEADING_CHARACTERS_MAX: usize = 400;

/// Error codes that concern the URL or its channel, whichever status they come with.
const DEAD_URL_CAUSES: &[&str] = &[
    // Slack.
    "action_prohibited",
    "channel_is_archived",
    "channel_not_found",
    "invalid_token",
    "no_active_hooks",
    "no_service",
    "no_service_id",
    "no_team",
    "team_disabled",
    "user_not_found",
    // Teams: a workflow that is turned off, suspended or deleted.
    "WorkflowTriggerIsNotEnabled",
];

/// A chat service that receives readable messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub enum ChatFormat {
    Slack,
    Teams,
}

impl ChatFormat {
    /// Returns the hosts of the service's incoming webhooks.
    pub(super) fn hosts(self) -> &'static [&'static str] {
        match self {
            ChatFormat::Slack => &["hooks.slack.com", "hooks.slack-gov.com"],
            ChatFormat::Teams => &[
                "*.api.powerplatform.com",
                "*.logic.azure.com",
                "*.webhook.office.com",
                // The US government clouds: GCC, GCC High and DoD.
                "*.api.gov.powerplatform.microsoft.us",
                "*.api.high.powerplatform.microsoft.us",
                "*.api.appsplatform.us",
                "*.logic.azure.us",
                // China.
                "*.api.powerplatform.partner.microsoftonline.cn",
                "*.logic.azure.cn",
            ],
        }
    }

    /// Returns whether `url` is on one of [`ChatFormat::hosts`].
    fn is_service_url(self, url: &Url) -> bool {
        let host = url.domain().unwrap_or_default();
        let matches = |pattern: &&str| pattern.strip_prefix('*').map_or(host == *pattern, |suffix| host.ends_with(suffix));
        url.scheme() == "https" && url.port().is_none() && self.hosts().iter().any(matches)
    }

    /// Returns whether an editor may use `url`.
    pub(super) fn allows_editor(self, url: &str, listener: Listener) -> bool {
        Url::parse(url).is_ok_and(|url| self.is_service_url(&url) || listener == Listener::Loopback && is_loopback(&url))
    }
}

/// Where a node's HTTP server listens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Listener {
    Loopback,
    Network,
}

/// What a chat service's error response applies to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rejected {
    /// Only this message.
    Message,
    /// Every message, until the URL is replaced or repaired.
    Url,
}

impl Rejected {
    /// Returns `None` for a success or a temporary failure, such as proxy authentication, a timeout or a rate limit.
    pub(super) fn of(received: &Received) -> Option<Rejected> {
        let is_dead = received.cause.as_deref().is_some_and(|cause| DEAD_URL_CAUSES.contains(&cause));
        match received.status {
            407 | 408 | 429 => None,
            400 | 413 | 422 if !is_dead => Some(Rejected::Message),
            400..=499 => Some(Rejected::Url),
            _ => None,
        }
    }
}

/// A message with one block per entry.
pub(super) struct Message {
    format: ChatFormat,
    blocks: Vec<Value>,
    bytes: usize,
}

impl Message {
    pub(super) fn new(format: ChatFormat) -> Message {
        Message { format, blocks: Vec::new(), bytes: 0 }
    }

    pub(super) fn entry_count(&self) -> usize {
        self.blocks.len()
    }

    /// Adds an entry, unless the message is full. The first entry always fits, because its longest texts are shortened.
    pub(super) fn push(&mut self, entry: &Entry) -> bool {
        let mut limit = SECTION_CHARACTERS_MAX;
        let (block, bytes) = loop {
            let block = match self.format {
                ChatFormat::Slack => slack_block(entry, limit),
                ChatFormat::Teams => teams_block(entry, limit),
            };
            let bytes = block.to_string().len();
            let section = block["text"]["text"].as_str().unwrap_or_default();
            if limit == 0 || bytes <= BLOCKS_MAX_BYTES && section.encode_utf16().count() <= SECTION_CHARACTERS_MAX {
                break (block, bytes);
            }
            limit = limit * 3 / 4;
        };
        let fits = self.blocks.is_empty() || self.blocks.len() < BLOCKS_MAX && self.bytes + bytes <= BLOCKS_MAX_BYTES;
        if fits {
            self.blocks.push(block);
            self.bytes += bytes;
        }
        fits
    }

    /// Returns the request body.
    pub(super) fn body(&self) -> String {
        match self.format {
            ChatFormat::Slack => {
                // Slack shows `text` in notifications. It allows markup, so it contains nothing from users.
                let text = match self.blocks.len() {
                    1 => "1 update from Engage".to_owned(),
                    count => format!("{count} updates from Engage"),
                };
                json!({"text": text, "blocks": self.blocks, "unfurl_links": false, "unfurl_media": false}).to_string()
            }
            ChatFormat::Teams => {
                let schema = "http://adaptivecards.io/schemas/adaptive-card.json";
                let card = json!({"$schema": schema, "type": "AdaptiveCard", "version": "1.2", "body": self.blocks});
                let attachment = json!({"contentType": "application/vnd.microsoft.card.adaptive", "contentUrl": null, "content": card});
                json!({"type": "message", "attachments": [attachment]}).to_string()
            }
        }
    }
}

fn slack_block(entry: &Entry, limit: usize) -> Value {
    let answers = entry.answers.iter().map(|(title, answer)| format!("• {}{}", label(title, limit), one_line(answer, limit)));
    let lines: Vec<String> = std::iter::once(one_line(&entry.heading, HEADING_CHARACTERS_MAX)).chain(answers).collect();
    let text = lines.join("\n").replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    json!({"type": "section", "text": {"type": "plain_text", "text": text, "emoji": false}})
}

fn teams_block(entry: &Entry, limit: usize) -> Value {
    // A card has no escape syntax. A zero-width space breaks up `{{DATE(…)}}` and `<at>`.
    let literal = |text: String| text.replace('{', "{\u{200b}").replace('<', "<\u{200b}");
    let heading = json!([{"type": "TextRun", "text": literal(one_line(&entry.heading, HEADING_CHARACTERS_MAX)), "weight": "Bolder"}]);
    let answers = entry.answers.iter().map(|(title, answer)| {
        json!([
            {"type": "TextRun", "text": literal(label(title, limit)), "isSubtle": true},
            {"type": "TextRun", "text": literal(one_line(answer, limit))},
        ])
    });
    let items: Value = std::iter::once(heading).chain(answers).map(|runs| json!({"type": "RichTextBlock", "inlines": runs})).collect();
    json!({"type": "Container", "separator": true, "items": items})
}

fn label(title: &str, limit: usize) -> String {
    one_line(title, limit) + if title.ends_with(['?', ':', '.', '!']) { " " } else { ": " }
}

/// Shortens a text. Also replaces line breaks and direction overrides, with which an answer could imitate another entry.
fn one_line(text: &str, limit: usize) -> String {
    let is_layout = |c: char| c.is_control() || matches!(c, '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}');
    let kept = text.chars().take(limit).map(|c| if is_layout(c) { ' ' } else { c });
    kept.chain(text.chars().nth(limit).map(|_| '…')).collect()
}

#[cfg(test)]
mod tests {
    use super::super::entry::ANSWERS_MAX;
    use super::*;

    #[test]
    fn editor_is_limited_to_the_hosts_of_the_service() {
        for (format, url, is_allowed) in [
            (ChatFormat::Slack, "https://HOOKS.slack.com/services/x", true),
            (ChatFormat::Slack, "http://hooks.slack.com/x", false),
            (ChatFormat::Slack, "https://hooks.slack.com:8443/x", false),
            (ChatFormat::Slack, "https://hooks.slack.com.app.example/x", false),
            (ChatFormat::Slack, "https://hooks.slack.com@app.example/x", false),
            (ChatFormat::Slack, "https://app.example\\@hooks.slack.com/x", false),
            (ChatFormat::Teams, "https://a.b.environment.api.powerplatform.com:443/x?sig=y", true),
            (ChatFormat::Teams, "https://a.webhook.office.com/x", true),
            (ChatFormat::Teams, "https://a.environment.api.high.powerplatform.microsoft.us/x", true),
            (ChatFormat::Teams, "https://prod-01.chinaeast2.logic.azure.cn/x", true),
            (ChatFormat::Teams, "https://awebhook.office.com/x", false),
            (ChatFormat::Teams, "https://hooks.slack.com/x", false),
        ] {
            assert_eq!(
                [Listener::Loopback, Listener::Network].map(|listener| format.allows_editor(url, listener)),
                [is_allowed; 2],
                "{url}"
            );
        }
        let allows_loopback = |listener| ChatFormat::Slack.allows_editor("https://localhost:8080/x", listener);
        assert!(allows_loopback(Listener::Loopback) && !allows_loopback(Listener::Network));
    }

    #[test]
    fn only_an_invalid_message_is_skipped() {
        let rejected = |status, cause: Option<&str>| Rejected::of(&Received { status, retry_after: None, cause: cause.map(str::to_owned) });
        assert_eq!([rejected(400, Some("invalid_blocks")), rejected(400, None), rejected(413, None)], [Some(Rejected::Message); 3]);
        assert_eq!([rejected(400, Some("no_team")), rejected(401, None), rejected(404, None)], [Some(Rejected::Url); 3]);
        assert_eq!([rejected(200, None), rejected(429, None), rejected(500, Some("rollup_error"))], [None; 3]);
    }

    #[test]
    fn full_message_stays_within_the_limits() {
        for format in [ChatFormat::Slack, ChatFormat::Teams] {
            for (text, count) in [("a".to_owned(), 0), ("😀".repeat(4_000), 1), ("&<\"".repeat(200), ANSWERS_MAX + 1)] {
                let entry = Entry { heading: text.clone(), answers: vec![(text.clone(), text); count] };
                let mut message = Message::new(format);
                while message.push(&entry) {}
                assert!((1..=50).contains(&message.entry_count()) && message.body().len() <= 14_000);
                assert!(message.blocks[0]["text"]["text"].as_str().unwrap_or_default().chars().count() <= 3_000);
            }
        }
    }
}
