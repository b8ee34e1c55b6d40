//! Says which holds a message gets on an occasion. A write stores that answer (`holds/mod.rs`), and
//! its dry run prints it. Each file here is one rule.
//!
//! # Adding a hold
//!
//! 1. Add a reason code, as `src/model/reason/mod.rs` says, and its row in the table of holds
//!    (`src/model/reason/holds.rs`). Name the earliest occasion that can know, so that a person has time
//!    to decide, and each later one on which a stop must follow its message.
//! 2. Write the rule in a file here, and name it in [`due`].
//! 3. `tests/messages/walk/` tries every way past a hold, and fails until this one has its row there.

pub(crate) mod corrected;
pub(in crate::store::inbox) mod day_passed;
pub(in crate::store::inbox) mod mocks;
mod other_lists;
mod other_region;
pub(crate) mod other_sources;
pub(crate) mod whole_list;

use std::borrow::Cow;

use rusqlite::{Connection, Error, Result};

use self::other_sources::SourcesWithMessages;
use crate::base::clock;
use crate::config::Settings;
use crate::model::message::Message;
use crate::model::reason::{Occasion, Reason, ReasonCode, Rule};
use crate::model::recipient::Region;
use crate::store::inbox::{Record, named, records};

/// What the rules know beside the message.
#[derive(Clone, Copy)]
pub(crate) struct Context<'a> {
    pub(crate) inbox: &'a Connection,
    pub(crate) sources: &'a SourcesWithMessages,
    pub(crate) now_ms: i64,
    pub(crate) region: Region,
    /// A write without them leaves the rules that need them to the gates.
    pub(crate) settings: Option<&'a Settings>,
    /// A filter has selected the message, so nobody has read its text.
    pub(crate) is_in_bulk: bool,
}

impl<'a> Context<'a> {
    pub(crate) fn of_dry_run(
        inbox: &'a Connection,
        sources: &'a SourcesWithMessages,
        settings: &'a Settings,
        is_in_bulk: bool,
    ) -> Self {
        Self {
            inbox,
            sources,
            now_ms: clock::wall_ms(),
            region: settings.agent.region,
            settings: Some(settings),
            is_in_bulk,
        }
    }
}

/// The message in question, as it is before the write.
pub(crate) struct Subject<'a> {
    pub(in crate::store::inbox) source: &'a str,
    /// As the vendor would get it.
    pub(in crate::store::inbox) message: Cow<'a, Message>,
    record: Option<&'a Record>,
}

impl<'a> Subject<'a> {
    pub(crate) fn of(record: &'a Record) -> Self {
        Self {
            source: &record.source,
            message: Cow::Owned(record.outgoing()),
            record: Some(record),
        }
    }

    /// For an ingest or a claim, which most rules can answer without reading the record.
    pub(crate) fn unread(source: &'a str, message: &'a Message) -> Self {
        Self {
            source,
            message: Cow::Borrowed(message),
            record: None,
        }
    }

    pub(in crate::store::inbox) fn id(&self) -> &str {
        self.message.message_id.as_str()
    }

    pub(in crate::store::inbox) fn record(&self, inbox: &Connection) -> Result<Cow<'a, Record>> {
        if let Some(record) = self.record {
            return Ok(Cow::Borrowed(record));
        }
        let found = records(inbox, &named(inbox, self.id(), Some(self.source))?)?.pop();
        found.map(Cow::Owned).ok_or(Error::QueryReturnedNoRows)
    }
}

/// The holds that the message gets on this occasion, each in its stored form.
pub(crate) fn due(
    context: Context<'_>,
    subject: &Subject<'_>,
    occasion: Occasion,
) -> Result<Vec<String>> {
    let inbox = context.inbox;
    let mut holds = Vec::new();
    if occasion == Occasion::Return {
        let record = subject.record(inbox)?;
        let dormant = record.dormant_holds();
        holds.extend(dormant.iter().map(|hold| hold.code.with(hold.detail)));
    }

    for rule in occasion.rules() {
        match rule {
            Rule::OtherLists => holds.extend(other_lists::due(inbox, subject)?),
            Rule::WholeList => holds.extend(whole_list::due(inbox, subject, occasion)?),
            Rule::OtherSources => holds.extend(other_sources::due(context, subject, occasion)?),
            Rule::Mocks => holds.extend(mocks::due(context, subject, occasion)?),
            Rule::CorrectedNumber => holds.extend(corrected::due(inbox, subject)?),
            Rule::OtherRegion => holds.extend(other_region::due(context, subject, occasion)?),
            Rule::DayPassed => holds.extend(day_passed::due(context, subject, occasion)?),
        }
    }
    Ok(holds)
}

/// [`due`], for a dry run. Its later messages then meet this one as if it had been queued.
pub(crate) fn predict(
    context: Context<'_>,
    record: &Record,
    occasion: Occasion,
) -> Result<Vec<String>> {
    let holds = due(context, &Subject::of(record), occasion)?;
    let is_twin = |hold: &String| Reason::parse(hold).code == ReasonCode::OtherSource;
    if !holds.iter().any(is_twin) {
        context.sources.expected.borrow_mut().insert(record.id);
    }
    Ok(holds)
}
