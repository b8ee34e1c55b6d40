//! What to do about an off-site snapshot that is ahead of its inbox.
//!
//! A running clone gives the healthy original the same evidence as a revert, so a person decides
//! between the two causes. If another agent has stored the snapshot, a replacement is a third cause,
//! which comes first. Sending is suspended only if the snapshot is older than the agent's start
//! (`recovery/offsite/evidence.rs`).

use super::Backups;
use crate::base::text::language::Language;
use crate::base::text::shell;
use crate::config::Settings;
use crate::service::offsite::other_server::{
    IF_ALONE, KOREAN_IF_ALONE, KOREAN_OLD_MACHINE, OLD_MACHINE,
};
use crate::service::offsite::{Ahead, Standing};
use crate::store::inbox;

/// The subject of the problem.
pub(crate) const SUBJECT: &str = "revert";
/// Otherwise new customers get the keys of old ones, and cancel their messages.
const ADVANCE_NUMBERS: &str =
    "If an application's database was in the image, advance its order numbers before you start it";

/// For a suspension whose finding a full disk or a reboot has kept from being recorded.
pub(crate) const FIND_AGAIN: &str = "First run `sudo onceward backup --offsite`. If a snapshot is still ahead, it has the steps for a replaced server, a revert and a clone";

pub(crate) fn finding(settings: &Settings) -> Option<Ahead> {
    Standing::read(&settings.agent.state_dir).finding()
}

/// Whether a finding has suspended sending. That lasts until a restore, another repository or `adopt`.
pub(crate) fn is_suspending(settings: &Settings) -> bool {
    let standing = Standing::read(&settings.agent.state_dir);
    matches!(standing, Standing::Suspended(_))
}

pub(crate) fn headline(ahead: &Ahead, language: Language) -> &'static str {
    if ahead.continued_branch.is_some() {
        language.say(
            "Another server has continued this one's off-site copy",
            "다른 서버가 이 서버의 외부 백업을 이어받았습니다",
        )
    } else {
        language.say(
            "This machine was reverted, or a clone of it has run",
            "이 서버가 이전 시점으로 되돌려졌거나 복제본이 실행되었습니다",
        )
    }
}

/// How to learn which case applies.
pub(crate) fn how_to_tell(ahead: &Ahead) -> &'static str {
    if ahead.continued_branch.is_some() {
        "Both servers can have the same host name. The old machine is the one whose status shows this problem"
    } else {
        "Ask at once whether your hosting company has restored an image, or a colleague has started a copy of this machine"
    }
}

/// The commands of both remedies.
struct Commands {
    /// `None` if sending is suspended, because the witness then confirms nothing anyway.
    delete_witness: Option<String>,
    restore: String,
    store: String,
    adopt: String,
}

impl Commands {
    fn of(ahead: &Ahead, settings: &Settings) -> Self {
        let state_dir = &settings.agent.state_dir;
        let backups = Backups::of(settings);

        let witness = inbox::witness_dir(state_dir).join("witness");
        let witness = shell::path(&witness);
        let restore = match &ahead.argument {
            Some(argument) => format!("restore --offsite {}", shell::quoted(argument)),
            None => "restore --offsite".to_owned(),
        };

        Self {
            delete_witness: (!Standing::read(state_dir).suspends())
                .then(|| format!("sudo rm -f {witness}")),
            restore: backups.command(&restore),
            store: backups.command("backup --offsite"),
            adopt: backups.command("adopt"),
        }
    }
}

/// The evidence and the remedies, as sentences without their final full stops.
pub(crate) fn explain(ahead: &Ahead, settings: &Settings) -> Vec<String> {
    let mut sentences = Vec::from(evidence_and_both_remedies(ahead, settings));
    if ahead.continued_branch.is_some() {
        let condition = format!("{IF_ALONE}, take the steps for one of the next two cases");
        sentences.splice(1..1, [OLD_MACHINE.to_owned(), condition]);
    }
    sentences
}

fn evidence_and_both_remedies(ahead: &Ahead, settings: &Settings) -> [String; 3] {
    let Commands {
        delete_witness,
        restore,
        store,
        adopt,
    } = Commands::of(ahead, settings);
    let stop = Backups::of(settings).how_to_stop();

    let (newer, with_clone) = match &ahead.continued_branch {
        Some(branch) => (
            format!("the branch {branch}"),
            "With a clone, as after a drill that went as far as `adopt`",
        ),
        None => (
            format!("the off-site snapshot {:.8}", ahead.snapshot),
            "With a clone",
        ),
    };
    let evidence =
        format!("{newer} has commits that inbox.db lacks, so no snapshot is stored or pruned");
    let clone = format!(
        "{with_clone}, turn the clone off, and never restore its snapshot. Then name a new repository in the original's restic.env"
    );

    match delete_witness {
        None => [
            format!("{evidence}. Sending is suspended"),
            format!(
                "After a revert, as to an image from your hosting company, {stop}. Then run `{restore}`, and follow the steps that it prints. {ADVANCE_NUMBERS}"
            ),
            format!("{clone}, run `{store}`, and then run `{adopt}` and follow its steps"),
        ],
        Some(delete_witness) => [
            format!(
                "{evidence}. This does not suspend sending, so messages may go twice or after an opt-out. While in doubt, run `onceward pause`"
            ),
            format!(
                "After a revert, {stop}. Then delete the witness with `{delete_witness}`, and run `{restore}`. {ADVANCE_NUMBERS}"
            ),
            format!("{clone}, and run `{store}`"),
        ],
    }
}

/// The consequence and the remedies in Korean, as whole sentences.
pub(crate) fn korean(ahead: &Ahead, settings: &Settings) -> String {
    let Commands {
        delete_witness,
        restore,
        store,
        adopt,
    } = Commands::of(ahead, settings);

    let (consequence, after_revert, with_clone) = match delete_witness {
        None => (
            "메시지가 두 번 나가지 않도록 발송을 멈췄습니다.",
            format!("`{restore}`"),
            format!("`{store}`, `{adopt}`"),
        ),
        Some(delete_witness) => (
            "메시지가 두 번 발송되거나 수신 거부가 누락될 수 있습니다.",
            format!("`{delete_witness}`, `{restore}`"),
            format!("`{store}`"),
        ),
    };

    let (replaced, clone) = match ahead.continued_branch {
        Some(_) => (
            format!("{KOREAN_OLD_MACHINE} {KOREAN_IF_ALONE} "),
            "복원 연습에서 `adopt`까지 실행한 경우처럼 복제본",
        ),
        None => (String::new(), "복제본"),
    };

    format!(
        "{consequence} 서버 담당자용 안내: {replaced}서버가 되돌려졌다면 애플리케이션과 에이전트를 중지한 뒤 다음을 실행하고, 출력되는 절차를 따르세요: {after_revert}. \
         애플리케이션의 데이터베이스도 함께 되돌려졌다면, 애플리케이션을 시작하기 전에 주문 번호를 잃어버린 번호보다 크게 올리세요. \
         {clone}이 있다면 복제본을 끄고, 복제본의 스냅숏은 절대 복원하지 마세요. 그런 다음 원본 서버의 restic.env에 새 저장소를 지정하고 다음을 실행한 뒤, 출력되는 절차를 따르세요: {with_clone}."
    )
}

/// The English text with its headline, for a command's output.
pub(crate) fn in_lines(ahead: &Ahead, settings: &Settings) -> String {
    let headline = headline(ahead, Language::En);
    format!("{headline}: {}.", explain(ahead, settings).join(".\n"))
}
