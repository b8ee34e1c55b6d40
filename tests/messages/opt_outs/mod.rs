//! An opt-out works, or its writer is told that it does not.

mod changes;
mod lost_copies;
mod partial;
mod restores;
mod validation;

use crate::support::{World, wait};

const A: &str = "010-0000-2001";
const B: &str = "010-0000-2002";
const C: &str = "010-0000-2003";

impl World {
    #[track_caller]
    fn run(&self, arguments: &[&str]) -> String {
        let done = self.command(arguments);
        assert_eq!(done.code, 0, "{arguments:?}: {}", done.text());
        done.text()
    }

    #[track_caller]
    fn sql(&self, sql: &str) {
        self.open("outbox").execute_batch(sql).expect(sql);
    }

    fn opt_out_by_sql(&self, recipient: &str) {
        self.sql(&format!(
            "INSERT INTO suppress (recipient) VALUES ('{recipient}')"
        ));
    }

    fn message_to(&self, recipient: &str) -> String {
        self.insert_with(
            &fastrand::u64(..).to_string(),
            &[("recipient", &format!("'{recipient}'"))],
        )
    }

    /// Sends a message to each recipient, and returns those for whom the vendor got no request.
    fn blocked<'a>(&self, recipients: &[&'a str]) -> Vec<&'a str> {
        let is_blocked = |recipient: &&str| {
            let id = self.message_to(recipient);
            wait("the message is finished", || {
                ["SENT", "SKIPPED"].contains(&self.status(&id).as_str())
            });
            self.requests(&id) == 0
        };
        recipients.iter().copied().filter(is_blocked).collect()
    }

    fn edit_settings(&self, from: &str, to: &str) {
        let settings = std::fs::read_to_string(self.path("onceward.toml")).expect("readable");
        assert!(settings.contains(from));
        self.write("onceward.toml", &settings.replacen(from, to, 1));
    }
}
