//! How to get past a list's refusal with the page's boxes. `lists::explain` does the same for the
//! command line.

use crate::base::text::remark::Remark;
use crate::lists::{RowRemark, Survey};
use crate::model::remark_code;
use crate::web::page::Visit;

impl Visit<'_> {
    /// A remark, followed by the box that resolves it.
    pub(super) fn with_remedy(&self, remark: &Remark) -> String {
        let remedy = match remark.code.as_str() {
            remark_code::WRONG_DAY => self.words.say(
                " That choice is under “More options”.",
                " 발송 기한은 ‘추가 설정’에서 고릅니다.",
            ),
            remark_code::EXPIRES_UNSENT => self.words.say(
                " The deadline is under “More options”.",
                " 발송 기한은 ‘추가 설정’에서 고릅니다.",
            ),
            // Its Korean text names the box.
            remark_code::CONTRADICTED => self.words.say(" Tick “Update the earlier upload”.", ""),
            _ => "",
        };
        self.remark(remark) + remedy
    }
}

/// Whether the remark says that a customer refuses, so that an opt-out is offered.
pub(super) fn is_refusal(remark: &Remark) -> bool {
    [remark_code::REFUSES, remark_code::CONSENT_DIFFERS].contains(&remark.code.as_str())
}

/// The columns whose cells make rows invalid by speaking against their messages. Consent has its own
/// box.
pub(super) fn objecting_columns<'a>(survey: &'a Survey, problems: &[RowRemark]) -> Vec<&'a str> {
    let is_objection = |problem: &&RowRemark| {
        [
            remark_code::REFUSES,
            remark_code::MARKED_VOID,
            remark_code::OTHER_ZONE,
        ]
        .contains(&problem.remark.code.as_str())
    };
    let labels = problems.iter().filter(is_objection);
    let labels = Vec::from_iter(labels.filter_map(|problem| problem.column.as_ref()));

    let columns = survey.columns.iter();
    columns
        .filter(|column| !column.is_consent && labels.contains(&&column.label))
        .map(|column| column.name.as_str())
        .collect()
}
