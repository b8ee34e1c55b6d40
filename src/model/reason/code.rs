//! The list of reason codes. Their spelling is stored, matched in SQL and published as
//! `reason_code`, so it never changes.

use std::fmt::Display;

use serde::{Deserialize, Serialize};

macro_rules! codes {
    ($($(#[doc = $meaning:literal])+ $(#[serde($option:ident)])? $name:ident = $stored:literal,)*) => {
        /// The cause of a state. Only a message's status says whether it was sent.
        #[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize, schemars::JsonSchema)]
        #[schemars(with = "String")] // not a closed list, because later releases add codes
        pub enum ReasonCode {
            $($(#[doc = $meaning])+ $(#[serde($option)])? #[serde(rename = $stored)] $name,)*
        }

        impl ReasonCode {
            pub(crate) const ALL: &[Self] = &[$(Self::$name),*];

            /// The spelling in databases and JSON.
            pub fn as_str(self) -> &'static str {
                match self {
                    $(Self::$name => $stored,)*
                }
            }

            /// The code's documentation, which alerts show.
            pub(crate) fn meaning(self) -> &'static str {
                match self {
                    $(Self::$name => concat!($($meaning),+).trim_start(),)*
                }
            }

            pub(super) fn from_prefix(prefix: &str) -> Option<Self> {
                match prefix {
                    $($stored => Some(Self::$name),)*
                    _ => None,
                }
            }
        }
    };
}

impl ReasonCode {
    /// Whether a destination that is closed for this reason needs an operator to fix its account.
    pub(crate) fn is_about_the_account(self) -> bool {
        matches!(
            self,
            Self::AccessDenied | Self::InvalidSender | Self::NoBalance | Self::AccountLimit
        )
    }

    /// Formats a reason for storage. The detail can reach logs and alerts: keep phone numbers and
    /// message texts out of it.
    pub(crate) fn with(self, detail: impl Display) -> String {
        format!("{}: {detail}", self.as_str())
    }
}

// Alerts show the first line of each doc comment below, through `ReasonCode::meaning`.
codes! {
    // Rules and routing
    /// The recipient has opted out.
    Consent = "CONSENT",
    /// The opt-out list could not be read.
    OptOuts = "OPT_OUTS",
    /// This is a test system, and the recipient is not in `allowed_recipients`.
    Environment = "ENVIRONMENT",
    /// The message's deadline (`expires_at_ms`) has passed.
    Deadline = "DEADLINE",
    /// Advertising cannot be sent at this time of day.
    Window = "WINDOW",
    /// The message is late, and would arrive during the quiet hours.
    QuietHours = "QUIET_HOURS",
    /// The message waited longer than `max_age` or `[retention] undecided` allows.
    MaxAge = "MAX_AGE",
    /// The server's clock may be wrong.
    Clock = "CLOCK",
    /// Recent messages of the same kind had unknown outcomes.
    KindWaits = "KIND_WAITS",
    /// The recipient was recently sent the same content.
    LimitSameText = "LIMIT_SAME_TEXT",
    /// The limit on messages per recipient has been reached.
    LimitPerRecipient = "LIMIT_PER_RECIPIENT",
    /// The server's total message limit has been reached.
    LimitTotal = "LIMIT_TOTAL",
    /// The job is new, so its first messages need review.
    NewJob = "NEW_JOB",
    /// A correction with the message's key has another number.
    NumberCorrected = "NUMBER_CORRECTED",
    /// The message is scheduled, and a correction with its key and number has other content.
    TextCorrected = "TEXT_CORRECTED",
    /// Another source has a message with the same key and number, and the same kind or text.
    OtherSource = "OTHER_SOURCE",
    /// The message was queued for the mock vendor, and its destination is no longer that mock.
    MockVendor = "MOCK_VENDOR",
    /// The number was read as Korean, and `[agent] region` is now another country.
    OtherRegion = "OTHER_REGION",
    /// The text has a word such as "tomorrow", and the day on which it was due has ended.
    DayPassed = "DAY_PASSED",
    /// No route matches the message's kind.
    NoRoute = "NO_ROUTE",
    /// The destination is not in the settings.
    NoDestination = "NO_DESTINATION",

    // Validation
    /// The key was already used with different content.
    OtherContent = "OTHER_CONTENT",
    /// A column has an unreadable value.
    Damaged = "DAMAGED",
    /// A text or field exceeds the vendor's limit.
    TooLong = "TOO_LONG",
    /// The recipient's number is invalid.
    InvalidRecipient = "INVALID_RECIPIENT",
    /// The sender's number is invalid or not registered.
    InvalidSender = "INVALID_SENDER",
    /// The text has a character that the channel cannot encode.
    InvalidCharacter = "INVALID_CHARACTER",
    /// The payload is not JSON.
    InvalidJson = "INVALID_JSON",
    /// The payload lacks a required field.
    MissingField = "MISSING_FIELD",
    /// The payload does not fit the vendor's format or the body template.
    InvalidPayload = "INVALID_PAYLOAD",
    /// The payload names a template that is not in the settings.
    NoTemplate = "NO_TEMPLATE",
    /// The payload has no value for a placeholder.
    MissingVariable = "MISSING_VARIABLE",
    /// The legally required advertising label and opt-out notice could not be added.
    AdvertisingMarks = "ADVERTISING_MARKS",

    // Requests to the vendor
    /// The vendor could not be reached.
    Unreachable = "UNREACHABLE",
    /// The TLS handshake or certificate verification failed.
    TlsFailed = "TLS_FAILED",
    /// The destination's URL or a header is wrong.
    Misconfigured = "MISCONFIGURED",
    /// The request could not start in time.
    TooLate = "TOO_LATE",
    /// The vendor did not respond in time.
    Timeout = "TIMEOUT",
    /// The response was missing or incomplete.
    ConnectionLost = "CONNECTION_LOST",
    /// The vendor's response does not show whether it accepted the message.
    UnclearResponse = "UNCLEAR_RESPONSE",
    /// The response was a web page, such as a captive portal's.
    HtmlResponse = "HTML_RESPONSE",
    /// The vendor is rate limiting or overloaded.
    VendorBusy = "VENDOR_BUSY",
    /// The vendor refused the credentials, the account or the server's address.
    AccessDenied = "ACCESS_DENIED",
    /// The vendor did not accept the request, but a retry may succeed.
    VendorRefused = "VENDOR_REFUSED",
    /// The vendor rejected the message permanently.
    VendorRejected = "VENDOR_REJECTED",

    // Crashes and other agents
    /// The agent stopped while the request was in flight.
    AgentDied = "AGENT_DIED",
    /// A bug in Onceward interrupted the work.
    Internal = "INTERNAL",
    /// Retries with an idempotency key ended without a confirmation.
    InDoubt = "IN_DOUBT",
    /// The commit before the request failed.
    ClaimFailed = "CLAIM_FAILED",
    /// The data was restored or copied.
    Adopted = "ADOPTED",
    /// A lost agent owned the message and may have sent it.
    Reassigned = "REASSIGNED",
    /// Another agent may have sent the message.
    MayBeSent = "MAY_BE_SENT",
    /// Another agent owns the message now.
    GivenAway = "GIVEN_AWAY",
    /// The message waits until its shared outbox responds.
    Outbox = "OUTBOX",
    /// The message waits for a run of a job, which may stop it.
    JobWait = "JOB_WAIT",

    // Operator actions
    /// An operator put the message on hold.
    Hold = "HOLD",
    /// An operator cancelled the message.
    Cancel = "CANCEL",
    /// An operator settled an unknown outcome.
    Settle = "SETTLE",
    /// An operator paused the destination.
    Paused = "PAUSED",

    // Cancelling and rescheduling
    /// The application cancelled the message.
    Withdrawn = "WITHDRAWN",
    /// A list update removed the message's row. A later update can bring it back.
    RowRemoved = "ROW_REMOVED",
    /// A copy from `resend` was cancelled, because its original was delivered after all.
    OriginalDelivered = "ORIGINAL_DELIVERED",
    /// A request to cancel or reschedule came after the message was, or may have been, passed to
    /// the vendor.
    AlreadyStarted = "ALREADY_STARTED",
    /// A message that ended without being sent cannot be rescheduled.
    AlreadyEnded = "ALREADY_ENDED",
    /// The new send time is not before the message's deadline (`expires_at_ms`).
    PastDeadline = "PAST_DEADLINE",
    /// No message had the key given in the request.
    UnknownKey = "UNKNOWN_KEY",

    // Lookups and delivery reports
    /// A lookup at the vendor settled the outcome.
    Lookup = "LOOKUP",
    /// A lookup showed that the vendor never received the message.
    NeverReceived = "NEVER_RECEIVED",
    /// A delivery report settled the outcome.
    Report = "REPORT",
    /// The message was delivered.
    Delivered = "DELIVERED",
    /// The message was not delivered.
    Undelivered = "UNDELIVERED",
    /// Delivery is delayed, or the vendor has no result yet.
    DeliveryUncertain = "DELIVERY_UNCERTAIN",
    /// The report is unreadable or has an unknown code.
    UnknownReport = "UNKNOWN_REPORT",
    /// The vendor accepted the message, but sent no delivery report within a day.
    NoResult = "NO_RESULT",
    /// The message was blocked as spam.
    Spam = "SPAM",
    /// The recipient blocks such messages.
    RecipientBlocked = "RECIPIENT_BLOCKED",
    /// The vendor blocks the recipient's number.
    Blocklisted = "BLOCKLISTED",
    /// The recipient does not use KakaoTalk.
    NoKakaotalk = "NO_KAKAOTALK",
    /// The text differs from the registered template.
    TemplateMismatch = "TEMPLATE_MISMATCH",
    /// The template is not registered with the vendor.
    UnknownTemplate = "UNKNOWN_TEMPLATE",
    /// The vendor does not deliver at that time of day.
    OutsideHours = "OUTSIDE_HOURS",
    /// The same message was sent too often.
    RepeatLimit = "REPEAT_LIMIT",
    /// The vendor account has insufficient funds.
    NoBalance = "NO_BALANCE",
    /// The vendor account has reached its limit.
    AccountLimit = "ACCOUNT_LIMIT",

    // Sources
    /// Another process holds the database's lock.
    SourceLocked = "SOURCE_LOCKED",
    /// The agent has no permission to open the file.
    SourceDenied = "SOURCE_DENIED",
    /// The file does not exist.
    SourceMissing = "SOURCE_MISSING",
    /// The database is unreachable, damaged, or belongs to another agent.
    SourceUnusable = "SOURCE_UNUSABLE",
    /// The outbox's schema differs from the expected one.
    SourceDrift = "SOURCE_DRIFT",
    /// The message's row was changed or deleted, or a later row contradicts it.
    RowChanged = "ROW_CHANGED",
    /// An upload has a row that may speak against this message.
    RowInvalid = "ROW_INVALID",
    /// The message's whole list is on hold.
    ListHold = "LIST_HOLD",
    /// Another list says that the recipient refuses advertising.
    RefusedInList = "REFUSED_IN_LIST",
    /// Rows of a followed table were deleted before they were read, or are older than the retained
    /// keys.
    RowsMissed = "ROWS_MISSED",
    /// The application inserts into a table that the agent does not read.
    RowsUnread = "ROWS_UNREAD",
    /// The source is no longer in the settings.
    SourceRemoved = "SOURCE_REMOVED",
    /// The shared outbox was just set up or has failed over.
    SourceStarting = "SOURCE_STARTING",
    /// A due row of the shared outbox waits too long behind a scheduled one with its ordering key.
    OrderingKey = "ORDERING_KEY",
    /// The shared outbox may have lost commits, and waits for every agent to reconcile.
    SourceReconciling = "SOURCE_RECONCILING",
    /// An agent that owns messages has not been seen for over a minute.
    AgentMissing = "AGENT_MISSING",
    /// The relay cannot read or write `inbox.db`.
    InboxFailed = "INBOX_FAILED",

    // Anything else
    /// This release does not recognise the reason.
    #[serde(other)]
    Other = "OTHER",
}
