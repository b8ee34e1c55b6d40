//! The preview of a list, and its confirmation. Each step posts the file and all options again.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::form::Statuses;
use crate::lists::{ListError, ListOptions};
use crate::operations::{Kind, Refusal};
use crate::policy::route;
use crate::web::page::upload::Upload;
use crate::web::page::{Visit, redirect, url_encode};

impl Visit<'_> {
    pub(in crate::web::page) fn send_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;

        self.next_screen().or_else(|error| {
            let (kind, error) = self.list_error(error);
            Ok(Answer {
                status: kind.codes().1,
                ..self.file_form(Some(error))?
            })
        })
    }

    /// The screen that follows the posted form. An error leads back to the first screen.
    fn next_screen(&self) -> Result<Answer, ListError> {
        let file = self.upload()?;

        if let Some(start) = self.field("start") {
            self.propose(&file, start)
        } else if self.field("edit").is_some() {
            self.columns_form(&self.list_options(), &file, None, context! {})
        } else {
            self.check_list(&file)
                .or_else(|error| self.refuse_list(&file, error))
        }
    }

    /// Previews the list, or queues it if the form has the preview's confirmation.
    fn check_list(&self, file: &Upload<'_>) -> Result<Answer, ListError> {
        let confirmation = self.field("confirm");
        let upload = |form: &ListOptions| {
            form.upload(self.operator, &file.bytes, confirmation, &self.login.who)
        };

        let form = self.list_options();
        let Statuses::Answered { warnings } = self.check_statuses(&form, file)? else {
            return self.columns_form(&form, file, None, context! {});
        };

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
        Ok(self.preview(file, &form, &report, &warnings))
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
            ListError::Input(remark) => (Kind::BadData, self.remark(&remark)),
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
        let (kind, error) = self.list_error(error);
        let findings = context! { error, was_confirmed => self.field("confirm").is_some() };
        Ok(Answer {
            status: kind.codes().1,
            ..self.columns_form(&self.list_options(), file, None, findings)?
        })
    }
}
