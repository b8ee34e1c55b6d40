//! F6, F25 to F27, F30, F32, F33: copies and losses of databases, and two agents where one should
//! be.

use std::path::{Path, PathBuf};
use std::time::Duration;

use rusqlite::{Connection, OptionalExtension};

use crate::support::{World, programs, side_by_side, wait};

/// Moves or copies files as people do.
fn shell(command: &str, arguments: &[&Path]) {
    let mut words = command.split(' ');
    let done = programs::command(words.next().expect("a command"))
        .args(words)
        .args(arguments)
        .status();
    assert!(done.expect("it runs").success(), "{command} {arguments:?}");
}

/// Whether the agent has suspended sending for this `reason` of the metric `onceward_held`.
fn is_suspended_for(world: &World, reason: &str) -> bool {
    let series = format!("onceward_held{{reason=\"{reason}\"}} 1");
    world.command(&["metrics"]).out.contains(&series)
}

/// An application's own database, in WAL mode or not.
fn shop(world: &World, journal: &str) -> PathBuf {
    let path = world.path("shop.db");
    let shop = Connection::open(&path).expect("opens");
    shop.pragma_update(None, "journal_mode", journal)
        .expect("set");
    shop.execute_batch("CREATE TABLE orders (id INTEGER PRIMARY KEY)")
        .expect("made");
    path
}

/// An order and its message in one transaction. Returns the message's id.
fn order(shop: &Path, key: &str) -> String {
    let mut shop = Connection::open(shop).expect("opens");
    shop.busy_timeout(Duration::from_secs(10)).expect("set");
    let tx = shop.transaction().expect("begins");
    tx.execute("INSERT INTO orders DEFAULT VALUES", [])
        .expect("inserted");
    let insert =
        "INSERT INTO outbox (dedup_key, kind, recipient, payload) VALUES (?1, 'ORDER', '010', '{}')
                  ON CONFLICT (dedup_key) DO NOTHING";
    tx.execute(insert, [key]).expect("inserted");
    let id = tx.query_row(
        "SELECT message_id FROM outbox WHERE dedup_key = ?1",
        [key],
        |row| row.get(0),
    );
    tx.commit().expect("committed");
    id.expect("it is there")
}

fn status_in(shop: &Path, key: &str) -> String {
    let shop = Connection::open(shop).expect("opens");
    shop.query_row(
        "SELECT status FROM outbox WHERE dedup_key = ?1",
        [key],
        |row| row.get(0),
    )
    .optional()
    .expect("it runs")
    .unwrap_or_default()
}

/// Waits until a message is sent, and the application's file knows it.
#[track_caller]
fn is_sent(world: &World, shop: &Path, id: &str) {
    let told = || {
        let shop = Connection::open(shop).expect("opens");
        shop.query_row(
            "SELECT status FROM outbox WHERE message_id = ?1",
            [id],
            |row| row.get::<_, String>(0),
        )
    };
    wait(&format!("{id} is sent"), || {
        world.status(id) == "SENT"
            && told()
                .optional()
                .expect("it runs")
                .is_some_and(|status| status == "SENT")
    });
}

fn add(world: &World, shop: &Path) -> String {
    let added = world.command(&["source", "add", "shop", &shop.display().to_string()]);
    assert_eq!(added.code, 0, "{}", added.text());
    added.out
}

#[track_caller]
fn adopt(world: &World) {
    let adopted = world.command(&["adopt"]);
    assert_eq!(adopted.code, 0, "{}", adopted.text());
}

#[track_caller]
fn release(world: &World, what: &str) {
    let released = world.command(&["release", what, "--yes"]);
    assert_eq!(released.code, 0, "{}", released.text());
}

#[test]
fn f19_an_outbox_that_cannot_be_read_does_not_pass_for_an_empty_one() {
    let world = World::new();
    let shop = shop(&world, "DELETE");
    add(&world, &shop);
    let agent = world.start();
    let program = Connection::open(&shop).expect("opens");
    program.execute_batch("BEGIN EXCLUSIVE").expect("locked");
    let drain = || world.command(&["drain", "--timeout", "1s"]);
    assert_eq!(drain().code, 1, "{}", drain().text());
    program.execute_batch("COMMIT").expect("released");
    wait("it can be read again", || drain().code == 0);
    agent.stop();
}

#[test]
fn f06_a_second_agent_is_refused_by_an_outbox_that_has_one() {
    let (first, second) = (World::new(), World::new());
    let shop = shop(&first, "WAL");
    add(&first, &shop);
    let agents = (first.start(), second.start());
    let told = add(&second, &shop);
    assert!(
        told.contains(&first.path("state").display().to_string()),
        "{told}"
    );
    wait("the second is refused", || {
        agents.1.log().contains("belongs to another agent")
    });
    let id = order(&shop, "order");
    is_sent(&first, &shop, &id);
    assert_eq!((first.requests(&id), second.requests(&id)), (1, 0));
    // Taken over, it belongs to the second alone.
    adopt(&second);
    wait("the first is refused", || {
        agents.0.log().contains("belongs to another agent")
    });
    let id = order(&shop, "another");
    is_sent(&second, &shop, &id);
    assert_eq!((first.requests(&id), second.requests(&id)), (0, 1));
}

#[test]
fn f25_new_databases_send_nothing_from_an_application_that_knew_the_old_ones() {
    let world = World::new();
    let shop = shop(&world, "DELETE");
    add(&world, &shop);
    let agent = world.start();
    let sent = order(&shop, "sent");
    is_sent(&world, &shop, &sent);
    agent.stop();
    let waiting = order(&shop, "waiting");
    world.lose_disk();
    add(&world, &shop);
    let agent = world.start();
    let new = world.insert("sent"); // the same key, in another outbox
    world.ends(&new, "SENT", 1);
    assert_ne!(new, sent);
    wait("the application has to be adopted", || {
        agent.log().contains("belongs to another agent")
    });
    assert_eq!(world.requests(&waiting), 0);
    adopt(&world);
    wait("it waits for a person", || world.status(&waiting) == "HELD");
    assert_eq!(world.status(&sent), "SENT");
    release(&world, &waiting);
    is_sent(&world, &shop, &waiting);
    assert_eq!((world.requests(&sent), world.requests(&waiting)), (1, 1));
}

#[test]
fn f26_an_old_copy_of_the_databases_sends_nothing_until_adopt() {
    let world = World::new();
    let later = (world.now_ms() + 3_600_000).to_string();
    let later = world.insert_with("later", &[("not_before_ms", &later)]);
    let agent = world.start();
    wait("it is taken over", || world.told(&later) == "PUBLISHED");
    agent.stop();
    shell("cp -a", &[&world.path("state"), &world.path("copy")]);
    world.skip(Duration::from_secs(3_600));
    let agent = world.start();
    world.ends(&later, "SENT", 1);
    agent.stop();

    shell("rm -r", &[&world.path("state")]);
    shell("mv", &[&world.path("copy"), &world.path("state")]);
    let agent = world.start();
    assert!(agent.log().contains("onceward adopt"), "{}", agent.log());
    let new = world.insert("new");
    let status = world.command(&["status"]).out;
    // Whoever runs only the suggested command must not resume sending without the lost opt-outs.
    assert!(
        status.contains("Sending is suspended: ") && !status.contains("onceward adopt"),
        "{status}"
    );
    let advice = world.command(&["check"]).text();
    assert!(
        advice.contains("Before adopt") && advice.contains("onceward adopt"),
        "{advice}"
    );
    agent.stop();
    let agent = world.start(); // it does not forget
    wait("it refuses again", || is_suspended_for(&world, "adopt"));
    assert_eq!(world.status(&later), "PENDING");
    assert_eq!((world.requests(&new), world.requests(&later)), (0, 1));
    adopt(&world);
    // What was not sent when the copy was made may have been sent since; what is new is new.
    world.ends(&later, "HELD", 1);
    world.ends(&new, "HELD", 0);
    let newest = world.insert("newest");
    world.ends(&newest, "SENT", 1);
    agent.stop();
}

#[test]
fn f26_a_clone_sends_nothing_until_adopt() {
    let world = World::new();
    let clone = World::new();
    let waiting = world.insert("waiting");
    shell(
        "rm -r",
        &[&clone.path("state"), &clone.path("state-witness")],
    );
    shell("cp -a", &[&world.path("state"), &clone.path("state")]);
    let agents = (world.start(), clone.start());
    world.ends(&waiting, "SENT", 1);
    assert!(
        agents.1.log().contains("onceward adopt"),
        "{}",
        agents.1.log()
    );
    adopt(&clone);
    clone.ends(&waiting, "HELD", 0);
}

#[test]
fn f27_a_second_agent_on_the_same_folder_is_told_who_has_it() {
    let world = World::new();
    let agent = world.start();
    let second = world.command(&["run"]);
    assert_eq!(second.code, 75, "{}", second.text());
    assert!(
        second.error.contains(&format!("pid {}", agent.pid())),
        "{}",
        second.text()
    );
    agent.stop();
}

#[test]
fn f06_what_comes_while_an_outbox_is_taken_over_is_sent_by_one_agent() {
    let (first, second) = (World::new(), World::new());
    let shop = shop(&first, "WAL");
    add(&first, &shop);
    let old = order(&shop, "old");
    let agent = first.start();
    is_sent(&first, &shop, &old);
    agent.stop();
    add(&second, &shop);
    let until = |world: &World, point: &str| format!("{point}:{}", world.path("go").display());
    // The first agent marks nothing as PUBLISHED for a while.
    let slow = first.start_with(&[("WAIT_AT", &until(&first, "relay-after-handover"))]);
    let mut adopt = second.program(&["adopt"]);
    let adopt = adopt
        .env("ONCEWARD_WAIT_AT", until(&second, "adopt-before-last-step"))
        .spawn();
    wait("the second has read what is there", || {
        second.path("go.reached").exists()
    });
    assert_eq!(second.status(&old), "SENT");
    let new = order(&shop, "new");
    first.hurry("the first refuses the outbox", || {
        slow.log().contains("belongs to another agent")
    });
    second.write("go", "");
    assert!(
        adopt
            .and_then(|mut adopt| adopt.wait())
            .expect("it runs")
            .success()
    );
    let agent = second.start();
    is_sent(&second, &shop, &new);
    assert_eq!((first.requests(&new), second.requests(&new)), (0, 1));
    first.write("go", "");
    agent.stop();
    slow.stop();
}

#[test]
fn f26_adopt_ends_while_programs_go_on_inserting() {
    let (world, clone) = (World::new(), World::new());
    shell(
        "rm -r",
        &[&clone.path("state"), &clone.path("state-witness")],
    );
    shell("cp -a", &[&world.path("state"), &clone.path("state")]);
    let mut adopt = clone.program(&["adopt"]).spawn().expect("it runs");
    let mut events = 0..;
    wait("it ends", || {
        clone.insert(&format!("event {:?}", events.next()));
        adopt.try_wait().expect("a child").is_some()
    });
}

#[test]
fn f30_a_lost_inbox_is_made_anew_and_what_the_outbox_knows_is_kept() {
    let world = World::new();
    let agent = world.start();
    let sent = world.insert("sent");
    world.ends(&sent, "SENT", 1);
    world.faults(&["close"]);
    let unknown = world.insert("unknown");
    world.ends(&unknown, "ERROR", 1);
    world.faults(&[]);
    agent.stop();
    let waiting = world.insert("waiting");

    std::fs::write(
        world.database("inbox"),
        "not a database, but as long as one has to be",
    )
    .expect("written");
    let refused = world.command(&["run"]);
    assert!(
        refused.code != 0 && refused.error.contains("inbox.db"),
        "{}",
        refused.text()
    );
    shell("mv", &[&world.database("inbox"), &world.path("damaged")]);
    assert_eq!(world.command(&["init"]).code, 0);
    let agent = world.start();
    wait("the inbox has to be adopted", || {
        agent.log().contains("sending is suspended")
    });
    assert_eq!(world.requests(&waiting), 0);
    adopt(&world);
    world.ends(&sent, "SENT", 1);
    world.ends(&unknown, "ERROR", 1);
    world.ends(&waiting, "HELD", 0);
    release(&world, "--all");
    world.ends(&waiting, "SENT", 1);
    world.ends(&unknown, "ERROR", 1);
    agent.stop();
}

#[test]
fn f32_a_database_that_is_moved_away_stops_the_sending() {
    side_by_side(["inbox", "outbox"], |database| {
        let world = World::new();
        let later = (world.now_ms() + 3_600_000).to_string();
        let later = world.insert_with("later", &[("not_before_ms", &later)]);
        let agent = world.start();
        wait("it is taken over", || world.told(&later) == "PUBLISHED");
        shell("mv", &[&world.database(database), &world.path("moved")]);
        world.hurry("somebody says so", || {
            agent.log().contains("moved or deleted")
        });
        world.skip(Duration::from_secs(3_600));
        wait("it refuses to send", || match database {
            "inbox" => agent.log().contains("alert: inbox.db cannot be read"),
            _ => is_suspended_for(&world, "database"),
        });
        std::thread::sleep(Duration::from_secs(2)); // no sign shows that it has seen the new time
        assert_eq!(world.requests(&later), 0, "{database}.db is away");
        shell("mv", &[&world.path("moved"), &world.database(database)]);
        world.ends(&later, "SENT", 1);
        agent.stop();
    });
}

#[test]
fn f33_an_old_copy_of_an_application_sends_nothing_twice() {
    side_by_side(["WAL", "DELETE"], |journal| {
        let world = World::new();
        let agent = world.start();
        let shop = shop(&world, journal);
        add(&world, &shop);
        let before = order(&shop, "before");
        is_sent(&world, &shop, &before);
        let yesterday = world.path("yesterday.db");
        wait("nobody has it open", || !world.path("shop.db-wal").exists());
        shell("cp", &[&shop, &yesterday]);
        let keys: Vec<String> = (0..300).map(|number| format!("order {number}")).collect();
        let first: Vec<String> = keys.iter().map(|key| order(&shop, key)).collect();
        first.iter().for_each(|id| is_sent(&world, &shop, id));

        wait("nobody has it open", || !world.path("shop.db-wal").exists());
        shell("cp", &[&yesterday, &shop]);
        let again: Vec<String> = keys.iter().map(|key| order(&shop, key)).collect();
        wait("the copy knows that they are sent", || {
            keys.iter().all(|key| status_in(&shop, key) == "SENT")
        });
        let new = order(&shop, "new");
        is_sent(&world, &shop, &new);
        assert!(
            first
                .iter()
                .chain([&before, &new])
                .all(|id| world.requests(id) == 1)
        );
        assert!(
            again
                .iter()
                .all(|id| first.contains(id) || world.requests(id) == 0)
        );
        let shop = Connection::open(&shop).expect("opens");
        let state: String = shop
            .query_row("PRAGMA integrity_check", [], |row| row.get(0))
            .expect("checked");
        assert_eq!(state, "ok", "{journal}");
        agent.stop();
    });
}

#[test]
#[ignore = "needs root"]
fn what_root_does_belongs_to_the_owner_of_the_state_folder() {
    programs::require_root();
    let world = World::new();
    let user = 54_321;
    shell("chmod 755", &[world.folder.path()]);
    shell(
        "rm -r",
        &[&world.path("state"), &world.path("state-witness")],
    );
    std::fs::create_dir(world.path("state")).expect("made");
    std::os::unix::fs::chown(world.path("state"), Some(user), Some(user)).expect("given");
    world.write(
        "onceward.toml",
        &std::fs::read_to_string(world.path("onceward.toml"))
            .expect("there")
            .replace("/socket", "/state/socket"),
    );
    assert_eq!(world.command(&["init"]).code, 0);
    let agent = world.start();
    let id = world.insert("order");
    world.ends(&id, "SENT", 1);
    agent.stop();
    assert_eq!(world.command(&["source", "list"]).code, 0);
    let strangers = programs::command("find")
        .arg(world.path("state"))
        .args(["!", "-user", &user.to_string()])
        .output();
    let strangers = strangers.expect("find runs");
    assert!(
        strangers.status.success() && strangers.stdout.is_empty(),
        "{strangers:?}"
    );
}

#[test]
fn a_backup_is_made_while_the_agent_runs_and_sends_nothing_once_restored() {
    let world = World::new();
    let agent = world.start();
    let sent = world.insert("sent");
    world.ends(&sent, "SENT", 1);
    let later = (world.now_ms() + 3_600_000).to_string();
    let later = world.insert_with("later", &[("not_before_ms", &later)]);
    wait("it is taken over", || world.told(&later) == "PUBLISHED");
    let backup = world.path("backup").display().to_string();
    let saved = world.command(&["backup", &backup]);
    assert_eq!(saved.code, 0, "{}", saved.text());
    assert_ne!(
        world.command(&["backup", &backup]).code,
        0,
        "it overwrites nothing"
    );
    assert_ne!(
        world.command(&["restore", &backup]).code,
        0,
        "an agent runs"
    );
    world.skip(Duration::from_secs(3_600));
    world.ends(&later, "SENT", 1);
    assert_eq!(world.command(&["suppress", "add", "010-9999-0001"]).code, 0);
    agent.stop();

    let program = world.open("outbox");
    program
        .query_row("SELECT count(*) FROM outbox", [], |_| Ok(()))
        .expect("read");
    assert_eq!(
        world.command(&["restore", &backup]).code,
        75,
        "a program would write into the old file"
    );
    drop(program);
    let broken_off = world
        .program(&["restore", &backup])
        .env("ONCEWARD_KILL_AT", "restore-one-in-place")
        .status();
    assert!(!broken_off.expect("it runs").success());
    assert!(
        world
            .ask::<String>("inbox", "SELECT value FROM meta WHERE key = 'held'")
            .is_some()
    );
    let restored = world.command(&["restore", &backup]);
    assert_eq!(restored.code, 0, "{}", restored.text());
    assert_eq!(
        world.ask("outbox", "SELECT count(*) FROM suppress"),
        Some(1),
        "an opt-out is never forgotten"
    );
    // Nothing flows before the last step of `adopt`, wherever it breaks off.
    let breaks_off_at = |turn: u32| {
        let mut adopt = world.program(&["adopt"]);
        adopt.env("ONCEWARD_KILL_AT", format!("turn-before-commit:{turn}"));
        !adopt.status().expect("it runs").success()
    };
    let is_held = || {
        world
            .ask::<String>("inbox", "SELECT value FROM meta WHERE key = 'held'")
            .is_some()
    };
    let breaks = (1..).take_while(|turn| breaks_off_at(*turn) && is_held());
    assert!(breaks.count() > 1);
    // The last break came after that step, in the turn that stores the problems for SQL.
    assert!(!is_held());
    assert_eq!(
        world.count("PENDING"),
        0,
        "no message is left to be sent again"
    );
    let messages = || {
        let sql = "SELECT message_id, status, reason, change, id IN (SELECT message FROM doubt) FROM inbox";
        crate::support::rows_as_text(&world.open("inbox"), sql).expect("it runs")
    };
    let at_the_break = messages();
    world.exits(0, &["adopt"]);
    assert_eq!(messages(), at_the_break, "`adopt` had nothing left to do");
    let agent = world.start();
    world.ends(&sent, "SENT", 1);
    world.ends(&later, "SENT", 1);
    agent.stop();
}

/// Closing a connection to the replacement would release the agent's locks on `-shm`, and the next
/// outside reader would truncate that file.
#[test]
fn an_inbox_that_is_replaced_and_put_back_leaves_the_agent_its_locks() {
    use std::os::unix::fs::MetadataExt;
    let world = World::with("[alert]\ncommand = ['/bin/true']");
    let agent = world.start();
    world.exits(0, &["status"]);
    let (inbox, aside) = (world.database("inbox"), world.path("aside.db"));
    let shm = std::fs::metadata(format!("{}-shm", inbox.display()))
        .unwrap()
        .ino();
    std::fs::rename(&inbox, &aside).unwrap();
    std::fs::write(&inbox, std::fs::read(&aside).unwrap()).unwrap();
    wait("status reports it", || {
        world.command(&["status"]).text().contains("was replaced")
    });
    wait("the alerts have noticed", || {
        agent.log().contains("alert: inbox.db cannot be read")
    });
    std::fs::rename(&aside, &inbox).unwrap();
    wait("it recovers", || agent.log().contains("writable again"));
    world.exits(0, &["status"]);
    // One read can skip a lock. SQLite takes this one only when it opens the file, so a lost one
    // would not come back.
    wait("the agent still has its lock", || {
        let (pid, byte) = (format!(" {} ", agent.pid()), format!(":{shm} 128 128"));
        let locks = std::fs::read_to_string("/proc/locks").unwrap();
        locks
            .lines()
            .any(|line| line.contains(&pid) && line.ends_with(&byte))
    });
    world.ends(&world.insert("K:1"), "SENT", 1);
}
