//! The languages of the page, its spreadsheets and the alerts.

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Language {
    #[default]
    En,
    Ko,
}

impl Language {
    pub(crate) fn is_korean(self) -> bool {
        self == Self::Ko
    }

    pub(crate) fn say<'a>(self, english: &'a str, korean: &'a str) -> &'a str {
        if self.is_korean() { korean } else { english }
    }
}

/// Formats the English or the Korean text. The first argument has the method `is_korean`.
macro_rules! say {
    ($language:expr, $english:literal, $korean:literal) => {
        if $language.is_korean() {
            format!($korean)
        } else {
            format!($english)
        }
    };
}
pub(crate) use say;
