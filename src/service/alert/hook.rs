//! Alert channels: the log, a Slack-compatible webhook and a command.

use std::io::Write;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use crossbeam_channel::{Receiver, RecvTimeoutError};
use rustix::process::{Pid, Signal, kill_process_group};

use super::refusal;
use super::words::{self, Alert};
use crate::base::clock;
use crate::base::text::language::Language;
use crate::config::{AlertSettings, Secret};
use crate::model::reason;
use crate::net::client::{Answer, Client, ClientSettings, Exchange};
use crate::net::pace;
use crate::settings::proxy;

const WEBHOOK_TIMEOUT: Duration = Duration::from_secs(10);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_EVERY: Duration = Duration::from_millis(50);
/// Time for a running command to finish when the agent stops. If it is killed, its alert is
/// repeated after the restart.
const STOP_TIMEOUT: Duration = Duration::from_secs(1);
/// The command's `PATH`. It inherits nothing from the agent's environment, which may hold secrets.
const PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The most characters of alerts in one post. Discord takes 2,000, which must include the ending.
const POST_CHARS_MAX: usize = 1_600;
/// The same for Korean, whose characters have three bytes. It keeps a post under 4,096 bytes.
const KOREAN_POST_CHARS_MAX: usize = 1_100;

/// What a hook's acceptance proves.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Receipt {
    Delivered,
    /// Status 202: the service will look at the alert later, and may still discard it.
    Queued,
}

/// Why a hook did not accept an alert.
#[derive(Debug)]
pub(super) struct DeliveryError {
    /// The cause, for the log. It contains no secret.
    pub reason: String,
    /// Whether repeating the request cannot succeed.
    pub is_permanent: bool,
    /// The delay that the receiver asks for before the next request.
    pub retry_after: Option<Duration>,
}

impl DeliveryError {
    fn transient(reason: impl Into<String>) -> Self {
        Self {
            reason: reason.into(),
            is_permanent: false,
            retry_after: None,
        }
    }

    fn from_response(response: &Answer) -> Self {
        let status = response.status;
        Self {
            reason: refusal::explain(status, &response.body),
            is_permanent: is_permanent(status),
            retry_after: pace::pause(response),
        }
    }
}

/// Whether a retry cannot succeed: after a redirect, which is never followed, or a client error
/// other than a timeout or a rate limit.
fn is_permanent(status: u16) -> bool {
    (300..500).contains(&status) && !matches!(status, 408 | 425 | 429)
}

/// An alert channel.
pub(super) enum Hook {
    /// The agent's log.
    Log,
    /// A Slack-compatible webhook and its URL.
    Webhook(Box<Client>, Secret),
    /// A command line and its timeout. The command reads the alert from standard input, like
    /// `mail`.
    Command(Vec<String>, Duration),
}

impl Hook {
    /// The log and the configured hooks.
    pub(super) fn all(alert: &AlertSettings) -> Result<Vec<Self>, String> {
        let mut all = vec![Self::Log];
        if let Some(url) = &alert.webhook {
            all.push(Self::Webhook(Box::new(client(alert)?), url.clone()));
        }
        if !alert.command.is_empty() {
            all.push(Self::Command(alert.command.clone(), alert.command_timeout));
        }
        Ok(all)
    }

    /// The hook's name in the settings and in `inbox.db`.
    pub(super) fn name(&self) -> &'static str {
        match self {
            Self::Log => "log",
            Self::Webhook(..) => "webhook",
            Self::Command(..) => "command",
        }
    }

    /// How many of these alerts go into one delivery. At least the first does.
    pub(super) fn how_many_fit<'a>(
        &self,
        alerts: impl Iterator<Item = &'a Alert>,
        language: Language,
    ) -> usize {
        let chars_max = match language {
            Language::En => POST_CHARS_MAX,
            Language::Ko => KOREAN_POST_CHARS_MAX,
        };

        let mut count = 0;
        let mut chars = 0;
        for alert in alerts {
            chars += language.say(&alert.line(), &alert.korean).chars().count() + 1;
            if matches!(self, Self::Webhook(..)) && count > 0 && chars > chars_max {
                break;
            }
            count += 1;
        }
        count
    }

    /// Delivers alerts together. `page` is the page's public address, and `stop` shortens a
    /// command's timeout. The log ignores `language`.
    pub(crate) fn tell(
        &self,
        alerts: &[&Alert],
        page: Option<&str>,
        language: Language,
        stop: &Receiver<()>,
    ) -> Result<Receipt, DeliveryError> {
        match self {
            Self::Log => {
                for alert in alerts {
                    log::error!("alert: {}", alert.line());
                }
                Ok(Receipt::Delivered)
            }
            Self::Webhook(client, url) => post(
                client,
                url.reveal(),
                &words::message(alerts, page, language),
            ),
            Self::Command(command, timeout) => {
                let text = words::message(alerts, page, language);
                run(command, *timeout, &text, stop).map_err(DeliveryError::transient)?;
                Ok(Receipt::Delivered)
            }
        }
    }
}

/// The client for the webhook and the heartbeat.
pub(super) fn client(alert: &AlertSettings) -> Result<Client, String> {
    Client::new(&ClientSettings {
        timeout: WEBHOOK_TIMEOUT,
        connect_timeout: CONNECT_TIMEOUT,
        keep_alive: Duration::ZERO,
        idle_max: 0,
        ca_file: alert.ca_file.clone(),
        proxy: proxy::with_password(alert.proxy.as_deref(), alert.proxy_password.as_ref()),
    })
    .map(|client| client.with_lookup_retry(Some(CONNECT_TIMEOUT)))
    .map(|client| client.with_role(clock::Role::Hook))
}

fn post(client: &Client, url: &str, text: &str) -> Result<Receipt, DeliveryError> {
    if url.is_empty() {
        return Err(DeliveryError::transient(
            "the webhook's URL is a secret that only a running agent can read. Start the agent",
        ));
    }

    // These are Slack's only control characters.
    let text = text
        .replace('&', "&amp;")
        .replace('<', "&lt;")
        .replace('>', "&gt;");
    let body = serde_json::json!({ "text": text }).to_string();
    let headers = [("Content-Type", "application/json")];

    match client.post_once(url, &headers, body.as_bytes()).0 {
        Exchange::Answered(answer)
            if answer.status == 200 && refusal::is_by_dooray(&answer.body) =>
        {
            Err(DeliveryError {
                reason: refusal::BY_DOORAY.to_owned(),
                is_permanent: true,
                retry_after: None,
            })
        }
        Exchange::Answered(answer) if answer.status == 202 => Ok(Receipt::Queued),
        Exchange::Answered(answer) if (200..300).contains(&answer.status) => Ok(Receipt::Delivered),
        Exchange::Answered(answer) => Err(DeliveryError::from_response(&answer)),
        // The status decides, even if the body is cut off or too long.
        Exchange::Unknown {
            status: Some(200..300),
            ..
        } => Ok(Receipt::Delivered),
        Exchange::Unknown { status, reason } => Err(DeliveryError {
            is_permanent: status.is_some_and(is_permanent),
            ..DeliveryError::transient(reason::detail(&reason))
        }),
        Exchange::NotSent { reason, .. } => Err(DeliveryError::transient(reason::detail(&reason))),
    }
}

/// The capacity that every pipe has: one page.
const PIPE_BYTES_MIN: usize = 4_096;

/// Runs a command with `text` as its input, and kills its process group after the timeout.
fn run(words: &[String], timeout: Duration, text: &str, stop: &Receiver<()>) -> Result<(), String> {
    let cannot_start = |error| format!("cannot start {}: {error}", words[0]);

    // A write after the command has exited raises SIGPIPE, which would end `check --alerts`. So
    // fill the pipe first.
    let (reader, mut writer) = std::io::pipe().map_err(cannot_start)?;
    let (head, rest) = text.as_bytes().split_at(text.len().min(PIPE_BYTES_MIN));
    writer.write_all(head).map_err(cannot_start)?;

    let mut child = Command::new(&words[0])
        .args(&words[1..])
        .current_dir("/")
        .env_clear()
        .env("PATH", PATH)
        .process_group(0)
        .stdin(reader)
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .map_err(cannot_start)?;
    let _ = writer.write_all(rest); // the command need not read its input
    drop(writer);

    let mut end = clock::mono() + timeout;
    loop {
        match child.try_wait() {
            Ok(Some(status)) if status.success() => return Ok(()),
            Ok(Some(status)) => return Err(format!("{} failed with {status}", words[0])),
            Ok(None) => {}
            Err(error) => return Err(error.to_string()),
        }

        if clock::mono() >= end {
            kill(&mut child);
            return Err(format!("{} did not exit in time and was killed", words[0]));
        }
        if stop.recv_timeout(POLL_EVERY) != Err(RecvTimeoutError::Timeout) {
            end = end.min(clock::mono() + STOP_TIMEOUT);
            std::thread::sleep(POLL_EVERY);
        }
    }
}

fn kill(child: &mut Child) {
    let _ = kill_process_group(Pid::from_child(child), Signal::KILL);
    let _ = child.wait();
}
