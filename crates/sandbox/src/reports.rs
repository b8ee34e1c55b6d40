//! Delivery reports of BizPpurio: they wait until they are fetched and confirmed, or go to a
//! webhook.

use std::collections::{HashSet, VecDeque};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::{Map, Value, json};

use crate::fault::ReportPlan;
use crate::message::Message;
use crate::webhook::{Post, Poster};

/// Older reports are forgotten, so that a long load test does not fill the memory.
const WAITING_MAX: usize = 100_000;
/// Maximum number of reports in one response, as BizPpurio documents it.
const FETCHED_MAX: usize = 1_000;

struct Report {
    due: Instant,
    account: String,
    fields: Map<String, Value>,
}

struct Webhook {
    url: String,
    poster: Poster,
}

impl Webhook {
    /// Posts the same fields as a poll returns, but in upper case.
    fn post(&self, report: &Report) {
        let fields = report
            .fields
            .iter()
            .map(|(name, value)| (name.to_uppercase(), value.clone()));
        let post = Post::json(&self.url, &fields.collect());
        self.poster.post_at(report.due, post);
    }
}

pub(crate) struct Reports {
    delay: Duration,
    waiting: Mutex<VecDeque<Report>>,
    webhook: Option<Webhook>,
    /// The counter for the vendor's message keys. It starts at the current time, so that keys
    /// differ from those of an earlier run.
    next_key: AtomicU64,
}

impl Reports {
    pub fn new(delay: Duration, webhook: Option<String>) -> io::Result<Self> {
        let webhook = match webhook {
            Some(url) => Some(Webhook {
                url,
                poster: Poster::start()?,
            }),
            None => None,
        };
        let next_key = AtomicU64::new(Timestamp::now().as_microsecond().unsigned_abs());

        Ok(Self {
            delay,
            waiting: Mutex::default(),
            webhook,
            next_key,
        })
    }

    fn waiting(&self) -> MutexGuard<'_, VecDeque<Report>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Prepares the reports of an accepted message, and returns the vendor's key for it.
    pub fn add(&self, message: &Message, plan: ReportPlan) -> String {
        let key = format!("sandbox-{}", self.next_key.fetch_add(1, Ordering::Relaxed));
        let (media, delivered) = match message.kind.as_str() {
            "sms" => ("SMS", 4100),
            "lms" => ("LMS", 6600),
            "mms" => ("MMS", 6600),
            "rcs" => ("RSS", 8000),
            "ntalk" => ("NTK", 5000),
            _ => ("KAT", 7000),
        };

        let report = |msgid: &str, media: &str, result: u16| {
            let fields = json!({
                "device": media,
                "msgid": msgid,
                "cmsgid": key,
                "phone": message.recipient,
                "media": media,
                "unixtime": Timestamp::now().as_second().to_string(),
                "result": result.to_string(),
                "refkey": message.id,
            });
            let Value::Object(fields) = fields else {
                return;
            };

            let account = message.account.clone();
            self.deliver(Report {
                due: Instant::now() + self.delay,
                account,
                fields,
            });
        };

        match plan {
            ReportPlan::None => {}
            ReportPlan::Delivered => report(&key, media, delivered),
            ReportPlan::Result(code) => report(&key, media, code),
            ReportPlan::Twice => {
                report(&key, media, delivered);
                report(&key, media, delivered);
            }
            ReportPlan::Fallback => {
                report(&key, media, 7308);
                report(&format!("{key}-2"), "SMS", 4100);
            }
        }
        key
    }

    fn deliver(&self, report: Report) {
        if let Some(webhook) = &self.webhook {
            webhook.post(&report);
        }

        let mut waiting = self.waiting();
        if waiting.len() == WAITING_MAX {
            waiting.pop_front();
        }
        waiting.push_back(report);
    }

    /// The oldest reports for an account that are due and not yet confirmed.
    pub fn fetch(&self, account: &str) -> Vec<Map<String, Value>> {
        if self.webhook.is_some() {
            return Vec::new();
        }

        let waiting = self.waiting();
        let due = waiting
            .iter()
            .filter(|report| report.due <= Instant::now() && report.account == account);
        due.take(FETCHED_MAX)
            .map(|report| report.fields.clone())
            .collect()
    }

    /// Posts the reports of a message to the webhook again. False if there are none.
    pub fn post_again(&self, account: &str, key: &str) -> bool {
        let waiting = self.waiting();
        let Some(webhook) = &self.webhook else {
            return false;
        };

        let found: Vec<&Report> = waiting
            .iter()
            .filter(|report| report.account == account && report.fields["cmsgid"] == key)
            .collect();
        for report in &found {
            webhook.post(report);
        }
        !found.is_empty()
    }

    /// Deletes the reports that the client has confirmed.
    pub fn confirm(&self, msgids: HashSet<&str>) {
        let confirmed = |report: &Report| {
            report.fields["msgid"]
                .as_str()
                .is_some_and(|id| msgids.contains(id))
        };
        self.waiting().retain(|report| !confirmed(report));
    }
}
