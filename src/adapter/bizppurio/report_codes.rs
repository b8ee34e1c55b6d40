//! What BizPpurio's reports say became of a message. Answers to our own requests have other codes with the same numbers: see
//! [`super::codes`].
//! Source: bizppurio.github.io, response codes, BIZAPI v3.11.1, 2026-07-20.

use crate::reason::ReasonCode;
use crate::reports::Delivery;

/// One row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct ReportCode {
    /// The number.
    pub code: u16,
    /// What it says of the customer's phone. None: nobody can say (timeouts beyond the vendor, "success uncertain").
    pub delivery: Option<Delivery>,
    /// In our words.
    pub meaning: &'static str,
}

impl ReportCode {
    /// The text to store for a report with this code.
    pub(super) fn reason(&self) -> String {
        let code = match self.code {
            4410 | 6606 | 7308 => ReasonCode::InvalidRecipient,
            4430 | 4431 | 4443 | 6617 | 6618 | 6619 | 6641 => ReasonCode::Spam,
            4434 | 6631 => ReasonCode::InvalidSender,
            6621 | 7314 => ReasonCode::TooLong,
            6626 | 7320 => ReasonCode::RecipientBlocked,
            7204 => ReasonCode::TemplateMismatch,
            7315 => ReasonCode::UnknownTemplate,
            7319 => ReasonCode::NoKakaotalk,
            7322 => ReasonCode::OutsideHours,
            7436 | 7437 | 9070 => ReasonCode::NoBalance,
            7521 => ReasonCode::RepeatLimit,
            9020 => ReasonCode::InvalidPayload,
            9026 => ReasonCode::Blocklisted,
            9071 => ReasonCode::AccountLimit,
            _ => match self.delivery {
                DELIVERED => ReasonCode::Delivered,
                UNDELIVERED => ReasonCode::Undelivered,
                UNCERTAIN => ReasonCode::DeliveryUncertain,
            },
        };
        code.with(self.meaning)
    }
}

const fn row(code: u16, delivery: Option<Delivery>, meaning: &'static str) -> ReportCode {
    ReportCode { code, delivery, meaning }
}

const DELIVERED: Option<Delivery> = Some(Delivery::Delivered);
const UNDELIVERED: Option<Delivery> = Some(Delivery::Undelivered);
const UNCERTAIN: Option<Delivery> = None;

/// The table, by number; a code without a row is for a person to look up.
pub const REPORT_CODES: &[ReportCode] = &[
    row(4100, DELIVERED, "SMS delivered"),
    row(4410, UNDELIVERED, "SMS: wrong number"),
    row(4421, UNCERTAIN, "SMS: timeout"),
    row(4430, UNDELIVERED, "SMS: blocked as spam"),
    row(4431, UNDELIVERED, "SMS: blocked as spam"),
    row(4434, UNDELIVERED, "SMS: sender number not registered"),
    row(4443, UNDELIVERED, "SMS: blocked as spam"),
    row(5000, DELIVERED, "Talktalk delivered"),
    row(5001, UNDELIVERED, "Talktalk: failed"),
    row(5002, UNDELIVERED, "Talktalk: failed"),
    row(5003, UNDELIVERED, "Talktalk: failed"),
    row(6600, DELIVERED, "LMS or MMS delivered"),
    row(6601, UNCERTAIN, "LMS or MMS: timeout"),
    row(6606, UNDELIVERED, "LMS or MMS: wrong number"),
    row(6617, UNDELIVERED, "LMS or MMS: blocked as spam"),
    row(6618, UNDELIVERED, "LMS or MMS: blocked as spam"),
    row(6619, UNDELIVERED, "LMS or MMS: blocked as spam"),
    row(6621, UNDELIVERED, "LMS or MMS: too long"),
    row(6626, UNDELIVERED, "LMS or MMS: recipient opted out by the 080 number"),
    row(6631, UNDELIVERED, "LMS or MMS: sender number not registered"),
    row(6641, UNDELIVERED, "LMS or MMS: blocked as spam"),
    row(7000, DELIVERED, "Kakao delivered"),
    row(7204, UNDELIVERED, "Kakao: text differs from the template"),
    row(7305, UNCERTAIN, "Kakao: success uncertain (may be reported up to 30 days later)"),
    row(7306, UNDELIVERED, "Kakao: system error"),
    row(7307, UNCERTAIN, "Kakao: delayed"),
    row(7308, UNDELIVERED, "Kakao: wrong number"),
    row(7314, UNDELIVERED, "Kakao: too long"),
    row(7315, UNDELIVERED, "Kakao: no such template"),
    row(7319, UNDELIVERED, "Kakao: recipient does not use KakaoTalk"),
    row(7320, UNDELIVERED, "Kakao: recipient blocks Alimtalk"),
    row(7322, UNDELIVERED, "Kakao: outside the allowed hours"),
    row(7421, UNCERTAIN, "Kakao: timeout"),
    row(7436, UNDELIVERED, "Kakao: insufficient balance"),
    row(7437, UNDELIVERED, "Kakao: charge failed"),
    row(7521, UNDELIVERED, "Kakao: limit on repeated sending"),
    row(8000, DELIVERED, "RCS delivered"),
    row(9020, UNDELIVERED, "invalid format, or more than 24 hours after the scheduled time"),
    row(9023, UNCERTAIN, "timeout while waiting for a result"),
    row(9026, UNDELIVERED, "recipient is on the blacklist"),
    row(9034, UNCERTAIN, "timeout while waiting for a result"),
    row(9037, UNCERTAIN, "timeout while waiting for a result"),
    row(9070, UNDELIVERED, "prepaid balance used up"),
    row(9071, UNDELIVERED, "postpaid limit reached"),
];

/// The row of a result, as a report writes it.
pub fn look_up(code: &str) -> Option<&'static ReportCode> {
    let code: u16 = code.trim().parse().ok()?;
    REPORT_CODES.binary_search_by_key(&code, |row| row.code).ok().map(|index| &REPORT_CODES[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_in_order_and_found() {
        assert!(REPORT_CODES.is_sorted_by(|a, b| a.code < b.code));
        for row in REPORT_CODES {
            assert_eq!(look_up(&row.code.to_string()), Some(row));
        }
        assert_eq!(look_up("1000"), None);
        assert_eq!(look_up(""), None);
    }

    #[test]
    fn five_channels_deliver_and_5000_is_one_of_them() {
        let delivered = REPORT_CODES.iter().filter(|row| row.delivery == DELIVERED).map(|row| row.code);
        assert_eq!(delivered.collect::<Vec<_>>(), [4100, 5000, 6600, 7000, 8000]);
        assert_ne!(
            super::super::codes::look_up(5000).map(|row| row.class),
            Some(super::super::codes::Class::Accepted)
        );
    }
}
