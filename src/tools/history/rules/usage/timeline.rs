//! What one connection reported about its user: uses, visibility and releases.

use crate::tools::history::connection::Connection;
use crate::tools::history::facts::Facts;
use crate::tools::history::record::{Entry, Event};

/// A use of a device.
#[derive(Clone, Copy, Debug)]
pub(super) struct Use {
    /// When the client sent its report.
    pub reported: u64,
    /// When the use happened, or 0 if that was before the history began.
    pub t: u64,
    /// Whether the ledger must count it. A request, for example, counts only if it succeeds.
    pub is_certain: bool,
}

/// A period in which a connection was visible.
#[derive(Clone, Copy, Debug)]
pub(super) struct VisiblePeriod {
    pub from: u64,
    /// When the client hid or disconnected, or `u64::MAX`.
    pub until: u64,
}

pub(super) struct Timeline<'f, 'a> {
    pub connection: &'f Connection<'a>,
    pub reports_use: bool,
    /// A link is offered only its own campaign.
    pub is_link: bool,
    /// In the order of their reports.
    pub uses: Vec<Use>,
    /// When the client sent `used`.
    pub used: Vec<u64>,
    /// When the client received `report_use`.
    pub asked: Vec<u64>,
    pub releases: Vec<u64>,
    pub visible: Vec<VisiblePeriod>,
}

impl<'f, 'a> Timeline<'f, 'a> {
    pub fn of(facts: &Facts<'a>, connection: &'f Connection<'a>) -> Timeline<'f, 'a> {
        let entries = || connection.seen.iter().map(|position| &facts.entries[*position]);
        let mut timeline = Timeline {
            connection,
            reports_use: reports_use(facts, connection),
            is_link: is_link(facts, connection),
            uses: Vec::new(),
            used: Vec::new(),
            asked: Vec::new(),
            releases: Vec::new(),
            visible: Vec::new(),
        };
        entries().for_each(|entry| timeline.add(entry));
        timeline
    }

    fn add(&mut self, entry: &Entry) {
        let t = entry.t;
        match entry.what {
            Event::Hello { visible: true, .. } | Event::Visible { visible: true, .. } => {
                if self.visible.last().is_none_or(|period| period.until <= t) {
                    self.visible.push(VisiblePeriod { from: t, until: u64::MAX });
                }
                if !self.reports_use {
                    self.uses.push(Use { reported: t, t, is_certain: false });
                }
            }
            Event::Visible { visible: false, .. } | Event::End { .. } | Event::Ended { .. } => {
                self.visible.last_mut().into_iter().for_each(|period| period.until = period.until.min(t));
            }
            Event::Idle { idle_ms, .. } => {
                self.uses.push(Use { reported: t, t: t.saturating_sub(idle_ms.saturating_mul(1_000)), is_certain: true });
            }
            Event::Used { .. } => {
                self.used.push(t);
                self.uses.push(Use { reported: t, t, is_certain: true });
            }
            Event::Request { .. } => self.uses.push(Use { reported: t, t, is_certain: false }),
            Event::ReportUse { .. } => self.asked.push(t),
            Event::Release { .. } => self.releases.push(t),
            _ => {}
        }
    }

    /// Returns whether the connection was welcomed by `from`, and still open at `to`.
    pub fn is_open(&self, from: u64, to: u64) -> bool {
        self.connection.welcome.is_some_and(|welcome| welcome <= from) && self.connection.over().is_none_or(|over| over > to)
    }

    pub fn is_visible(&self, from: u64, to: u64) -> bool {
        self.is_open(from, to) && self.visible.iter().any(|period| period.from <= from && period.until > to)
    }
}

/// Returns whether the connection's token is a link to a campaign.
pub(super) fn is_link(facts: &Facts<'_>, connection: &Connection<'_>) -> bool {
    connection.seen.iter().any(|position| matches!(facts.entries[*position].what, Event::Link { .. }))
}

/// Returns whether the connection's hello had `idle_ms`.
pub(in crate::tools::history) fn reports_use(facts: &Facts<'_>, connection: &Connection<'_>) -> bool {
    connection.seen.iter().any(|position| matches!(facts.entries[*position].what, Event::Idle { .. }))
}
