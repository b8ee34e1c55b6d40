//! `check DESTINATION --send-to NUMBER`: proves an account with one ordinary, recorded message. No
//! verdict has a secret, the number or the text, so that the output can go into a bug report.
//! `--reveal` adds a transcript, which has the text and the vendor's own words.
//!
//! [`BeginContact`] logs in and queues the message. The caller then repeats [`FollowContact`] until
//! waiting can no longer change a verdict. `contact_progress.rs` judges what was stored.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;
use serde_json::{Value, json};

use super::check::Check;
use super::contact_progress::{LOGIN, Progress, REPORT};
use super::{check_account, settings_warnings};
use crate::adapters::TEST_CREDENTIALS;
use crate::adapters::contract::Finding;
use crate::base::clock;
use crate::config::DestinationSettings;
use crate::model::content::{self, Template};
use crate::model::fingerprint;
use crate::model::lifecycle::Status;
use crate::model::message::Class;
use crate::model::reason::{self, ReasonCode};
use crate::model::transcript::Transcript;
use crate::operations::messages::intake::enqueue::{NewMessage, Put};
use crate::operations::vendors::Probed;
use crate::operations::verdicts::{Grade, Verdicts};
use crate::operations::{Action, Change, Enqueue, Kind, Operator, Refusal, Request};
use crate::policy::route::CHECK_KIND;
use crate::store::inbox::{self, By, Did};

/// How long after it is queued the message expires.
const DEADLINE_MS: i64 = 120_000;

const BALANCE: &str = "balance";

/// Logs in, and queues the message if that works.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct BeginContact {
    pub(crate) destination: String,
    pub(crate) recipient: String,
    pub(crate) alimtalk: Option<AlimtalkTrial>,
    /// The content, instead of a text.
    pub(crate) payload: Option<Box<RawValue>>,
    /// Whether to return the request and its response.
    pub(crate) reveal: bool,
}

/// A template of the settings, whose Alimtalk is sent instead of a text.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct AlimtalkTrial {
    pub(crate) template: String,
    pub(crate) variables: BTreeMap<String, String>,
}

impl AlimtalkTrial {
    /// The payload and the class of the message. The payload has no fallback, because a delivered
    /// text would hide the Alimtalk's failure.
    fn content(
        &self,
        destination: &DestinationSettings,
        templates: &[Template],
    ) -> Result<(Value, Class), Refusal> {
        let invalid = |why: &str| {
            Refusal::new(
                Kind::BadData,
                format!("the Alimtalk cannot be tested: {why}"),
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

/// Asks for the remaining verdicts. The answer is `None` while the message or its report is
/// awaited.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct FollowContact {
    pub(crate) message_id: String,
    deadline_ms: i64,
    has_test_credentials: bool,
}

/// The answer to [`FollowContact`]. Without a transcript, it has the form of [`Verdicts`].
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct Followed {
    #[serde(flatten)]
    pub(crate) verdicts: Verdicts,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) transcript: Option<Transcript>,
}

impl Followed {
    /// Puts the verdicts of [`Begun`] in front. A verdict on the login replaces the probe's.
    pub(crate) fn after(mut self, mut earlier: Verdicts) -> Self {
        for later in self.verdicts.verdicts {
            let mut all = earlier.verdicts.iter_mut();
            match all.find(|one| one.what == LOGIN && later.what == LOGIN) {
                Some(of_probe) => *of_probe = later,
                None => earlier.verdicts.push(later),
            }
        }

        self.verdicts = earlier;
        self
    }
}

impl BeginContact {
    /// The payload and the class of the message. `code` is different in each run.
    fn content(
        &self,
        operator: &Operator,
        destination: &DestinationSettings,
        code: &str,
    ) -> Result<(Box<RawValue>, Class), Refusal> {
        let raw = |payload: Value| serde_json::value::to_raw_value(&payload).expect("it is JSON");

        if let Some(trial) = &self.alimtalk {
            let (payload, class) = trial.content(destination, &operator.settings.templates)?;
            return Ok((raw(payload), class));
        }

        // The code makes the text new, so that the vendor does not take it for a repeat.
        let text = || raw(json!({"text": format!("Onceward test {code:.8}")}));
        Ok((
            self.payload.clone().unwrap_or_else(text),
            Class::Transactional,
        ))
    }

    fn invalid(&self, field: &str, why: &str) -> Refusal {
        let needs_content = field == "payload" && self.payload.is_none() && self.alimtalk.is_none();
        let advice = if needs_content {
            ". To give it other content than a text, add --payload JSON"
        } else {
            ""
        };
        // A template's error is a sentence of its own.
        let colon = if why.starts_with("the ") { ":" } else { "" };
        Refusal::new(
            Kind::BadData,
            format!("the test message is invalid: {field}{colon} {why}{advice}"),
        )
    }
}

/// Connects and logs in, and adds the verdicts on that. Returns what the probe has said.
fn log_in(
    operator: &Operator,
    destination: &DestinationSettings,
    verdicts: &mut Verdicts,
) -> Option<String> {
    let Probed { text, vendor } = match operator.probe_vendor(destination) {
        Ok(probed) => probed,
        Err(why) => {
            let why = reason::detail(&why);
            verdicts.add(
                Grade::Bad,
                LOGIN,
                why.strip_prefix("login: ").unwrap_or(why),
            );
            return None;
        }
    };

    verdicts.add(Grade::Ok, LOGIN, without_promise(&text));
    // The message is about to show whether they matter.
    for Finding::Warning(finding) | Finding::Fault(finding) in vendor.findings() {
        verdicts.add(Grade::Warning, LOGIN, finding);
    }
    Some(text)
}

impl Request for BeginContact {
    const NAME: &'static str = "begin_contact";
    const ACTS: bool = true;
    type Answer = Begun;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Begun, Refusal> {
        let destination = destination(operator, &self.destination)?;
        if self.reveal && !destination.capabilities().reveals_exchange {
            return Err(Refusal::new(
                Kind::Usage,
                "--reveal is only for a destination with type = \"http\". Nothing was sent",
            ));
        }
        let code = fingerprint::random::<8>();
        let (payload, class) = self.content(operator, destination, &code)?;

        let mut verdicts = Verdicts::default();
        // Warns if the agent does not use what the settings file has now.
        Check::default().read_again(operator, &mut verdicts);
        settings_warnings::check_destination(&mut verdicts, destination);
        settings_warnings::check_secrets_of(&mut verdicts, &operator.settings, &destination.name);
        let Some(login) = log_in(operator, destination, &mut verdicts) else {
            return Ok(Begun {
                verdicts,
                follow: None,
            });
        };
        let has_test_credentials = login == TEST_CREDENTIALS;

        let dedup_key = format!("{CHECK_KIND}:{code}");
        if self.reveal {
            operator.running()?.transcripts.expect(&dedup_key);
        }

        let deadline_ms = clock::wall_ms() + DEADLINE_MS;
        let message = NewMessage {
            dedup_key,
            kind: CHECK_KIND.to_owned(),
            recipient: self.recipient.clone(),
            payload,
            class: Some(class.as_str().to_owned()),
            destination: Some(destination.name.clone()),
            ordering_key: None,
            priority: Some(0),
            not_before_ms: None,
            expires_at_ms: Some(deadline_ms),
            traceparent: None,
        };
        let enqueue = Enqueue {
            messages: vec![message],
        };
        let message_id = match enqueue.answer(operator, who)?.messages.remove(0) {
            Put::New { message_id, .. }
            | Put::Same { message_id }
            | Put::OtherContent { message_id } => message_id,
            Put::Bad { field, why } => return Err(self.invalid(&field, &why)),
        };

        operator.audit(By::new(who, Did::SendOne, None), message_id.clone())?;
        check_account::try_now(operator, &destination.name);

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

/// Removes the end of a probe's result, which says that nothing was sent: this check is about to
/// send a message.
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

impl Request for FollowContact {
    const NAME: &'static str = "follow_contact";
    const ACTS: bool = true;
    type Answer = Option<Followed>;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Option<Followed>, Refusal> {
        let Some(progress) = self.progress(operator)? else {
            return Ok(None);
        };

        if progress.record.status.is_waiting() && progress.record.doubt.is_none() {
            // It must not arrive some time after the check has failed. If it was claimed meanwhile,
            // it is followed further.
            if self.cancellation().answer(operator, who)?.changed == 0 {
                return Ok(None);
            }
        }

        let key = &progress.record.message.dedup_key;
        let transcript = operator.running()?.transcripts.take(key);
        Ok(Some(Followed {
            verdicts: self.judge(operator, &progress, transcript.is_some())?,
            transcript,
        }))
    }
}

impl FollowContact {
    /// The request that keeps the message from going after the check has ended.
    pub(crate) fn cancellation(&self) -> Change {
        Change {
            action: Action::Cancel,
            messages: vec![self.message_id.clone()],
            note: Some("a test message that `check` could not send".into()),
            ..Change::default()
        }
    }

    fn judge(
        &self,
        operator: &Operator,
        progress: &Progress<'_>,
        is_revealed: bool,
    ) -> Result<Verdicts, Refusal> {
        let mut verdicts = Verdicts::default();
        let vendor = operator
            .vendor(progress.destination)
            .map_err(Refusal::try_again)?;

        progress.judge_login(&mut verdicts);
        progress.judge_senders(&mut verdicts);
        if progress.judge_acceptance(&mut verdicts, is_revealed) {
            if self.has_test_credentials {
                let text = "test credentials have no reports, lookup or balance";
                verdicts.add(Grade::Warning, REPORT, text);
                return Ok(verdicts);
            }
            progress.judge_report(&mut verdicts);
            progress.judge_lookup(vendor.as_ref(), &mut verdicts);
        }

        let balance = check_account::balance(progress.destination, vendor.as_ref());
        let (grade, text) =
            balance.unwrap_or((Grade::Ok, "the vendor does not report a balance".to_owned()));
        verdicts.add(grade, BALANCE, text);
        Ok(verdicts)
    }

    /// Reads what is stored about the message. `None` while waiting could still change a verdict.
    fn progress<'a>(&self, operator: &'a Operator) -> Result<Option<Progress<'a>>, Refusal> {
        let reader = operator.read()?;
        let now_ms = clock::wall_ms();
        let ids = inbox::named(&reader, &self.message_id, None)?;
        let Some(record) = inbox::records(&reader, &ids)?.pop() else {
            if now_ms > self.deadline_ms {
                return Err(Refusal::try_again(
                    "the agent has not picked up the message. See `onceward status`",
                ));
            }
            return Ok(None);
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
