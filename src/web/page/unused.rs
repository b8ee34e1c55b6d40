//! Explains unused input to shop staff. Its stored cause is in English, so the Korean text is
//! chosen by the field and the origin.

use minijinja::{Value, context};
use rusqlite::Connection;

use super::Visit;
use super::problems::Card;
use super::words::{Words, say};
use crate::base::text::format;
use crate::base::text::pattern::captures;
use crate::model::recipient::masked_by_part;
use crate::model::unused::{
    EMPTY_BODY, LEFT_TO_OTHER_LIST, NEEDS_UPDATE, RETURNED, REWORDED, UNCOVERED, UnusedInput,
};
use crate::operations::Refusal;
use crate::operations::messages::queries::list_origin::is_kept_by_job;
use crate::operations::text::words::sentence;
use crate::service::unused;
use crate::store::inbox::lists::batches;
use crate::store::inbox::problems::uncovered::Cause;
use crate::store::inbox::problems::unused::part_of_recipient;
use crate::store::inbox::record::list_keys;

const WRONG_NUMBER: &str = "전화번호가 없거나 올바르지 않습니다";
const UNFIT_CHARACTER: &str = "이모지처럼 문자로 보낼 수 없는 글자가 있습니다";

impl Visit<'_> {
    fn unused_inputs(&self) -> Result<Vec<UnusedInput>, Refusal> {
        let operator = self.operator;
        let state_dir = &operator.settings.agent.state_dir;
        Ok(unused::all(
            &*operator.read()?,
            state_dir,
            operator.dispatcher.as_ref(),
        )?)
    }

    /// The heading for all unused input, if there is any.
    pub(super) fn unused_heading(&self) -> Result<Option<String>, Refusal> {
        let inputs = self.unused_inputs()?;
        Ok((!inputs.is_empty()).then(|| self.words.unused_heading(&inputs)))
    }

    /// Words the card for all unused input.
    pub(super) fn explain_unused(&self, card: &mut Card) -> Result<(), Refusal> {
        let inputs = self.unused_inputs()?;
        let reader = self.operator.read()?;
        let needs_upload = inputs.iter().map(|input| needs_upload(&reader, input));
        let needs_upload: Vec<bool> = needs_upload.collect::<Result<_, _>>()?;

        if needs_upload.contains(&false) {
            card.title = self.words.unused_heading(&inputs);
        } else if !inputs.is_empty() {
            card.title = say!(
                self.words,
                "Some customers are missing a list’s message",
                "명단의 메시지를 받지 못하는 고객이 있습니다"
            );
            card.advice = say!(
                self.words,
                "Upload the list again to send it to them. If they do not need it, mark this as handled.",
                "그 고객에게도 보내려면 명단을 다시 올려 주세요. 보낼 필요가 없다면 처리 완료로 표시합니다."
            );
        }
        Ok(())
    }

    pub(super) fn unused_rows(&self, inputs: &[UnusedInput]) -> Result<Vec<Value>, Refusal> {
        let reader = self.operator.read()?;

        let mut rows = Vec::new();
        for input in inputs {
            // A list whose first upload was refused has no page.
            let list = match list_name(input) {
                Some(name) if batches::definition(&reader, name)?.is_some() => Some(name),
                _ => None,
            };
            let mut key = input.dedup_key.as_deref().map(|key| self.masked(key, ""));
            if !self.login.may_act
                && let (Some(whole), Some(shown)) = (&input.dedup_key, &mut key)
                && let Some(part) = part_of_recipient(&reader, whole)?
            {
                *shown = masked_by_part(shown, &part);
            }
            let needs_upload = needs_upload(&reader, input)?;
            rows.push(context! { list, key, needs_upload, ..self.words.unused_row(input) });
        }
        Ok(rows)
    }
}

/// The name of the list that an entry is about, or whose row it is about.
fn list_name(input: &UnusedInput) -> Option<&str> {
    let key = input.dedup_key.as_ref()?;
    key.strip_prefix(list_keys::PREFIX)?.split(':').next()
}

/// Whether the entry is that of an uncovered list which staff can upload again.
fn needs_upload(inbox: &Connection, input: &UnusedInput) -> rusqlite::Result<bool> {
    let Some((key, name)) = input.dedup_key.as_deref().zip(list_name(input)) else {
        return Ok(false);
    };
    let list_key = format!("{}{name}", list_keys::PREFIX);
    Ok(Cause::of_key(key, &list_key).is_some() && !is_kept_by_job(inbox, name)?)
}

impl Words {
    fn unused_heading(&self, inputs: &[UnusedInput]) -> String {
        let count = inputs.len();
        let plural = if count == 1 { "" } else { "s" };
        // A followed table's row can be a request about a message that is already queued.
        if inputs
            .iter()
            .any(|input| input.origin.starts_with("source "))
        {
            return say!(
                self,
                "{count} request{plural} from an application could not be applied",
                "연동 프로그램의 요청 {count}건을 처리하지 못했습니다"
            );
        }
        say!(
            self,
            "{count} message{plural} could not be queued",
            "메시지 {count}건을 접수하지 못했습니다"
        )
    }

    fn unused_row(&self, input: &UnusedInput) -> Value {
        let (origin, cause) = if self.ko {
            (korean_origin(&input.origin), korean_cause(input))
        } else {
            (input.origin.clone(), english_cause(input))
        };
        context! { origin, cause, time => self.at(input.at_ms) }
    }
}

fn english_cause(input: &UnusedInput) -> String {
    // The cause of a list's row is a label, such as "invalid number".
    if input.field.is_empty() || input.field.starts_with("row ") {
        return sentence(&input.explanation());
    }
    sentence(&format::about(&input.field, &input.cause))
}

fn korean_origin(origin: &str) -> String {
    match origin.split_once(' ') {
        Some(("job", name)) => format!("자동 작업 {name}"),
        Some((_, name)) => format!("데이터베이스 {name}"),
        None if origin == "send" => "명단 발송".into(),
        None => "연동 프로그램".into(),
    }
}

fn korean_cause(input: &UnusedInput) -> String {
    if let Some(place) = captures!(r"^row (\d+)(?:, column (\w+))?$", &input.field) {
        let column = place.get(2).map(|letter| format!(" {}열", letter.as_str()));
        let place = format!("명단의 {}행{}", &place[1], column.unwrap_or_default());
        return match input.cause.as_str() {
            "invalid number" | "invalid recipient" => format!("{place}: {WRONG_NUMBER}"),
            "invalid character" => format!("{place}: {UNFIT_CHARACTER}"),
            "refuses" => format!("{place}: 수신을 거부한 고객으로 적혀 있습니다"),
            "marked void" => format!("{place}: 취소된 행으로 적혀 있습니다"),
            "wrong day" => format!("{place}: ‘내일’ 같은 말이 예약일과 맞지 않습니다"),
            _ => format!("{place} 내용을 사용할 수 없습니다"),
        };
    }
    if input.cause.ends_with("text message cannot carry") {
        return UNFIT_CHARACTER.into();
    }
    if input.cause == EMPTY_BODY {
        return "요청 내용이 비어 있습니다".into();
    }
    if input.cause == LEFT_TO_OTHER_LIST {
        return "다른 명단에 같은 날 같은 번호로 가는 같은 내용이 있어 일부 행을 보내지 않았습니다. 둘 다 보내려면 구분 열이 있는 명단 하나로 보내거나 내용을 바꿔 주세요".into();
    }
    if input.cause == RETURNED {
        return "이미 발송되었을 수 있는 내용으로 되돌아갔지만, 고객은 그 뒤에 고친 내용도 받습니다. 다시 알리려면 새 키로 보내야 합니다".into();
    }
    if input.cause == UNCOVERED {
        return "일부 행의 메시지를 대신 보내기로 한 명단에서 그 메시지가 취소되었습니다. 이 명단을 다시 올려 주세요".into();
    }
    if input.cause == REWORDED {
        return "일부 행의 메시지를 대신 보내기로 한 명단에서 그 내용이 바뀌었습니다. 이 명단을 다시 올리면 그 고객은 두 내용을 모두 받습니다".into();
    }
    if input.cause == NEEDS_UPDATE {
        return "전에 명단에서 빼서 취소한 행이 있습니다. 다시 보내려면 ‘바뀐 내용 반영’을 선택해 올려 주세요".into();
    }
    if input.cause.starts_with("differs") {
        return "먼저 접수된 메시지와 다른 값은 반영하지 않았습니다".into();
    }

    if input.cause.starts_with("is cancelled") {
        return "이미 취소된 키입니다. 다른 내용은 새 키로 보내야 합니다".into();
    }
    if input.cause.starts_with("can only be cancel") {
        return "자동 작업은 취소만 요청할 수 있습니다. 메시지를 바꾸려면 취소한 뒤 새 키로 보내야 합니다".into();
    }

    let cause = match input.field.split('.').next().unwrap_or_default() {
        "" => "요청을 읽거나 저장하지 못했습니다",
        "recipient" | "to" => WRONG_NUMBER,
        "dedup_key" | "key" => "키가 없거나 올바르지 않습니다",
        "kind" => "메시지 종류가 없거나 올바르지 않습니다",
        "payload" | "text" => "메시지 내용이 없거나 올바르지 않습니다",
        "destination" => "발송 업체가 올바르지 않습니다",
        field if field.starts_with("not_before") => "발송 시각이 올바르지 않습니다",
        field if field.starts_with("expires") => "발송 기한이 올바르지 않습니다",
        _ => "요청에 올바르지 않은 항목이 있습니다",
    };
    cause.into()
}
