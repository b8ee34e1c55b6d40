//! The screens for office work: reports, the vendor's list, opt-outs and erasure.

mod chart;
mod erase;
mod lift;
mod opt_outs;
mod reconcile;
mod report;

use std::collections::BTreeMap;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::{Visit, as_refused};
use crate::operations::Kind;

const ROWS_SHOWN: usize = 200;
/// The fields that a form keeps after a mistake.
const TYPED: [&str; 10] = [
    "number",
    "column",
    "where",
    "ignored",
    "class",
    "note",
    "result_column",
    "sent_values",
    "failed_values",
    "assume_sent",
];

impl Visit<'_> {
    pub(super) fn is_confirmed(&self) -> bool {
        self.field("confirm").is_some()
    }

    /// A form again, with the advice for a number that is not one.
    fn ask_for_number_again(&self, template: &str, values: Value) -> Answer {
        let problem = self.words.say(
            "Enter one full phone number, such as 010-1234-5678.",
            "010-1234-5678과 같이 전체 번호 하나를 입력해 주세요.",
        );
        self.form_with(problem, template, values)
    }

    /// The values with which a form carries its file after a mistake.
    fn refused_file(&self) -> Value {
        match self.upload() {
            Ok(file) => context! { fields => file.fields(), kept_file => file.name.as_str() },
            Err(_) => context! {},
        }
    }

    /// A form again, with what was typed, so that a mistake costs no input.
    fn form_with(&self, problem: &str, template: &str, values: Value) -> Answer {
        let typed =
            BTreeMap::from_iter(TYPED.map(|name| (name, self.field(name).unwrap_or_default())));
        let values = context! { problem, typed => Serde(typed), ..values };
        as_refused(Kind::Usage, self.render(template, values))
    }
}
