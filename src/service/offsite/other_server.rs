//! What to say when the repository shows another server.
//!
//! That server may have replaced this one, and the same staff get the alerts of both. A restore here
//! would then make a second live server, so every text begins with [`OLD_MACHINE`], and offers the
//! restore only if no other server is in use.

use crate::base::text::shell;

pub(crate) const OLD_MACHINE: &str = "If that server is in use, this is the old machine: turn it off, with its applications and bridges. \
    What they have entered since its return must be entered again on the new server, opt-outs first";
pub(crate) const KOREAN_OLD_MACHINE: &str = "그 서버를 사용 중이라면 이 서버는 예전 서버입니다. 이 서버와 여기에 연결된 애플리케이션, 브리지를 모두 끄세요. \
    이 서버가 다시 켜진 뒤 여기에 입력된 내용은 새 서버에 수신 거부부터 다시 입력해야 합니다.";

/// A replacement whose old server still stores snapshots gets the same evidence as that server.
pub(crate) const UNLESS_NEW: &str =
    "But if this server is the replacement, turn that one off instead";
pub(crate) const KOREAN_UNLESS_NEW: &str = "반대로 이 서버가 새 서버라면 그 서버를 끄세요.";

pub(crate) const IF_ALONE: &str = "Only if no other server is in use";
pub(crate) const KOREAN_IF_ALONE: &str = "사용 중인 다른 서버가 없을 때만 다음 안내를 따르세요.";

pub(crate) const TWO_SERVERS: &str = "If both are in use, they may send the same messages";
pub(crate) const NOT_RESTORED: &str =
    "The off-site repository has another server's data under this server's name";

/// The English text has no final full stop.
pub(crate) struct Advice {
    pub(crate) english: String,
    pub(crate) korean: String,
}

/// For a running server that has begun its own branch, because another has continued `branch`.
pub(crate) fn after_fork(branch: &str) -> Advice {
    let restore = format!("sudo onceward restore --offsite {}", shell::quoted(branch));

    Advice {
        english: format!(
            "{OLD_MACHINE}. {UNLESS_NEW}. This server is still sending. \
             {IF_ALONE}, and this machine was reverted: that branch has its lost opt-outs, so stop the agent, and run `{restore}`"
        ),
        korean: format!(
            "다른 서버가 이 서버의 외부 백업을 이어받았습니다. {KOREAN_OLD_MACHINE} {KOREAN_UNLESS_NEW} \
             이 서버는 지금도 발송 중입니다. {KOREAN_IF_ALONE} \
             이 서버가 이전 시점으로 되돌려졌다면 잃어버린 수신 거부가 그 백업에 있으니, 에이전트를 중지한 뒤 다음을 실행하세요: `{restore}`."
        ),
    }
}
