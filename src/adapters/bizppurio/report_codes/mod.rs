//! The result codes in BizPpurio's delivery reports. Responses reuse the numbers with other
//! meanings: see [`super::codes`].

mod table;

use std::sync::LazyLock;

use self::table::RANGES;
use crate::adapters::code_tables::{self as class, CodeRow};
use crate::model::reason::ReasonCode;
use crate::model::reports::{Delivery, OptOutScope, Progress};

/// A result code.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct ReportCode {
    /// The number.
    pub code: u16,
    /// `None` if delivery is uncertain, as after a timeout beyond the vendor.
    pub delivery: Option<Delivery>,
    /// An English description.
    pub meaning: &'static str,
}

impl ReportCode {
    pub(crate) fn reason(&self) -> String {
        let code = match self.code {
            4410 | 4414 | 5103 | 6606 | 6622 | 6630 | 7308 | 8212 | 8818 | 9214 => {
                ReasonCode::InvalidRecipient
            }
            4430 | 4443 | 6617 | 6618 | 6619 | 6641 | 8703 => ReasonCode::Spam,
            4432..=4436 | 6628 | 6629 | 6631..=6633 | 9085 => ReasonCode::InvalidSender,
            5224 | 5225 | 6621 | 7314 | 7325 | 7326 | 7444 => ReasonCode::TooLong,
            4412 | 4423 | 4431 | 5401 | 5402 | 6609 | 6626 | 6627 | 7320 => {
                ReasonCode::RecipientBlocked
            }
            5201 | 5203..=5205 | 7204 | 7327..=7345 | 7432 => ReasonCode::TemplateMismatch,
            5202 | 7315 => ReasonCode::UnknownTemplate,
            7319 => ReasonCode::NoKakaotalk,
            7322 => ReasonCode::OutsideHours,
            7436 | 9070 => ReasonCode::NoBalance,
            5601 | 7521 | 8701 => ReasonCode::RepeatLimit,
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

    /// What the code says about the delivery. `media` names the channel, for the codes that all
    /// channels share.
    pub(super) fn progress(&self, media: &str) -> Progress {
        match self.delivery {
            DELIVERED => Progress::Delivered,
            UNCERTAIN => Progress::Uncertain,
            UNDELIVERED => Progress::FailedOn(match (self.code / 1_000, media.as_bytes()) {
                (4 | 6, _) | (9, b"SMS" | b"LMS" | b"MMS" | b"ISM" | b"ILM") => "sms",
                (5, _) => "ntalk",
                (7, _) | (9, [b'K', ..]) => "kakao",
                (8, _) | (9, [b'R', ..]) => "rcs",
                _ => "",
            }),
        }
    }

    /// Whether the account caused the failure. Senders and Kakao profiles do not count, because
    /// each payload can name its own.
    pub(super) fn is_account_trouble(&self) -> bool {
        matches!(self.code, 7436 | 9070 | 9071)
    }

    /// The opt-out that the code reports. A block in KakaoTalk does not count: an opt-out would
    /// also stop the text fallback, and outlive the block.
    pub(super) fn opt_out(&self) -> Option<OptOutScope> {
        matches!(self.code, 4431 | 6626 | 6627).then_some(OptOutScope::ADVERTISING)
    }
}

const DELIVERED: Option<Delivery> = Some(Delivery::Delivered);
const UNDELIVERED: Option<Delivery> = Some(Delivery::Undelivered);
const UNCERTAIN: Option<Delivery> = None;

/// The result codes, sorted: one for each number in the table's ranges. An operator has to look up
/// an unlisted code.
pub(crate) static REPORT_CODES: LazyLock<Vec<ReportCode>> = LazyLock::new(|| {
    let mut rows = Vec::new();
    for (codes, delivery, meaning) in RANGES {
        rows.extend(codes.clone().map(|code| ReportCode {
            code,
            delivery: *delivery,
            meaning,
        }));
    }
    rows
});

pub(super) fn rows() -> Vec<CodeRow> {
    let class = |row: &ReportCode| match row.delivery {
        _ if row.is_account_trouble() => class::ACCOUNT,
        _ if row.opt_out().is_some() => class::OPTED_OUT,
        DELIVERED => class::DELIVERED,
        UNDELIVERED => class::FAILED,
        UNCERTAIN => class::UNKNOWN,
    };
    let row = |alike: &[ReportCode]| CodeRow {
        codes: Vec::from_iter(alike.iter().map(|row| row.code.to_string())).join(" "),
        class: class(&alike[0]),
        meaning: alike[0].meaning,
    };

    REPORT_CODES
        .chunk_by(|one, next| (one.meaning, class(one)) == (next.meaning, class(next)))
        .map(row)
        .collect()
}

/// Finds a report's result code in [`REPORT_CODES`].
pub(crate) fn look_up(code: &str) -> Option<&'static ReportCode> {
    let code: u16 = code.trim().parse().ok()?;
    REPORT_CODES
        .binary_search_by_key(&code, |row| row.code)
        .ok()
        .map(|index| &REPORT_CODES[index])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_table_is_in_order_and_found() {
        assert!(REPORT_CODES.is_sorted_by(|a, b| a.code < b.code));
        for row in &*REPORT_CODES {
            assert_eq!(look_up(&row.code.to_string()), Some(row));
        }
        assert_eq!(look_up("1000"), None);
        assert_eq!(look_up(""), None);
    }

    #[test]
    fn five_channels_deliver_and_5000_is_one_of_them() {
        let delivered = REPORT_CODES
            .iter()
            .filter(|row| row.delivery == DELIVERED)
            .map(|row| row.code);
        assert_eq!(
            delivered.collect::<Vec<_>>(),
            [4100, 4101, 5000, 5001, 5002, 5003, 6600, 6642, 7000, 8000]
        );
        assert_ne!(
            crate::adapters::bizppurio::codes::look_up(5000).map(|row| row.class),
            Some(crate::adapters::bizppurio::codes::Class::Accepted)
        );
    }
}
