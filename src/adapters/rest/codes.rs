//! Tables of a vendor's codes. A code that is not listed never proves that a message was not sent
//! or not delivered.

use serde_json::Value;

use super::query_failed;
use crate::adapters::code_tables::{self as class, CodeRow, CodeTable};
use crate::adapters::{NoReports, not_sent, short_text};
use crate::model::message::{NotSentKind, Outcome};
use crate::model::reason::ReasonCode;
use crate::model::reports::{Delivery, OptOutScope, Progress, VendorReport};
use crate::net::client::Answer;
use crate::net::pace;

/// Codes separated by spaces, their class, the reason code and its detail.
type Row<Class> = (&'static str, Class, ReasonCode, &'static str);

/// What a documented error response is about. In each case, the vendor has sent nothing.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum Refusal {
    /// This message, permanently.
    Message,
    /// A setting at the vendor that only some messages need. They are retried and then parked,
    /// while the others are sent.
    Setup,
    /// The whole account, so the destination stops.
    Account,
    /// Too many requests, or a full queue. The destination waits.
    Rate,
}

/// The error codes in responses to a message.
pub(crate) struct Refusals(pub &'static [Row<Refusal>]);

impl Refusals {
    /// Classifies an error response by its code. A server error or a redirect proves nothing,
    /// whatever code its body has.
    pub(crate) fn outcome(&self, answer: &Answer, code: Option<String>) -> Outcome {
        let is_definite = matches!(answer.status, 200..300 | 400..500) && answer.status != 408;
        if !is_definite {
            return unclear(answer, code);
        }

        let known = code.as_deref().and_then(|code| find(self.0, code));
        let Some((refusal, reason)) = known else {
            return unclear(answer, code);
        };

        let kind = match refusal {
            Refusal::Message => {
                return Outcome::Rejected {
                    code: code.unwrap_or_default(),
                    reason,
                    is_from_proxy: false,
                };
            }
            Refusal::Setup => NotSentKind::Refused,
            Refusal::Account => NotSentKind::Denied,
            Refusal::Rate => NotSentKind::throttled(pace::wait_after_refusal(answer)),
        };
        not_sent(kind, code, reason)
    }

    pub(crate) fn table(&self, title: &'static str, source: &'static str) -> CodeTable {
        let class = |refusal| match refusal {
            Refusal::Message => class::REJECTED,
            Refusal::Setup => class::RETRIED,
            Refusal::Account => class::ACCOUNT,
            Refusal::Rate => class::THROTTLED,
        };
        CodeTable {
            title,
            source,
            is_of_reports: false,
            rows: rows(self.0, class),
        }
    }

    pub(crate) fn has(&self, code: &str) -> bool {
        find(self.0, code).is_some()
    }

    /// The body of a successful response to a query. An error has its code in `code_field`.
    pub(crate) fn query(&self, answer: &Answer, code_field: &str) -> Result<Value, NoReports> {
        let body = answer.json().unwrap_or_default();
        if answer.status == 200 && body.is_object() {
            return Ok(body);
        }

        let reason = code(&body[code_field]).and_then(|code| self.account_reason(&code));
        Err(query_failed(answer, reason))
    }

    /// The reason for a code that applies to queries as well as messages.
    pub(crate) fn account_reason(&self, code: &str) -> Option<String> {
        find(self.0, code)
            .filter(|(refusal, _)| *refusal == Refusal::Account)
            .map(|(_, reason)| reason)
    }
}

/// What a result code says about one channel.
#[derive(Clone, Copy, PartialEq, Debug)]
pub(crate) enum CodeMeaning {
    Open,
    Arrived,
    Uncertain,
    Failed,
    /// Failed because of the account.
    AccountFailed,
    /// Failed because the recipient has opted out.
    OptedOut(OptOutScope),
}

/// The result codes in delivery reports.
pub(crate) struct Results(pub &'static [Row<CodeMeaning>]);

impl Results {
    pub(crate) fn table(&self, title: &'static str, source: &'static str) -> CodeTable {
        let class = |verdict| match verdict {
            CodeMeaning::Open => class::OPEN,
            CodeMeaning::Arrived => class::DELIVERED,
            CodeMeaning::Uncertain => class::UNKNOWN,
            CodeMeaning::Failed => class::FAILED,
            CodeMeaning::AccountFailed => class::ACCOUNT,
            CodeMeaning::OptedOut(_) => class::OPTED_OUT,
        };
        CodeTable {
            title,
            source,
            is_of_reports: true,
            rows: rows(self.0, class),
        }
    }

    pub(crate) fn has(&self, code: &str) -> bool {
        find(self.0, code).is_some()
    }

    pub(crate) fn delivery(&self, code: &str) -> Option<Delivery> {
        match find(self.0, code)?.0 {
            CodeMeaning::Open | CodeMeaning::Uncertain => None,
            CodeMeaning::Arrived => Some(Delivery::Delivered),
            CodeMeaning::Failed | CodeMeaning::AccountFailed | CodeMeaning::OptedOut(_) => {
                Some(Delivery::Undelivered)
            }
        }
    }

    /// A report without our message id. `failure` is the progress that a failed channel stands for.
    pub(crate) fn report(&self, vendor_ref: String, code: &str, failure: Progress) -> VendorReport {
        let (verdict, text) = find(self.0, code).unwrap_or_else(|| {
            let text = ReasonCode::UnknownReport.with(format_args!("unknown result code {code}"));
            (CodeMeaning::Uncertain, text)
        });

        VendorReport {
            item: format!("{vendor_ref} {code}"),
            message_id: None,
            vendor_ref: Some(vendor_ref),
            progress: match verdict {
                CodeMeaning::Open => Progress::Accepted,
                CodeMeaning::Arrived => Progress::Delivered,
                CodeMeaning::Uncertain => Progress::Uncertain,
                CodeMeaning::Failed | CodeMeaning::AccountFailed | CodeMeaning::OptedOut(_) => {
                    failure
                }
            },
            code: Some(code.to_owned()),
            text,
            account_trouble: verdict == CodeMeaning::AccountFailed,
            opt_out: if let CodeMeaning::OptedOut(scope) = verdict {
                Some(scope)
            } else {
                None
            },
        }
    }
}

fn rows<Class: Copy>(rows: &[Row<Class>], name: impl Fn(Class) -> &'static str) -> Vec<CodeRow> {
    rows.iter()
        .map(|(codes, class, _, meaning)| CodeRow {
            codes: (*codes).to_owned(),
            class: name(*class),
            meaning,
        })
        .collect()
}

/// A code's class and its reason, if the table lists it.
fn find<Class: Copy>(rows: &[Row<Class>], code: &str) -> Option<(Class, String)> {
    let lists_it = |codes: &str| {
        codes
            .split(' ')
            .any(|known| known.eq_ignore_ascii_case(code))
    };
    let (_, class, reason, meaning) = rows.iter().find(|(codes, ..)| lists_it(codes))?;
    Some((*class, reason.with(format_args!("{meaning} ({code})"))))
}

/// A vendor's code. Codes are logged, so anything that might be a sentence or a phone number is
/// dropped.
pub(crate) fn code(value: &Value) -> Option<String> {
    short_text(value).filter(|code| {
        code.bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || b"-_".contains(&byte))
            && code.bytes().filter(u8::is_ascii_digit).count() <= 6
    })
}

/// Classifies a response with a success code. Without a 2xx status and the vendor's id, it is not
/// the documented one.
pub(crate) fn accepted(answer: &Answer, code: &str, id: &Value) -> Outcome {
    match short_text(id) {
        Some(id) if (200..300).contains(&answer.status) => Outcome::Accepted {
            code: code.to_owned(),
            vendor_ref: Some(id),
        },
        _ => unclear(answer, None),
    }
}

/// The unknown outcome for a response that proves nothing.
pub(crate) fn unclear(answer: &Answer, code: Option<String>) -> Outcome {
    let status = answer.status;
    let with_code = code
        .as_ref()
        .map(|code| format!(" with code {code}"))
        .unwrap_or_default();
    let reason = ReasonCode::UnclearResponse.with(format_args!(
        "HTTP {status}{with_code} does not show whether the message was sent"
    ));
    Outcome::Unknown {
        code: code.or_else(|| Some(status.to_string())),
        reason,
    }
}
