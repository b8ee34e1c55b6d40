//! Why a text is not accepted as a time.

#[derive(Clone, Copy, Debug, PartialEq, thiserror::Error)]
pub(crate) enum TimeError {
    #[error("is not a time. Use a form like 2h, 18:00, 'tomorrow 09:00' or '2099-12-01 18:00'")]
    Unrecognized,
    #[error(
        "is not a date or time. Write it as 2027-01-05 14:30, or as 14:30 in a column of times"
    )]
    UnrecognizedCell,
    #[error("conflicts with the time in the date cell")]
    TwoTimes,
    #[error("names a date or time that does not exist")]
    OutOfRange,
    #[error("is ambiguous. Start with the four-digit year, as in 2026-12-01")]
    AmbiguousDate,
    #[error(
        "is ambiguous. Start with the four-digit year, as in 2026-12-01, or use an Excel workbook with date cells"
    )]
    AmbiguousCell,
    #[error(
        "has a two-digit year that is not within two years of today. Start with the four-digit year, as in 2026-12-01"
    )]
    FarShortYear,
    #[error("is ambiguous. Use the 24-hour clock, as in 15:00")]
    AmbiguousHour,
    #[error(
        "looks like a range. Give one time, or write a UTC offset as in 2026-12-01T09:00-10:00"
    )]
    Range,
    #[error("needs a time of day, as in 'tomorrow 09:00'")]
    MissingTime,
    #[error("has a weekday that does not match its date")]
    WrongWeekday,
}

impl TimeError {
    /// The same error for a cell, whose advice must not suggest relative forms such as `2h`.
    pub(super) fn in_cell(self) -> Self {
        match self {
            Self::Unrecognized => Self::UnrecognizedCell,
            Self::AmbiguousDate => Self::AmbiguousCell,
            other => other,
        }
    }
}

impl From<jiff::Error> for TimeError {
    fn from(_: jiff::Error) -> Self {
        Self::OutOfRange
    }
}
