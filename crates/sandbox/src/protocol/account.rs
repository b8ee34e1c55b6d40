//! What a vendor remembers about its customer: accepted messages, the balance and opt-outs.

use std::collections::VecDeque;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use onceward_wire::Head;
use serde_json::Value;

use crate::fault::{Fault, ReportPlan};
use crate::message::Message;
use crate::options::Options;
use crate::webhook::{Post, Poster};

/// Older messages are forgotten, so that a long load test does not fill the memory.
const RECORDS_MAX: usize = 50_000;

/// A request that submitted a message.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Request {
    /// The method, target and headers.
    pub head: Head,
    /// The body, as it arrived.
    pub body: Vec<u8>,
}

impl Request {
    /// The fields of a JSON body or of a form. Null if the body is neither.
    pub fn fields(&self) -> Value {
        let media_type = self
            .head
            .header("Content-Type")
            .and_then(|media| media.split(';').next());
        match media_type {
            Some("application/json") => serde_json::from_slice(&self.body).unwrap_or_default(),
            Some("application/x-www-form-urlencoded") => Head::form(&self.body).collect(),
            _ => Value::Null,
        }
    }
}

/// The delivery state of an accepted message.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Delivery {
    Open,
    Delivered,
    ByFallback,
    NoSuchNumber,
    NoCredit,
    Code(u16),
}

/// An accepted message.
pub(crate) struct Record {
    protocol: &'static str,
    /// The number from which the vendor's id is made.
    pub serial: u64,
    pub message: Message,
    pub request: Request,
    pub created: Timestamp,
    /// When `result` becomes visible.
    pub finished: Timestamp,
    pub result: Delivery,
}

impl Record {
    pub fn delivery(&self) -> Delivery {
        if self.finished <= Timestamp::now() {
            self.result
        } else {
            Delivery::Open
        }
    }
}

pub(crate) struct OptOut {
    pub number: String,
    pub since: Timestamp,
}

pub(crate) struct State {
    records: VecDeque<Arc<Record>>,
    /// The last record's serial number. It starts at the current time, so that ids differ from
    /// those of an earlier run.
    serial: u64,
    pub balance: u32,
    pub opt_outs: Vec<OptOut>,
    pub webhook_secret: String,
}

pub(crate) struct Account {
    pub login: Option<(String, String)>,
    pub webhook: Option<String>,
    report_delay: Duration,
    poster: Poster,
    state: Mutex<State>,
}

impl Account {
    pub fn new(options: &Options) -> io::Result<Self> {
        Ok(Self {
            login: options.login.clone(),
            webhook: options.webhook.clone(),
            report_delay: options.report_delay,
            poster: Poster::start()?,
            state: Mutex::new(State {
                records: VecDeque::new(),
                serial: Timestamp::now().as_microsecond().unsigned_abs(),
                balance: 1_000_000,
                opt_outs: Vec::new(),
                webhook_secret: String::new(),
            }),
        })
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn accepts_login(&self, user: &str, secret: &str) -> bool {
        self.login
            .as_ref()
            .is_none_or(|(right_user, right_secret)| user == right_user && secret == right_secret)
    }

    /// Replaces the opt-outs. A number that had already opted out keeps its time.
    pub fn set_opt_outs<'a>(&self, numbers: impl Iterator<Item = &'a str>) {
        let mut state = self.state();
        let since = |number| {
            state
                .opt_outs
                .iter()
                .find(|known| known.number == number)
                .map_or_else(Timestamp::now, |known| known.since)
        };
        state.opt_outs = numbers
            .map(|number| OptOut {
                number: number.to_owned(),
                since: since(number),
            })
            .collect();
    }

    pub fn has_opted_out(&self, number: &str) -> bool {
        self.state()
            .opt_outs
            .iter()
            .any(|entry| entry.number == number)
    }

    pub fn add(
        &self,
        protocol: &'static str,
        request: Request,
        message: Message,
        fault: &Fault,
    ) -> Arc<Record> {
        let result = match fault.report {
            ReportPlan::None => Delivery::Open,
            ReportPlan::Fallback => Delivery::ByFallback,
            ReportPlan::Result(7308) => Delivery::NoSuchNumber,
            ReportPlan::Result(9070) => Delivery::NoCredit,
            ReportPlan::Result(code) => Delivery::Code(code),
            _ => Delivery::Delivered,
        };
        let created = Timestamp::now();
        let finished = created
            .checked_add(self.report_delay)
            .unwrap_or(Timestamp::MAX);

        let mut state = self.state();
        state.serial += 1;
        let record = Arc::new(Record {
            protocol,
            serial: state.serial,
            message,
            request,
            created,
            finished,
            result,
        });

        state.records.truncate(RECORDS_MAX - 1);
        state.records.push_front(record.clone());
        record
    }

    /// A protocol's messages that match, newest first.
    pub fn search(&self, protocol: &str, matches: impl Fn(&Record) -> bool) -> Vec<Arc<Record>> {
        self.state()
            .records
            .iter()
            .filter(|record| record.protocol == protocol && matches(record))
            .cloned()
            .collect()
    }

    pub fn last_request(&self, id: &str) -> Option<Request> {
        self.state()
            .records
            .iter()
            .find(|record| record.message.id == id)
            .map(|record| record.request.clone())
    }

    pub fn post(&self, post: Post, plan: ReportPlan) {
        let copies = match plan {
            ReportPlan::None => 0,
            ReportPlan::Twice => 2,
            _ => 1,
        };
        for post in std::iter::repeat_n(post, copies) {
            self.poster
                .post_at(Instant::now() + self.report_delay, post);
        }
    }
}
