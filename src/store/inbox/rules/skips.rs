//! The one rule for the messages that a bulk action leaves to a person.
//!
//! | A message is skipped if | `resend` | `release --all --replace` | `release --restored` |
//! |---|---|---|---|
//! | A newer version of its key is waiting | yes | yes | yes |
//! | Its original was cancelled with a job's first run | yes | yes | yes |
//! | Its application has taken it back | | yes | |
//! | A bulk cancellation has matched it after its request | yes | | |
//! | Its list is on hold | yes | | |
//! | A correction had another number, and nobody has decided on it | yes | | |
//! | The vendor has called its number invalid | yes | | |
//! | Its destination has `bulk_resend = false` | yes | | |
//! | It would have expired by now, had it waited | yes | | |
//! | It is a copy | yes, but the page resends one that the account has lost | | |
//! | Another message has its number and text (`same_text.rs`) | yes | | |
//!
//! A skipped message is unchanged, so it still needs attention, and its id still sends it. The rule
//! is asked only about messages that the action could change, so a skip never hides an error.

use rusqlite::{Connection, Result};

use super::causes::is_account_blamed;
use super::handled::is_result_handled;
use super::holds::whole_list::ListHold;
use super::resend::{Proof, forbidding_bulk_resend, has_invalid_number, is_advisable};
use super::same_text::SameTexts;
use super::{latest, lost_fallback, versions};
use crate::base::clock::{self, Now};
use crate::base::text::shell;
use crate::config::Settings;
use crate::model::message::MessageId;
use crate::model::{first, reason};
use crate::policy::{Policy, route};
use crate::store::inbox::record::age;
use crate::store::inbox::{Fact, Record};

/// A bulk action that follows the rule.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Bulk {
    Resend,
    /// "Send all again". A person confirms each round, so it cannot loop as a script could.
    ResendOnPage,
    Replace,
    Restored,
}

/// Why a bulk action leaves a message unchanged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Skip {
    #[error("a newer version is waiting. See `onceward show {}`", shell::quoted(.0.as_str()))]
    NewerVersion(MessageId),
    #[error("a correction with its key had another number")]
    NumberCorrected,
    #[error("its original was cancelled with its job's first run")]
    FirstRunCancelled,
    #[error("its application has taken this version back")]
    TakenBack,
    #[error("it has matched a bulk cancellation")]
    MatchedCancellation,
    #[error("its list is on hold")]
    ListOnHold,
    #[error("the vendor says that its number is invalid")]
    InvalidNumber,
    /// The destination with this name has `bulk_resend = false`.
    #[error("the destination {0} has `bulk_resend = false`")]
    NoBulkResend(String),
    /// Otherwise repeating `resend` would copy the copies that have failed again.
    #[error("it is a resent copy that has failed too")]
    Copy,
    /// It would have expired for this reason.
    #[error("it is out of date, and would have expired by now: {}", reason::detail(.0))]
    OutOfDate(String),
    /// See [`SameTexts::find`]. A resend asks that last, because it depends on the resend's other copies.
    #[error(
        "another message with the same number and text has gone, may have, or is queued or on hold: see `onceward show {}`. If that one is enough, close this one with `onceward handled`",
        shell::quoted(.0.as_str())
    )]
    SameText(MessageId),
}

impl Bulk {
    pub(crate) fn skip(
        self,
        inbox: &Connection,
        record: &Record,
        settings: &Settings,
    ) -> Result<Option<Skip>> {
        let is_resend = matches!(self, Self::Resend | Self::ResendOnPage);
        if is_resend && has_matched_cancellation(inbox, record.message.message_id.as_str())? {
            return Ok(Some(Skip::MatchedCancellation));
        }
        if is_resend && ListHold::of(inbox, &record.message.dedup_key)?.is_some() {
            return Ok(Some(Skip::ListOnHold));
        }
        if is_resend && let Some(destination) = forbidding_bulk_resend(inbox, record, settings)? {
            return Ok(Some(Skip::NoBulkResend(destination)));
        }
        if self.skips_as_copy(inbox, record)? {
            return Ok(Some(Skip::Copy));
        }
        if self == Self::Replace && latest::is_taken_back(inbox, record)? {
            return Ok(Some(Skip::TakenBack));
        }
        if let Some(newer) = newer_version(inbox, record, settings)? {
            return Ok(Some(Skip::NewerVersion(newer)));
        }
        let id = record.message.message_id.as_str();
        if is_resend && Fact::NumberCorrected.is_true_of(inbox, id)? {
            return Ok(Some(Skip::NumberCorrected));
        }
        if let Some(original) = versions::cancelled_original(inbox, record)?
            && is_of_first_run(inbox, &original)?
        {
            return Ok(Some(Skip::FirstRunCancelled));
        }

        Ok(match self {
            Self::Resend | Self::ResendOnPage if has_invalid_number(inbox, record)? => {
                Some(Skip::InvalidNumber)
            }
            Self::Resend | Self::ResendOnPage => {
                expiry(inbox, record, settings)?.map(Skip::OutOfDate)
            }
            Self::Replace | Self::Restored => None,
        })
    }

    pub(crate) fn skips_as_copy(self, inbox: &Connection, record: &Record) -> Result<bool> {
        Ok(match self {
            Self::Resend => record.is_copy(),
            Self::ResendOnPage => record.is_copy() && !is_account_blamed(inbox, record.id)?,
            Self::Replace | Self::Restored => false,
        })
    }
}

/// The newest waiting version that the application has named after this message.
pub(crate) fn newer_version(
    inbox: &Connection,
    record: &Record,
    settings: &Settings,
) -> Result<Option<MessageId>> {
    // Such a route prefers a first text that can still go to any later one for its recipient.
    let is_preferred = record.status.is_waiting()
        && record.relation.is_none()
        && route::keeps_first(settings, &record.message.kind);
    let identity = |Record { message, .. }: &Record| {
        first::identity(&message.kind, &message.recipient, &message.payload)
    };

    let mut newer = latest::newer_versions(inbox, record)?;
    newer.retain(|other| other.status.is_waiting());
    if is_preferred {
        newer.retain(|other| identity(other) != identity(record));
    }
    Ok(newer.pop().map(|newest| newest.message.message_id))
}

/// Whether the page's "Send all again" covers the message, judging by what is stored.
pub(crate) fn is_offered_in_bulk(
    inbox: &Connection,
    record: &Record,
    settings: &Settings,
    texts: &mut SameTexts,
) -> Result<bool> {
    let id = record.message.message_id.as_str();

    Ok(Bulk::ResendOnPage.skip(inbox, record, settings)?.is_none()
        && !is_result_handled(inbox, id, record.status, record.delivery())?
        && is_advisable(inbox, record, Proof::WithoutFallback)?
        && texts.find(inbox, record, settings)?.is_none())
}

/// See [`Fact::MatchedCancellation`].
pub(crate) fn has_matched_cancellation(inbox: &Connection, message_id: &str) -> Result<bool> {
    Fact::MatchedCancellation.is_true_of(inbox, message_id)
}

/// Which of the messages that a vendor has, or may have, are meant.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Failure {
    Known,
    /// Also those whose outcome or report is still open.
    Possible,
}

/// Those of these rows that have such a failure, and still have their text. Most of a history is
/// delivered or wiped, so this is much cheaper than reading each record.
pub(crate) fn with_failure(inbox: &Connection, ids: &[i64], failure: Failure) -> Result<Vec<i64>> {
    let has_failure = match failure {
        Failure::Known => format!(
            "status = 'FAILED' OR delivery IS NOT NULL OR {}",
            lost_fallback::without_result_sql()
        ),
        Failure::Possible => "TRUE".into(),
    };
    let sql = format!(
        "SELECT id FROM (SELECT value AS wanted FROM json_each(?1)) CROSS JOIN inbox ON id = wanted
          WHERE status IN ('SENDING', 'ERROR', 'SENT', 'FAILED') AND fingerprint IS NULL AND delivery IS NOT 'DELIVERED' AND ({has_failure})"
    );

    let mut statement = inbox.prepare_cached(&sql)?;
    let found = statement.query_map([serde_json::json!(ids).to_string()], |row| row.get(0))?;
    found.collect()
}

/// The reason for which the message would expire, if it were still queued.
fn expiry(inbox: &Connection, record: &Record, settings: &Settings) -> Result<Option<String>> {
    // An untrusted clock counts too, because a skip loses nothing.
    let now = Now::sure(clock::wall_ms());
    let age_from_ms = age::start_of_copy_ms(inbox, record)?;
    Ok(Policy::new(settings).expiry(&record.outgoing(), age_from_ms, now))
}

/// Whether a new job has held the message, and nobody has released it since.
fn is_of_first_run(inbox: &Connection, record: &Record) -> Result<bool> {
    let id = record.message.message_id.as_str();
    Ok(Fact::HeldByJob.is_true_of(inbox, id)? && !Fact::Released.is_true_of(inbox, id)?)
}
