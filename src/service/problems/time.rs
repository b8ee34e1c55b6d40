//! Problems of the clock: it is not trusted, or it differs from another machine's.

use super::Survey;
use crate::base::clock::{self, Fault};
use crate::base::text::format;
use crate::model::problem::ProblemKind::{ClockDiffers, ClockUntrusted};
use crate::model::problem::Severity::{Notice, Warning};
use crate::store::inbox::queries::overview::wait_for_clock;
use crate::store::inbox::rules::views::COUNT_MAX;

impl Survey<'_> {
    pub(super) fn untrusted_clock(&mut self) -> rusqlite::Result<()> {
        let fault = Fault::current();
        if fault.is_none() && (!self.has_workers() || clock::now().trusted) {
            return Ok(());
        }

        let count = wait_for_clock(self.inbox, self.now_ms, COUNT_MAX)?;
        let effect = if count == 0 {
            "messages that depend on the time may have to wait".to_owned()
        } else {
            format::count(
                count,
                "time-dependent message is delayed",
                "time-dependent messages are delayed",
            )
        };

        let is_harmless = count == 0 && fault.is_none();
        let severity = if is_harmless { Notice } else { Warning };
        let problem = self.add(ClockUntrusted, severity, "", "The clock may be wrong");
        match fault {
            Some(fault) => problem
                .because(format!("{effect}, because {fault}"))
                .advise(Fault::REMEDY),
            None => problem.because(effect).advise("Check time synchronisation"),
        };
        Ok(())
    }

    pub(super) fn clock_differences(&mut self) {
        let effect = if clock::now().trusted {
            "If it is wrong, messages are sent or expire at the wrong time"
        } else {
            "Messages that depend on the time wait"
        };
        let way_out = match clock::witnesses().contradiction() {
            Some(_) => ", or overrule that by stepping this one by three seconds",
            None => "",
        };

        for difference in clock::witnesses().differences() {
            let server = &difference.server;
            let headline = format!("The clocks of this server and {server} differ");
            let next_step = self.how_to_ask_again(server);
            let problem = self
                .add(ClockDiffers, Warning, server, headline)
                .because(format!("this server's clock is {difference}. {effect}"))
                .advise(format!(
                    "{}. If it is right, have the other one corrected{way_out}{next_step}",
                    Fault::REMEDY
                ));
            problem.difference_minutes = Some(difference.minutes());
        }
    }

    /// Only a response shows that a clock was corrected, and the messages that wait cause none.
    fn how_to_ask_again(&self, server: &str) -> String {
        for destination in &self.settings.destinations {
            if destination.servers().iter().any(|one| one == server) {
                return format!(
                    ". After a correction, `onceward check {} --send-to NUMBER` compares them again",
                    destination.name
                );
            }
        }
        String::new()
    }
}
