//! `reschedule`: gives a waiting message a new send time, by the same rules as an application's
//! request.

use serde::{Deserialize, Serialize};

use super::outcome::Changed;
use crate::base::clock;
use crate::ingest::render;
use crate::model::reason;
use crate::operations::messages::queries::named::Found;
use crate::operations::sources::store::OwnOutbox;
use crate::operations::text::moment::send_time;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::store::inbox::actions::requests::{Decision, VALID_TIMES, past_deadline};
use crate::store::inbox::record::event_group;
use crate::store::inbox::{self, By, Did};
use crate::store::outbox::sqlite::put;

/// A time may be this far in the past, so that "now" is still valid when it arrives.
const PAST_TOLERANCE_MS: i64 = 60_000;

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct Reschedule {
    pub(crate) message: String,
    pub(crate) not_before_ms: i64,
    pub(crate) source: Option<String>,
    pub(crate) note: Option<String>,
    /// It comes through the API, and so has the effects of a request row. A person reads a refusal at once.
    #[serde(default)]
    pub(crate) is_from_application: bool,
}

impl Request for Reschedule {
    const NAME: &'static str = "reschedule";
    const ACTS: bool = true;
    type Answer = Changed;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Changed, Refusal> {
        if let Some(reason) = self.decide(operator, who)?.reason() {
            let text = format!(
                "{} cannot be rescheduled: {}",
                self.message,
                reason::detail(reason)
            );
            return Err(Refusal::new(Kind::Conflict, text));
        }

        let settings = &operator.settings;
        let reader = operator.read()?;
        let class = match operator.find(&reader, &self.message, self.source.as_deref())? {
            Found::Taken(record) => record.outgoing().class,
            other => render::predict(settings, &mut other.into_record().message).class,
        };

        let mut text = format!(
            "Rescheduled for {}.",
            send_time(settings, class, self.not_before_ms)
        );
        let ids = inbox::named(&reader, &self.message, self.source.as_deref())?;
        let records = inbox::records(&reader, &ids)?;
        if let Some(record) = records.iter().find(|record| !record.holds().is_empty()) {
            text += &format!(
                " It stays {} until you run `onceward release`.",
                record.status
            );
        }
        Ok(Changed {
            text,
            changed: 1,
            ..Changed::default()
        })
    }
}

impl Reschedule {
    /// Applies the request, unless the message's state forbids it.
    pub(crate) fn decide(&self, operator: &Operator, who: &str) -> Result<Decision, Refusal> {
        let not_before_ms = self.not_before_ms;
        let source = self.source.as_deref();
        if !VALID_TIMES.contains(&not_before_ms)
            || not_before_ms < clock::wall_ms() - PAST_TOLERANCE_MS
        {
            let text = "must be a future time before the year 2286, in milliseconds since 1970";
            return Err(Refusal::in_field(Kind::BadData, "not_before_ms", text));
        }

        operator.act_once_ingested(vec![self.message.clone()], source, |_| Ok(()))?;

        let by = By::new(who, Did::Reschedule, self.note.clone());
        let found = operator.find(&*operator.read()?, &self.message, source)?;
        if let Found::InOutbox(record, _) | Found::Elsewhere(record, _) = found
            && operator.is_shared(&record.source)
        {
            let (message, source) = (record.message, record.source);
            // The agent would take a person's request for the application's, and hold the message.
            if !self.is_from_application
                && let Some(refusal) = past_deadline(&message, not_before_ms)
            {
                return Ok(refusal);
            }
            let decision = self.ask_shared_outbox(operator, &source, &message.dedup_key)?;
            if decision == Decision::Applied {
                operator.audit(by, message.message_id.to_string())?;
            }
            return Ok(decision);
        }

        let named = operator.find_event(&*operator.read()?, &self.message, source)?;
        let is_by_key = named.is_named_by_key(&self.message);
        let is_from_application = self.is_from_application;
        if is_from_application && named.source == inbox::OWN {
            let key = &named.message.dedup_key;
            OwnOutbox::open(operator)?.run(|outbox| put::pass_repeats(outbox, key))?;
        }
        let decision = operator.write_as_confirmed(vec![named.id], move |turn| {
            let members = event_group::named_by(turn, &named, is_by_key)?;
            let decision = turn.reschedule(&members, not_before_ms, &by)?;
            if let Some(decision) = decision.as_ref().filter(|_| is_from_application) {
                turn.follow_up_reschedule(&members, not_before_ms, decision)?;
            }
            Ok(decision)
        })?;
        decision.ok_or_else(|| Refusal::not_found("the message has just been deleted by retention"))
    }

    /// Inserts a request for a message that this agent does not own, and waits up to five seconds
    /// for the answer.
    fn ask_shared_outbox(
        &self,
        operator: &Operator,
        source: &str,
        key: &str,
    ) -> Result<Decision, Refusal> {
        let (mut server, _) = operator.connect(source)?;
        let Some(request) = server.request_reschedule(key, self.not_before_ms)? else {
            let text = format!(
                "the outbox of {source} has no table for requests yet. Run `onceward migrate {source}`"
            );
            return Err(Refusal::new(Kind::Conflict, text));
        };

        for _ in 0..50 {
            std::thread::sleep(std::time::Duration::from_millis(100));
            if let Some(decision) = server.decision(request)? {
                return Ok(decision);
            }
        }
        Err(Refusal::try_again(format!(
            "the request is stored, but no agent has processed it yet. Its result will be in row {request} of onceward.outbox_request"
        )))
    }
}
