//! Carries messages from an outbox to the dispatcher, and each change of status back. One thread for each outbox.
//!
//! It has no memory that could be lost: which rows still have to be handed over, and which statuses the outbox knows, is
//! written in the outbox itself. `sharing.rs` has what is added where several agents share an outbox.

mod drift;
mod intake;
mod requests;
mod sharing;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, Instant};

use rusqlite::Connection;

pub use self::intake::Intake;
use self::intake::Judged;
use self::sharing::{Join, SharedState};
use crate::clock;
use crate::disk;
use crate::dispatcher::{ToDispatcher, WriteError};
use crate::inbox::{self, StatusChange, Turn};
use crate::kill;
use crate::message::MessageId;
use crate::outbox::waker::Waker;
use crate::outbox::{self, Outbox, Place, Row, Source, Taken, Wanted};
use crate::policy::consent::OptOut;
use crate::reason::{self, ReasonCode};

/// Rows of one handover, and changes of status in one exchange.
const BATCH: u32 = 128;
/// Changes of status wait this long for new rows, to share one commit with them.
const CHANGES_WAIT: Duration = Duration::from_millis(100);
/// With enough to do, an agent asks a shared outbox for nothing, and looks again after this.
const REFILL: Duration = Duration::from_millis(10);
/// How often old rows are looked for, to be deleted.
const DELETE_EVERY: Duration = Duration::from_secs(3_600);
/// Pause after a failure.
const RETRY: Duration = Duration::from_secs(1);

/// What all relays share.
pub struct RelayContext {
    /// Decides whether a message can ever be sent.
    pub intake: Intake,
    /// Where messages go.
    pub dispatcher: ToDispatcher,
    /// For the room on its disk.
    pub state_dir: PathBuf,
    /// How long after its end a message is wiped.
    pub wiped_after: Duration,
    /// An outbox is looked at this often even if nobody wakes its relay.
    pub poll: Duration,
    /// Each destination, and with how many waiting messages it has enough to do. The rest stays in shared outboxes.
    pub enough: Vec<(String, u32)>,
}

/// One outbox's relay.
pub struct Relay {
    source: Source,
    outbox: Box<dyn Outbox>,
    waker: Waker,
    inbox: Connection,
    context: Arc<RelayContext>,
    /// Rows that the agent has on its disk, still to be marked PUBLISHED. If that fails, they simply come again.
    taken: Vec<Taken>,
    /// Only of an outbox that several agents share.
    sharing: Option<SharedState>,
    /// Since when the outbox should hear of something.
    changes_wait_since: Option<Instant>,
    /// The last change that the outbox has heard of, and when that was all there was. None: there may be more.
    up_to_date: Option<(i64, Instant)>,
    /// What people are told of the outbox: how it is, and why. None: nothing yet.
    shown: Option<(&'static str, Option<String>)>,
    /// False if writing `shown` to the inbox failed and has to be repeated.
    is_shown_stored: bool,
    failing_since: Option<Instant>,
    next_delete: Instant,
    has_restored_keys: bool,
    drift: drift::DriftState,
}

impl Relay {
    /// `inbox` is a reader. `waker` is the one that the outbox waits for.
    pub fn new(
        source: Source,
        outbox: Box<dyn Outbox>,
        waker: Waker,
        inbox: Connection,
        context: Arc<RelayContext>,
    ) -> Self {
        context.dispatcher.requests.register(&source.name, waker.clone());
        let sharing = outbox::is_shared(&source.path.to_string_lossy()).then(SharedState::default);
        Self {
            source,
            outbox,
            waker,
            inbox,
            context,
            taken: Vec::new(),
            sharing,
            changes_wait_since: None,
            up_to_date: None,
            shown: None,
            is_shown_stored: false,
            failing_since: None,
            next_delete: clock::mono(),
            has_restored_keys: false,
            drift: drift::DriftState::default(),
        }
    }

    /// Serves the outbox until it is stopped.
    pub fn run(mut self) {
        loop {
            let stopping = self.waker.is_stopped();
            let began = clock::mono();
            let wait = match self.round(stopping) {
                Ok(wait) => wait,
                Err(trouble) => {
                    self.failed(&trouble, began);
                    self.pause();
                    None
                }
            };
            if stopping {
                return;
            }
            if let Some(wait) = wait {
                self.outbox.wait(wait);
            }
        }
    }

    /// Waits after a failure, whatever programs write meanwhile.
    fn pause(&mut self) {
        let end = clock::mono() + RETRY;
        while !self.waker.is_stopped() && clock::mono() < end {
            self.outbox.wait(end.saturating_duration_since(clock::mono()));
        }
    }

    /// Looks into the outbox. If there is something to do, one exchange: the outbox hears of changes, and gives new rows, which
    /// go to the dispatcher. Returns how long to wait then, if at all.
    pub fn round(&mut self, stopping: bool) -> Result<Option<Duration>, String> {
        if !stopping && self.has_enough()? {
            return Ok(Some(REFILL));
        }
        let look = self.look_and_answer()?;
        self.restore_keys()?;
        if self.source.name == outbox::OWN {
            // The commit that woke this relay may be an opt-out. A failure is reported when a message depends on the index.
            let _ = self.context.dispatcher.sync_opt_outs();
        }
        if let Some(permission) = &look.permission {
            match self.join(permission, look.last_change)? {
                Join::Go => {}
                Join::Compare => return self.compare(look.last_change, permission.agents).map(Some),
                Join::Wait => return Ok(Some(self.context.poll)),
            }
        }
        // Rows that were just taken over still count there until they are marked.
        let has_new_rows = look.waiting as usize > self.taken.len();
        let claims = has_new_rows && !stopping && !disk::is_low(&self.context.state_dir);
        let wait = self.wait_for_changes(look.last_change);
        if !claims && !stopping && !wait.is_zero() {
            return Ok(Some(wait));
        }
        self.waker.reset();
        if claims && self.sharing.is_none() {
            self.waker.mute(); // another exchange follows, to mark the claimed rows
        }
        let limit = self.outbox.batch_limit().unwrap_or(BATCH);
        let changes = self
            .changes(look.last_change, limit)
            .map_err(|error| ReasonCode::InboxFailed.with(format_args!("inbox.db: {error}")))?;
        self.write_send_times(&changes)?;
        let taken = std::mem::take(&mut self.taken);
        self.changes_wait_since = None;
        self.up_to_date = None;
        if taken.is_empty() && changes.is_empty() && !claims {
            self.up_to_date = Some((look.last_change, clock::mono()));
            self.delete_old_rows()?;
            self.succeeded();
            return Ok(Some(self.context.poll));
        }
        let rows = self.exchange(&taken, &changes, if claims { limit } else { 0 })?;
        if changes.len() < limit as usize {
            let last = changes.last().map_or(look.last_change, |last| last.change.max(look.last_change));
            self.up_to_date = Some((last, clock::mono()));
        }
        let is_idle = rows.is_empty() && taken.is_empty() && changes.is_empty();
        if rows.is_empty() {
            self.confirm()?;
        } else {
            let _ = kill::point("relay-before-handover");
            self.hand_over(rows)?;
        }
        self.succeeded();
        if is_idle {
            self.delete_old_rows()?;
        }
        // What waits there may be for other agents.
        Ok(is_idle.then_some(self.context.poll))
    }

    /// Once, before the first claim: recovers from an outbox file the keys that release 0.1.0 could not read.
    fn restore_keys(&mut self) -> Result<(), String> {
        if self.has_restored_keys || self.sharing.is_some() {
            return Ok(());
        }
        let mut after = 0;
        while inbox::has_lost_keys(&self.inbox, &self.source.name)
            .map_err(|error| ReasonCode::InboxFailed.with(format_args!("inbox.db: {error}")))?
        {
            let page = outbox::sqlite::waiting::page(&self.source.path, after, BATCH)
                .map_err(|error| error.source_reason())?;
            after = page.rows.last().map_or(after, |(row, ..)| *row);
            let source = self.source.name.clone();
            self.write(move |turn| match &page.rows[..] {
                [] => turn.mark_keys_restored(&source),
                rows => rows
                    .iter()
                    .try_for_each(|(_, key, id, _)| turn.restore_key(&source, &MessageId::new(id), key)),
            })?;
        }
        self.has_restored_keys = true;
        Ok(())
    }

    fn exchange(
        &mut self,
        taken: &[Taken],
        changes: &[StatusChange],
        limit: u32,
    ) -> Result<Vec<Row>, String> {
        let context = self.context.clone();
        let busy = self.busy()?;
        let wanted = Wanted {
            most: self.most(&busy).min(limit),
            busy: &busy,
            routes: &context.intake.routes,
            advertising: context.intake.policy.advertises(clock::now()),
        };
        let rows = self.outbox.exchange(taken, changes, &wanted);
        if let Some(sharing) = &mut self.sharing {
            sharing.exchanged(taken, rows.is_ok());
        }
        rows.map_err(|error| error.source_reason())
    }

    /// What the outbox should hear: how the messages stand whose rows it has just handed over, and every later change.
    fn changes(&self, last_change: i64, limit: u32) -> rusqlite::Result<Vec<StatusChange>> {
        let _snapshot = self.inbox.unchecked_transaction()?; // one read lock instead of one per row
        let ids: Vec<&MessageId> = self.taken.iter().map(|taken| &taken.message_id).collect();
        let mut changes = inbox::last_changes_of(&self.inbox, last_change, &ids)?;
        changes.extend(inbox::changes_after(&self.inbox, &self.source.name, last_change, limit)?);
        // A damaged number would move the outbox's cursor past all future changes.
        let latest = inbox::last_change(&self.inbox)?;
        changes.retain(|change| change.change <= latest);
        Ok(changes)
    }

    /// How long until the outbox should hear of changes, or be looked at for them anyway.
    fn wait_for_changes(&mut self, last_change: i64) -> Duration {
        let now = clock::mono();
        if self.sharing.is_some() && !self.taken.is_empty() {
            return Duration::ZERO; // they are sent once the outbox has confirmed them
        }
        // Another number than ours: somebody has put an old copy of the outbox in its place.
        let Some((_, since)) = self.up_to_date.filter(|(last, _)| *last == last_change) else {
            return Duration::ZERO;
        };
        if self.taken.is_empty() && !self.waker.was_woken() {
            return self.context.poll.saturating_sub(now.saturating_duration_since(since));
        }
        let since = *self.changes_wait_since.get_or_insert(now);
        CHANGES_WAIT.saturating_sub(now.saturating_duration_since(since))
    }

    /// Deletes rows whose messages the inbox has forgotten, in small steps.
    fn delete_old_rows(&mut self) -> Result<(), String> {
        let now = clock::mono();
        if self.next_delete <= now {
            let before_ms = inbox::forgotten_before_ms(&self.inbox, self.context.wiped_after)
                .map_err(|error| ReasonCode::InboxFailed.with(format_args!("inbox.db: {error}")))?;
            let is_retained = |id: &str| inbox::is_retained(&self.inbox, id).unwrap_or(true);
            let more = self
                .outbox
                .delete_old_except(before_ms, &is_retained)
                .map_err(|error| error.source_reason())?;
            let more = self.request_table(|table| table.delete_answered(before_ms))? || more;
            self.next_delete = now + if more { RETRY } else { DELETE_EVERY };
        }
        Ok(())
    }

    /// Hands rows to the dispatcher. They are marked PUBLISHED with the next exchange; if this fails, they come again.
    fn hand_over(&mut self, rows: Vec<Row>) -> Result<(), String> {
        self.context.dispatcher.sync_opt_outs().map_err(|error| ReasonCode::OptOuts.with(error))?;
        let opt_outs = self
            .opt_outs_of(&rows)
            .map_err(|error| ReasonCode::OptOuts.with(format_args!("inbox.db: {error}")))?;
        let requests = self.requests_for(&rows)?;
        let places: Vec<Place> = rows.iter().map(|row| row.place).collect();
        let conflict_ids: Vec<_> =
            places.iter().map(|place| matches!(place, Place::Conflict(_)).then(|| place.id())).collect();
        let arrivals: Vec<Judged> = rows
            .into_iter()
            .zip(opt_outs)
            .map(|(row, opt_outs)| self.context.intake.judge(row, &opt_outs, &self.context.dispatcher.health))
            .collect();
        let source = self.source.name.clone();
        let confirmed = self.sharing.as_ref().map(|sharing| sharing.confirmed.clone());
        let ids = self.write(move |turn| {
            turn.with_requests(&source, &requests, &conflict_ids, || {
                let Some(confirmed) = &confirmed else {
                    return arrivals
                        .iter()
                        .map(|new| turn.take_over_rendered(&source, &new.arrival, new.rendered.as_ref()))
                        .collect();
                };
                turn.confirm(confirmed)?;
                arrivals
                    .iter()
                    .map(|new| turn.take_over_shared_rendered(&source, &new.arrival, new.rendered.as_ref()))
                    .collect::<rusqlite::Result<Vec<_>>>()
            })
        })?;
        if let Some(sharing) = &mut self.sharing {
            sharing.confirmed.clear();
        }
        kill::point("relay-after-handover").map_err(|_| "a test loses the answer")?;
        self.taken =
            places.into_iter().zip(ids).map(|(place, message_id)| Taken { place, message_id }).collect();
        Ok(())
    }

    /// The opt-outs of each row's recipient.
    fn opt_outs_of(&self, rows: &[Row]) -> rusqlite::Result<Vec<Vec<OptOut>>> {
        let (snapshot, region) =
            (self.inbox.unchecked_transaction()?, self.context.dispatcher.opt_outs.region);
        rows.iter().map(|row| inbox::opt_outs::of_recipient(&snapshot, &row.message, region)).collect()
    }

    fn write<T: Send + 'static>(
        &self,
        work: impl FnMut(&Turn<'_>) -> rusqlite::Result<T> + Send + 'static,
    ) -> Result<T, String> {
        self.context.dispatcher.write(work).map_err(|error| match error {
            WriteError::NotNow(why) => {
                ReasonCode::InboxFailed.with(format_args!("inbox.db takes nothing now: {why}"))
            }
            WriteError::Refused(error) => {
                ReasonCode::InboxFailed.with(format_args!("inbox.db refuses a row: {error}"))
            }
        })
    }

    fn succeeded(&mut self) {
        self.failing_since = None;
        let notice = self.sharing.as_ref().and_then(|state| state.notice.clone());
        self.show("OK", notice.or_else(|| self.drift.notice.clone()));
    }

    fn failed(&mut self, trouble: &str, began: Instant) {
        // A file that somebody is just replacing looks damaged for a moment: no reason to worry people.
        let since = *self.failing_since.get_or_insert(began);
        if clock::mono().saturating_duration_since(since) < RETRY {
            return;
        }
        self.show_trouble(trouble);
    }

    fn show_trouble(&mut self, trouble: &str) {
        self.show("TROUBLE", Some(trouble.to_owned()));
    }

    /// Writes down how the source is, for `onceward status`, if that has changed.
    fn show(&mut self, state: &'static str, reason: Option<String>) {
        let new = Some((state, reason.clone()));
        let before = std::mem::replace(&mut self.shown, new.clone());
        if before == new && self.is_shown_stored {
            return;
        }
        let name = self.source.name.clone();
        match (state, &reason) {
            _ if before == new => {}
            ("OK", None) if before.is_some() => log::info!("source {name}: works again"),
            ("OK", None) => {}
            (_, reason) => log::warn!("source {name}: {}", reason.as_deref().map_or(state, reason::detail)),
        }
        self.is_shown_stored =
            self.write(move |turn| turn.show_source(&name, state, reason.as_deref())).is_ok();
    }
}
