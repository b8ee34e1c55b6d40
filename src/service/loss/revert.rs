//! What to do about an off-site snapshot that is ahead of its inbox.
//!
//! A running clone gives the healthy original the same evidence as a revert, so a person decides
//! between the two causes. Sending is suspended only if the snapshot was found before the agent's
//! start (`recovery/offsite/compare.rs`), which revokes the witness.

use super::Backups;
use crate::base::text::shell;
use crate::config::Settings;
use crate::service::offsite::{Ahead, Record};
use crate::store::inbox::{self, Witness};

pub(crate) const HEADLINE: &str = "This machine was reverted, or a clone of it has run";
pub(crate) const KOREAN_HEADLINE: &str =
    "이 서버가 이전 시점으로 되돌려졌거나 복제본이 실행되었습니다";
/// The subject of the problem.
pub(crate) const SUBJECT: &str = "revert";
/// Otherwise new customers get the keys of old ones, and cancel their messages.
const ADVANCE_NUMBERS: &str =
    "If an application's database was in the image, advance its order numbers before you start it";

/// The finding that has suspended sending, until a restore, another repository or `adopt`.
pub(crate) fn suspending(settings: &Settings) -> Option<Ahead> {
    let state_dir = &settings.agent.state_dir;
    let ahead = Record::read(state_dir)?.ahead?;
    Witness::is_revoked(state_dir).then_some(ahead)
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
            Some(argument) => format!("restore --offsite {argument}"),
            None => "restore --offsite".to_owned(),
        };

        Self {
            delete_witness: (!Witness::is_revoked(state_dir))
                .then(|| format!("sudo rm -f {witness}")),
            restore: backups.command(&restore),
            store: backups.command("backup --offsite"),
            adopt: backups.command("adopt"),
        }
    }
}

/// The evidence and both remedies, as sentences without their final full stops.
pub(crate) fn explain(ahead: &Ahead, settings: &Settings) -> [String; 3] {
    let Commands {
        delete_witness,
        restore,
        store,
        adopt,
    } = Commands::of(ahead, settings);
    let stop = Backups::of(settings).how_to_stop();

    let evidence = format!(
        "the off-site snapshot {:.8} has commits that inbox.db lacks, so no snapshot is stored or pruned",
        ahead.snapshot
    );
    let clone = "With a clone, turn the clone off, and never restore its snapshot. Then name a new repository in the original's restic.env";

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

/// The consequence and both remedies in Korean, as whole sentences.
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

    format!(
        "{consequence} 서버 담당자용 안내: 서버가 되돌려졌다면 애플리케이션과 에이전트를 중지한 뒤 다음을 실행하고, 출력되는 절차를 따르세요: {after_revert}. \
         애플리케이션의 데이터베이스도 함께 되돌려졌다면, 애플리케이션을 시작하기 전에 주문 번호를 잃어버린 번호보다 크게 올리세요. \
         복제본이 있다면 복제본을 끄고, 복제본의 스냅숏은 절대 복원하지 마세요. 그런 다음 원본 서버의 restic.env에 새 저장소를 지정하고 다음을 실행하세요: {with_clone}."
    )
}

/// The English text with its headline, for a command's output.
pub(crate) fn in_lines(ahead: &Ahead, settings: &Settings) -> String {
    format!("{HEADLINE}: {}.", explain(ahead, settings).join(".\n"))
}
