//! `backup --offsite`: stores a snapshot if anything has changed, and proves and expires snapshots
//! when that is due.
//!
//! Snapshots are page copies, which include the unused parts of pages. So one from before a scrub
//! can have deleted text.
//!
//! Nothing is stored or expired if the agent has never had a message or an opt-out, waits for
//! `adopt` or is retired, or if a database fails SQLite's integrity check. A scrub causes a new
//! snapshot. A proof is due in the first run, weekly, and in each run after one has failed. While
//! another server has locked the repository, a run exits with 75.

use std::fs::File;
use std::path::Path;

use super::environment::Environment;
use super::evidence::Listing;
use super::local::{self, Local};
use super::restic::{Cache, Locking, Restic};
use super::setup::Setup;
use super::snapshots::{Label, Snapshot, Snapshots};
use super::state::{self, State};
use super::workspace::Workspace;
use super::{ahead, continued};
use crate::base::text::shell;
use crate::base::{clock, kill, user};
use crate::config::Settings;
use crate::operations::maintenance::init::cannot;
use crate::operations::text::words;
use crate::operations::{Kind, Refusal};
use crate::recovery::backup;
use crate::recovery::original::Original;
use crate::service::loss::{self, own_files, revert, unrestored};
use crate::service::offsite::other_server::{NOT_RESTORED, TWO_SERVERS};
use crate::service::offsite::{Record, RunningTime, SAMPLE_PASSWORD, Step};
use crate::store::db;
use crate::store::inbox::{self, Revocation};

struct Run<'a> {
    settings: &'a Settings,
    state_dir: &'a Path,
    record: Record,
    has_created_repository: bool,
    /// The error for a suspension by this run. It is no failure of a step, which would outlast `adopt`.
    suspension: Option<Refusal>,
    say: &'a dyn Fn(String),
}

/// Runs the steps that are due, and records each result for the agent, which raises the problems.
pub(crate) fn run(settings: &Settings, say: &dyn Fn(String)) -> Result<(), Refusal> {
    let state_dir = &settings.agent.state_dir;
    let _lock = user::as_owner_of(state_dir, || lock(state_dir, say))?;
    Workspace::remove_abandoned();
    let mut run = Run {
        settings,
        state_dir,
        record: super::read_record(state_dir)?,
        has_created_repository: false,
        suspension: None,
        say,
    };

    let Some((restic, snapshots, newest)) = run.step(Step::Copy, Run::copy)? else {
        return run.suspension.map_or(Ok(()), Err);
    };

    let has_proven = snapshots
        .of(&newest.branch)
        .iter()
        .any(|snapshot| Some(&snapshot.id) == run.record.proven.as_ref());
    if !has_proven || run.record.is_due(Step::Proof) {
        run.step(Step::Proof, |run| run.prove(&restic, &newest).map(Some))?;
    }

    if run.record.is_due(Step::Expiry) {
        run.step(Step::Expiry, |run| {
            run.expire(&restic, &snapshots, &newest.branch).map(Some)
        })?;
    }
    Ok(())
}

/// Waits for other off-site runs. It does not take the lock of `backup --keep`, which a slow upload
/// must not block.
fn lock(state_dir: &Path, say: &dyn Fn(String)) -> Result<Option<File>, Refusal> {
    let path = inbox::witness_dir(state_dir);
    // A state without a witness stores nothing.
    if !db::exists(&path)? {
        return Ok(None);
    }

    let folder = File::open(&path).map_err(|error| cannot(&path, &error))?;
    if folder.try_lock().is_err() {
        say("Waiting for another off-site copy to finish.".into());
        folder.lock().map_err(|error| cannot(&path, &error))?;
    }
    Ok(Some(folder))
}

impl Run<'_> {
    /// Runs one step, and saves its result. `work` returns `None` if it has nothing to do yet. A
    /// locked repository is no failure, but leaves the step due.
    fn step<T>(
        &mut self,
        step: Step,
        work: impl FnOnce(&mut Self) -> Result<Option<T>, Refusal>,
    ) -> Result<Option<T>, Refusal> {
        let result = work(self);
        match &result {
            Ok(Some(_)) => self.record.succeed(step),
            Ok(None) => self.record.postpone(),
            Err(refusal) if refusal.kind == Kind::TryAgain => {}
            Err(refusal) => {
                let identity = || Ok::<_, Refusal>(own_files::identity(self.state_dir));
                self.record.databases = user::as_owner_of(self.state_dir, identity)?;
                self.record.fail(step, &refusal.text);
            }
        }

        let saved = self.save();
        result.and_then(|value| saved.map(|()| value))
    }

    fn save(&self) -> Result<(), Refusal> {
        super::write_record(&self.record, self.state_dir)
    }

    /// Whether to list the snapshots from restic's cache. It is bypassed daily, and for as long as
    /// the repository has damage.
    fn cache(&self) -> Cache {
        let is_due = self.record.is_due(Step::Expiry) || !self.record.unreadable.is_empty();
        if is_due { Cache::Bypass } else { Cache::Use }
    }

    /// Stores a snapshot unless the newest is current. Returns the repository, its snapshots and
    /// this branch's newest one, or `None` if the state must not be stored.
    fn copy(&mut self) -> Result<Option<(Restic, Snapshots, Snapshot)>, Refusal> {
        // Read the running time even if the repository is unreachable, because each boot's time
        // counts only up to its last reading.
        let running_ms = self.record.time.read();
        let restic = Restic(Environment::load(&self.settings.file)?);

        let objection = user::as_owner_of(self.state_dir, || state::objection(self.state_dir))?;
        // Open the repository even without anything to store, so that a wrong setup shows at once.
        let listing = Listing {
            snapshots: self.open(&restic)?,
            location: location(&restic),
        };
        let snapshots = &listing.snapshots;
        self.record.unreadable.clone_from(&snapshots.unreadable);
        self.record.has_sample_password = restic.0.has_sample_password();
        if self.record.has_sample_password {
            (self.say)(format!("Warning: {SAMPLE_PASSWORD}."));
        }

        let is_in_service = objection.is_none_or(|why| why == state::FRESH);
        let local = user::as_owner_of(self.state_dir, || self.compare(&listing, is_in_service))?;
        if self.suspension.is_some() {
            return Ok(None);
        }

        if is_in_service {
            self.look_for_namesakes(&local, &listing);
        }
        if let Some(why) = objection {
            (self.say)(format!("Nothing was stored, because {why}."));
            return Ok(None);
        }

        let setup = Setup::collect(self.settings)?;
        let state = user::as_owner_of(self.state_dir, || State::read(self.state_dir, &setup))?;

        let continues = self.record.continues(self.state_dir);
        let branch = snapshots.branch_for(&state.agent, continues, &local.host);
        if let Some(former) = continues.and_then(|id| snapshots.find(id))
            && former.branch != branch
        {
            (self.say)(format!(
                "Another server has continued the branch {}. {TWO_SERVERS}.",
                former.branch
            ));
            self.record.fork_from(&former.branch);
        }
        // The branch's running time can be ahead after a move, or a loss of the record.
        if let Some(newest) = snapshots.of(&branch).first()
            && newest.label.running_ms > running_ms
        {
            self.record.time = RunningTime::from_ms(newest.label.running_ms);
        }

        // After a failed proof, a new snapshot may avoid the damage.
        let is_current = |newest: &&Snapshot| {
            newest.label.state == state.digest && !self.record.has_failed(Step::Proof)
        };
        let (newest, snapshots) = match snapshots.of(&branch).first().filter(is_current).cloned() {
            Some(newest) => {
                (self.say)(format!(
                    "Nothing has changed since snapshot {} of the branch {branch}.",
                    newest.short_id()
                ));
                (newest, listing.snapshots)
            }
            None => {
                let number = snapshots
                    .of(&branch)
                    .first()
                    .map_or(1, |newest| newest.label.number.saturating_add(1));
                let evidence = listing.evidence(&local, &self.record);
                let replaces = continued::replaced_agents(&evidence, &branch);
                self.store(&restic, &setup, state, &branch, number, replaces)?
            }
        };
        if !setup.left_out.is_empty() {
            (self.say)(format!(
                "It does not contain {}. Keep a copy elsewhere.",
                setup.left_out.join(", ")
            ));
        }

        self.record
            .continue_from(&newest.id, &branch, listing.location, self.state_dir);
        continued::note_agents(&mut self.record, &snapshots, &newest);
        self.record.is_on_local_disk = restic.is_on_local_disk(self.state_dir);
        if self.record.is_on_local_disk {
            (self.say)(
                "The repository is on this server's own disk, and would be lost with it.".into(),
            );
        }
        Ok(Some((restic, snapshots, newest)))
    }

    /// Compares this server with the snapshots, which can suspend sending. Call it as the owner of the
    /// state.
    fn compare(&mut self, listing: &Listing, is_in_service: bool) -> Result<Local, Refusal> {
        let location = &listing.location;
        let mut local = Local::read(self.state_dir, &self.record, &listing.snapshots)?;
        self.end_outdated_finding(&mut local, listing);

        if is_in_service {
            let evidence = listing.evidence(&local, &self.record);
            if let Some(cause) = evidence.in_a_run(local::started_ms(self.settings)) {
                self.suspension = Some(cause.suspend(&mut self.record, location, self.settings)?);
                return Ok(local);
            }
            if let Some(newest) = evidence.inherited().cloned() {
                self.take_over(&newest, &mut local, location);
            }
        }
        if is_in_service || ahead::may_be_reverted_copy(&self.record, self.state_dir)? {
            self.refuse_if_behind(&local, listing)?;
        }
        Ok(local)
    }

    fn end_outdated_finding(&mut self, local: &mut Local, listing: &Listing) {
        let Some(found) = &self.record.ahead else {
            return;
        };

        if !ahead::is_same_repository(found, &listing.snapshots, &listing.location) {
            self.record.catch_up();
        } else if let Some(newest) = continued::taken_back(found, &listing.snapshots, local) {
            self.record.catch_up();
            // After a plain `adopt`, the agent has a new id, and would begin another branch.
            self.take_over(newest, local, &listing.location);
        }
    }

    /// Makes this server continue a branch.
    fn take_over(&mut self, newest: &Snapshot, local: &mut Local, location: &str) {
        let location = location.to_owned();
        self.record
            .continue_from(&newest.id, &newest.branch, location, self.state_dir);
        local.continues = Some(newest.id.clone());
    }

    /// Fails if a snapshot is or was ahead of the inbox. It may have the only copy of some opt-outs.
    fn refuse_if_behind(&mut self, local: &Local, listing: &Listing) -> Result<(), Refusal> {
        if self.record.ahead.is_none() {
            self.record.ahead = ahead::find(&listing.evidence(local, &self.record));
        }

        // A continued branch only explains a finding, or a suspension whose finding was not recorded.
        if self.record.ahead.is_some() || local.revocation == Some(Revocation::Behind) {
            let continued = continued::find(&listing.evidence(local, &self.record));
            self.record.ahead = continued.or(self.record.ahead.take());
        }

        let Some(found) = &self.record.ahead else {
            return Ok(());
        };

        let text = revert::in_lines(found, self.settings);
        Err(Refusal::new(Kind::Conflict, text))
    }

    /// Notes the branches that began under this host's name, and whose opt-outs and keys this server
    /// lacks. They are a problem unless `adopt` has settled them.
    fn look_for_namesakes(&mut self, local: &Local, listing: &Listing) {
        let snapshots = &listing.snapshots;
        let continues = local
            .continues
            .as_deref()
            .filter(|id| snapshots.find(id).is_some());
        let branch = snapshots.branch_for(&local.agent, continues, &local.host);

        let namesakes = listing.evidence(local, &self.record).namesakes();
        if snapshots.of(&branch).is_empty() && continues.is_none() {
            self.warn_of_other_branches(snapshots, &namesakes);
            self.record.namesakes = namesakes;
        } else {
            self.record
                .namesakes
                .retain(|name| namesakes.contains(name) && *name != branch);
        }

        let lacked = &self.record.namesakes;
        if lacked.is_empty() {
            self.record.namesakes_settled_in = None;
        } else if listing.evidence(local, &self.record).are_settled(lacked) {
            self.record.namesakes_settled_in = Some(listing.location.clone());
        } else {
            let advice = unrestored::beside_namesakes(lacked, false, self.settings);
            (self.say)(format!("{NOT_RESTORED}.\n{}.", advice.english));
            self.record.namesakes_settled_in = None;
        }
    }

    /// A replacement seldom has the lost server's host name. But branches can also share a
    /// repository, so this is no problem.
    fn warn_of_other_branches(&self, snapshots: &Snapshots, namesakes: &[String]) {
        let names = snapshots.newest_of_each().map(|newest| &newest.branch);
        let others = Vec::from_iter(names.filter(|name| !namesakes.contains(name)).cloned());
        let (found, argument) = match &others[..] {
            [] => return,
            [only] => (format!("the branch {only}"), shell::quoted(only)),
            _ => (
                format!("the branches {}", others.join(", ")),
                "BRANCH".into(),
            ),
        };

        let restore = loss::command(
            &self.settings.file,
            &format!("restore --offsite {argument}"),
        );
        (self.say)(format!(
            "Warning: this server begins a new branch, but the repository already has {found}.\n\
             If this server replaces another, it lacks that server's opt-outs and keys. Stop the agent, and run `{restore}`."
        ));
    }

    /// Opens the repository, and creates it only where this server has never had one. Otherwise a
    /// mount is probably missing.
    fn open(&mut self, restic: &Restic) -> Result<Snapshots, Refusal> {
        let missing = match restic.open(self.cache()) {
            Err(refusal) if refusal.kind == Kind::NotFound => Refusal::unavailable(refusal.text),
            snapshots => return snapshots,
        };

        let is_known = self.record.may_have_used(&location(restic));
        if let Some(folder) = restic.0.folder()
            && (is_known || restic.is_on_local_disk(self.state_dir))
        {
            let why = if is_known {
                "no longer has the repository"
            } else {
                "has no repository, and is on this server's own disk"
            };
            return Err(Refusal::unavailable(format!(
                "{} {why}. Check that its disk or share is mounted",
                folder.display()
            )));
        }
        if is_known {
            return Err(missing);
        }

        if restic.0.has_sample_password() {
            let text = "no repository was created, because its password would be the one from the manual, which anyone can read. Set your own in restic.env";
            return Err(Refusal::new(Kind::Settings, text));
        }

        restic.create()?;
        self.has_created_repository = true;
        (self.say)("Created the repository.".into());
        Ok(Snapshots::default())
    }

    fn store(
        &mut self,
        restic: &Restic,
        setup: &Setup,
        state: State,
        branch: &str,
        number: u64,
        replaces: Vec<String>,
    ) -> Result<(Snapshot, Snapshots), Refusal> {
        let workspace = Workspace::with_room_for(state.bytes)?;
        backup::copy_all(
            self.state_dir,
            &self.settings.agent.timezone,
            &workspace.databases(),
            Original::copy_pages,
        )?;
        // A page copy would pass damage on, and the good snapshots would expire.
        let turn = state::verify(&workspace.databases(), Path::new("")).or_else(|refusal| {
            // This fails if only the copy is damaged.
            backup::find_damage(self.state_dir, &workspace.databases()).and(Err(refusal))
        })?;

        let label = Label {
            number,
            agent: state.agent,
            state: state.digest,
            turn,
            bytes: state.bytes,
            running_ms: self.record.time.read(),
            lacks: self.record.namesakes.first().cloned(),
            replaces,
        };
        setup.write(&workspace.contents())?;
        let _ = kill::point("offsite-before-upload");
        restic.store(&workspace, branch, &label, clock::wall_ms())?;
        drop(workspace);

        let snapshots = restic.snapshots(self.cache())?;
        let stored = snapshots
            .of(branch)
            .iter()
            .find(|snapshot| snapshot.label == label)
            .cloned();
        let stored = stored.ok_or_else(|| {
            Refusal::unavailable("the repository does not list the snapshot that was just stored")
        })?;

        (self.say)(format!(
            "Stored snapshot {} of the branch {branch}.",
            stored.short_id()
        ));
        Ok((stored, snapshots))
    }

    fn prove(&mut self, restic: &Restic, newest: &Snapshot) -> Result<(), Refusal> {
        super::read_back(restic, newest, Locking::Shared)?;
        if self.has_created_repository {
            restic.require_one_creator()?;
        }

        (self.say)(format!(
            "Read snapshot {} back. It is intact.",
            newest.short_id()
        ));
        if self.record.proven.replace(newest.id.clone()).is_none() {
            let secrets = restic.0.needed_for_restore();
            (self.say)(format!(
                "Keep a copy of {secrets} away from this server. Otherwise, the backup cannot be restored."
            ));
        }
        Ok(())
    }

    fn expire(
        &mut self,
        restic: &Restic,
        snapshots: &Snapshots,
        branch: &str,
    ) -> Result<(), Refusal> {
        let running_ms = self.record.time.read();
        let proven = self.record.proven.as_deref().unwrap_or_default();
        let mut expired = snapshots.expired(branch, proven, running_ms);

        // A branch that a restore has merged into this one expires whole, unless another server has
        // continued it since.
        let merged = snapshots.newest_of_each().find(|newest| {
            Some(&newest.id) == self.record.merged.as_ref() && newest.branch != branch
        });
        if let Some(newest) = merged {
            expired.extend(snapshots.of(&newest.branch));
        }

        if !expired.is_empty() {
            self.record.must_prune = true;
            self.save()?;
            restic.forget(&expired)?;
            (self.say)(format!(
                "Removed {}.",
                words::count(expired.len() as u32, "old snapshot", "old snapshots")
            ));
        }
        if self.record.must_prune {
            restic.prune()?;
            self.record.must_prune = false;
        }
        Ok(())
    }
}

/// A digest of the repository's place, without the login that its URL may have.
pub(super) fn location(restic: &Restic) -> String {
    let repository = restic.0.repository.trim_end_matches('/');
    state::digest(&[repository.rsplit('@').next().unwrap_or(repository).into()])
}
