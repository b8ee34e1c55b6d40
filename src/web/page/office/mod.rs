//! The screens for office work: reports, the vendor's list, opt-outs and erasure.

mod chart;
mod erase;
mod opt_outs;
mod reconcile;
mod report;

use super::Visit;
use crate::operations::{Kind, Refusal};

const ROWS_SHOWN: usize = 200;

impl Visit<'_> {
    pub(super) fn is_confirmed(&self) -> bool {
        self.field("confirm").is_some()
    }

    fn invalid_number(&self) -> Refusal {
        let text = self.words.say(
            "Enter one full phone number, such as 010-1234-5678.",
            "010-1234-5678과 같이 전체 번호 하나를 입력해 주세요.",
        );
        Refusal::new(Kind::Usage, text)
    }
}
