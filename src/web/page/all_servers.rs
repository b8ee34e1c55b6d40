//! Stops or starts every server that shares an outbox, and names those that have not confirmed.

use minijinja::context;
use onceward_wire::Answer;

use super::{Visit, redirect};
use crate::operations::text::words;
use crate::operations::{Refusal, SwitchAllServers};

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Switch {
    Stop,
    Start,
}

impl Visit<'_> {
    pub(super) fn means_all_servers(&self) -> bool {
        self.field("servers") == Some("all")
    }

    pub(super) fn switch_all_servers(&self, switch: Switch) -> Result<Answer, Refusal> {
        let state = self.run(&SwitchAllServers {
            pause: switch == Switch::Stop,
            destination: self.field("to").map(Into::into),
            note: self.field("note").map(Into::into),
        })?;
        if state.confirmed {
            return Ok(redirect("/"));
        }

        let title = match switch {
            Switch::Stop => self.words.say(
                "Some servers may still be sending",
                "일부 서버는 아직 발송 중일 수 있습니다",
            ),
            Switch::Start => self.words.say(
                "Some servers may still be stopped",
                "일부 서버는 아직 중지 상태일 수 있습니다",
            ),
        };
        let others = self.words.say("other servers", "다른 서버");
        let hosts = state
            .unconfirmed
            .iter()
            .map(|agent| words::host(agent).to_owned());
        let sources = state
            .failed_sources
            .iter()
            .map(|source| format!("{others} ({source})"));
        let names: Vec<String> = hosts.chain(sources).collect();
        let text = self.words.say(
            "The change was made on this server. Check these servers, which have not confirmed it:",
            "이 서버에는 적용했습니다. 응답이 없는 다음 서버를 확인해 주세요:",
        );

        let text = format!("{text} {}", names.join(", "));
        Ok(self.render("said.html", context! { title, text, back => "/" }))
    }
}
