//! The codes of the remarks on a list that decide something. Their spelling is stored and
//! published, so it never changes.

/// The sheet has no column of phone numbers.
pub(crate) const NO_NUMBERS: &str = "NO_NUMBERS";
/// The spreadsheet program has rounded a number.
pub(crate) const DIGITS_LOST: &str = "DIGITS_LOST";
/// The time for a row's message has passed.
pub(crate) const TOO_LATE: &str = "TOO_LATE";
/// The row is a time slot without a booking.
pub(crate) const FREE_SLOT: &str = "FREE_SLOT";
/// A condition leaves the row out.
pub(crate) const EXCLUDED: &str = "EXCLUDED";
/// The row repeats an earlier one.
pub(crate) const REPEATED: &str = "REPEATED";
/// The list was started in another region, which reads the row's number differently.
pub(crate) const REGION_CHANGED: &str = "REGION_CHANGED";
/// The row is not about a customer.
pub(crate) const NOT_A_CUSTOMER: &str = "NOT_A_CUSTOMER";
/// The row is hidden in the workbook.
pub(crate) const HIDDEN: &str = "HIDDEN";
/// The sheet has hidden rows.
pub(crate) const HIDDEN_ROWS: &str = "HIDDEN_ROWS";
/// The sheet has rows that are struck through.
pub(crate) const STRUCK_ROWS: &str = "STRUCK_ROWS";
/// Another list has some of the rows.
pub(crate) const IN_OTHER_BATCH: &str = "IN_OTHER_BATCH";
/// Another list is still waiting to send the same text to the same number.
pub(crate) const WAITS_IN_OTHER_BATCH: &str = "WAITS_IN_OTHER_BATCH";
/// A word such as "tomorrow" is wrong for the reminder's planned time.
pub(crate) const WRONG_DAY: &str = "WRONG_DAY";
/// Messages would expire before they may go.
pub(crate) const EXPIRES_UNSENT: &str = "EXPIRES_UNSENT";
/// The text has a variable in another tool's notation.
pub(crate) const NOT_A_PLACEHOLDER: &str = "NOT_A_PLACEHOLDER";
/// The text or a cell has `\n` as two characters.
pub(crate) const TYPED_LINE_BREAK: &str = "TYPED_LINE_BREAK";
/// A cell says that its customer wants no messages, or no advertising.
pub(crate) const REFUSES: &str = "REFUSES";
/// A cell says that its row is cancelled.
pub(crate) const MARKED_VOID: &str = "MARKED_VOID";
/// A column that looks like consent has no condition.
pub(crate) const CONSENT_COLUMN: &str = "CONSENT_COLUMN";
/// A column is about advertising, and nobody has said whether the text is a notice.
pub(crate) const NEEDS_CLASS: &str = "NEEDS_CLASS";
/// The list is not advertising, but its text or its ticks say that it is.
pub(crate) const NOT_ADVERTISING: &str = "NOT_ADVERTISING";
/// An upload lacks a condition that its list has had.
pub(crate) const LOSES_CONDITION: &str = "LOSES_CONDITION";
/// Without an update, a row speaks against its waiting message.
pub(crate) const CONTRADICTED: &str = "CONTRADICTED";
/// Dates are read month first, only because the region is US.
pub(crate) const MONTH_FIRST: &str = "MONTH_FIRST";
/// Overdue reminders go immediately.
pub(crate) const SENT_AT_ONCE: &str = "SENT_AT_ONCE";
/// A column of zones has another zone than the agent's.
pub(crate) const OTHER_ZONE: &str = "OTHER_ZONE";
/// A date has no time, and the list has no time of day either.
pub(crate) const NEEDS_TIME: &str = "NEEDS_TIME";
/// A row is left out, because another row with its number refuses messages.
pub(crate) const CONSENT_DIFFERS: &str = "CONSENT_DIFFERS";
