//! What to tell a customer whose reminder is out of date, and the way to send a listed row's text
//! by hand.
//!
//! A call says that an appointment has moved only if the update found that move. The customer's
//! other appointments are only shown beside it.

use jiff::civil::DateTime;
use minijinja::context;
use minijinja::value::Value;

use crate::lists::SingleMessage;
use crate::model::message::Class;
use crate::model::reason::Reason;
use crate::operations::messages::queries::queue::Summary;
use crate::operations::{Refusal, Show};
use crate::store::inbox::Fact;
use crate::store::inbox::lists::left_out::{self, LeftOutRow};
use crate::store::inbox::lists::sheet_rows::{self, SheetRow};
use crate::store::inbox::record::removal::Removal;
use crate::web::page::Visit;
use crate::web::page::words::say;
use crate::wording::removals;

const BOOKINGS_SHOWN: usize = 20;

/// What became of the appointment that a reminder named.
enum News<'a> {
    /// The list still has it, but the customer may have been told something else.
    Stands,
    Moved(DateTime),
    /// Its time is now booked under this name.
    Renamed(&'a str),
    Removed(Removal),
}

impl Visit<'_> {
    /// A sentence to read out, and what the reminder's list now has for that number. `None` for any
    /// other message.
    pub(in crate::web::page) fn call(&self, message: &Summary) -> Result<Option<Value>, Refusal> {
        let (Some(told), Some(at)) = (&message.sheet_row, message.appointment()) else {
            return Ok(None);
        };

        let reader = self.operator.read()?;
        let listed = left_out::with_prefix(&reader, sheet_rows::number_of(&message.dedup_key))?;
        let others = sheet_rows::of_number(&reader, &message.dedup_key)?;
        let news = news(&reader, &message.message_id, told, &listed)?;

        let booking = |row: &SheetRow, unsent: Option<&str>| {
            let booked = row.appointment().filter(|at| self.words.is_ahead(*at))?;
            let is_changed = match news {
                News::Moved(to) => booked == to && row.name == told.name,
                News::Renamed(name) => booked == at && row.name.as_deref() == Some(name),
                News::Stands | News::Removed(_) => false,
            };
            let time = self.words.booked(booked);
            Some(context! { name => row.name.as_deref(), time, unsent, is_changed })
        };
        let listed = listed
            .iter()
            .filter_map(|one| booking(&one.row, one.text.as_ref().and(Some(&one.key))));
        let bookings = listed
            .chain(others.iter().filter_map(|row| booking(row, None)))
            .take(BOOKINGS_SHOWN);

        let cause = match news {
            News::Removed(removal) if removal != Removal::Unknown => {
                let (english, korean) = removals::explain(removal);
                Some(self.words.say(english, korean))
            }
            _ => None,
        };
        Ok(Some(context! {
            cause,
            name => told.name.as_deref(),
            script => self.script(&news, at),
            bookings => Vec::from_iter(bookings),
        }))
    }

    fn script(&self, news: &News<'_>, reminded: DateTime) -> String {
        let words = self.words;
        let old = words.booked(reminded);

        match news {
            News::Stands => say!(
                words,
                "Your appointment is on {old}.",
                "예약 일시는 {old}입니다."
            ),
            News::Moved(to) => {
                let new = words.booked(*to);
                say!(
                    words,
                    "Your appointment has moved from {old} to {new}.",
                    "{old} 예약이 {new} 예약으로 변경되었습니다."
                )
            }
            News::Renamed(name) => say!(
                words,
                "The appointment on {old} is now booked for {name}.",
                "{old} 예약자가 {name} 님으로 변경되었습니다."
            ),
            News::Removed(Removal::Deleted | Removal::Struck) => say!(
                words,
                "Your appointment on {old} is no longer booked.",
                "{old} 예약은 현재 잡혀 있지 않습니다."
            ),
            News::Removed(Removal::OtherNumber) => say!(
                words,
                "Our reminder for {old} may have gone to the wrong number.",
                "{old} 예약 안내가 다른 분의 번호로 잘못 발송되었을 수 있습니다."
            ),
            // Onceward does not know what a status means, so it must not claim a cancellation.
            News::Removed(_) => say!(
                words,
                "Please disregard our reminder for {old}.",
                "앞서 보내 드린 {old} 예약 안내는 무시해 주세요."
            ),
        }
    }

    /// Fills the form for one message. Its id is the row's, so the same text cannot be sent twice
    /// from here.
    pub(super) fn listed_message(&self, key: &str) -> Result<Option<SingleMessage>, Refusal> {
        let message = self.field("id").unwrap_or_default().to_owned();
        let story = self.show(&Show {
            message,
            source: None,
            reveal: true,
        })?;
        let listed = left_out::with_prefix(
            &*self.operator.read()?,
            sheet_rows::number_of(&story.message.dedup_key),
        )?;

        let row = listed
            .into_iter()
            .find(|one| one.key == key && one.text.is_some());
        let (Some(row), Some(number)) = (row, story.details.recipient) else {
            return Ok(None);
        };

        Ok(Some(SingleMessage {
            form_id: row.key,
            number,
            template: None,
            text: row.text,
            values: Default::default(),
            at: None,
            advertising: story.message.class == Class::Advertising.as_str(),
            destination: Some(story.message.destination),
        }))
    }
}

/// `told` is the reminder's row, and `listed` are its number's rows that got no reminder.
fn news<'a>(
    inbox: &rusqlite::Connection,
    message_id: &str,
    told: &SheetRow,
    listed: &'a [LeftOutRow],
) -> rusqlite::Result<News<'a>> {
    if told.number.is_some() {
        return Ok(News::Stands);
    }

    if let Some(key) = Fact::MovedTo.values(inbox, message_id)?.pop()
        && let Some(new) = sheet_rows::of_key(inbox, &key)?
        && new.number.is_some()
        && new.name == told.name
        && let Some(at) = new.appointment()
    {
        return Ok(News::Moved(at));
    }

    for one in listed {
        if one.text.is_some()
            && one.row.appointment == told.appointment
            && let Some(name) = &one.row.name
        {
            return Ok(News::Renamed(name));
        }
    }

    let removal = match Fact::LostRow.values(inbox, message_id)?.pop() {
        Some(reason) => Removal::of(Reason::parse(&reason)),
        None => Removal::Unknown,
    };
    Ok(News::Removed(removal))
}
