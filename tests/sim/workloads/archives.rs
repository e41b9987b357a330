//! Archives campaigns for the other workloads, and checks that their results never change afterwards.

use std::cell::RefCell;
use std::collections::BTreeMap;

use engage::tools::history::record::Event;
use serde_json::{Value, json};

use crate::context::{Context, sleep_ms};
use crate::coverage;
use crate::network::client_net::{Request, Response};
use crate::plan::Plan;
use crate::workloads::caller::{Caller, get, parse_json};
use crate::workloads::campaigns::campaign_path;

/// A little longer than the ledger waits before it frees an archived campaign's records.
const FREED_AFTER_MS: u64 = 12_000;

/// The archived campaigns of a run.
pub struct Archives {
    pub is_enabled: bool,
    /// The results of each campaign just after it was archived.
    results: RefCell<BTreeMap<String, Value>>,
}

impl Archives {
    pub fn new(plan: &Plan) -> Archives {
        Archives { is_enabled: plan.has_archiving, results: RefCell::default() }
    }

    /// Returns a campaign's final results, if it is known to be archived.
    pub fn results(&self, id: &str) -> Option<Value> {
        self.results.borrow().get(id).cloned()
    }

    /// Stops checking a campaign that is about to be deleted.
    pub fn remove(&self, id: &str) {
        self.results.borrow_mut().remove(id);
    }
}

/// Archives a campaign and stores its results for [`check_results`].
pub async fn archive(context: &Context, caller: &mut Caller, id: &str) {
    context.record(Event::Archive { id: id.to_owned() });
    if !caller.retry_until_success(&Request { method: "PATCH", path: campaign_path(id), body: Some(json!({"archived": true})) }).await {
        return;
    }
    context.record(Event::Archived { id: id.to_owned() });
    coverage::count("campaign_archived");
    let results = loop {
        match read_results(async |request| caller.read(&request).await, id).await {
            Some(results) => break results,
            None if context.is_past_deadline() => return context.report_violation(format!("archived campaign {id} could not be read")),
            None => {}
        }
    };
    if results["state"] != "ended" || !results["archived_at"].is_u64() {
        context.report_violation(format!("campaign {id} was archived, but is {results}"));
    }
    context.archives().results.borrow_mut().insert(id.to_owned(), results);
}

/// Waits until the records of a campaign that was just archived are probably freed, or until the active phase ends.
pub async fn wait_for_cleanup(context: &Context) {
    let until_us = context.now_us() + FREED_AFTER_MS * 1_000;
    while context.is_active() && context.now_us() < until_us {
        sleep_ms(100).await;
    }
}

/// Reads the results that archiving makes final. The history checker covers the responses, which erasures still remove.
pub async fn read_results(mut read: impl AsyncFnMut(Request) -> Option<Response>, id: &str) -> Option<Value> {
    let campaign = parse_json(&read(get(&campaign_path(id))).await?);
    let experiment = read(get(&format!("{}/experiment", campaign_path(id)))).await?;
    let experiment = (experiment.status == 200).then(|| parse_json(&experiment));
    Some(
        json!({"state": campaign["state"], "archived_at": campaign["archived_at"], "totals": campaign["totals"], "experiment": experiment}),
    )
}

/// Fails the run if the results of an archived campaign have changed.
pub async fn check_results(context: &Context, caller: &mut Caller) {
    let archived = context.archives().results.borrow().clone();
    for (id, before) in archived {
        let after = read_results(async |request| caller.read(&request).await, &id).await;
        if after.as_ref() != Some(&before) {
            context.report_violation(format!("the results of archived campaign {id} changed from {before} to {after:?}"));
        }
    }
}
