//! What a relay also does if several agents share its outbox: it compares first, takes only what this agent can send soon,
//! and tells the dispatcher how long it may go on.

use std::time::{Duration, Instant};

use super::{BATCH, CHANGES_WAIT, Relay};
use crate::clock;
use crate::dispatcher::{Event, SourcePermission};
use crate::inbox;
use crate::message::MessageId;
use crate::outbox::{Compared, Look, Permission, Taken};
use crate::reason::ReasonCode;

/// The dispatcher hears this often that it may go on.
const TELL_EVERY: Duration = Duration::from_secs(5);
/// The other agents need a moment to notice that one more shares the vendors' rates.
const NOTICE: Duration = Duration::from_millis(600);
const ANOTHER: &str =
    "another agent with the same identity is using the shared outbox, so one of the two is a copy";
/// Pause while a request is under way that began before.
const SOON: Duration = Duration::from_millis(50);

/// What a relay remembers of a shared outbox.
#[derive(Default)]
pub(super) struct SharedState {
    /// The outbox has confirmed that these messages are ours, and the inbox has to hear of it.
    pub(super) confirmed: Vec<MessageId>,
    /// When the dispatcher heard last that it may send, and how many agents there were. None: our messages are to be compared first.
    joined: Option<(Instant, u32)>,
    /// When new rows were asked for last.
    asked_at: Option<Instant>,
    /// This agent's starts, the present one last. Empty before its messages were compared for the first time.
    runs: Vec<String>,
    /// What people should know of the outbox.
    pub(super) notice: Option<String>,
}

/// What a shared outbox allows now.
pub(super) enum Join {
    /// Take rows, and send them.
    Go,
    /// Compare our messages with it first.
    Compare,
    /// Other agents have to compare theirs.
    Wait,
}

fn wrong(error: rusqlite::Error) -> String {
    ReasonCode::InboxFailed.with(format_args!("inbox.db: {error}"))
}

impl SharedState {
    pub(super) fn exchanged(&mut self, taken: &[Taken], is_certain: bool) {
        self.asked_at = Some(clock::mono());
        match is_certain {
            true => self.confirmed.extend(taken.iter().map(|taken| taken.message_id.clone())),
            false => self.joined = None, // perhaps it was done all the same
        }
    }
}

impl Relay {
    /// Lets the dispatcher send messages from there for a while, if the outbox allows it. `told`: the last change that it has heard
    /// of.
    pub(super) fn join(&mut self, permission: &Permission, told: i64) -> Result<Join, String> {
        if told > inbox::last_change(&self.inbox).map_err(wrong)? {
            self.is_copy("inbox.db is an old copy: the shared outbox has newer records from this agent")?;
            return Ok(Join::Wait);
        }
        let Some(until) = permission.until else { return Ok(Join::Compare) };
        let joined = self.sharing.as_ref().and_then(|state| state.joined);
        if let Some(state) = &mut self.sharing {
            state.notice.clone_from(&permission.notice);
        }
        if permission.held.is_some() || permission.is_new {
            match &permission.held {
                Some(why) => self.show_trouble(why),
                None => self.succeeded(),
            }
            if joined.is_some() {
                self.leave(permission.agents)?;
            }
            return Ok(Join::Wait);
        }
        let Some((heard_at, agents)) = joined else { return Ok(Join::Compare) };
        let now = clock::mono();
        if agents != permission.agents || now.saturating_duration_since(heard_at) >= TELL_EVERY {
            self.tell_dispatcher(until, permission.agents);
            self.set_joined(Some((now, permission.agents)));
        }
        self.confirm()?; // if that has failed before
        Ok(Join::Go)
    }

    /// Whether this agent and the outbox agree on which messages it owns. Always true of a file.
    pub(super) fn has_joined(&self, look: &Look) -> bool {
        let is_permitted = |permission: &Permission| {
            permission.until.is_some() && permission.held.is_none() && !permission.is_new
        };
        look.permission.as_ref().is_none_or(is_permitted)
            && self.sharing.as_ref().is_none_or(|state| state.joined.is_some())
    }

    pub(super) fn set_joined(&mut self, joined: Option<(Instant, u32)>) {
        if let Some(state) = &mut self.sharing {
            state.joined = joined;
        }
    }

    /// From now on nothing more from there is begun.
    fn leave(&mut self, agents: u32) -> Result<(), String> {
        self.set_joined(None);
        self.tell_dispatcher(clock::mono(), agents);
        self.write(|_| Ok(())) // after that turn it is so
    }

    fn tell_dispatcher(&self, until: Instant, agents: u32) {
        let source = self.source.name.clone();
        self.context.dispatcher.send(Event::Permission(SourcePermission { source, until, agents }));
    }

    /// Puts back what the outbox has forgotten, and gives up what belongs to another agent now. Returns how long to wait then.
    pub(super) fn compare(&mut self, mut told: i64, agents: u32) -> Result<Duration, String> {
        let source = self.source.name.clone();
        self.leave(agents)?;
        // What is under way comes to its end first.
        if inbox::is_sending_from(&self.inbox, &source).map_err(wrong)? {
            return Ok(SOON);
        }
        let name = source.clone();
        self.write(move |turn| turn.stop_retries_from(&name))?;
        let mut runs = self.sharing.as_ref().map(|state| state.runs.clone()).unwrap_or_default();
        if runs.is_empty() {
            runs = self.write(|turn| turn.begin_run())?;
        }
        self.taken.clear();
        self.sharing = Some(SharedState { runs: runs.clone(), ..SharedState::default() });
        loop {
            let changed = inbox::changed_after(&self.inbox, &source, told, BATCH).map_err(wrong)?;
            let (ids, changes): (Vec<i64>, Vec<i64>) = changed.into_iter().unzip();
            let Some(last) = changes.last() else { break };
            told = *last;
            let records = inbox::records(&self.inbox, &ids).map_err(wrong)?;
            if self
                .outbox
                .compare(&runs, &records, told, false)
                .map_err(|error| error.source_reason())?
                .is_none()
            {
                return self.is_copy(ANOTHER);
            }
        }
        let ids = inbox::could_be_sent(&self.inbox, &source).map_err(wrong)?;
        let mine = inbox::records(&self.inbox, &ids).map_err(wrong)?;
        let compared =
            self.outbox.compare(&runs, &mine, told, true).map_err(|error| error.source_reason())?;
        let Some(Compared { lost, doubtful, may_send }) = compared else { return self.is_copy(ANOTHER) };
        if !lost.is_empty() {
            log::warn!("source {source}: {} messages belong to another agent now", lost.len());
        }
        let ours = mine.into_iter().filter(|one| !lost.contains(&one.id));
        let ours: Vec<_> = ours.map(|one| one.message.message_id).collect();
        self.write(move |turn| {
            turn.give_away(&lost)?;
            turn.hold(&doubtful, &ReasonCode::MayBeSent.with("it may have been sent by another agent"))?;
            if may_send {
                turn.confirm(&ours)?;
                turn.outbox_answers(&source)?;
            }
            Ok(())
        })?;
        // Not before: what belongs to another agent must not be sent here.
        self.set_joined(may_send.then(|| (clock::mono(), 0)));
        if may_send && agents > 1 {
            std::thread::sleep(NOTICE);
        }
        Ok(if may_send { Duration::ZERO } else { SOON })
    }

    /// Nothing goes out from here any more until `adopt`, whatever outbox it came from.
    fn is_copy(&self, why: &'static str) -> Result<Duration, String> {
        if self.write(move |turn| inbox::mark_as_copy(turn, why))? {
            log::error!("sending is suspended: {why}. See `onceward adopt`");
        }
        Ok(self.context.poll)
    }

    /// The outbox has confirmed messages: now they may be sent.
    pub(super) fn confirm(&mut self) -> Result<(), String> {
        let confirmed = self.sharing.as_ref().map(|state| state.confirmed.clone()).unwrap_or_default();
        if !confirmed.is_empty() {
            self.write(move |turn| turn.confirm(&confirmed))?;
        }
        if let Some(state) = &mut self.sharing {
            state.confirmed.clear();
        }
        Ok(())
    }

    /// Destinations for which this agent takes nothing now. What is in its own outbox it takes in any case.
    pub(super) fn busy(&self) -> Result<Vec<String>, String> {
        if self.sharing.is_none() {
            return Ok(Vec::new());
        }
        let mut busy = inbox::busy(&self.inbox, &self.context.enough, clock::wall_ms()).map_err(wrong)?;
        busy.retain(|name| !self.context.dispatcher.failover_demand.contains(name));
        Ok(busy)
    }

    /// Whether the workers have enough to do. The outbox hears of changes soon in any case, and gives what can only expire.
    pub(super) fn has_enough(&self) -> Result<bool, String> {
        let Some(SharedState { joined: Some(_), asked_at: Some(asked_at), .. }) = &self.sharing else {
            return Ok(false);
        };
        if !self.taken.is_empty() || clock::mono().saturating_duration_since(*asked_at) >= CHANGES_WAIT {
            return Ok(false);
        }
        Ok(self.busy()?.len() == self.context.enough.len())
    }

    /// So many rows this agent takes at once: of a shared outbox only what it can send soon.
    pub(super) fn most(&self, busy: &[String]) -> u32 {
        if self.sharing.is_none() {
            return BATCH;
        }
        let free = self.context.enough.iter().filter(|(name, _)| !busy.contains(name));
        free.map(|(_, enough)| *enough).max().unwrap_or(1)
    }
}
