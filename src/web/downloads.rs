//! CSV files as HTTP responses.

use onceward_wire::Answer;
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};

use super::{Language, ListResults, Spreadsheet};
use crate::operations::messages::queries::export::{ExportRow, Exported};
use crate::operations::{ExportMessages, ExportNumbers, Filter, Kind, Operator, Refusal, Request};
use crate::store::inbox::lists::sheet_rows::SheetRow;

/// Maximum size of a file, which is built in memory. It holds about 150,000 messages.
const BYTES_MAX: usize = 32 << 20;

pub(super) struct MessageFile {
    pub selection: Filter,
    pub reveal: bool,
    pub language: Language,
}

impl MessageFile {
    pub(super) fn answer(self, operator: &Operator, who: &str) -> Result<Answer, Refusal> {
        self.answer_with(operator, who, Vec::new(), |_| {})
    }

    /// The same, after `edit` has changed each row. A list's file also gets the rows in `left_out`,
    /// each with the reason why it has no message.
    pub(super) fn answer_with(
        self,
        operator: &Operator,
        who: &str,
        left_out: Vec<(SheetRow, String)>,
        edit: impl Fn(&mut ExportRow),
    ) -> Result<Answer, Refusal> {
        let sheet = Spreadsheet::new(&operator.settings, self.language);
        let mut request = ExportMessages::of(self.selection);
        let mut text = sheet.message_headings();
        let mut exported = Exported::default();
        let mut results = ListResults::default();
        for (row, why) in left_out {
            results.add_left_out(&sheet, row, &why);
        }

        while text.len() + results.bytes <= BYTES_MAX {
            let mut page = if self.reveal {
                ExportNumbers(request.clone()).answer(operator, who)?
            } else {
                request.answer(operator, who)?
            };

            exported.drop_repeats(&mut page);
            page.rows.iter_mut().for_each(&edit);
            if request.is_of_batch() {
                results.add(&sheet, &page.rows);
            } else {
                text += &sheet.messages(&page.rows);
            }

            request.after = page.next;
            if request.after.is_none() {
                return Ok(match request.batch() {
                    Some(name) => attachment(name, results.into_file(&sheet, usize::MAX)),
                    None => attachment("messages", text),
                });
            }
        }

        let text = match self.language {
            Language::En => {
                "too many messages match. Narrow the list, or run `onceward queue --csv` on the server"
            }
            Language::Ko => {
                "메시지가 너무 많습니다. 범위를 좁히거나 서버에서 `onceward queue --csv`를 실행해 주세요."
            }
        };
        Err(Refusal::new(Kind::Usage, text))
    }
}

pub(super) fn attachment(name: &str, csv: String) -> Answer {
    let name = format!("onceward-{name}.csv");
    let is_plain = |character: char| character.is_ascii_alphanumeric() || "-_.".contains(character);
    let plain = name.replace(|character| !is_plain(character), "_");
    let mut disposition = format!("attachment; filename=\"{plain}\"");
    if plain != name {
        // RFC 6266.
        let encoded = utf8_percent_encode(&name, NON_ALPHANUMERIC);
        disposition += &format!("; filename*=UTF-8''{encoded}");
    }

    Answer::new(200, "text/csv; charset=utf-8", csv).header("Content-Disposition", &disposition)
}
