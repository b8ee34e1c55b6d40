//! Explains each reason's code.
//!
//! A new code needs a translation here, which the compiler checks, and a row in
//! `docs/reference/reason-codes.md`, which a test checks.

use super::{removals, undelivered};
use crate::base::text::language::{Language, say};
use crate::model::reason::{Reason, ReasonCode, Settlement};
use crate::store::inbox::doubt::restore;
use crate::store::inbox::lists::update::RowHold;
use crate::store::inbox::record::removal::Removal;

/// A reason as a sentence without its full stop. The detail only chooses among fixed sentences.
pub(crate) fn explain(language: Language, reason: Reason<'_>) -> &'static str {
    if reason.lacks_kakao_channel() {
        return no_kakao_channel(language);
    }

    let (english, korean) = translations(reason);
    language.say(english, korean)
}

pub(crate) fn explain_code(language: Language, code: ReasonCode) -> &'static str {
    explain(language, Reason { code, detail: "" })
}

/// Whether a vendor gives an opt-out as the reason for a failure.
pub(crate) fn is_vendors_opt_out(reason: Reason<'_>) -> bool {
    match reason.code {
        // Releases before 0.16.0 stored two of these as SPAM.
        ReasonCode::Spam | ReasonCode::RecipientBlocked => reason.detail.contains("opted out"),
        ReasonCode::Report => is_vendors_opt_out(Reason::parse(reason.detail)),
        _ => false,
    }
}

pub(crate) fn no_kakao_channel(language: Language) -> &'static str {
    language.say(
        "The settings for the vendor have no Kakao channel",
        "발송 업체 설정에 카카오 채널이 없습니다",
    )
}

/// Explains `NO_TEMPLATE` with the template's name.
pub(crate) fn no_template(language: Language, name: &str) -> String {
    say!(
        language,
        "The template “{name}” has not been set up",
        "‘{name}’ 템플릿이 설정에 없습니다"
    )
}

/// A reason in English and Korean. There is no wildcard arm, so a new code does not compile until
/// it is translated.
#[rustfmt::skip]
fn translations(reason: Reason<'_>) -> (&'static str, &'static str) {
    use ReasonCode::*;
    match reason.code {
        Consent => ("The customer has opted out", "수신을 거부한 고객입니다"),
        OptOuts => ("The opt-out list could not be read", "수신 거부 목록을 읽지 못했습니다"),
        Environment => ("This test system sends only to approved numbers", "테스트 환경에서는 허용된 번호로만 발송합니다"),
        Deadline => ("Its deadline has passed", "발송 기한이 지났습니다"),
        Window => ("Advertising is sent only during the allowed hours", "광고는 정해진 시간에만 보냅니다"),
        QuietHours => ("Late messages are not sent at night", "늦어진 메시지는 밤에 보내지 않습니다"),
        MaxAge => ("It waited too long, and was no longer worth sending", "너무 오래 지연되어 보내지 않았습니다"),
        Clock => ("The server’s clock may be wrong", "서버 시각이 맞지 않을 수 있습니다"),
        KindWaits => ("Earlier messages of this kind have unknown outcomes", "먼저 보낸 같은 종류의 메시지 결과가 확인되지 않았습니다"),
        LimitSameText => ("It repeats a recent message to the same customer", "같은 고객에게 최근에 보낸 메시지와 내용이 같습니다"),
        LimitPerRecipient => ("This customer has reached the message limit", "고객 한 명에게 보낼 수 있는 발송 한도를 넘었습니다"),
        LimitTotal => ("The overall message limit has been reached", "전체 발송 한도를 넘었습니다"),
        NoRoute => ("No destination is set up for this kind of message", "이 종류의 메시지를 보낼 발송 업체가 지정되지 않았습니다"),
        NoDestination => ("Its destination is not in the settings", "설정에 없는 발송 업체입니다"),
        OtherContent => ("A different message with the same key already exists", "먼저 접수된 메시지와 키는 같지만 번호나 내용이 다릅니다"),
        NumberCorrected => ("A correction with another number has arrived, so this number may be wrong", "받는 번호를 고친 메시지가 접수되어, 이 번호가 틀렸을 수 있습니다"),
        TextCorrected => ("A correction has arrived, so this text may be out of date", "내용을 고친 메시지가 접수되어, 이 내용이 맞지 않을 수 있습니다"),
        OtherSource => ("A message for the same event has already come from another source", "같은 건의 메시지가 다른 경로로 이미 접수되었습니다"),
        DayPassed => ("It is late, so a word such as tomorrow in its text may be wrong", "발송이 늦어져 내일처럼 날짜를 가리키는 말이 맞지 않을 수 있습니다"),
        OtherRegion => ("Its number was read as Korean before the country was set, so it may reach a stranger", "국가를 설정하기 전에 한국 번호로 접수되어 다른 사람에게 갈 수 있습니다"),
        MockVendor => ("It was queued in test mode, so it may be a test", "시험 모드에서 접수되어 시험 메시지일 수 있습니다"),
        Damaged => ("The message contains unreadable data", "메시지에 읽을 수 없는 값이 들어 있습니다"),
        TooLong => ("The text is too long", "내용이 너무 깁니다"),
        InvalidRecipient => ("The phone number is not valid", "전화번호가 올바르지 않습니다"),
        InvalidSender => ("The sender’s number is wrong or not registered", "발신번호가 잘못되었거나 등록되지 않았습니다"),
        InvalidCharacter => ("It contains a character that text messages do not support, such as an emoji", "이모지 등 문자로 보낼 수 없는 글자가 있습니다"),
        InvalidJson => ("The message is in an unreadable format", "요청 데이터의 형식이 잘못되어 읽을 수 없습니다"),
        MissingField => ("Required information is missing", "발송에 필요한 항목이 빠져 있습니다"),
        NoTemplate => ("Its message template has not been set up", "설정에 없는 메시지 템플릿입니다"),
        MissingVariable => ("A value for the text is missing", "메시지에 들어갈 변수 값이 빠져 있습니다"),
        AdvertisingMarks => ("It lacks the advertising label or the opt-out number", "광고 표기나 무료 수신 거부 번호가 없습니다"),
        InvalidPayload => ("It is not in the format that the vendor requires", "요청 내용이 발송 업체의 규격에 맞지 않습니다"),
        Unreachable => ("The vendor could not be reached", "발송 업체에 연결하지 못했습니다"),
        TlsFailed => ("A secure connection could not be made", "보안 연결에 실패했습니다"),
        Misconfigured => ("The settings for the vendor are wrong", "발송 업체 연결 설정이 잘못되었습니다"),
        TooLate => ("Sending could not start in time", "정해진 시간 안에 발송을 시작하지 못했습니다"),
        Timeout => ("The vendor did not respond", "발송 업체의 응답이 없었습니다"),
        ConnectionLost => ("The connection was lost", "응답을 다 받기 전에 연결이 끊겼습니다"),
        HtmlResponse => ("A web page, such as a network login, answered instead of the vendor", "발송 업체 대신 네트워크 로그인 화면 같은 웹 페이지가 응답했습니다"),
        UnclearResponse => ("The vendor’s answer was unclear", "발송 업체의 응답이 불명확했습니다"),
        VendorBusy => ("The vendor was too busy", "발송 업체에 요청이 몰려 접수되지 않았습니다"),
        AccessDenied if reason.detail.contains("'s IP address is not") || reason.detail.contains("no allowed IP address") => (
            "The vendor does not accept this server’s IP address, which may have changed",
            "발송 업체에 등록되지 않은 서버 주소입니다. 공인 아이피가 바뀌었을 수 있습니다",
        ),
        AccessDenied => ("The vendor denied access", "발송 업체 인증에 실패했습니다"),
        VendorRefused => ("The vendor did not accept it", "발송 업체가 접수하지 않았습니다"),
        VendorRejected => ("The vendor rejected it", "발송 업체가 거절했습니다"),
        AgentDied => ("Onceward stopped while it was being sent", "발송 도중에 프로그램이 멈췄습니다"),
        Internal => ("Onceward had an internal error", "처리 중에 프로그램 오류가 발생했습니다"),
        InDoubt => ("The vendor never confirmed it", "발송 업체의 접수 여부를 확인하지 못했습니다"),
        ClaimFailed => ("The server could not write to its disk", "서버 디스크에 기록하지 못했습니다"),
        Adopted if reason == Reason::parse(restore::NOT_SENT) => ("It was waiting when the data was restored", "데이터를 복원할 때 대기 중이던 메시지입니다"),
        Adopted => ("It may have been sent before the data was restored or copied", "데이터를 복원하거나 옮기기 전에 이미 보냈을 수 있습니다"),
        Reassigned => ("A server that was lost may have sent it", "장애가 난 서버에서 이미 보냈을 수 있습니다"),
        MayBeSent => ("Another server or program may have sent it", "다른 서버나 프로그램에서 이미 보냈을 수 있습니다"),
        GivenAway => ("Another server is now handling it", "다른 서버로 넘어간 메시지입니다"),
        JobWait => ("Waiting for an automatic job to read the latest cancellations and opt-outs", "자동 작업이 최신 취소와 수신 거부를 확인할 때까지 기다립니다"),
        Outbox => ("The database is not responding", "데이터베이스가 응답하지 않습니다"),
        Hold => ("A staff member put it on hold", "담당자가 확인 대기로 돌렸습니다"),
        Cancel => ("A staff member cancelled it", "담당자가 발송을 취소했습니다"),
        OriginalDelivered => ("The first message arrived after all", "처음 보낸 메시지가 뒤늦게 도착했습니다"),
        RowRemoved => removals::explain(Removal::of(reason)),
        RowInvalid if reason.detail == RowHold::Contradicted.detail() => ("A later upload says something else about its row. It waits until the list is updated", "나중에 올린 명단의 내용과 맞지 않습니다. 명단의 바뀐 내용을 반영할 때까지 기다립니다"),
        RowInvalid if reason.detail == RowHold::OtherList.detail() => ("The appointment was moved or removed in another list. It waits until its own list is updated", "다른 명단에서 예약이 바뀌거나 빠졌습니다. 이 명단을 다시 올려 반영할 때까지 기다립니다"),
        RefusedInList => ("Another list says that this customer refuses advertising. If so, add the opt-out and do not send it", "다른 명단에 광고 수신을 거부한 고객으로 적혀 있습니다. 맞다면 수신 거부에 등록하고 보내지 마세요"),
        RowInvalid => ("Its row in the list may be one that has a problem. It waits until the list has the corrected row", "명단에서 문제가 있는 행의 메시지일 수 있습니다. 그 행을 고친 명단이 반영될 때까지 기다립니다"),
        ListHold => ("Its whole list is on hold", "명단 전체가 확인 대기 중입니다"),
        Withdrawn => ("The application cancelled it", "요청한 프로그램에서 취소했습니다"),
        AlreadyStarted => ("It may already have been sent", "이미 발송되었을 수 있습니다"),
        AlreadyEnded => ("It is no longer waiting to be sent", "더 이상 발송 대기 중인 메시지가 아닙니다"),
        PastDeadline => ("Its deadline comes before that time", "그 시각에는 발송 기한이 지납니다"),
        UnknownKey => ("There is no such message", "해당 메시지가 없습니다"),
        Paused => ("A staff member stopped sending", "담당자가 발송을 중지했습니다"),
        Lookup => ("The vendor confirmed the result", "업체에 조회해 결과를 확인했습니다"),
        NeverReceived => ("The vendor has no record of it", "조회 결과 업체에 접수된 내역이 없습니다"),
        Delivered => ("It was delivered", "고객에게 도착했습니다"),
        Undelivered => undelivered::explain(reason.detail).unwrap_or(("It was not delivered", "고객에게 전달되지 않았습니다")),
        DeliveryUncertain => ("The vendor has no result yet", "업체에서도 아직 결과를 확인하지 못했습니다"),
        NoResult => ("The vendor has not said whether it arrived. Ask the vendor", "하루가 지나도 도착 결과가 오지 않았습니다. 업체에 문의해 주세요"),
        UnknownReport => ("Ask the vendor for the result", "자세한 결과는 업체에 문의해 주세요"),
        Spam | RecipientBlocked if is_vendors_opt_out(reason) => ("The customer has opted out", "수신을 거부한 고객입니다"),
        Spam => ("It was blocked as spam", "스팸으로 차단되었습니다"),
        RecipientBlocked => ("The customer blocks such messages", "고객이 수신을 차단했습니다"),
        Blocklisted => ("The vendor has blocked the number", "업체에서 차단한 번호입니다"),
        NoKakaotalk => ("The customer does not use KakaoTalk", "카카오톡을 쓰지 않는 고객입니다"),
        TemplateMismatch => ("The text differs from its template", "내용이 템플릿과 다릅니다"),
        UnknownTemplate => ("The template is not registered with the vendor", "등록되지 않은 템플릿입니다"),
        OutsideHours => ("It was sent outside the allowed hours", "발송 가능한 시간이 아니었습니다"),
        RepeatLimit => ("The same message was sent too often", "같은 메시지를 너무 자주 보냈습니다"),
        NoBalance => ("The vendor account’s balance is too low", "업체 계정의 잔액이 부족합니다"),
        AccountLimit => ("The account has reached its limit", "업체 계정의 발송 한도를 모두 사용했습니다"),
        SourceLocked => ("Another program is using the file", "다른 프로그램이 파일을 사용 중입니다"),
        SourceDenied => ("Onceward does not have permission to open the file", "파일을 열 권한이 없습니다"),
        SourceMissing => ("Its file is missing", "파일을 찾을 수 없습니다"),
        SourceUnusable => ("Its database cannot be used", "데이터베이스를 사용할 수 없습니다"),
        SourceDrift => ("Its database was altered and needs repair", "데이터베이스 구조가 변경되어 복구가 필요합니다"),
        RowChanged => ("The application may have changed, moved or cancelled it", "프로그램에서 내용이나 시각을 바꾸거나 취소했을 수 있습니다"),
        NewJob => ("It is among the first messages of a new automatic job, and may be about an old event", "새 자동 작업의 첫 메시지로, 이미 지난 일에 대한 알림일 수 있습니다"),
        RowsMissed => ("Some of its messages could not be read", "일부 메시지를 가져오지 못했습니다"),
        RowsUnread => ("The application stores messages where Onceward does not read them", "연동 프로그램이 발송 대상이 아닌 테이블에 메시지를 저장하고 있습니다"),
        SourceRemoved => ("It is no longer in the settings", "설정에서 삭제된 데이터베이스입니다"),
        OrderingKey => ("A message waits behind an earlier one that is scheduled for later", "먼저 등록된 예약 메시지가 발송될 때까지 기다리는 메시지가 있습니다"),
        SourceStarting => ("Sending from its database starts shortly", "데이터베이스를 준비 중이며 곧 발송을 시작합니다"),
        SourceReconciling => ("Its database may have lost messages", "데이터베이스에서 일부 메시지가 유실되었을 수 있습니다"),
        AgentMissing => ("Another server has stopped responding", "함께 발송하던 서버가 응답하지 않습니다"),
        InboxFailed => ("The server cannot store new messages", "서버에 새 메시지를 저장할 수 없습니다"),
        Other => ("Ask your administrator for details", "자세한 사유는 서버 담당자에게 문의해 주세요"),
        Settle => match reason.settlement() {
            Some(Settlement::Sent) => ("The vendor confirmed that it was sent", "업체에 확인한 결과 발송되었습니다"),
            Some(Settlement::Failed) => ("The vendor confirmed that it was not delivered", "업체에 확인한 결과 전달되지 않았습니다"),
            Some(Settlement::NotSent) => ("The vendor confirmed that it never received the message", "업체에 확인한 결과 접수된 내역이 없습니다"),
            None => ("A staff member asked the vendor", "담당자가 업체에 결과를 확인했습니다"),
        },
        Report => match Reason::parse(reason.detail) {
            Reason { code: Other | Report, .. } => ("The vendor reported the result", "업체에서 발송 결과를 알려 왔습니다"),
            reported => translations(reported),
        },
    }
}
