//! Reads a campaign's responses into the history.

use engage::tools::history::key::Key;
use engage::tools::history::record::Event;

use crate::clients::record::{number, text};
use crate::context::Context;
use crate::workloads::caller::{Caller, get, parse_json_lines};
use crate::workloads::campaigns;

/// Exports a campaign. Returns false if the cluster was unavailable.
pub async fn attempt(context: &Context, caller: &mut Caller, id: &str) -> bool {
    let path = format!("{}/responses", campaigns::campaign_path(id));
    context.record(Event::Export { id: id.to_owned() });
    let Some(response) = caller.read(&get(&path)).await else { return false };
    if response.status != 200 {
        context.report_violation(format!("{path} returned {} {}", response.status, String::from_utf8_lossy(&response.body)));
        return true;
    }
    for line in parse_json_lines(&response.body) {
        let key = Key::new(text(&line, "user"), id, text(&line, "window"));
        context.record(Event::Response {
            key,
            state: text(&line, "state").to_owned(),
            step: number(&line, "step"),
            data: line["data"].clone(),
            late: line["late"] == true,
            attributes: line["attributes"].as_object().cloned(),
        });
    }
    context.record(Event::Exported { id: id.to_owned() });
    true
}

/// Exports a campaign after the faults have ended. Fails the run if the cluster stays unavailable.
pub async fn require(context: &Context, caller: &mut Caller, id: &str) {
    while !attempt(context, caller, id).await {
        if context.is_past_deadline() {
            return context.report_violation(format!("the responses of campaign {id} could not be read"));
        }
    }
}
