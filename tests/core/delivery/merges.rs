//! Merging two user IDs. Nothing is lost or offered twice, even if merge steps are repeated or interrupted.

use crate::campaign::campaigns::{nps, put};
use crate::formats::snapshots::{restored, snapshot_chunks};
use crate::harness::*;
use crate::random::properties::{Step, run, run_with, settings, steps};
use crate::seeded::seeded;
use engage::ledger::campaign::{CampaignSpec, Change};
use engage::ledger::merge::MergeStep;
use engage::ledger::model::command::By;
use engage::ledger::model::engagement::{Engagement, Scope, Targets};
use engage::ledger::model::ids::{DeviceId, UserId};
use engage::ledger::model::limits::Settings;
use engage::ledger::model::reply::{ExceededLimit, MergeReply, PublishReply, Reply, State};
use engage::ledger::model::time::Millis;
use engage::ledger::{Command, Ledger};
use proptest::prelude::*;
use std::sync::Arc;

pub fn user(name: &str) -> UserId {
    UserId::parse(name).unwrap()
}

/// Returns an anonymous visitor who is about to sign in as `ann`.
pub fn visitor() -> Harness {
    let mut harness = Harness::new();
    harness.user = user("anon");
    harness
}

pub fn step(harness: &mut Harness, (of, other): (&str, &str), step: MergeStep) -> (MergeReply, Vec<String>) {
    let applied = harness.apply(Command::Merge { user: user(of), other: user(other), step });
    let Reply::Merge(reply) = applied.reply else { panic!("unexpected reply to merge: {:?}", applied.reply) };
    let effects = harness.lines(&applied.effects);
    (reply, effects)
}

/// Runs a complete merge of `anon` into `ann`. Returns the effects.
pub fn merge(harness: &mut Harness) -> Vec<String> {
    merge_from(harness, "anon")
}

/// Like `merge`, with `visitor` as the source ID.
pub fn merge_from(harness: &mut Harness, visitor: &str) -> Vec<String> {
    merge_into(harness, "ann", visitor)
}

/// Like `merge`, with any two IDs.
pub fn merge_into(harness: &mut Harness, target: &str, visitor: &str) -> Vec<String> {
    let (ann, anon) = ((target, visitor), (visitor, target));
    let (MergeReply::Taken(mut taken), mut effects) = step(harness, ann, MergeStep::Begin) else { panic!("the merge did not begin") };
    loop {
        let (reply, step_effects) = step(harness, anon, MergeStep::Give { taken });
        effects.extend(step_effects);
        let MergeReply::Part(part) = reply else { panic!("{reply:?}") };
        if part.is_empty() {
            break;
        }
        let (MergeReply::Taken(now), step_effects) = step(harness, ann, MergeStep::Take(part)) else {
            panic!("the target did not accept the part")
        };
        effects.extend(step_effects);
        taken = now;
    }
    assert_eq!(step(harness, anon, MergeStep::Given).0, MergeReply::Done);
    assert_eq!(step(harness, ann, MergeStep::End).0, MergeReply::Done);
    assert_eq!(harness.ledger.merges(), []);
    harness.user = user(target);
    effects
}

/// Merges `anon` on the `source` shard into `ann` on the `target` shard, in a single part.
pub fn merge_between(target: &mut Harness, source: &mut Harness) {
    step(target, ("ann", "anon"), MergeStep::Begin);
    let MergeReply::Part(part) = step(source, ("anon", "ann"), MergeStep::Give { taken: 0 }).0 else {
        panic!("the source returned no part")
    };
    step(target, ("ann", "anon"), MergeStep::Take(part));
    step(source, ("anon", "ann"), MergeStep::Given);
    assert_eq!(step(target, ("ann", "anon"), MergeStep::End).0, MergeReply::Done);
}

#[test]
fn merge_keeps_settled_deliveries_and_resumes_open_ones() {
    let mut harness = visitor();
    harness.attach("laptop");
    harness.publish(tour("nps", 2));
    harness.ack("laptop", "nps", 2);
    harness.publish(tour("setup", 5));
    let answer = harness.build_ack("setup", 3, Some("[7]"));
    harness.ack_with("laptop", answer);
    harness.user = user("ann");
    harness.attach("phone");
    assert_eq!(merge(&mut harness), ["laptop: close merged", "phone: offer setup #2 step 4/5 [7]"]);
    assert!(matches!(harness.publish(tour("nps", 2)), PublishReply::Duplicate { state: State::Completed, step: 2, .. }));
    assert_eq!(confirmed(&harness.ack("phone", "setup", 5).0), "Completed 5/5 yours");
}

#[test]
fn merging_two_full_buffers_drops_nothing() {
    let mut harness = Harness::with_settings(Settings { buffer_deliveries_max: 3, ..Settings::default() });
    harness.user = user("anon");
    harness.publish(tour("half", 5));
    harness.attach("laptop");
    harness.ack("laptop", "half", 3);
    harness.publish(engagement("b"));
    harness.publish(engagement("c"));
    harness.user = user("ann");
    for id in ["d", "e", "f"] {
        harness.publish(engagement(id));
    }
    merge(&mut harness);
    assert!(!harness.outcomes().iter().any(|line| line.starts_with("dropped")), "{:?}", harness.outcomes());
    assert_eq!(harness.ledger.user(&harness.user).unwrap().buffered_count, 6);
    assert_eq!(harness.publish(engagement("g")), PublishReply::Full(ExceededLimit::BufferDeliveries));
    assert!(harness.attach("phone").contains(&"phone: offer half #2 step 4/5".to_owned()));
}

#[test]
fn device_scoped_delivery_keeps_its_buffer_slot() {
    let mut harness = Harness::with_settings(Settings { buffer_deliveries_max: 3, ..Settings::default() });
    harness.user = user("anon");
    for id in ["a", "b", "c"] {
        harness.publish(engagement(id));
    }
    harness.user = user("ann");
    harness.publish(Engagement { scope: Scope::Device, targets: Targets::All, ..engagement("each") });
    harness.publish(engagement("d"));
    harness.publish(engagement("e"));
    merge(&mut harness);
    assert!(harness.attach("phone").contains(&"phone: offer each #1 step 1/1".to_owned()));
    assert!(!harness.outcomes().iter().any(|line| line.starts_with("dropped")), "{:?}", harness.outcomes());
}

#[test]
fn copy_with_more_progress_wins() {
    let mut harness = visitor();
    harness.attach("laptop");
    harness.publish(tour("setup", 5));
    harness.ack("laptop", "setup", 3);
    let visitor_ack = harness.build_ack("setup", 4, None);
    harness.user = user("ann");
    harness.publish(tour("setup", 5));
    harness.attach("phone");
    harness.ack("phone", "setup", 1);
    let effects = merge(&mut harness);
    assert_eq!(effects, ["laptop: close merged", "phone: withdraw setup Moved", "phone: offer setup #2 step 4/5"]);
    // Both keys now refer to the same delivery.
    assert_eq!(confirmed(&harness.ack("phone", "setup", 3).0), "InProgress 3/5");
    let late = By::posted(DeviceId::parse("laptop").unwrap());
    let (reply, effects) = harness.ack_by(late, visitor_ack);
    assert_eq!((confirmed(&reply).as_str(), effects), ("InProgress 4/5", vec!["phone: progress setup 4".to_owned()]));
    assert!(harness.outcomes().contains(&"withdrawn setup Merged".to_owned()), "{:?}", harness.outcomes());
}

#[test]
fn completed_copy_withdraws_the_open_one() {
    for is_visitor_done in [true, false] {
        let mut harness = visitor();
        harness.attach("laptop");
        harness.publish(tour("terms", 2));
        harness.ack("laptop", "terms", if is_visitor_done { 2 } else { 1 });
        harness.user = user("ann");
        harness.publish(tour("terms", 2));
        harness.attach("phone");
        harness.ack("phone", "terms", if is_visitor_done { 1 } else { 2 });
        let effects = merge(&mut harness);
        assert_eq!(effects.contains(&"phone: withdraw terms Moved".to_owned()), is_visitor_done, "{effects:?}");
        assert!(!effects.iter().any(|line| line.contains("offer")), "{effects:?}");
        assert!(matches!(harness.publish(tour("terms", 2)), PublishReply::Duplicate { state: State::Completed, .. }));
    }
}

#[test]
fn snooze_applies_to_both_copies() {
    let later = |scope| Engagement { snooze: Some(Millis(12 * HOUR)), scope, targets: Targets::All, ..tour("nps", 2) };
    for scope in [Scope::User, Scope::Device] {
        let mut harness = visitor();
        let seen = |harness: &mut Harness, name: &str, device: &str| {
            harness.user = user(name);
            harness.attach(device);
            harness.publish(later(scope));
            harness.ack(device, "nps", 0);
        };
        seen(&mut harness, "ann", "phone");
        harness.close("phone");
        seen(&mut harness, "anon", "laptop");
        harness.dismiss("laptop", "nps");
        merge(&mut harness);
        assert_eq!(harness.attach("laptop"), ["laptop: caught up"]);
        assert_eq!(harness.advance(12 * HOUR - 1), Vec::<String>::new());
        assert_eq!(harness.advance(1).len(), 1);
    }
}

#[test]
fn old_id_redirects_commands_but_keeps_its_sign_out() {
    let mut harness = visitor();
    harness.attach("laptop");
    harness.publish(engagement("a"));
    let ack = harness.build_ack("a", 1, None);
    harness.apply(Command::SignOut { user: user("anon"), before: 50 });
    merge(&mut harness);
    let by = |issued_at| By { issued_at, ..By::posted(DeviceId::parse("laptop").unwrap()) };
    let ack_to_old_id = |by| Command::Ack { user: user("anon"), by, ack: ack.clone() };
    let redirected = Command::Ack { user: user("ann"), by: by(0), ack: ack.clone() };
    assert_eq!(harness.apply(ack_to_old_id(by(60))).reply, Reply::Merged(Box::new(redirected.clone())));
    let rejected = harness.apply(ack_to_old_id(by(40))).reply;
    assert!(matches!(&rejected, Reply::Ack(reply) if confirmed(reply) == "signed out"), "{rejected:?}");
    assert!(matches!(harness.apply(redirected).reply, Reply::Ack(reply) if confirmed(&reply).starts_with("Completed")));
    // The redirect expires after 90 days, and the ID can then be reused.
    harness.advance(91 * 24 * HOUR);
    harness.user = user("anon");
    assert!(matches!(harness.publish(engagement("a")), PublishReply::Queued { .. }));
}

#[test]
fn id_merges_into_only_one_user() {
    let mut harness = visitor();
    merge(&mut harness);
    assert_eq!(step(&mut harness, ("bob", "anon"), MergeStep::Begin).0, MergeReply::Taken(0));
    assert_eq!(step(&mut harness, ("anon", "bob"), MergeStep::Give { taken: 0 }).0, MergeReply::Into(user("ann")));
    assert_eq!(step(&mut harness, ("anon", "eve"), MergeStep::Begin).0, MergeReply::Into(user("ann")));
    // The target of a merge cannot become a source until that merge ends or is cancelled.
    assert_eq!(step(&mut harness, ("bob", "ann"), MergeStep::Give { taken: 0 }).0, MergeReply::Busy);
    assert_eq!(step(&mut harness, ("bob", "anon"), MergeStep::GiveUp).0, MergeReply::Done);
    assert!(matches!(step(&mut harness, ("bob", "ann"), MergeStep::Give { taken: 0 }).0, MergeReply::Part(_)));
}

#[test]
fn user_accepts_256_merged_ids_and_repeats_of_them() {
    let mut harness = Harness::new();
    for number in 0..256 {
        let anon = format!("anon{number}");
        assert_eq!(step(&mut harness, ("ann", &anon), MergeStep::Begin).0, MergeReply::Taken(0), "{anon}");
        assert_eq!(step(&mut harness, ("ann", &anon), MergeStep::End).0, MergeReply::Done);
    }
    assert_eq!(step(&mut harness, ("ann", "anon256"), MergeStep::Begin).0, MergeReply::Full);
    assert_eq!(step(&mut harness, ("ann", "anon0"), MergeStep::Begin).0, MergeReply::Taken(0));
}

#[test]
fn commands_are_deferred_during_a_merge() {
    let mut harness = visitor();
    harness.publish(tour("a", 2));
    let ack = harness.build_ack("a", 1, None);
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    step(&mut harness, ("anon", "ann"), MergeStep::Give { taken: 0 });
    let command = Command::Ack { user: user("ann"), by: By::posted(DeviceId::parse("d").unwrap()), ack };
    assert_eq!(harness.apply(command.clone()).reply, Reply::NotYet);
    assert_eq!(harness.apply(Command::Withdraw { user: user("ann"), id: engagement("a").id }).reply, Reply::NotYet);
    let publish = Command::Publish { user: user("ann"), engagement: Arc::new(tour("a", 2)) };
    assert_eq!(harness.apply(publish.clone()).reply, Reply::NotYet, "the publish may be a duplicate");
    assert_eq!(harness.apply(Command::Forget { user: user("anon") }).reply, Reply::NotYet, "part of the state may have moved");
    merge(&mut harness);
    assert!(matches!(harness.apply(command).reply, Reply::Ack(reply) if confirmed(&reply) == "InProgress 1/2"));
    assert!(matches!(harness.apply(publish).reply, Reply::Publish(PublishReply::Duplicate { step: 1, .. })));
}

#[test]
fn erasure_during_a_merge_removes_both_ids() {
    let mut harness = visitor();
    harness.publish(tour("a", 2));
    step(&mut harness, ("ann", "anon"), MergeStep::Begin);
    let MergeReply::Part(part) = step(&mut harness, ("anon", "ann"), MergeStep::Give { taken: 0 }).0 else {
        panic!("the source returned no part")
    };
    harness.apply(Command::Forget { user: user("ann") });
    assert_eq!(
        step(&mut harness, ("ann", "anon"), MergeStep::Take(part)).0,
        MergeReply::Unknown,
        "a merge must not restore an erased user"
    );
    let open = harness.ledger.merges();
    assert!(open[0].is_forgotten && open.len() == 1, "{open:?}");
    step(&mut harness, ("anon", "ann"), MergeStep::Forget { taken: open[0].taken });
    step(&mut harness, ("ann", "anon"), MergeStep::End);
    assert_eq!((harness.ledger.merges(), harness.ledger.counts().users), (Vec::new(), 0));
    assert_eq!(harness.outcomes(), ["dropped a UserForgotten"]);
    assert!(harness.ledger.outcomes().after(0, 10).unwrap().iter().all(|(_, outcome)| outcome.is_anonymous));
}

#[test]
fn merge_works_across_shards() {
    let (mut target, mut source) = (Harness::new(), visitor());
    source.publish(tour("a", 3));
    source.ack("d", "a", 2);
    let of = |user_name: &str, other: &str, step| Command::Merge { user: user(user_name), other: user(other), step };
    target.apply(of("ann", "anon", MergeStep::Begin));
    let Reply::Merge(MergeReply::Part(part)) = source.apply(of("anon", "ann", MergeStep::Give { taken: 0 })).reply else { panic!() };
    target.user = user("ann");
    target.attach("phone");
    let applied = target.apply(of("ann", "anon", MergeStep::Take(part)));
    assert_eq!(target.lines(&applied.effects), ["phone: offer a #1 step 3/3"]);
}

#[test]
fn withdrawal_from_either_id_applies_to_the_merged_user() {
    for withdrawn_from in ["anon", "ann"] {
        let mut harness = visitor();
        for id in ["anon", "ann"] {
            harness.user = user(id);
            harness.publish(engagement("promo"));
        }
        harness.user = user(withdrawn_from);
        assert!(harness.withdraw("promo").0.is_some());
        merge(&mut harness);
        assert_eq!(harness.attach("phone"), ["phone: caught up"], "withdrawn from {withdrawn_from}");
    }
}

/// Returns the shards of `ann` and the visitor. Both have the campaign, and the visitor has completed it.
fn on_two_shards() -> (Harness, Harness) {
    let (mut target, mut source) = (Harness::new(), visitor());
    put(&mut target, nps());
    source.attach("laptop");
    put(&mut source, nps());
    source.ack("laptop", "nps", 3);
    source.close("laptop");
    target.user = user("ann");
    (target, source)
}

#[test]
fn recreated_campaign_ignores_the_visitors_old_completion() {
    let (mut target, mut source) = on_two_shards();
    for shard in [&mut target, &mut source] {
        shard.apply(Command::ChangeCampaign { id: nps().engagement.id, change: Change::TakeBack });
        put(shard, nps());
    }
    merge_between(&mut target, &mut source);
    assert_eq!(target.attach("phone"), ["phone: offer nps #1 step 1/3", "phone: caught up"]);
}

#[test]
fn visitors_completion_counts_if_the_campaign_reached_the_target_shard_later() {
    let (mut target, mut source) = (Harness::new(), visitor());
    source.attach("laptop");
    put(&mut source, nps());
    source.ack("laptop", "nps", 3);
    source.close("laptop");
    target.now += HOUR;
    target.publish(tour("other", 1));
    put(&mut target, nps());
    target.user = user("ann");
    merge_between(&mut target, &mut source);
    assert_eq!(target.attach("phone"), ["phone: caught up"]);
}

#[test]
fn completion_that_blocks_longer_wins() {
    let mut harness = visitor();
    let weekly = Engagement { window: Some(Millis(7 * 24 * HOUR)), is_forever: false, ..nps().engagement };
    put(&mut harness, CampaignSpec { engagement: weekly, ..nps() });
    let answer = |harness: &mut Harness, name: &str| {
        harness.user = user(name);
        harness.attach("phone");
        harness.ack("phone", "nps", 3);
        harness.close("phone");
    };
    answer(&mut harness, "ann");
    harness.advance(6 * 24 * HOUR);
    answer(&mut harness, "anon");
    merge(&mut harness);
    harness.attach("phone");
    let offers = |effects: Vec<String>| effects.into_iter().filter(|line| line.contains("offer")).count();
    assert_eq!((offers(harness.advance(7 * 24 * HOUR - 1)), offers(harness.advance(1))), (0, 1));
}

#[test]
fn campaign_offers_wait_for_a_merge_in_progress() {
    let (mut target, mut source) = on_two_shards();
    step(&mut target, ("ann", "anon"), MergeStep::Begin);
    assert_eq!(target.attach("phone"), ["phone: caught up"]);
    merge_between(&mut target, &mut source);
    assert_eq!(target.advance(HOUR), Vec::<String>::new());
    // Offers wait at most one lease for an unresponsive shard.
    let (mut target, _) = on_two_shards();
    step(&mut target, ("ann", "anon"), MergeStep::Begin);
    target.attach("phone");
    assert_eq!(target.advance(target.ledger.settings().lease.0), ["phone: offer nps #1 step 1/3"]);
}

#[test]
fn user_with_a_moved_response_is_freed_with_its_campaign() {
    let (user, device, id) = (1, 0, 7);
    let for_everyone = Step::Campaign { id, kind: 2 << 12 };
    let mut world = run(&[for_everyone, Step::Attach { user, device, kind: 1 }, Step::Ack { user, device, id, step: 1 }]);
    world.merge(|_| {});
    world.end_all();
    assert_eq!(world.ledger.counts().users, 0);
}

proptest! {
    #![proptest_config(ProptestConfig { max_shrink_iters: 20_000, ..seeded() })]

    #[test]
    #[ignore = "slow"]
    fn guarantees_hold_across_a_random_merge(before in steps(), after in steps()) {
        let mut world = run(&before);
        world.merge(|ledger: &Ledger| {
            let chunks = snapshot_chunks(ledger);
            assert_eq!(snapshot_chunks(&restored(&chunks).unwrap()), chunks, "a snapshot includes the merge in progress");
        });
        for step in &after {
            world.run_step(&step.for_first_user());
        }
        world.end_all();
    }

    #[test]
    #[ignore = "slow"]
    fn delivery_settled_under_one_id_is_not_offered_under_the_other(before in steps(), after in steps()) {
        // Raise the record limit, because a settled delivery blocks only if its record is stored.
        let mut world = run_with(Settings { records_max: 1_000, ..settings() }, &before);
        let settled_deliveries = world.settled_deliveries();
        world.merge(|_| {});
        for step in &after {
            world.run_step(&step.for_first_user());
        }
        world.end_all();
        prop_assert_eq!(world.repeated_offer(&settled_deliveries), None);
    }
}
