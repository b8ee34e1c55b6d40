//! Runs one scenario twice: with `send`, and with a job that prints the same file.

use std::io::Write;
use std::process::Stdio;

use serde_json::Value;

use super::{clinic, codes, json, xlsx};
use crate::support::{Done, World, programs, side_by_side, wait};

pub(super) const REMINDERS: &str = "--at-column=Visit|--before=1d|--at=10:00";
const ADVERTISER: &str = "advertising = { name = 'Shop', opt_out_number = '080-123-4567' }";

pub(super) struct Desk {
    pub(super) world: World,
    pub(super) is_job: bool,
}

pub(super) fn by_command_and_job(scenario: impl Fn(&Desk) + Sync) {
    side_by_side([false, true], |is_job| scenario(&Desk::new(is_job)));
}

impl Desk {
    /// At 10:00 on 10 January 2036.
    pub(super) fn new(is_job: bool) -> Self {
        let world = clinic("");
        super::edit_settings(&world, "payload =", &format!("{ADVERTISER}\npayload ="));
        let now: jiff::Timestamp = "2036-01-10T10:00+09:00".parse().expect("a time");
        world.set_now_ms(now.as_millisecond());
        Self { world, is_job }
    }

    /// Adds a hook for [`Self::alerts`]. Call this before the agent starts.
    pub(super) fn listen(&self) {
        let path = self.world.path("alerts");
        let hook = format!(
            "[alert]\ndisk_free = '0'\ncommand = ['/bin/sh', '-c', 'cat >> {}']\n[[template]]",
            path.display()
        );
        super::edit_settings(&self.world, "[[template]]", &hook);
    }

    pub(super) fn alerts(&self) -> String {
        std::fs::read_to_string(self.world.path("alerts")).unwrap_or_default()
    }

    /// The keys of the unused input.
    pub(super) fn unused(&self) -> String {
        let sql = "SELECT dedup_key FROM unused_input ORDER BY 1";
        self.world.rows("inbox", sql).replace('\n', " ")
    }

    pub(super) fn write(&self, csv: &str) -> &Self {
        self.world.write("list", csv);
        self
    }

    /// Writes a workbook. A line that begins with `~` is hidden, and a cell that begins with `!` is
    /// struck through.
    pub(super) fn write_workbook(&self, csv: &str) -> &Self {
        let cell = |text: &str| match text.strip_prefix('!') {
            Some(text) => xlsx::text(text, xlsx::STRUCK),
            None => xlsx::text(text, 0),
        };
        let row = |line: &str| {
            let cells = String::from_iter(line.trim_start_matches('~').split(',').map(cell));
            let hidden = u8::from(line.starts_with('~'));
            format!(r#"<row hidden="{hidden}">{cells}</row>"#)
        };

        let rows = String::from_iter(csv.lines().map(row));
        let body = format!("<sheetData>{rows}</sheetData>");
        xlsx::write(&self.world.path("list"), &[], &body);
        self
    }

    /// Uploads and confirms the file. `flags` are separated by `|`.
    #[must_use]
    pub(super) fn run(&self, batch: &str, text: &str, flags: &str) -> Done {
        let file = self.world.path("list").display().to_string();
        let mut arguments = vec!["send", "--batch", batch, "--text", text, "--yes"];
        arguments.extend(flags.split('|').filter(|flag| !flag.is_empty()));
        if self.is_job {
            arguments.extend(["--job", batch, "--overdue=30d", "--", "cat"]);
        }
        arguments.push(&file);
        self.world.command(&arguments)
    }

    /// Uploads the file on a terminal, types these answers, and returns all that the terminal shows.
    pub(super) fn on_terminal(
        &self,
        batch: &str,
        text: &str,
        flags: &str,
        answers: &str,
    ) -> String {
        let file = self.world.path("list").display().to_string();
        let mut arguments = vec!["send", &file, "--batch", batch, "--text", text];
        arguments.extend(flags.split('|').filter(|flag| !flag.is_empty()));
        let send = self.world.program(&arguments);
        let words = [send.get_program()].into_iter().chain(send.get_args());
        let line = Vec::from_iter(words.map(|word| format!("'{}'", word.display()))).join(" ");

        let mut script = programs::command(programs::find("script"));
        script.envs(
            send.get_envs()
                .filter_map(|(name, value)| Some((name, value?))),
        );
        script.args(["-qec", &line, "/dev/null"]);
        let mut child = script
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()
            .unwrap();
        let mut keyboard = child.stdin.take().unwrap();
        keyboard.write_all(answers.as_bytes()).unwrap();

        String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap()
    }

    /// Like [`Self::run`], and goes on without the invalid rows, as a job does by itself. Checks
    /// that they would have stopped the command.
    #[track_caller]
    pub(super) fn send(&self, batch: &str, text: &str, flags: &str) -> Value {
        let mut done = self.run(batch, text, &format!("{flags}|--json"));
        if !self.is_job && json(&done)["invalid"] != 0 {
            done.exited(65);
            done = self.run(batch, text, &format!("{flags}|--json|--skip-invalid"));
        }
        done.exited(0);
        json(&done)
    }

    /// Waits until a list's messages have these states, in the order of their numbers.
    #[track_caller]
    pub(super) fn has(&self, batch: &str, states: &str) {
        let sql = format!(
            "SELECT status FROM inbox WHERE dedup_key GLOB 'batch:{batch}:*' ORDER BY recipient, id"
        );
        wait(&format!("{batch} is {states}"), || {
            self.world.rows("inbox", &sql).replace('\n', " ") == states
        });
    }
}

/// The invalid and the left-out rows of a report, such as `3 REFUSES, 4 EXCLUDED`.
pub(super) fn unsent(report: &Value) -> String {
    [codes(&report["problems"]), codes(&report["left_out"])]
        .concat()
        .join(", ")
}
