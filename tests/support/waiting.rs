//! Waits for a condition, without taking the processor from the program that is to bring it about.

use std::cell::RefCell;
use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::rc::Rc;
use std::time::{Duration, Instant};

use rusqlite::Connection;

/// Longest wait for what should happen at once: other tests run, too.
pub const SOON: Duration = Duration::from_secs(180);
const PAUSE_MIN: Duration = Duration::from_millis(2);
const PAUSE_MAX: Duration = Duration::from_millis(50);

type Connections = HashMap<PathBuf, Rc<Connection>>;

thread_local! {
    /// The connections of the current wait. They end with it, because an open connection keeps a
    /// WAL from being deleted or recovered.
    static KEPT: RefCell<Option<Connections>> = const { RefCell::new(None) };
}

/// Puts back those of the enclosing wait, also after a panic.
struct Outer(Option<Connections>);

impl Drop for Outer {
    fn drop(&mut self) {
        KEPT.set(self.0.take());
    }
}

/// How long a test waits for a condition before it fails: `TEST_WAIT_SECONDS`, or else [`SOON`].
pub fn wait_limit() -> Duration {
    match std::env::var("TEST_WAIT_SECONDS") {
        Ok(text) => Duration::from_secs(text.parse().expect("TEST_WAIT_SECONDS is a number")),
        Err(_) => SOON,
    }
}

/// Looks again and again until it is so.
#[track_caller]
pub fn wait(what: &str, mut is_so: impl FnMut() -> bool) {
    let _outer = Outer(KEPT.replace(Some(Connections::new())));
    let (end, mut pause) = (Instant::now() + wait_limit(), PAUSE_MIN);
    while !is_so() {
        assert!(Instant::now() < end, "it did not happen: {what}");
        std::thread::sleep(pause);
        pause = PAUSE_MAX.min(pause * 5 / 4);
    }
}

/// Opens a database once for each wait. Opening parses the schema, which costs hundreds of times as
/// much as a poll's query.
pub fn connection(path: &Path, open: impl FnOnce() -> Connection) -> Rc<Connection> {
    KEPT.with_borrow_mut(|kept| match kept {
        Some(kept) => kept
            .entry(path.to_owned())
            .or_insert_with(|| Rc::new(open()))
            .clone(),
        None => Rc::new(open()),
    })
}
