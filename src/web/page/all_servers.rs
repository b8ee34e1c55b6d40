//! Stops or starts every server that shares an outbox, and names those that have not confirmed.

use minijinja::context;
use onceward_wire::Answer;

use super::{Visit, redirect};
use crate::operations::text::words;
use crate::operations::{Refusal, Request, SwitchAllServers};

impl Visit<'_> {
    pub(super) fn means_all_servers(&self) -> bool {
        self.field("servers") == Some("all")
    }

    pub(super) fn switch_all_servers(&self, pause: bool) -> Result<Answer, Refusal> {
        let destination = self.field("to").map(Into::into);
        let note = self.field("note").map(Into::into);
        let state = SwitchAllServers {
            pause,
            destination,
            note,
        }
        .answer(self.operator, &self.login.who)?;
        if state.confirmed {
            return Ok(redirect("/"));
        }
        let title = match pause {
            true => self.words.say(
                "Some servers may still be sending",
                "일부 서버는 아직 발송 중일 수 있습니다",
            ),
            false => self.words.say(
                "Some servers may still be stopped",
                "일부 서버는 아직 중지 상태일 수 있습니다",
            ),
        };
        let others = self.words.say("other servers", "다른 서버");
        let hosts = state
            .unconfirmed
            .iter()
            .map(|agent| words::host(agent).to_owned());
        let names: Vec<String> = hosts
            .chain(
                state
                    .failed_sources
                    .iter()
                    .map(|source| format!("{others} ({source})")),
            )
            .collect();
        let text = self.words.say(
            "The change was made on this server. Check these servers, which have not confirmed it:",
            "이 서버에는 적용했습니다. 응답이 없는 다음 서버를 확인해 주세요:",
        );
        Ok(self.render(
            "said.html",
            context! { title, text => format!("{text} {}", names.join(", ")), back => "/" },
        ))
    }
}
