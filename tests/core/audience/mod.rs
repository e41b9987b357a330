//! The rules that decide which users receive a campaign.

pub mod targeting;
mod write_times;
mod write_checks;
mod group_messages;
mod conditions;
mod eligibility;
mod device_tags;
mod explanations;
mod follow_ups;
mod samples;
mod capacity;
