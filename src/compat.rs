//! The top-level module paths of released versions. Only other programs use them.
//!
//! Released names inside a module are in one block, after that module's code. `tests/core/public_api.rs` checks both.

pub use crate::interfaces as ports;
pub use crate::services::{campaigns, merges, outcome_feed as feed, tracking as events, webhooks as hooks};
pub use crate::telemetry::traces;
pub use crate::tools::{bench, demo, history, local_cluster as fleet};
pub use crate::util::{backoff, blocking, clock, in_flight as in_progress, rng, rng as dice};

/// Released names of enum variants. A function stands in for a variant with a field, so it cannot be used as a pattern.
#[expect(non_snake_case, non_upper_case_globals, reason = "these replace enum variants")]
mod variants {
    use std::path::PathBuf;
    use std::sync::Arc;

    use crate::config::secrets::Origin;
    use crate::ledger::Command;
    use crate::ledger::campaign::{Campaign, CampaignEnd, CampaignReply};
    use crate::ledger::model::time::LedgerTime;
    use crate::services::campaigns::PutOutcome;

    impl PutOutcome {
        pub const Made: PutOutcome = PutOutcome::Created;
        pub const There: PutOutcome = PutOutcome::Existing;
    }

    impl Origin {
        pub fn Made(path: PathBuf) -> Origin {
            Origin::Created(path)
        }
    }

    impl CampaignEnd {
        pub fn TakenBack(at: LedgerTime) -> CampaignEnd {
            CampaignEnd::Deleted(at)
        }
    }

    impl CampaignReply {
        pub fn Made(campaign: Arc<Campaign>) -> CampaignReply {
            CampaignReply::Created(campaign)
        }
    }

    impl Command {
        pub fn BringCampaign(campaign: Arc<Campaign>) -> Command {
            Command::CopyCampaign(campaign)
        }
    }
}
