//! Whether an opt-out covers a message. An opt-out names a recipient, and can be limited to a
//! destination, a channel or a class.

use serde::{Deserialize, Serialize};

use super::{channel, opt_out_validity};
use crate::config::{Settings, job_file};
use crate::model::content::{self, Native};
use crate::model::message::{Class, Message};
use crate::model::reason::ReasonCode;
use crate::model::recipient::{self, Region};

/// The scope of an opt-out. An empty field matches everything.
#[derive(
    Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize, clap::Args, schemars::JsonSchema,
)]
#[schemars(rename = "OptOutScope")]
#[serde(default, deny_unknown_fields)]
pub struct OptOut {
    /// Only messages to this destination
    #[arg(
        long = "dest",
        value_name = "NAME",
        default_value = "",
        hide_default_value = true
    )]
    pub destination: String,
    /// Only this channel: sms (includes lms and mms), kakao, alimtalk, rcs, ntalk, or a payload
    /// type
    #[arg(
        long,
        value_name = "TYPE",
        default_value = "",
        hide_default_value = true
    )]
    pub channel: String,
    /// Only TRANSACTIONAL or ADVERTISING
    #[arg(long, default_value = "", hide_default_value = true)]
    pub class: String,
    /// Set if this is no opt-out, but a refusal that this job has read.
    #[serde(skip)]
    #[arg(skip)]
    pub job: Option<String>,
}

impl From<&job_file::OptOuts> for OptOut {
    fn from(options: &job_file::OptOuts) -> Self {
        Self {
            destination: options.dest.clone(),
            channel: options.channel.clone(),
            class: options.class.clone().unwrap_or_default(),
            job: None,
        }
    }
}

/// In the reason of a skipped message, the words before the name of the job that refuses it.
const BY_JOB: &str = ", according to the job ";

/// The job that the detail of a `CONSENT` reason names.
pub(crate) fn refusing_job(detail: &str) -> Option<&str> {
    let (_, rest) = detail.split_once(BY_JOB)?;
    rest.split(". ").next()
}

/// The keys under which opt-outs of the message's recipient are indexed. The first is the number
/// that it is sent to.
pub(crate) fn keys(message: &Message, region: Region) -> Vec<String> {
    recipient::keys_with_payload(&message.recipient, &message.payload, region)
}

/// The reason to skip a rendered message, if one of its recipient's opt-outs covers it. One with an
/// unknown channel covers all channels.
pub(crate) fn judge_at(
    settings: &Settings,
    opt_outs: &[OptOut],
    message: &Message,
) -> Option<String> {
    if opt_outs.is_empty() {
        return None;
    }

    let opt_outs = &Vec::from_iter(opt_outs.iter().map(|scope| {
        let mut scope = scope.clone();
        if opt_out_validity::has_unknown_channel(&scope, settings) {
            scope.channel.clear();
        }
        scope
    }));
    match settings.neutral_destination(message.destination.as_str()) {
        Some(_) => first_reason(opt_outs, message, &channels(message)),
        None => judge(opt_outs, message),
    }
}

/// Like [`judge_at`], for a payload that is passed on unchanged. A field named `text` does not make
/// it an SMS.
pub(crate) fn judge(opt_outs: &[OptOut], message: &Message) -> Option<String> {
    first_reason(opt_outs, message, &native_channels(message))
}

fn first_reason(opt_outs: &[OptOut], message: &Message, channels: &[String]) -> Option<String> {
    opt_outs
        .iter()
        .find(|opt_out| opt_out.covers(message, channels))
        .map(OptOut::reason)
}

/// The main channel of a rendered message, then its fallbacks. Empty if the payload names none.
pub(crate) fn channels(message: &Message) -> Vec<String> {
    match content::channels(message) {
        Some(channels) => channels.into_iter().map(str::to_owned).collect(),
        None => native_channels(message),
    }
}

fn native_channels(message: &Message) -> Vec<String> {
    Native::parse(&message.payload)
        .channels()
        .map(str::to_owned)
        .collect()
}

impl OptOut {
    /// All advertising. It stands in for the scope of a job that has recorded none.
    pub(crate) fn advertising() -> Self {
        Self {
            class: Class::Advertising.as_str().to_owned(),
            ..Self::default()
        }
    }

    fn covers(&self, message: &Message, channels: &[String]) -> bool {
        self.covers_destination(message.destination.as_str())
            && Class::parse(&self.class).is_none_or(|class| class == message.class)
            && (self.covers_all_channels() || self.covers_channel(channels))
    }

    pub(crate) fn covers_all_channels(&self) -> bool {
        channel::normalize(&self.channel).is_empty()
    }

    pub(crate) fn covers_destination(&self, name: &str) -> bool {
        let own = self.destination.trim();
        own.is_empty() || own.eq_ignore_ascii_case(name)
    }

    /// Whether this scope covers every message that `other` covers.
    pub(crate) fn includes(&self, other: &Self) -> bool {
        self.covers_destination(&other.destination)
            && (self.class.is_empty() || self.class == other.class)
            && (self.covers_all_channels()
                || channel::normalize(&self.channel) == channel::normalize(&other.channel))
    }

    /// The part of this scope that is advertising, if it has any.
    pub(crate) fn only_advertising(&self) -> Option<Self> {
        let advertising = Self {
            class: Class::Advertising.as_str().to_owned(),
            ..self.clone()
        };
        self.includes(&advertising).then_some(advertising)
    }

    /// Whether both are spellings of the same scope.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        self.destination
            .trim()
            .eq_ignore_ascii_case(other.destination.trim())
            && self.class == other.class
            && channel::normalize(&self.channel) == channel::normalize(&other.channel)
    }

    /// Whether the opt-out covers any of a message's channels, including its fallbacks. A payload
    /// that names no channel is covered.
    fn covers_channel(&self, channels: &[String]) -> bool {
        channels.is_empty()
            || channels
                .iter()
                .any(|name| channel::covers(&self.channel, name))
    }

    fn reason(&self) -> String {
        let parts = [
            ("destination", &self.destination),
            ("channel", &self.channel),
            ("class", &self.class),
        ];
        let parts = parts
            .iter()
            .filter(|(_, value)| !value.is_empty())
            .map(|(name, value)| format!(" of {name} {value}"));

        let mut detail = format!("this customer has opted out{}", parts.collect::<String>());
        if let Some(job) = &self.job {
            detail += &format!(
                "{BY_JOB}{job}. If she agrees, change her flag in the shop's software. If that is yes already, see `onceward suppress list NUMBER`"
            );
        }
        ReasonCode::Consent.with(detail)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::model::message::{Class, DestinationName};

    fn message(class: Class, recipient: &str, payload: &str) -> Message {
        Message {
            class,
            destination: DestinationName::new("biz"),
            recipient: recipient.into(),
            payload: payload.into(),
            ..Message::for_tests("ow-1")
        }
    }

    #[test]
    fn an_opt_out_reaches_as_far_as_it_says() {
        let sms = r#"{"type":"sms"}"#;
        let lms = r#"{"type":"LMS"}"#;
        let at = r#"{"type":"at"}"#;
        let at_then_sms = r#"{"type":"at","resend":{"first":"rcs","second":"sms"}}"#;
        let bare = r#"{"x":1}"#;
        let ad = Class::Advertising;
        let tx = Class::Transactional;
        for (opt_out, class, payload, skipped) in [
            (("", "", ""), tx, bare, true),
            (("", "", ""), ad, sms, true),
            (("biz", "", ""), tx, sms, true),
            (("other", "", ""), tx, sms, false),
            (("", "", "ADVERTISING"), ad, sms, true),
            (("", "", "ADVERTISING"), tx, sms, false),
            (("", "sms", ""), tx, sms, true),
            (("", "SMS", ""), tx, lms, true),
            (("", "mms", ""), tx, sms, true),
            (("", "sms", ""), tx, at, false),
            (("", "sms", ""), tx, at_then_sms, true),
            (("", "at", ""), tx, at_then_sms, true),
            (("", "sms", ""), tx, bare, true),
            (("biz", "sms", "ADVERTISING"), ad, sms, true),
            (("biz", "sms", "ADVERTISING"), tx, sms, false),
            (("other", "sms", "ADVERTISING"), ad, sms, false),
        ] {
            let (destination, channel, kind) = opt_out;
            let row = scope(destination, channel, kind);
            let reason = judge(&[row], &message(class, "010-0000-0001", payload));
            assert_eq!(
                reason.is_some(),
                skipped,
                "{opt_out:?} {class:?} {payload}: {reason:?}"
            );
            assert!(
                reason.is_none_or(
                    |reason| reason.starts_with("CONSENT: ") && !reason.contains("0100")
                )
            );
        }
    }

    fn scope(destination: &str, channel: &str, class: &str) -> OptOut {
        OptOut {
            destination: destination.into(),
            channel: channel.into(),
            class: class.into(),
            job: None,
        }
    }

    #[test]
    fn a_scope_covers_its_messages_however_it_is_spelled() {
        let sms = message(Class::Transactional, "01000000001", r#"{"type":"sms"}"#);

        for scope in [
            scope(" BIZ ", "", ""),
            scope(" ", "all", ""),
            scope("", "", "damaged"),
        ] {
            assert!(
                judge(std::slice::from_ref(&scope), &sms).is_some(),
                "{scope:?}"
            );
        }
    }

    #[test]
    fn any_of_the_opt_outs_of_a_recipient_stops_a_message() {
        let sms = message(Class::Transactional, "01000000001", r#"{"type":"sms"}"#);
        let opt_outs = [scope("other", "", ""), scope("", "sms", "")];

        assert!(judge(&opt_outs, &sms).is_some());
    }

    #[test]
    fn a_payload_has_neutral_channels_only_at_a_destination_that_reads_it_so() {
        let plain = "[[destination]]\nname = 'biz'\ntype = 'http'\nurl = 'https://d.example'\n";
        let neutral = format!("{plain}payload = 'neutral'\nbody = '{{{{ text }}}}'");
        let text = r#"{"text":"hello"}"#;
        let talk_or_text = r#"{"alimtalk":{"template":"T","text":"talk"},"text":"hello"}"#;

        for (settings, payload, channel, is_skipped) in [
            (plain, text, "kakao", true), // its channel is unknown
            (&neutral, text, "kakao", false),
            (&neutral, text, "sms", true),
            (&neutral, talk_or_text, "kakao", true),
            (&neutral, talk_or_text, "sms", true),
            (&neutral, r#"{"type":"at"}"#, "sms", false),
        ] {
            let settings: Settings = settings.parse().expect("valid");
            let message = message(Class::Transactional, "01000000001", payload);

            let reason = judge_at(&settings, &[scope("", channel, "")], &message);
            assert_eq!(reason.is_some(), is_skipped, "{payload} {channel}");
        }
    }

    #[test]
    fn scopes_are_the_same_only_if_each_part_means_the_same() {
        let own = scope("biz", "sms", "ADVERTISING");

        assert!(own.is_same(&scope(" BIZ ", "lms", "ADVERTISING")));
        assert!(!own.is_same(&scope("", "sms", "ADVERTISING")));
        assert!(!own.is_same(&scope("biz", "", "ADVERTISING")));
        assert!(!own.is_same(&scope("biz", "sms", "")));
    }

    #[test]
    fn only_who_is_listed_gets_nothing() {
        let listed = recipient::keys("+1 212 555 0100", Region::KOREA);
        for (recipient, payload, skipped) in [
            ("212-555-0100", r#"{"country":"1"}"#, true),
            ("212-555-0100", r#"{"a":{"country":"1"}}"#, false),
            ("212-555-0101", r#"{"country":"1"}"#, false),
        ] {
            let keys = keys(
                &message(Class::Transactional, recipient, payload),
                Region::KOREA,
            );
            let is_listed = keys.iter().any(|key| listed.contains(key));
            assert_eq!(is_listed, skipped, "{recipient} {payload}");
        }
    }
}
