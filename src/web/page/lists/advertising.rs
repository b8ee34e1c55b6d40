//! What the page asks before it previews advertising: where the consent is, and whether a column of
//! dates is to decide when it goes. No answer that was given for a notice counts.

use minijinja::context;
use minijinja::value::Value;

use super::statuses::is_about;
use crate::lists::{ListOptions, Survey};
use crate::web::page::Visit;
use crate::web::page::words::say;

/// The value of the field `consent` that names no column.
const EVERYBODY: &str = "*";
/// The value of the field `timing` that drops the proposed column of dates.
const AT_ONCE: &str = "at-once";

impl Visit<'_> {
    /// Completes the options of an advertisement from the answers.
    pub(super) fn apply_answers(&self, form: &mut ListOptions) {
        // A column that was chosen for this list stays its consent, if the file still has it.
        let earlier = || self.options_of(&form.batch)?.consent;
        form.consent = self.chosen_column().map(str::to_owned).or_else(earlier);
        if self.field("timing") == Some(AT_ONCE) {
            (form.at_columns, form.before) = (Vec::new(), None);
            form.at = self.field("at").map(str::to_owned);
        }

        // These ticks were set or proposed without regard to consent.
        let mut unasked = self.lines("ticked_for_notice");
        let consents = self.lines("consents");
        let is_from_form = self.field("picked") == Some("1");
        let is_newly_chosen = |name: &String| is_from_form && !consents.contains(name);
        unasked.extend(
            self.chosen_column()
                .map(str::to_owned)
                .filter(is_newly_chosen),
        );
        for column in unasked {
            form.conditions.retain(|text| !is_about(text, &column));
            form.ignored.retain(|name| *name != column);
        }
    }

    fn chosen_column(&self) -> Option<&str> {
        self.field("consent").filter(|answer| *answer != EVERYBODY)
    }

    /// The values of `advertising.html`. `known` are the options of the list, if it exists.
    pub(super) fn advertising_questions(
        &self,
        form: &ListOptions,
        known: Option<&ListOptions>,
        survey: &Survey,
    ) -> Value {
        let answer = |name| self.field(name).filter(|_| self.chosen_start().is_none());
        let was_notice = known.is_some_and(|known| !known.advertising);
        context! {
            everybody => EVERYBODY,
            // Choosing a column loads the form again, and its ticks are the next step.
            is_reloaded => form.advertising && answer("edit").is_some() && answer("picked") == Some("1"),
            is_for_everybody => answer("consent") == Some(EVERYBODY),
            has_proposed_times => self.has_proposed_times(form, survey),
            keeps_times => answer("timing").is_some_and(|timing| timing != AT_ONCE),
            has_ticks_of_notice => !form.advertising && (form.notice || was_notice),
        }
    }

    /// The answers that a preview posts again. Its options already have the effect of dropping the dates.
    pub(super) fn answers_to_keep(&self, form: &ListOptions) -> [(&str, Option<&str>); 2] {
        let timing = self.field("timing").filter(|timing| *timing != AT_ONCE);
        [("consent", self.field("consent")), ("timing", timing)]
            .map(|(name, answer)| (name, answer.filter(|_| form.advertising)))
    }

    fn has_proposed_times(&self, form: &ListOptions, survey: &Survey) -> bool {
        let proposed = survey.proposed_time_columns.first();
        proposed.is_some()
            && form.at_columns.first() == proposed
            && self.is_new_list(self.options_of(&form.batch).is_some())
    }

    /// The question that an advertisement has left open.
    pub(super) fn open_question(&self, form: &ListOptions, survey: &Survey) -> Option<String> {
        let words = self.words;
        let has_answer = match self.chosen_column() {
            Some(name) => survey.columns.iter().any(|column| column.name == name),
            None => self.field("consent").is_some(),
        };

        if !has_answer {
            Some(say!(
                words,
                "Choose the column that says who has agreed to advertising, or say that everybody in the file has.",
                "광고 수신 동의가 적힌 열을 고르거나, 파일의 고객 모두가 동의했다고 선택해 주세요."
            ))
        } else if self.has_proposed_times(form, survey) && self.field("timing").is_none() {
            let column = &form.at_columns[0];
            Some(say!(
                words,
                "Choose whether this advertisement goes to everybody at one time, or by the dates in {column}.",
                "이 광고를 모두에게 한 번에 보낼지, ‘{column}’ 열의 날짜에 맞춰 보낼지 선택해 주세요."
            ))
        } else {
            None
        }
    }
}
