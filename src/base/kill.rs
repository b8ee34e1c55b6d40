//! Failure injection: named points at which a test can kill, fail or pause the program. Debug
//! builds only.
//!
//! - `ONCEWARD_KILL_AT=POINT[:N]` sends SIGKILL at the Nth pass (default 1).
//! - `ONCEWARD_FAIL_AT=POINT[:N[:COUNT]]` fails COUNT passes (default 1) from the Nth on, like a
//!   full disk.
//! - `ONCEWARD_PANIC_AT=POINT[:N[:COUNT]]` panics at those passes.
//! - `ONCEWARD_WAIT_AT=POINT:FILE` creates FILE.reached, and blocks until FILE exists.

/// An injected failure.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Fail;

/// Returns `Err` if a test has injected a failure at this point.
#[cfg(debug_assertions)]
pub(crate) fn point(name: &str) -> Result<(), Fail> {
    imp::point(name)
}

/// Does nothing in a release build.
#[cfg(not(debug_assertions))]
#[inline(always)]
pub(crate) fn point(_name: &str) -> Result<(), Fail> {
    Ok(())
}

#[cfg(debug_assertions)]
mod imp {
    use std::sync::OnceLock;
    use std::sync::atomic::{AtomicU64, Ordering};

    use super::Fail;

    struct Plan {
        name: String,
        first: u64,
        count: u64,
        passes: AtomicU64,
    }

    fn plan(variable: &str) -> Option<Plan> {
        let text = std::env::var(variable).ok()?;
        let mut parts = text.split(':');
        Some(Plan {
            name: parts.next()?.to_owned(),
            first: parts.next().and_then(|n| n.parse().ok()).unwrap_or(1),
            count: parts.next().and_then(|n| n.parse().ok()).unwrap_or(1),
            passes: AtomicU64::new(0),
        })
    }

    /// Counts a pass through the point `name`, and returns whether the plan applies to that pass.
    fn due(plan: &Option<Plan>, name: &str) -> bool {
        let Some(plan) = plan else {
            return false;
        };
        if plan.name != name {
            return false;
        }

        let pass = plan.passes.fetch_add(1, Ordering::SeqCst) + 1;
        pass >= plan.first && pass < plan.first.saturating_add(plan.count)
    }

    pub(super) fn point(name: &str) -> Result<(), Fail> {
        static KILL: OnceLock<Option<Plan>> = OnceLock::new();
        static FAIL: OnceLock<Option<Plan>> = OnceLock::new();
        static PANIC: OnceLock<Option<Plan>> = OnceLock::new();
        static WAIT: OnceLock<Option<(String, String)>> = OnceLock::new();

        if due(KILL.get_or_init(|| plan("ONCEWARD_KILL_AT")), name) {
            // Like `kill -9`: no destructors and no flush.
            let _ = rustix::process::kill_process(
                rustix::process::getpid(),
                rustix::process::Signal::KILL,
            );
            std::process::abort();
        }

        let wait = WAIT.get_or_init(|| {
            let text = std::env::var("ONCEWARD_WAIT_AT").ok()?;
            text.split_once(':')
                .map(|(point, file)| (point.to_owned(), file.to_owned()))
        });
        if let Some((point, file)) = wait
            && point == name
        {
            let _ = std::fs::write(format!("{file}.reached"), "");
            while !std::path::Path::new(file).exists() {
                std::thread::sleep(std::time::Duration::from_millis(2));
            }
        }

        assert!(
            !due(PANIC.get_or_init(|| plan("ONCEWARD_PANIC_AT")), name),
            "panic injected by a test at {name}"
        );

        if due(FAIL.get_or_init(|| plan("ONCEWARD_FAIL_AT")), name) {
            Err(Fail)
        } else {
            Ok(())
        }
    }
}
