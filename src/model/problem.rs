//! What can be wrong with an agent. `service::problems` finds the problems, and `status`, `check`,
//! alerts, metrics, the API, the page and SQL all render that one list.

use serde::{Deserialize, Serialize};

use crate::base::named::named_enum;
use crate::model::condition::Scope;
use crate::model::reason::ReasonCode;

named_enum! {
    /// The kind of a problem. Problems of equal severity are listed in this order.
    ProblemKind {
        /// The agent was told to stop, and waits for requests in flight.
        Stopping = "STOPPING",
        /// The data is a copy or was restored.
        NeedsAdopt = "NEEDS_ADOPT",
        /// No agent is running.
        NotRunning = "NOT_RUNNING",
        /// `inbox.db` cannot be written, or was moved or replaced.
        InboxUnwritable = "INBOX_UNWRITABLE",
        /// `outbox.db`, which has the opt-out list, was moved or replaced, or its `-wal` or `-shm`
        /// was.
        OutboxMoved = "OUTBOX_MOVED",
        /// Less than 64 MiB are free.
        DiskFull = "DISK_FULL",
        /// A thread of the agent failed within the last two minutes.
        ThreadFailed = "THREAD_FAILED",
        /// The agent has started within the last hour after a crash, a kill or a power cut.
        Crashed = "CRASHED",
        /// An operator has paused a destination, or `ALL`.
        Paused = "PAUSED",
        /// The vendor refuses the account, or its credit is used up.
        AccountTrouble = "ACCOUNT_TROUBLE",
        /// A destination is unreachable, or its requests have unknown outcomes.
        DestinationDown = "DESTINATION_DOWN",
        /// The vendor has asked the agent to slow down.
        Throttled = "THROTTLED",
        /// Messages of some kinds wait, because their requests had unknown outcomes.
        KindsWait = "KINDS_WAIT",
        /// A destination's messages are sent through its fallback.
        FailingOver = "FAILING_OVER",
        /// A message has been due for longer than `[alert] backlog_age`, or must wait over a day for
        /// an earlier one.
        Late = "LATE",
        /// An outbox's schema has drifted.
        SourceDrift = "SOURCE_DRIFT",
        /// An outbox cannot be read.
        SourceUnusable = "SOURCE_UNUSABLE",
        /// An outbox works, but its relay has a warning.
        SourceWarning = "SOURCE_WARNING",
        /// Rows of a followed table were missed, within the last seven days.
        RowsMissed = "ROWS_MISSED",
        /// The last run of a job has failed.
        JobFailed = "JOB_FAILED",
        /// A job has not succeeded within its `--overdue`.
        JobOverdue = "JOB_OVERDUE",
        /// A job has caught up, within the last day, after a gap of over a day.
        JobGap = "JOB_GAP",
        /// A job has cancelled most of its list within the last day.
        JobCancelledMost = "JOB_CANCELLED_MOST",
        /// The last run of a job has succeeded, but its output seems damaged.
        JobOutputDamaged = "JOB_OUTPUT_DAMAGED",
        /// A job of opt-outs ends no refusal until a person confirms, because one run would have ended many.
        JobRefusalsKept = "JOB_REFUSALS_KEPT",
        /// A run has more than doubled a job's refusals within the last day.
        JobRefusalsDoubled = "JOB_REFUSALS_DOUBLED",
        /// Input was refused or partly ignored, within the last seven days.
        InputUnused = "INPUT_UNUSED",
        /// Some opt-outs cannot match any message.
        OptOutsInvalid = "OPT_OUTS_INVALID",
        /// Messages are in ERROR.
        UnknownOutcome = "UNKNOWN_OUTCOME",
        /// Messages are HELD.
        Held = "HELD",
        /// Messages are PARKED.
        Parked = "PARKED",
        /// Messages FAILED in the last seven days, and were not resent.
        Rejected = "REJECTED",
        /// Messages were not delivered in the last seven days, and were not resent.
        Undelivered = "UNDELIVERED",
        /// Messages EXPIRED in the last seven days, and were not resent.
        Expired = "EXPIRED",
        /// An update of a list has outdated messages that their customers may have.
        ToCall = "TO_CALL",
        /// Messages are scheduled for over ten years from now.
        FarAhead = "FAR_AHEAD",
        /// A destination's client certificate expires within a month, or has expired.
        CertificateExpiring = "CERTIFICATE_EXPIRING",
        /// An account's balance is below `low_balance`.
        BalanceLow = "BALANCE_LOW",
        /// An account's balance cannot be fetched.
        BalanceUnknown = "BALANCE_UNKNOWN",
        /// Delivery reports cannot be fetched.
        ReportsFailing = "REPORTS_FAILING",
        /// Accepted messages have had no result for a day.
        NoResult = "NO_RESULT",
        /// A vendor's opt-out list cannot be fetched.
        VendorOptOutsFailing = "VENDOR_OPT_OUTS_FAILING",
        /// Alerts or heartbeats do not reach a hook.
        AlertHookFailing = "ALERT_HOOK_FAILING",
        /// Events do not reach the application in time.
        EventWebhookFailing = "EVENT_WEBHOOK_FAILING",
        /// A reload has found the settings invalid, so the next start would fail.
        SettingsInvalid = "SETTINGS_INVALID",
        /// The last off-site copy has failed, or could not be read back.
        OffsiteFailing = "OFFSITE_FAILING",
        /// An off-site copy, its proof or the expiry of old snapshots is overdue.
        OffsiteOverdue = "OFFSITE_OVERDUE",
        /// A restore has lost a period that no operator has accounted for, so new messages of lists
        /// and jobs are held.
        PeriodMissing = "PERIOD_MISSING",
        /// Less than `[alert] disk_free` is free.
        DiskLow = "DISK_LOW",
        /// Another process keeps a database's write-ahead log from shrinking.
        WalBlocked = "WAL_BLOCKED",
        /// The clock is not synchronised, and differs from another machine's by over ten minutes.
        ClockDiffers = "CLOCK_DIFFERS",
        /// The clock may be wrong.
        ClockUntrusted = "CLOCK_UNTRUSTED",
        /// A destination is the mock vendor.
        SandboxVendor = "SANDBOX_VENDOR",
        /// An outage has ended within the last day.
        OutageEnded = "OUTAGE_ENDED",
        /// No backup was made in the last two days.
        BackupMissing = "BACKUP_MISSING",
        /// A route's advertising cannot fail over.
        FallbackIncomplete = "FALLBACK_INCOMPLETE",
        /// Fragments of deleted text may remain in the database files.
        ErasureIncomplete = "ERASURE_INCOMPLETE",
    }
}

impl ProblemKind {
    /// The kinds of problems with messages that an operator can mark as handled. The others need a
    /// decision.
    pub(crate) const TO_HANDLE: [Self; 6] = [
        Self::ToCall,
        Self::Rejected,
        Self::Undelivered,
        Self::Expired,
        Self::NoResult,
        Self::FarAhead,
    ];

    /// Whether it stops all sending. A pause is not a fault, and does not count.
    pub(crate) fn suspends(self) -> bool {
        use ProblemKind::*;
        matches!(
            self,
            Stopping | NeedsAdopt | NotRunning | InboxUnwritable | OutboxMoved | DiskFull
        )
    }
}

named_enum! {
    /// How urgent a problem is, the most urgent first.
    Severity {
        /// Messages are not being sent, or an opt-out can be missed.
        Critical = "critical",
        /// Sending continues or was paused on purpose, but an operator should look.
        Warning = "warning",
        /// Advice for the administrator.
        Notice = "notice",
    }
}

/// Something that is wrong now. Its texts contain no recipient or message text, and may be reworded
/// at any time.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize, schemars::JsonSchema)]
pub struct Problem {
    /// What kind of problem it is.
    pub kind: ProblemKind,
    /// The destination, source, thread, hook or file that it is about. Empty for the agent as a
    /// whole.
    pub subject: String,
    /// `critical`, `warning` or `notice`.
    pub severity: Severity,
    /// When it began or was first noticed, UTC milliseconds.
    pub since_ms: i64,
    /// The number of messages, for a problem with messages. Counted up to 10,000.
    pub count: Option<u32>,
    /// The cause, for a destination or a source.
    pub reason_code: Option<ReasonCode>,
    /// What is wrong.
    pub headline: String,
    /// The cause in words. May be empty.
    pub detail: String,
    /// What to do.
    pub action: String,
    /// The one command that helps most. Empty if there is none.
    #[serde(default)]
    pub(crate) command: String,
    /// The destination that has taken over, for the page's own wording of FAILING_OVER.
    #[serde(skip)]
    pub(crate) fallback: Option<String>,
    /// The size of the difference, for the page's own wording of CLOCK_DIFFERS.
    #[serde(skip)]
    pub(crate) difference_minutes: Option<u64>,
    /// The number of its newest case, if each new one is to raise an alert.
    #[serde(skip)]
    pub(crate) newest: Option<i64>,
    /// The end of the certificate, for the page's own wording of CERTIFICATE_EXPIRING.
    #[serde(skip)]
    pub(crate) expires_ms: Option<i64>,
    /// Whether another server has continued the off-site copy, for the page's own wording of
    /// NEEDS_ADOPT.
    #[serde(skip)]
    pub(crate) may_be_replaced: bool,
    /// Whether the databases are new and await a restore, for the same wording.
    #[serde(skip)]
    pub(crate) may_lack_opt_outs: bool,
    /// The administrator's steps, such as the way back from a loss, for a Korean alert.
    #[serde(skip)]
    pub(crate) korean_steps: Option<String>,
}

impl Problem {
    /// The destination that the problem concerns, if any. The kind decides, because another subject
    /// can have a destination's name.
    pub(crate) fn destination(&self) -> Option<&str> {
        use ProblemKind::*;
        let is_about_one = matches!(
            self.kind,
            Paused
                | AccountTrouble
                | DestinationDown
                | Throttled
                | KindsWait
                | FailingOver
                | Late
                | CertificateExpiring
                | BalanceLow
                | BalanceUnknown
                | ReportsFailing
                | NoResult
                | VendorOptOutsFailing
                | SandboxVendor
        );

        let name = self.subject.as_str();
        (is_about_one && Scope::parse(name) != Scope::All).then_some(name)
    }

    /// The headline and the detail, without a final full stop.
    pub(crate) fn what(&self) -> String {
        if self.detail.is_empty() {
            self.headline.clone()
        } else {
            format!("{}: {}", self.headline, self.detail)
        }
    }

    /// The detail and the action, without a final full stop.
    pub(crate) fn explanation(&self) -> String {
        if self.detail.is_empty() {
            self.action.clone()
        } else {
            format!("{}. {}", self.detail, self.action)
        }
    }

    /// The headline, the detail and the action, as sentences.
    pub(crate) fn text(&self) -> String {
        format!("{}. {}.", self.what(), self.action)
    }
}
