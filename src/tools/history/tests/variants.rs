//! Valid and invalid histories for G13.

use super::samples::Sample;
use crate::tools::history::check_history;
use crate::tools::history::record::{Event, Targets, VariantCounts};

/// Builds a history from steps such as `u has a w1`, or `u has a@7 w1` with the assignment's time. The control group is `none`.
pub fn history(steps: &str) -> Sample {
    steps.split(", ").fold(Sample::new(Targets::Active), |sample, step| {
        let campaign = || "x".to_owned();
        let track = |user: &str, id: &str, matches| Event::Track { campaign: campaign(), user: user.into(), id: id.into(), matches };
        let tracked = |user: &str, id: &str| Event::Tracked { campaign: campaign(), user: user.into(), id: id.into() };
        match step.split(' ').collect::<Vec<_>>()[..] {
            [user, "has", variant, ref window @ ..] => {
                let window = window.first().map(ToString::to_string);
                let (variant, assigned_at) = variant.split_once('@').map_or((variant, None), |(variant, at)| (variant, at.parse().ok()));
                sample.then(Event::Variant { campaign: campaign(), user: user.into(), variant: variant.into(), window, assigned_at })
            }
            [user, "attempts", id] => sample.then(track(user, id, true)),
            [user, "sends", id] => sample.then(track(user, id, true)).then(tracked(user, id)),
            [user, "sends", "unmatched", id] => sample.then(track(user, id, false)).then(tracked(user, id)),
            ["archiving"] => sample.then(Event::Archive { id: campaign() }),
            ["archived"] => sample.then(Event::Archive { id: campaign() }).then(Event::Archived { id: campaign() }),
            ["merge", from] => sample.merge(from),
            ["erase", user] => sample.then(Event::Erase { user: user.into() }),
            ["counts", ref rows @ ..] => {
                let counts = |row: &[&str]| VariantCounts { assigned: row[1].parse().unwrap(), converted: row[2].parse().unwrap() };
                let variants = rows.chunks(3).map(|row| (row[0].to_owned(), counts(row))).collect();
                sample.then(Event::Experiment { campaign: campaign(), control: Some("none".into()), variants })
            }
            _ => panic!("unknown step {step}"),
        }
    })
}

#[test]
fn planted_variant_violations_are_detected() {
    let cases = [
        ("was assigned a", "u has a w1, u has b w2"),
        ("was assigned none", "u has none, u has a w1"),
        ("was assigned a", "v has a w1, merge v, u has b w2"),
        ("was assigned a or b", "u has a w1, v has b w2, merge v, u has none"),
        ("was assigned b", "u has a w1, v has b w2, merge v, u has a w2"),
        ("was assigned b", "u has a w1, v has b w2, merge v, u has b w2, u has a w3"),
        ("control group", "u has none w1, counts none 1 0"),
        ("0 assigned", "u has none, counts a 0 0"),
        ("2 assigned", "u has a w1, u has a w2, counts a 2 0"),
        ("1 assigned users in variant b", "u has a@1, v has b@2, merge v, u has a, counts a 1 0 b 1 0"),
        ("1 assigned users in variant a", "v has none@1, u has a@2 w1, merge v, u has a w1, counts a 1 0 none 1 0"),
        ("2 assigned", "u has a, v has a, merge v, counts a 2 0"),
        ("2 assigned", "u has a, erase v, counts a 2 0"),
        ("0 converted", "u has none, u attempts e, u sends e, counts none 1 0"),
        ("0 converted", "v has a, v sends e, merge v, counts a 1 0"),
        ("1 converted", "u has a, u sends unmatched e, counts a 1 1"),
        ("0 converted", "u has a, u sends e, archived, counts a 1 0"),
        ("1 converted", "u has a, archived, u sends e, counts a 1 1"),
        ("1 assigned", "u has a, v has a, archived, merge v, counts a 1 0"),
        ("2 converted", "u has a, v has a, u sends e, u sends f, counts a 2 2"),
        ("0 converted", "u has a@1 w1, v has a@2 w2, v sends e, merge v, u has a w1, counts a 1 0"),
    ];
    for (text, steps) in cases {
        let violations = check_history(&history(steps).entries).violations;
        assert!(matches!(&violations[..], [found] if found.rule == "G13" && found.text.contains(text)), "{steps}: {violations:#?}");
    }
}

#[test]
fn valid_experiments_pass() {
    let exact = [
        "u has a w1, u sends e, u sends e, u has a w2, u sends f, v has none, counts a 1 1 b 0 0 none 1 0",
        "u has none, u sends e, v has b w1, merge v, u has b w1, counts b 1 0 none 0 0",
        "u has a, v has b, u sends e, archived, v sends f, merge v, counts a 1 1 b 1 0",
        "u has none@1, v has b@2 w1, v sends e, merge v, u has b w1, counts b 0 0 none 1 1",
        "u has a, erase u, u has b, counts a 0 0 b 1 0",
    ];
    let may_convert = [
        "u has a, u attempts e",
        "u has a, archiving, u sends e",
        "u sends e, u has a, u sends e",
        "u has a w1, v has a w2, v sends e, merge v, u has a w3",
        "u has a, v has b, v attempts e, v sends e, merge v, u has a",
        "u has a, v has b, v sends e, merge v, u has a, u sends e",
    ];
    let both_results = may_convert.iter().flat_map(|steps| [0, 1].map(|converted| format!("{steps}, counts a 1 {converted}")));
    for steps in both_results.chain(exact.map(str::to_owned)) {
        assert_eq!(check_history(&history(&steps).entries).violations, [], "{steps}");
    }
}
