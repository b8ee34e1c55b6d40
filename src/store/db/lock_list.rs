//! Reads `/proc/locks`. The kernel gives one page for each read, and finds the next by counting
//! locks. If an earlier lock ends between two reads, the first one of the next page is skipped.

use std::fs::File;
use std::io::{Read, Result};

const PAGE: usize = 4096;

/// A line for each lock on this machine, some of them several times. Empty if the list is hidden.
pub(super) fn read() -> String {
    let mut list = Vec::new();
    // What was read before an error still counts.
    let _ = read_into(&mut list, || File::open("/proc/locks"));
    String::from_utf8_lossy(&list).into_owned()
}

/// Appends the list. A long list is read three times, with its pages ending at different places.
/// That makes a miss unlikely, though not impossible.
fn read_into<R: Read>(list: &mut Vec<u8>, mut open: impl FnMut() -> Result<R>) -> Result<()> {
    let mut page = [0; PAGE];
    for first_bytes in [PAGE, PAGE / 3, 2 * PAGE / 3] {
        let mut file = open()?;
        let mut bytes = file.read(&mut page[..first_bytes])?;
        while bytes > 0 {
            list.extend_from_slice(&page[..bytes]);
            bytes = file.read(&mut page)?;
        }

        if list.len() < PAGE / 2 {
            break; // one read had it all
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    const LINE: usize = 56;
    const LOCKS: usize = 500;

    /// Skips ten locks after each read.
    struct Busy(usize);

    impl Read for Busy {
        fn read(&mut self, page: &mut [u8]) -> Result<usize> {
            let end = LOCKS.min(self.0 + page.len() / LINE);
            let text =
                String::from_iter((self.0..end).map(|lock| format!("{lock:0$}\n", LINE - 1)));
            self.0 = end + 10;
            text.as_bytes().read(page)
        }
    }

    #[test]
    fn no_lock_is_missed_while_others_end() {
        let mut list = Vec::new();
        read_into(&mut list, || Ok(Busy(0))).expect("read");
        assert_eq!(BTreeSet::from_iter(list.chunks(LINE)).len(), LOCKS);
    }
}
