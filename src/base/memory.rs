//! How much memory this process may use.

use std::fs;
use std::path::Path;

use rustix::process::{Resource, getrlimit};

/// The memory limit in bytes: the lowest among the process's control groups, such as a unit's
/// `MemoryMax`, and `ulimit -m`.
pub(crate) fn limit() -> Option<u64> {
    let groups = fs::read_to_string("/proc/self/cgroup").unwrap_or_default();
    of_groups(Path::new("/sys/fs/cgroup"), &groups)
        .into_iter()
        .chain(getrlimit(Resource::Rss).current)
        .min()
}

/// The lowest limit of the control groups that `/proc/self/cgroup` lists, and of their ancestors.
fn of_groups(root: &Path, groups: &str) -> Option<u64> {
    let mut limits = Vec::new();
    for line in groups.lines() {
        let (folder, file, group) = match Vec::from_iter(line.splitn(3, ':'))[..] {
            [_, "", group] => ("", "memory.max", group),
            [_, "memory", group] => ("memory", "memory.limit_in_bytes", group), // version 1
            _ => continue,
        };

        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let text =
                fs::read_to_string(root.join(folder).join(group).join(file)).unwrap_or_default();
            limits.extend(text.trim().parse::<u64>());
        }
    }

    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_lowest_limit_above_the_process_counts() {
        let root = tempfile::tempdir().unwrap();
        fs::create_dir_all(root.path().join("a.slice/b.service")).unwrap();
        for (unit, slice, expected) in [
            ("max", "max", None),
            ("256", "max", Some(256)),
            ("256", "100", Some(100)),
        ] {
            fs::write(
                root.path().join("a.slice/b.service/memory.max"),
                format!("{unit}\n"),
            )
            .unwrap();
            fs::write(root.path().join("a.slice/memory.max"), slice).unwrap();
            assert_eq!(of_groups(root.path(), "0::/a.slice/b.service\n"), expected);
        }
    }
}
