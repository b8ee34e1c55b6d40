//! The form, its preview and the confirmation. Each step posts the file and all options again.

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use crate::base::text::remark::Remark;
use crate::model::reason::Reason;
use crate::operations::lists::{DEFAULT_KIND, ListError, ListOptions, ListReport, RowRemark};
use crate::operations::text::words::sentence;
use crate::operations::{Kind, Refusal};
use crate::policy::route;
use crate::web::page::upload::Upload;
use crate::web::page::{Visit, redirect, url_encode};

impl Visit<'_> {
    pub(in crate::web::page) fn ask_for_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        Ok(self.list_form(None, context! {}))
    }

    pub(in crate::web::page) fn send_list(&self) -> Result<Answer, Refusal> {
        self.require_lists()?;
        let file = match self.upload() {
            Ok(file) => file,
            Err(refusal) => return Ok(self.refuse_list(None, refusal.into())),
        };
        if self.field("edit").is_some() {
            return Ok(self.list_form(Some(&file), context! {}));
        }
        Ok(
            match self.list_options().upload(
                self.operator,
                &file.bytes,
                self.field("confirm"),
                &self.login.who,
            ) {
                Ok(report) if report.queued.is_some() => {
                    redirect(&format!("/batches?batch={}", url_encode(&report.batch)))
                }
                Ok(report) if report.invalid > 0 => self.list_form(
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
            key_column: field("key_column"),
            column: field("column"),
            sheet: field("sheet"),
            advertising: field("advertising").is_some(),
            kind: None,
            destination: field("destination"),
        }
    }

    fn list_form(&self, file: Option<&Upload<'_>>, findings: Value) -> Answer {
        let (settings, mut form) = (&self.operator.settings, self.list_options());
        let templates =
            settings.templates.iter().map(|template| (&template.name, template.variable_names().join(", ")));
        let names = settings.destinations.iter().map(|destination| &destination.name);
        let destinations = names.filter(|name| settings.neutral_destination(name).is_some());
        form.destination = form
            .destination
            .or_else(|| route::destination(&settings.routes, DEFAULT_KIND).map(str::to_owned));
        let values = context! {
            form => Serde(form),
            templates => Serde(Vec::from_iter(templates)),
            destinations => Serde(Vec::from_iter(destinations)),
            file_name => file.map(|file| file.name.as_str()),
            fields => Serde(file.map(Upload::fields).unwrap_or_default()),
            ..findings
        };
        self.render("lists/send.html", values)
    }

    fn refuse_list(&self, file: Option<&Upload<'_>>, error: ListError) -> Answer {
        let (kind, error) = match error {
            ListError::Input(remark) => (Kind::BadData, self.remark(&remark)),
            ListError::Conflict(remark) => (Kind::Conflict, self.remark(&remark)),
            ListError::Other(refusal) => (refusal.kind, self.words.refusal(&refusal)),
        };
        let was_confirmed = self.field("confirm").is_some();
        Answer { status: kind.codes().1, ..self.list_form(file, context! { error, was_confirmed }) }
    }

    fn preview(&self, file: &Upload<'_>, report: &ListReport) -> Answer {
        let format = self.words.say("%a %-d %b %Y, %H:%M", "%Y년 %-m월 %-d일 %H:%M");
        let values = context! {
            report => Serde(report),
            time => report.not_before_ms.map(|time_ms| self.words.time(time_ms, format)),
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

    fn remark(&self, Remark { code, text, korean }: &Remark) -> String {
        match self.words.ko {
            false => sentence(text),
            true if korean.is_empty() => {
                format!("{}.", self.words.explain(Reason::parse(&format!("{code}: {text}"))))
            }
            true => format!("{korean}."),
        }
    }
}
