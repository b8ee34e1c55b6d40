//! Delivery reports of BizPpurio: they wait until they are fetched and confirmed, or go to a webhook.

use std::collections::{HashSet, VecDeque};
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::thread::sleep;
use std::time::{Duration, Instant};

use jiff::Timestamp;
use serde_json::{Map, Value, json};

use crate::fault::ReportPlan;
use crate::message::Message;

/// Older reports are forgotten, so that a long load test does not fill the memory.
const WAITING_MAX: usize = 100_000;
/// Reports in one answer, as documented.
const FETCHED_MAX: usize = 1_000;
/// How often a report is posted until the webhook answers 200, a second apart.
const POSTS_MAX: u32 = 3;

#[derive(Clone)]
struct Report {
    due: Instant,
    account: String,
    fields: Map<String, Value>,
}

pub(crate) struct Reports {
    delay: Duration,
    waiting: Mutex<VecDeque<Report>>,
    webhook: Option<Sender<Report>>,
    /// Makes the vendor's keys. It begins with the time, so that they differ from those of an earlier start.
    next_key: AtomicU64,
}

impl Reports {
    pub fn new(delay: Duration, webhook: Option<String>) -> io::Result<Self> {
        let webhook = match webhook {
            None => None,
            Some(url) => {
                let (sender, receiver) = channel();
                std::thread::Builder::new()
                    .name("sandbox-webhook".to_owned())
                    .spawn(|| post(url, receiver))?;
                Some(sender)
            }
        };
        let next_key = AtomicU64::new(Timestamp::now().as_microsecond().unsigned_abs());
        Ok(Self { delay, waiting: Mutex::default(), webhook, next_key })
    }

    fn waiting(&self) -> MutexGuard<'_, VecDeque<Report>> {
        self.waiting.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Prepares the reports of a message that was accepted, and gives the vendor's key for it.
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
            let Value::Object(fields) = fields else { return };
            let account = message.account.clone();
            self.deliver(Report { due: Instant::now() + self.delay, account, fields });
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
            let _ = webhook.send(report.clone()); // its thread lives as long as this sender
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
        let due = waiting.iter().filter(|report| report.due <= Instant::now() && report.account == account);
        due.take(FETCHED_MAX).map(|report| report.fields.clone()).collect()
    }

    /// Posts the reports of a message to the webhook again. False if there are none.
    pub fn post_again(&self, account: &str, key: &str) -> bool {
        let (Some(webhook), waiting) = (&self.webhook, self.waiting()) else { return false };
        let found =
            waiting.iter().filter(|report| report.account == account && report.fields["cmsgid"] == key);
        found.filter(|&report| webhook.send(report.clone()).is_ok()).count() > 0
    }

    /// Forgets reports.
    pub fn confirm(&self, msgids: HashSet<&str>) {
        let confirmed =
            |report: &Report| report.fields["msgid"].as_str().is_some_and(|id| msgids.contains(id));
        self.waiting().retain(|report| !confirmed(report));
    }
}

/// Posts reports one after another, until the sandbox is gone.
fn post(url: String, reports: Receiver<Report>) {
    let config = ureq::Agent::config_builder().timeout_global(Some(Duration::from_secs(5)));
    let agent = config.proxy(None).http_status_as_error(false).build().new_agent();
    for report in reports {
        sleep(report.due.saturating_duration_since(Instant::now()));
        // The same fields as when they are fetched, but in upper case.
        let fields = report.fields.into_iter().map(|(name, value)| (name.to_uppercase(), value));
        let body = Value::Object(fields.collect()).to_string();
        for _ in 0..POSTS_MAX {
            let answer = agent.post(&url).content_type("application/json").send(&body);
            if answer.is_ok_and(|answer| answer.status() == 200) {
                break;
            }
            sleep(Duration::from_secs(1));
        }
    }
}
