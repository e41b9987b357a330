//! Token tags belong to a device: offers, personalisation and responses follow the account that it is in.

use engage::ledger::Command;
use engage::ledger::campaign::options::{CampaignOptions, OnRequest};
use engage::ledger::campaign::{Audience, CampaignSpec, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::command::{Ack, Attach, By, Visibility};
use engage::ledger::model::effect::{Action, Effect};
use engage::ledger::model::engagement::{Engagement, Payload, SettleOn, Targets};
use engage::ledger::model::ids::{DeviceId, EngagementId, GroupName};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{MergeReply, RequestReply, State};
use engage::ledger::model::time::{LedgerTime, Millis};
use engage::ledger::model::version::Version;
use engage::ledger::personalize::fill;
use engage::ledger::reads::explain::Cause;
use engage::ledger::responses::{ResponseRecord, StoreChange};
use engage::ledger::targeting::tags::Tags;
use serde_json::{Value, json};

use crate::audience::targeting::{change, explain, matching, patch, restart};
use crate::campaign::campaigns::{edited, nps, put};
use crate::campaign::responses::store_of;
use crate::delivery::merges::{merge, merge_between, step, user};
use crate::harness::*;

const NOTHING: [&str; 0] = [];
const ANSWER: Option<&str> = Some(r#"{"nps":2}"#);

/// Returns the tags of an account. Only `tiny` has the free plan.
fn tags(account: &str) -> Tags {
    Tags::new([("account.id", account), ("account.plan", if account == "tiny" { "free" } else { "pro" })]).unwrap()
}

fn for_pro() -> CampaignSpec {
    matching(&json!({"account.plan": "pro"}))
}

fn personalised(spec: CampaignSpec) -> CampaignSpec {
    let personalize = vec!["account.id".to_owned(), "account.owner".to_owned()];
    CampaignSpec { options: CampaignOptions { personalize, ..spec.options }, ..spec }
}

fn on_all_devices(spec: CampaignSpec) -> CampaignSpec {
    CampaignSpec { engagement: Engagement { targets: Targets::All, ..spec.engagement }, ..spec }
}

fn hello(harness: &Harness, device: &str, account: &str) -> Attach {
    Attach { tags: tags(account), ..harness.hello(device) }
}

/// Connects a visible device. Returns the effects without `caught up`.
fn connect(harness: &mut Harness, device: &str, account: &str) -> Vec<String> {
    let mut effects = harness.attach_with(hello(harness, device, account)).1;
    effects.pop();
    effects
}

/// Returns the renewal of a device that shows the `open` campaigns.
fn renewal(harness: &Harness, device: &str, account: &str, open: &[(&str, u32)]) -> Attach {
    Attach { tags: tags(account), revisions: vec![1; open.len()], ..harness.reattach_with(device, open) }
}

fn renew(harness: &mut Harness, device: &str, account: &str, open: &[(&str, u32)]) -> Vec<String> {
    harness.attach_with(renewal(harness, device, account, open)).1
}

/// Returns a ledger in which the laptop, in the account `big`, shows the campaign.
fn shown(spec: CampaignSpec) -> Harness {
    let mut harness = Harness::new();
    connect(&mut harness, "laptop", "big");
    assert_eq!(put(&mut harness, spec), ["laptop: offer nps #1 step 1/3"]);
    harness.ack("laptop", "nps", 0);
    harness
}

/// Returns the personal values of each offer and update, as `id/owner`.
fn values(effects: &[Effect]) -> Vec<String> {
    let template = Payload(r#"{"title":"{{account.id}}/{{account.owner}}"}"#.into());
    let all = effects.iter().filter_map(|effect| match &effect.action {
        Action::Offer(offer) => offer.values.as_ref(),
        Action::PersonalUpdate { values, .. } => Some(&**values),
        _ => None,
    });
    all.map(|values| serde_json::from_slice::<Value>(&fill(&template, values).0).unwrap()["title"].as_str().unwrap().to_owned()).collect()
}

fn values_of_attach(harness: &mut Harness, attach: Attach) -> Vec<String> {
    values(&harness.apply(Command::Attach { user: harness.user.clone(), attach }).effects)
}

fn values_of_put(harness: &mut Harness, spec: CampaignSpec) -> Vec<String> {
    change(harness, Change::Put(Box::new(spec)));
    values(&harness.apply(Command::Advance).effects)
}

/// Returns the attributes that the response began with.
fn recorded(harness: &Harness) -> Value {
    let first = harness.response_changes.iter().find_map(|change| match change {
        StoreChange::Put(response, _) if response.record.data.is_some() => Some(response),
        _ => None,
    });
    first.unwrap().record.attributes.as_ref().map_or(Value::Null, |json| serde_json::from_slice(&json.0).unwrap())
}

fn answer(harness: &mut Harness, device: &str) {
    harness.ack_with(device, harness.build_ack("nps", 1, ANSWER));
}

fn post_answer(harness: &mut Harness, device: &str) {
    let ack = harness.build_ack("nps", 1, ANSWER);
    post(harness, device, ack);
}

fn post(harness: &mut Harness, device: &str, ack: Ack) {
    harness.ack_by(By::posted(DeviceId::parse(device).unwrap()), ack);
}

fn running(spec: CampaignSpec) -> Harness {
    let mut harness = Harness::new();
    put(&mut harness, spec);
    harness
}

/// Shows the campaign on a device of the user `name`, which then disconnects. Returns its unsent answer.
fn answer_offline(harness: &mut Harness, name: &str, device: &str, tags: Tags) -> Ack {
    harness.user = user(name);
    harness.attach_with(Attach { tags, ..harness.hello(device) });
    harness.ack(device, "nps", 0);
    harness.close(device);
    harness.build_ack("nps", 2, ANSWER)
}

/// Sends an answer in a hello with the tags of `account`, or else over HTTP. Returns the account that is recorded.
fn account_of_answer(harness: &mut Harness, device: &str, ack: Ack, account: Option<&str>) -> Value {
    if let Some(account) = account {
        let attach = Attach { acks: vec![ack], ..hello(harness, device, account) };
        harness.attach_with(attach);
    } else {
        post(harness, device, ack);
    }
    recorded(harness)["account.id"].clone()
}

#[test]
fn campaign_reaches_only_the_matching_device() {
    let by_tag = CampaignSpec { audience: Audience::Tags([("account.plan".to_owned(), ["pro".to_owned()].into())].into()), ..nps() };
    for spec in [for_pro(), by_tag, on_all_devices(for_pro())] {
        for devices in [[("laptop", "big"), ("phone", "tiny")], [("phone", "tiny"), ("laptop", "big")]] {
            let mut harness = Harness::new();
            for (device, account) in devices {
                connect(&mut harness, device, account);
            }
            assert_eq!(put(&mut harness, spec.clone()), ["laptop: offer nps #1 step 1/3"]);
        }
    }
}

#[test]
fn other_account_neither_takes_nor_withdraws_a_view() {
    for is_shown in [false, true] {
        let mut harness = Harness::new();
        connect(&mut harness, "laptop", "big");
        put(&mut harness, for_pro());
        if is_shown {
            harness.ack("laptop", "nps", 0);
        }
        assert_eq!(connect(&mut harness, "phone", "tiny"), NOTHING);
        assert_eq!(harness.close("laptop"), NOTHING);
        restart(&mut harness);
        assert_eq!(connect(&mut harness, "tablet", "mid"), ["tablet: offer nps #2 step 1/3"]);
    }
}

#[test]
fn waiting_delivery_does_not_block_its_group_on_another_device() {
    let mut harness = Harness::new();
    let group = Some(GroupName::parse("surveys").unwrap());
    harness.attach_with(Attach { visibility: Visibility::Hidden, ..hello(&harness, "laptop", "big") });
    connect(&mut harness, "phone", "tiny");
    let spec = for_pro();
    let engagement = Engagement { group: group.clone(), priority: 9, ..spec.engagement };
    assert_eq!(put(&mut harness, CampaignSpec { engagement, ..spec }), NOTHING);
    assert_eq!(harness.publish_with_effects(Engagement { group, ..tour("tips", 2) }).1, ["phone: offer tips #1 step 1/2"]);
}

#[test]
fn hidden_view_does_not_block_its_group_in_another_account() {
    let group = Some(GroupName::parse("surveys").unwrap());
    let spec = for_pro();
    let mut harness = shown(CampaignSpec { engagement: Engagement { group: group.clone(), ..spec.engagement }, ..spec });
    connect(&mut harness, "phone", "tiny");
    assert_eq!(harness.publish_with_effects(Engagement { group, ..tour("tips", 2) }).1, NOTHING);
    assert_eq!(harness.hide("laptop"), ["laptop: withdraw nps Moved", "phone: offer tips #1 step 1/2"]);
}

#[test]
fn completion_counts_for_every_account() {
    let mut harness = shown(for_pro());
    harness.ack("laptop", "nps", 3);
    assert_eq!(connect(&mut harness, "phone", "mid"), NOTHING);
}

#[test]
fn shown_view_leaves_and_returns_with_the_tags() {
    let mut harness = shown(for_pro());
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 0)]), ["laptop: withdraw nps Moved"]);
    assert_eq!(explain(&harness).0, Cause::Audience);
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 0)]), ["laptop: withdraw nps Moved"], "the withdraw was lost");
    assert_eq!(renew(&mut harness, "laptop", "big", &[]), ["laptop: offer nps #2 step 1/3"]);
    assert_eq!(renew(&mut harness, "laptop", "mid", &[("nps", 0)]), NOTHING, "these tags match too");
}

#[test]
fn shown_view_moves_to_a_device_that_still_matches() {
    let mut harness = shown(for_pro());
    connect(&mut harness, "phone", "big");
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 0)]), ["laptop: withdraw nps Moved", "phone: offer nps #2 step 1/3"]);
}

#[test]
fn shown_view_stays_if_only_untested_tags_change() {
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"seats": 1}));
    connect(&mut harness, "laptop", "big");
    put(&mut harness, matching(&json!({"seats": 1})));
    harness.ack("laptop", "nps", 0);
    patch(&mut harness, &json!({"seats": 2}));
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 0)]), NOTHING);
}

#[test]
fn begun_survey_stays_and_resumes_in_any_account() {
    let mut harness = shown(personalised(for_pro()));
    answer(&mut harness, "laptop");
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 1)]), NOTHING);
    renew(&mut harness, "laptop", "big", &[("nps", 1)]);
    harness.close("laptop");
    let phone = hello(&harness, "phone", "tiny");
    assert_eq!(values_of_attach(&mut harness, phone), ["tiny/"]);
    assert_eq!(recorded(&harness)["account.id"], "big");
}

#[test]
fn renewal_applies_whatever_its_issue_time() {
    for has_failover in [false, true] {
        let mut harness = Harness::new();
        put(&mut harness, for_pro());
        harness.attach_with(Attach { issued_at: 2_000, ..hello(&harness, "laptop", "tiny") });
        let is_quiet = |harness: &Harness, account| {
            let attach = Attach { issued_at: 1_000, ..renewal(harness, "laptop", account, &[]) };
            harness.ledger.quiet_window(&Command::Attach { user: harness.user.clone(), attach }, LedgerTime(harness.now)).is_some()
        };
        assert!(is_quiet(&harness, "tiny") && !is_quiet(&harness, "big"));
        if has_failover {
            harness.take_over();
        }
        let older = Attach { issued_at: 1_000, ..renewal(&harness, "laptop", "big", &[]) };
        assert_eq!(harness.attach_with(older).1, ["laptop: offer nps #1 step 1/3"]);
    }
}

#[test]
fn each_device_gets_its_own_values_in_offers_and_edits() {
    let mut harness = Harness::new();
    connect(&mut harness, "laptop", "big");
    connect(&mut harness, "phone", "tiny");
    assert_eq!(values_of_put(&mut harness, personalised(on_all_devices(nps()))), ["big/", "tiny/"]);
    assert_eq!(values_of_put(&mut harness, personalised(on_all_devices(edited("{}", 2)))), ["big/", "tiny/"]);
    harness.take_over();
    let lost_offer = renewal(&harness, "laptop", "big", &[]);
    assert_eq!(values_of_attach(&mut harness, lost_offer), ["big/"]);
}

#[test]
fn offer_reports_whether_it_uses_tags() {
    let by_attribute = matching(&json!({"seats": 1}));
    for (spec, expected) in [(for_pro(), true), (personalised(nps()), true), (nps(), false), (by_attribute, false)] {
        for settle_on in [SettleOn::Shown, SettleOn::Completed] {
            let mut harness = Harness::new();
            patch(&mut harness, &json!({"seats": 1}));
            put(&mut harness, CampaignSpec { engagement: Engagement { settle_on, steps: 1, ..spec.engagement.clone() }, ..spec.clone() });
            let attach = hello(&harness, "laptop", "big");
            let effects = harness.apply(Command::Attach { user: harness.user.clone(), attach }).effects;
            let flag =
                effects.iter().find_map(|effect| if let Action::Offer(offer) = &effect.action { Some(offer.follows_tags) } else { None });
            assert_eq!(flag, Some(expected));
        }
    }
}

#[test]
fn view_with_the_values_of_the_former_account_is_replaced() {
    let mut harness = shown(personalised(for_pro()));
    assert_eq!(renew(&mut harness, "laptop", "mid", &[("nps", 0)]), ["laptop: withdraw nps Moved", "laptop: offer nps #2 step 1/3"]);
    assert_eq!(renew(&mut harness, "laptop", "mid", &[("nps", 0)]), NOTHING);
    let back = renewal(&harness, "laptop", "big", &[("nps", 0)]);
    assert_eq!(values_of_attach(&mut harness, back), ["big/"]);
}

#[test]
fn last_offer_is_replaced_only_in_another_account() {
    let spec = for_pro();
    let options = CampaignOptions { personalize: vec!["account.id".to_owned(), "days".to_owned()], ..spec.options };
    let mut harness = shown(CampaignSpec { options, engagement: Engagement { max_offers: 1, ..spec.engagement }, ..spec });
    let next_day = Tags::new([("account.id", "big"), ("account.plan", "pro"), ("days", "2")]).unwrap();
    assert_eq!(harness.attach_with(Attach { tags: next_day, ..renewal(&harness, "laptop", "big", &[("nps", 0)]) }).1, NOTHING);
    assert_eq!(renew(&mut harness, "laptop", "mid", &[("nps", 0)])[0], "laptop: withdraw nps Moved");
}

#[test]
fn first_answer_replaces_the_tags_of_earlier_progress() {
    let mut harness = shown(nps());
    harness.ack_with("laptop", harness.build_ack("nps", 1, None));
    renew(&mut harness, "laptop", "tiny", &[("nps", 1)]);
    harness.ack_with("laptop", harness.build_ack("nps", 2, ANSWER));
    renew(&mut harness, "laptop", "mid", &[("nps", 2)]);
    harness.ack_with("laptop", harness.build_ack("nps", 3, Some(r#"{"nps":3}"#)));
    let progress = ResponseRecord {
        attributes: Some(Payload(r#"{"account.id":"big"}"#.into())),
        ..ResponseRecord::new(State::InProgress, LedgerTime(0))
    };
    let stored = harness.response_changes.iter().fold(progress, |stored, change| match change {
        StoreChange::Put(response, cause) => response.record.clone().after(stored, *cause),
        _ => stored,
    });
    assert_eq!(stored.attributes, Some(Payload(r#"{"account.id":"tiny","account.plan":"free"}"#.into())));
}

#[test]
fn response_has_the_tags_of_the_answering_device() {
    type Answer = fn(&mut Harness);
    let ways: [Answer; 3] = [
        |harness| answer(harness, "laptop"),
        |harness| {
            harness.close("laptop");
            post_answer(harness, "laptop");
        },
        |harness| {
            harness.close("laptop");
            harness.attach_with(Attach { acks: vec![harness.build_ack("nps", 1, ANSWER)], ..hello(harness, "laptop", "mid") });
        },
    ];
    for give_answer in ways {
        for has_phone in [false, true] {
            let mut harness = shown(nps());
            if has_phone {
                connect(&mut harness, "phone", "tiny");
            }
            give_answer(&mut harness);
            assert_eq!(recorded(&harness), json!({"account.id": "big", "account.plan": "pro"}));
        }
    }
}

#[test]
fn view_that_stays_through_a_switch_is_answered_in_the_new_account() {
    let mut harness = shown(nps());
    renew(&mut harness, "laptop", "tiny", &[("nps", 0)]);
    answer(&mut harness, "laptop");
    assert_eq!(recorded(&harness)["account.id"], "tiny");
}

#[test]
fn late_answer_never_gets_the_tags_of_another_device() {
    for (is_connected, expected) in [(true, json!("big")), (false, Value::Null)] {
        let mut harness = shown(nps());
        connect(&mut harness, "phone", "tiny");
        harness.withdraw("nps");
        if !is_connected {
            harness.close("laptop");
        }
        post_answer(&mut harness, "laptop");
        assert_eq!(recorded(&harness)["account.id"], expected);
    }
}

#[test]
fn merged_delivery_keeps_the_tags_of_its_offer() {
    for in_hello in [None, Some("mid")] {
        let mut harness = running(for_pro());
        let ack = answer_offline(&mut harness, "anon", "laptop", tags("big"));
        harness.user = user("ann");
        connect(&mut harness, "phone", "tiny");
        assert_eq!(merge(&mut harness), NOTHING, "the phone's account is not in the audience");
        restart(&mut harness);
        assert_eq!(account_of_answer(&mut harness, "laptop", ack, in_hello), "big");
    }
}

#[test]
fn merged_view_continues_in_a_matching_account() {
    let mut harness = running(for_pro());
    answer_offline(&mut harness, "anon", "laptop", tags("big"));
    merge(&mut harness);
    assert_eq!(connect(&mut harness, "phone", "mid"), ["phone: offer nps #2 step 1/3"]);
    answer(&mut harness, "phone");
    assert_eq!(recorded(&harness)["account.id"], "mid");
}

#[test]
fn merged_delivery_without_tags_gets_none_from_another_device() {
    for in_hello in [None, Some("mid")] {
        let mut harness = running(nps());
        let ack = answer_offline(&mut harness, "anon", "laptop", Tags::default());
        harness.user = user("ann");
        connect(&mut harness, "phone", "tiny");
        merge(&mut harness);
        assert_eq!(account_of_answer(&mut harness, "laptop", ack, in_hello), json!(in_hello));
    }
}

#[test]
fn tags_of_the_remaining_copy_apply_only_to_its_own_answers() {
    let cases = [("laptop", None, None), ("laptop", Some("big"), Some("big")), ("phone", None, Some("tiny"))];
    for (device, in_hello, expected) in cases {
        let mut harness = running(nps());
        let to_discarded = answer_offline(&mut harness, "anon", "laptop", tags("big"));
        let to_remaining = answer_offline(&mut harness, "ann", "phone", tags("tiny"));
        merge(&mut harness);
        let ack = if device == "laptop" { to_discarded } else { to_remaining };
        assert_eq!(account_of_answer(&mut harness, device, ack, in_hello), json!(expected), "{device}");
    }
}

#[test]
fn answer_to_a_discarded_copy_replaces_the_tags_of_earlier_progress() {
    let mut harness = running(nps());
    let ack = answer_offline(&mut harness, "anon", "laptop", tags("big"));
    harness.user = user("ann");
    connect(&mut harness, "phone", "tiny");
    harness.ack("phone", "nps", 1);
    merge(&mut harness);
    post(&mut harness, "laptop", ack);
    let answered = store_of(&harness).into_values().find(|record| record.data.is_some()).unwrap();
    assert_eq!(answered.attributes, None);
}

#[test]
fn copies_with_the_same_key_do_not_share_their_tags() {
    for in_hello in [None, Some("big")] {
        let (mut target, mut source) = (running(nps()), running(nps()));
        target.skip_checks();
        source.skip_checks();
        let ack = answer_offline(&mut source, "anon", "laptop", tags("big"));
        assert_eq!(answer_offline(&mut target, "ann", "phone", tags("tiny")).window, ack.window);
        merge_between(&mut target, &mut source);
        assert_eq!(account_of_answer(&mut target, "laptop", ack, in_hello), json!(in_hello));
    }
}

#[test]
fn shown_copy_with_the_same_key_still_follows_its_tags() {
    for (account, expected) in [("tiny", None), ("big", Some("phone: withdraw nps Moved"))] {
        let (mut target, mut source) = (running(personalised(nps())), running(personalised(nps())));
        target.skip_checks();
        source.skip_checks();
        answer_offline(&mut source, "anon", "laptop", tags("mid"));
        target.user = user("ann");
        connect(&mut target, "phone", "tiny");
        target.ack("phone", "nps", 0);
        merge_between(&mut target, &mut source);
        assert_eq!(renew(&mut target, "phone", account, &[("nps", 0)]).first().map(String::as_str), expected);
    }
}

#[test]
fn merge_needs_rules_14_only_to_transfer_tags() {
    for (version, tags, expected) in
        [(Version::NEWEST, tags("big"), true), (Version::NEWEST, Tags::default(), false), (Version(13), tags("big"), false)]
    {
        let mut harness = Harness::with_version(version, Settings::default());
        put(&mut harness, nps());
        answer_offline(&mut harness, "anon", "laptop", tags);
        step(&mut harness, ("ann", "anon"), MergeStep::Begin);
        let (MergeReply::Part(part), _) = step(&mut harness, ("anon", "ann"), MergeStep::Give { taken: 0 }) else { panic!("no part") };
        let take = Command::Merge { user: user("ann"), other: user("anon"), step: MergeStep::Take(part) };
        assert_eq!(take.version() > Version(13), expected);
    }
}

#[test]
fn account_tag_hides_the_stored_account() {
    let spec = personalised(on_all_devices(nps()));
    let record = vec!["account.owner".to_owned(), "seats".to_owned()];
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"account.id": "old", "account.owner": "Olga", "seats": 3}));
    connect(&mut harness, "laptop", "big");
    harness.attach("phone");
    let spec = CampaignSpec { options: CampaignOptions { record, ..spec.options }, ..spec };
    assert_eq!(values_of_put(&mut harness, spec.clone()), ["big/", "old/Olga"]);
    let audience = matching(&json!({"account.owner": "Olga"})).audience;
    assert_eq!(put(&mut harness, CampaignSpec { audience, ..spec }), ["laptop: withdraw nps Moved"]);
    answer(&mut harness, "laptop");
    assert_eq!(recorded(&harness), json!({"account.id": "big", "account.plan": "pro", "seats": 3}));
}

#[test]
fn request_tests_the_tags_of_its_own_device() {
    let mut harness = Harness::new();
    connect(&mut harness, "laptop", "big");
    connect(&mut harness, "phone", "tiny");
    let options = CampaignOptions { on_request: Some(OnRequest::Repeat), is_manual: true, ..CampaignOptions::default() };
    put(&mut harness, CampaignSpec { options, ..for_pro() });
    assert_eq!(harness.request("phone", "nps").0, RequestReply::Unavailable);
    assert_eq!(harness.request("laptop", "nps").0, RequestReply::Offered);
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 0)]), NOTHING, "a requested view stays");
}

#[test]
fn request_does_not_admit_its_account_to_later_offers() {
    let spec = for_pro();
    let options = CampaignOptions { on_request: Some(OnRequest::Repeat), ..spec.options };
    let mut harness = shown(CampaignSpec { options, engagement: Engagement { snooze: Some(Millis(1_000)), ..spec.engagement }, ..spec });
    assert_eq!(renew(&mut harness, "laptop", "tiny", &[("nps", 0)]), ["laptop: withdraw nps Moved"]);
    assert_eq!(harness.request("laptop", "nps").0, RequestReply::Offered);
    harness.dismiss("laptop", "nps");
    assert_eq!(harness.advance(2_000), NOTHING);
    assert_eq!(renew(&mut harness, "laptop", "big", &[]), ["laptop: offer nps #3 step 1/3"]);
}

#[test]
fn explanation_names_the_devices() {
    let mut harness = shown(for_pro());
    connect(&mut harness, "phone", "tiny");
    assert_eq!(explain(&harness).1, "it is on the screen of device laptop. The audience matches only the token tags of device laptop");
    harness.close("laptop");
    let (cause, detail) = explain(&harness);
    assert_eq!(cause, Cause::Audience);
    assert!(detail.starts_with("no connected device is in the audience. On device phone, account.plan is"), "{detail}");
}

#[test]
fn explanation_names_a_hidden_attribute() {
    let mut harness = Harness::new();
    patch(&mut harness, &json!({"account.owner": "Olga"}));
    connect(&mut harness, "laptop", "big");
    put(&mut harness, matching(&json!({"account.owner": "Olga"})));
    assert!(explain(&harness).1.ends_with("The stored account.owner is ignored, because the token has an account.* tag"));
}

#[test]
fn equal_tags_are_stored_once() {
    let growth = |tags: Tags| {
        let mut harness = shown(nps());
        let before = harness.ledger.counts().ledger_bytes;
        harness.attach_with(Attach { tags, ..harness.hello("phone") });
        harness.ledger.counts().ledger_bytes - before
    };
    let mut untagged = Harness::new();
    untagged.attach("laptop");
    let before = untagged.ledger.counts().ledger_bytes;
    untagged.attach("phone");
    assert_eq!(growth(tags("big")), untagged.ledger.counts().ledger_bytes - before);
    assert!(growth(tags("mid")) > growth(tags("big")));
}

#[test]
fn export_has_all_tags_until_the_erasure() {
    let mut harness = shown(nps());
    connect(&mut harness, "phone", "tiny");
    let big = Payload(r#"{"account.id":"big","account.plan":"pro"}"#.into());
    let state = harness.ledger.user_state(&harness.user).unwrap();
    assert_eq!([&state.devices[0].tags, &state.devices[1].tags], [&Some(big.clone()), &state.tags]);
    assert_eq!(state.offered_tags, [(EngagementId::parse("nps").unwrap(), big)]);
    harness.apply(Command::Forget { user: harness.user.clone() });
    let state = harness.ledger.user_state(&harness.user).unwrap_or_default();
    assert!(state.tags.is_none() && state.devices.is_empty() && state.offered_tags.is_empty());
}

#[test]
fn devices_keep_the_newest_tags_until_they_attach_after_the_upgrade() {
    let mut harness = Harness::with_version(Version(13), Settings::default());
    harness.attach_with(Attach { issued_at: 2_000, ..hello(&harness, "laptop", "big") });
    harness.attach_with(Attach { issued_at: 1_000, ..hello(&harness, "phone", "tiny") });
    assert_eq!(put(&mut harness, for_pro()), ["phone: offer nps #1 step 1/3"]);
    let settings = Settings { version: Version::NEWEST, ..harness.ledger.settings().clone() };
    harness.apply(Command::Upgrade { settings });
    assert_eq!(harness.advance(0), NOTHING);
    assert_eq!(renew(&mut harness, "phone", "tiny", &[("nps", 0)]), ["phone: withdraw nps Moved", "laptop: offer nps #2 step 1/3"]);
}
