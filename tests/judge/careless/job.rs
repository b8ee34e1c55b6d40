//! A job that selects every order so far. Its shop survives whatever happens to the agent.

use serde_json::json;

use super::Branch;

fn key(order: u32) -> String {
    format!("shipped:{order}")
}

fn recipient(order: u32) -> String {
    format!("0104000{order:04}")
}

impl Branch {
    /// Each scene has one order. Order 0 has no number, and is never valid.
    pub fn run_job(&self) {
        let line = |order| {
            let number = (order > 0).then(|| recipient(order));
            json!({"dedup_key": key(order), "kind": "ORDER", "recipient": number, "payload": {"text": key(order)}}).to_string() + "\n"
        };
        let lines = String::from_iter((0..=self.books.scene).map(line));

        let said = self.world.exits(
            0,
            &[
                "enqueue",
                "--job",
                "shipped",
                "--overdue",
                "1h",
                "--",
                "printf",
                &lines,
            ],
        );
        if said.contains("onceward release --job shipped") {
            self.run(&["release", "--job", "shipped"]);
        }
    }

    /// The query ran before the clock was corrected, and has selected an order from before the
    /// installation.
    pub fn run_job_in_2010(&mut self) {
        let line = json!({"dedup_key": "ancient", "kind": "ORDER", "recipient": recipient(0), "payload": {"text": "ancient"}});
        self.world
            .write("old-clock", &(-17 * 365 * 86_400_000_i64).to_string());

        let arguments = [
            "enqueue",
            "--job",
            "shipped",
            "--overdue",
            "1h",
            "--",
            "echo",
            &line.to_string(),
        ];
        let run = self
            .world
            .program(&arguments)
            .env("ONCEWARD_CLOCK_FILE", self.world.path("old-clock"))
            .output();
        assert_eq!(run.unwrap().status.code(), Some(1));
        assert_eq!(
            self.world.rows(
                "inbox",
                "SELECT status FROM inbox WHERE dedup_key = 'ancient'"
            ),
            ""
        );
    }

    /// The next run still selects that order, and must not store the number again.
    pub fn erase_customer_of_job(&self) {
        let number = recipient(self.books.scene);
        self.world.exits(0, &["erase", "--to", &number, "--yes"]);
        self.run_job();
        assert_eq!(
            self.world.ask(
                "inbox",
                &format!("SELECT count(*) FROM inbox WHERE recipient = '{number}'")
            ),
            Some(0)
        );

        let without_key =
            "SELECT count(*) FROM unused_input WHERE origin = 'job shipped' AND dedup_key IS NULL";
        assert_eq!(self.world.ask("inbox", without_key), Some(0));
    }

    /// The books find the duplicates.
    pub fn check_orders_of_job(&self) {
        for key in (1..=self.books.scene).map(key) {
            let status = self.world.rows(
                "inbox",
                &format!("SELECT status FROM inbox WHERE dedup_key = '{key}'"),
            );
            let is_at_vendor = self.books.accepted(&self.world, &self.fallback, &key) > 0;
            assert!(
                is_at_vendor || ["HELD", "ERROR", "CANCELLED"].contains(&status.as_str()),
                "{key} is {status:?}, and no vendor has it"
            );
        }
    }
}
