//! The names of the backups under a prefix, and the rules that choose among them. No I/O.

use std::fmt;

use jiff::civil::DateTime;
use jiff::tz::Offset;

use crate::config::BackupUrl;
use crate::util::clock;

/// The start of every generated name.
pub(super) const NAME_START: &str = "engage-";
/// Some file systems and tools do not accept colons.
const TIME_FORMAT: &str = "%FT%H-%M-%S%.3fZ";
/// Appended to the name of a backup that has not been verified yet.
pub(super) const UNFINISHED: &str = ".unfinished";
const MANUAL: &str = "-manual";
const CLOCK_SKEW_MAX_MS: u64 = 60_000;

/// Whether a backup is dated so far ahead that a clock must be wrong. The real age of such a backup is unknown.
#[must_use]
pub(crate) fn is_future(made_at_ms: u64, now_ms: u64) -> bool {
    made_at_ms > now_ms + CLOCK_SKEW_MAX_MS
}

/// The creator of a backup. The schedule counts and prunes only its own backups.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    Schedule,
    Manual,
}

/// A generated name, such as `engage-2027-01-15T08-00-00.000Z-<cluster ID>.backup`. Names sort by time.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct BackupName {
    pub made_at_ms: u64,
    pub cluster_id: String,
    pub origin: Origin,
}

impl BackupName {
    /// Returns `None` unless `text` is exactly a generated name.
    pub(super) fn parse(text: &str) -> Option<BackupName> {
        let stem = text.strip_prefix(NAME_START)?.strip_suffix(BackupUrl::EXTENSION)?;
        let (stem, origin) = stem.strip_suffix(MANUAL).map_or((stem, Origin::Schedule), |stem| (stem, Origin::Manual));
        let (timestamp, cluster_id) = stem.rsplit_once('-')?;
        let made_at = Offset::UTC.to_timestamp(DateTime::strptime(TIME_FORMAT, timestamp).ok()?).ok()?;
        let made_at_ms = u64::try_from(made_at.as_millisecond()).ok()?;
        let name = BackupName { made_at_ms, cluster_id: cluster_id.to_owned(), origin };
        let is_id = !cluster_id.is_empty() && cluster_id.bytes().all(|byte| byte.is_ascii_alphanumeric());
        (is_id && name.to_string() == text).then_some(name)
    }

    fn is_scheduled_by(&self, cluster_id: &str) -> bool {
        self.origin == Origin::Schedule && self.cluster_id == cluster_id
    }
}

impl fmt::Display for BackupName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let time = clock::utc(self.made_at_ms).strftime(TIME_FORMAT);
        let origin = if self.origin == Origin::Manual { MANUAL } else { "" };
        write!(f, "{NAME_START}{time}-{}{origin}{}", self.cluster_id, BackupUrl::EXTENSION)
    }
}

/// The backups under a prefix. Files with other names are ignored.
pub(super) struct Catalog {
    /// Verified backups, newest first.
    pub(super) backups: Vec<BackupName>,
    unfinished: Vec<BackupName>,
}

impl Catalog {
    pub(super) fn new(names: &[String]) -> Catalog {
        let mut backups: Vec<BackupName> = names.iter().filter_map(|name| BackupName::parse(name)).collect();
        backups.sort_by(|a, b| b.cmp(a));
        let unfinished = names.iter().filter_map(|name| BackupName::parse(name.strip_suffix(UNFINISHED)?)).collect();
        Catalog { backups, unfinished }
    }

    /// Returns the time of the cluster's newest scheduled backup. A future-dated one must not postpone the next.
    pub(super) fn newest_ms(&self, cluster_id: &str, now_ms: u64) -> Option<u64> {
        let mut times = self.backups.iter().filter(|name| name.is_scheduled_by(cluster_id)).map(|name| name.made_at_ms);
        times.find(|made_at_ms| !is_future(*made_at_ms, now_ms))
    }

    /// Returns the files to delete once `new` is verified, so that `keep` backups remain, including `new`. The oldest
    /// comes first, because a retention policy may still protect the newer ones.
    pub(super) fn expired(&self, new: &BackupName, keep: usize) -> Vec<String> {
        let older = self.backups.iter().filter(|name| name.is_scheduled_by(&new.cluster_id) && name.made_at_ms < new.made_at_ms);
        let mut expired: Vec<String> = older.skip(keep.saturating_sub(1)).map(BackupName::to_string).collect();
        expired.reverse();
        expired
    }

    /// Returns the files that the cluster's interrupted scheduled backups left behind.
    pub(super) fn leftovers(&self, cluster_id: &str) -> Vec<String> {
        self.unfinished.iter().filter(|name| name.is_scheduled_by(cluster_id)).map(|name| format!("{name}{UNFINISHED}")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn name(made_at_ms: u64, cluster_id: &str, origin: Origin) -> BackupName {
        BackupName { made_at_ms, cluster_id: cluster_id.to_owned(), origin }
    }

    fn own(made_at_ms: u64) -> String {
        name(made_at_ms, "a1", Origin::Schedule).to_string()
    }

    #[test]
    fn only_generated_names_are_parsed() {
        let text = "engage-2027-01-15T08-00-00.007Z-a1.backup";
        assert_eq!(BackupName::parse(text), Some(name(1_800_000_000_007, "a1", Origin::Schedule)));
        let manual = name(7, "a1", Origin::Manual);
        assert_eq!(BackupName::parse(&manual.to_string()), Some(manual));
        for other in [format!("{text}{UNFINISHED}"), text.replace(".007", ""), text.replace("a1", "a1 (copy)"), "engage.backup".to_owned()]
        {
            assert_eq!(BackupName::parse(&other), None, "{other}");
        }
    }

    #[test]
    fn pruning_selects_only_older_scheduled_backups_of_the_cluster() {
        let (foreign, manual) = (name(1, "b2", Origin::Schedule).to_string(), name(2, "a1", Origin::Manual).to_string());
        let mut names = vec![own(4), own(3), own(6), own(5), own(99), foreign.clone(), manual.clone(), "notes.txt".to_owned()];
        names.extend([own(7), foreign, manual].map(|name| name + UNFINISHED));
        let (catalog, new) = (Catalog::new(&names), name(8, "a1", Origin::Schedule));
        assert_eq!(catalog.expired(&new, 3), [own(3), own(4)]);
        assert_eq!(catalog.expired(&new, 1), [own(3), own(4), own(5), own(6)]);
        assert_eq!(catalog.leftovers("a1"), [own(7) + UNFINISHED]);
    }

    #[test]
    fn newest_ignores_unfinished_foreign_and_future_backups() {
        let names = [own(1_000), own(2_000) + UNFINISHED, name(3_000, "b2", Origin::Schedule).to_string(), own(9_000_000)];
        assert_eq!(Catalog::new(&names).newest_ms("a1", 4_000), Some(1_000));
        assert_eq!(Catalog::new(&names).newest_ms("c3", 4_000), None);
    }
}
