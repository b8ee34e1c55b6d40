//! Settling from the vendor's list: the file, a preview, and the result.

use minijinja::context;
use minijinja::value::Serde;
use onceward_wire::Answer;

use super::ROWS_SHOWN;
use crate::operations::messages::actions::vendor_list::Finding;
use crate::operations::text::file::FileBytes;
use crate::operations::{Kind, Refusal, SettleFromList};
use crate::web::page::Visit;

const OPTIONS: [&str; 4] = [
    "assume_sent",
    "result_column",
    "sent_values",
    "failed_values",
];
const UNUSABLE_KO: &str = "이 파일은 사용할 수 없습니다. 발송 업체에서 내려받은 xlsx 또는 CSV 발송 내역인지, 결과 열 제목이 맞는지 확인해 주세요.";

impl Visit<'_> {
    pub(in crate::web::page) fn reconcile_form(&self) -> Result<Answer, Refusal> {
        Ok(self.render("reconcile.html", context! {}))
    }

    pub(in crate::web::page) fn reconcile(&self) -> Result<Answer, Refusal> {
        let file = self.upload()?;
        let values = |name| {
            self.field(name)
                .into_iter()
                .flat_map(|text| text.split(','))
                .map(Into::into)
                .collect()
        };
        let request = SettleFromList {
            file: FileBytes(file.bytes.to_vec()),
            dry_run: !self.is_confirmed(),
            result_column: self.field("result_column").map(Into::into),
            sent_values: values("sent_values"),
            failed_values: values("failed_values"),
            assume_sent: self.field("assume_sent").is_some(),
            note: None,
        };
        let mut done = match self.run(&request) {
            Err(refusal) if matches!(refusal.kind, Kind::Usage | Kind::BadData) => {
                let problem = if refusal.kind == Kind::BadData && self.words.ko {
                    UNUSABLE_KO.to_owned()
                } else {
                    self.words.refusal(&refusal)
                };
                return Ok(self.form_with(&problem, "reconcile.html", self.refused_file()));
            }
            done => done?,
        };

        let mut fields = Vec::new();
        if done.dry_run {
            fields = file.fields();
            for name in OPTIONS {
                if let Some(value) = self.field(name) {
                    fields.push((name, value.to_owned()));
                }
            }
            fields.push(("confirm", "yes".into()));
        }

        let sent = done.count(Finding::Sent);
        let failed = done.count(Finding::Failed);
        let unclear = done.count(Finding::Unclear);
        let proposed = done.count(Finding::Proposed);

        // The matches that still need a decision come first, so that they are shown.
        let more = done.matches.len().saturating_sub(ROWS_SHOWN);
        done.matches
            .sort_by_key(|one| matches!(one.finding, Finding::Sent | Finding::Failed));
        done.matches.truncate(ROWS_SHOWN);
        let reader = self.operator.read()?;
        for one in &mut done.matches {
            one.dedup_key = self.masked_key(Some(&reader), &one.message_id, &one.dedup_key, "");
        }
        drop(reader);

        let send_times = Vec::from_iter(
            done.matches
                .iter()
                .map(|one| one.send_at_ms.map(|ms| self.words.day_at(ms))),
        );

        let values = context! {
            done => Serde(&done),
            send_times,
            sent, failed, unclear, proposed, more, fields
        };
        Ok(self.render("reconcile.html", values))
    }
}
