//! The procedures of docs/administrators/backup.md.

use super::books::{Fate, Version};
use super::{Branch, followed};
use crate::support::programs;

#[derive(Clone)]
pub struct Backup {
    /// The arguments of `restore`.
    name: Vec<String>,
    scene: u32,
    sheet_version: u32,
}

#[derive(Clone, Copy, PartialEq)]
enum Loss {
    Nothing,
    Inbox,
    Disk,
}

impl Branch {
    fn new_folder(&self) -> String {
        self.world
            .path(&format!("backup-{}", self.backups.len()))
            .display()
            .to_string()
    }

    fn remember(&mut self, name: Vec<String>) {
        self.backups.push(Backup {
            name,
            scene: self.books.scene,
            sheet_version: self.sheet.version,
        });
    }

    pub fn back_up(&mut self) {
        let name = if self.repository.is_some() {
            let said = self.world.exits(0, &["backup", "--offsite"]);
            vec![
                format!(
                    "--offsite={:.8}",
                    said.split_once(" snapshot ").expect("it names one").1
                ),
                "--yes".into(),
            ]
        } else {
            self.world.exits(0, &["backup", &self.new_folder()]);
            vec![self.new_folder()]
        };
        self.back_up_clinic();
        self.remember(name);
    }

    pub fn restore(&mut self) {
        self.recover(Loss::Nothing, None);
    }

    /// The first backup to be restored has rows as removed that have returned and were sent since.
    pub fn lose_inbox(&mut self) {
        let backup = self.back_up_between_removal_and_return();
        self.send();
        self.pause();
        self.recover(Loss::Inbox, Some(backup));
    }

    pub fn lose_disk(&mut self) {
        self.recover(Loss::Disk, None);
    }

    /// The agent's disk goes back to an image in which messages wait that have gone since.
    pub fn revert_and_boot_online(&mut self) {
        self.stop();
        self.shell("mkdir image && cp -a state state-witness image");
        self.boot(0);
        self.insert_events();
        self.send();
        self.pause();
        self.wait_for_outbox("outbox");
        self.back_up();

        self.stop();
        self.shell("rm -r state state-witness && mv image/* . && rmdir image");
        self.boot(1);
        self.stop();

        let newest = self.backups.last().expect("just made").clone();
        self.books.lose_all_after(newest.scene);
        self.put_back(&newest);
        self.adopt();
        self.finish_recovery();
    }

    /// Starts the agent after the comparison, which must exit with this code.
    fn boot(&mut self, code: i32) {
        self.world
            .exits(code, &["backup", "--offsite", "--compare"]);
        self.start();
    }

    fn shell(&self, script: &str) {
        let mut shell = programs::command("sh");
        shell.args(["-c", script]).current_dir(self.world.path(""));
        assert!(shell.status().expect("it runs").success());
    }

    /// After some work on a list, restores one or two backups in any order. The first vendor may be
    /// down during the review.
    fn recover(&mut self, loss: Loss, first: Option<Backup>) {
        self.work_at_the_desk();
        if first.is_none() && self.dice.bool() {
            self.send();
            self.pause();
        }
        self.wait_for_outbox("outbox");
        self.suffer(loss);
        // Mostly recent ones, which know the list.
        let count = self.backups.len();
        let mut chosen = Vec::from_iter((0..1 + self.dice.usize(..3).min(1)).map(|_| {
            let age = if self.dice.u8(..4) == 0 {
                self.dice.usize(..count)
            } else {
                self.dice.usize(..count.min(3))
            };
            self.backups[count - 1 - age].clone()
        }));
        chosen.splice(..usize::from(first.is_some()), first);
        if loss != Loss::Nothing {
            self.books.lose_all_after(
                chosen
                    .iter()
                    .map(|backup| backup.scene)
                    .max()
                    .expect("one or two"),
            );
        }
        for (at, backup) in chosen.iter().enumerate() {
            if at > 0 {
                self.stop();
            }
            self.put_back(backup);
            self.world
                .vendor
                .refuse(self.dice.u8(..4) == 0)
                .expect("it obeys");
            self.adopt();
            self.world.vendor.refuse(false).expect("open");
        }
        let newest = chosen
            .iter()
            .map(|backup| backup.sheet_version)
            .max()
            .expect("one or two");
        self.check_surviving_removals(if loss == Loss::Disk { newest } else { u32::MAX });
        self.finish_recovery();
    }

    fn back_up_between_removal_and_return(&mut self) -> Backup {
        self.edit_sheet();
        self.upload();
        self.toggle_newest_rows();
        self.back_up();
        self.toggle_newest_rows();
        self.backups.last().expect("just made").clone()
    }

    fn suffer(&mut self, loss: Loss) {
        match loss {
            Loss::Nothing => return self.stop(),
            Loss::Inbox | Loss::Disk => self.agent.take().expect("it runs").kill(),
        }
        if loss == Loss::Disk {
            return self.world.lose_disk();
        }
        std::fs::remove_dir_all(self.world.path("state/inbox")).expect("deleted");
        self.world.exits(0, &["init"]);

        // The restore that follows must end the block of the forgotten source.
        let status = self.world.exits(0, &["status"]);
        assert!(status.contains("source add clinic FILE"), "{status}");
    }

    /// Nothing is sent during a review, whatever the backup says.
    fn put_back(&mut self, backup: &Backup) {
        println!(
            "  restore {:?} of scene {}, version {}",
            backup.name, backup.scene, backup.sheet_version
        );
        self.sheet.note_restore();
        self.world.exits(
            0,
            &Vec::from_iter(
                ["restore"]
                    .into_iter()
                    .chain(backup.name.iter().map(String::as_str)),
            ),
        );
        let shop = self.world.path("shop.db");
        if self.has_shop && shop.exists() {
            self.world
                .exits(0, &["source", "add", "shop", shop.to_str().expect("UTF-8")]);
        }
        self.start();
        self.pause();
    }

    /// Follows the steps that are left.
    fn finish_recovery(&mut self) {
        if self
            .run(&["status"])
            .out
            .contains("list uploads from the missing period")
        {
            self.upload_every_row();
        }
        self.upload();
        self.run_job();
        let steps = self.run(&["status"]).out;
        self.follow(steps.split_once("Next steps:").unwrap_or_default().1);
        if steps.contains("`onceward adopt --accounted`") {
            self.world.exits(0, &["adopt", "--accounted", "--yes"]);
        }
        self.upload();
    }

    /// Messages are cancelled or postponed after the backup, and their applications' disk is
    /// mounted only after the review.
    pub fn mount_late(&mut self) {
        self.add_shop();
        let event = self.books.add_event("shop", Fate::Delivered);
        self.insert(&event, Version::Original);
        let mut requests = Vec::new();
        let files = [["shop.db", "away.db"], ["clinic.db", "clinic-away.db"]];
        for time_ms in [None, Some(self.world.now_ms() + 9 * 86_400_000)] {
            let event = self.books.add_event(followed::SOURCE, Fate::Delivered);
            self.insert(&event, Version::Original);
            requests.push((event, time_ms));
        }

        self.back_up();
        for (event, time_ms) in requests {
            self.ask_clinic(&event, time_ms);
            self.stopped(
                &event,
                Version::Original,
                "cancelled or postponed in a table that was mounted late",
            );
        }
        self.world.exits(0, &["cancel", &event.key()]);
        self.stopped(
            &event,
            Version::Original,
            "cancelled in an outbox that was mounted late",
        );
        self.wait_for_outbox("shop");
        self.stop();
        self.world.lose_disk();
        for [file, away] in &files {
            std::fs::rename(self.world.path(file), self.world.path(away)).expect("renamed");
        }
        self.put_back(&self.backups.last().expect("just made").clone());
        self.adopt();
        self.world.exits(0, &["resume"]);
        self.wait_until_sent();
        self.pause();
        for [file, away] in &files {
            std::fs::rename(self.world.path(away), self.world.path(file)).expect("renamed");
        }
        self.adopt();
        self.finish_recovery();
    }

    pub fn rename(&mut self) {
        let mut settings =
            std::fs::read_to_string(self.world.path("onceward.toml")).expect("readable");
        for [one, other] in [["'first'", "'primary'"], ["'charges'", "'cards'"]] {
            settings = if settings.contains(one) {
                settings.replace(one, other)
            } else {
                settings.replace(other, one)
            };
        }
        self.stop();
        self.world.write("onceward.toml", &settings);
        self.start();
    }

    /// With a repository, only snapshots are restored later. An older folder would suspend the agent
    /// once more, which `drills::unrestored` covers.
    pub fn move_to_a_new_server(&mut self) {
        if self.repository.is_some() {
            self.back_up();
        }

        let folder = self.new_folder();
        self.stop();
        self.world.exits(0, &["backup", &folder, "--final"]);
        self.world.lose_disk();
        self.world.exits(0, &["restore", &folder]);
        self.start();
        self.world.exits(0, &["adopt", "--moved"]);
        if self.repository.is_none() {
            self.remember(vec![folder]);
        }
    }

    fn adopt(&mut self) {
        let done = self.run(&["adopt"]);
        let is_mounted = !self.world.path("away.db").exists();
        assert_eq!(
            done.code,
            if is_mounted { 0 } else { 75 },
            "{}",
            done.text()
        );
        self.follow(&done.out);
    }

    /// Runs every `release` that the advice names.
    fn follow(&mut self, advice: &str) {
        for command in advice.split('`').skip(1).step_by(2) {
            match command
                .strip_prefix("onceward ")
                .unwrap_or(command)
                .split(' ')
                .collect::<Vec<_>>()[..]
            {
                ["release"] => self.release(&["release", "--all"]),
                ref command @ ["release", ..] => self.release(command),
                _ => {}
            }
        }
    }

    fn release(&mut self, command: &[&str]) {
        let held = self.books.held(&self.world);
        let asked = self.run(command);
        if asked.code == 64 && asked.error.contains("--yes") {
            self.run(&[command, &["--yes"]].concat());
            if asked.error.contains("twice") || asked.error.contains("duplicates") {
                let still_held = self.books.held(&self.world);
                self.books
                    .excuse_duplicates(held.into_iter().filter(|key| !still_held.contains(key)));
            }
        }
    }
}
