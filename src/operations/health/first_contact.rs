//! `check DESTINATION --send-to NUMBER`: proves an account with one ordinary, recorded message. No
//! verdict has a secret, the number or the text, so that the output can go into a bug report.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use super::check::Check;
use super::check_account;
use crate::adapters::contract::{Found, Queries};
use crate::adapters::{self, TEST_CREDENTIALS};
use crate::base::clock;
use crate::config::DestinationSettings;
use crate::engine::dispatcher::Event;
use crate::model::content::{self, MessageType, Template};
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::Class;
use crate::model::reason::{self, ReasonCode};
use crate::model::reports::{LookedUp, LookupQuery};
use crate::operations::messages::enqueue::{NewMessage, Put};
use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Action, Change, Enqueue, Kind, Operator, Refusal, Request};
use crate::policy::route::CHECK_KIND;
use crate::store::inbox::{self, Attempt, By, Did, KeptReport, Record};

const DEADLINE_MS: i64 = 120_000;
/// How long a report may take, on top of the interval at which it is polled.
const REPORT_WAIT: Duration = Duration::from_secs(90);

const LOGIN: &str = "login";
const SENDER: &str = "sender number";
const ALIMTALK: &str = "alimtalk";
const ACCEPTANCE: &str = "acceptance";
const REPORT: &str = "delivery report";
const LOOKUP: &str = "lookup";
const BALANCE: &str = "balance";

/// Logs in, and queues the message if that works.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BeginContact {
    pub(crate) destination: String,
    pub(crate) recipient: String,
    /// Left out for a text, because a running agent of an earlier release refuses unknown fields.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) alimtalk: Option<AlimtalkTrial>,
}

/// A template of the settings, whose Alimtalk is sent instead of a text.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AlimtalkTrial {
    pub(crate) template: String,
    pub(crate) variables: BTreeMap<String, String>,
}

impl AlimtalkTrial {
    /// The payload has no fallback, because a delivered text would hide the Alimtalk's failure.
    fn content(
        &self,
        destination: &DestinationSettings,
        templates: &[Template],
    ) -> Result<(Value, Class), Refusal> {
        let invalid = |why: &str| {
            Refusal::new(
                Kind::BadData,
                format!("the Alimtalk cannot be tried: {why}"),
            )
        };
        if !destination.capabilities().kakao_channel {
            return Err(invalid(&format!(
                "{} has no `kakao_channel`",
                destination.name
            )));
        }
        let reference = json!({"template": self.template, "variables": self.variables}).to_string();
        let expanded = content::expand(&reference, templates)
            .map_err(|error| invalid(reason::detail(&error.reason)))?
            .filter(|expanded| expanded.content.alimtalk.is_some())
            .ok_or_else(|| invalid("the template has no `alimtalk`"))?;
        let class = if expanded.is_advertising {
            Class::Advertising
        } else {
            Class::Transactional
        };
        Ok((json!({"alimtalk": expanded.content.alimtalk}), class))
    }
}

#[derive(Serialize, Deserialize)]
pub(crate) struct Begun {
    pub(crate) verdicts: Verdicts,
    /// `None` if no message was queued.
    pub(crate) follow: Option<FollowContact>,
}

/// The remaining verdicts, or `None` while the message or its report is awaited.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FollowContact {
    message_id: String,
    deadline_ms: i64,
    has_test_credentials: bool,
}

impl Request for BeginContact {
    const NAME: &'static str = "begin_contact";
    const ACTS: bool = true;
    type Answer = Begun;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Begun, Refusal> {
        let destination = destination(operator, &self.destination)?;
        let code = fingerprint::random::<8>();
        let (payload, class) = match &self.alimtalk {
            Some(trial) => trial.content(destination, &operator.settings.templates)?,
            // The code makes the text new, so that neither `same_text` nor the vendor takes it for
            // a repeat.
            None => (
                json!({"text": format!("Onceward test {code:.8}")}),
                Class::Transactional,
            ),
        };
        let mut verdicts = Verdicts::default();
        // It says so if the agent does not use what the file has now.
        Check::default().read_again(operator, &mut verdicts);
        let login = adapters::build(destination).and_then(|vendor| vendor.probe());
        let has_test_credentials = login.as_deref() == Ok(TEST_CREDENTIALS);
        verdicts.tell(
            LOGIN,
            login
                .as_deref()
                .map(|text| without_promise(text).to_owned())
                .map_err(|why| reason::detail(why).to_owned()),
        );
        if login.is_err() {
            return Ok(Begun {
                verdicts,
                follow: None,
            });
        }
        let deadline_ms = clock::wall_ms() + DEADLINE_MS;
        let message = NewMessage {
            dedup_key: format!("{CHECK_KIND}:{code}"),
            kind: CHECK_KIND.to_owned(),
            recipient: self.recipient.clone(),
            payload: serde_json::value::to_raw_value(&payload).expect("it is JSON"),
            class: Some(class.as_str().to_owned()),
            destination: Some(destination.name.clone()),
            ordering_key: None,
            priority: Some(0),
            not_before_ms: None,
            expires_at_ms: Some(deadline_ms),
            traceparent: None,
        };
        let message_id = match (Enqueue {
            messages: vec![message],
        })
        .answer(operator, who)?
        .messages
        .remove(0)
        {
            Put::New { message_id, .. }
            | Put::Same { message_id }
            | Put::OtherContent { message_id } => message_id,
            Put::Bad { field, why } => {
                return Err(Refusal::new(
                    Kind::BadData,
                    format!("the test message is invalid: {field} {why}"),
                ));
            }
        };
        let by = By::new(who, Did::SendOne, None);
        let target = message_id.clone();
        operator.write(move |turn| turn.audit(&by, &target, None, None))?;
        if let Some(dispatcher) = &operator.dispatcher {
            dispatcher.send(Event::TryNow(Some(destination.name.clone())));
        }
        verdicts.add(Grade::Ok, "message", format!("{message_id} is queued"));
        Ok(Begun {
            verdicts,
            follow: Some(FollowContact {
                message_id,
                deadline_ms,
                has_test_credentials,
            }),
        })
    }
}

/// A probe ends by saying that it has sent nothing, which this check is about to do.
fn without_promise(text: &str) -> &str {
    text.split("; no ").next().unwrap_or(text)
}

fn destination<'a>(operator: &'a Operator, name: &str) -> Result<&'a DestinationSettings, Refusal> {
    if !operator.settings.with_secrets {
        return Err(Refusal::try_again(
            "the agent is not running, and only the agent sends messages. Start it first",
        ));
    }
    operator
        .settings
        .destination(name)
        .ok_or_else(|| operator.no_destination(name))
}

/// What is stored about the message.
struct Progress<'a> {
    destination: &'a DestinationSettings,
    record: Record,
    attempts: Vec<Attempt>,
    reports: Vec<KeptReport>,
    is_paused: bool,
    /// Why the destination's reports cannot be fetched.
    report_error: Option<String>,
}

impl Request for FollowContact {
    const NAME: &'static str = "follow_contact";
    const ACTS: bool = true;
    type Answer = Option<Verdicts>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Option<Verdicts>, Refusal> {
        let Some(progress) = self.progress(operator)? else {
            return Ok(None);
        };
        if progress.record.status.is_waiting() && progress.record.doubt.is_none() {
            // It must not arrive some time after the check has failed. If it was claimed meanwhile,
            // it is followed further.
            let cancel = Change {
                action: Action::Cancel,
                messages: vec![self.message_id.clone()],
                ..Change::default()
            };
            if cancel.answer(operator, who)?.changed == 0 {
                return Ok(None);
            }
        }
        let mut verdicts = Verdicts::default();
        let vendor = adapters::build(progress.destination).map_err(Refusal::try_again)?;
        progress.judge_senders(&mut verdicts);
        if progress.judge_acceptance(&mut verdicts) {
            if self.has_test_credentials {
                verdicts.add(
                    Grade::Warning,
                    REPORT,
                    "test credentials have no reports, lookup or balance",
                );
                return Ok(Some(verdicts));
            }
            progress.judge_report(&mut verdicts);
            progress.judge_lookup(vendor.as_ref(), &mut verdicts);
        }
        let balance = check_account::balance(progress.destination, vendor.as_ref());
        let (grade, text) =
            balance.unwrap_or((Grade::Ok, "the vendor offers none to read".to_owned()));
        verdicts.add(grade, BALANCE, text);
        Ok(Some(verdicts))
    }
}

impl FollowContact {
    /// `None` while waiting could still change a verdict.
    fn progress<'a>(&self, operator: &'a Operator) -> Result<Option<Progress<'a>>, Refusal> {
        let reader = operator.read()?;
        let now_ms = clock::wall_ms();
        let Some(record) =
            inbox::records(&reader, &inbox::named(&reader, &self.message_id, None)?)?.pop()
        else {
            let is_overdue = now_ms > self.deadline_ms;
            return if is_overdue {
                Err(Refusal::try_again(
                    "the agent has not taken the message. See `onceward status`",
                ))
            } else {
                Ok(None)
            };
        };
        let name = record.message.destination.as_str();
        let rows = inbox::destinations(&reader)?;
        let progress = Progress {
            destination: destination(operator, name)?,
            attempts: inbox::attempts(&reader, record.id)?,
            reports: inbox::reports(&reader, &record.message.message_id)?,
            is_paused: rows.iter().any(|row| {
                row.paused_at_ms.is_some() && [name, "ALL"].contains(&row.name.as_str())
            }),
            report_error: rows
                .iter()
                .find(|row| row.name == name)
                .and_then(|row| row.reports.clone()),
            record,
        };
        let is_refused = progress
            .attempts
            .iter()
            .any(|attempt| !matches!(attempt.reason_code, None | Some(ReasonCode::VendorBusy)));
        let waits = match progress.record.status {
            Status::Sending => true,
            Status::Pending => !is_refused && !progress.is_paused && now_ms <= self.deadline_ms,
            Status::Sent => {
                !self.has_test_credentials
                    && progress.record.delivery.is_none()
                    && progress.destination.capabilities().has_reports()
                    && now_ms <= progress.record.updated_at_ms + clock::ms(progress.report_wait())
            }
            _ => false,
        };
        Ok((!waits).then_some(progress))
    }
}

impl Progress<'_> {
    fn report_wait(&self) -> Duration {
        let can = self.destination.capabilities();
        let poll = can
            .poll_reports
            .or(can.follow_up.map(|rule| rule.after))
            .filter(|_| !can.webhook);
        REPORT_WAIT + poll.unwrap_or_default()
    }

    /// Why the vendor or a network has refused the sender.
    fn sender_refusal(&self) -> Option<&str> {
        let of_attempts = self
            .attempts
            .iter()
            .map(|one| (one.reason_code, one.reason.as_deref().map(reason::detail)));
        let mut all = of_attempts.chain(
            self.reports
                .iter()
                .map(|one| (one.reason_code, one.text.as_deref())),
        );
        all.find(|(code, _)| *code == Some(ReasonCode::InvalidSender))?
            .1
    }

    /// One message proves either the sender number or the Kakao channel.
    fn judge_senders(&self, verdicts: &mut Verdicts) {
        if self.record.message_type() == Some(MessageType::Alimtalk) {
            verdicts.add(
                Grade::Warning,
                SENDER,
                "not tried. To prove it with a text, run this without --template",
            );
            return self.judge_alimtalk(verdicts);
        }
        self.judge_sender_number(verdicts);
        if self.destination.capabilities().kakao_channel {
            let text = "not tried. To prove the Kakao channel and a template, add --template NAME";
            verdicts.add(Grade::Warning, ALIMTALK, text);
        }
    }

    fn judge_alimtalk(&self, verdicts: &mut Verdicts) {
        let (grade, text) = match self.sender_refusal() {
            Some(why) => (Grade::Bad, why),
            None if self.record.delivery.as_deref() == Some("DELIVERED") => (
                Grade::Ok,
                "Kakao accepted the channel and the template. The fallback was not tried",
            ),
            None => (
                Grade::Warning,
                "not proven, because only a delivered message shows that Kakao accepts it",
            ),
        };
        verdicts.add(grade, ALIMTALK, text);
    }

    fn judge_sender_number(&self, verdicts: &mut Verdicts) {
        let (grade, text) = match self.sender_refusal() {
            Some(why) => (
                Grade::Bad,
                format!("{why}. Register the number with the vendor, or correct `from`"),
            ),
            None if self.record.delivery.as_deref() == Some("DELIVERED") => (
                Grade::Ok,
                "the vendor and the network accepted it".to_owned(),
            ),
            None => (
                Grade::Warning,
                "not proven, because only a delivered message shows that it is registered"
                    .to_owned(),
            ),
        };
        verdicts.add(grade, SENDER, text);
    }

    fn judge_acceptance(&self, verdicts: &mut Verdicts) -> bool {
        let why = self.record.reason.as_deref().or(self
            .attempts
            .last()
            .and_then(|attempt| attempt.reason.as_deref()));
        let why = why.map_or("its deadline has passed", reason::detail);
        let (grade, text) = match self.record.status {
            Status::Sent => (Grade::Ok, "the vendor accepted the message".to_owned()),
            _ if self.sender_refusal().is_some() => (
                Grade::Warning,
                "not tested, because the sender was refused".to_owned(),
            ),
            Status::Error => (
                Grade::Bad,
                format!(
                    "the outcome is unknown: {why}. Check `url` and `timeout`, and see `onceward show`"
                ),
            ),
            _ if self.record.doubt.is_some() => (
                Grade::Bad,
                format!(
                    "the outcome is unknown: {why}. It may be retried until its deadline; see `onceward show`"
                ),
            ),
            Status::Failed => (
                Grade::Bad,
                format!("the vendor rejected the message: {why}"),
            ),
            Status::Skipped => (
                Grade::Bad,
                format!("not sent: {why}. See `onceward suppress list` and `allowed_recipients`"),
            ),
            Status::Pending if self.is_paused => (
                Grade::Bad,
                "not sent, because sending is paused. Run `onceward resume`".to_owned(),
            ),
            _ => (Grade::Bad, format!("not sent: {why}")),
        };
        verdicts.add(grade, ACCEPTANCE, text);
        self.record.status == Status::Sent
    }

    fn judge_report(&self, verdicts: &mut Verdicts) {
        let can = self.destination.capabilities();
        let said = self
            .reports
            .last()
            .and_then(|report| report.text.as_deref())
            .unwrap_or_default();
        let seconds = self.report_wait().as_secs();
        let (grade, text) = match (self.record.delivery.as_deref(), &self.report_error) {
            (Some("DELIVERED"), _) => (Grade::Ok, "the vendor reported the message as delivered".to_owned()),
            (Some(_), _) if self.sender_refusal().is_some() => (Grade::Ok, "reports arrive".to_owned()),
            (Some(_), _) => {
                (Grade::Bad, format!("reports arrive, but the message was not delivered: {said}"))
            }
            (None, _) if !can.has_reports() => (
                if can.any_recipient { Grade::Warning } else { Grade::Bad },
                "reports are turned off, so nobody learns whether a message arrived. Remove `reports = \"off\"`, or see `reports` in the manual"
                    .to_owned(),
            ),
            (None, Some(why)) => (
                Grade::Bad,
                format!(
                    "reports cannot be fetched: {}. Ask the vendor to enable them for the account, or change `reports`",
                    reason::detail(why)
                ),
            ),
            (None, None) if !said.is_empty() => (
                Grade::Warning,
                format!("reports arrive, but there was no result within {seconds} s: {said}"),
            ),
            (None, None) if can.webhook => (
                Grade::Bad,
                format!(
                    "no report came within {seconds} s. Check the webhook's URL at the vendor, `reports` and `[listen] http`"
                ),
            ),
            (None, None) => (
                Grade::Bad,
                format!(
                    "no report came within {seconds} s. Ask the vendor to enable polling for the account, or change `reports`"
                ),
            ),
        };
        verdicts.add(grade, REPORT, text);
    }

    fn judge_lookup(&self, vendor: &dyn Queries, verdicts: &mut Verdicts) {
        if !self.destination.capabilities().lookup {
            return verdicts.add(
                Grade::Ok,
                LOOKUP,
                "the destination has none, so only reports settle a lost response",
            );
        }
        let sent_ms = self.record.asked_at_ms.unwrap_or(self.record.updated_at_ms);
        let query = LookupQuery {
            message: self.record.outgoing(),
            related_ids: Vec::new(),
            earliest_ms: sent_ms,
            latest_ms: sent_ms,
        };
        let (grade, text) = match vendor.find(&query) {
            Ok(Found::Ours(_)) => (Grade::Ok, "the vendor's history has the message under its ID".to_owned()),
            Ok(Found::Similar(_)) => (Grade::Ok, "the vendor's history has a message to that number at that time".to_owned()),
            Ok(Found::ByRule(LookedUp { status: Status::Pending, .. })) => {
                (Grade::Bad, "the rules say that the vendor never received it, which could cause duplicates. Correct `lookup`".to_owned())
            }
            Ok(Found::ByRule(_)) => (Grade::Ok, "the rules found the message".to_owned()),
            Ok(Found::Nothing) => (Grade::Bad, "the vendor's history lacks the message. Check this server's clock, and any `lookup` rules".to_owned()),
            Err(error) => (Grade::Bad, format!("{}. Check that the credentials may read messages", reason::detail(&error.reason))),
        };
        verdicts.add(grade, LOOKUP, text);
    }
}
