//! What `restore` says about its work, and about the steps before `adopt`.

use jiff::tz::TimeZone;

use crate::operations::text::words;
use crate::recovery::adopt::STEPS_BEFORE_ADOPT;
use crate::service::loss::LOST_OUTBOX;
use crate::store::inbox::identity::missing::MissingPeriod;

/// Why a file that was lost could not be read.
pub(super) const ABSENT: &str = "it does not exist";

const RESTORE_OLD_FILES: &str = "If a disk error was the cause, the previous databases may be whole once it has passed. \
    Then copy their .old- files, with those that end in -wal, into a new folder under their former names, and restore that folder.";

/// What a restore has kept of the replaced files, and what it could not read.
#[derive(Default)]
pub(crate) struct Restored {
    /// The number of messages that were added or changed in the inbox.
    pub(super) messages: usize,
    pub(super) outbox_rows: u32,
    pub(super) sources: Vec<String>,
    pub(crate) opt_outs: usize,
    pub(crate) has_all_opt_outs: bool,
    pub(super) unread: Vec<String>,
    /// A warning for each damaged file of the backup.
    pub(super) damage: Vec<String>,
    /// For each unreadable source, the steps that bring it back.
    pub(super) missing_sources: Vec<String>,
    /// The masked numbers that only one of the merged files had erased.
    pub(super) erased: Vec<String>,
    /// Whether the replaced inbox is known to be the backup's own, latest state.
    pub(super) is_confirmed: bool,
    pub(super) is_final: bool,
    pub(super) lacks_outbox: bool,
    /// Whether the replaced `outbox.db` was missing or damaged.
    pub(super) has_lost_outbox: bool,
    /// The advice to restore the off-site copy too. It applies if a period is missing.
    pub(super) offsite_step: Option<String>,
    pub(super) missing: Option<MissingPeriod>,
    /// Whether there were no files to replace.
    pub(super) is_new_server: bool,
    /// The text for the operator if this restore cancels a move.
    pub(super) called_off: Option<String>,
}

impl Restored {
    pub(crate) fn in_words(&self, zone: &TimeZone) -> String {
        let opening = if self.is_new_server {
            "Restored the databases."
        } else {
            "Restored. The previous databases were kept, with .old- in their names."
        };
        let mut lines = vec![opening.to_owned()];
        lines.extend(self.damage.clone());
        if self.is_final && !self.damage.is_empty() {
            lines.push(
                "A plain `onceward adopt` is therefore safer than `--moved`, because it holds the waiting messages for review."
                    .into(),
            );
        }

        lines.extend(self.kept());
        if self.is_confirmed {
            lines.push(
                "The previous inbox.db was intact and up to date, so the record of sent messages is complete."
                    .into(),
            );
        }

        if !self.is_new_server {
            for what in &self.unread {
                lines.push(format!("Could not read all of the previous files: {what}."));
            }
            if self.unread.iter().any(|what| !what.contains(ABSENT)) {
                lines.push(RESTORE_OLD_FILES.into());
            }
        }
        if self.lacks_outbox {
            lines.push(
                "The backup has no outbox.db, so messages that had not been ingested are missing."
                    .into(),
            );
        }

        let missing = if self.is_final || self.is_confirmed {
            None
        } else {
            self.missing
        };
        if missing.is_none() && !self.has_all_opt_outs {
            lines.push("Opt-outs newer than the backup may be missing. Check `onceward suppress list` before you continue.".into());
        }
        if !self.erased.is_empty() {
            lines.push(format!("The restore may have brought back data of erased customers: {}. After `adopt`, run `onceward erase` for them again.", self.erased.join(", ")));
        }
        if self.has_lost_outbox && !self.is_final {
            lines.push(LOST_OUTBOX.into());
        }
        lines.extend(self.missing_sources.clone());
        lines.extend(self.called_off.clone());
        if missing.is_some() {
            lines.extend(self.offsite_step.clone());
        }

        lines.push(match missing {
            Some(period) => format!(
                "The period {} is missing: its opt-outs, cancellations and erasures must be repeated. Nothing is sent until step 5.\n\
                 {STEPS_BEFORE_ADOPT}\n  \
                 5. Start the agent, for example with `sudo systemctl enable --now onceward`. Run `onceward adopt`. It prints the remaining steps: first lists and jobs, and then cancellations and erasures.",
                period.in_words(zone)
            ),
            None if self.called_off.is_some() => {
                "If no other server has run from it, continue with `onceward adopt --moved`; otherwise run `onceward adopt`. Nothing is sent until then.".into()
            }
            None if self.is_final => {
                "This is a final backup. If no server has run from it, run `onceward adopt --moved`; otherwise run `onceward adopt`. Nothing is sent until then.".into()
            }
            None => "Start the agent. Nothing is sent until you run `onceward adopt`.".into(),
        });
        lines.join("\n")
    }

    pub(crate) fn has_read_all(&self) -> bool {
        self.unread.is_empty()
    }

    fn kept(&self) -> Option<String> {
        let counts = [
            (self.messages as u32, "message", "messages"),
            (self.outbox_rows, "outbox row", "outbox rows"),
            (self.opt_outs as u32, "opt-out", "opt-outs"),
        ];
        let mut kept = Vec::new();
        for (count, one, many) in counts {
            if count > 0 {
                kept.push(words::count(count, one, many));
            }
        }
        kept.extend(self.sources.iter().map(|name| format!("the source {name}")));

        if kept.is_empty() {
            return None;
        }
        Some(format!(
            "Newer than the backup, and kept from the previous databases: {}.",
            kept.join(", ")
        ))
    }
}
