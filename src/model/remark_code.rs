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
/// The text names a day relative to today, such as "tomorrow".
pub(crate) const RELATIVE_DAY: &str = "RELATIVE_DAY";
/// Dates are read month first, only because the region is US, or although it writes the day first.
pub(crate) const MONTH_FIRST: &str = "MONTH_FIRST";
/// Dates are read day first, although the region is US.
pub(crate) const DAY_FIRST: &str = "DAY_FIRST";
/// A row is sent, although a consent column leaves out another row with its number.
pub(crate) const CONSENT_DIFFERS: &str = "CONSENT_DIFFERS";
