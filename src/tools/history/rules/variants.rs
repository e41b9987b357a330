//! G13: a user has one variant, and an experiment counts each user and each conversion once.
//!
//! The rule replays each user's entries in order, so one process must record them. After a merge, the user counts under
//! the earlier assignment, or under either if their times are unknown. The user sees the variant of the surviving
//! delivery, which the next `variant` entry shows. Archiving makes the counts final.

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::ops::RangeInclusive;

use super::freed::FreedCampaigns;
use crate::tools::history::Violation;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event, Key, VariantCounts};

const RULE: &str = "G13";

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Conversion {
    Impossible,
    Possible,
    Certain,
}

struct Assignment<'a> {
    variant: &'a str,
    at: Option<u64>,
    conversion: Conversion,
}

/// One user in one campaign.
#[derive(Default)]
struct Participant<'a> {
    /// The user counts under exactly one of these. Empty until a variant is observed.
    candidates: Vec<Assignment<'a>>,
    /// The user sees one of these variants. Each has the window of its latest delivery.
    delivered: Vec<(&'a str, Option<&'a str>)>,
    /// The effect of each goal event once it is confirmed, by event ID.
    events: HashMap<&'a str, Conversion>,
    /// The number of attempts without a response. They may take effect at any time, even after a merge.
    unconfirmed: usize,
}

impl<'a> Participant<'a> {
    /// Narrows down the variants that the user may see. If this is none of them, returns those that were expected.
    fn observe(&mut self, variant: &'a str, window: Option<&'a str>, assigned_at: Option<u64>) -> Result<(), Vec<&'a str>> {
        if self.candidates.is_empty() {
            let conversion = if self.events.is_empty() { Conversion::Impossible } else { Conversion::Possible };
            self.candidates.push(Assignment { variant, at: assigned_at, conversion });
            self.delivered.push((variant, window));
        }
        // A delivery that survives a merge keeps its variant.
        if window.is_some() && self.delivered.iter().any(|(_, known)| *known == window) {
            self.delivered.retain(|(_, known)| *known == window);
        }
        if self.delivered.iter().all(|(known, _)| *known != variant) {
            return Err(self.delivered.iter().map(|(known, _)| *known).collect());
        }
        self.delivered = vec![(variant, window)];
        Ok(())
    }

    fn convert(&mut self, conversion: Conversion) {
        self.candidates.iter_mut().for_each(|candidate| candidate.conversion = candidate.conversion.max(conversion));
    }

    fn send(&mut self, event: &'a str) {
        self.events.entry(event).or_insert(if self.candidates.is_empty() { Conversion::Possible } else { Conversion::Certain });
        self.unconfirmed += 1;
        self.convert(Conversion::Possible);
    }

    fn confirm(&mut self, event: &str) {
        if let Some(conversion) = self.events.get(event).copied() {
            self.unconfirmed = self.unconfirmed.saturating_sub(1);
            self.convert(conversion);
        }
    }

    fn absorb(&mut self, other: Participant<'a>) {
        self.delivered.extend(other.delivered);
        // The source comes first, so it wins a tie.
        self.candidates.splice(..0, other.candidates);
        let conversion = self.candidates.iter().map(|candidate| candidate.conversion).max().unwrap_or(Conversion::Impossible);
        if self.candidates.iter().all(|candidate| candidate.at.is_some()) {
            self.candidates.sort_by_key(|candidate| candidate.at);
            self.candidates.truncate(1);
            self.convert(conversion);
        } else {
            // Versions before 0.4.0 export no times, and drop the conversion of the discarded assignment.
            self.convert(conversion.min(Conversion::Possible));
        }
        self.events.extend(other.events);
        // A repeated event may be ignored as a duplicate, although it counted for the discarded assignment.
        self.events.values_mut().for_each(|conversion| *conversion = Conversion::Possible);
        self.unconfirmed += other.unconfirmed;
        if self.unconfirmed > 0 {
            self.convert(Conversion::Possible);
        }
    }
}

#[derive(Default)]
struct Experiment<'a> {
    users: HashMap<&'a str, Participant<'a>>,
    /// The variants that had a delivery.
    delivered: BTreeSet<&'a str>,
}

impl Experiment<'_> {
    /// Returns the valid counts of a variant's users. A user must count from `required`, and may count from `allowed`.
    fn bounds(&self, variant: &str, required: Conversion, allowed: Conversion) -> RangeInclusive<usize> {
        let reaches = |level| move |candidate: &Assignment<'_>| candidate.variant == variant && candidate.conversion >= level;
        let users = self.users.values().filter(|user| user.candidates.iter().any(reaches(allowed)));
        users.clone().filter(|user| user.candidates.iter().all(reaches(required))).count()..=users.count()
    }

    /// Describes each reported count that contradicts the history.
    fn miscounts(&self, reported: &BTreeMap<String, VariantCounts>) -> Vec<String> {
        let observed = self.users.values().flat_map(|user| &user.candidates).map(|candidate| candidate.variant);
        let variants: BTreeSet<&str> = observed.chain(reported.keys().map(String::as_str)).collect();
        let mut found = Vec::new();
        for variant in variants {
            let counts = reported.get(variant).copied().unwrap_or_default();
            for (name, count, bounds) in [
                ("assigned", counts.assigned, self.bounds(variant, Conversion::Impossible, Conversion::Impossible)),
                ("converted", counts.converted, self.bounds(variant, Conversion::Certain, Conversion::Possible)),
            ] {
                if !bounds.contains(&count) {
                    let (min, max) = bounds.into_inner();
                    found.push(format!("counts {count} {name} users in variant {variant}, but the history has {min} to {max}"));
                }
            }
        }
        found
    }
}

/// Checks all experiments. `facts` must have the user IDs as recorded.
#[must_use]
pub(crate) fn violations(facts: &Facts<'_>) -> Vec<Violation> {
    let mut experiments: HashMap<&str, Experiment<'_>> = HashMap::new();
    let mut found = Vec::new();
    let freed = FreedCampaigns::new(facts.entries, facts.order);
    for (position, Entry { t, what, .. }) in facts.entries.iter().enumerate() {
        let moment = facts.moment(position);
        match what {
            Event::Track { campaign, .. } if freed.is_archived(campaign, moment) => {}
            Event::Tracked { campaign, .. } if freed.may_be_freed(campaign, moment) => {}
            Event::Variant { campaign, user, variant, window, assigned_at } => {
                let experiment = experiments.entry(campaign).or_default();
                experiment.delivered.extend(window.is_some().then_some(variant.as_str()));
                if let Err(expected) = experiment.users.entry(user).or_default().observe(variant, window.as_deref(), *assigned_at) {
                    let text = format!("{user} has variant {variant} of campaign {campaign}, but was assigned {}", expected.join(" or "));
                    found.push(Violation::new(RULE, *t, text).of(&Key::new(user, campaign, "")));
                }
            }
            Event::Track { campaign, user, id, matches: true } => {
                experiments.entry(campaign).or_default().users.entry(user).or_default().send(id)
            }
            Event::Tracked { campaign, user, id } => experiments.entry(campaign).or_default().users.entry(user).or_default().confirm(id),
            Event::Merge { user, from } => {
                for (_, Experiment { users, .. }) in experiments.iter_mut().filter(|(id, _)| !freed.is_archived(id, moment)) {
                    if let Some(source) = users.remove(from.as_str()) {
                        users.entry(user).or_default().absorb(source);
                    }
                }
            }
            Event::Experiment { campaign, control, variants } => {
                let experiment = experiments.entry(campaign).or_default();
                let delivered_control = control.as_deref().filter(|control| experiment.delivered.contains(control));
                let mut texts = experiment.miscounts(variants);
                texts.extend(delivered_control.map(|control| format!("was delivered to its control group {control}")));
                found.extend(texts.iter().map(|text| Violation::new(RULE, *t, format!("campaign {campaign} {text}"))));
            }
            _ => {}
        }
    }
    found
}
