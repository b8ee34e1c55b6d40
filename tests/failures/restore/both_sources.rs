//! A restore gives the same results for an outbox that the agent writes and for a followed table.

use super::*;
use crate::support::{SOON, side_by_side};

const DAY_MS: i64 = 86_400_000;

struct App {
    world: World,
    is_followed: bool,
}

fn with_both_kinds(test: impl Fn(&App, &World) + Sync) {
    side_by_side([false, true], |is_followed| {
        let app = App::new(is_followed);
        app.add(&[]);
        test(&app, &app.world);
    });
}

impl App {
    fn new(is_followed: bool) -> Self {
        let app = Self {
            world: World::new(),
            is_followed,
        };
        app.sql("CREATE TABLE sale (id INTEGER PRIMARY KEY)");
        if is_followed {
            app.sql(&app.world.exits(0, &["schema", "--follow"]));
        }
        app
    }

    fn add(&self, options_to_follow: &[&str]) {
        let file = path(&self.world, "shop.db");
        let mut command = vec!["source", "add", "shop", &file];
        if self.is_followed {
            command.push("--follow");
            command.extend(options_to_follow);
        }
        self.world.exits(0, &command);
    }

    fn open(&self, name: &str) -> Connection {
        let file = Connection::open(self.world.path(name)).unwrap();
        file.busy_timeout(SOON).unwrap();
        file
    }

    fn sql(&self, sql: &str) {
        self.open("shop.db").execute_batch(sql).expect(sql);
    }

    /// A time of 0 means at once.
    fn insert(&self, key: &str, id: &str, time_ms: i64) {
        let table = if self.is_followed {
            "onceward_log"
        } else {
            "outbox"
        };
        self.sql(&format!(
            "INSERT INTO {table} (dedup_key, message_id, kind, recipient, payload, not_before_ms)
             VALUES ('{key}', '{id}', 'K', '01000000001', '{{}}', nullif({time_ms}, 0))"
        ));
    }

    fn request(&self, key: &str, action: &str, time_ms: i64) {
        let table = if self.is_followed {
            "onceward_log"
        } else {
            "outbox_request"
        };
        self.sql(&format!("INSERT INTO {table} (dedup_key, action, not_before_ms) VALUES ('{key}', '{action}', nullif({time_ms}, 0))"));
    }

    /// Waits until the application's query has this result.
    #[track_caller]
    fn reads(&self, sql: &str, expected: &str) {
        let file = self.open(if self.is_followed {
            "state/mirrors/shop.mirror.db"
        } else {
            "shop.db"
        });
        wait(expected, || {
            rows_as_text(&file, sql).unwrap().replace('\n', " ") == expected
        });
    }

    #[track_caller]
    fn has_statuses(&self, expected: &str) {
        self.reads("SELECT status FROM outbox ORDER BY dedup_key", expected);
    }

    #[track_caller]
    fn has_answers(&self, expected: &str) {
        self.reads("SELECT result FROM outbox_request ORDER BY id", expected);
    }

    fn rename(&self, from: &str, to: &str) {
        std::fs::rename(self.world.path(from), self.world.path(to)).unwrap();
    }
}

fn times(world: &World) -> String {
    inbox(world, "SELECT DISTINCT status, not_before_ms FROM inbox")
}

#[test]
fn nothing_is_released_while_the_file_may_have_a_cancellation() {
    with_both_kinds(|app, world| {
        world.exits(0, &["pause"]);
        let agent = world.start();
        app.insert("cancelled", "cancelled", 0);
        app.insert("wanted", "wanted", 0);
        app.has_statuses("PUBLISHED PUBLISHED");
        back_up(world);
        app.request("cancelled", "cancel", 0);
        app.has_answers("APPLIED");
        agent.stop();

        world.lose_disk();
        app.rename("shop.db", "away.db");
        restore(world);
        for _ in 0..2 {
            has(
                &world.exits(75, &["adopt"]),
                "1. Make the outbox shop available",
            );
        }
        for release in [
            &["release", "--restored", "--yes"][..],
            &["release", "cancelled"],
        ] {
            has(&world.exits(1, release), "has not been adopted");
        }

        app.rename("away.db", "shop.db");
        world.exits(0, &["adopt"]);
        assert_eq!(world.status("cancelled"), "CANCELLED");
        world.exits(0, &["release", "--restored", "--yes"]);
        world.exits(0, &["resume"]);
        let _agent = world.start();
        app.has_statuses("CANCELLED SENT");
        assert_eq!(world.vendor.ledger().order(), ["wanted"]);
    });
}

#[test]
fn a_postponed_message_keeps_its_time_and_is_held() {
    with_both_kinds(|app, world| {
        let [tomorrow, later, next_week] = [1, 3, 8].map(|days| world.now_ms() + days * DAY_MS);
        let agent = world.start();
        app.insert("old", "old", tomorrow);
        app.has_statuses("PUBLISHED");
        back_up(world);
        app.insert("new", "new", tomorrow);
        for (key, time_ms) in [("old", later), ("old", next_week), ("new", next_week)] {
            app.request(key, "reschedule", time_ms);
        }
        app.has_answers("APPLIED APPLIED APPLIED");
        agent.stop();

        world.set_clock_off(2 * DAY_MS);
        has(&recover(world), "2 may have been sent");
        assert_eq!(times(world), format!("HELD|{next_week}"));
        let agent = world.start();
        app.request("old", "reschedule", later);
        app.has_answers("APPLIED APPLIED APPLIED TOO_LATE");
        app.reads(
            "SELECT DISTINCT not_before_ms FROM outbox",
            &next_week.to_string(),
        );
        agent.stop();

        restore(world);
        world.exits(0, &["adopt"]);
        world.exits(0, &["release", "--restored", "--yes"]);
        assert_eq!(times(world), format!("PENDING|{next_week}"));
    });
}

#[test]
fn a_postponed_message_of_a_source_newer_than_the_backup_keeps_its_time() {
    side_by_side([false, true], |is_followed| {
        let app = App::new(is_followed);
        let world = &app.world;
        back_up(world);
        app.add(&[]);
        let next_week = world.now_ms() + 8 * DAY_MS;
        let agent = world.start();
        app.insert("a", "a", world.now_ms() + DAY_MS);
        app.request("a", "reschedule", next_week);
        app.has_answers("APPLIED");
        agent.stop();

        recover(world);
        let _agent = world.start();
        app.add(&["--existing", "hold"]);
        world.exits(0, &["adopt"]);
        app.has_answers("APPLIED");
        assert_eq!(times(world), format!("HELD|{next_week}"));
    });
}

#[test]
fn requests_that_had_no_effect_keep_their_answers() {
    with_both_kinds(|app, world| {
        back_up(world);
        let agent = world.start();
        app.request("later", "cancel", 0);
        app.insert("later", "later", world.now_ms() + DAY_MS);
        app.insert("sent", "sent", 0);
        app.has_statuses("PUBLISHED SENT");
        app.request("sent", "reschedule", world.now_ms() + DAY_MS);
        app.has_answers("UNKNOWN_KEY TOO_LATE");
        agent.stop();

        recover(world);
        let _agent = world.start();
        app.has_answers("UNKNOWN_KEY TOO_LATE");
        assert_eq!(world.status("later"), "HELD");
    });
}

/// One history has sent the event. In the other, the restored application has inserted it under a
/// new id, and cancelled it.
#[test]
fn the_application_reads_that_a_message_was_sent_after_restores_in_either_order() {
    for order in [["sent", "cancelled"], ["cancelled", "sent"]] {
        with_both_kinds(|app, world| {
            back_up(world);
            app.sql(&format!("VACUUM INTO '{}'", path(world, "empty.db")));
            let agent = world.start();
            app.insert("order", "first", 0);
            app.has_statuses("SENT");
            agent.stop();
            world.exits(0, &["backup", &path(world, "sent")]);

            app.rename("empty.db", "shop.db");
            app.insert("order", "second", 0);
            app.request("order", "cancel", 0);
            recover(world);
            let agent = world.start();
            app.has_statuses("CANCELLED");
            agent.stop();
            world.exits(0, &["backup", &path(world, "cancelled")]);

            world.lose_disk();
            for name in order {
                world.exits(0, &["restore", &path(world, name)]);
                world.exits(0, &["adopt"]);
            }
            let _agent = world.start();
            assert_eq!(inbox(world, "SELECT status FROM inbox"), "SENT");
            app.has_statuses("SENT");
            assert_eq!(world.vendor.ledger().order(), ["first"]);
        });
    }
}

#[test]
fn a_move_sends_nothing_that_was_cancelled_since_the_backup() {
    for is_late in [false, true] {
        with_both_kinds(|app, world| {
            app.insert("cancelled", "cancelled", 0);
            app.insert("wanted", "wanted", 0);
            world.exits(0, &["hold", "cancelled", "wanted"]);
            world.exits(0, &["release", "cancelled", "wanted"]);
            world.exits(0, &["backup", "--final", &path(world, "backup")]);
            app.request("cancelled", "cancel", 0);
            world.lose_disk();
            restore(world);

            let _agent = world.start();
            if is_late {
                app.rename("shop.db", "away.db");
                world.exits(75, &["adopt", "--moved"]);
                world.exits(1, &["release", "cancelled"]);
                app.rename("away.db", "shop.db");
                world.exits(0, &["adopt"]);
                world.exits(0, &["release", "--restored", "--yes"]);
            } else {
                world.exits(0, &["adopt", "--moved"]);
            }
            app.has_statuses("CANCELLED SENT");
            assert_eq!(world.vendor.ledger().order(), ["wanted"]);
        });
    }
}

#[test]
fn a_key_conflict_survives_with_its_new_time() {
    for lost in ["state", "state/inbox"] {
        with_both_kinds(|app, world| {
            let [tomorrow, next_week] = [1, 8].map(|days| world.now_ms() + days * DAY_MS);
            back_up(world);
            let agent = world.start();
            app.insert("a", "a", tomorrow);
            let table = if app.is_followed {
                "onceward_log"
            } else {
                "outbox"
            };
            app.sql(&format!(
                "INSERT INTO {table} (dedup_key, kind, recipient, payload, not_before_ms) VALUES ('a', 'K', '01000000001', '[1]', {tomorrow})"
            ));
            app.request("a", "reschedule", next_week);
            app.has_answers("APPLIED");
            agent.stop();

            std::fs::remove_dir_all(world.path(lost)).unwrap();
            world.exits(0, &["init"]);
            restore(world);
            world.exits(0, &["adopt"]);
            let _agent = world.start();
            id_of(world, "a#*");
            assert_eq!(times(world), format!("HELD|{next_week}"));
        });
    }
}

#[test]
fn a_reschedule_that_a_later_backup_has_too_is_no_fork() {
    with_both_kinds(|app, world| {
        let next_week = world.now_ms() + 8 * DAY_MS;
        let agent = world.start();
        app.insert("a", "a", world.now_ms() + DAY_MS);
        app.has_statuses("PUBLISHED");
        back_up(world);
        app.request("a", "reschedule", next_week);
        app.has_answers("APPLIED");
        agent.stop();
        world.exits(0, &["backup", &path(world, "later")]);

        recover(world);
        world.exits(0, &["restore", &path(world, "later")]);
        world.exits(0, &["adopt"]);
        world.exits(0, &["release", "--restored", "--yes"]);
        assert_eq!(times(world), format!("PENDING|{next_week}"));
    });
}

#[test]
fn a_renumbered_request_does_not_undo_an_operators_later_time() {
    let app = App::new(true);
    let world = &app.world;
    app.add(&[]);
    let agent = world.start();
    app.insert("a", "a", world.now_ms() + DAY_MS);
    app.request("a", "reschedule", world.now_ms() + 2 * DAY_MS);
    app.has_answers("APPLIED");
    world.exits(0, &["reschedule", "a", "--at", "9d"]);
    agent.stop();
    let before = times(world);

    back_up(world);
    std::fs::remove_file(world.path("backup/shop.mirror.db")).unwrap();
    app.sql("UPDATE onceward_log SET id = id + 10");
    recover(world);
    assert_eq!(times(world), before.replace("PENDING", "HELD"));
}
