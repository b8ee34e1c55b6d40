//! A sheet of appointments that is uploaded again and again, between everything else that happens to the branch.

use std::collections::BTreeMap;

use super::Branch;
use crate::support::rows_as_text;

const PATIENTS: usize = 6;

#[derive(Default)]
pub struct Sheet {
    version: u32,
}

impl Branch {
    /// Uploads three versions. In each, a random patient is missing, and the others have a new text. One reminder is due at once.
    pub(super) fn update_reminders(&mut self) {
        for _ in 0..3 {
            self.sheet.version += 1;
            let (missing, due) = (self.dice.usize(..PATIENTS), self.dice.usize(..PATIENTS));
            let line = |patient: usize| {
                let visit_ms = self.world.now_ms() + if patient == due { 23 } else { 480 } * 3_600_000;
                let visit = jiff::Timestamp::from_millisecond(visit_ms).expect("valid");
                format!("0103000000{patient},{visit},reminder {patient} version {}\n", self.sheet.version)
            };
            let rows: String = (0..PATIENTS).filter(|patient| *patient != missing).map(line).collect();
            self.world.write("week.csv", &format!("Phone,Visit,Text\n{rows}"));
            let file = self.world.path("week.csv").display().to_string();
            let options = [
                "--text",
                "#{Text}",
                "--at-column",
                "Visit",
                "--before",
                "1d",
                "--kind",
                "ORDER",
                "--update",
                "--cancel-most",
                "--yes",
            ];
            // A restore may have closed the batch.
            if self.run(&[&["send", &file, "--batch", "week"][..], &options].concat()).code != 0 {
                return;
            }
            let waiting = "SELECT payload ->> 'text' FROM inbox WHERE dedup_key GLOB 'batch:*' AND status IN ('PENDING', 'HELD', 'PARKED')";
            let texts = rows_as_text(&self.world.open("inbox"), waiting).expect("read");
            assert!(
                texts.lines().all(|text| text.ends_with(&format!("version {}", self.sheet.version))),
                "{texts}"
            );
        }
        self.send();
    }

    /// A new server cannot know a batch that began after its backup, as the manual says. So the count is by key.
    pub(super) fn check_reminders(&self) {
        let mut accepted = BTreeMap::<String, u32>::new();
        let ids = rows_as_text(
            &self.world.open("inbox"),
            "SELECT message_id, dedup_key FROM inbox WHERE dedup_key GLOB 'batch:*'",
        )
        .expect("read");
        for (id, key) in ids.lines().filter_map(|line| line.split_once('|')) {
            let count =
                [&self.world.vendor, &self.fallback].map(|vendor| vendor.ledger().counts(id).accepted);
            *accepted.entry(key.split('#').next().expect("a key").to_owned()).or_default() +=
                count[0] + count[1];
        }
        assert!(accepted.values().all(|count| *count <= 1), "{accepted:?}");
    }
}
