//! The region of phone numbers that are written without a country code.

use std::fmt;
use std::str::FromStr;

use phonenumber::country::Id;

/// An ISO 3166-1 region with a numbering plan, such as `KR` or `US`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Region(Id);

impl Region {
    /// The default, and the only region of release 0.1.0.
    pub const KOREA: Self = Self(Id::KR);

    /// The two-letter code.
    pub fn as_str(&self) -> &str {
        self.0.as_ref()
    }
}

impl Default for Region {
    fn default() -> Self {
        Self::KOREA
    }
}

impl FromStr for Region {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let id = text.trim().to_ascii_uppercase().parse();
        id.map(Self).map_err(
            |_| "is not a two-letter ISO 3166 region code, such as \"KR\", \"US\" or \"GB\"",
        )
    }
}

impl fmt::Display for Region {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(self.as_str())
    }
}
