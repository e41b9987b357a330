//! What campaigns add to one user's deliveries. The core calls these functions through `hooks`. It calls only a
//! few small methods directly, such as `Context::keeps_ticks_of` and `Delivery::report_missing`.
//!
//! | Question | File |
//! |---|---|
//! | Does a campaign select the user? | `selection` |
//! | Whose token tags apply, if the devices have different ones? | `device_tags` |
//! | When is its delivery created, updated or withdrawn? | `deliveries`, `eligibility` |
//! | When does it repeat? | `rounds` |
//! | Does the global cap hold it back? | `cap` |
//! | What does a request or a survey link open, and for how long? | `requests`, `lapse` |
//! | Who has finished a campaign in another tool? | `imports` |
//! | How are visitors limited? | `visitors` |
//! | Which items are ticked, and which stops of a tour had no target? | `checklists`, `missing_targets` |
//! | Which variant does the user get, and what can a follow-up test? | `experiments`, `follow_up`, `participation` |
//! | Which answers are stored, and which response counts? | `recording`, `event_values`, `unfinished` |
//! | What may change a survey's stored answers? | `survey_answers` |
//! | Which of them may a link read? | `link_privacy` |
//! | How are the answers of one response found and deleted? | `moves`, `deletion` |
//! | How do attributes change, and when does an event trigger a campaign? | `targeting`, `writes`, `triggers` |
//! | How is a campaign shown as a test? | `test_delivery`, `picker` |

pub(super) mod selection;
pub(super) mod device_tags;
pub(super) mod deliveries;
pub(super) mod eligibility;
pub(super) mod rounds;
pub(super) mod cap;
pub(super) mod requests;
pub(super) mod lapse;
pub(super) mod imports;
pub(super) mod visitors;
pub(super) mod checklists;
pub(super) mod survey_answers;
pub(super) mod link_privacy;
pub(super) mod missing_targets;
pub(super) mod experiments;
pub(crate) mod follow_up;
pub(super) mod participation;
pub(super) mod recording;
pub(super) mod event_values;
pub(super) mod unfinished;
pub(super) mod moves;
pub(super) mod deletion;
pub(super) mod targeting;
pub mod writes;
pub(super) mod triggers;
pub(super) mod test_delivery;
pub(crate) mod picker;
