//! The sentences that point to a button of the page, each with its label in quotation marks.
//!
//! Whether a button is there depends on the message, the settings and the login. So advice is
//! complete without these sentences, and gets one only from a caller that knows the button is there.

use crate::base::text::language::Language;

/// In the order in which advice names them.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Button {
    RecordAnswer,
    Compare,
    /// It is on the page of the correction, once the application has queued one.
    SendInstead,
    Send,
    SendNow,
    DoNotSend,
    StartTrial,
    SendAllAgain,
    /// For a reader who is elsewhere.
    SendAllAgainAtHome,
    Handled,
    MarkAllHandled,
}

/// A sentence for each button, each with a leading space.
pub(crate) fn point_to(language: Language, buttons: impl IntoIterator<Item = Button>) -> String {
    let mut text = String::new();
    for button in buttons {
        let (english, korean) = sentence(button);
        text.push(' ');
        text += language.say(english, korean);
    }
    text
}

#[rustfmt::skip]
fn sentence(button: Button) -> (&'static str, &'static str) {
    match button {
        Button::RecordAnswer => ("Then choose “Record answer”.", "답변을 받으면 ‘답변 기록’을 눌러 주세요."),
        Button::Compare => ("Choose “Compare” to see both.", "‘원본과 비교’를 누르면 둘 다 볼 수 있습니다."),
        Button::SendInstead => ("Then open the correction and choose “Send this one instead”.", "그런 다음 고친 메시지를 열어 ‘이 메시지로 대신 보내기’를 눌러 주세요."),
        Button::Send => ("To send it, choose “Send”.", "보내려면 ‘보내기’를 눌러 주세요."),
        Button::SendNow => ("To send it although it is late, choose “Send now”.", "늦었더라도 보내려면 ‘지금 보내기’를 눌러 주세요."),
        Button::DoNotSend => ("To drop it, choose “Do not send”.", "취소하려면 ‘보내지 않기’를 눌러 주세요."),
        Button::StartTrial => ("To try sooner, choose “Start a trial now”.", "조치를 마쳤다면 ‘지금 시험 발송’을 눌러 주세요."),
        Button::SendAllAgain => ("Once the account is ready, choose “Send all again”.", "조치를 마친 뒤 ‘모두 다시 보내기’를 눌러 주세요."),
        Button::SendAllAgainAtHome => (
            "Once the account is ready, “Send all again” on the home page resends the undelivered messages.",
            "미도착 메시지는 조치를 마친 뒤 홈 화면의 ‘모두 다시 보내기’로 보내 주세요.",
        ),
        Button::Handled => ("Once it is dealt with, choose “Handled”.", "조치가 끝나면 ‘처리 완료’를 눌러 주세요."),
        Button::MarkAllHandled => ("Once they are dealt with, choose “Mark all as handled”.", "조치가 끝나면 ‘모두 처리 완료’를 눌러 주세요."),
    }
}
