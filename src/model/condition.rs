//! The states of sources and destinations, and the scope of a pause. Tables and JSON hold their
//! spellings, which are parsed here and nowhere else.

use crate::base::named::named_enum;

/// Whether a source's relay can work.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum SourceCondition {
    Ok,
    Trouble,
}

impl SourceCondition {
    pub(crate) fn parse(stored: &str) -> Self {
        if stored == Self::Ok.as_str() {
            Self::Ok
        } else {
            Self::Trouble
        }
    }

    pub(crate) const fn as_str(self) -> &'static str {
        match self {
            Self::Ok => "OK",
            Self::Trouble => "TROUBLE",
        }
    }
}

named_enum! {
    /// Whether a destination takes messages. The dispatcher stores the first three, and `status`
    /// derives the others.
    DestinationCondition {
        Open = "OPEN",
        /// The vendor has asked for a delay.
        Waiting = "WAITING",
        /// The vendor is unreachable, or refuses the account.
        Closed = "CLOSED",
        Paused = "PAUSED",
        /// It is no longer in the settings.
        Removed = "REMOVED",
    }
}

/// The destinations that a pause applies to. Destination names are lowercase, so none can be
/// mistaken for `All`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Scope<'a> {
    All,
    One(&'a str),
}

impl<'a> Scope<'a> {
    pub(crate) fn parse(name: &'a str) -> Self {
        if name == Self::All.as_str() {
            Self::All
        } else {
            Self::One(name)
        }
    }

    /// The scope's name in the table `destination`.
    pub(crate) const fn as_str(self) -> &'a str {
        match self {
            Self::All => "ALL",
            Self::One(name) => name,
        }
    }

    pub(crate) fn covers(self, destination: &str) -> bool {
        self == Self::All || self.as_str() == destination
    }
}
