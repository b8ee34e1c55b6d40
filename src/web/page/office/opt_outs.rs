//! Finding, adding and importing opt-outs.

use std::sync::PoisonError;

use minijinja::context;
use minijinja::value::{Serde, Value};
use onceward_wire::Answer;

use super::ROWS_SHOWN;
use crate::base::text::pattern::captures;
use crate::model::message::Class;
use crate::model::recipient::{Recipient, strict};
use crate::model::unused::import_key;
use crate::operations::opt_outs::{AddOptOuts, Covers, OptOutPage, OptOutsChanged, Origin};
use crate::operations::text::words::sentence;
use crate::operations::upload_lock::UPLOAD;
use crate::operations::{ImportOptOuts, Kind, ListOptOuts, Refusal};
use crate::spreadsheet::list::{Entry, Finding, List, ListError, OTHER_SPELLING, Options};
use crate::web::page::words::say;
use crate::web::page::{Visit, redirect, url_encode};

const OPTIONS: [&str; 5] = ["column", "where", "ignored", "class", "note"];

impl Visit<'_> {
    pub(in crate::web::page) fn opt_outs(&self) -> Result<Answer, Refusal> {
        let number = self.field("number");
        let after = self.number("after");
        let request = ListOptOuts {
            recipient: number.map(Into::into),
            after,
            ..ListOptOuts::default()
        };
        let page = request.with_full_numbers(self.operator)?;
        // A typing error must not read as "has not opted out".
        if page.opt_outs.is_empty() && number.is_some_and(|number| !self.is_whole(number)) {
            return Ok(self.ask_for_number_again("opt_outs.html", context! { number }));
        }

        let values = context! {
            number,
            rows => self.opt_out_rows(&page)?,
            next => page.next,
            is_unknown => !page.awaited_jobs.is_empty(),
            only_advertising => covers_only_advertising(&page),
        };
        Ok(self.render("opt_outs.html", values))
    }

    pub(in crate::web::page) fn refuses_only_advertising(&self, number: &str) -> bool {
        self.opt_outs_of(number)
            .is_ok_and(|page| covers_only_advertising(&page))
    }

    fn opt_outs_of(&self, number: &str) -> Result<OptOutPage, Refusal> {
        let request = ListOptOuts {
            recipient: Some(number.to_owned()),
            ..ListOptOuts::default()
        };
        request.with_full_numbers(self.operator)
    }

    fn opt_out_rows(&self, page: &OptOutPage) -> Result<Vec<Value>, Refusal> {
        let names = Origin::names(self.operator)?;
        let rows = page.opt_outs.iter();
        rows.map(|one| self.opt_out_row(one, &names)).collect()
    }

    pub(in crate::web::page) fn ask_for_opt_out(&self) -> Result<Answer, Refusal> {
        let number = self.field("number");
        if let Some(number) = number
            && let Ok(page) = self.opt_outs_of(number)
            && self.has_changed_since_link(page.opt_outs.len())
        {
            return Ok(redirect(&format!(
                "/opt-outs?number={}",
                url_encode(number)
            )));
        }

        let values = context! { multipart => false, number };
        Ok(self.render("opt_out_form.html", values))
    }

    pub(in crate::web::page) fn ask_for_opt_out_file(&self) -> Result<Answer, Refusal> {
        let values = context! { multipart => true, number => self.field("number") };
        Ok(self.render("opt_out_form.html", values))
    }

    pub(in crate::web::page) fn add_opt_out(&self) -> Result<Answer, Refusal> {
        let again = || Ok(self.ask_for_number_again("opt_out_form.html", context! {}));
        let Some(number) = self.field("number").filter(|number| self.is_whole(number)) else {
            return again();
        };

        let done = self.run(&AddOptOuts {
            recipients: vec![number.to_owned()],
            covers: self.chosen_scope(),
            note: self.field("note").map(Into::into),
        })?;
        if !done.bad.is_empty() {
            return again();
        }

        // The opt-out is in effect, so the result is shown even if the list is unreadable.
        let rows = self
            .opt_outs_of(number)
            .and_then(|page| self.opt_out_rows(&page));
        let values =
            context! { number, rows => rows.unwrap_or_default(), ..self.opt_outs_changed(&done) };
        Ok(self.render("opt_outs_added.html", values))
    }

    /// The response for a template. A warning without a translation is for the administrator.
    pub(super) fn opt_outs_changed(&self, done: &OptOutsChanged) -> Value {
        let remarks = Vec::from_iter(done.remarks.iter().map(|one| self.remark(one)));
        let is_remark =
            |text: &&String| done.remarks.iter().any(|one| sentence(&one.text) == **text);
        let faults = Vec::from_iter(
            done.warnings
                .iter()
                .filter(|text| !is_remark(text))
                .cloned(),
        );
        context! { done => Serde(done), remarks, faults }
    }

    pub(in crate::web::page) fn import_opt_outs(&self) -> Result<Answer, Refusal> {
        match self.import_file() {
            Err(refusal) if matches!(refusal.kind, Kind::Usage | Kind::BadData) => {
                let problem = self.words.refusal(&refusal);
                let values = context! { multipart => true, ..self.refused_file() };
                Ok(self.form_with(&problem, "opt_out_form.html", values))
            }
            answer => answer,
        }
    }

    fn import_file(&self) -> Result<Answer, Refusal> {
        let file = self.upload()?;
        let dry_run = !self.is_confirmed();
        let _only_upload = UPLOAD.lock().unwrap_or_else(PoisonError::into_inner);
        let sheets = self.sheets(&file)?;

        let columns: Vec<String> = self
            .field("column")
            .into_iter()
            .flat_map(|text| text.split(','))
            .map(|name| name.trim().into())
            .collect();
        let settings = &self.operator.settings;
        let accepts_ids = settings
            .destinations
            .iter()
            .any(|one| one.capabilities().any_recipient);
        let conditions = self.lines("where");
        let ignored = self.lines("ignored");
        let options = Options {
            region: settings.agent.region,
            columns: &columns,
            accepts_ids,
            conditions: &conditions,
            ignored: &ignored,
            ..Options::default()
        };
        let list = List::new(&sheets, &options).map_err(|error| self.unusable_opt_outs(&error))?;

        let mut recipients = Vec::new();
        let mut places = Vec::new();
        let mut problems = Vec::new();
        let mut excluded = 0;
        for Entry { place, finding } in list.entries() {
            match finding {
                Finding::Recipient(text) => {
                    recipients.push(text);
                    places.push(place);
                }
                Finding::Rejected(reason) => problems.push(self.rejected_opt_out(&place, &reason)),
                Finding::Excluded => excluded += 1,
                Finding::Skipped => {}
            }
        }

        let done = self.run(&ImportOptOuts {
            recipients,
            covers: self.chosen_scope(),
            note: self.field("note").map(Into::into),
            dry_run,
        })?;
        for (index, reason) in &done.bad {
            problems.push(self.rejected_opt_out(&places[*index], reason));
        }
        let rejected = problems.len();
        if !dry_run && rejected == 0 {
            let class = self.chosen_scope().class;
            // The opt-outs are stored, whether or not a script's refusal of this file can be ended.
            for class in [Some(class.as_str()), None] {
                let _ = self
                    .operator
                    .accept_unused(import_key(&file.name, class, ["", ""]));
            }
        }
        problems.truncate(ROWS_SHOWN);

        let mut fields = if dry_run { file.fields() } else { Vec::new() };
        for name in OPTIONS {
            if let Some(value) = self.field(name) {
                fields.push((name, value.to_owned()));
            }
        }
        fields.push(("confirm", "yes".into()));

        let doubts = Vec::from_iter(list.warnings().iter().map(|warning| self.remark(warning)));
        let has_unread = list.has_unread_numbers();
        let values = context! {
            blocks_all => self.field("class").is_none(),
            blocks_advertising => self.field("class").and_then(Class::parse) == Some(Class::Advertising),
            dry_run, rejected, problems, has_unread, excluded, doubts, fields,
            ..self.opt_outs_changed(&done)
        };
        Ok(self.render("opt_outs_added.html", values))
    }

    /// Whether a text is a complete phone number or email address.
    fn is_whole(&self, text: &str) -> bool {
        matches!(
            strict::parse(text, self.operator.settings.agent.region),
            Ok(Recipient::Phone(_) | Recipient::Email(_))
        )
    }

    fn chosen_scope(&self) -> Covers {
        Covers {
            class: self.field("class").unwrap_or_default().into(),
            ..Covers::default()
        }
    }

    fn rejected_opt_out(&self, place: &str, reason: &str) -> String {
        if self.words.ko
            && let Some(parts) = captures!(r"^(.*)row (\d+)(?:, column (\w+))?$", place)
        {
            let column = parts
                .get(3)
                .map(|column| format!(" {}열", column.as_str()))
                .unwrap_or_default();
            let advice = if reason == OTHER_SPELLING {
                "조건과 다른 표기로 수신을 거부했습니다. 이 값도 조건에 적어 주세요."
            } else {
                "전화번호 열에 온전한 번호가 있는지 확인해 주세요."
            };
            format!(
                "{}{}행{column}: {advice}",
                parts[1].replacen("sheet", "시트", 1),
                &parts[2]
            )
        } else {
            sentence(&format!("{place} {}", reason.replace(" with --column", "")))
        }
    }

    fn unusable_opt_outs(&self, error: &ListError) -> Refusal {
        let text = match error {
            ListError::Ambiguous(_) => say!(
                self.words,
                "Several columns have phone numbers. Enter the columns to read.",
                "전화번호 열이 여러 개입니다. 읽을 열을 입력해 주세요."
            ),
            ListError::BothAnswers(place) => {
                let name = place
                    .replacen("sheet", "시트", 1)
                    .replacen("column ", "", 1);
                say!(
                    self.words,
                    "In {place}, some customers refuse messages and others do not. Enter a condition for those who refuse. If the column means something else, enter it as a column to ignore.",
                    "{name} 열에 수신을 거부한 고객과 거부하지 않은 고객이 함께 있습니다. 거부한 고객의 조건을 적어 주세요. 다른 뜻의 열이라면 무시할 열에 적습니다."
                )
            }
            ListError::AllConsent(place) => {
                let name = place
                    .replacen("sheet", "시트", 1)
                    .replacen("column ", "", 1);
                say!(
                    self.words,
                    "In {place}, every customer accepts messages, so this may be the wrong file. To block them all the same, enter that column as a column to ignore.",
                    "{name} 열을 보면 모든 고객이 수신에 동의했습니다. 맞는 파일인지 확인해 주세요. 그래도 모두 차단하려면 그 열을 무시할 열에 적습니다."
                )
            }
            ListError::SelectsConsent { condition, .. } => say!(
                self.words,
                "The condition selects only customers who accept messages. To block those who refuse, enter {condition}",
                "조건에 맞는 고객은 모두 수신에 동의한 고객입니다. 거부한 고객을 차단하려면 조건을 ‘{condition}’(으)로 적어 주세요."
            ),
            ListError::UnknownEncoding => say!(
                self.words,
                "{error}",
                "UTF-8도 아니고 온전한 CP949도 아닌 파일입니다. 엑셀에서 열어 xlsx나 CSV(UTF-8)로 저장해 주세요."
            ),
            ListError::InvalidCondition(_) => {
                say!(
                    self.words,
                    "{error}",
                    "조건을 ‘열=값’이나 ‘열!=값’처럼 적어 주세요."
                )
            }
            ListError::OtherTable(place) => {
                let row = place.replacen("sheet", "시트", 1).replacen("row ", "", 1);
                say!(
                    self.words,
                    "{error}",
                    "{row}행부터 열 구성이 다른 표가 시작됩니다. 첫 표와 열을 맞추거나 따로 올려 주세요."
                )
            }
            ListError::SplitNumber(_) => {
                say!(
                    self.words,
                    "{error}",
                    "번호가 여러 칸에 나뉘어 있습니다. 한 열로 합쳐 주세요."
                )
            }
            _ => say!(
                self.words,
                "{error}",
                "전화번호를 찾지 못했습니다. 파일과 열 제목을 확인해 주세요."
            ),
        };
        Refusal::new(Kind::Usage, text)
    }
}

fn covers_only_advertising(page: &OptOutPage) -> bool {
    let mut classes = page
        .opt_outs
        .iter()
        .map(|one| Class::parse(&one.covers.class));
    !page.opt_outs.is_empty() && classes.all(|class| class == Some(Class::Advertising))
}
