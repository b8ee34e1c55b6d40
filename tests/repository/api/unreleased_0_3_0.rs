// Written by pin.py from commit b0ea738. Never remove or change a line.
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.unverified); } }
pin! { fn f(it: &onceward::operator::change::Changed) { is::<u32>(&it.still_held); } }
pin! { fn f(it: &onceward::operator::queue::Summary) { is::<bool>(&it.in_doubt); } }
use onceward_wal::LastCommit as _;
use onceward_wal::LockedWal as _;
pin! { fn f(it: &onceward_wal::LastCommit) { is::<u32>(&it.frame); } }
pin! { fn f(it: &onceward_wal::LastCommit) { is::<[u32; 2]>(&it.checksum); } }
implements! { onceward_wal::LastCommit: Clone + Copy + Send + Sync + std::fmt::Debug }
pin! { fn f<'a>(a0: &'a mut rusqlite::Connection) -> rusqlite::Result<onceward_wal::LockedWal<'a>> { onceward_wal::LockedWal::new(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>) -> onceward_wal::LastCommit { onceward_wal::LockedWal::last_commit(a0) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>, a1: &mut [u8], a2: i64) -> rusqlite::Result<()> { onceward_wal::LockedWal::read_at(a0, a1, a2) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>, a1: &[u8], a2: i64) -> rusqlite::Result<()> { onceward_wal::LockedWal::write_at(a0, a1, a2) } }
pin! { fn f<'s, 'a>(a0: &'s onceward_wal::LockedWal<'a>) -> rusqlite::Result<()> { onceward_wal::LockedWal::sync(a0) } }
pin! { fn f<'a>(a0: onceward_wal::LockedWal<'a>) { onceward_wal::LockedWal::invalidate_index(a0) } }
