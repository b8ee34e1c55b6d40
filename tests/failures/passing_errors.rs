//! An error that may pass is shown as it is. No sound file is called deleted or damaged.

use std::fs;
use std::path::{Path, PathBuf};

use crate::follow::Shop;
use crate::shared_commits::post;
use crate::support::{World, programs, wait};

/// Makes `stat` fail on a path, with ELOOP, until it is dropped. The file keeps its inode.
struct Unexaminable {
    path: PathBuf,
    kept: PathBuf,
}

impl Unexaminable {
    fn new(path: PathBuf) -> Self {
        let [kept, link] = ["kept", "link"].map(|name| path.with_file_name(name));
        fs::hard_link(&path, &kept).unwrap();
        std::os::unix::fs::symlink(&path, &link).unwrap();
        fs::rename(link, &path).unwrap();
        Self { path, kept }
    }
}

impl Drop for Unexaminable {
    fn drop(&mut self) {
        let _ = fs::rename(&self.kept, &self.path);
    }
}

#[track_caller]
fn assert_blames_no_file(text: &str) {
    assert!(text.contains("cannot be examined"), "{text}");
    for wrong in [
        "deleted",
        "replaced",
        "restore",
        "is missing",
        "onceward init",
    ] {
        assert!(!text.contains(wrong), "{wrong}: {text}");
    }
}

/// Runs a command whose calls of one kind fail on these paths.
fn with_fault(
    world: &World,
    paths: &[PathBuf],
    injection: &str,
    arguments: &[&str],
) -> (i32, String) {
    let program = world.program(arguments);
    let (call, _) = injection.split_once(':').unwrap();
    let mut strace = programs::command(programs::find("strace"));
    strace.args([
        "-f",
        "-qq",
        "-o",
        "/dev/null",
        &format!("--trace={call}"),
        &format!("--inject={injection}"),
    ]);
    for path in paths {
        strace.arg("-P").arg(path);
    }

    let done = strace
        .arg(program.get_program())
        .args(program.get_args())
        .output()
        .unwrap();
    let text = String::from_utf8_lossy(&[done.stdout, done.stderr].concat()).into_owned();
    (done.status.code().unwrap(), text)
}

fn names(folder: &Path) -> Vec<String> {
    let names = folder
        .read_dir()
        .unwrap()
        .map(|entry| entry.unwrap().file_name().display().to_string());
    let mut names = Vec::from_iter(names);
    names.sort();
    names
}

#[test]
fn the_agent_waits_for_a_file_that_it_cannot_examine_and_needs_no_restart() {
    for name in ["inbox/inbox.db", "outbox/outbox.db"] {
        for ending in ["", "-wal", "-shm"] {
            let world = World::new();
            let agent = world.start();
            world.ends(&world.insert("first"), "SENT", 1);
            let later = (world.now_ms() + 3_600_000).to_string();
            let id = world.insert_with("second", &[("not_before_ms", &later)]);
            wait("it is ingested", || world.count("PENDING") == 1);

            let fault = Unexaminable::new(world.path(&format!("state/{name}{ending}")));
            world.skip(std::time::Duration::from_secs(3_601));
            world.hurry("the error is shown", || {
                agent.log().contains("cannot be examined")
            });
            if name.starts_with("outbox") {
                assert_eq!(post(&world, "refused"), 500, "{name}{ending}");
                world.hurry("the alert names it", || {
                    agent.log().contains("outbox.db cannot be examined")
                });
            }
            assert_eq!(world.requests(&id), 0, "{name}{ending}");
            drop(fault);

            world.hurry("it is sent", || world.requests(&id) == 1);
            assert_eq!(post(&world, "third"), 201);
            world.hurry("all are sent", || world.count("SENT") == 3);
            assert_blames_no_file(&agent.log());
        }
    }
}

#[test]
fn a_mirror_that_cannot_be_examined_is_not_lost() {
    let shop = Shop::followed("WAL");
    let agent = shop.start();
    let append = |key: &str| {
        let sql = format!(
            "INSERT INTO onceward_log (dedup_key, kind, recipient, payload) VALUES ('{key}', 'K', '01000000001', '{{}}')"
        );
        rusqlite::Connection::open(shop.path("app/shop.db"))
            .unwrap()
            .execute_batch(&sql)
            .unwrap();
    };
    append("first");
    wait("it is sent", || shop.count("SENT") == 1);

    let fault = Unexaminable::new(shop.path("state/mirrors/shop.mirror.db"));
    append("second");
    shop.hurry("the error is shown", || {
        agent.log().contains("cannot be examined")
    });
    drop(fault);

    shop.hurry("it is sent", || shop.count("SENT") == 2);
    assert_blames_no_file(&agent.log());
}

#[test]
fn init_and_restore_replace_no_inbox_that_they_cannot_examine() {
    let world = World::new();
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    let agent = world.start();
    world.ends(&world.insert("first"), "SENT", 1);
    agent.stop();

    let fault = Unexaminable::new(world.database("inbox"));
    for command in [&["init"][..], &["restore", &backup], &["status"], &["run"]] {
        assert_blames_no_file(&world.exits(74, command));
        assert!(world.database("inbox").is_symlink(), "{command:?}");
    }
    drop(fault);

    assert_eq!(world.count("SENT"), 1);
}

#[test]
fn rescued_opt_outs_that_cannot_be_examined_stop_the_start() {
    let world = World::new();
    let rescued = world.path("state/outbox/outbox.db.rescued");
    std::os::unix::fs::symlink(&rescued, &rescued).unwrap();

    let mut agent = world.launch(&[]);

    assert_eq!(agent.wait_for_end().code(), Some(74));
    assert!(
        agent
            .log()
            .contains("outbox.db.rescued: cannot be examined")
    );
}

#[test]
fn a_witness_that_cannot_be_read_is_not_taken_for_a_copy() {
    let world = World::new();
    world.start().stop();
    let _fault = Unexaminable::new(world.path("state-witness/witness"));

    let said = world.exits(
        74,
        &["backup", "--final", world.path("final").to_str().unwrap()],
    );

    assert!(
        said.contains("witness: cannot be read") && !said.contains("adopt"),
        "{said}"
    );
}

#[test]
#[ignore = "needs strace"]
fn a_failing_backup_disk_is_named_and_costs_no_backup() {
    let world = World::new();
    let agent = world.start();
    world.ends(&world.insert("first"), "SENT", 1);
    let folder = world.path("usb");
    let keep = ["backup", "--keep", "1", folder.to_str().unwrap()];
    world.exits(0, &keep);
    let before = names(&folder);

    // A killed backup shows the name of its unfinished folder.
    world
        .program(&keep)
        .env("ONCEWARD_KILL_AT", "backup-before-publish")
        .status()
        .unwrap();
    let scratch = folder.join(&names(&folder)[0]);

    // The later reads are those of the test that follows the copy.
    for injection in [
        "pwrite64:error=EIO",
        "pread64:error=EIO",
        "pread64:error=EIO:when=60+",
    ] {
        let (code, said) = with_fault(&world, &[scratch.join("inbox.db")], injection, &keep);

        assert_eq!(code, 74, "{injection}: {said}");
        assert!(
            said.starts_with(&format!("onceward: {}", folder.display())),
            "{said}"
        );
        assert!(
            said.contains("The original is sound") && !said.contains("restore"),
            "{said}"
        );
        assert_eq!(names(&folder), before);
        assert!(!world.exits(0, &["status"]).contains("damaged"));
    }

    agent.stop();
    let plain = world.path("plain");
    for flags in [&[][..], &["--final"]] {
        let backup = [&["backup", plain.to_str().unwrap()], flags].concat();
        let (code, said) = with_fault(
            &world,
            &[plain.join("inbox.db")],
            "pread64:error=EIO:when=60+",
            &backup,
        );
        assert_eq!((code, names(&plain)), (74, vec![]), "{said}");
    }

    let _agent = world.start();
    world.ends(&world.insert("not retired"), "SENT", 1);
}

#[test]
fn the_advice_on_damage_begins_with_the_disk_and_restore_names_the_way_back() {
    let world = World::new();
    let backup = world.path("backup").display().to_string();
    world.exits(0, &["backup", &backup]);
    let agent = world.start();
    world.ends(&world.insert("newer"), "SENT", 1);
    agent.stop();

    let checkpoint = "PRAGMA wal_checkpoint(TRUNCATE)";
    world.open("inbox").execute_batch(checkpoint).unwrap();
    let whole = fs::read(world.database("inbox")).unwrap();
    fs::write(world.database("inbox"), vec![7; whole.len()]).unwrap();
    let said = world.exits(74, &["run"]);
    let (error, steps) = said
        .split_once("\nLook for disk errors with `sudo dmesg`")
        .expect(&said);
    assert!(
        error.contains("The disk may be failing") && !error.contains("To recover"),
        "{said}"
    );
    assert!(
        steps.contains("reboot") && steps.contains("To recover"),
        "{said}"
    );

    let said = world.exits(0, &["restore", &backup]);
    assert!(
        said.contains(".old- files, with those that end in -wal"),
        "{said}"
    );
    assert_eq!(world.count("SENT"), 0);

    // The error has passed, and the advice is followed.
    let previous = world.path("previous");
    fs::create_dir(&previous).unwrap();
    for folder in ["state/inbox", "state/outbox"].map(|name| world.path(name)) {
        for name in names(&folder).iter().filter(|name| name.contains(".old-")) {
            let former = regex_lite::Regex::new(r"\.old-\w+")
                .unwrap()
                .replace(name, "");
            let bytes = fs::read(folder.join(name)).unwrap();
            fs::write(previous.join(&*former), bytes).unwrap();
        }
    }
    fs::write(previous.join("inbox.db"), whole).unwrap();

    let said = world.exits(0, &["restore", previous.to_str().unwrap()]);
    assert!(!said.contains("-wal"), "{said}");
    assert_eq!(world.count("SENT"), 1);
}

#[test]
#[ignore = "needs strace"]
fn a_secret_whose_error_may_pass_lets_systemd_try_again() {
    let world = World::with("auth.bearer = 'file:password'");
    for (error, expected) in [
        ("EIO", 74),
        ("ENOMEM", 74),
        ("ENFILE", 74),
        ("EMFILE", 74),
        ("ESTALE", 74),
        ("EACCES", 78),
        ("ENOENT", 78),
    ] {
        let injection = format!("openat:error={error}");
        let (code, said) = with_fault(&world, &[world.path("password")], &injection, &["run"]);
        assert_eq!(code, expected, "{error}: {said}");
    }
}

#[test]
fn the_test_of_the_alerts_says_that_the_agent_has_older_settings() {
    let world = World::with("[alert]\ncommand = ['/bin/true']");
    let _agent = world.start();
    let warns = || {
        world
            .exits(0, &["check", "--alerts"])
            .contains("still uses the old ones")
    };
    assert!(!warns());

    world.configure("[alert]\ncommand = ['/bin/sh', '-c', 'true']");
    assert!(warns());

    world.exits(0, &["reload"]);
    assert!(!warns());
}
