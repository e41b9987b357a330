//! The `group` message of analytics SDKs: a user's `account.*` attributes never describe two accounts.

use engage::ledger::features::writes::Identify;
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::AttributesReply;
use engage::ledger::model::time::LedgerTime;
use engage::ledger::model::version::Version;
use engage::ledger::targeting::Identity;
use engage::ledger::targeting::attributes::AttributePatch;
use engage::ledger::{Command, Reply};
use serde_json::{Value, json};

use crate::audience::targeting::{attributes, patch, restart};
use crate::audience::write_times::numbered;
use crate::delivery::merges::{merge, user, visitor};
use crate::harness::*;

fn group_command(harness: &Harness, account: &Value, age_s: u64) -> Command {
    let patch = AttributePatch::from_traits(json!({"account": account}).as_object().unwrap());
    let occurred_at = Some(LedgerTime(harness.now - age_s * 1_000));
    Command::Group { user: harness.user.clone(), identify: Identify { patch, identity: Identity::Known, occurred_at } }
}

/// Applies a `group` that is `age_s` seconds old, and follows a redirect. Returns the number of dropped values.
fn group(harness: &mut Harness, account: &Value, age_s: u64) -> u32 {
    let reply = match harness.apply(group_command(harness, account, age_s)).reply {
        Reply::Merged(redirected) => harness.apply(*redirected).reply,
        reply => reply,
    };
    let Reply::Attributes(AttributesReply::Identified { dropped_count }) = reply else { panic!("{reply:?}") };
    dropped_count
}

#[test]
fn same_account_keeps_its_other_traits() {
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"account.id": 42, "account.region": "eu"}));
    group(&mut harness, &json!({"id": "42", "plan": "free", "seats": 3, "trial": true}), 0);
    group(&mut harness, &json!({"id": "42", "plan": "pro", "trial": null}), 0);
    group(&mut harness, &json!({"id": "42"}), 0);
    assert_eq!(attributes(&harness), json!({"account.id": "42", "account.region": "eu", "account.plan": "pro", "account.seats": 3}));
}

#[test]
fn first_account_keeps_attributes_that_had_no_id() {
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"account.region": "eu"}));
    group(&mut harness, &json!({"id": "acme"}), 0);
    assert_eq!(attributes(&harness), json!({"account.id": "acme", "account.region": "eu"}));
}

#[test]
fn other_account_replaces_only_the_account() {
    let mut harness = Harness::new();
    group(&mut harness, &json!({"id": "7", "plan": "pro", "seats": 3}), 60);
    patch(&mut harness, &json!({"account": "own", "accounts": 2, "account.plan": "max"}));
    group(&mut harness, &json!({"id": "007", "plan": "free"}), 30);
    assert_eq!(attributes(&harness), json!({"account": "own", "accounts": 2, "account.id": "007", "account.plan": "free"}));
}

#[test]
fn newest_account_wins_in_any_order() {
    let messages = [
        (json!({"id": "acme", "seats": 3}), 30),
        (json!({"id": "globex", "plan": "pro"}), 20),
        (json!({"id": "globex", "beta": true}), 10),
    ];
    for order in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let mut harness = Harness::new();
        for index in order {
            let (account, age_s) = &messages[index];
            group(&mut harness, account, *age_s);
            restart(&mut harness);
        }
        assert_eq!(attributes(&harness), json!({"account.id": "globex", "account.plan": "pro", "account.beta": true}), "{order:?}");
    }
}

#[test]
fn repeated_account_outdates_a_switch_before_it() {
    let mut harness = Harness::new();
    group(&mut harness, &json!({"id": "acme", "plan": "pro"}), 30);
    group(&mut harness, &json!({"id": "acme"}), 10);
    group(&mut harness, &json!({"id": "globex", "seats": 3}), 20);
    assert_eq!(attributes(&harness), json!({"account.id": "acme", "account.plan": "pro"}));
}

#[test]
fn older_message_does_not_undo_a_removal_or_an_erasure() {
    let mut harness = Harness::new();
    let account = json!({"id": "acme", "plan": "pro"});
    patch(&mut harness, &json!({"account.id": null}));
    group(&mut harness, &account, 30);
    assert_eq!(attributes(&harness), json!({}));
    harness.apply(Command::Forget { user: harness.user.clone() });
    assert_eq!(harness.apply(group_command(&harness, &account, 30)).reply, Reply::Erased);
}

#[test]
fn traits_are_never_stored_without_the_id() {
    let mut harness = Harness::new();
    let account = json!({"id": "acme", "city": "Oslo"});
    patch(&mut harness, &numbered(64));
    assert_eq!(group(&mut harness, &account, 0), 2);
    patch(&mut harness, &json!({"key000": null}));
    assert_eq!(group(&mut harness, &account, 0), 1);
    assert_eq!(attributes(&harness)["account.id"], "acme");
    assert_eq!(group(&mut harness, &json!({"id": "globex"}), 0), 0);
    assert_eq!(attributes(&harness)["account.id"], "globex");
}

/// Merges a visitor of the account `acme` into `ann`, who has the attributes `own`.
fn merge_into_user_with(harness: &mut Harness, own: &Value) {
    harness.user = user("anon");
    patch(harness, &json!({"account.id": "acme", "account.plan": "pro", "source": "ad"}));
    harness.user = user("ann");
    patch(harness, own);
    merge(harness);
}

#[test]
fn merge_keeps_one_account() {
    let with_acme = json!({"account.id": "acme", "account.plan": "pro", "source": "ad"});
    let cases = [
        (json!({"account.id": "globex"}), json!({"account.id": "globex", "source": "ad"})),
        (json!({"account.id": "acme"}), with_acme.clone()),
        (json!({"source": "ad"}), with_acme),
    ];
    for (own, expected) in cases {
        let mut harness = Harness::new();
        merge_into_user_with(&mut harness, &own);
        assert_eq!(attributes(&harness), expected);
    }
}

#[test]
fn merge_under_older_rules_adds_every_attribute() {
    let mut harness = Harness::with_version(Version::OLDEST_SERVED, Settings::default());
    assert!(group_command(&harness, &json!({"id": "acme"}), 0).version() > Version::OLDEST_SERVED);
    merge_into_user_with(&mut harness, &json!({"account.id": "globex"}));
    assert_eq!(attributes(&harness)["account.plan"], "pro");
}

#[test]
fn merged_id_only_adds_to_the_account() {
    let mut harness = visitor();
    merge(&mut harness);
    harness.user = user("anon");
    group(&mut harness, &json!({"id": "acme", "plan": "pro"}), 0);
    group(&mut harness, &json!({"id": "globex", "city": "Oslo"}), 0);
    group(&mut harness, &json!({"id": "acme", "plan": "free", "seats": 3}), 0);
    harness.user = user("ann");
    assert_eq!(attributes(&harness), json!({"account.id": "acme", "account.plan": "pro", "account.seats": 3}));
}
