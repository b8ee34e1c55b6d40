//! The form, its preview and the confirmation. Each step posts the file and all options again.

use jiff::civil::Date;
use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use crate::operations::lists::{DEFAULT_KIND, ListError, ListOptions, ListReport, RowRemark, ShowBatch};
use crate::operations::{Kind, Refusal};
use crate::policy::route;
use crate::web::page::upload::Upload;
use crate::web::page::{Visit, redirect, url_encode};

impl Visit<'_> {
    pub(in crate::web::page) fn ask_for_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        let known = self
            .field("batch")
            .and_then(|name| ShowBatch { name: name.to_owned() }.options(self.operator).ok());
        Ok(self.list_form(known.unwrap_or_else(|| self.list_options()), None, context! {}))
    }

    pub(in crate::web::page) fn send_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        let file = match self.upload() {
            Ok(file) => file,
            Err(refusal) => return Ok(self.refuse_list(None, refusal.into())),
        };
        if self.field("edit").is_some() {
            return Ok(self.list_form(self.list_options(), Some(&file), context! {}));
        }
        Ok(
            match self.list_options().upload(
                self.operator,
                &file.bytes,
                self.field("confirm"),
                &self.login.who,
            ) {
                // The customers to call must be seen, and the preview may not have had them all.
                Ok(report)
                    if report.queued.is_some()
                        && report.update.as_ref().is_none_or(|update| update.to_call == 0) =>
                {
                    redirect(&format!("/batches?batch={}", url_encode(&report.batch)))
                }
                Ok(report) if report.invalid > 0 => self.list_form(
                    self.list_options(),
                    Some(&file),
                    context! { invalid => report.invalid, rows => self.row_remarks(&report.problems) },
                ),
                Ok(report) => self.preview(&file, &report),
                Err(error) => self.refuse_list(Some(&file), error),
            },
        )
    }

    fn list_options(&self) -> ListOptions {
        let field = |name| self.field(name).map(str::to_owned);
        ListOptions {
            batch: field("batch").unwrap_or_default(),
            template: field("template"),
            text: field("text"),
            subject: field("subject"),
            at: field("at"),
            at_columns: self.lines("at_columns"),
            before: field("before"),
            expires: field("expires"),
            update: field("update").is_some(),
            cancel_most: field("cancel_most").is_some(),
            conditions: self.lines("conditions"),
            ignored: self.lines("ignored"),
            key_column: field("key_column"),
            column: field("column"),
            sheet: field("sheet"),
            advertising: field("advertising").is_some(),
            kind: None,
            destination: field("destination"),
        }
    }

    /// The templates and destinations that a form offers.
    pub(super) fn offers(&self, kind: &str) -> Value {
        let settings = &self.operator.settings;
        let templates =
            settings.templates.iter().map(|template| (&template.name, template.variable_names().join(", ")));
        let names = settings.destinations.iter().map(|destination| &destination.name);
        let destinations = names.filter(|name| settings.neutral_destination(name).is_some());
        context! {
            templates => Serde(Vec::from_iter(templates)),
            destinations => Serde(Vec::from_iter(destinations)),
            routed => route::destination(&settings.routes, kind),
        }
    }

    pub(super) fn list_error(&self, error: ListError) -> (Kind, String) {
        match error {
            ListError::Input(remark) => (Kind::BadData, self.remark(&remark)),
            ListError::Conflict(remark) => (Kind::Conflict, self.remark(&remark)),
            ListError::Other(refusal) => (refusal.kind, self.words.refusal(&refusal)),
        }
    }

    pub(super) fn full_time(&self, time_ms: i64) -> String {
        self.words.time(time_ms, self.words.say("%a %-d %b %Y, %H:%M", "%Y년 %-m월 %-d일 %H:%M"))
    }

    fn list_form(&self, form: ListOptions, file: Option<&Upload<'_>>, findings: Value) -> Answer {
        let values = context! {
            form => Serde(form),
            offers => self.offers(DEFAULT_KIND),
            file_name => file.map(|file| file.name.as_str()),
            fields => Serde(file.map(Upload::fields).unwrap_or_default()),
            ..findings
        };
        self.render("lists/send.html", values)
    }

    fn refuse_list(&self, file: Option<&Upload<'_>>, error: ListError) -> Answer {
        let (kind, error) = self.list_error(error);
        let was_confirmed = self.field("confirm").is_some();
        Answer {
            status: kind.codes().1,
            ..self.list_form(self.list_options(), file, context! { error, was_confirmed })
        }
    }

    fn preview(&self, file: &Upload<'_>, report: &ListReport) -> Answer {
        let day = |(day, count): (&String, &u32)| {
            let format = self.words.say("%a %-d %b", "%-m월 %-d일");
            (day.parse::<Date>().map_or(day.clone(), |date| date.strftime(format).to_string()), *count)
        };
        let changes = report.update.iter().flat_map(|update| &update.changes).map(|change| {
            let state = change.status.map(|status| self.words.state(status, None).1);
            context! { state, ..Value::from(Serde(change)) }
        });
        let values = context! {
            report => Serde(report),
            time => report.not_before_ms.map(|time_ms| self.full_time(time_ms)),
            deadline => report.expires_at_ms.map(|time_ms| self.full_time(time_ms)),
            days => Serde(Vec::from_iter(report.days.iter().map(day))),
            changes => Vec::from_iter(changes),
            file_rows => report.file_rows(),
            stopped => self.words.all_stopped(&self.overview),
            rows => self.row_remarks(&report.left_out),
            warnings => Vec::from_iter(report.warnings.iter().map(|warning| self.remark(warning))),
            form => Serde(self.list_options()),
            file_name => file.name.as_str(),
            fields => Serde(file.fields()),
        };
        self.render("lists/preview.html", values)
    }

    fn row_remarks(&self, rows: &[RowRemark]) -> Vec<Value> {
        rows.iter().map(|row| context! { number => row.row, column => row.column.as_deref(), text => self.remark(&row.remark) }).collect()
    }
}
