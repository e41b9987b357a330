//! Reads a campaign's responses into the history.

use engage::history::key::Key;
use engage::history::record::What;

use crate::calls::{Caller, get, lines_of};
use crate::campaigner;
use crate::crowd::Crowd;
use crate::overhear::{number, text};

/// Exports a campaign. Returns false if the cluster was unavailable.
pub async fn attempt(crowd: &Crowd, caller: &mut Caller, id: &str) -> bool {
    let path = format!("{}/responses", campaigner::path_of(id));
    crowd.note(What::Export { id: id.to_owned() });
    let Some(answer) = caller.read(&get(&path)).await else { return false };
    if answer.status != 200 {
        crowd.trouble(format!("{path} returned {} {}", answer.status, String::from_utf8_lossy(&answer.body)));
        return true;
    }
    for line in lines_of(&answer.body) {
        let key = Key::new(text(&line, "user"), id, text(&line, "window"));
        crowd.note(What::Response {
            key,
            state: text(&line, "state").to_owned(),
            step: number(&line, "step"),
            data: line["data"].clone(),
            late: line["late"] == true,
        });
    }
    crowd.note(What::Exported { id: id.to_owned() });
    true
}

/// Exports a campaign after the faults have ended. Fails the run if the cluster stays unavailable.
pub async fn require(crowd: &Crowd, caller: &mut Caller, id: &str) {
    while !attempt(crowd, caller, id).await {
        if crowd.has_failed() {
            return crowd.trouble(format!("the responses of campaign {id} could not be read"));
        }
    }
}
