//! Composes Korean alerts from the page's sentences (`crate::wording`). They are for shop staff, so
//! they have no codes or English details. The administrator finds those in the log.

use jiff::tz::TimeZone;

use super::advice::Advice;
use super::words::{Alert, Next};
use crate::base::text::language::Language::Ko;
use crate::model::problem::{Problem, ProblemKind, Severity};
use crate::model::reason::ReasonCode;
use crate::store::inbox::Explained;
use crate::store::inbox::problems::outages::Summary;
use crate::wording::messages::{self, Trouble};
use crate::wording::problems::{self, Explanation};
use crate::wording::{buttons, outages, reasons, rejections};

pub(super) const TEST: &str = "테스트 알림입니다. 따로 조치할 일은 없습니다.";
pub(super) const NOT_RESOLVED: &str = "[미해결] ";
pub(super) const FAILED_START: &str = "발송 프로그램을 시작할 수 없습니다";
pub(super) const UNREADABLE: &str = "서버의 데이터베이스를 읽을 수 없습니다";

const URGENT: &str = "[긴급] ";
const NOTHING_IS_SENT: &str = "지금은 메시지가 발송되지 않습니다.";
/// Lists every problem with its own command.
const OVERVIEW: &str = "onceward status";

fn explain(problem: &Problem) -> Explanation {
    let mut explanation = problems::explain(Ko, problem);
    explanation.advice += &buttons::point_to(Ko, problems::button(problem));

    if problem.kind == ProblemKind::AccountTrouble {
        explanation.advice +=
            " 조치를 마친 뒤 홈 화면을 열어 주세요. 언제 다시 발송을 시도하는지 볼 수 있습니다.";
    }
    if let Some(steps) = &problem.korean_steps {
        explanation.advice += &format!(" {steps}");
    }
    explanation
}

pub(super) fn problem(problem: &Problem) -> String {
    let Explanation { title, advice } = explain(problem);
    let badge = if problem.severity == Severity::Critical {
        URGENT
    } else {
        ""
    };

    if problem.kind.suspends() {
        format!("{badge}{title}. {NOTHING_IS_SENT} {advice}")
    } else {
        format!("{badge}{title}. {advice}")
    }
}

/// The end of a problem. Some only cease to be shown, so it does not claim more than that.
pub(super) fn resolved(title: &str) -> String {
    format!("[해결] “{title}” 경고가 해제되었습니다.")
}

/// The end of a problem of which an earlier release has stored only English words.
pub(super) fn resolved_before_upgrade(english: &str) -> String {
    format!("[해결] 업그레이드 전에 보낸 경고가 해제되었습니다({english}).")
}

/// The summary of an outage that an earlier release has left pending.
pub(super) fn outage_before_upgrade(english: &str) -> String {
    format!("업그레이드 전에 발송이 중단되었다가 재개되었습니다. 당시 기록: {english}")
}

pub(super) fn problem_resolved(problem: &Problem) -> String {
    let name = &problem.subject;
    match problem.kind {
        ProblemKind::DestinationDown => {
            format!("[해결] {name} 발송 업체와의 연결이 복구되었습니다.")
        }
        ProblemKind::CertificateExpiring => {
            format!("[해결] {name} 발송 업체용 인증서가 갱신되었거나 더 이상 쓰이지 않습니다.")
        }
        _ => resolved(&problems::explain(Ko, problem).title),
    }
}

pub(super) fn failed_start() -> String {
    let tell = problems::tell_administrator(Ko);
    format!("{URGENT}{FAILED_START}. {NOTHING_IS_SENT} {tell}")
}

pub(super) fn unreadable() -> String {
    format!("{URGENT}{UNREADABLE}. {}", problems::tell_administrator(Ko))
}

pub(super) fn missed(count: usize) -> String {
    let tell = problems::tell_administrator(Ko);
    format!(
        "앞서 보낸 알림 {count}건이 이 대화방에 전달되지 않았습니다. 내용은 서버 로그에 남아 있으니 {tell}"
    )
}

/// Recalls messages that have waited for a decision for over a day.
pub(super) fn reminder(problem: &Problem) -> String {
    let Explanation { title, advice } = explain(problem);
    format!("{title}: 하루가 넘도록 처리되지 않은 메시지가 있습니다. {advice}")
}

pub(super) fn reminder_resolved(kind: ProblemKind) -> String {
    let heading = messages::heading(Ko, kind);
    format!("[해결] {heading}: 하루 넘게 남아 있던 메시지가 모두 처리되었습니다.")
}

pub(super) fn old_group(count: u32) -> String {
    format!(
        "업그레이드 전에 메시지 {count}건에 문제가 생겼습니다. ‘확인 필요’에 남아 있는 메시지를 처리해 주세요."
    )
}

/// `destination` is `None` if the settings lack it.
pub(super) fn group(group: &Explained, destination: Option<&str>, advice: &Advice) -> String {
    let trouble = Trouble::of(group.trouble.status);
    let heading = messages::heading(Ko, trouble.kind());
    let mut text = format!("{heading} {}건", group.trouble.count);

    let mut facts = Vec::from_iter(destination.map(|name| format!("발송 업체 {name}")));
    let (kinds, has_others) = group.examples.kinds();
    if !kinds.is_empty() {
        let others = if has_others { " 등" } else { "" };
        facts.push(format!("종류 {}{others}", kinds.join("·")));
    }
    if !facts.is_empty() {
        text += &format!("({})", facts.join(", "));
    }
    text += ": ";

    let account = &group.reported.of_account;
    if account.count > 0 {
        text += &messages::account_causes(Ko, &account.causes, account.count, group.trouble.count);
        if group.lost_fallbacks > 0 {
            text += &format!(
                "{}건은 대체 문자도 발송되지 않은 것으로 보이지만, 업체가 확인해 주지는 않았습니다. ",
                group.lost_fallbacks
            );
        }
        return text + messages::mend_account(Ko, &account.causes) + &advice.korean;
    }

    let code = group.reported.common(group.trouble.count).or(group.code);
    let cause = code.and_then(|code| cause(group, code));
    if let Some(cause) = &cause {
        text += &format!("{cause}. ");
    }
    if trouble == Trouble::Unknown {
        text += "고객이 받았을 수도 있어, 확인될 때까지 다시 보내지 않습니다. ";
    }
    if advice.replaces_usual {
        return text + advice.korean.trim_start();
    }
    text + messages::advice(Ko, trouble, code.filter(|_| cause.is_some())) + &advice.korean
}

/// Why these messages are in trouble. `None` if the code does not say.
fn cause(group: &Explained, code: ReasonCode) -> Option<String> {
    use ReasonCode::{Lookup, NoTemplate, Other, Report, Settle, VendorRejected};
    match code {
        _ if group.lacks_kakao_channel => Some(reasons::no_kakao_channel(Ko).to_owned()),
        Lookup | Other | Report | Settle => None,
        VendorRejected => rejections::explain(Ko, &group.trouble.cause),
        NoTemplate if group.missing_templates.len() == 1 => {
            let name = group.missing_templates.first()?;
            Some(reasons::no_template(Ko, name))
        }
        _ => Some(reasons::explain_code(Ko, code).to_owned()),
    }
}

pub(super) fn outage(summary: &Summary, zone: &TimeZone) -> String {
    let Explanation { title, advice } = outages::explain(Ko, summary, zone);
    let mut text = format!("{title}. {advice}");

    let counts = summary.counts;
    let has_trouble = counts.need_attention() > 0;
    if has_trouble {
        text += " ‘확인 필요’에 있는 메시지를 처리해 주세요.";
    }
    if counts.waiting > 0 {
        text += " 아직 대기 중인 메시지는 목록에서 사유를 확인해 주세요.";
    } else if !has_trouble {
        text += " 따로 조치할 일은 없습니다.";
    }
    text
}

/// One post. However many alerts it has, it ends with the link or with a single command.
pub(super) fn message(alerts: &[&Alert], page: Option<&str>, host: &str) -> String {
    // Staff get the same sentence for troubles that differ only for the administrator.
    let repeats = alerts.chunk_by(|one, next| one.korean == next.korean);
    let texts = Vec::from_iter(repeats.map(|same| match same.len() {
        1 => same[0].korean.clone(),
        times => format!("{} (같은 알림 {times}회)", same[0].korean),
    }));

    let open = Vec::from_iter(alerts.iter().filter(|alert| alert.next != Next::Nothing));
    let Some(first) = open.first() else {
        return format!("{}\n\n보낸 곳: Onceward({host})\n", texts.join("\n\n"));
    };

    let is_shared = open.iter().all(|alert| alert.command == first.command);
    let command = if is_shared && !first.command.is_empty() {
        &first.command
    } else {
        OVERVIEW
    };
    let is_on_page = open.iter().any(|alert| alert.next == Next::Page);

    let ending = match (is_on_page, page) {
        (true, Some(page)) => format!("Onceward({host}) 화면 열기: {page}/"),
        (true, None) => format!(
            "자세한 내용은 Onceward({host}) 화면에서 확인해 주세요.\n서버 담당자용 명령: `{command}`"
        ),
        (false, _) => format!("서버 담당자용 명령({host}): `{command}`"),
    };
    format!("{}\n\n{ending}\n", texts.join("\n\n"))
}
