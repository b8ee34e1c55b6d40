//! The holds that say that a text may be wrong. A bulk release keeps them. A long outage can cause hundreds,
//! so a person can release all of one kind, after a question that names its risk.

use serde::{Deserialize, Serialize};

use crate::base::text::remark::{Remark, remark};
use crate::model::reason::{Holds, ReasonCode};

/// A hold that only a release for that very hold lifts from many messages.
#[derive(
    Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize, clap::ValueEnum,
)]
#[value(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum WrongText {
    RowChanged,
    DayPassed,
    OtherSource,
}

impl WrongText {
    pub(crate) fn among(holds: &Holds<'_>) -> Vec<Self> {
        let mut all = vec![Self::RowChanged, Self::DayPassed, Self::OtherSource];
        all.retain(|one| holds.has(one.code()));
        all
    }

    pub(crate) fn code(self) -> ReasonCode {
        match self {
            Self::RowChanged => ReasonCode::RowChanged,
            Self::DayPassed => ReasonCode::DayPassed,
            Self::OtherSource => ReasonCode::OtherSource,
        }
    }

    /// What can go wrong if such a message is sent.
    pub(crate) fn risk(self) -> Remark {
        match self {
            Self::RowChanged => remark!(
                "ROW_CHANGED",
                "the customer may get a message that the application has changed, moved or cancelled",
                "프로그램에서 바꾸거나 취소한 메시지를 고객이 받을 수 있습니다"
            ),
            Self::DayPassed => remark!(
                "DAY_PASSED",
                "the customer may read a word such as \"tomorrow\" on the wrong day",
                "고객이 ‘내일’ 같은 말을 맞지 않는 날에 받을 수 있습니다"
            ),
            Self::OtherSource => remark!(
                "OTHER_SOURCE",
                "the customer may get the same message twice",
                "고객이 같은 메시지를 두 번 받을 수 있습니다"
            ),
        }
    }
}
