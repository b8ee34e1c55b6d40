//! `erase`: removes one customer's number and texts.
//!
//! A *pass* (`sweep.rs`) finds the customer's messages in the inbox and in every outbox, cancels
//! those that wait, and *wipes* them: it deletes the recipient and payload, and keeps the key and
//! result. Messages move between the stores meanwhile, so passes repeat until one finds nothing.
//! The agent's files are then purged of deleted text. The answer lists whatever could not be
//! reached (`outcome.rs`).
//!
//! # Invariants
//!
//! - **An interrupted run is completed by running it again.** Each step is atomic and can be
//!   repeated. The inbox comes first, so the messages are stopped already.
//! - **A wiped message never returns to the queue,** although `erase` can wipe a message of any
//!   age, including one in ERROR.
//! - **`erase` cancels and wipes outbox rows directly,** without the relay. It erases an open row's
//!   message in the inbox first, so that a later ingest finds a duplicate.

mod log;
mod outcome;
mod shared;
mod sweep;

use std::time::Duration;

use serde::{Deserialize, Serialize};

pub(crate) use self::outcome::{Erased, Leftover, Remainder};
use self::sweep::Sweep;
use crate::base::{clock, kill};
use crate::lists::erased_conditions::erase_conditions;
use crate::model::recipient::RecipientError::{Length, NotAPhoneNumber};
use crate::model::recipient::{RecipientSearch, strict};
use crate::operations::maintenance::purge;
use crate::operations::text::words;
use crate::operations::{Kind, Operator, Refusal, Request};
use crate::service::loss::own_files;
use crate::service::maintenance::Method;
use crate::store::inbox::{By, Did};

const POLL: Duration = Duration::from_millis(100);
/// How much longer than the longest request timeout to wait, for recording an outcome and writing
/// it back.
const GRACE: Duration = Duration::from_secs(5);

#[derive(Clone, Default, Serialize, Deserialize, schemars::JsonSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct Erase {
    pub to: String,
    /// Without it, the request only counts.
    #[serde(default)]
    pub confirm: bool,
}

impl Request for Erase {
    const NAME: &'static str = "erase";
    const ACTS: bool = true;
    type Answer = Erased;

    fn answer(&self, operator: &Operator, who: &str) -> Result<Erased, Refusal> {
        let region = operator.settings.agent.region;
        let customer = RecipientSearch::whole(&self.to, region);
        let by = By::new(who, Did::Erase, None);

        // A mistyped number is refused only if no message has it.
        if let Err(error) = strict::parse(&self.to, region) {
            let is_mistyped = matches!(error, Length(_) | NotAPhoneNumber);
            let mut count = Sweep::new(operator, customer.clone(), by.clone(), false);
            if !is_mistyped || count.pass()? == 0 {
                return Err(Refusal::in_field(Kind::BadData, "to", error.to_string()));
            }
        }
        operator.require_adopted()?;

        let mut sweep = Sweep::new(operator, customer.clone(), by.clone(), self.confirm);
        let with_conditions = if self.confirm {
            erase_conditions(operator, &customer)?
        } else {
            Vec::new()
        };
        let found = sweep.pass()?;
        // Other searches accept a number's last digits. Here they are refused, so that they are not
        // mistaken for a customer without messages.
        if found == 0 && matches!(self.to.trim().parse::<u32>(), Ok(..1_000_000)) {
            return Err(Refusal::in_field(
                Kind::BadData,
                "to",
                "must be the full number, not its last digits",
            ));
        }

        if self.confirm {
            repeat_until_clean(operator, &mut sweep)?;
        }
        sweep.note_naming_keys()?;

        let mut blocked = Vec::new();
        if self.confirm {
            let target = words::masked(&self.to);
            if let Err(refusal) = operator.collect_unused() {
                sweep.leave(Remainder::FileBytes, &refusal.text);
            }
            operator.write(move |turn| {
                turn.erase_unused(&customer)?;
                turn.erase_left_out()?;
                turn.audit(&by, &target, None, None)?;
                turn.request_rebuild()
            })?;

            let _ = kill::point("erase-before-rebuild");
            let method = Method::InPlace {
                rebuild_bytes_max: u64::MAX,
            };
            match purge::erase(operator, method) {
                Ok(paths) => blocked = paths,
                Err(refusal) => sweep.leave(Remainder::FileBytes, &refusal.text),
            }
        }

        for path in &own_files::all(&operator.settings.agent.state_dir) {
            sweep.leave_file(path, blocked.iter().any(|blocked| blocked == path));
        }
        for batch in &with_conditions {
            sweep.leave(Remainder::Conditions, batch);
        }
        if let Some(jobs) = crate::operations::lost_period::yet_to_run(&*operator.read()?)? {
            sweep.leave(Remainder::Jobs, &jobs);
        }
        sweep.finish()
    }
}

/// Repeats passes until one finds nothing, because messages move between the stores meanwhile, and
/// requests in flight have to end.
fn repeat_until_clean(operator: &Operator, sweep: &mut Sweep<'_>) -> Result<(), Refusal> {
    let deadline = clock::mono() + operator.settings.longest_timeout() + GRACE;

    while sweep.pass()? > 0 {
        if clock::mono() > deadline {
            sweep.leave(Remainder::InFlight, "");
            break;
        }
        std::thread::sleep(POLL);
    }
    Ok(())
}
