//! Stories that only long random runs reach.

use engage::ledger::campaign::options::OnRequest;

use super::story::Event::{DisconnectOrReconnect, Do, Request, SignIn, Wait};
use super::story::Gesture::{Answer, Dismiss, Finish};
use super::story::{DAY, Edit, Event, Kind, MINUTE, Plan, Screen, Story, Trait};
use super::world;

const ANN_ASKS: Event = Request { screen: Screen::Laptop, campaign: 0, is_anonymous: false };
const ANONYMOUS_ASKS: Event = Request { screen: Screen::Phone, campaign: 0, is_anonymous: true };
/// A new round reaches both IDs in the same millisecond, on two shards.
const SAME_WINDOW: &[Event] = &[ANN_ASKS, Do(Dismiss, 0), ANONYMOUS_ASKS, Do(Dismiss, 0), Event::Edit(Edit::Again, 0)];

fn play(kind: Kind, on_request: OnRequest, parts: &[&[Event]]) {
    play_plan(Plan { kind, on_request: Some(on_request), traits: vec![Trait::Remember] }, parts);
}

fn play_plan(plan: Plan, parts: &[&[Event]]) {
    let plans = [plan, Plan { kind: Kind::Checklist, on_request: None, traits: vec![Trait::Manual] }];
    let story =
        Story { plans, events: parts.concat(), is_visitor: false, has_two_shards: true, begins_with_rules_9: false, max_in_flight: 16 };
    world::play(&story).unwrap_or_else(|failure| panic!("{failure}"));
}

#[test]
fn merged_delivery_does_not_overwrite_a_response_with_its_window() {
    play(Kind::Checklist, OnRequest::Repeat, &[SAME_WINDOW, &[Do(Answer, 0), ANONYMOUS_ASKS, Do(Dismiss, 0), SignIn]]);
}

#[test]
fn late_answer_to_a_merged_record_does_not_overwrite_a_response_with_its_window() {
    let offline = [ANN_ASKS, Do(Dismiss, 1), DisconnectOrReconnect(Screen::Laptop), SignIn, Do(Answer, 0)];
    play(Kind::Checklist, OnRequest::Repeat, &[SAME_WINDOW, &offline, &[ANONYMOUS_ASKS, Do(Dismiss, 0), Do(Finish, 0)]]);
}

#[test]
fn merged_dismissal_does_not_make_a_response_with_its_window_a_duplicate() {
    play(Kind::Survey, OnRequest::Once, &[SAME_WINDOW, &[Do(Dismiss, 1), Do(Answer, 0), SignIn]]);
}

#[test]
fn follow_up_sees_the_completion_of_a_merged_id_despite_a_later_dismissal() {
    let events = [ANN_ASKS, Do(Answer, 0), ANONYMOUS_ASKS, Do(Finish, 1), Do(Dismiss, 0), ANN_ASKS, Wait(DAY + MINUTE), SignIn];
    play(Kind::Checklist, OnRequest::Repeat, &[&events]);
}

#[test]
fn follow_up_sees_a_rating_despite_the_dismissals_of_a_merged_id() {
    let dismissal = [ANONYMOUS_ASKS, Do(Dismiss, 0)];
    play(Kind::Survey, OnRequest::Once, &[&[ANN_ASKS, Do(Answer, 0), Do(Dismiss, 0)], &dismissal, &dismissal, &[SignIn]]);
}

#[test]
fn deleted_ticks_of_a_merged_id_do_not_return() {
    let attempt = [Do(Answer, 0), Do(Dismiss, 0)];
    play(Kind::Checklist, OnRequest::Repeat, &[&[ANONYMOUS_ASKS], &attempt, &[ANN_ASKS], &attempt, &[SignIn, Event::Delete(1)]]);
}

#[test]
fn deleted_ticks_of_a_duplicate_stay_only_with_the_late_answer_that_counts() {
    let ann_leaves = [Event::Load { screen: Screen::Laptop, is_anonymous: false }, DisconnectOrReconnect(Screen::Laptop)];
    let both_answer = [Event::Load { screen: Screen::Phone, is_anonymous: true }, Do(Answer, 1), Do(Finish, 2), Do(Dismiss, 0)];
    let deletions = [SignIn, Event::StayAway(100 * DAY), Event::Delete(1), Event::Delete(0)];
    play(Kind::Checklist, OnRequest::Once, &[&ann_leaves, &both_answer, &deletions]);
}

#[test]
fn import_lasts_through_a_launch_that_asks_again() {
    let import = Event::Import { campaign: 0, is_anonymous: false, is_undo: false };
    play_plan(Plan { kind: Kind::Survey, on_request: None, traits: vec![Trait::Draft] }, &[&[import, Event::Edit(Edit::Again, 0)]]);
}

#[test]
fn dismissed_replay_does_not_return_when_an_import_is_undone() {
    let import = |is_undo| Event::Import { campaign: 0, is_anonymous: false, is_undo };
    play(Kind::Survey, OnRequest::Repeat, &[&[import(false), ANN_ASKS, Do(Dismiss, 0), import(true)]]);
}

#[test]
fn follow_up_sees_an_earlier_completion_despite_the_import_of_a_merged_id() {
    let import = Event::Import { campaign: 0, is_anonymous: true, is_undo: false };
    let plan = Plan { kind: Kind::Survey, on_request: Some(OnRequest::Once), traits: vec![Trait::Window, Trait::Remember] };
    play_plan(plan, &[&[ANN_ASKS, Do(Finish, 0), Event::StayAway(40 * DAY), import, SignIn]]);
}

#[test]
fn undo_of_an_import_agrees_with_the_deletion_of_the_interrupted_response() {
    let import = |is_anonymous, is_undo| Event::Import { campaign: 0, is_anonymous, is_undo };
    let events = [ANN_ASKS, Do(Answer, 0), import(true, false), SignIn, Event::Delete(0), import(false, true)];
    play(Kind::Survey, OnRequest::Once, &[&events]);
}
