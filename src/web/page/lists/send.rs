//! The preview of a list, and its confirmation. Each step posts the file and all options again.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::form::Answers;
use crate::base::text::remark::Remedy;
use crate::lists::{ListError, ListOptions, RowRemark};
use crate::model::remark_code;
use crate::operations::messages::queries::list_origin::is_kept_by_job;
use crate::operations::{Kind, Refusal};
use crate::policy::route;
use crate::web::page::upload::Upload;
use crate::web::page::words::say;
use crate::web::page::{Visit, as_refused, redirect, url_encode};

impl Visit<'_> {
    pub(in crate::web::page) fn send_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;

        self.next_screen().or_else(|error| {
            let (kind, error) = self.list_error(error);
            Ok(as_refused(kind, self.file_form(Some(error))?))
        })
    }

    /// The screen that follows the posted form. An error leads back to the first screen.
    fn next_screen(&self) -> Result<Answer, ListError> {
        let file = self.upload()?;
        let shown_sheet = self.field("shown_sheet");

        if let Some(answer) = self.field("which").filter(|_| self.field("edit").is_none()) {
            self.propose(&file, answer)
        } else if let Some(start) = self.field("start") {
            self.start_list(&file, start)
        } else if shown_sheet.is_some() && shown_sheet != self.field("sheet") {
            self.change_sheet(&file)
        } else if self.field("edit").is_some() {
            self.columns_form(&self.list_options()?, &file, None, context! {})
        } else {
            self.check_list(&file)
                .or_else(|error| self.refuse_list(&file, error))
        }
    }

    /// What the person has just said that the file is. The form's other fields then do not count.
    pub(super) fn chosen_start(&self) -> Option<&str> {
        self.field("which").or(self.field("start"))
    }

    /// Previews the list, or queues it if the form has the preview's confirmation.
    fn check_list(&self, file: &Upload<'_>) -> Result<Answer, ListError> {
        let confirmation = self.field("confirm");
        let upload = |form: &ListOptions| {
            form.upload(self.operator, &file.bytes, confirmation, &self.login.who)
        };

        let form = self.list_options()?;
        if let Some(error) = self.find_contradiction(&form) {
            return self.form_with_error(&form, file, Kind::BadData, context! { error });
        }
        if self.is_name_taken(&form, file)? {
            return self.offer_other_name(form, file);
        }
        let warnings = match self.check_answers(&form, file)? {
            Answers::Complete { warnings } => warnings,
            Answers::Missing { error: None } => {
                return self.columns_form(&form, file, None, context! {});
            }
            Answers::Missing { error } => {
                return self.form_with_error(&form, file, Kind::BadData, context! { error });
            }
        };

        if !form.advertising && !form.notice {
            let error = self.words.say(
                "Choose whether this is advertising or a notice.",
                "광고인지 안내인지 선택해 주세요.",
            );
            return self.form_with_error(&form, file, Kind::BadData, context! { error });
        }

        let report = upload(&form)?;
        if report.is_stopped_by_rows() {
            let problems = Some((report.invalid, report.problems));
            return self.columns_form(&form, file, problems, context! { is_stopped => true });
        }

        // The customers to call must be seen, and the preview may not have had them all.
        let update = report.update.as_ref();
        if report.queued.is_some() && update.is_none_or(|update| update.to_call == 0) {
            let progress = format!("/batches?batch={}", url_encode(&report.batch));
            return Ok(redirect(&progress));
        }
        Ok(self.preview(file, &form, &report, warnings)?)
    }

    /// An answer in the form that another one contradicts. The upload would silently follow only one
    /// of them.
    fn find_contradiction(&self, form: &ListOptions) -> Option<String> {
        let words = self.words;
        if let Some(column) = self.ticked_and_ignored().first() {
            return Some(say!(
                words,
                "For {column}, either tick the values to send, or send regardless of the column.",
                "‘{column}’ 열은 보낼 값을 고르거나 ‘이 열과 상관없이 보내기’를 선택해 주세요. 둘 다 선택할 수는 없습니다."
            ));
        }

        let name = &form.batch;
        let Some(known) = self.options_of(name) else {
            return form.update.then(|| {
                say!(
                    words,
                    "There is no list “{name}” to update, and a list cannot be renamed. Enter its old name, or continue with a new list.",
                    "‘{name}’ 명단이 없어 고칠 수 없으며, 명단의 이름은 바꿀 수 없습니다. 원래 이름을 적거나 새 명단으로 진행해 주세요."
                )
            });
        };

        let drops_times = form.at_columns.is_empty() && !known.at_columns.is_empty()
            || form.before.is_none() && known.before.is_some();
        drops_times.then(|| {
            say!(
                words,
                "“{name}” sends each row at its own time, so it needs its appointment column and its “When”. For a notice to everybody, start a new list.",
                "‘{name}’ 명단은 행마다 정한 때에 보내므로 예약 날짜 열과 보낼 때가 필요합니다. 모두에게 공지를 보내려면 새 명단으로 보내 주세요."
            )
        })
    }

    /// Whether a list that was meant to be new has the name of one with another message, as after a
    /// confirmation in another tab. The same message may go on, because its upload may have been
    /// interrupted, or confirmed twice.
    fn is_name_taken(&self, form: &ListOptions, file: &Upload<'_>) -> Result<bool, ListError> {
        let known = self.options_of(&form.batch);
        let Some(known) = known.filter(|_| self.is_new_list(true) && !form.update) else {
            return Ok(false);
        };
        if known.advertising != form.advertising
            || known.template != form.template
            || known.text.is_some() && known.text != form.text
        {
            return Ok(true);
        }

        // The text of a list to one number is not stored.
        let report = form.upload(self.operator, &file.bytes, None, &self.login.who)?;
        let has_message = |one: &RowRemark| report.outlook.waiting.contains_key(&one.row);
        Ok(known.text.is_none() && (report.changed > 0 || report.problems.iter().any(has_message)))
    }

    fn offer_other_name(&self, form: ListOptions, file: &Upload<'_>) -> Result<Answer, ListError> {
        let name = &form.batch;
        let error = say!(
            self.words,
            "Your text was not sent, because there is already a list “{name}” with another message. To send yours too, preview it under the new name below.",
            "다른 내용의 ‘{name}’ 명단이 이미 있어 이 내용은 보내지 않았습니다. 이 내용도 보내려면 아래의 새 이름으로 미리 보기를 해 주세요."
        );
        let form = ListOptions {
            batch: self.unused_name(&file.name),
            ..form
        };
        self.form_with_error(&form, file, Kind::Conflict, context! { error })
    }

    pub(super) fn text_destinations(&self) -> impl Iterator<Item = &String> {
        let settings = &self.operator.settings;
        settings
            .destinations
            .iter()
            .map(|destination| &destination.name)
            .filter(|name| settings.neutral_destination(name).is_some())
    }

    /// The templates and destinations that a form offers.
    pub(super) fn offers(&self, kind: &str) -> Value {
        let settings = &self.operator.settings;
        let templates = settings
            .templates
            .iter()
            .map(|template| (&template.name, template.variable_names().join(", ")));
        context! {
            templates => Serde(Vec::from_iter(templates)),
            destinations => Serde(Vec::from_iter(self.text_destinations())),
            routed => route::destination(&settings.routes, kind),
        }
    }

    pub(super) fn list_error(&self, error: ListError) -> (Kind, String) {
        match error {
            ListError::Input(remark) => (Kind::BadData, self.with_remedy(&remark)),
            ListError::Conflict(remark) => (Kind::Conflict, self.remark(&remark)),
            ListError::TryAgain(remark) => (Kind::TryAgain, self.remark(&remark)),
            ListError::Other(refusal) => (refusal.kind, self.words.refusal(&refusal)),
        }
    }

    pub(super) fn full_time(&self, time_ms: i64) -> String {
        let form = self
            .words
            .say("%a %-d %b %Y, %H:%M", "%Y년 %-m월 %-d일 %H:%M");
        self.words.time(time_ms, form)
    }

    fn refuse_list(&self, file: &Upload<'_>, error: ListError) -> Result<Answer, ListError> {
        let code = match &error {
            ListError::Input(remark) | ListError::Conflict(remark) => remark.code.clone(),
            ListError::TryAgain(_) | ListError::Other(_) => String::new(),
        };
        let waiting_list = match &error {
            ListError::Conflict(remark) if let Some(Remedy::OtherList(name)) = &remark.remedy => {
                Some(name.clone())
            }
            _ => None,
        };
        let waiting_list = match waiting_list {
            Some(name) if !is_kept_by_job(&*self.operator.read()?, &name)? => Some(name),
            _ => None,
        };
        let (kind, error) = self.list_error(error);
        let findings = context! {
            error, waiting_list,
            was_confirmed => self.field("confirm").is_some(),
            // Ignoring that column would send to the customers whom it leaves out.
            hides_regardless => code == remark_code::NOT_ADVERTISING,
            links_lists => code == remark_code::WAITS_IN_OTHER_BATCH,
        };
        self.form_with_error(&self.list_options()?, file, kind, findings)
    }

    /// The second screen, with an error among its `findings`.
    fn form_with_error(
        &self,
        form: &ListOptions,
        file: &Upload<'_>,
        kind: Kind,
        findings: Value,
    ) -> Result<Answer, ListError> {
        let answer = self.columns_form(form, file, None, findings)?;
        Ok(as_refused(kind, answer))
    }
}
