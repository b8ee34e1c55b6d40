//! A vendor that answers as the dice say, and remembers what really happened.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

use onceward::internal::adapters::{Prepared, Unfit, Vendor};
use onceward::internal::model::{
    Message, MessageId, NotSentKind, NotSentProof, Outcome, Reply, Sending,
};

/// What the vendor knows of a message.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Truth {
    /// Requests that came, without those that were turned away at the door.
    pub arrived: u32,
    /// The customer has it.
    pub delivered: bool,
}

#[derive(Default)]
pub struct Script {
    /// What the next answers are, chosen by the world.
    pub next: u64,
    /// While it is set nobody can reach it.
    pub down: bool,
    pub known: BTreeMap<String, Truth>,
}

#[derive(Clone, Default)]
pub struct Simulated(pub Arc<Mutex<Script>>);

impl Simulated {
    pub fn script(&self) -> std::sync::MutexGuard<'_, Script> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
    pub fn truth(&self, id: &MessageId) -> Truth {
        self.script()
            .known
            .get(id.as_str())
            .copied()
            .unwrap_or_default()
    }
}

fn not_sent(kind: NotSentKind, reason: &str) -> Outcome {
    Outcome::NotSent {
        kind,
        code: None,
        reason: reason.into(),
        proof: NotSentProof::for_tests(),
    }
}

impl Vendor for Simulated {
    fn prepare(&self, _: &Message) -> Result<Prepared, Unfit> {
        Ok(Prepared {
            body: Vec::new(),
            headers: Vec::new(),
            begin_before: None,
        })
    }

    fn send(&self, _: &Sending, message: &Message, _: &Prepared) -> Reply {
        let mut script = self.script();
        if simvfs::is_dead() {
            return Reply::without_answer(Outcome::Unknown {
                code: None,
                reason: "the process is dead".into(),
            });
        }
        if script.down {
            return Reply::without_answer(not_sent(NotSentKind::Unreachable, "no connection"));
        }
        let answer = script.next % 16;
        script.next /= 16;
        if answer < 3 {
            let kinds = [
                NotSentKind::Refused,
                NotSentKind::throttled(None),
                NotSentKind::Denied,
            ];
            return Reply::without_answer(not_sent(
                kinds[answer as usize],
                "turned away at the door",
            ));
        }
        let truth = script
            .known
            .entry(message.message_id.to_string())
            .or_default();
        truth.arrived += 1;
        truth.delivered |= answer != 3 && answer != 4;
        let code = "200".to_owned();
        Reply::without_answer(match answer {
            3 => Outcome::Rejected {
                code,
                reason: "no such number".into(),
                is_from_proxy: false,
            },
            4 | 5 => Outcome::Unknown {
                code: None,
                reason: "time-out".into(),
            },
            6 => panic!("an adapter's bug"),
            _ => Outcome::Accepted {
                code,
                vendor_ref: None,
            },
        })
    }

    fn probe(&self) -> Result<String, String> {
        if self.script().down {
            Err("no connection".into())
        } else {
            Ok("well".into())
        }
    }
}
