//! Names the processes that lock a database, for error messages. Reads `/proc/locks`, and opens no
//! database.
//!
//! SQLite locks byte ranges. In `-shm`, byte 120 is the write lock, 121 the checkpoint lock, and
//! 123 to 127 are read marks. In the main file, a WRITE lock at 2^30 is exclusive. The shared locks
//! that every connection holds block nobody, and are ignored.

use std::path::Path;

use super::{beside, lock_list, place};

/// Describes the other processes that lock the database, as
/// `; held by pid 12 [sqlite3] (write lock)`. Empty if none is visible.
pub(crate) fn in_words(path: &Path) -> String {
    let list = lock_list::read();
    let mut holders = parse(&list, place(path), place(&beside(path, "-shm")));
    holders.retain(|(pid, _)| *pid != std::process::id());

    let named: Vec<String> = holders
        .iter()
        .map(|(pid, lock)| format!("{} ({lock})", process(*pid)))
        .collect();
    if named.is_empty() {
        String::new()
    } else {
        format!("; held by {}", named.join(", "))
    }
}

/// The other processes that have a reader's lock on the database, but no lock on its `-shm` file.
/// In WAL mode, a connection has both.
pub(super) fn without_index(path: &Path) -> Vec<u32> {
    let list = lock_list::read();
    let readers = read_locks_on(&list, place(path));
    let with_index = read_locks_on(&list, place(&beside(path, "-shm")));

    readers
        .into_iter()
        .filter(|pid| !with_index.contains(pid) && *pid != std::process::id())
        .collect()
}

/// The processes that have a POSIX read lock on a file.
fn read_locks_on(list: &str, file: Id) -> Vec<u32> {
    let mut pids = Vec::new();
    for line in list.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        if let &[_, "POSIX", _, "READ", pid, id, ..] = words.as_slice()
            && file.is_some()
            && file_id(id) == file
            && let Ok(pid) = pid.parse()
        {
            pids.push(pid);
        }
    }
    pids
}

/// The process that holds a `flock` on a directory, such as `pid 12 [onceward]`.
pub(crate) fn of_folder(path: &Path) -> Option<String> {
    let list = lock_list::read();
    let folder = place(path)?;

    for line in list.lines() {
        let words: Vec<&str> = line.split_whitespace().collect();
        if let &[_, "FLOCK", _, _, pid, id, ..] = words.as_slice()
            && file_id(id) == Some(folder)
            && let Ok(pid) = pid.parse()
        {
            return Some(process(pid));
        }
    }
    None
}

/// Formats a process as `pid 12 [sqlite3]`. The name is omitted if this user cannot read it.
fn process(pid: u32) -> String {
    let command = std::fs::read_to_string(format!("/proc/{pid}/comm")).unwrap_or_default();
    // A process chooses its own name, which must not inject line breaks.
    let command: String = command.trim().chars().filter(|c| !c.is_control()).collect();

    if command.is_empty() {
        format!("pid {pid}")
    } else {
        format!("pid {pid} [{command}]")
    }
}

/// A file's device and inode. `None` if the file does not exist.
type Id = Option<(u64, u64)>;

/// The locks in `list` that can block a connection to the database, each with its process id.
fn parse(list: &str, file: Id, shm: Id) -> Vec<(u32, &'static str)> {
    let mut holders = Vec::new();
    for line in list.lines() {
        // A line looks like `1: POSIX  ADVISORY  WRITE 1234 08:01:5678 120 120`. If the process is
        // still waiting, `->` follows the `1:`.
        let words: Vec<&str> = line.split_whitespace().collect();
        let &[_, _, _, kind, pid, id, from, to] = words.as_slice() else {
            continue;
        };
        let (Ok(pid), Some(id), Ok(from)) = (pid.parse(), file_id(id), from.parse::<u64>()) else {
            continue;
        };

        let to = to.parse::<u64>().unwrap_or(u64::MAX);
        let covers = |byte: u64| from <= byte && byte <= to;
        let lock = match kind {
            "WRITE" if Some(id) == shm && covers(120) => "write lock",
            "WRITE" if Some(id) == shm && covers(121) => "checkpoint lock",
            "WRITE" if Some(id) == shm && covers(122) => "recovery lock",
            "READ" if Some(id) == shm && (123..=127).any(covers) => "open read transaction",
            "WRITE" if Some(id) == file && to >= 1 << 30 => "exclusive lock on the file",
            _ => continue,
        };

        if !holders.contains(&(pid, lock)) {
            holders.push((pid, lock));
        }
    }
    holders
}

/// Parses an id such as `08:01:5678` (major and minor in hexadecimal, then the inode) into device
/// and inode.
fn file_id(text: &str) -> Option<(u64, u64)> {
    let mut parts = text.split(':');
    let mut hex = || u32::from_str_radix(parts.next()?, 16).ok();
    let major = hex()?;
    let minor = hex()?;
    let inode = parts.next()?.parse().ok()?;

    Some((rustix::fs::makedev(major, minor), inode))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_locks_that_hold_somebody_up_are_named() {
        let dev = rustix::fs::makedev(0xfe, 0);
        let list = "\
1: POSIX  ADVISORY  WRITE 11 fe:00:7 120 120
1: -> POSIX  ADVISORY  WRITE 99 fe:00:7 120 120
2: POSIX  ADVISORY  READ 12 fe:00:7 128 128
3: POSIX  ADVISORY  READ 12 fe:00:7 124 124
4: POSIX  ADVISORY  READ 12 fe:00:6 1073741826 1073742335
5: POSIX  ADVISORY  WRITE 13 fe:00:6 1073741824 1073742335
6: POSIX  ADVISORY  WRITE 14 fe:00:8 120 120
7: FLOCK  ADVISORY  WRITE 15 fe:01:7 0 EOF
8: OFDLCK ADVISORY  WRITE -1 fe:00:7 120 120
9: garbage";
        assert_eq!(
            parse(list, Some((dev, 6)), Some((dev, 7))),
            [
                (11, "write lock"),
                (12, "open read transaction"),
                (13, "exclusive lock on the file"),
            ]
        );
        assert_eq!(parse(list, None, None), []);
    }
}
