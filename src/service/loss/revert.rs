//! What to do about an off-site snapshot that is ahead of its inbox.
//!
//! A running clone gives the healthy original the same evidence as a revert. So sending continues,
//! and a person decides between the two causes.

use super::Backups;
use crate::base::text::shell;
use crate::config::Settings;
use crate::service::offsite::Ahead;
use crate::store::inbox;

pub(crate) const HEADLINE: &str = "This machine was reverted, or a clone of it has run";
pub(crate) const KOREAN: &str = "이 서버가 이전 시점으로 되돌려졌거나 복제본이 실행되었습니다. 메시지가 두 번 발송되거나 수신 거부가 누락될 수 있습니다. 서버 담당자는 바로 `onceward check`의 안내를 따르세요.";

/// The evidence and both remedies, as sentences without their final full stops.
pub(crate) fn explain(ahead: &Ahead, settings: &Settings) -> [String; 3] {
    let backups = Backups::of(settings);
    let witness = inbox::witness_dir(&settings.agent.state_dir).join("witness");
    let restore = match &ahead.argument {
        Some(argument) => format!("restore --offsite {argument}"),
        None => "restore --offsite".to_owned(),
    };

    [
        format!(
            "the off-site snapshot {:.8} has commits that inbox.db lacks, so no snapshot is stored or pruned. This does not suspend sending, so messages may go twice or after an opt-out. While in doubt, run `onceward pause`",
            ahead.snapshot
        ),
        format!(
            "After a revert, {}. Then delete the witness with `sudo rm -f {}`, and run `{}`",
            backups.how_to_stop(),
            shell::quoted(&witness.to_string_lossy()),
            backups.command(&restore)
        ),
        format!(
            "With a clone, turn the clone off, and never restore its snapshot. Then name a new repository in the original's restic.env, and run `{}`",
            backups.command("backup --offsite")
        ),
    ]
}

/// The same with its headline, for a command's output.
pub(crate) fn in_lines(ahead: &Ahead, settings: &Settings) -> String {
    format!("{HEADLINE}: {}.", explain(ahead, settings).join(".\n"))
}
