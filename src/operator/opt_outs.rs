//! `suppress`: who gets nothing more. The list is in `outbox.db`, where programs may write it, too. Agents that share an outbox in
//! PostgreSQL tell each other.

use rusqlite::Connection;
use serde::{Deserialize, Serialize};

use super::text::words;
use super::{Kind, Operator, Refusal, Request};
use crate::clock;
use crate::config::{DestinationSettings, VendorSettings};
use crate::db::migrate::OUTBOX;
use crate::db::{DbError, Use};
use crate::inbox::By;
use crate::message::Class;
use crate::outbox::sqlite;
use crate::outbox::suppress;
pub use crate::outbox::suppress::Listed;
pub use crate::policy::consent::OptOut as Covers;
use crate::policy::number;

/// Longest recipient, characters, as the table has it.
const RECIPIENT_CHARS_MAX: usize = 200;

/// Lists opt-outs, newest first.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(default, deny_unknown_fields)]
pub struct ListOptOuts {
    /// Only this number
    #[arg(value_name = "NUMBER")]
    pub recipient: Option<String>,
    /// Show whole numbers
    #[arg(long)]
    pub reveal: bool,
    /// `next` of the page before.
    #[arg(skip)]
    pub after: Option<i64>,
    /// At most this many, the newest first
    #[arg(long, value_name = "N", default_value_t = 50)]
    pub limit: u32, // 0 is 50
}

/// The answer to [`ListOptOuts`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct OptOutPage {
    /// How many there are in all, in a sentence.
    pub text: String,
    /// The opt-outs.
    pub opt_outs: Vec<Listed>,
    /// There are more: ask again with this in `after`.
    pub next: Option<i64>,
}

/// Adds opt-outs. A file is read by the command, which sends its recipients in batches.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct AddOptOuts {
    /// In any format
    #[arg(value_name = "NUMBERS", required = true)]
    pub recipients: Vec<String>,
    /// Of what.
    #[serde(default)]
    #[command(flatten)]
    pub covers: Covers,
    /// Why they get nothing more
    #[serde(default)]
    #[arg(long, value_name = "TEXT")]
    pub note: Option<String>,
}

/// Removes opt-outs that cover exactly this.
#[derive(Clone, Debug, Default, Serialize, Deserialize, clap::Args)]
#[serde(deny_unknown_fields)]
pub struct RemoveOptOuts {
    /// In any format
    #[arg(value_name = "NUMBERS", required = true)]
    pub recipients: Vec<String>,
    /// Of what.
    #[serde(default)]
    #[command(flatten)]
    pub covers: Covers,
}

/// The answer to [`AddOptOuts`] and [`RemoveOptOuts`].
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct OptOutsChanged {
    /// One sentence: "3 opt-outs added, 1 was there already."
    pub text: String,
    /// Added or removed.
    pub changed: u32,
    /// Were there already, or not there.
    pub unchanged: u32,
    /// Recipients that cannot be read: their place in the request from 0, and why.
    pub bad: Vec<(usize, String)>,
}

impl Request for ListOptOuts {
    const NAME: &'static str = "opt_outs";
    type Answer = OptOutPage;

    fn answer(&self, operator: &Operator, _who: &str) -> Result<OptOutPage, Refusal> {
        let limit = if self.limit == 0 { 50 } else { self.limit };
        let before = self.after.unwrap_or(i64::MAX);
        let (all, mut rows) = in_outbox(operator, Use::Reading, |outbox| {
            Ok((suppress::count(outbox)?, suppress::list(outbox, self.recipient.as_deref(), before, limit)?))
        })?;
        let next = rows.last().map(|row| row.id).filter(|_| rows.len() == limit as usize);
        let text = match (&self.recipient, rows.len()) {
            (Some(_), 0) => "This recipient has not opted out.".into(),
            (Some(_), _) => "This recipient has opted out.".into(),
            (None, _) => format!("{}.", words::count(all, "opt-out", "opt-outs")),
        };
        if !self.reveal {
            rows.iter_mut().for_each(|row| row.recipient = words::masked(&row.recipient));
        }
        Ok(OptOutPage { text, opt_outs: rows, next })
    }
}

impl Request for AddOptOuts {
    const NAME: &'static str = "add_opt_outs";
    const ACTS: bool = true;
    type Answer = OptOutsChanged;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutsChanged, Refusal> {
        let by = By { who: who.to_owned(), did: "OPT_OUT", note: self.note.clone() };
        // Other vendors may know their recipients by anything, such as a store's id.
        let for_phones = |one: &DestinationSettings| matches!(one.vendor, VendorSettings::BizPpurio(_));
        let covers =
            |one: &&DestinationSettings| ["", one.name.as_str()].contains(&self.covers.destination.as_str());
        let are_phones = operator.settings.destinations.iter().filter(covers).all(for_phones);
        let fits = |text: &str| if are_phones { number::check(text) } else { Ok(()) };
        change(
            &self.recipients,
            &self.covers,
            operator,
            &by,
            ("added", "already there"),
            fits,
            |outbox, good, covers, at_ms| suppress::add(outbox, good, covers, self.note.as_deref(), at_ms),
        )
    }
}

impl Request for RemoveOptOuts {
    const NAME: &'static str = "remove_opt_outs";
    const ACTS: bool = true;
    type Answer = OptOutsChanged;

    fn answer(&self, operator: &Operator, who: &str) -> Result<OptOutsChanged, Refusal> {
        let by = By { who: who.to_owned(), did: "OPT_IN", note: None };
        let done = ("removed", "not there");
        change(
            &self.recipients,
            &self.covers,
            operator,
            &by,
            done,
            |_| Ok(()),
            |outbox, good, covers, _| suppress::remove(outbox, good, covers, i64::MAX),
        )
    }
}

fn change(
    recipients: &[String],
    covers: &Covers,
    operator: &Operator,
    by: &By,
    (done, not_done): (&str, &str),
    fits: impl Fn(&str) -> Result<(), String>,
    work: impl FnOnce(&mut Connection, &[&str], &Covers, i64) -> rusqlite::Result<usize>,
) -> Result<OptOutsChanged, Refusal> {
    check(covers, operator)?;
    let covers = &Covers { channel: covers.channel.to_ascii_lowercase(), ..covers.clone() };
    let (mut good, mut bad) = (Vec::new(), Vec::new());
    for (at, recipient) in recipients.iter().enumerate() {
        match recipient.trim() {
            "" => bad.push((at, "is empty".into())),
            text if text.chars().count() > RECIPIENT_CHARS_MAX => bad.push((at, "is too long".into())),
            text => match fits(text) {
                Ok(()) => good.push(text),
                Err(why) => bad.push((at, why)),
            },
        }
    }
    let at_ms = clock::wall_ms();
    let changed = in_outbox(operator, Use::Own, |outbox| work(outbox, &good, covers, at_ms))?;
    let unchanged = good.len() - changed;
    let mut text = format!("{} {done}", words::count(changed as u32, "opt-out", "opt-outs"));
    if unchanged > 0 {
        text.push_str(&format!(", {} {not_done}", words::count(unchanged as u32, "was", "were")));
    }
    if !bad.is_empty() {
        text.push_str(&format!(", {} left out", words::count(bad.len() as u32, "was", "were")));
    }
    text.push('.');
    #[cfg(feature = "postgres")]
    for source in operator.settings.sources.iter().filter(|_| !good.is_empty()) {
        let told = operator.ask_shared(source, |server, _| {
            server.tell_opt_outs(&good, covers, by.note.as_deref(), by.did == "OPT_IN")
        });
        match told {
            // All servers have to mean the same time.
            Ok(there_ms) => in_outbox(operator, Use::Own, |outbox| {
                outbox.execute("UPDATE suppress SET at_ms = ?1 WHERE at_ms = ?2", [there_ms, at_ms]).map(drop)
            })?,
            Err(why) => {
                text.push_str(&format!(" Other servers do not know it yet: {why}. Run this again later."))
            }
        }
    }
    if changed > 0 {
        let target = match good.as_slice() {
            [one] => words::masked(one),
            many => format!("{} recipients", many.len()),
        };
        let by = by.clone();
        // The list is in another database. What is done there counts, whatever becomes of this line.
        if let Err(refusal) = operator.write(move |turn| turn.audit(&by, &target, None, None)) {
            text.push_str(&format!(" This is missing from the history: {refusal}."));
        }
    }
    Ok(OptOutsChanged { text, changed: changed as u32, unchanged: unchanged as u32, bad })
}

/// What no message could ever match is a mistake.
fn check(covers: &Covers, operator: &Operator) -> Result<(), Refusal> {
    let wrong = |field, text| Refusal::in_field(Kind::BadData, field, text);
    if !covers.destination.is_empty() && operator.settings.destination(&covers.destination).is_none() {
        return Err(operator.no_destination(&covers.destination));
    }
    if !covers.class.is_empty() && Class::parse(&covers.class).is_none() {
        return Err(wrong("class", "is neither TRANSACTIONAL nor ADVERTISING"));
    }
    if !covers.channel.bytes().all(|byte| byte.is_ascii_alphanumeric()) {
        return Err(wrong("channel", "is not a payload's type, such as sms or at"));
    }
    Ok(())
}

fn in_outbox<T>(
    operator: &Operator,
    purpose: Use,
    work: impl FnOnce(&mut Connection) -> rusqlite::Result<T>,
) -> Result<T, Refusal> {
    let path = sqlite::own_path(&operator.settings.agent.state_dir);
    let mut outbox = OUTBOX.open(&path, purpose)?;
    work(&mut outbox).map_err(|error| DbError::new(&path, error).into())
}
