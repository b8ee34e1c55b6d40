//! What to do on a server that may have begun anew without the opt-outs and keys of an earlier one.
//!
//! Each text says how to get them back before it says how to go on without them.

use super::{Backups, revert};
use crate::base::text::shell;
use crate::config::Settings;
use crate::service::offsite::Record;
use crate::service::offsite::other_server::{
    Advice, IF_ALONE, KOREAN_IF_ALONE, KOREAN_OLD_MACHINE, KOREAN_UNLESS_NEW, OLD_MACHINE,
    UNLESS_NEW,
};
use crate::store::inbox::Revocation;

/// The ways out of a suspension that has no finding, for an inbox that was not restored since.
pub(crate) fn advice(why: Revocation, settings: &Settings) -> Advice {
    let backups = Backups::of(settings);
    let stop = backups.how_to_stop();
    let steps = backups.steps().join(". ");
    let commands = backups.commands().join("`, `");
    let adopt = backups.command("adopt");

    let without = format!(
        "Only if there is nothing to restore, add the opt-outs from your own records with `onceward suppress add`, and run `{adopt}`"
    );
    let korean_without = format!(
        "복원할 백업이 없을 때만, 따로 기록해 둔 수신 거부를 `onceward suppress add`로 추가한 뒤 다음을 실행하세요: `{adopt}`."
    );

    match why {
        Revocation::Behind => Advice {
            english: format!(
                "{}. Otherwise run `onceward adopt`, and follow its steps",
                revert::FIND_AGAIN
            ),
            korean: "서버 담당자용 안내: 먼저 `sudo onceward backup --offsite`를 실행하고, 출력되는 절차가 있으면 따르세요. 없으면 `onceward adopt`를 실행하세요.".into(),
        },
        Revocation::Namesake => {
            let record = Record::read(&settings.agent.state_dir).unwrap_or_default();
            beside_namesakes(&record.namesakes, true, settings)
        }
        Revocation::FailedRestore => Advice {
            english: format!(
                "To get the opt-outs and keys back, {stop}. Then correct what `onceward restore` has reported, and repeat it. {without}"
            ),
            korean: format!(
                "서버 담당자용 안내: 복원에 실패했습니다. 수신 거부를 되찾으려면 애플리케이션과 에이전트를 중지하고, 오류를 고쳐 `onceward restore`를 다시 실행하세요. {korean_without}"
            ),
        },
        Revocation::NewInbox => Advice {
            english: format!("To get the opt-outs and keys back, {stop}. {steps}. {without}"),
            korean: format!(
                "서버 담당자용 안내: `init`이 데이터베이스를 새로 만들었습니다. 수신 거부를 되찾으려면 애플리케이션과 에이전트를 중지한 뒤 백업을 복원하세요: `{commands}`. {korean_without}"
            ),
        },
    }
}

/// For a server that has found these branches, which have its host name.
pub(crate) fn beside_namesakes(
    namesakes: &[String],
    is_suspended: bool,
    settings: &Settings,
) -> Advice {
    let backups = Backups::of(settings);
    let stop = backups.how_to_stop();
    let restore = backups.command(&match namesakes {
        [only] => format!("restore --offsite {}", shell::quoted(only)),
        _ => "restore --offsite".to_owned(), // the command lists them
    });

    let mut go_on = vec![backups.command("backup --offsite")];
    let (mut without, mut korean_without) = (String::new(), String::new());
    if is_suspended {
        let adopt = backups.command("adopt");
        without = format!("If they cannot be restored, `{adopt}` goes on without them. ");
        korean_without =
            format!("복원할 수 없다면 수신 거부 없이 계속하기 위해 다음을 실행하세요: `{adopt}`. ");
        go_on.insert(0, adopt);
    }

    Advice {
        english: format!(
            "{OLD_MACHINE}. {UNLESS_NEW}. \
             {IF_ALONE}, and this server replaces that one, get its opt-outs and keys back: {stop}. Then run `{restore}`. \
             {without}None of that applies to a new branch that only has the same name. For such a branch, name a repository of its own in restic.env, and run `{}`",
            go_on.join("` and `")
        ),
        korean: format!(
            "외부 백업 저장소에 이 서버와 이름이 같은 다른 서버의 데이터가 있습니다. {KOREAN_OLD_MACHINE} {KOREAN_UNLESS_NEW} \
             {KOREAN_IF_ALONE} 이 서버가 그 서버를 대체한다면, 수신 거부를 되찾기 위해 애플리케이션과 에이전트를 중지한 뒤 다음을 실행하세요: `{restore}`. \
             {korean_without}이름만 같은 새 지점이라면 위 내용은 해당하지 않습니다. restic.env에 별도의 저장소를 지정하고 다음을 실행하세요: `{}`.",
            go_on.join("`, `")
        ),
    }
}
