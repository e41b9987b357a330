//! Reads a process's resource usage from `/proc`. Nothing is available on systems without it.

use std::collections::BTreeMap;
use std::fs;

/// The unit of times in `/proc`, which is fixed on Linux.
const TICKS_PER_SECOND: f64 = 100.0;

/// Seconds of CPU that a process and its finished children have used, in user and system mode.
#[must_use]
pub fn cpu_seconds(pid: u32) -> Option<f64> {
    let stat = fs::read_to_string(format!("/proc/{pid}/stat")).ok()?;
    // The process name may contain spaces, so split after it. Fields 14 to 17 then have indexes 11 to 14.
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    let ticks = |index: usize| fields.get(index)?.parse::<f64>().ok();
    Some((11..=14).map(ticks).sum::<Option<f64>>()? / TICKS_PER_SECOND)
}

/// Returns the resident set size of a process.
#[must_use]
pub fn resident_bytes(pid: u32) -> Option<u64> {
    status_bytes(pid, "VmRSS:")
}

/// Returns the peak resident set size of a process.
#[must_use]
pub fn peak_bytes(pid: u32) -> Option<u64> {
    status_bytes(pid, "VmHWM:")
}

/// Returns the resident memory of a process without mapped files, which the kernel can reclaim.
pub(crate) fn anonymous_bytes(pid: u32) -> Option<u64> {
    status_bytes(pid, "RssAnon:")
}

/// Returns the size of the unlinked files that a process has mapped. A node keeps its older outcomes in such files.
pub(crate) fn unlinked_bytes(pid: u32) -> Option<u64> {
    let maps = fs::read_to_string(format!("/proc/{pid}/maps")).ok()?;
    let size = |line: &str| {
        let (start, end) = line.split_once(' ')?.0.split_once('-')?;
        Some(u64::from_str_radix(end, 16).ok()? - u64::from_str_radix(start, 16).ok()?)
    };
    maps.lines().filter(|line| line.ends_with("(deleted)")).map(size).sum()
}

fn status_bytes(pid: u32, field: &str) -> Option<u64> {
    let status = fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(field))?;
    line.trim().strip_suffix("kB")?.trim().parse::<u64>().ok().map(|kib| kib * 1_024)
}

/// Returns the bytes that a process has passed to write calls, on any file system.
pub(crate) fn written_bytes(pid: u32) -> Option<u64> {
    io_bytes(pid, "wchar:")
}

/// Returns the bytes that a process has caused to be written to storage, in whole pages. A tmpfs does not count.
pub(crate) fn disk_written_bytes(pid: u32) -> Option<u64> {
    io_bytes(pid, "write_bytes:")
}

fn io_bytes(pid: u32, field: &str) -> Option<u64> {
    let io = fs::read_to_string(format!("/proc/{pid}/io")).ok()?;
    io.lines().find_map(|line| line.strip_prefix(field))?.trim().parse().ok()
}

/// Maps thread name prefixes to roles.
const THREADS: [(&str, &str); 5] =
    [("consensus", "consensus"), ("apply", "apply"), ("background", "background"), ("engage-log", "log"), ("actix", "connections")];

/// Returns a process's voluntary context switches by thread role.
#[must_use]
pub(crate) fn wakeups(pid: u32) -> BTreeMap<&'static str, u64> {
    let mut counts = BTreeMap::new();
    // Threads that exit concurrently are skipped.
    let threads = fs::read_dir(format!("/proc/{pid}/task")).into_iter().flatten().flatten();
    for status in threads.filter_map(|thread| fs::read_to_string(thread.path().join("status")).ok()) {
        let field = |name: &str| status.lines().find_map(|line| line.strip_prefix(name)).map(str::trim);
        let Some(count) = field("voluntary_ctxt_switches:").and_then(|count| count.parse::<u64>().ok()) else { continue };
        let name = field("Name:").unwrap_or_default();
        let kind = THREADS.iter().find(|(begin, _)| name.starts_with(begin)).map_or("others", |(_, kind)| *kind);
        *counts.entry(kind).or_default() += count;
    }
    counts
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses an idle child process, because the kernel tracks the peak only approximately while memory is being freed.
    #[cfg(target_os = "linux")]
    #[test]
    fn usage_is_reported_for_live_processes() {
        use std::io::{Read as _, Write as _};
        use std::process::{Command, Stdio};

        let mut cat = Command::new("cat").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        cat.stdin.as_mut().unwrap().write_all(b"x").unwrap();
        cat.stdout.as_mut().unwrap().read_exact(&mut [0]).unwrap();
        let (resident, peak) = (resident_bytes(cat.id()).unwrap(), peak_bytes(cat.id()).unwrap());
        assert!(peak >= resident, "peak {peak}, resident {resident}");
        assert!(cpu_seconds(cat.id()).is_some() && wakeups(cat.id()).contains_key("others"));
        cat.wait().unwrap();
        assert!(resident_bytes(std::process::id()).unwrap() > 1 << 20);
        assert!(cpu_seconds(u32::MAX).is_none() && wakeups(u32::MAX).is_empty());
    }
}
