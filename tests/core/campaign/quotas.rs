//! What a filled quota and an end time take from the screen.

use engage::ledger::campaign::{CampaignSpec, Change};
use engage::ledger::model::engagement::Payload;
use engage::ledger::model::time::LedgerTime;

use crate::audience::targeting::{change, restart, totals};
use crate::campaign::campaigns::{nps, put};
use crate::harness::*;

#[test]
fn filled_quota_withdraws_only_from_users_who_have_not_begun() {
    for (step, is_withdrawn) in [(None, true), (Some(0), true), (Some(1), false)] {
        let mut harness = Harness::new();
        put(&mut harness, nps());
        harness.attach("phone");
        if let Some(step) = step {
            harness.ack("phone", "nps", step);
        }
        change(&mut harness, Change::Filled { number: 1, revision: 1 });
        restart(&mut harness);
        assert_eq!(harness.advance(0) == ["phone: withdraw nps QuotaFilled"], is_withdrawn, "{step:?}");
        harness.close("phone");
        assert_eq!(harness.attach("phone").iter().any(|effect| effect.contains("offer")), !is_withdrawn, "{step:?}");
        harness.ack_with("phone", harness.build_ack("nps", 3, Some("[9]")));
        assert_eq!(totals(&harness).completed, 1, "{step:?}");
    }
}

#[test]
fn end_time_removes_a_message_but_not_a_survey() {
    for (kind, expected) in [("banner", vec!["phone: withdraw nps Expired"]), ("survey", vec![])] {
        let mut harness = Harness::new();
        let mut spec = CampaignSpec { ends_at: Some(LedgerTime(harness.now + HOUR)), ..nps() };
        spec.engagement.payload = Payload(format!(r#"{{"kind":"{kind}"}}"#).into());
        put(&mut harness, spec);
        harness.attach("phone");
        harness.ack("phone", "nps", 0);
        assert!(harness.advance(HOUR - 1).is_empty());
        assert_eq!(harness.advance(1), expected);
    }
}
