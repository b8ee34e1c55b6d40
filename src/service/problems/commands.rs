//! The one command that `status` and an alert give for each kind of problem.
//!
//! It ends the problem, applies the fix that the advice names, or shows what is needed. It never
//! sends or drops a message.

use crate::model::problem::ProblemKind::{self, *};

/// `onceward check` tests the cause again, and prints the problem's whole advice.
const CHECK: &str = "onceward check";

/// The command for a problem, unless its detector knows a better one.
pub(super) fn usual(kind: ProblemKind, subject: &str) -> String {
    let command = match kind {
        AccountTrouble | DestinationDown | Throttled | FailingOver | BalanceLow
        | BalanceUnknown | ReportsFailing | VendorOptOutsFailing | SandboxVendor => {
            return format!("{CHECK} {subject}");
        }
        KindsWait | Late => return format!("onceward queue --state PENDING --dest {subject}"),
        SourceDrift => return format!("onceward migrate {subject} --sql"),

        UnknownOutcome => "onceward queue --state ERROR",
        Held => "onceward queue --state HELD",
        Parked => "onceward queue --state PARKED",
        Rejected => "onceward queue --trouble --state FAILED",
        Undelivered => "onceward queue --trouble --undelivered",
        Expired => "onceward queue --trouble --state EXPIRED",
        ToCall | NoResult | FarAhead | InputUnused => "onceward queue --trouble",

        Paused => "onceward resume",
        CertificateExpiring => "onceward reload",
        NotRunning => "sudo systemctl enable --now onceward",
        SourceUnusable => "onceward source list",
        AlertHookFailing => "onceward check --alerts",
        ErasureIncomplete => "onceward purge",
        BackupMissing => "sudo systemctl start onceward-backup",
        OffsiteFailing | OffsiteOverdue => "sudo onceward backup --offsite",
        ThreadFailed | Crashed => "journalctl -u onceward",
        ClockDiffers | ClockUntrusted => "timedatectl",

        InboxUnwritable | OutboxMoved | DiskFull | DiskLow | WalBlocked | SourceWarning
        | RowsMissed | OptOutsInvalid | EventWebhookFailing | SettingsInvalid | PeriodMissing
        | FallbackIncomplete => CHECK,

        // `adopt` resumes sending, so the opt-outs that a restore has lost must be added first.
        NeedsAdopt => CHECK,

        // The agent does not know the command of a job that has no file.
        JobFailed | JobOverdue | JobGap | JobCancelledMost | JobOutputDamaged | JobRefusalsKept
        | JobRefusalsDoubled => "",

        Stopping | OutageEnded => "",
    };
    command.to_owned()
}
