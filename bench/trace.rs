//! Counts what the output of `strace -f -y -ttt -x` shows for a span of time.

use std::collections::BTreeMap;
use std::ops::Range;

const WAL_FRAME_HEADER: u64 = 24;

#[derive(Default)]
pub struct Work {
    /// By name.
    pub calls: BTreeMap<String, u64>,
    /// By the name of the database file.
    pub wal_bytes: BTreeMap<String, u64>,
    /// How often a page went into a WAL, by the path of the database and the page's number.
    pub pages: BTreeMap<(String, u32), u64>,
}

impl Work {
    /// `span` is in seconds since 1970.
    pub fn read(trace: &str, span: &Range<f64>) -> Self {
        let mut work = Self::default();
        for line in trace.lines() {
            let Some((time, call)) = line
                .split_once(' ')
                .and_then(|(_thread, rest)| rest.trim_start().split_once(' '))
            else {
                continue;
            };
            // The second half of an interrupted line, a signal and an exit do not begin with a
            // name.
            let Some((name, arguments)) = call
                .split_once('(')
                .filter(|_| call.starts_with(char::is_alphabetic))
            else {
                continue;
            };
            if time.parse().is_ok_and(|time| span.contains(&time)) {
                *work.calls.entry(name.to_owned()).or_default() += 1;
                if name == "pwrite64" {
                    work.add_write(arguments);
                }
            }
        }
        work
    }

    /// The arguments look like `7</state/inbox.db-wal>, "\x00\x00\x00\x05"..., 24, 4152) = 24`.
    fn add_write(&mut self, arguments: &str) -> Option<()> {
        let (database, rest) = arguments.split_once('<')?.1.split_once("-wal>, \"")?;
        let (start, rest) = rest.rsplit_once('"')?;
        let length: u64 = rest.split(", ").nth(1)?.parse().ok()?;
        *self
            .wal_bytes
            .entry(database.rsplit('/').next()?.to_owned())
            .or_default() += length;
        if length == WAL_FRAME_HEADER {
            let page = u32::from_str_radix(&start.replace("\\x", ""), 16).ok()?;
            *self.pages.entry((database.to_owned(), page)).or_default() += 1;
        }
        Some(())
    }

    pub fn syncs(&self) -> u64 {
        ["fsync", "fdatasync"]
            .iter()
            .filter_map(|name| self.calls.get(*name))
            .sum()
    }
}
