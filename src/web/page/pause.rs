//! Stops and starts sending, with the question for each.

use minijinja::context;
use minijinja::value::Serde;
use onceward_wire::Answer;

use super::all_servers::Switch;
use super::words::full_stop;
use super::{Visit, redirect};
use crate::model::condition::Scope;
use crate::operations::{Pause, Refusal, Resume};
use crate::store::inbox::Load;
use crate::store::inbox::rules::seen::Seen;

impl Visit<'_> {
    pub(super) fn ask_to_stop(&self) -> Result<Answer, Refusal> {
        let one = self.field("to");
        // The question also offers to stop the other servers.
        let scope = one.map_or(Scope::All, Scope::parse);
        let is_alone = self.operator.shared().is_empty();
        if self.is_stopped(one) && (is_alone || self.operator.is_paused_everywhere(scope)) {
            return Ok(redirect("/"));
        }

        let known = self.operator.settings.destinations.iter();
        let known = known.filter(|known| one.is_none_or(|one| one == known.name));
        let longest = known
            .map(|known| known.timeout.as_secs())
            .max()
            .unwrap_or(0);
        let load = self.load(one);

        let values = context! { one, longest, sending => load.sending, waits => count(load) };
        Ok(self.render("stop.html", values))
    }

    pub(super) fn ask_to_start(&self) -> Result<Answer, Refusal> {
        let one = self.field("to");
        let all = &self.overview;
        let everywhere = self
            .operator
            .is_paused_everywhere(one.map_or(Scope::All, Scope::parse));
        if !self.is_stopped(one) && !everywhere {
            return Ok(redirect("/"));
        }

        // Resuming everything does not resume a destination that has its own pause.
        let stopped = all
            .destinations
            .iter()
            .filter(|known| one.is_none() && known.is_stopped_alone());
        let Load {
            mut waiting,
            mut later,
            ..
        } = *self.load(one);
        let mut stay = Vec::new();
        for known in stopped {
            waiting = waiting.saturating_sub(known.load.waiting);
            later = later.saturating_sub(known.load.later);
            stay.push((&known.name, count(&known.load)));
        }

        let then = one.and_then(|_| self.words.all_stopped(all)).map(full_stop);

        let values = context! { one, everywhere, waiting, later, then, stay => Serde(stay) };
        Ok(self.render("start.html", values))
    }

    /// Whether this destination has its own pause, or else whether all sending is paused.
    fn is_stopped(&self, name: Option<&str>) -> bool {
        match name {
            Some(name) => self
                .destination(name)
                .is_some_and(|one| one.is_stopped_alone()),
            None => self.overview.paused_at_ms.is_some(),
        }
    }

    /// The load of one destination, or else the total.
    fn load(&self, name: Option<&str>) -> &Load {
        let destination = name.and_then(|name| self.destination(name));
        destination.map_or(&self.overview.total, |one| &one.load)
    }

    pub(super) fn stop(&self) -> Result<Answer, Refusal> {
        if self.means_all_servers() {
            return self.switch_all_servers(Switch::Stop);
        }

        let destination = self.field("to").map(Into::into);
        let note = self.field("note").map(Into::into);
        self.run(&Pause { destination, note })?;
        Ok(redirect("/"))
    }

    pub(super) fn start(&self) -> Result<Answer, Refusal> {
        // An old form must not undo a newer stop, whose reason the home page shows.
        if let Some(seen) = self.field("seen").and_then(Seen::decode)
            && seen.has_missed_pause(&*self.operator.read()?)?
        {
            return Ok(redirect("/"));
        }

        if self.means_all_servers() {
            return self.switch_all_servers(Switch::Start);
        }

        let destination = self.field("to").map(Into::into);
        self.run(&Resume { destination })?;
        Ok(redirect("/"))
    }
}

fn count(load: &Load) -> u32 {
    load.waiting + load.later
}
