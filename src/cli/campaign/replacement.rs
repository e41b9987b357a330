//! Compares a campaign's list with the users who should be on it, and asks before a removal that looks like a mistake.

use std::collections::HashSet;

use anyhow::bail;

use crate::cli::{confirmation, output};
use crate::client::ListedUser;
use crate::lists::List;

/// The changes that make a list equal to the wanted users.
pub(super) struct Replacement {
    pub additions: Vec<String>,
    pub removals: Vec<String>,
    listed_count: usize,
}

impl Replacement {
    /// A listed user also stays if one of their merged IDs is wanted, because adding that ID lists the user.
    pub(super) fn new(wanted: &[String], listed: &[ListedUser]) -> Replacement {
        let wanted_ids: HashSet<&String> = wanted.iter().collect();
        let listed_ids: HashSet<&String> = listed.iter().map(|entry| &entry.user).collect();
        let stays = |entry: &ListedUser| wanted_ids.contains(&entry.user) || entry.merged.iter().any(|id| wanted_ids.contains(id));
        Replacement {
            additions: wanted.iter().filter(|id| !listed_ids.contains(*id)).cloned().collect(),
            removals: listed.iter().filter(|entry| !stays(entry)).map(|entry| entry.user.clone()).collect(),
            listed_count: listed.len(),
        }
    }

    /// Asks on a terminal if the removals are in doubt, and fails without one.
    pub(super) fn confirm(&self, file: Option<&List>) -> anyhow::Result<()> {
        let removal = format!("this removes {} of {} from the list", self.removals.len(), output::count(self.listed_count as u64, "user"));
        let doubt = if !self.removals.is_empty() && file.is_some_and(|file| file.seems_cut_off(&self.removals)) {
            format!("the file seems to be cut off in its last line, and {removal}")
        } else if let Some(line) = file.and_then(|file| file.table.doubtful_line).filter(|_| !self.removals.is_empty()) {
            format!("line {line} was skipped, but may be a user or an error of the export, and {removal}")
        } else if 2 * self.removals.len() > self.listed_count {
            format!("{removal}, which is over half")
        } else {
            return Ok(());
        };
        if !confirmation::is_interactive() {
            bail!("{doubt}\nnothing was done; hint: check that the file is complete, and then pass --yes");
        }
        output::note(format_args!("{doubt}"));
        confirmation::ask()
    }
}
