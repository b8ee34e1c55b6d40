//! `backup --offsite --compare`: suspends a reverted or replaced machine before its agent can repeat
//! anything.
//!
//! `onceward-compare.service` runs it once in each boot, and the agent's unit waits for it. It only
//! lists the snapshots, without a lock in the repository. It writes nothing to `inbox.db`, because
//! the agent must be that file's first writer after a power cut.
//!
//! # Invariants
//!
//! - **Unless `evidence.rs` finds a cause to suspend the agent, the state is unchanged.**
//! - **Only another thread touches the repository,** so a hanging mount cannot extend the limit.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;

use super::environment::Environment;
use super::evidence::Listing;
use super::local::{self, Local};
use super::restic::{Failure, Restic};
use super::restic_output::Reach;
use super::{state, store};
use crate::base::{kill, user};
use crate::config::Settings;
use crate::operations::Refusal;
use crate::service::loss::revert;
use crate::service::offsite::Record;
use crate::store::db;
use crate::store::inbox;

pub(super) const LIMIT: Duration = Duration::from_secs(30);
/// restic is ended this long before the limit, so that it does not outlive the command.
const MARGIN: Duration = Duration::from_millis(300);
const RETRY_DELAY: Duration = Duration::from_millis(500);

const KNOWN: &str = "a snapshot is already known to be ahead. See `onceward status`";

/// Compares the inbox with the snapshots. A new suspension is an error.
pub(crate) fn run(settings: &Settings, say: &dyn Fn(String)) -> Result<(), Refusal> {
    let deadline = Instant::now() + LIMIT;
    let state_dir = &settings.agent.state_dir;

    if !Environment::is_set_up(&settings.file) {
        say("Nothing was compared, because there is no off-site copy.".into());
        return Ok(());
    }
    if let Some(why) = user::as_owner_of(state_dir, || reason_to_skip(settings))? {
        say(format!("Nothing was compared, because {why}."));
        return Ok(());
    }

    let record = super::read_record(state_dir)?;
    let has_finding = record.ahead.is_some();
    let listing = match list(&settings.file, record, deadline) {
        Ok(listing) => listing,
        Err(_) if has_finding => {
            say(format!("Nothing was compared, but {KNOWN}."));
            return Ok(());
        }
        Err(refusal) => {
            return Err(Refusal::unavailable(format!(
                "nothing was compared, so the agent starts as usual: {}",
                refusal.text
            )));
        }
    };

    user::as_owner_of(state_dir, || suspend_if_needed(settings, &listing))?;

    if has_finding {
        say(format!("Nothing new was found, but {KNOWN}."));
    } else if listing.snapshots.unreadable.is_empty() {
        say("No off-site snapshot is ahead of inbox.db.".into());
    } else {
        say("Some off-site snapshots cannot be read. No other is ahead of inbox.db.".into());
    }
    Ok(())
}

/// Call it as the owner of the state.
fn reason_to_skip(settings: &Settings) -> Result<Option<&'static str>, Refusal> {
    let state_dir = &settings.agent.state_dir;

    // An error makes the unit compare at the next start, when the disk may be mounted.
    if !db::exists(&inbox::path(state_dir))? {
        return Err(Refusal::not_found(
            "nothing was compared, because the state directory has no inbox yet",
        ));
    }
    if local::is_running(settings) {
        return Ok(Some("the agent is running already"));
    }
    if !state::may_send(state_dir)? {
        return Ok(Some(
            "this server is retired, or is waiting for `onceward adopt`",
        ));
    }
    // A server with any other finding can still be replaced.
    if revert::finding(settings).is_some_and(|found| found.continued_branch.is_some()) {
        return Ok(Some(KNOWN));
    }
    Ok(None)
}

/// Returns the first list, or the last failure by the deadline.
pub(super) fn list(
    settings_file: &Path,
    record: Record,
    deadline: Instant,
) -> Result<Listing, Refusal> {
    let (sender, attempts) = crossbeam_channel::unbounded();
    let settings_file = PathBuf::from(settings_file);
    std::thread::spawn(move || keep_trying(&settings_file, &record, deadline - MARGIN, &sender));

    let mut last = Refusal::unavailable("the repository is not responding");
    while let Ok(attempt) = attempts.recv_deadline(deadline) {
        match attempt {
            Ok(listing) => return Ok(listing),
            Err(refusal) => last = refusal,
        }
    }
    Err(last)
}

/// Reports each attempt, until the repository has answered or the time is up.
fn keep_trying(
    settings_file: &Path,
    record: &Record,
    deadline: Instant,
    attempts: &Sender<Result<Listing, Refusal>>,
) {
    let restic = match Environment::load(settings_file) {
        Ok(environment) => Restic(environment),
        Err(refusal) => return drop(attempts.send(Err(refusal))),
    };
    let location = store::location(&restic);
    let is_known = record.may_have_used(&location);
    // A folder that had the repository is missing until its share is mounted.
    let awaits_mount = is_known && restic.0.folder().is_some();
    let has_stored = is_known && record.has_snapshots();

    loop {
        let Failure { refusal, reach } = match restic.snapshots_by(deadline) {
            // restic takes a server's 404 for an empty list.
            Ok(snapshots) if has_stored && snapshots.all().next().is_none() => Failure {
                refusal: Refusal::unavailable("the repository lists none of the stored snapshots"),
                reach: Reach::Unreachable,
            },
            Ok(snapshots) => {
                let listing = Listing {
                    snapshots,
                    location,
                };
                return drop(attempts.send(Ok(listing)));
            }
            Err(failure) => failure,
        };
        let _ = attempts.send(Err(refusal));

        let may_come_up = match reach {
            Reach::Unreachable => true,
            Reach::Missing => awaits_mount,
            Reach::Refused => false,
        };
        if !may_come_up || Instant::now() + 2 * RETRY_DELAY > deadline {
            return;
        }
        std::thread::sleep(RETRY_DELAY);
    }
}

/// Call it as the owner of the state.
fn suspend_if_needed(settings: &Settings, listing: &Listing) -> Result<(), Refusal> {
    let state_dir = &settings.agent.state_dir;
    let mut record = Record::read_or_begin(state_dir);
    let local = Local::read(state_dir, &record, &listing.snapshots)?;
    let Some(cause) = listing.evidence(&local, &record).at_boot() else {
        return Ok(());
    };

    let suspension = cause.suspend(&mut record, &listing.location, settings)?;
    let _ = kill::point("compare-before-record");
    if let Err(error) = record.write(state_dir) {
        log::error!("the finding cannot be recorded, so a later off-site run reports it: {error}");
    }
    Err(suspension)
}
