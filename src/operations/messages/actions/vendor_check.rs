//! Before an operator sends a message that may have been sent already, asks the vendor for a report
//! or a record of it.
//!
//! The check fetches the waiting reports and runs a lookup at every destination that may have the
//! message, and stores what it learns in the inbox. It decides nothing from the answers itself:
//! after each step, it asks `src/store/inbox/rules/objection.rs` again.
//!
//! A failed lookup at the message's destination or its fallback refuses the message. If its history
//! is incomplete, other destinations that could have sent it are asked too, but their failures are
//! ignored.
//!
//! # Invariants
//!
//! - **No answer is not a "no".** If a vendor that may have the message cannot be asked, the
//!   message is refused. After a "not found" that may be a proxy's, a person is warned instead
//!   (`vendor_check/inconclusive.rs`).
//! - **A person sees each resemblance first.** If a lookup finds a new similar message, the command
//!   fails, and only its repetition can send the message.

mod inconclusive;

use std::cell::{OnceCell, RefCell};
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;

use rusqlite::Connection;

use self::inconclusive::Inconclusive;
pub(super) use self::inconclusive::note_unwarned;
use super::denial::{objected, unreadable, unverified};
use crate::adapters::contract::Queries;
use crate::base::text::remark::{Remark, remark};
use crate::config::{DestinationSettings, Settings};
use crate::engine::worker::Fetcher;
use crate::model::reason;
use crate::operations::vendors::Logins;
use crate::operations::{Operator, Refusal};
use crate::policy::route;
use crate::store::inbox::doubt::trace;
use crate::store::inbox::record::event_group::{Lineage, later_versions};
use crate::store::inbox::rules::objection::{Grounds, may_have_moved_unrecorded, objection};
use crate::store::inbox::{By, LookupFindings, Record};
use crate::store::outbox::shared::ReportExchange;

/// The maximum number of pages of reports per account. A vendor that never stops offering more must
/// not keep the command running forever.
const PAGES_MAX: u32 = 200;

/// Fetches the reports of each account at most once per command.
pub(super) struct VendorCheck<'a> {
    pub(super) operator: &'a Operator,
    logins: Logins,
    /// By destination: the result of fetching its reports.
    fetched: RefCell<HashMap<String, Result<(), String>>>,
    /// By destination. After a lookup has failed, the command tries no further ones.
    lookups: RefCell<HashMap<String, Result<Client, String>>>,
    inconclusive: RefCell<Inconclusive>,
    exchange: OnceCell<Arc<ReportExchange>>,
    /// After a shared outbox has failed, the command does not wait for it again.
    exchange_failure: OnceCell<String>,
}

struct Client {
    queries: Arc<dyn Queries>,
    fetcher: Fetcher,
}

/// Whether every vendor that may have a message in doubt can be asked for it, and would find it.
/// Reports alone do not suffice: the lost history may have consumed them.
pub(crate) fn can_be_verified(settings: &Settings, inbox: &Connection, record: &Record) -> bool {
    let would_find_it = |name| {
        let capabilities = settings.destination(name).map(|one| one.capabilities());
        capabilities.is_some_and(|can| can.lookup && !can.lookup_may_miss)
    };
    route::possible_destinations(settings, &record.message)
        .into_iter()
        .all(would_find_it)
        && matches!(trace::is_traceable(inbox, record.id), Ok(true))
}

impl<'a> VendorCheck<'a> {
    pub(super) fn new(operator: &'a Operator) -> Self {
        Self {
            operator,
            logins: Logins::default(),
            fetched: RefCell::default(),
            lookups: RefCell::default(),
            inconclusive: RefCell::default(),
            exchange: OnceCell::new(),
            exchange_failure: OnceCell::new(),
        }
    }

    /// For an action that a dry run may have planned.
    pub(super) fn of_action(operator: &'a Operator, by: &By, dry_run: bool) -> Self {
        Self {
            logins: Logins::of_action(by, dry_run),
            ..Self::new(operator)
        }
    }

    /// Asks every vendor that may have the message, and fails if it must not go. A vendor that
    /// fails to answer has not said "no".
    pub(super) fn allows_sending(&self, record: &Record) -> Result<(), Remark> {
        self.has_no_objection(record)?;
        self.ask_for_corrections(record).map_err(unverified)?;

        let known = self.resemblances(record).map_err(unreadable)?;
        let destinations = self.possible_destinations(record).map_err(unreadable)?;
        for name in &destinations {
            self.check_at(name, record, known)?;
        }

        // The routes may have been different in the history that is lost. These vendors are not
        // known to have been involved, so their outages do not block the release.
        for other in self.alternatives(record) {
            if !destinations.contains(other.name.as_str()) {
                let _ = self.look_up_at(&other.name, record);
            }
        }

        self.has_no_objection(record)
    }

    /// The destinations that could have sent a message whose history is incomplete.
    fn alternatives(&self, record: &Record) -> impl Iterator<Item = &DestinationSettings> {
        let settings = &self.operator.settings;
        let own = if record.has_incomplete_history() {
            settings.destination(record.message.destination.as_str())
        } else {
            None
        };

        let is_neutral = |one: &DestinationSettings| one.capabilities().neutral.is_some();
        settings.destinations.iter().filter(move |other| {
            own.is_some_and(|own| {
                own.type_name == other.type_name || is_neutral(own) && is_neutral(other)
            })
        })
    }

    /// Asks the vendors for the later versions of a message, because a held key conflict may have
    /// been released in the history that is lost.
    fn ask_for_corrections(&self, record: &Record) -> Result<(), String> {
        let read = || Ok(later_versions(&*self.operator.read()?, record)?);
        let versions = read().map_err(|refusal: Refusal| refusal.text)?;

        let is_uncertain = |version: &&Record| {
            record.has_incomplete_history() && version.has_incomplete_history() && !version.wiped
        };
        for version in versions.iter().filter(is_uncertain) {
            for name in route::possible_destinations(&self.operator.settings, &version.message) {
                self.fetch_reports(name, version)?;
                self.look_up_at(name, version)?;
            }
        }
        Ok(())
    }

    /// The destinations that may have the message.
    fn possible_destinations<'r>(
        &'r self,
        record: &'r Record,
    ) -> Result<BTreeSet<&'r str>, Refusal> {
        let settings = &self.operator.settings;
        let own = record.message.destination.as_str();
        let is_certain = record.doubt.is_none()
            && settings.destination(own).is_some()
            && !may_have_moved_unrecorded(&*self.operator.read()?, record.id)?;
        Ok(if is_certain {
            BTreeSet::from([own])
        } else {
            route::possible_destinations(settings, &record.message)
        })
    }

    /// Stores the reports that are waiting at a destination's vendor, and those that other agents
    /// have received for this message.
    pub(super) fn fetch_reports(&self, name: &str, record: &Record) -> Result<(), String> {
        let settings = &self.operator.settings;
        let destination = settings.destination(name);
        // A destination that is no longer in the settings may have been renamed to any of the
        // others.
        let pollers = settings
            .destinations
            .iter()
            .filter(|one| one.polls_for(destination.unwrap_or(one)));

        for name in pollers.map(|poller| &poller.name) {
            let fetch = || {
                self.fetch_all(name).map_err(|why| format!(
                "a delivery report for it may be waiting at {name}, and reports cannot be fetched: {why}. Try again later, or set \
                 reports = \"off\" if this account has none"
            ))
            };
            self.fetched
                .borrow_mut()
                .entry(name.clone())
                .or_insert_with(fetch)
                .clone()?;
        }

        if settings.sources.is_empty()
            || destination.is_some_and(|one| !one.capabilities().has_reports())
        {
            return Ok(());
        }

        // After the poll: a report that the vendor no longer offers is in the shared outbox by now.
        if self.exchange_failure.get().is_none()
            && let Err(refusal) = self.fetch_shared(record)
        {
            let _ = self.exchange_failure.set(refusal.text);
        }

        match self.exchange_failure.get() {
            Some(why) => Err(format!(
                "another agent may have a delivery report for it: {why}. Try again later"
            )),
            None => Ok(()),
        }
    }

    /// Stores the reports about this message that other agents have put into the shared outboxes.
    fn fetch_shared(&self, record: &Record) -> Result<(), Refusal> {
        let reader = self.operator.read()?;
        let related = Lineage::of(&reader, record)?.related_ids(&reader)?;
        let mut ids: Vec<&str> = related
            .iter()
            .chain([&record.message.message_id])
            .map(|id| id.as_str())
            .collect();
        ids.extend(record.vendor_ref.as_deref());

        let reports = self.exchange()?.about(&ids).map_err(Refusal::unavailable)?;
        if reports.is_empty() {
            return Ok(());
        }
        self.operator
            .write(move |turn| turn.take_shared_reports(&reports))
    }

    fn exchange(&self) -> Result<Arc<ReportExchange>, Refusal> {
        if let Some(exchange) = self.exchange.get() {
            return Ok(exchange.clone());
        }
        let exchange = ReportExchange::new(&*self.operator.settings_with_secrets()?)?;
        Ok(self.exchange.get_or_init(|| Arc::new(exchange)).clone())
    }

    /// Asks one destination's vendor. `known` is the number of similar messages that the person has
    /// seen already.
    fn check_at(&self, name: &str, record: &Record, known: usize) -> Result<(), Remark> {
        self.fetch_reports(name, record).map_err(unverified)?;
        self.has_no_objection(record)?;

        self.look_up_at(name, record).map_err(unverified)?;
        self.has_no_objection(record)?;

        let similar = self.resemblances(record).map_err(unreadable)?;
        if similar > known {
            return Err(remark!(
                "RESEMBLANCE",
                "the vendor has a similar message. Check it with `onceward show`, and repeat this command if it is a different one",
                "업체에 비슷한 메시지가 있습니다. 메시지를 다시 열어 확인하고, 다른 메시지라면 다시 시도해 주세요"
            ));
        }
        Ok(())
    }

    /// Looks the message up at a destination, if that has lookups.
    fn look_up_at(&self, name: &str, record: &Record) -> Result<(), String> {
        let Some(destination) = self.operator.settings.destination(name) else {
            return Ok(());
        };
        if !destination.capabilities().lookup {
            return Ok(());
        }

        self.look_up(destination, record).map_err(|why| {
            format!("{name} may have it, and the lookup failed: {why}. Try again later")
        })
    }

    fn has_no_objection(&self, record: &Record) -> Result<(), Remark> {
        let reader = self.operator.read().map_err(unreadable)?;
        let found = objection(&reader, record.id, Grounds::Person)
            .map_err(|error| unverified(error.to_string()))?;
        match found {
            Some(objection) => Err(objected(objection)),
            None => Ok(()),
        }
    }

    fn resemblances(&self, record: &Record) -> Result<usize, Refusal> {
        let findings = LookupFindings::read(&*self.operator.read()?, record.id)?;
        Ok(findings.resemblances.len())
    }

    fn look_up(&self, destination: &DestinationSettings, record: &Record) -> Result<(), String> {
        let id = record.id;
        let message_id = record.message.message_id.clone();

        let name = &destination.name;
        let mut lookups = self.lookups.borrow_mut();
        let client = lookups
            .entry(name.clone())
            .or_insert_with(|| self.connect(name).map_err(|refusal| refusal.text));
        let Client { queries, fetcher } = client.as_ref()?;
        let dispatcher = self.operator.running().map_err(|refusal| refusal.text)?;

        let inquiry = fetcher.inquire(queries.as_ref(), id, dispatcher);
        if inquiry.is_err() && self.logins.forget_plans_token(queries.as_ref()) {
            lookups.remove(name);
            drop(lookups);
            return self.look_up(destination, record);
        }
        if inquiry.as_ref().is_ok_and(|one| one.is_inconclusive) {
            self.inconclusive.borrow_mut().add(name);
        }

        let result = match inquiry.map(|one| one.verdict) {
            Ok(Some(verdict)) => dispatcher
                .write(move |turn| turn.keep_lookup_verdict(id, &message_id, &verdict))
                .map_err(|error| error.to_string()),
            Ok(None) => Ok(()),
            Err(error) => Err(reason::detail(&error.reason).to_owned()),
        };

        if let Err(why) = &result {
            // The command tries no further lookups at this destination.
            *client = Err(why.clone());
        }
        result
    }

    fn connect(&self, name: &str) -> Result<Client, Refusal> {
        let settings = self.operator.settings_with_secrets()?;
        let destination = settings
            .destination(name)
            .ok_or_else(|| self.operator.no_destination(name))?;
        let queries = self
            .operator
            .vendor_with_new_token(destination, &self.logins)
            .map_err(Refusal::unavailable)?;
        Ok(Client {
            fetcher: Fetcher::with_queries(destination, queries.clone(), self.exchange()?),
            queries,
        })
    }

    /// Fetches and stores all reports that are waiting at a destination's vendor.
    fn fetch_all(&self, name: &str) -> Result<(), Refusal> {
        let Client { queries, fetcher } = self.connect(name)?;
        for _ in 0..PAGES_MAX {
            let page = fetcher.fetch_page(queries.as_ref(), self.operator.running()?);
            if page.is_err() && self.logins.forget_plans_token(queries.as_ref()) {
                return self.fetch_all(name);
            }

            let page = page.map_err(|refused| Refusal::unavailable(refused.reason))?;
            // A short page does not prove that it was the last one.
            if page.receipts.is_empty() && !page.more {
                return Ok(());
            }
        }
        Err(Refusal::try_again("too many reports are pending"))
    }
}

#[cfg(test)]
mod tests;
