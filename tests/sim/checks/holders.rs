//! Checks that, once the faults have ended, every delivery that a ledger counts as held is on its device's screen. The
//! liveness checks miss a wrong holder if its delivery expires during the run.
//!
//! A device is checked while the ledger has it attached through its current connection. That leaves out devices that are
//! on a lease or reconnecting, and links, which a user's status does not list.

use std::collections::BTreeMap;

use engage::ledger::Ledger;
use engage::ledger::model::ids::UserId;
use engage::tools::history::key::Key;

use crate::cluster::machines::Machines;
use crate::context::Context;
use crate::coverage;

/// How long an offer may take to arrive. It covers an attach that times out, and its retry.
const GRACE_US: u64 = 10_000_000;

/// The deliveries that a connected device shows.
pub struct Screen {
    pub user: String,
    pub keys: Vec<Key>,
}

#[derive(Default)]
pub struct HolderCheck {
    /// The deliveries that were missing at the last check, each with its holder, and since when.
    missing_since_us: BTreeMap<Key, u64>,
}

impl HolderCheck {
    /// Compares the screens with the owners' ledgers. Must be called several times per second.
    pub fn run(&mut self, context: &Context, machines: &Machines, now_us: u64) {
        let earlier = std::mem::take(&mut self.missing_since_us);
        let screens = context.screens().borrow();
        machines.read_owned_ledgers(|ledger| {
            for key in screens.iter().flat_map(|(connection, screen)| missing(ledger, connection, screen)) {
                let since_us = earlier.get(&key).copied().unwrap_or(now_us);
                if now_us - since_us < GRACE_US {
                    self.missing_since_us.insert(key, since_us);
                } else {
                    context.report_violation(format!("{key} was held but not on the screen from {since_us} to {now_us} us"));
                }
            }
        });
    }
}

/// Returns the deliveries that a connection's device holds in the ledger, but does not show.
fn missing(ledger: &Ledger, connection: &str, screen: &Screen) -> Vec<Key> {
    let user = UserId::parse(&screen.user).expect("a welcomed user has a valid ID");
    let mut attached = ledger.user(&user).into_iter().flat_map(|view| view.devices).filter(|device| device.lease_until.is_none());
    let Some(holder) = attached.find(|device| device.connection.to_string() == connection) else { return Vec::new() };
    let mut held = ledger.deliveries(&user, 0, usize::MAX);
    held.retain(|delivery| delivery.open.as_ref().is_some_and(|open| open.holders.contains(&holder.device)));
    coverage::add("holder_checked", held.len() as u64);
    held.iter()
        .map(|delivery| Key::new(&screen.user, delivery.id.as_str(), &delivery.window.to_string()).on(holder.device.as_str()))
        .filter(|key| !screen.keys.iter().any(|shown| shown.id == key.id && shown.window == key.window))
        .collect()
}
