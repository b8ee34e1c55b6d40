//! Routes each request. A message is counted, matched against the faults, accepted and answered, in
//! that order.

use std::io;

use onceward_wire::{Answer, Head};
use serde_json::json;

use crate::fault::{Action, Fault, Faults, ReportPlan};
use crate::ledger::Ledger;
use crate::message::Message;
use crate::options::Options;
use crate::protocol::{self, Account, Call, Protocol, Request};
use crate::reports::Reports;
use crate::{bizppurio, generic};

const WELCOME: &str = "\
This is the Onceward sandbox, a mock vendor. It delivers no real messages.

  POST /v1/token, /v3/message ...   emulates the BizPpurio API
  /messages/v4/ ...                 emulates the Solapi API
  /sms/v3.0/, /alimtalk/v2.3/ ...   emulates the NHN Cloud APIs
  /2010-04-01/Accounts/ ...         emulates the Twilio API
  POST /sandbox/sens, /sandbox/aligo  accepts a message as Naver SENS or Aligo does, without validating it
  POST to any other path            accepts any JSON as a message; GET /messages/ID returns whether it was accepted
  GET  /sandbox/arrivals            lists the received messages
  PUT  /sandbox/faults              replaces the faults, one per line:  status=500,every=10
  PUT  /sandbox/balance             sets the balance; at 0, BizPpurio reports 9070, and the others refuse messages
  PUT  /sandbox/opt-outs            replaces the opt-outs at Solapi, NHN Cloud and Twilio, one number per line
";

pub(crate) struct Vendor {
    pub account: Account,
    pub ledger: Ledger,
    pub faults: Faults,
    pub reports: Reports,
    pub login: Option<(String, String)>,
}

impl Vendor {
    pub fn new(options: Options) -> io::Result<Self> {
        let account = Account::new(&options)?;
        let faults = Faults::default();
        faults.set(options.faults);
        let reports = Reports::new(options.report_delay, options.webhook)?;
        Ok(Self {
            account,
            ledger: Ledger::default(),
            faults,
            reports,
            login: options.login,
        })
    }

    /// The response to a request, and the fault that says how to deliver it.
    pub fn answer(&self, head: &Head, body: &[u8]) -> (Answer, Fault) {
        match head.method.as_str() {
            _ if let Some(protocol) = protocol::of(head.path()) => self.call(protocol, head, body),
            "POST" => self.post(head, body),
            "GET" if let Some(id) = head.path().strip_prefix("/messages/") => {
                let fault = self.faults.find(head.path(), None);
                match fault.action {
                    Action::Status(status) => (proxy_page(status), fault),
                    _ => (generic::look_up(self.ledger.counts(id).accepted > 0), fault),
                }
            }
            method => (self.control(method, head.path(), body), Fault::default()),
        }
    }

    /// Handles a request to Solapi, NHN Cloud or Twilio.
    fn call(&self, protocol: &'static dyn Protocol, head: &Head, body: &[u8]) -> (Answer, Fault) {
        let call = Call {
            protocol,
            account: &self.account,
            ledger: &self.ledger,
            faults: &self.faults,
        };
        let (mut answer, fault) = match head.method.as_str() {
            "POST" => call.submit(Request {
                head: head.clone(),
                body: body.to_vec(),
            }),
            _ => call.query(head),
        };

        if let Action::Status(status) = fault.action {
            answer = proxy_page(status);
        }
        if let Some(seconds) = &fault.retry_after {
            answer = answer.header("Retry-After", seconds);
        }
        (answer, fault)
    }

    /// Handles the sandbox's own endpoints.
    fn control(&self, method: &str, path: &str, body: &[u8]) -> Answer {
        match (method, path) {
            ("GET", "/") => Answer::text(200, WELCOME),
            ("GET", "/sandbox/arrivals") => {
                let arrivals =
                    json!({"totals": self.ledger.totals(), "messages": self.ledger.all()});
                Answer::json(200, arrivals.to_string())
            }
            ("PUT", "/sandbox/faults") => {
                let text = String::from_utf8_lossy(body);
                let lines = text.lines().filter(|line| !line.trim().is_empty());
                match lines.map(str::parse).collect::<Result<Vec<Fault>, _>>() {
                    Ok(faults) => {
                        let answer = format!("{} faults\n", faults.len());
                        self.faults.set(faults);
                        Answer::text(200, answer)
                    }
                    Err(error) => Answer::text(422, format!("{error}\n")),
                }
            }
            ("PUT", "/sandbox/balance") => match String::from_utf8_lossy(body).trim().parse() {
                Ok(balance) => {
                    self.account.state().balance = balance;
                    Answer::text(200, "ok\n")
                }
                Err(_) => Answer::text(422, "expected a whole number\n"),
            },
            ("PUT", "/sandbox/opt-outs") => {
                self.account
                    .set_opt_outs(String::from_utf8_lossy(body).split_whitespace());
                Answer::text(200, "ok\n")
            }
            _ => Answer::text(404, "Not found. GET / lists the endpoints.\n"),
        }
    }

    /// Handles a POST request to BizPpurio or the generic API.
    fn post(&self, head: &Head, body: &[u8]) -> (Answer, Fault) {
        let path = head.path();
        let mut message = match path {
            "/v1/token" | "/v1/result/request" | "/v1/result/confirm" | "/v2/report" => None,
            "/v3/message" => Some(bizppurio::read(head, body)),
            _ => Some(generic::read(head, body)),
        };
        if let Some(message) = &mut message {
            message.arrived = self.ledger.arrive(&message.id);
        }

        let fault = self.faults.find(path, message.as_ref());
        let usual_answer = match &message {
            _ if !fault.accepts() => None,
            Some(message) => Some(self.accept(path, message, &fault)),
            None if path == "/v1/token" => Some(bizppurio::token(head, self.login.as_ref())),
            None => Some(bizppurio::results(head, body, &self.reports)),
        };

        let id = message.map(|message| message.id);
        let mut answer = match fault.action {
            Action::Status(status) => proxy_page(status),
            Action::Code(code) => bizppurio::answer(code, json!({"refkey": id})),
            _ => usual_answer.unwrap_or_else(|| Answer::json(200, "{}")),
        };
        if let Some(seconds) = &fault.retry_after {
            answer = answer.header("Retry-After", seconds);
        }

        if let Some(id) = id
            && fault.answers()
            && refuses(&answer, &fault)
        {
            self.ledger.change(&id, |counts| counts.refused += 1);
        }
        (answer, fault)
    }

    fn accept(&self, path: &str, message: &Message, fault: &Fault) -> Answer {
        if let Some(code) = message.refusal {
            return bizppurio::answer(code, json!({"refkey": message.id}));
        }

        self.ledger
            .change(&message.id, |counts| counts.accepted += 1);
        if path == "/v3/message" {
            // BizPpurio accepts messages without credit, and says so only in their reports.
            let plan = if self.account.state().balance > 0 {
                fault.report
            } else {
                ReportPlan::Result(9070)
            };
            let key = self.reports.add(message, plan);
            bizppurio::answer(1000, json!({"refkey": message.id, "messagekey": key}))
        } else {
            generic::accepted(path, &message.id)
        }
    }
}

/// Whether an answer says for certain that no message was accepted. BizPpurio's 3011 is an "unknown
/// error".
fn refuses(answer: &Answer, fault: &Fault) -> bool {
    match answer.status {
        307 | 308 => !fault.accepts(),
        408 => false,
        400..500 => fault.action != Action::Code(3011),
        _ => false,
    }
}

/// An HTML response, as a proxy would send it.
fn proxy_page(status: u16) -> Answer {
    let html = format!("<html><body><h1>{status}</h1></body></html>\n");
    let answer = Answer::new(status, "text/html", html);
    if (300..400).contains(&status) {
        answer.header("Location", "/redirected")
    } else {
        answer
    }
}
