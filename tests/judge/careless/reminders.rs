//! A sheet of appointments that changes between backups, and is uploaded again after each disaster.

use std::collections::BTreeSet;

use super::Branch;
use crate::support::wait;

/// Each patient's name is spelled in these ways, which need not be alike.
const NAMES: [[&str; 3]; 4] = [
    ["Jon Baker", "John Baker", "Jack"],
    ["Katherine", "Catherine", "Kitty"],
    ["Bob", "Robert", "bob"],
    ["Peggy", "Margaret", "Mrs Baker"],
];

/// Under each of these, every reminder is due at once.
const LEAD_TIMES: [&str; 3] = ["1d", "2d", "30h"];
/// Each of these outlasts a test, and the last two end before a new appointment.
const DEADLINES: [&str; 3] = ["none", "20h", "22h"];

#[derive(Default)]
pub struct Sheet {
    /// A batch that has lost its secret is given up, with its patients.
    week: u32,
    pub version: u32,
    has_key_column: bool,
    /// The lead time and the deadline, once they have been changed.
    times: Option<(&'static str, &'static str)>,
    numbers: u32,
    /// The patients up to this number were known before a restore, so their reminders may be in
    /// doubt.
    restored: u32,
    in_doubt: BTreeSet<String>,
    erased_households: BTreeSet<u32>,
    patients: Vec<Patient>,
}

impl Sheet {
    pub fn new(has_key_column: bool) -> Self {
        Self {
            has_key_column,
            ..Self::default()
        }
    }

    pub fn note_restore(&mut self) {
        self.restored = self.numbers;
    }
}

struct Patient {
    number: u32,
    /// Sisters share it, and so do the appointments of a patient who is moved or comes twice.
    household: u32,
    visit: jiff::Timestamp,
    /// An index into [`NAMES`]. Some households' name cells are empty.
    name: Option<usize>,
    spelling: usize,
    /// The version that removed the row, and how many reminders the vendors had accepted by then.
    removed: Option<(u32, u32)>,
}

impl Patient {
    fn phone(&self) -> String {
        format!("0103000{:04}", self.household)
    }

    fn event(&self) -> String {
        format!("reminder {}", self.number)
    }

    fn row(&self, version: u32, status: &str) -> String {
        let name = self.name.map_or("", |name| NAMES[name][self.spelling]);
        // A patient with a name has the same chart at each visit.
        let chart = self.name.map_or(format!("V{}", self.number), |name| {
            format!("H{}-{name}", self.household)
        });
        format!(
            "{chart},{},{},{name},{status},{}: version {version} for {name}.\n",
            self.phone(),
            self.visit,
            self.event()
        )
    }
}

impl Branch {
    /// Three versions, each of which may be backed up or sent.
    pub(super) fn work_at_the_desk(&mut self) {
        for round in 0..3 {
            self.edit_sheet();
            self.upload();
            if round == 0 || self.dice.bool() {
                self.back_up();
            }
            if round > 0 && self.dice.u8(..3) == 0 {
                self.send();
                self.pause();
            }
        }
    }

    /// Everybody gets a new text, and some patients leave, return or are respelled. Some are new,
    /// also on a known number and at a known time. Each reminder is due at once.
    pub(super) fn edit_sheet(&mut self) {
        self.check_removals();
        self.sheet.version += 1;
        for at in 0..self.sheet.patients.len() {
            if self.dice.bool() {
                self.toggle(at);
            }
            self.sheet.patients[at].spelling = self.dice.usize(..NAMES[0].len());
        }
        for _ in 0..3 {
            self.sheet.numbers += 1;
            let number = self.sheet.numbers;
            let visit = jiff::Timestamp::from_millisecond(
                self.world.now_ms() + 23 * 3_600_000 + i64::from(number) * 1_000,
            )
            .expect("valid");
            let relative = self
                .dice
                .choice(&self.sheet.patients)
                .filter(|_| self.dice.u8(..3) == 0);
            let household = relative.map_or(number, |relative| relative.household);
            let members = self
                .sheet
                .patients
                .iter()
                .filter(|one| one.household == household)
                .count();
            let name = (!household.is_multiple_of(3) && members < NAMES.len()).then_some(members);
            let companion = relative.filter(|_| self.dice.bool());
            let visit = companion.map_or(visit, |companion| companion.visit);
            // With a relative's name, the patient moves whenever one of the two rows leaves and the
            // other comes.
            let name = relative
                .filter(|_| companion.is_none() && self.dice.bool())
                .map_or(name, |one| one.name);
            self.sheet.patients.push(Patient {
                number,
                household,
                visit,
                name,
                spelling: 0,
                removed: None,
            });
        }
    }

    /// Removes two of the three newest rows, or brings them back.
    pub(super) fn toggle_newest_rows(&mut self) {
        self.sheet.version += 1;
        (0..self.sheet.patients.len())
            .rev()
            .take(2)
            .for_each(|at| self.toggle(at));
        self.upload();
    }

    /// Its rows stay in the sheet.
    pub(super) fn erase_household(&mut self) {
        self.work_at_the_desk();
        let Some(patient) = self.dice.choice(&self.sheet.patients) else {
            return;
        };
        self.run(&["erase", "--to", &patient.phone(), "--yes"]);
        self.sheet.erased_households.insert(patient.household);
        self.edit_sheet();
        self.upload();
    }

    /// Twice, so that the backup's times can differ from those of the last upload.
    pub(super) fn change_sheet_times(&mut self) {
        self.choose_times();
        self.work_at_the_desk();
        self.choose_times();
        self.upload();
    }

    fn choose_times(&mut self) {
        self.sheet.times = self
            .dice
            .choice(LEAD_TIMES)
            .zip(self.dice.choice(DEADLINES));
    }

    fn toggle(&mut self, at: usize) {
        let accepted = self.accepted(&self.sheet.patients[at]);
        let patient = &mut self.sheet.patients[at];
        patient.removed = patient
            .removed
            .is_none()
            .then_some((self.sheet.version, accepted));
    }

    fn accepted(&self, patient: &Patient) -> u32 {
        self.books
            .accepted(&self.world, &self.fallback, &patient.event())
    }

    fn reminders(&self, column: &str, condition: &str) -> BTreeSet<String> {
        let batch = format!(
            "dedup_key GLOB 'batch:week-{}:*' AND recipient <> ''",
            self.sheet.week
        );
        let rows = self.world.rows(
            "inbox",
            &format!("SELECT {column} FROM inbox WHERE {batch} AND {condition}"),
        );
        rows.lines().map(str::to_owned).collect()
    }

    fn events(&self, condition: &str) -> BTreeSet<String> {
        self.reminders(
            "substr(payload ->> 'text', 1, instr(payload ->> 'text', ':') - 1)",
            condition,
        )
    }

    /// Uploads the sheet with a corrected word.
    pub(super) fn upload(&mut self) {
        self.upload_rows(|patient| patient.removed.is_none());
    }

    /// Stands for repeating each upload of a missing period.
    pub(super) fn upload_every_row(&mut self) {
        self.upload_rows(|_| true);
    }

    fn upload_rows(&mut self, is_listed: fn(&&Patient) -> bool) {
        self.sheet.version += 1;
        // A doubt moves with its message, also to a patient who is newer than the restore.
        self.sheet.in_doubt.extend(self.events(
            "(id IN (SELECT message FROM doubt) OR message_id IN (SELECT subject FROM fact WHERE kind = 'OVERRULED'))",
        ));
        let Sheet {
            week,
            version,
            patients,
            ..
        } = &self.sheet;
        let listed = || patients.iter().filter(is_listed);
        if listed().next().is_none() {
            return;
        }
        let mut rows = String::from_iter(listed().map(|one| one.row(*version, "Booked")));
        // Half of the patients who leave keep their rows, with a status that is not sent.
        for one in patients {
            if !is_listed(&one) && one.number.is_multiple_of(2) {
                rows += &one.row(*version, "Postponed");
            }
        }
        self.world.write(
            "week.csv",
            &format!("Chart,Phone,Visit,Name,Status,Text\n{rows}"),
        );
        let (file, batch) = (
            self.world.path("week.csv").display().to_string(),
            format!("week-{week}"),
        );
        let key = if self.sheet.has_key_column {
            " --key-column Chart"
        } else {
            ""
        };
        let times = match self.sheet.times {
            Some((lead, deadline)) => format!("--before {lead} --expires {deadline}"),
            None => "--before 1d".into(),
        };
        let options = format!(
            "--text #{{Text}} --at-column Visit {times} --where Status=Booked --kind ORDER --update --cancel-most --yes{key}"
        );
        let done = self.run(&Vec::from_iter(
            ["send", &file, "--batch", &batch]
                .into_iter()
                .chain(options.split(' ')),
        ));
        if done.code != 0 {
            assert!(done.error.contains("history is missing"), "{}", done.text());
            self.sheet = Sheet {
                week: week + 1,
                patients: Vec::new(),
                in_doubt: BTreeSet::new(),
                erased_households: BTreeSet::new(),
                ..self.sheet
            };
            return;
        }
        self.wait_for_outbox("outbox");
        let outdated = format!(
            "status IN ('PENDING', 'HELD') AND payload ->> 'text' NOT GLOB '*version {version} *'"
        );
        let requested = self.events("(attempts > 0 OR status IN ('SENT', 'FAILED', 'ERROR'))");
        let cancelled =
            &self.events("status = 'CANCELLED'") - &self.events("status <> 'CANCELLED'");
        // A patient who can be taken for another may be left out if a reminder of that time may
        // have gone, but never silently.
        let is_reported = |one: &Patient, row: u32| {
            let is_about_row =
                |line: &&str| line.split([':', ',']).next() == Some(&format!("  row {row}"));
            let mut lines = done.out.lines().filter(is_about_row);
            let household = || {
                patients
                    .iter()
                    .filter(|other| other.household == one.household)
            };
            let may_have_gone = |other: &Patient| {
                other.number <= self.sheet.restored
                    || requested.contains(&other.event())
                    || self.sheet.in_doubt.contains(&other.event())
            };
            // A reminder that a restore has recovered stands for every time that fits its deadline.
            let shares_deadline =
                |other: &Patient| other.number <= self.sheet.restored && self.sheet.times.is_some();
            let can_be_mistaken = household().any(|other| {
                other.visit == one.visit && may_have_gone(other) || shares_deadline(other)
            });
            (can_be_mistaken || self.sheet.erased_households.contains(&one.household))
                && lines.any(|line| {
                    ["reminded", "erased", ". Call "]
                        .iter()
                        .any(|word| line.contains(word))
                })
        };
        let unreported = listed()
            .zip(2..)
            .filter(|(one, row)| !is_reported(one, *row))
            .map(|(one, _)| one);
        let lost =
            unreported.filter(|one| cancelled.contains(&one.event()) && self.accepted(one) == 0);
        let mut found = Vec::from_iter(lost.map(|one| {
            format!(
                "{} is in the sheet, but was cancelled unsent:\n{}",
                one.event(),
                done.out
            )
        }));
        found.extend(
            self.reminders("payload ->> 'text'", &outdated)
                .iter()
                .map(|text| format!("{text} is outdated, and waits")),
        );
        // A colleague looks at the same sheet under another name.
        let options = "--text #{Text} --at-column Visit --before 1d --where Status=Booked --kind ORDER --batch copy --json";
        let preview = self.world.command(&Vec::from_iter(
            ["send", &file].into_iter().chain(options.split(' ')),
        ));
        let preview: serde_json::Value = serde_json::from_str(&preview.out).expect("a preview");
        let waiting = self.events("status IN ('PENDING', 'HELD')").len() as u64;
        if preview["duplicates"].as_u64() < Some(waiting) {
            found.push(format!(
                "a copy of the sheet would repeat some of {waiting} waiting reminders"
            ));
        }
        self.books.note(found);
    }

    /// Returns once an outbox shows all that the inbox knows.
    pub(super) fn wait_for_outbox(&self, source: &str) {
        let sql = "SELECT value >= ?1 AND NOT EXISTS (SELECT 1 FROM outbox WHERE status IN ('PENDING', 'PUBLISHING')) FROM outbox_meta WHERE key = 'told'";
        let last = format!("SELECT ifnull(max(change), 0) FROM inbox WHERE source = '{source}'");
        wait("it is written back", || {
            self.outbox(source)
                .query_row(sql, [self.world.ask::<i64>("inbox", &last)], |row| {
                    row.get(0)
                })
                .expect("read")
        });
    }

    /// Call this before the sheet is uploaded again. The surviving files know the versions up to
    /// `version`.
    pub(super) fn check_surviving_removals(&mut self, version: u32) {
        let queued = self.events("status = 'PENDING'");
        let is_undone = |one: &&Patient| {
            one.removed.is_some_and(|(removed, _)| removed <= version)
                && queued.contains(&one.event())
        };
        let undone = self
            .sheet
            .patients
            .iter()
            .filter(is_undone)
            .map(|one| format!("{} was removed, and is queued again", one.event()));
        self.books.note(undone.collect());
    }

    pub(super) fn check_removals(&mut self) {
        let was_sent = |one: &&Patient| {
            one.removed
                .is_some_and(|(_, accepted)| self.accepted(one) > accepted)
        };
        let sent = self
            .sheet
            .patients
            .iter()
            .filter(was_sent)
            .map(|one| format!("{} was sent after its removal", one.event()));
        self.books.note(sent.collect());
    }
}
