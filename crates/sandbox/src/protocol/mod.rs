//! Vendors that keep a searchable history of their messages. Each is a [`Protocol`] over one shared
//! [`Account`].

mod account;
mod nhn;
mod solapi;
mod twilio;

use onceward_wire::{Answer, Head};
use serde_json::Value;

pub(crate) use self::account::Account;
use self::account::Record;
pub use self::account::Request;
use crate::fault::{Action, Fault, Faults};
use crate::ledger::Ledger;
use crate::message::Message;
use crate::webhook::Post;

/// One vendor's API.
pub(crate) trait Protocol {
    fn name(&self) -> &'static str;
    fn is_authorized(&self, head: &Head, account: &Account) -> bool;
    fn read(&self, request: &Request) -> Message;
    /// Checks a message as the vendor does.
    fn validate(&self, request: &Request, account: &Account) -> Result<(), Refusal>;
    fn accepted(&self, record: &Record) -> Answer;
    fn refused(&self, refusal: &Refusal) -> Answer;
    /// Answers a GET request. None for an unknown path.
    fn query(&self, head: &Head, account: &Account) -> Option<Answer>;
    /// The webhook request with the message's final state.
    fn webhook(&self, record: &Record, account: &Account) -> Option<Post>;
}

/// The protocol that a path belongs to.
pub(crate) fn of(path: &str) -> Option<&'static dyn Protocol> {
    let protocols: [(&str, &'static dyn Protocol); 6] = [
        ("/messages/v4/", &solapi::Solapi),
        ("/cash/v1/", &solapi::Solapi),
        ("/iam/v1/", &solapi::Solapi),
        ("/sms/v3.0/appKeys/", &nhn::Nhn::Sms),
        ("/alimtalk/v2.3/appkeys/", &nhn::Nhn::Alimtalk),
        ("/2010-04-01/Accounts/", &twilio::Twilio),
    ];
    protocols
        .into_iter()
        .find(|(prefix, _)| path.starts_with(prefix))
        .map(|(_, protocol)| protocol)
}

/// An error response, which each protocol expresses with its own code.
#[derive(Clone, PartialEq)]
pub(crate) enum Refusal {
    Invalid,
    Login,
    Rate,
    Credit,
    OptOut,
    Server,
    Code(i32),
}

impl Refusal {
    /// The refusal that a fault asks for. Faults name BizPpurio's codes, so that one fault works
    /// with every vendor.
    fn of(fault: &Fault) -> Option<Self> {
        let Action::Code(code) = fault.action else {
            return None;
        };
        Some(match code {
            _ if let Some(code) = fault.vendor_code => Self::Code(code),
            1000 => return None,
            2000 => Self::Invalid,
            3000..=3010 => Self::Login,
            5002 => Self::Rate,
            9070 => Self::Credit,
            _ => Self::Server,
        })
    }
}

/// One request to a protocol.
pub(crate) struct Call<'a> {
    pub protocol: &'static dyn Protocol,
    pub account: &'a Account,
    pub ledger: &'a Ledger,
    pub faults: &'a Faults,
}

impl Call<'_> {
    pub fn query(&self, head: &Head) -> (Answer, Fault) {
        let fault = self.faults.find(head.path(), None);
        let answer = match Refusal::of(&fault).or_else(|| self.authorize(head).err()) {
            Some(refusal) => self.protocol.refused(&refusal),
            None => self
                .protocol
                .query(head, self.account)
                .unwrap_or_else(|| Answer::text(404, "Not found.\n")),
        };
        (answer, fault)
    }

    pub fn submit(&self, request: Request) -> (Answer, Fault) {
        let mut message = self.protocol.read(&request);
        let id = message.id.clone();
        message.arrived = self.ledger.arrive(&id);

        let fault = self.faults.find(request.head.path(), Some(&message));
        let result = if fault.accepts() {
            self.accept(request, message, &fault)
        } else {
            Err(Refusal::Server)
        };
        let is_accepted = result.is_ok();

        // A fault can refuse a message in the response although it was accepted.
        let result = match Refusal::of(&fault) {
            Some(refusal) => Err(refusal),
            None => result,
        };

        let is_definite_refusal = match fault.action {
            Action::Status(status) => matches!(status, 307 | 308 | 400..=407 | 409..500),
            _ => {
                fault.answers()
                    && result
                        .as_ref()
                        .is_err_and(|refusal| *refusal != Refusal::Server)
            }
        };
        if is_definite_refusal && !is_accepted {
            self.ledger.change(&id, |counts| counts.refused += 1);
        }

        let answer = result.unwrap_or_else(|refusal| self.protocol.refused(&refusal));
        (answer, fault)
    }

    fn authorize(&self, head: &Head) -> Result<(), Refusal> {
        let is_authorized = self.protocol.is_authorized(head, self.account);
        require(is_authorized, Refusal::Login)
    }

    fn accept(&self, request: Request, message: Message, fault: &Fault) -> Result<Answer, Refusal> {
        self.authorize(&request.head)?;
        self.protocol.validate(&request, self.account)?;
        require(self.account.state().balance > 0, Refusal::Credit)?;

        self.ledger
            .change(&message.id, |counts| counts.accepted += 1);
        let record = self
            .account
            .add(self.protocol.name(), request, message, fault);
        if let Some(post) = self.protocol.webhook(&record, self.account) {
            self.account.post(post, fault.report);
        }
        Ok(self.protocol.accepted(&record))
    }
}

fn require(condition: bool, otherwise: Refusal) -> Result<(), Refusal> {
    if condition { Ok(()) } else { Err(otherwise) }
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

fn is_digits(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// Whether a text is present and fits in this many bytes of EUC-KR.
fn fits(value: &Value, bytes_max: usize) -> bool {
    let (bytes, _, unmappable) = encoding_rs::EUC_KR.encode(text(value));
    !unmappable && (1..=bytes_max).contains(&bytes.len())
}

fn number(head: &Head, name: &str, default: usize) -> usize {
    head.parameter(name)
        .and_then(|value| value.parse().ok())
        .unwrap_or(default)
}

/// Whether a filter in the query is absent or has this value.
fn passes(head: &Head, name: &str, value: &str) -> bool {
    head.parameter(name).is_none_or(|wanted| wanted == value)
}
