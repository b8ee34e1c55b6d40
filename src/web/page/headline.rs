//! The headings of the message list. For a search, the heading counts what was sent. It never says
//! "Yes", because a message with a mistyped number is not found under the right one.

use std::collections::HashSet;

use super::Visit;
use super::conflict::is_conflict;
use super::search::{Match, last_two};
use super::words::say;
use crate::model::lifecycle::Status;
use crate::model::message::MessageId;
use crate::model::reports::Delivery;
use crate::operations::Refusal;
use crate::operations::messages::queries::queue::{Page, Summary};
use crate::policy::number;
use crate::store::inbox::record::relation::is_copy_id;
use crate::store::inbox::rules::lost_fallback;

impl Visit<'_> {
    /// The heading for a tab or a state name.
    pub(super) fn state_heading(&self, show: &str) -> &'static str {
        let words = self.words;
        if show == "undelivered" {
            return words.say(
                "These messages were not delivered.",
                "도착하지 않은 메시지입니다.",
            );
        }
        if let Some(status) = Status::parse(&show.to_ascii_uppercase()) {
            return words.state(status, None).1;
        }

        let mut names = self.state_names().into_iter();
        match names.find(|(known, _)| *known == show) {
            Some((_, name)) if !show.is_empty() => name,
            _ => words.say("Messages", "메시지"),
        }
    }

    /// The heading and hint for an empty search. A typo must not read as "this customer was not
    /// notified".
    pub(super) fn missing(&self, q: &str, matched: Match, days: u64) -> (&str, String) {
        let words = &self.words;
        let is_number = self.is_number(q);
        let is_valid =
            last_two(q).is_some() || is_number && (q.len() == 4 || number::check(q).is_ok());
        if !is_valid {
            let hint = words.say(
                "Only messages from a list with names can be found by name. Enter the full number, or its last two or four digits.",
                "이름은 이름이 있는 명단에서만 찾을 수 있습니다. 전체 번호나 뒤 2자리 또는 4자리를 입력해 주세요.",
            );
            let title = words.say(
                "This is not a known name, number, kind, key or reference.",
                "일치하는 이름이나 번호가 없습니다.",
            );
            return (title, hint.to_owned());
        }

        let hint = if let Some(batch) = self.field("batch") {
            say!(
                words,
                "Only the list {batch} was searched.",
                "{batch} 명단에서만 찾았습니다."
            )
        } else if is_number && matched == Match::LastDigits {
            say!(
                words,
                "No message to a number that ends like this is on record for the last {days} days. Erased messages are not searched.",
                "최근 {days}일 동안 뒷자리가 같은 번호로 보낸 기록이 없습니다. 삭제한 고객의 메시지는 검색되지 않습니다."
            )
        } else if !is_number {
            say!(
                words,
                "Enter the full number to be sure. An order is found by its whole key.",
                "정확히 확인하려면 전체 번호를 입력해 주세요. 주문은 키 전체로 찾을 수 있습니다."
            )
        } else {
            say!(
                words,
                "No message to this number is on record for the last {days} days. Erased messages are not searched.",
                "최근 {days}일 동안 이 번호로 보낸 기록이 없습니다. 삭제한 고객의 메시지는 검색되지 않습니다."
            )
        };
        (words.say("No message found.", "메시지가 없습니다."), hint)
    }

    /// The same messages, but those that were lost together with their fallback count as undelivered.
    pub(super) fn with_inferred_losses(&self, mut page: Page) -> Result<Page, Refusal> {
        let reader = self.operator.read()?;
        for one in &mut page.messages {
            let lacks_result = one.status == Status::Sent && one.delivery.is_none();
            if lacks_result && lost_fallback::applies_to(&reader, &one.message_id)? {
                one.delivery = Some(Delivery::Undelivered.as_str().into());
            }
        }
        Ok(page)
    }

    /// The same page with one message for each thing that the customer was to be told. A version or
    /// a copy that another has replaced is left out, and so is one that was dropped.
    fn without_replaced(&self, page: &Page) -> Result<Page, Refusal> {
        let reader = self.operator.read()?;
        let listed = HashSet::<_>::from_iter(page.messages.iter().map(|one| &one.message_id));

        let mut current = Vec::new();
        for one in &page.messages {
            let is_dropped = matches!(one.status, Status::Cancelled | Status::Skipped)
                && !one.in_doubt
                && (is_conflict(one) || is_copy_id(&MessageId::new(&one.message_id)));
            let is_replaced = self
                .successor(&reader, one)?
                .is_some_and(|next| listed.contains(&next.message.message_id));
            if !is_dropped && !is_replaced {
                current.push(one.clone());
            }
        }

        let mut page = page.clone();
        if !current.is_empty() {
            page.messages = current;
        }
        Ok(page)
    }

    /// A heading that says whether the messages were sent. `page` must have all matches.
    pub(super) fn headline(&self, page: &Page, is_number: bool) -> Result<String, Refusal> {
        let words = &self.words;
        let page = &self.without_replaced(page)?;
        let went = count(page, |one| {
            one.status == Status::Sent && !one.is_undelivered()
        });
        let waits = count(page, |one| {
            matches!(one.status, Status::Pending | Status::Sending) && !one.opted_out
        });
        let undelivered = count(page, Summary::is_undelivered);

        let all = page.messages.len();
        let waiting = match waits {
            0 => String::new(),
            1 => say!(words, ", 1 waiting", ", 1건 대기 중"),
            _ => say!(words, ", {waits} waiting", ", {waits}건 대기 중"),
        };

        let are_all_sent = went == all;
        let headline = if are_all_sent && all == 1 {
            say!(words, "1 message was sent.", "1건을 발송했습니다.")
        } else if are_all_sent {
            say!(
                words,
                "{all} messages were sent.",
                "{all}건을 발송했습니다."
            )
        } else if went == 0 && self.are_all_corrected(page, is_number)? {
            say!(
                words,
                "A correction was sent instead.",
                "고친 메시지를 대신 발송했습니다."
            )
        } else if went > 0 && undelivered > 0 {
            // As in the tab "Sent", an undelivered message counts as sent.
            let sent = count(page, |one| one.status == Status::Sent);
            say!(
                words,
                "{sent} of {all} sent, {undelivered} not delivered{waiting}.",
                "{all}건 중 {sent}건 발송, 그중 {undelivered}건 미도착{waiting}."
            )
        } else if went > 0 {
            say!(
                words,
                "{went} of {all} sent{waiting}.",
                "{all}건 중 {went}건 발송{waiting}."
            )
        } else if count(page, is_unknown) > 0 {
            say!(words, "Not known yet.", "아직 알 수 없습니다.")
        } else if undelivered > 0 {
            say!(
                words,
                "{undelivered} of {all} not delivered{waiting}.",
                "{all}건 중 {undelivered}건 미도착{waiting}."
            )
        } else if waits + count(page, |one| is_kept(one) && !one.opted_out) > 0 {
            say!(words, "Not yet.", "아직 보내지 않았습니다.")
        } else if count(page, |one| one.opted_out) > 0 {
            say!(
                words,
                "No. The customer has opted out.",
                "아니요, 수신 거부 고객입니다."
            )
        } else if page.unread.is_empty() {
            say!(
                words,
                "No, nothing was sent.",
                "아니요, 발송되지 않았습니다."
            )
        } else {
            say!(words, "Not as far as we know.", "확인된 발송이 없습니다.")
        };
        Ok(headline)
    }

    /// Whether a correction has gone in place of each of these messages. One that went to another
    /// number is no answer about a number.
    fn are_all_corrected(&self, page: &Page, is_number: bool) -> Result<bool, Refusal> {
        let reader = self.operator.read()?;
        for one in &page.messages {
            let Some(next) = self.successor(&reader, one)? else {
                return Ok(false);
            };
            if !next.is_correction || !next.has_gone() || is_number && next.has_other_recipient {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// A sentence on the page's `troubled` messages that need attention, if there are any.
    pub(super) fn need_attention(&self, page: &Page, troubled: usize) -> Option<String> {
        let words = &self.words;
        let unknown = count(page, is_unknown);
        let kept = troubled.saturating_sub(unknown);

        Some(match (unknown, kept) {
            (0, 0) => return None,
            (0, 1) => say!(words, "1 needs attention.", "1건을 확인해 주세요."),
            (0, _) => say!(words, "{kept} need attention.", "{kept}건을 확인해 주세요."),
            (1, _) => say!(words, "1 outcome is unknown.", "결과 미확인 1건."),
            _ => say!(
                words,
                "{unknown} outcomes are unknown.",
                "결과 미확인 {unknown}건."
            ),
        })
    }
}

fn count(page: &Page, fits: fn(&Summary) -> bool) -> usize {
    page.messages.iter().filter(|one| fits(one)).count()
}

fn is_unknown(message: &Summary) -> bool {
    message.status == Status::Error
}

fn is_kept(message: &Summary) -> bool {
    matches!(message.status, Status::Held | Status::Parked)
}
