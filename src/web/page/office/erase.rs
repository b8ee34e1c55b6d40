//! Erasing a customer: the number, a preview, and the result.

use minijinja::context;
use onceward_wire::Answer;

use crate::erase::{Erase, Erased, Leftover, Remainder};
use crate::operations::{Kind, Refusal};
use crate::web::page::Visit;
use crate::web::page::words::{Words, say};

impl Visit<'_> {
    pub(in crate::web::page) fn erase_form(&self) -> Result<Answer, Refusal> {
        Ok(self.render("erase.html", context! {}))
    }

    /// Previews or confirms an erasure. The number travels only in form bodies, so it stays out of
    /// the browser's history and a proxy's log.
    pub(in crate::web::page) fn erase(&self) -> Result<Answer, Refusal> {
        let traces = self.field("traces");
        let number = traces.or(self.field("number")).unwrap_or_default();
        let request = Erase {
            to: number.to_owned(),
            confirm: self.is_confirmed() || traces.is_some(),
        };
        let Erased {
            erased,
            messages,
            cancelled,
            complete,
            leftovers,
        } = match self.run(&request) {
            Err(refusal) if refusal.kind == Kind::BadData => {
                return Ok(self.ask_for_number_again("erase.html", context! {}));
            }
            Err(refusal) if refusal.kind == Kind::Conflict => {
                let text = self.words.say(
                    "Nothing can be erased until a restore is finished. Contact your administrator.",
                    "데이터 복원이 끝나지 않아 삭제할 수 없습니다. 서버 담당자에게 알려 주세요.",
                );
                return Ok(self.refused(refusal.kind, text));
            }
            erased => erased?,
        };

        let leftovers = leftovers.iter().map(|leftover| {
            let names_messages = leftover.code == Remainder::WaitingVersions;
            let text = explain(self.words, leftover);
            let links = names_messages.then(|| self.message_links(leftover.detail.split(", ")));
            context! { text, links, is_urgent => leftover.code.needs_repeat() }
        });
        let leftovers = Vec::from_iter(leftovers);

        // After an incomplete erasure, the repeat finds no message either.
        let is_repeat = self.field("repeat").is_some();
        let is_unknown = messages == 0 && !is_repeat;
        let mut fields = Vec::new();
        if erased || !is_unknown {
            fields.extend([("number", number.to_owned()), ("confirm", "yes".into())]);
        }
        if erased && !is_unknown {
            fields.push(("repeat", "yes".into()));
        }

        let values = context! {
            number, erased, messages, cancelled, complete, leftovers, fields, is_unknown
        };
        Ok(self.render("erase.html", values))
    }
}

/// The sentence for staff. The command's own tells an administrator what to run.
fn explain(words: &Words, Leftover { code, detail, .. }: &Leftover) -> String {
    let source = detail.split(':').next().unwrap_or_default();
    match code {
        Remainder::InFlight => say!(
            words,
            "Some messages are still being processed. Erase again in a moment.",
            "아직 처리 중인 메시지가 있습니다. 잠시 후 다시 삭제해 주세요."
        ),
        Remainder::Unreachable => say!(
            words,
            "{source} cannot be reached, so its messages may still be sent. Tell your administrator, and erase again.",
            "{source}에 연결할 수 없어 그곳의 메시지는 발송될 수 있습니다. 서버 담당자에게 알리고 다시 삭제해 주세요."
        ),
        Remainder::FileBytes => say!(
            words,
            "Erased text may remain in the database files. Erase again once your administrator has dealt with this: {detail}",
            "삭제한 내용이 데이터베이스 파일에 남아 있을 수 있습니다. 서버 담당자가 파일을 읽고 있는 프로그램을 중지하거나 오류를 해결한 뒤 다시 삭제해 주세요. 담당자에게 전달할 내용: {detail}"
        ),
        Remainder::WaitingElsewhere => say!(
            words,
            "The server {detail} has not confirmed the cancellation, and may still send. Erase there too, or again here once it is running.",
            "{detail} 서버가 취소를 확인하지 않아 메시지가 발송될 수 있습니다. 그 서버에서도 삭제하거나, 그 서버가 실행 중일 때 다시 삭제해 주세요."
        ),
        Remainder::OtherAgent => say!(
            words,
            "The server {detail} keeps its own copies. Erase there too.",
            "{detail} 서버는 사본을 따로 보관합니다. 그 서버에서도 삭제해 주세요."
        ),
        Remainder::ApplicationFile => say!(
            words,
            "Your administrator must clear the application {detail}, which keeps its own data.",
            "{detail} 프로그램의 자체 데이터와 파일에 남은 흔적은 서버 담당자가 정리해야 합니다."
        ),
        Remainder::LogRows => say!(
            words,
            "Your administrator must delete these rows from the application’s table onceward_log ({detail}).",
            "프로그램의 onceward_log 테이블에서 다음 행을 직접 삭제해야 합니다 ({detail})."
        ),
        Remainder::Postgres => say!(
            words,
            "Your administrator must clear the older records in PostgreSQL ({detail}).",
            "PostgreSQL({detail})에 남은 이전 기록은 서버 담당자가 정리해야 합니다."
        ),
        Remainder::RemovedSource => say!(
            words,
            "{detail} is no longer connected, so the messages in its database are not erased.",
            "연결이 해제된 {detail}의 데이터베이스에 있는 메시지는 삭제되지 않습니다."
        ),
        Remainder::Keys => say!(
            words,
            "Keys are kept to prevent duplicates, including {detail} containing the number.",
            "중복 발송을 막는 키는 유지되며, 그중 {detail}개에 번호가 들어 있습니다."
        ),
        Remainder::UnknownOutcomes => say!(
            words,
            "Unknown outcomes: {detail}. You can record the vendor’s answer, but not send them again.",
            "결과 미확인 {detail}건은 답변만 기록할 수 있고 다시 보낼 수 없습니다."
        ),
        Remainder::Jobs => say!(
            words,
            "A job or a list that has not run since the restore can bring this customer’s messages back. Erase again once it has run.",
            "복원 뒤 아직 실행되지 않은 자동 작업이나 명단 때문에 이 고객의 메시지가 다시 생길 수 있습니다. 실행한 뒤 다시 삭제해 주세요."
        ),
        Remainder::WaitingVersions => say!(
            words,
            "Other versions of the customer’s messages have another number, so they are not erased. They may name the customer. Open each one, and press “Do not send” if it still waits and should not go. You can erase that number too, but that also takes its other messages.",
            "키는 같고 받는 번호가 다른 메시지는 삭제되지 않으며, 이 고객의 이름이 들어 있을 수 있습니다. 아직 대기 중이고 보내면 안 되는 메시지는 열어서 ‘보내지 않기’를 눌러 주세요. 그 번호도 삭제할 수 있지만, 그 번호로 보낸 다른 메시지도 함께 삭제됩니다."
        ),
        Remainder::Replica => say!(
            words,
            "A replica, such as Litestream’s, still has the data. Your administrator must stop it, erase again, and replace it.",
            "Litestream 등의 복제본에는 정보가 그대로 남아 있습니다. 서버 담당자가 복제를 중지한 상태에서 다시 삭제한 뒤, 복제본을 지우고 새로 만들어야 합니다."
        ),
        Remainder::Offsite => say!(
            words,
            "Off-site backups keep the data for up to {detail} days.",
            "외부 백업에는 정보가 최대 {detail}일 동안 남습니다."
        ),
        Remainder::Conditions => say!(
            words,
            "If the conditions of the list {detail} name this customer, choose them again at the next upload.",
            "‘{detail}’ 명단의 조건에 이 고객의 이름을 썼다면 다음에 올릴 때 조건을 다시 정해 주세요."
        ),
        Remainder::Copies => say!(
            words,
            "Backups, downloaded files, notes by staff and the vendor’s records are not erased. Opt-outs stay.",
            "백업, 내려받은 파일, 담당자 메모, 발송 업체의 기록은 삭제되지 않습니다. 수신 거부는 유지됩니다."
        ),
    }
}
