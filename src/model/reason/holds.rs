//! Why a message is HELD or PARKED. It can wait for several reasons at once, and lifting one leaves
//! the others.
//!
//! The list is stored as `CODE: detail; CODE: detail` in the `reason` column, so it also reaches
//! the outbox row, from which `adopt` and other agents read it. An operator's note is always last,
//! so no text in a note is ever taken for another hold.

use std::fmt;
use std::sync::LazyLock;

use super::{Reason, ReasonCode, markers};
use crate::model::lifecycle::Status;

const SEPARATOR: &str = "; ";

/// The reasons for which a message waits, at most one for each code.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(crate) struct Holds<'a>(Vec<Reason<'a>>);

/// When the rules are asked which holds a message gets.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Occasion {
    /// A producer has delivered it.
    Ingest,
    /// A list's upload has added or changed it.
    Upload,
    /// It is copied. The answer is for the copy.
    Resend,
    Release,
    /// It returns from ERROR to the queue, by `settle --not-sent` or a lookup.
    Return,
    /// The claim's gate for what has happened while an earlier attempt was in flight.
    Retry,
    /// The claim's gate after the message is rendered.
    Rendered,
    /// The claim's last gate before the limits.
    Claim,
}

/// A file in `src/store/inbox/rules/holds/`.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Rule {
    OtherLists,
    WholeList,
    OtherSources,
    Mocks,
    CorrectedNumber,
    OtherRegion,
    DayPassed,
}

/// What a bulk release does with a hold.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum InBulk {
    /// It lifts only this hold, which was put on all messages without regard to why they waited.
    LiftedAlone,
    Lifted,
    /// It lifts this hold unless another version of the key waits, or may have arrived.
    LiftedIfOnlyVersion,
    /// Only a release that names the message, or this hold, lifts it.
    Kept,
}

/// When a hold raises an alert.
#[derive(Clone, Copy, PartialEq)]
enum Alerts {
    /// Not if it is set in the turn of a person's action on the message, who then knows of it.
    UnlessCaused,
    /// Also in such a turn, because the person may expect the message to go.
    Always,
}

/// A row of the table in [`ReasonCode::hold_row`].
#[derive(Clone, Copy)]
struct HoldRow {
    in_bulk: InBulk,
    alerts: Alerts,
    /// `None` if only an event sets the hold: a command, a restore, a key conflict or a limit.
    rule: Option<(Rule, &'static [Occasion])>,
}

impl Occasion {
    /// The rules that the table names for this occasion, each once.
    pub(crate) fn rules(self) -> impl Iterator<Item = Rule> {
        static RULES: LazyLock<Vec<(Rule, &[Occasion])>> = LazyLock::new(|| {
            let rows = ReasonCode::ALL.iter().filter_map(|code| code.hold_row());
            let mut rules = Vec::new();
            for rule in rows.filter_map(|row| row.rule) {
                if !rules.contains(&rule) {
                    rules.push(rule);
                }
            }
            rules
        });

        let asked = RULES.iter().filter(move |(_, all)| all.contains(&self));
        asked.map(|(rule, _)| *rule)
    }
}

impl ReasonCode {
    /// The table of holds. It has no wildcard, so that a new code does not compile until it is
    /// classified. `src/store/inbox/rules/holds/mod.rs` says how to add a hold.
    #[rustfmt::skip]
    fn hold_row(self) -> Option<HoldRow> {
        use {Alerts::*, InBulk::*, Occasion::*, ReasonCode::*};
        let event = |in_bulk, alerts| Some(HoldRow { in_bulk, alerts, rule: None });
        // A rule can hold a message in the very turn in which a person sends it.
        let rule = |in_bulk, rule, when| Some(HoldRow { in_bulk, alerts: Always, rule: Some((rule, when)) });

        match self {
            Adopted           => event(LiftedAlone, UnlessCaused),
            MayBeSent         => event(LiftedAlone, UnlessCaused),
            // See also `Holds::OF_AGENT`.
            Hold              => event(Lifted, UnlessCaused),
            RowChanged        => event(Kept, UnlessCaused),
            NewJob            => event(Lifted, UnlessCaused),
            OtherContent      => event(LiftedIfOnlyVersion, UnlessCaused),
            TextCorrected     => event(LiftedIfOnlyVersion, UnlessCaused),
            LimitSameText     => event(Lifted, Always),
            LimitPerRecipient => event(Lifted, Always),
            LimitTotal        => event(Lifted, Always),

            RowInvalid | RefusedInList
                            => rule(Kept,   Rule::OtherLists,      &[Resend, Release, Return, Retry][..]),
            ListHold        => rule(Lifted, Rule::WholeList,       &[Upload, Return, Claim]),
            OtherSource     => rule(Kept,   Rule::OtherSources,    &[Ingest, Resend, Release, Return]),
            MockVendor      => rule(Lifted, Rule::Mocks,           &[Ingest, Resend, Return]),
            NumberCorrected => rule(Kept,   Rule::CorrectedNumber, &[Release, Return, Retry]),
            OtherRegion     => rule(Kept,   Rule::OtherRegion,     &[Resend, Release, Return, Rendered]),
            DayPassed       => rule(Kept,   Rule::DayPassed,       &[Resend, Release, Return, Claim]),

            Consent | OptOuts | Environment | Deadline | Window | QuietHours | MaxAge | Clock
            | KindWaits | NoRoute | NoDestination | Damaged | TooLong | InvalidRecipient
            | InvalidSender | InvalidCharacter | InvalidJson | MissingField | InvalidPayload
            | NoTemplate | MissingVariable | AdvertisingMarks | Unreachable | TlsFailed
            | Misconfigured | TooLate | Timeout | ConnectionLost | UnclearResponse | HtmlResponse
            | VendorBusy | AccessDenied | VendorRefused | VendorRejected | AgentDied | Internal
            | InDoubt | ClaimFailed | Reassigned | GivenAway | Outbox | Cancel | Settle | Paused
            | Withdrawn | RowRemoved | OriginalDelivered | AlreadyStarted | AlreadyEnded
            | PastDeadline | UnknownKey | Lookup | NeverReceived | Report | Delivered | Undelivered
            | DeliveryUncertain | UnknownReport | NoResult | Spam | RecipientBlocked | Blocklisted
            | NoKakaotalk | TemplateMismatch | UnknownTemplate | OutsideHours | RepeatLimit
            | NoBalance | AccountLimit | SourceLocked | SourceDenied | SourceMissing
            | SourceUnusable | SourceDrift | RowsMissed | RowsUnread | SourceRemoved
            | SourceStarting | OrderingKey | SourceReconciling | AgentMissing | InboxFailed | JobWait | Other => None,
        }
    }

    /// Whether this reason makes a message HELD. Any other reason that stops a waiting message
    /// makes it PARKED.
    pub(crate) fn is_hold(self) -> bool {
        self.hold_row().is_some()
    }

    /// What a bulk release does with this reason of a HELD or PARKED message.
    pub(crate) fn in_bulk(self) -> InBulk {
        self.hold_row().map_or(InBulk::Lifted, |row| row.in_bulk)
    }

    /// Whether this reason, in an outbox row, means that the message may have been sent.
    pub(crate) fn implies_doubt(self) -> bool {
        matches!(self, Self::Adopted | Self::MayBeSent)
    }

    fn quotes_a_note(self) -> bool {
        matches!(self, Self::Hold | Self::Cancel | Self::Settle)
    }

    /// The code's place in the list. Shared outboxes and earlier releases read only the first code,
    /// so that has to be the one that warns of a duplicate.
    fn position(self) -> u8 {
        match self {
            Self::Adopted | Self::MayBeSent | Self::Reassigned => 0,
            Self::OtherContent => 1,
            code if code.quotes_a_note() => 3,
            _ => 2,
        }
    }
}

/// The holds that the agent itself places with the code `HOLD`. **Never reword them:** only their
/// text tells them from an operator's, also in an outbox row and after a restore.
impl Holds<'_> {
    pub(crate) const AFTER_STOPPED_REMINDER: &'static str =
        "HOLD: an earlier reminder to this customer may have been held or cancelled";
    pub(crate) const ROW_RETURNED: &'static str = "HOLD: it was on hold when its row was removed";
    pub(crate) const BEHIND_UNRESOLVED: &'static str =
        "HOLD: it was waiting behind a message that was never resolved";
    /// Release 0.5.0 wrote this for [`Self::BEHIND_UNRESOLVED`].
    const BEHIND_UNDECIDED: &'static str =
        "HOLD: it has waited behind a message that nobody decided";

    /// Their table. A bulk release lifts them like any `HOLD`.
    const OF_AGENT: &'static [(&'static str, Alerts)] = &[
        (Self::AFTER_STOPPED_REMINDER, Alerts::UnlessCaused),
        (Self::ROW_RETURNED, Alerts::UnlessCaused),
        (Self::BEHIND_UNRESOLVED, Alerts::UnlessCaused),
        (Self::BEHIND_UNDECIDED, Alerts::UnlessCaused),
        (markers::FETCHED, Alerts::UnlessCaused),
    ];

    /// How the stored form of each hold begins that alerts also in the turn of a person's action.
    pub(crate) fn always_alerting() -> Vec<String> {
        let mut starts = Vec::new();
        for code in ReasonCode::ALL {
            if code.hold_row().map(|row| row.alerts) == Some(Alerts::Always) {
                starts.push(format!("{}:", code.as_str()));
            }
        }
        for (text, alerts) in Self::OF_AGENT {
            if *alerts == Alerts::Always {
                starts.push((*text).to_owned());
            }
        }
        starts
    }
}

impl<'a> Reason<'a> {
    /// The stored note, if `hold` has placed this hold. Without `--note`, it is [`markers::NO_NOTE`].
    pub(crate) fn operators_note(self) -> Option<&'a str> {
        let is_agents = Holds::OF_AGENT
            .iter()
            .any(|(text, _)| Reason::parse(text) == self);
        (self.code == ReasonCode::Hold && !is_agents).then_some(self.detail)
    }
}

impl<'a> Holds<'a> {
    pub(crate) fn parse(stored: Option<&'a str>) -> Self {
        let mut rest = stored.unwrap_or_default();
        let mut reasons = Vec::new();
        while !rest.is_empty() {
            let end = match start_of_next(rest) {
                // A note extends to the end, whatever it contains.
                Some(_) if Reason::parse(rest).code.quotes_a_note() => None,
                end => end,
            };
            reasons.push(Reason::parse(&rest[..end.unwrap_or(rest.len())]));
            rest = end.map_or("", |end| &rest[end + SEPARATOR.len()..]);
        }
        Self(reasons)
    }

    /// Why a message with this status and reason waits. Empty unless it is HELD or PARKED.
    pub(crate) fn of(status: Status, reason: Option<&'a str>) -> Self {
        Self::parse(reason.filter(|_| matches!(status, Status::Held | Status::Parked)))
    }

    /// The status of a waiting message with these reasons.
    pub(crate) fn status(&self) -> Status {
        if self.iter().any(|reason| reason.code.is_hold()) {
            Status::Held
        } else if self.is_empty() {
            Status::Pending
        } else {
            Status::Parked
        }
    }

    /// Adds reasons. Each replaces an earlier one with its code.
    pub(crate) fn with(mut self, more: &Self) -> Self {
        self.0.retain(|known| !more.has(known.code));
        self.0.extend(&more.0);
        self.0.sort_by_key(|reason| reason.code.position());
        self
    }

    pub(crate) fn without(mut self, code: ReasonCode) -> Self {
        self.0.retain(|known| known.code != code);
        self
    }

    pub(crate) fn only(mut self, is_kept: impl Fn(ReasonCode) -> bool) -> Self {
        self.0.retain(|known| is_kept(known.code));
        self
    }

    pub(crate) fn has(&self, code: ReasonCode) -> bool {
        self.iter().any(|reason| reason.code == code)
    }

    pub(crate) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = Reason<'a>> {
        self.0.iter().copied()
    }
}

/// The position of the first separator that a known code follows.
fn start_of_next(stored: &str) -> Option<usize> {
    stored
        .match_indices(SEPARATOR)
        .map(|(at, _)| at)
        .find(|at| {
            let prefix = stored[at + SEPARATOR.len()..].split_once(": ");
            prefix.is_some_and(|(prefix, _)| ReasonCode::from_prefix(prefix).is_some())
        })
}

impl fmt::Display for Holds<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let parts: Vec<String> = self
            .iter()
            .map(|reason| reason.code.with(reason.detail))
            .collect();
        f.write_str(&parts.join(SEPARATOR))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn holds(stored: &str) -> Holds<'_> {
        Holds::parse(Some(stored))
    }

    #[test]
    fn lifting_one_hold_leaves_the_others_unchanged() {
        for stored in [
            "HOLD: wrong price; ask Kim",
            "TOO_LONG: 91 bytes; at most 90",
            "OTHER_CONTENT: x; HOLD: y",
        ] {
            let adopted = holds(stored).with(&holds("ADOPTED: restored")).to_string();
            assert_eq!(adopted, format!("ADOPTED: restored; {stored}"));
            assert_eq!(
                holds(&adopted).without(ReasonCode::Adopted).to_string(),
                stored
            );
        }
    }

    #[test]
    fn the_agents_own_holds_are_no_operators() {
        for (stored, note) in [
            ("HOLD: wrong price", Some("wrong price")),
            ("HOLD: no reason given", Some("no reason given")),
            ("HOLD: it was on hold when its row was removed", None),
            (
                "HOLD: it has waited behind a message that nobody decided",
                None,
            ),
            (
                "HOLD: it was waiting behind a message that was never resolved",
                None,
            ),
            (
                "HOLD: an earlier reminder to this customer may have been held or cancelled",
                None,
            ),
            ("HOLD: fetched from the shared outbox", None),
            ("LIMIT_TOTAL: wrong price", None),
        ] {
            assert_eq!(Reason::parse(stored).operators_note(), note, "{stored}");
        }
    }

    #[test]
    fn a_note_cannot_pass_for_a_hold() {
        let stored = holds("HOLD: x; ADOPTED: y")
            .with(&holds("ROW_CHANGED: z"))
            .to_string();
        let codes: Vec<_> = holds(&stored).iter().map(|reason| reason.code).collect();
        assert_eq!(codes, [ReasonCode::RowChanged, ReasonCode::Hold]);
    }
}
