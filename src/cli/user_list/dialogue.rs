//! Asks the reader's questions on a terminal. Without one, it fails and names the flag that a script must pass.

use anyhow::bail;

use super::ListFile;
use crate::cli::{confirmation, escape, output};
use crate::lists::{Answers, ListError, Question, Topic};

/// How many invalid answers end the dialogue.
const ATTEMPTS_MAX: usize = 5;

/// Returns the file's answers with the one to this question.
pub(super) fn ask(question: &Question, file: &ListFile) -> anyhow::Result<Answers> {
    if !confirmation::is_interactive() {
        let choices: String = question.choices.iter().map(|choice| list_item(&choice.value, &choice.label)).collect();
        bail!("{}\nthe choices are:{choices}\nnothing was done; hint: {}", question.text, hint(question.topic));
    }
    let (menu, request) = menu(question);
    output::note(format_args!("{}\nthe choices are:{menu}", question.text));
    prompt(request, |typed| {
        let mut answers = file.answers.clone();
        for value in values(question, typed)? {
            answers.add(question.topic, value).map_err(|must| format!("the answer {must}"))?;
        }
        match file.read_with(&answers) {
            Err(ListError::Invalid(cause)) => Err(cause),
            Ok(_) | Err(ListError::Unclear(_)) => Ok(answers),
        }
    })
}

fn hint(topic: Topic) -> &'static str {
    match topic {
        Topic::Encoding => "pass --encoding with the choice that shows the right text, or save the file as CSV UTF-8",
        Topic::Column => "pass --column with a header or a number",
        Topic::UnclearRows => "pass --unclear-rows skip or --unclear-rows keep",
        Topic::Where => "pass --where with each choice that counts as finished, or --all-rows",
        Topic::DateColumn => "pass --date-column with a header, a number or none",
        Topic::DateOrder => "pass --date-order with day-first or month-first",
    }
}

/// Returns the list of choices, and the request for one.
fn menu(question: &Question) -> (String, &'static str) {
    if question.topic == Topic::Where {
        let items = question.choices.iter().zip(1..).map(|(choice, number): (_, usize)| list_item(&number.to_string(), &choice.label));
        (items.collect(), "Enter the numbers of the values that count as finished")
    } else {
        (question.choices.iter().map(|choice| list_item(&choice.value, &choice.label)).collect(), "Enter a choice")
    }
}

fn list_item(key: &str, label: &str) -> String {
    format!("\n  {}: {label}", escape::line(key))
}

/// Returns the values that a typed answer selects.
fn values<'a>(question: &'a Question, typed: &'a str) -> Result<Vec<&'a str>, String> {
    if question.topic != Topic::Where {
        return Ok(vec![typed]);
    }
    let value = |number: &str| {
        let choice = number.parse::<usize>().ok().and_then(|number| question.choices.get(number.checked_sub(1)?));
        choice.map(|choice| choice.value.as_str()).ok_or_else(|| format!("{number:?} is not one of the numbers"))
    };
    typed.split([',', ' ']).filter(|number| !number.is_empty()).map(value).collect()
}

/// Reads answers from the terminal until `parse` accepts one.
pub(in crate::cli) fn prompt<T>(request: &str, parse: impl Fn(&str) -> Result<T, String>) -> anyhow::Result<T> {
    for _ in 0..ATTEMPTS_MAX {
        output::note(format_args!("{request}, or nothing to cancel:"));
        let mut typed = String::new();
        std::io::stdin().read_line(&mut typed)?;
        if typed.trim().is_empty() {
            break;
        }
        match parse(typed.trim()) {
            Ok(value) => return Ok(value),
            Err(cause) => output::note(format_args!("{cause}")),
        }
    }
    bail!("cancelled; nothing was done")
}
