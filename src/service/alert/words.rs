//! What an alert says: first what has happened, and last the one command or link that helps.
//!
//! An alert has both languages, and a hook chooses one when it delivers. `korean.rs` composes the
//! Korean text.

use super::advice::Advice;
use super::korean;
use crate::base::text::format;
use crate::base::text::language::Language;
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::problem::{Problem, ProblemKind};
use crate::model::reason::ReasonCode;
use crate::service::loss::Loss;
use crate::store::inbox::{Explained, NewTrouble};

/// The text of one alert.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Alert {
    /// What has happened, in English sentences.
    pub text: String,
    /// What has happened, and what staff can do, in Korean sentences.
    pub korean: String,
    /// The command that helps. Empty if there is none.
    pub command: String,
    pub next: Next,
}

/// Where the reader of an alert goes next.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    Nothing,
    /// The page shows the trouble.
    Page,
    /// Only the command does.
    Command,
}

impl Alert {
    /// An alert that needs no action.
    pub(super) fn remark(text: impl Into<String>, korean: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            korean: korean.into(),
            command: String::new(),
            next: Next::Nothing,
        }
    }

    /// An alert about something that the page cannot show.
    pub(super) fn for_administrator(text: String, korean: String, command: &str) -> Self {
        Self {
            text,
            korean,
            command: command.to_owned(),
            next: Next::Command,
        }
    }

    /// Adds the way back, if the alert reports a lost database.
    pub(super) fn with_recovery(mut self, settings: &Settings) -> Self {
        if let Some(loss) = Loss::shown_by(&self.text, settings) {
            self.text += &format!(" {}.", loss.steps().join(". "));
            self.korean += &format!(" {}", loss.korean());
            self.command = loss.backups.first_command();
        }
        self
    }

    /// An alert ends with its one command, so sentences of the advice that have a command are left
    /// out.
    pub(super) fn of_problem(problem: &Problem) -> Self {
        let mut text = format!("{}.", problem.what());
        for sentence in problem.action.split(". ") {
            let has_command = ["`onceward ", "`sudo ", "`journalctl "]
                .iter()
                .any(|start| sentence.contains(start));
            if !has_command && !sentence.is_empty() {
                text += &format!(" {sentence}.");
            }
        }

        let is_over = problem.kind == ProblemKind::OutageEnded && problem.command.is_empty();
        Self {
            text,
            korean: korean::problem(problem),
            command: problem.command.clone(),
            next: if is_over { Next::Nothing } else { Next::Page },
        }
    }

    /// The alert about a group of messages. A reason's own detail can quote the application, so
    /// only its code is explained.
    pub(super) fn of_messages(settings: &Settings, group: &Explained, advice: &Advice) -> Self {
        let trouble = &group.trouble;
        let mut text = what_happened(settings, trouble);

        if trouble.status != Status::Sent || group.code.is_some() {
            text += &cause(group, &group_name(settings, trouble));
        }
        text += &reported_causes(group);
        if group.code == Some(ReasonCode::OtherContent) {
            text += " Compare both versions. If the held one is right and the original has not gone, `release --replace` sends it instead.";
        }
        if trouble.status == Status::Error {
            text += " Nothing is sent again without proof that it did not arrive.";
        }
        text += &advice.english;

        let command = match group.examples.first_id() {
            Some(id) if trouble.count == 1 => {
                text += &group.examples.without_ids().to_string();
                format!("onceward show {id}")
            }
            _ => {
                text += &group.examples.to_string();
                listing(trouble.status)
            }
        };
        Self {
            text,
            korean: korean::group(group, known_destination(settings, trouble), advice),
            command,
            next: Next::Page,
        }
    }

    /// The alert that an earlier release has left pending. Its messages cannot be counted again.
    pub(super) fn of_old_group(name: &str, count: u32) -> Self {
        let amount = format::count(count, "message", "messages");
        Self {
            text: format!("{amount} got into trouble before the upgrade ({name})."),
            korean: korean::old_group(count),
            command: "onceward queue --trouble".into(),
            next: Next::Page,
        }
    }

    /// The alert and its command, as one English line.
    pub(super) fn line(&self) -> String {
        if self.command.is_empty() {
            self.text.clone()
        } else {
            format!("{} Run `{}`", self.text, self.command)
        }
    }
}

/// The message that a webhook or a command gets for these alerts. `page` is the page's public
/// address.
pub(super) fn message(alerts: &[&Alert], page: Option<&str>, language: Language) -> String {
    let uname = rustix::system::uname();
    let host = uname.nodename().to_string_lossy();
    if language.is_korean() {
        return korean::message(alerts, page, &host);
    }

    let needs_action = alerts.iter().any(|alert| alert.next != Next::Nothing);
    if let Some(page) = page
        && needs_action
    {
        let texts = Vec::from_iter(alerts.iter().map(|alert| alert.text.as_str()));
        return format!("{}\nOnceward on {host}: {page}/\n", texts.join("\n"));
    }
    if let [alert] = alerts
        && !alert.command.is_empty()
    {
        return format!("{}\nOn {host}, run `{}`\n", alert.text, alert.command);
    }

    // Each of several alerts keeps its own command.
    let lines = Vec::from_iter(alerts.iter().map(|alert| alert.line()));
    format!("{}\nFrom Onceward on {host}.\n", lines.join("\n"))
}

/// The name under which a hook's history knows a group, such as `ERROR at gateway, status 500`.
pub(super) fn group_name(settings: &Settings, trouble: &NewTrouble) -> String {
    let (status, cause) = name_parts(trouble);
    match known_destination(settings, trouble) {
        Some(name) => format!("{status} at {name}{cause}"),
        None => format!("{status}{cause}"),
    }
}

/// Whether `name` is that of a group with this status and cause, at any destination.
pub(super) fn has_same_cause(name: &str, trouble: &NewTrouble) -> bool {
    let (status, cause) = name_parts(trouble);
    name.strip_prefix(&status)
        .and_then(|rest| rest.strip_suffix(&cause))
        .is_some_and(|place| !place.contains(','))
}

/// Whether the group with this name has a status in which a correction awaits a decision.
pub(super) fn may_have_corrections(name: &str) -> bool {
    [Status::Held, Status::Parked]
        .iter()
        .any(|status| name.starts_with(status.as_str()))
}

/// What a group's name has before and after the destination.
fn name_parts(trouble: &NewTrouble) -> (String, String) {
    let status = match trouble.status {
        Status::Sent => "Undelivered".to_owned(),
        other => other.to_string(),
    };
    let cause = match trouble.cause.as_str() {
        "" => String::new(),
        cause => format!(", {cause}"),
    };
    (status, cause)
}

/// `None` for an unknown destination, whose name comes from an application and could contain
/// anything.
fn known_destination<'a>(settings: &Settings, trouble: &'a NewTrouble) -> Option<&'a str> {
    settings.destination(&trouble.destination)?;
    Some(&trouble.destination)
}

fn what_happened(settings: &Settings, trouble: &NewTrouble) -> String {
    let (one, many) = match trouble.status {
        Status::Error => ("has an unknown outcome", "have unknown outcomes"),
        Status::Held => ("is on hold", "are on hold"),
        Status::Parked => ("is parked", "are parked"),
        Status::Failed => ("was rejected", "were rejected"),
        Status::Expired => ("has expired", "have expired"),
        _ => ("was not delivered", "were not delivered"),
    };
    let verb = if trouble.count == 1 { one } else { many };

    let amount = format::count(trouble.count, "message", "messages");
    match known_destination(settings, trouble) {
        Some(name) => format!("{amount} for {name} {verb}."),
        None => format!("{amount} {verb}."),
    }
}

/// A sentence on the cause, with a leading space. It ends with the group's `name`, which has the
/// status, and the code or the vendor's response. Scripts search the log for that.
fn cause(group: &Explained, name: &str) -> String {
    let meaning = match group.code {
        _ if group.lacks_kakao_channel => {
            "The destination's settings have no kakao_channel".to_owned()
        }
        None | Some(ReasonCode::Other) => return format!(" Details: {name}."),
        Some(ReasonCode::NoTemplate) if !group.missing_templates.is_empty() => {
            let names = Vec::from_iter(
                group
                    .missing_templates
                    .iter()
                    .map(|name| format!("{name:?}")),
            );
            let lack = if names.len() == 1 {
                "have no template"
            } else {
                "lack templates such as"
            };
            format!("The settings {lack} {}", names.join(", "))
        }
        // The first sentence has said that already.
        Some(ReasonCode::VendorRejected) if group.trouble.count == 1 => {
            "It will not be retried".to_owned()
        }
        Some(ReasonCode::VendorRejected) => "They will not be retried".to_owned(),
        // An accepted message has this reason only if its failure is assumed.
        Some(ReasonCode::Undelivered) if group.trouble.status == Status::Sent => {
            "No report of the fallback came within three days, so that may still have arrived"
                .to_owned()
        }
        Some(code) => code.meaning().trim_end_matches('.').to_owned(),
    };

    format!(" {meaning} ({name}).")
}

/// Sentences on what the delivery reports say, with a leading space.
fn reported_causes(group: &Explained) -> String {
    let mut text = String::new();
    for (code, count) in &group.reported.all {
        let meaning = code.meaning().trim_end_matches('.');
        if *count != group.trouble.count {
            text += &format!(" {count} of them:");
        }
        text += &format!(" {meaning} ({}).", code.as_str());
    }

    let account = &group.reported.of_account;
    if account.count > 0 {
        let fix = if account.causes == [ReasonCode::NoBalance] {
            "Top up"
        } else {
            "Fix"
        };
        text += &format!(
            " Undelivered messages are not sent again automatically. {fix} the account, then use `resend ID` for each."
        );
    }
    if group.lost_fallbacks > 0 {
        text += &format!(
            " For {}, the fallback text has no report, and probably did not go. To resend such a message, confirm it on the page, or with `resend` on a terminal, without --yes.",
            format::count(group.lost_fallbacks, "message", "messages")
        );
    }
    text
}

/// The command that lists the messages with this status that need attention.
fn listing(status: Status) -> String {
    match status {
        Status::Sent => "onceward queue --trouble --undelivered".to_owned(),
        Status::Failed | Status::Expired => format!("onceward queue --trouble --state {status}"),
        _ => format!("onceward queue --state {status}"),
    }
}
