//! Finds the memory available to this process: physical memory, or a cgroup limit if that is lower.

use std::fs;
use std::path::{Path, PathBuf};

/// Returns the memory available to this process in bytes, or `None` if no source reports it.
#[must_use]
pub(crate) fn available_memory() -> Option<u64> {
    available_under(Path::new("/"))
}

fn available_under(root: &Path) -> Option<u64> {
    // A missing file is normal: it means that this source sets no limit.
    let read = |path: &str| fs::read_to_string(root.join(path)).unwrap_or_default();
    let (cgroups, mounts) = (read("proc/self/cgroup"), read("proc/self/mountinfo"));
    let files = mounts.lines().filter_map(|mount| limit_files(root, mount, &cgroups)).flatten();
    // Without a limit, version 2 has "max" and version 1 has a number far above physical memory.
    let limits = files.filter_map(|file| fs::read_to_string(file).ok()?.trim().parse::<u64>().ok());
    // `meminfo` comes first, because some container runtimes put the container's limit there.
    limits.chain(physical_memory(&read("proc/meminfo")).or_else(installed_memory)).min()
}

/// Asks the kernel for the physical memory. This works where `/proc/meminfo` is hidden, as by systemd's
/// `ProcSubset=pid`.
fn installed_memory() -> Option<u64> {
    #[expect(unsafe_code, reason = "the standard library has no call for this")]
    // SAFETY: `sysconf` takes no pointers and has no preconditions.
    let (pages, page_bytes) = unsafe { (libc::sysconf(libc::_SC_PHYS_PAGES), libc::sysconf(libc::_SC_PAGESIZE)) };
    u64::try_from(pages).ok()?.checked_mul(u64::try_from(page_bytes).ok()?).filter(|bytes| *bytes > 0)
}

fn physical_memory(meminfo: &str) -> Option<u64> {
    let kib = meminfo.lines().find_map(|line| line.strip_prefix("MemTotal:")?.trim().strip_suffix(" kB")?.parse::<u64>().ok())?;
    Some(kib.saturating_mul(1024))
}

/// Returns the limit files of this process's cgroup and its visible ancestors, if `mount` is a line of `mountinfo` that
/// describes a memory hierarchy.
fn limit_files(root: &Path, mount: &str, cgroups: &str) -> Option<Vec<PathBuf>> {
    let (location, filesystem) = mount.split_once(" - ")?;
    let (controller, file) = match filesystem.split(' ').collect::<Vec<_>>()[..] {
        ["cgroup2", ..] => ("", "memory.max"),
        ["cgroup", _, options] if lists(options, "memory") => ("memory", "memory.limit_in_bytes"),
        _ => return None,
    };
    let cgroup = cgroups.lines().find_map(|line| {
        let (controllers, path) = line.split_once(':')?.1.split_once(':')?;
        lists(controllers, controller).then_some(path)
    })?;
    let mut fields = location.split(' ').skip(3);
    // systemd puts backslashes in cgroup names, and `mountinfo` escapes them.
    let mounted_cgroup = fields.next()?.replace("\\040", " ").replace("\\134", "\\");
    let mount_point = root.join(fields.next()?.trim_start_matches('/'));
    // A container without a cgroup namespace sees the host's path, but only its own subtree is mounted.
    let relative = Path::new(cgroup).strip_prefix(mounted_cgroup).ok()?;
    Some(relative.ancestors().map(|ancestor| mount_point.join(ancestor).join(file)).collect())
}

fn lists(comma_separated: &str, item: &str) -> bool {
    comma_separated.split(',').any(|listed| listed == item)
}

#[cfg(test)]
mod tests {
    use super::*;

    const PHYSICAL: u64 = 8_000 * 1024;
    const V2: &str = "30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n";

    /// Returns the available memory of a system with these files in `/sys/fs/cgroup`.
    fn available(cgroups: &str, mounts: &str, limits: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        let write = |path: &str, text: &str| {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        };
        write("proc/meminfo", "MemTotal:        8000 kB\nMemFree:  10 kB\n");
        write("proc/self/cgroup", cgroups);
        write("proc/self/mountinfo", &format!("24 1 8:1 / / rw - ext4 /dev/sda1 rw\n{mounts}"));
        for (path, limit) in limits {
            write(&format!("sys/fs/cgroup/{path}"), &format!("{limit}\n"));
        }
        available_under(root.path())
    }

    #[test]
    fn v2_limit_is_the_lowest_among_the_ancestors() {
        let limits = [("a/b/c/memory.max", "max"), ("a/b/memory.max", "5000"), ("a/memory.max", "3000"), ("other/memory.max", "1")];
        assert_eq!(available("0::/a/b/c\n", V2, &limits), Some(3_000));
    }

    #[test]
    fn v2_limit_is_found_in_a_cgroup_namespace() {
        assert_eq!(available("0::/\n", V2, &[("memory.max", "4096")]), Some(4_096));
    }

    #[test]
    fn v1_limit_is_found_next_to_an_empty_v2_hierarchy() {
        let mounts = "37 36 0:33 / /sys/fs/cgroup/cpu rw - cgroup cgroup rw,cpu\n\
            40 36 0:36 / /sys/fs/cgroup/memory rw - cgroup cgroup rw,memory\n\
            46 36 0:42 / /sys/fs/cgroup/unified rw - cgroup2 cgroup2 rw\n";
        let limits = [("memory/a/b/memory.limit_in_bytes", "9223372036854771712"), ("memory/a/memory.limit_in_bytes", "2000")];
        assert_eq!(available("5:cpu:/other\n4:memory:/a/b\n0::/\n", mounts, &limits), Some(2_000));
    }

    #[test]
    fn v1_limit_is_found_in_a_mounted_subtree() {
        let mounts = "40 36 0:36 /pods/a\\134x2db /sys/fs/cgroup/memory ro master:9 - cgroup cgroup rw,memory\n";
        assert_eq!(available("4:memory:/pods/a\\x2db\n", mounts, &[("memory/memory.limit_in_bytes", "1000")]), Some(1_000));
    }

    #[test]
    fn physical_memory_applies_without_a_lower_limit() {
        for limit in ["max", "999999999999", "nonsense"] {
            assert_eq!(available("0::/\n", V2, &[("memory.max", limit)]), Some(PHYSICAL), "{limit}");
        }
        assert_eq!(available("", "", &[]), Some(PHYSICAL));
    }

    #[test]
    fn memory_is_known_without_proc() {
        let without_proc = available_under(tempfile::tempdir().unwrap().path()).unwrap();
        assert!(without_proc >= available_memory().unwrap());
    }
}
