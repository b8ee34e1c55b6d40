//! Why something happened, as somebody who runs a shop would say it. The agent, the rules and the vendors write reasons for
//! whoever looks after the server; both languages of the page show these.

use super::words::Words;
use crate::operator::messages::change::NO_NOTE;
use crate::operator::text::words;

/// Marks with `|` between them, and what a reason with one of them means. The first row that fits counts.
type Row = (&'static str, &'static str, &'static str);

/// What a reason begins with: its code, or its code and some words.
const CODES: &[Row] = &[
    ("AGENT_DIED", "Onceward stopped while it was being sent", "발송하는 동안 프로그램이 멈췄습니다"),
    ("INTERNAL", "Onceward failed while it was being sent", "발송하는 동안 프로그램 오류가 났습니다"),
    ("IN_DOUBT", "The vendor never confirmed it", "발송 업체의 접수 여부를 확인하지 못했습니다"),
    ("CLAIM_FAILED", "The server could not write to its disk", "서버의 디스크에 기록하지 못했습니다"),
    ("ADOPTED", "Another copy of this server may have sent it", "다른 서버에서 이미 보냈을 수 있습니다"),
    ("OTHER_CONTENT", "The same key came before with another text", "같은 키가 다른 내용으로 이미 있습니다"),
    ("DAMAGED", "Its program wrote something unreadable", "요청한 프로그램이 읽을 수 없는 값을 넣었습니다"),
    ("TOO_LONG", "The text is too long", "내용이 너무 깁니다"),
    ("NO_ROUTE|NO_DESTINATION", "The settings have no destination for it", "설정에 발송 채널이 없습니다"),
    ("CONSENT", "The customer wants no messages", "수신을 거부한 고객입니다"),
    ("OPT_OUTS", "The list of opt-outs could not be read", "수신 거부 목록을 읽지 못했습니다"),
    ("ENVIRONMENT", "This is a test system", "테스트 환경입니다"),
    ("DEADLINE", "Its deadline has passed", "기한이 지났습니다"),
    ("WINDOW", "Advertising has its own hours", "광고는 정해진 시간에만 보냅니다"),
    ("CLOCK", "The server’s clock may be wrong", "서버 시각이 맞지 않을 수 있습니다"),
    ("KIND_WAITS", "Others of its kind got no clear answer", "같은 종류의 응답이 불명확했습니다"),
    ("HOLD", "Somebody put it on hold", "담당자가 확인 대기로 돌렸습니다"),
    ("CANCEL", "Somebody decided never to send it", "담당자가 보내지 않기로 했습니다"),
    ("SETTLE: the vendor has", "Somebody asked the vendor: it went out", "업체에 확인한 결과 발송되었습니다"),
    ("SETTLE: it did not", "Somebody asked the vendor: it did not arrive", "업체에 확인한 결과 미발송입니다"),
    ("SETTLE", "Somebody asked the vendor: it never came", "업체에 확인한 결과 받은 적이 없습니다"),
    ("NEVER_RECEIVED", "The vendor says that it never came", "업체가 받은 적이 없다고 합니다"),
    ("LOOKUP", "The vendor was asked, and answered", "업체에 조회한 결과입니다"),
    ("OUTBOX", "Its database does not answer", "데이터베이스가 응답하지 않습니다"),
    ("GIVEN_AWAY", "Another server sends it now", "다른 서버가 보냅니다"),
    (
        "REASSIGNED|MAY_BE_SENT",
        "A server that was lost may have sent it",
        "고장 난 서버에서 이미 보냈을 수 있습니다",
    ),
    ("UNDELIVERED", "It did not arrive", "도착하지 않았습니다"),
    ("REPORT", "The vendor has reported it", "업체의 결과 보고가 왔습니다"),
];

/// What stands somewhere in a reason without a code: most come from vendors and connections.
const WORDS: &[Row] = &[
    // The connection.
    ("name look-up", "There was no connection", "연결되지 않았습니다"),
    ("no answer within", "The vendor never answered", "발송 업체의 응답이 없었습니다"),
    ("before an answer|connection lost", "The connection broke off", "응답 전에 연결이 끊겼습니다"),
    ("answer cut", "The connection broke off", "응답 중에 연결이 끊겼습니다"),
    ("TLS|certificate", "There was no secure connection", "보안 연결을 하지 못했습니다"),
    ("connection to|connection refused|connection closed", "There was no connection", "연결되지 않았습니다"),
    ("could not begin in time", "There was no time left for it", "정해진 시간 안에 시작하지 못했습니다"),
    (
        "HTTP client failed",
        "Onceward failed while it was being sent",
        "발송하는 동안 프로그램 오류가 났습니다",
    ),
    // What became of it, by reports.
    ("wrong number", "The number is wrong", "잘못된 번호입니다"),
    ("spam", "It was blocked as spam", "스팸으로 차단되었습니다"),
    ("opted out", "The customer wants no messages", "수신을 거부한 고객입니다"),
    ("recipient blocks", "The customer blocks such messages", "알림톡을 차단한 고객입니다"),
    ("blacklist", "The vendor has blocked the number", "업체에서 차단한 번호입니다"),
    ("does not use", "The customer does not use KakaoTalk", "카카오톡을 쓰지 않는 고객입니다"),
    ("sender number", "The sender’s number is not registered", "등록되지 않은 발신번호입니다"),
    ("differs from the template", "The text differs from its template", "내용이 템플릿과 다릅니다"),
    ("no such template", "The vendor does not know its template", "등록되지 않은 템플릿입니다"),
    ("too long", "The text is too long", "내용이 너무 깁니다"),
    ("allowed hours", "It came outside the allowed hours", "발송할 수 있는 시간이 아니었습니다"),
    ("repeated sending", "The same was sent too often", "같은 메시지를 너무 자주 보냈습니다"),
    ("wallet|charge failed|balance", "The account has no money left", "업체 계정의 잔액이 부족합니다"),
    ("postpaid limit", "The account has reached its limit", "업체 계정의 한도에 도달했습니다"),
    ("uncertain", "The vendor does not know yet", "업체도 아직 결과를 모릅니다"),
    ("gateway", "The vendor’s answer was unclear", "발송 업체의 응답이 불명확했습니다"),
    ("timeout", "The vendor does not know yet", "업체도 아직 결과를 모릅니다"),
    ("delayed", "It is delayed", "전달이 늦어지고 있습니다"),
    ("delivered", "It has arrived", "고객에게 도착했습니다"),
    (": failed|system error", "The network could not deliver it", "통신망에서 전달하지 못했습니다"),
    (
        "bad format|format error|message not valid",
        "The vendor cannot read it",
        "업체가 읽을 수 없는 형식입니다",
    ),
    ("ask the vendor", "Only the vendor can say what happened", "업체에 문의해야 알 수 있습니다"),
    // What vendors answer.
    (
        "too many connections of|too many requests|rate limit|status 429|status 503",
        "The vendor was too busy",
        "발송 업체가 혼잡했습니다",
    ),
    (
        "login|the token|code 300|code 3010",
        "The vendor refused the login",
        "발송 업체 로그인이 거부되었습니다",
    ),
    ("no such uri", "The vendor’s address is wrong", "발송 업체의 주소가 잘못되었습니다"),
    ("status 401|status 403", "The vendor denied access", "발송 업체가 접속을 허용하지 않았습니다"),
    ("list as not_sent", "The vendor did not take it", "발송 업체가 받지 않았습니다"),
    ("list as rejected", "The vendor refused it", "발송 업체가 거절했습니다"),
    ("status |code |answer ", "The vendor’s answer was unclear", "발송 업체의 응답이 불명확했습니다"),
    // What its program wrote.
    ("recipient:", "The number cannot be right", "전화번호가 올바르지 않습니다"),
    ("from:", "The sender’s number cannot be right", "발신번호가 올바르지 않습니다"),
    (
        "text message cannot carry",
        "It has a letter that text messages cannot carry",
        "문자로 보낼 수 없는 글자가 있습니다",
    ),
];

/// Why an outbox cannot be read.
const OUTBOXES: &[Row] = &[
    ("locked", "Another program keeps its file locked", "다른 프로그램이 파일을 잠그고 있습니다"),
    ("permission denied", "Onceward may not open its file", "파일을 열 권한이 없습니다"),
    ("no such database", "Its file is missing", "파일이 없습니다"),
    (
        "forgotten",
        "Its database may have forgotten messages",
        "데이터베이스가 일부 메시지를 잃었을 수 있습니다",
    ),
    ("postgres", "Its database cannot be used", "데이터베이스를 사용할 수 없습니다"),
    ("", "Its file cannot be used", "파일을 사용할 수 없습니다"),
];

impl Words {
    /// A reason as a sentence without its full stop.
    pub fn reason(&self, reason: Option<&str>) -> String {
        let reason = reason.unwrap_or_default();
        let note = reason.strip_prefix("HOLD: ").or_else(|| reason.strip_prefix("CANCEL: "));
        if let Some(note) = note.filter(|note| *note != NO_NOTE) {
            return note.trim_end_matches('.').to_owned();
        }
        if reason.is_empty() {
            return self.say("No reason was given", "알려진 이유가 없습니다").to_owned();
        }
        // What is left is about the payload: whoever wrote the program needs the words as they are.
        let written = || match self.ko {
            true => format!("서버가 남긴 이유: {}", words::reason(reason)),
            false => words::sentence(words::reason(reason)).trim_end_matches('.').to_owned(),
        };
        meaning(reason).map_or_else(written, |(_, english, korean)| self.say(english, korean).to_owned())
    }

    /// What a vendor reported. Some write their own words.
    pub fn report(&self, text: &str) -> String {
        meaning(text).map_or(text, |(_, english, korean)| self.say(english, korean)).to_owned()
    }

    /// Why nothing can be taken over from an outbox.
    pub fn outbox(&self, reason: &str) -> &'static str {
        has(OUTBOXES, reason).map_or("", |(_, english, korean)| self.say(english, korean))
    }
}

fn meaning(reason: &str) -> Option<&'static Row> {
    // A report says more than that it came.
    let reported = reason.strip_prefix("REPORT: ").and_then(meaning);
    reported
        .or_else(|| CODES.iter().find(|(codes, ..)| codes.split('|').any(|code| reason.starts_with(code))))
        .or_else(|| has(WORDS, reason))
}

fn has(rows: &'static [Row], reason: &str) -> Option<&'static Row> {
    rows.iter().find(|(marks, ..)| marks.split('|').any(|mark| reason.contains(mark)))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    /// Source files, without their tests.
    fn sources(folder: &Path, all: &mut Vec<String>) {
        for file in std::fs::read_dir(folder).expect("a folder") {
            let path = file.expect("read").path();
            match path.extension() {
                None => sources(&path, all),
                Some(kind) if kind == "rs" && !path.ends_with("tests.rs") => {
                    let text = std::fs::read_to_string(&path).expect("text");
                    all.push(text.split("#[cfg(test)]").next().unwrap_or_default().to_owned());
                }
                Some(_) => {}
            }
        }
    }

    /// `CODE: some words` at the beginning of a text.
    fn codes(source: &str) -> impl Iterator<Item = &str> {
        source.split(['"', '\'']).filter(|text| {
            let code = text.split(": ").next().unwrap_or_default();
            code.len() > 3
                && code.len() < text.len()
                && code.bytes().all(|c| c.is_ascii_uppercase() || c == b'_')
        })
    }

    #[test]
    fn every_reason_of_the_agent_and_every_report_has_its_words() {
        let mut all = Vec::new();
        sources(&Path::new(env!("CARGO_MANIFEST_DIR")).join("src"), &mut all);
        let reasons: Vec<&str> = all.iter().flat_map(|source| codes(source)).collect();
        assert!(reasons.len() > 15, "{reasons:?}");
        for reason in reasons {
            let is_known = |(codes, ..): &Row| codes.split('|').any(|code| reason.starts_with(code));
            assert!(CODES.iter().any(is_known), "add {reason:?} to CODES");
        }
        let table = include_str!("../../vendor/bizppurio/report_codes.rs").lines();
        let rows = table.filter(|line| line.starts_with("    row("));
        let reports: Vec<&str> = rows.filter_map(|row| row.split('"').nth(1)).collect();
        assert!(reports.len() > 40, "{reports:?}");
        for text in reports {
            assert!(has(WORDS, text).is_some(), "add {text:?} to WORDS");
        }
    }
}
