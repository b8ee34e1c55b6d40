//! The procedures of docs/administrators/backup.md. A build without `backup --final` gets those of release 0.2.0's manual, so that it can be judged too.

use super::Branch;

pub struct Backup {
    /// The argument of `restore`.
    name: String,
    scene: u32,
}

impl Branch {
    fn new_folder(&self) -> String {
        self.world.path(&format!("backup-{}", self.books.scene)).display().to_string()
    }

    pub fn back_up(&mut self) {
        let name = if self.repository.is_some() {
            let said = self.world.exits(0, &["backup", "--offsite"]);
            format!(
                "--offsite={:.8}",
                said.split_once("Stored snapshot ").expect("each scene has new events").1
            )
        } else {
            self.world.exits(0, &["backup", &self.new_folder()]);
            self.new_folder()
        };
        self.back_up_clinic();
        self.backups.push(Backup { name, scene: self.books.scene });
    }

    /// Over intact files, from any backup.
    pub fn restore(&mut self) {
        let name = self.backups[self.dice.usize(..self.backups.len())].name.clone();
        self.stop();
        self.world.exits(0, &["restore", &name]);
        self.adopt();
    }

    /// Much of the latest backup has been sent since, and the first vendor may be down during the review.
    pub fn lose_disk(&mut self) {
        self.send();
        self.agent.take().expect("it runs").kill();
        self.world.lose_disk();
        let Backup { name, scene } = self.backups.last().expect("the first scene makes one");
        self.world.exits(0, &["restore", name]);
        self.books.lose_all_after(*scene);
        if self.has_shop {
            self.world
                .exits(0, &["source", "add", "shop", self.world.path("shop.db").to_str().expect("UTF-8")]);
        }
        self.world.vendor.refuse(self.dice.bool()).expect("it obeys");
        self.adopt();
        self.world.vendor.refuse(false).expect("open");
    }

    pub fn move_to_a_new_server(&mut self) {
        let (folder, has_final) =
            (self.new_folder(), self.world.exits(0, &["backup", "--help"]).contains("--final"));
        self.stop();
        self.world.exits(
            0,
            &[&["backup", folder.as_str()][..], if has_final { &["--final"] } else { &[] }].concat(),
        );
        self.world.lose_disk();
        self.world.exits(0, &["restore", &folder]);
        self.start();
        if has_final {
            self.world.exits(0, &["adopt", "--moved"]);
        } else {
            self.world.exits(0, &["adopt"]);
            self.run(&["release", "--all", "--yes"]);
        }
        self.backups.push(Backup { name: folder, scene: self.books.scene });
    }

    /// Runs every `release` that `adopt` names.
    fn adopt(&mut self) {
        self.start();
        let advice = self.world.exits(0, &["adopt"]);
        for command in advice.split('`').skip(1).step_by(2) {
            match command.strip_prefix("onceward ").unwrap_or(command).split(' ').collect::<Vec<_>>()[..] {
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
                self.books.excuse_duplicates(held.into_iter().filter(|key| !still_held.contains(key)));
            }
        }
    }
}
