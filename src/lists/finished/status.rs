//! Notices a column that may say who did not finish, and asks which of its values count.
//!
//! An export of events also has rows for users who only started a tour, and an export of users may have a column such
//! as `tour_completed`. Marking those users would hide the tour from them. The meaning of a value is never guessed. The
//! words below only decide whether a column is worth a question, so that `plan` or `country` stops no import.

use std::collections::HashMap;

use crate::lists::columns::Column;
use crate::lists::filter::{self, ANY_VALUE};
use crate::lists::question::Choice;
use crate::lists::text::Text;
use crate::lists::{ListError, Question, Table, Topic, cells, headings, quoted};

/// A column with more distinct values is only a status if its header says so.
const FEW_VALUES_MAX: usize = 10;
const OFFERED_VALUES_MAX: usize = 100;
const DESCRIBED_COLUMNS_MAX: usize = 20;
/// A longer value is a comment, and not the name of an event.
const STATUS_WORDS_MAX: usize = 4;

/// The starts of words that are about finishing, in a header or a value.
const FINISH_STEMS: [&str; 10] =
    ["complet", "finish", "done", "submitted", "answered", "abgeschlossen", "fertig", "beendet", "terminé", "finaliz"];
/// Further words in the header of a status.
const STATUS_HEADER_WORDS: [&str; 11] =
    ["status", "statut", "estado", "stato", "event", "ereignis", "action", "outcome", "progress", "step", "steps"];
/// Words in the header of a flag that is set for users who did not finish.
const UNFINISHED_HEADER_WORDS: [&str; 4] = ["partial", "incomplete", "unfinished", "abandoned"];
/// The last words of headers such as `event_id`, whose column is no status.
const OTHER_HEADER_ENDS: [&str; 9] = ["id", "uuid", "key", "at", "by", "time", "date", "timestamp", "properties"];
/// The first words of headers such as `time_to_complete`, whose column is no status.
const DURATION_WORDS: [&str; 4] = ["time", "duration", "seconds", "minutes"];
/// Headers of a column that says which campaign a row is about. They may end in `name` or `id`.
const CAMPAIGN_HEADERS: [&str; 6] = ["tour", "flow", "guide", "survey", "checklist", "campaign"];
/// Words in a value that mean that the user has not finished.
const UNFINISHED_WORDS: [&str; 16] = [
    "never",
    "start",
    "started",
    "progress",
    "seen",
    "shown",
    "viewed",
    "offered",
    "opened",
    "pending",
    "partial",
    "incomplete",
    "unfinished",
    "abandoned",
    "expired",
    "gestartet",
];
/// Values that all mean that the user should not see the campaign again.
const FINAL_VALUES: [&str; 6] = ["completed", "complete", "finished", "done", "dismissed", "skipped"];
/// The two values of a flag, as people write them and as a spreadsheet saves them in the language of its user.
const YES: &str = "true t yes y 1 x ✓ ✔ ✅ ja oui sí sì si sim tak ano igen kyllä evet да はい 是 wahr vrai verdadero verdadeiro vero \
    waar prawda pravda igaz sant sand sann tosi doğru истина";
const NO: &str = "false f no n 0 ✗ ✘ ❌ null nein nee nej nei non não nie ne nem ei hayır нет いいえ 否 falsch faux falso onwaar fałsz \
    nepravda hamis falskt falsk usann epätosi yanlış yanliş ложь";

/// A column with each of its values and their numbers of rows, the most frequent first. An empty cell is a value.
struct Values<'a> {
    column: &'a Column<'a>,
    counts: Vec<(&'a str, usize)>,
}

/// Asks about the first column that may be a status, unless a filter already covers it.
pub(super) fn check(table: &Table, columns: &[Column<'_>], text: &Text<'_>, filters: &[String], now_ms: u64) -> Result<(), ListError> {
    let answered = filter::parse(filters, columns)?;
    let (dates, others): (Vec<&Column<'_>>, Vec<&Column<'_>>) = columns.iter().partition(|column| column.may_hold_dates(now_ms));
    let counted = others.into_iter().filter_map(|column| {
        let values_max = if is_status_column(column) { usize::MAX } else { FEW_VALUES_MAX };
        Values::count(column, table.rows.len(), values_max)
    });
    let (mut candidates, mut others): (Vec<Values<'_>>, Vec<Values<'_>>) = counted.partition(Values::is_status);
    // A flag with any header, such as `onboarded`, matters only if no other column says who finished.
    if candidates.is_empty() && !dates.into_iter().any(has_finish_header) {
        candidates.extend(others.extract_if(.., |values| values.is_flag()));
    }
    candidates.extend(others.into_iter().filter(|values| names_campaign(values.column)));
    let Some(values) = candidates.iter().find(|values| !answered.contains_key(&values.column.index) && values.is_in_doubt()) else {
        return Ok(());
    };
    table.rows.iter().try_for_each(|row| text.check(row.line, row.cell(values.column.index)))?;
    Err(values.question(columns).into())
}

/// Lists the values of the columns that have only a few, in case one of them is a status after all.
pub(super) fn describe_unused(table: &Table, columns: &[Column<'_>], date_column: Option<&Column<'_>>) -> Option<String> {
    let unused = columns.iter().filter(|column| date_column.is_none_or(|dates| dates.index != column.index));
    let counted = unused.filter_map(|column| Values::count(column, table.rows.len(), FEW_VALUES_MAX));
    let repeating = counted.filter(|values| (2..table.rows.len()).contains(&values.counts.len()));
    let describe = |values: Values<'_>| {
        let counts: Vec<String> = values.counts.iter().map(|(value, count)| describe_value(value, *count)).collect();
        format!("\n  {}: {}", values.column, counts.join(", "))
    };
    let lines: String = repeating.take(DESCRIBED_COLUMNS_MAX).map(describe).collect();
    (!lines.is_empty()).then(|| format!("all these values count as finished:{lines}"))
}

impl<'a> Values<'a> {
    /// Returns `None` if the column has more than `values_max` values.
    fn count(column: &'a Column<'a>, row_count: usize, values_max: usize) -> Option<Values<'a>> {
        let mut counts: HashMap<&str, usize> = HashMap::new();
        for cell in &column.cells {
            *counts.entry(cell).or_default() += 1;
            if counts.len() > values_max {
                return None;
            }
        }
        if column.cells.len() < row_count {
            counts.insert("", row_count - column.cells.len());
        }
        let mut counts = Vec::from_iter(counts);
        counts.sort_unstable_by_key(|(value, count)| (std::cmp::Reverse(*count), *value));
        Some(Values { column, counts })
    }

    fn all(&self, predicate: impl Fn(&str) -> bool) -> bool {
        self.counts.iter().all(|(value, _)| predicate(&value.to_lowercase()))
    }

    fn is_status(&self) -> bool {
        let names_event = |value: &str| is_unfinished(value) || short_words(value).iter().any(|word| is_about_finishing(word));
        is_status_column(self.column) || self.counts.iter().any(|(value, _)| names_event(value))
    }

    fn is_flag(&self) -> bool {
        self.all(|value| is_yes(value) || is_no(value)) && !self.all(is_no)
    }

    /// Whether some rows may be of users who did not finish.
    fn is_in_doubt(&self) -> bool {
        match self.counts.as_slice() {
            _ if has_unfinished_header(self.column) => !self.all(is_no),
            [(value, _)] => {
                is_unfinished(value) || (has_finish_header(self.column) && self.all(|value| is_no(value) || cells::is_placeholder(value)))
            }
            _ => !self.all(|value| FINAL_VALUES.contains(&value)) && !self.all(is_yes),
        }
    }

    fn question(&self, columns: &[Column<'_>]) -> Question {
        let Column { index, name, .. } = self.column;
        let plain = headings::plain(name);
        let is_unique = columns.iter().filter(|column| headings::plain(column.name) == plain).count() == 1;
        let is_typable = name.starts_with(char::is_alphabetic) && !name.contains(|c: char| c == '=' || c.is_control());
        let key = if is_unique && is_typable { (*name).to_owned() } else { (index + 1).to_string() };
        let choice =
            |(value, count): &(&str, usize)| Choice::new(format!("{key}={}", value.replace('\n', " ")), describe_value(value, *count));
        let mut choices: Vec<Choice> = self.counts.iter().take(OFFERED_VALUES_MAX).map(choice).collect();
        choices.push(Choice::new(format!("{key}={ANY_VALUE}"), "Any value"));
        let text = format!("{} may show that some of these users did not finish", self.column);
        Question { column: Some((*name).to_owned()), ..Question::new(Topic::Where, text, choices) }
    }
}

fn describe_value(value: &str, count: usize) -> String {
    if value.is_empty() { format!("empty ({count})") } else { format!("{} ({count})", quoted(value)) }
}

fn is_yes(value: &str) -> bool {
    YES.split(' ').any(|word| word == value)
}

fn is_no(value: &str) -> bool {
    value.is_empty() || NO.split(' ').any(|word| word == value)
}

/// Whether the column is a status, however many values it has.
fn is_status_column(column: &Column<'_>) -> bool {
    has_status_header(column) || has_unfinished_header(column) || shows_progress(column)
}

/// Whether the column has percentages, and some users have reached 100%.
fn shows_progress(column: &Column<'_>) -> bool {
    let is_full = |cell: &&str| cell.starts_with("100");
    column.cells.iter().all(|cell| cell.ends_with('%')) && column.cells.iter().any(is_full)
}

fn has_status_header(column: &Column<'_>) -> bool {
    let words = short_words(column.name);
    if words.first().is_some_and(|first| DURATION_WORDS.contains(&first.as_str())) {
        return false;
    }
    let is_status_word = |word: &String| STATUS_HEADER_WORDS.contains(&word.as_str()) || is_about_finishing(word);
    words.iter().any(is_status_word) && words.last().is_some_and(|last| !OTHER_HEADER_ENDS.contains(&last.as_str()))
}

fn has_unfinished_header(column: &Column<'_>) -> bool {
    short_words(column.name).iter().any(|word| UNFINISHED_HEADER_WORDS.contains(&word.as_str()))
}

fn has_finish_header(column: &Column<'_>) -> bool {
    short_words(column.name).iter().any(|word| is_about_finishing(word))
}

fn names_campaign(column: &Column<'_>) -> bool {
    let plain = headings::plain(column.name);
    CAMPAIGN_HEADERS.contains(&plain.trim_end_matches("name").trim_end_matches("id"))
}

fn is_about_finishing(word: &str) -> bool {
    FINISH_STEMS.iter().any(|stem| word.starts_with(stem))
}

/// Whether the value is like `flow_started`, `step_completed` or `Not finished`.
fn is_unfinished(value: &str) -> bool {
    let words = short_words(value);
    let has = |wanted: &[&str]| words.iter().any(|word| wanted.contains(&word.as_str()));
    has(&UNFINISHED_WORDS) || (has(&["not", "nicht", "step"]) && words.iter().any(|word| is_about_finishing(word)))
}

/// Splits a name such as `flow_started` or `tourCompleted` into words in lower case. A sentence gives none.
fn short_words(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    let mut previous = ' ';
    for c in name.chars() {
        if previous.is_lowercase() && c.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(if c.is_alphanumeric() { c } else { ' ' });
        previous = c;
    }
    let is_sentence = name.split_whitespace().count() > STATUS_WORDS_MAX;
    if is_sentence || name.contains('@') { Vec::new() } else { spaced.split_whitespace().map(str::to_lowercase).collect() }
}
