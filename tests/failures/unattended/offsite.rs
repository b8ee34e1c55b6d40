//! `backup --offsite` and `restore --offsite`, with the real restic and a folder as its repository.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};

use super::*;
use crate::support::programs;
use crate::support::restic::Repository;

const DAY: Duration = Duration::from_secs(86_400);
const UNPROVEN: &str = "not protected: no copy has been read back";

#[track_caller]
fn store(world: &World) -> String {
    world.exits(0, &["backup", "--offsite"])
}

/// The id of the snapshot that must have been stored.
#[track_caller]
fn stored(world: &World) -> String {
    let said = store(world);
    said.split_once("Stored snapshot ")
        .unwrap_or_else(|| panic!("{said}"))
        .1[..8]
        .to_owned()
}

/// Finds a branch with this host's name, and goes on without it.
#[track_caller]
fn settle_namesake(world: &World) -> String {
    let said = world.exits(1, &["backup", "--offsite"]);
    world.exits(64, &["adopt"]);
    world.exits(0, &["adopt", "--yes"]);
    said
}

fn files(folder: &Path) -> BTreeSet<PathBuf> {
    let paths = fs::read_dir(folder)
        .into_iter()
        .flatten()
        .map(|entry| entry.unwrap().path());
    paths
        .flat_map(|path| {
            if path.is_dir() {
                files(&path)
            } else {
                [path].into()
            }
        })
        .collect()
}

fn problems(world: &World) -> String {
    let metrics = world.exits(0, &["metrics"]);
    let series = metrics
        .lines()
        .filter_map(|line| line.strip_prefix("onceward_problem{kind=\"OFFSITE_"));
    series
        .map(|line| {
            line.split(",severity")
                .next()
                .unwrap()
                .replace("\",subject=\"", " ")
                .replace('"', "")
        })
        .collect()
}

/// Leaves only restic's file.
fn destroy(world: &World) {
    for name in [
        "state",
        "state-witness",
        "onceward.toml",
        "password",
        "heartbeat",
    ] {
        let _ = fs::remove_dir_all(world.path(name)).or_else(|_| fs::remove_file(world.path(name)));
    }
}

#[test]
#[ignore = "needs restic"]
fn only_a_change_is_uploaded() {
    let (world, repository) = (
        World::with("[alert]\nwebhook = 'env:ONCEWARD_HOOK'"),
        Repository::new(),
    );
    repository.give_to(&world);
    let hook = Receiver::start();
    let agent = world.start_with(&[("HOOK", &hook.url("/"))]);
    assert!(store(&world).contains("no messages or opt-outs yet"));
    assert!(world.command(&["check"]).out.contains(UNPROVEN));

    world.ends(&world.insert("a"), "SENT", 1);
    let first = store(&world);
    for part in [
        "Stored snapshot",
        "It is intact.",
        "the secret env:ONCEWARD_HOOK",
        "Keep a copy of",
    ] {
        assert!(first.contains(part), "{part}: {first}");
    }
    assert!(!world.command(&["check"]).out.contains(UNPROVEN));

    let (before, turn) = (files(&repository.path()), || {
        sql(&world, "SELECT number FROM turn")
    });
    let idle_turn = turn();
    world.skip(2 * HOUR);
    hurry(&world, "the idle agent has committed", || {
        turn() != idle_turn
    });
    assert_eq!(problems(&world), "OVERDUE copy");
    assert!(store(&world).starts_with("Nothing has changed"));
    assert_eq!(
        (files(&repository.path()), problems(&world)),
        (before, String::new())
    );

    agent.stop();
    world
        .open("outbox")
        .execute_batch("INSERT INTO suppress (recipient) VALUES ('01000000009')")
        .unwrap();
    stored(&world);
    world.insert("queued while the agent is stopped");
    stored(&world);
    world.configure("timeout = '9s'");
    stored(&world);

    world.exits(
        0,
        &["backup", "--final", world.path("final").to_str().unwrap()],
    );
    assert!(store(&world).contains("retired"));
    let listed = repository.run(&["ls", "latest"]);
    assert!(
        listed.contains("/databases/inbox.db")
            && !listed.contains("witness")
            && !listed.contains("restic.env"),
        "{listed}"
    );
}

#[test]
#[ignore = "needs restic"]
fn a_branch_is_rebuilt_from_the_repository_alone_and_a_drill_is_silent() {
    let (monitor, repository) = (Receiver::start(), Repository::new());
    let biz = BIZPPURIO.replace("'off'", "{ poll = '1s' }");
    let world = World::with(&format!(
        "{biz}\n[alert]\nheartbeat = 'file:heartbeat'\nheartbeat_interval = '1s'"
    ));
    write_secret(&world, "heartbeat", &monitor.url("/ping"));
    repository.give_to(&world);
    let agent = world.start();
    world.ends(&world.insert("before"), "SENT", 1);
    world.exits(0, &["suppress", "add", "01000000009"]);
    world.exits(0, &["pause"]);
    let after = world.insert("after");
    wait("it waits", || world.told(&after) == "PUBLISHED");
    stored(&world);
    world.exits(0, &["resume"]);
    world.ends(&after, "SENT", 1);
    agent.kill();
    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();
    destroy(&world);

    let said = world.exits(0, &["restore", "--offsite"]);
    assert!(
        said.contains("is intact")
            && said.contains("onceward adopt")
            && !said.contains("Could not"),
        "{said}"
    );
    assert_eq!(
        fs::read_to_string(world.path("onceward.toml")).unwrap(),
        settings
    );
    assert_eq!(
        fs::metadata(world.path("password"))
            .unwrap()
            .permissions()
            .mode()
            & 0o777,
        0o600
    );

    // This vendor sees every call, also a login or a poll.
    let vendor = Receiver::start();
    world.write(
        "onceward.toml",
        &settings.replace(
            &world.vendor.address().to_string(),
            &vendor.address.to_string(),
        ),
    );
    let (beats, agent) = (monitor.with("/ping").len(), world.start());
    world.exits(0, &["resume"]);
    let drill_ends_ms = world.now_ms() + 600_000;
    hurry(&world, "the drill has run", || {
        world.now_ms() > drill_ends_ms
    });
    assert!(store(&world).contains("waiting for `onceward adopt`"));
    assert!(
        world
            .command(&["check", "--alerts"])
            .out
            .contains("not called until")
    );
    assert_eq!(
        (vendor.with("").len(), monitor.with("/ping").len()),
        (0, beats)
    );
    agent.stop();

    world.write("onceward.toml", &settings);
    let agent = world.start();
    world.exits(0, &["adopt"]);
    world.ends(&world.insert("new"), "SENT", 1);
    world.ends(&world.insert("before"), "SENT", 1);
    world.ends(&after, "HELD", 1);
    world.ends(
        &world.insert_with("opted out", &[("recipient", "'01000000009'")]),
        "SKIPPED",
        0,
    );
    stored(&world);
    assert_eq!(repository.branches(), [2]);

    // The drill's silence counts only if the same agent polls and beats once it is adopted.
    agent.stop();
    edit(
        &world,
        "type = 'bizppurio'\nurl = 'http://",
        &format!("type = 'bizppurio'\nurl = 'http://{}' # ", vendor.address),
    );
    let _agent = world.start();
    hurry(&world, "it calls both", || {
        !vendor.with("").is_empty() && monitor.with("/ping").len() > beats
    });
}

#[test]
#[ignore = "needs root, mount namespaces and restic"]
fn an_unplugged_disk_gets_no_repository_in_memory() {
    let world = World::new();
    write_secret(
        &world,
        "restic.env",
        "RESTIC_REPOSITORY=/run/media/usb/onceward\nRESTIC_PASSWORD=hunter2",
    );
    let done = crate::support::programs::run_with_empty_run_folder(
        &world.program(&["backup", "--offsite"]),
    );
    assert_eq!(done.status.code(), Some(69), "{done:?}");
    assert!(
        String::from_utf8_lossy(&done.stderr).contains("is mounted"),
        "{done:?}"
    );
    assert_eq!(problems(&world), "FAILING copy");
}

#[test]
#[ignore = "needs restic"]
fn a_missing_mount_a_wrong_password_and_damage_raise_alerts_and_stop_nothing() {
    let (world, repository) = (World::new(), Repository::new());
    let agent = world.start();
    world.ends(&world.insert("a"), "SENT", 1);
    let fails = |code, problem: &str, why: &str| {
        let said = world.exits(code, &["backup", "--offsite"]);
        assert!(said.contains(why), "{said}");
        assert_eq!(problems(&world), problem);
        said
    };
    let alerts = |text: &str| {
        hurry(&world, text, || {
            agent
                .log()
                .lines()
                .any(|line| line.contains("alert: ") && line.contains(text))
        })
    };

    write_secret(
        &world,
        "restic.env",
        "RESTIC_REPOSITORY=mnt/nas\nRESTIC_PASSWORD=hunter2",
    );
    fs::create_dir(world.path("mnt")).unwrap();
    fails(69, "FAILING copy", "own disk");
    assert!(fs::read_dir(world.path("mnt")).unwrap().next().is_none());
    let outage_ends_ms = world.now_ms() + 300_000;
    hurry(&world, "a short outage has passed", || {
        world.now_ms() > outage_ends_ms
    });
    assert!(
        !agent
            .log()
            .lines()
            .any(|line| line.contains("alert: ") && line.contains("off-site"))
    );
    world.skip(HOUR);
    alerts("The off-site copy has failed");

    repository.give_to(&world);
    let good = stored(&world);
    assert_eq!(problems(&world), "");
    let away = repository.path().with_extension("away");
    fs::rename(repository.path(), &away).unwrap();
    fails(69, "FAILING copy", "no longer has the repository");
    let right = fs::read_to_string(world.path("restic.env")).unwrap();
    write_secret(
        &world,
        "restic.env",
        &right.replace("/repository'", "/repository/'"),
    );
    fails(69, "FAILING copy", "no longer has the repository");
    world.write("state/offsite.json", "{\"locat");
    fails(69, "FAILING copy", "no longer has the repository");
    fs::rename(away, repository.path()).expect("nothing was created in its place");

    write_secret(
        &world,
        "restic.env",
        &format!("{right}\nRESTIC_PASSWORD=hunter2"),
    );
    assert!(!fails(69, "FAILING copy", "wrong password").contains("hunter2"));
    write_secret(&world, "restic.env", &right);

    store(&world);
    world.ends(&world.insert("b"), "SENT", 1);
    let old_packs = files(&repository.path().join("data"));
    stored(&world);
    for pack in files(&repository.path().join("data")).difference(&old_packs) {
        let zeros = vec![0; fs::metadata(pack).unwrap().len() as usize];
        fs::remove_file(pack)
            .and_then(|()| fs::write(pack, zeros))
            .unwrap();
    }
    world.skip(9 * DAY);
    fails(69, "FAILING proof", "cannot be read back");
    alerts("The off-site copy cannot be read back");
    world.ends(&world.insert("c"), "SENT", 1);

    assert!(
        world
            .exits(75, &["restore", "--offsite"])
            .contains("in use")
    );
    agent.stop();
    destroy(&world);
    assert!(world.exits(69, &["restore", "--offsite"]).contains(&good));
    assert!(!world.path("onceward.toml").exists());
    world.exits(0, &["restore", "--offsite", &good]);
    assert_eq!(sql(&world, "SELECT dedup_key FROM inbox"), "a");
}

#[test]
#[ignore = "needs restic"]
fn branches_share_a_repository_and_expire_only_their_own_snapshots() {
    let ([one, other], repository) = ([World::new(), World::new()], Repository::new());
    for (world, recipient) in [(&one, "'01000000001'"), (&other, "'01000000002'")] {
        repository.give_to(world);
        if repository.path().exists() {
            settle_namesake(world);
        }
        let _agent = world.start();
        world.ends(
            &world.insert_with("a", &[("recipient", recipient)]),
            "SENT",
            1,
        );
        stored(world);
    }
    assert!(
        one.exits(0, &["erase", "--to", "01000000001", "--yes"])
            .contains("for up to 15 days")
    );
    stored(&one);
    assert_eq!(repository.branches(), [2, 1]);

    // A process dies with a lock, and another with a working copy.
    let mut dead = repository
        .command(&["backup", "--stdin"])
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .spawn()
        .unwrap();
    wait("it has a lock", || {
        files(&repository.path().join("locks"))
            .iter()
            .any(|lock| lock.file_name().unwrap().len() == 64)
    });
    dead.kill().and_then(|()| dead.wait()).unwrap();
    let in_own_folder = |mut command: Command| {
        command
            .envs(["RUNTIME_DIRECTORY", "TMPDIR"].map(|name| (name, one.path("run"))))
            .output()
            .unwrap()
    };
    fs::create_dir(one.path("run")).unwrap();
    one.insert("b");
    let mut killed = one.program(&["backup", "--offsite"]);
    killed.env("ONCEWARD_KILL_AT", "offsite-before-upload:1");
    assert!(!in_own_folder(killed).status.success());
    let left = fs::read_dir(one.path("run"))
        .unwrap()
        .next()
        .expect("a working copy")
        .unwrap();
    assert_eq!(left.metadata().unwrap().permissions().mode() & 0o777, 0o700);

    one.skip(15 * DAY);
    let done = in_own_folder(one.program(&["backup", "--offsite"]));
    assert!(
        done.status.success()
            && String::from_utf8_lossy(&done.stdout).contains("Removed 2 old snapshots"),
        "{done:?}"
    );
    assert!(!left.path().exists());
    assert_eq!(repository.branches(), [1, 1]);

    // A new disk does not take the branch's place, and `init`'s settings give way.
    other.lose_disk();
    other.skip(15 * DAY);
    other.exits(1, &["backup", "--offsite"]);
    fs::remove_file(other.path("onceward.toml")).unwrap();
    other.exits(0, &["init"]);
    let asked = other.exits(64, &["restore", "--offsite"]);
    let second = asked
        .split_whitespace()
        .find(|word| word.ends_with("-2"))
        .unwrap_or_else(|| panic!("{asked}"));
    assert!(
        other
            .exits(0, &["restore", "--offsite", second])
            .contains("The previous file is")
    );
    assert!(
        !fs::read_to_string(other.path("onceward.toml"))
            .unwrap()
            .contains("bizppurio")
    );
    assert_eq!(sql(&other, "SELECT recipient FROM inbox"), "01000000002");

    one.exits(0, &["restore", "--offsite", second.trim_end_matches("-2")]);
    assert!(
        one.exits(64, &["restore", "--offsite", second])
            .contains("merges the two")
    );
    one.exits(0, &["restore", "--offsite", second, "--yes"]);
}

#[test]
#[ignore = "needs restic"]
fn a_wrong_date_neither_removes_nor_keeps_a_snapshot() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    world.write("steady", "600000");
    for (key, days_off) in [("a", 0), ("b", 400), ("c", 0), ("d", 900)] {
        world.skip(DAY);
        world.set_clock_off(days_off * DAY.as_millis() as i64);
        world.insert(key);
        stored(&world);
    }
    assert_eq!(repository.branches(), [4]);
    world.set_clock_off(0);
    world.skip(14 * DAY);
    assert!(store(&world).contains("Removed 3 old snapshots"));
}

#[test]
#[ignore = "needs restic"]
fn a_damaged_snapshot_file_is_named_and_replaced_within_a_day() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    world.insert("a");
    stored(&world);
    store(&world);
    let file = files(&repository.path().join("snapshots"))
        .pop_first()
        .unwrap();
    let zeros = vec![0; fs::metadata(&file).unwrap().len() as usize];
    fs::remove_file(&file)
        .and_then(|()| fs::write(&file, zeros))
        .unwrap();
    world.skip(DAY);
    assert!(store(&world).contains("It is intact"));
    let said = world.command(&["status"]).out;
    assert!(
        said.contains(&format!(
            "snapshots/{:.8}",
            file.file_name().unwrap().to_string_lossy()
        )),
        "{said}"
    );
    fs::remove_file(file).unwrap();
    store(&world);
    assert_eq!(
        (problems(&world), repository.branches()),
        (String::new(), vec![1])
    );
}

#[test]
#[ignore = "needs restic"]
fn a_copy_in_another_folder_begins_a_branch_of_its_own() {
    let ([original, copy], repository) = ([World::new(), World::new()], Repository::new());
    repository.give_to(&original);
    repository.give_to(&copy);
    original.insert("a");
    stored(&original);
    fs::remove_dir_all(copy.path("state")).unwrap();
    assert!(
        programs::command("cp")
            .arg("-a")
            .args([original.path("state"), copy.path("state")])
            .status()
            .unwrap()
            .success()
    );
    let agent = copy.start();
    copy.exits(0, &["adopt"]);
    agent.stop();
    stored(&copy);
    assert!(store(&original).starts_with("Nothing has changed"));
    assert_eq!(
        (problems(&original), repository.branches()),
        (String::new(), vec![1, 1])
    );
}

#[test]
#[ignore = "needs restic"]
fn a_server_notices_that_another_has_continued_its_branch() {
    let ([original, drill], repository) = ([World::new(), World::new()], Repository::new());
    repository.give_to(&original);
    repository.give_to(&drill);
    original.insert("a");
    stored(&original);
    drill.exits(0, &["restore", "--offsite"]);
    drill.exits(0, &["adopt"]);
    stored(&drill);
    assert!(store(&original).contains("Another server has continued"));
    assert_eq!(
        (problems(&original), repository.branches()),
        ("FAILING branch".into(), vec![2, 1])
    );
}

#[test]
#[ignore = "needs restic"]
fn a_drill_on_the_same_server_leaves_the_branch_alone() {
    let ([live, drill], repository) = ([World::new(), World::new()], Repository::new());
    repository.give_to(&live);
    repository.give_to(&drill);
    let absolute = format!("'{}'", live.path("state").display());
    edit(&live, "'state'", &absolute);
    live.insert("a");
    stored(&live);
    fs::remove_file(drill.path("onceward.toml")).unwrap();
    assert!(
        drill
            .exits(1, &["restore", "--offsite"])
            .contains("For a drill")
    );
    edit(&drill, &absolute, "'practice'");
    drill.exits(0, &["restore", "--offsite"]);
    assert!(drill.path("practice/inbox/inbox.db").exists());
    assert!(store(&live).starts_with("Nothing has changed"));
}

#[test]
#[ignore = "needs restic"]
fn a_restore_does_not_trust_the_cached_list_of_snapshots() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    world.insert("a");
    stored(&world);
    world.insert("b");
    let newest = stored(&world);
    let is_newest = |file: &PathBuf| {
        file.file_name()
            .unwrap()
            .to_string_lossy()
            .starts_with(&newest)
    };
    let cached = files(&repository.path().with_file_name("cache"))
        .into_iter()
        .find(is_newest)
        .expect("it is cached");
    let zeros = vec![0; fs::metadata(&cached).unwrap().len() as usize];
    fs::remove_file(&cached)
        .and_then(|()| fs::write(&cached, zeros))
        .unwrap();
    destroy(&world);
    assert!(world.exits(0, &["restore", "--offsite"]).contains(&newest));
}

#[test]
#[ignore = "needs restic"]
fn a_copied_or_damaged_state_is_not_stored() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    let agent = world.start();
    world.ends(&world.insert("a"), "SENT", 1);
    agent.stop();
    fs::rename(world.path("state-witness"), world.path("aside")).unwrap();
    assert!(
        world
            .exits(1, &["backup", "--offsite"])
            .contains("may be a copy")
    );
    assert_eq!(problems(&world), "FAILING copy");
    fs::rename(world.path("aside"), world.path("state-witness")).unwrap();

    let damage = "PRAGMA writable_schema = ON;
                  UPDATE sqlite_schema SET sql = replace(sql, '(dedup_key)', '(kind)') WHERE name = 'outbox_conflict_key'";
    world
        .open("outbox")
        .execute_batch(&format!(
            "INSERT INTO outbox_conflict (dedup_key, kind) VALUES ('a', 'K'); {damage}"
        ))
        .unwrap();
    assert!(
        world
            .exits(74, &["backup", "--offsite"])
            .contains("outbox.db: is damaged")
    );
    assert!(repository.branches().is_empty());
}

#[test]
#[ignore = "needs restic"]
fn a_second_branch_is_merged_by_a_restore_or_gets_its_own_repository() {
    let [lost, replacement, new] = [World::new(), World::new(), World::new()];
    let repository = Repository::new();
    repository.give_to(&lost);
    lost.insert("a");
    stored(&lost);

    repository.give_to(&replacement);
    let advice = settle_namesake(&replacement);
    replacement.insert("b");
    stored(&replacement);
    replacement.skip(20 * DAY);
    store(&replacement);
    assert_eq!(
        (problems(&replacement), repository.branches()),
        (String::new(), vec![1, 1])
    );

    let (_, branch) = advice.split_once("restore --offsite ").unwrap();
    let (branch, _) = branch.split_once(' ').unwrap();
    let drill = World::new();
    repository.give_to(&drill);
    assert!(
        drill
            .exits(0, &["restore", "--offsite", &format!("{branch}-2")])
            .contains("without the opt-outs")
    );

    replacement.skip(DAY);
    replacement.exits(0, &["restore", "--offsite", branch, "--yes"]);
    replacement.exits(0, &["adopt"]);
    assert!(store(&replacement).contains(&format!("of the branch {branch}.")));
    assert_eq!(
        (problems(&replacement), repository.branches()),
        (String::new(), vec![2])
    );

    // As release 0.15.1 has left a second branch, without an `adopt`.
    repository.give_to(&new);
    settle_namesake(&new);
    new.insert("c");
    stored(&new);
    let forget = "DELETE FROM fact WHERE kind = 'ADOPTED'";
    let inbox = new.open("inbox");
    inbox
        .set_db_config(
            rusqlite::config::DbConfig::SQLITE_DBCONFIG_ENABLE_TRIGGER,
            false,
        )
        .and_then(|_| inbox.execute_batch(forget))
        .unwrap();
    let record = fs::read_to_string(new.path("state/offsite.json")).unwrap();
    let record = record.replace("namesakes_settled_in", "unknown");
    new.write("state/offsite.json", &record);
    store(&new);
    assert_eq!(problems(&new), "FAILING restore");
    let agent = new.start();
    new.ends(&new.insert("d"), "SENT", 1);
    agent.stop();

    // As release 0.4.0 has left one.
    new.write(
        "state/offsite.json",
        &record.replace("namesakes", "unknown"),
    );
    store(&new);
    assert_eq!(problems(&new), "");

    new.write("state/offsite.json", &record);
    let own = Repository::new();
    own.give_to(&new);
    stored(&new);
    assert_eq!(problems(&new), "");
}

/// Runs a copy that must fail. `script` runs before restic, which it has as `$real`.
fn fail_with_wrapper(world: &World, script: &str) -> String {
    let real = crate::support::programs::find("restic");
    world.write(
        "restic",
        &format!(
            "#!/bin/sh\nreal={}\n{script}\nexec $real \"$@\"\n",
            real.display()
        ),
    );
    fs::set_permissions(world.path("restic"), Permissions::from_mode(0o755)).unwrap();

    let path = format!("{}:/usr/bin:/bin", world.path("").display());
    let done = world
        .program(&["backup", "--offsite"])
        .env("PATH", path)
        .output()
        .unwrap();
    assert_eq!(done.status.code(), Some(69), "{done:?}");
    String::from_utf8([done.stdout, done.stderr].concat()).unwrap()
}

#[test]
#[ignore = "needs restic"]
fn an_old_restic_a_lost_race_and_a_refused_deletion_are_named() {
    let (world, raced, repository) = (World::new(), Repository::new(), Repository::new());
    raced.give_to(&world);
    world.insert("a");
    assert!(
        fail_with_wrapper(&world, "echo restic 0.11.0 compiled; exit").contains("0.11 is too old")
    );

    let race = r#"R=$RESTIC_REPOSITORY; [ $1 != init ] || { $real init -r $R-other; $real init; cp -rf $R-other/keys $R-other/config $R; exit; }"#;
    assert!(fail_with_wrapper(&world, race).contains("may have created it at once"));
    assert_eq!(problems(&world), "FAILING copy");

    repository.give_to(&world);
    stored(&world);
    world.insert("b");
    world.skip(15 * DAY);
    let said = fail_with_wrapper(&world, "[ $1 != forget ] || exit 0");
    assert!(
        said.contains("still lists") && !said.contains("Removed"),
        "{said}"
    );
}

#[test]
#[ignore = "needs restic"]
fn a_server_that_is_no_repository_is_named_before_restic_gives_up() {
    let (world, server) = (World::new(), TcpListener::bind("127.0.0.1:0").unwrap());
    let address = server.local_addr().unwrap();
    std::thread::spawn(move || server.incoming().for_each(drop));
    write_secret(
        &world,
        "restic.env",
        &format!("RESTIC_REPOSITORY=rest:http://{address}/\nRESTIC_PASSWORD=hunter2"),
    );

    let said = world.exits(69, &["backup", "--offsite"]);
    assert!(
        said.contains(&address.to_string()) && !said.contains("message_type"),
        "{said}"
    );
}

#[test]
#[ignore = "needs restic"]
fn the_manuals_password_creates_no_repository_but_an_existing_one_goes_on() {
    let world = World::new();
    let repository = Repository::new();
    repository.give_to(&world);
    let variables = std::fs::read_to_string(world.path("restic.env")).unwrap();
    write_secret(
        &world,
        "restic.env",
        &(variables + "RESTIC_PASSWORD='A-LONG-PASSWORD' # see the manual\n"),
    );
    world.insert("a");

    let said = world.exits(78, &["backup", "--offsite"]);
    assert!(said.contains("from the manual"), "{said}");
    assert!(!repository.path().exists());

    let mut create = repository.command(&["init"]);
    create.env("RESTIC_PASSWORD", "A-LONG-PASSWORD");
    assert!(create.output().unwrap().status.success());
    stored(&world);
    assert!(
        world
            .exits(0, &["check"])
            .contains("password is the one from the manual")
    );
}

/// restic's behaviour if an outage begins just after it has opened the repository.
const CANNOT_LIST: &str = "[ $1 != snapshots ] || { echo 'could not load snapshots: server response unexpected: 500' >&2; echo '[]'; exit; }";

#[test]
#[ignore = "needs restic"]
fn a_list_that_restic_could_not_get_is_no_empty_repository() {
    let (lost, replacement, repository) = (World::new(), World::new(), Repository::new());
    repository.give_to(&lost);
    lost.insert("a");
    stored(&lost);

    repository.give_to(&replacement);
    replacement.insert("b");
    let said = fail_with_wrapper(&replacement, CANNOT_LIST);
    assert!(said.contains("cannot list the snapshots"), "{said}");
    assert_eq!(problems(&replacement), "FAILING copy");
    assert_eq!(repository.branches(), [1]);

    let mut restore = replacement.program(&["restore", "--offsite"]);
    let path = format!("{}:/usr/bin:/bin", replacement.path("").display());
    let done = restore.env("PATH", path).output().unwrap();
    let said = String::from_utf8(done.stderr).unwrap();
    assert!(said.contains("cannot list the snapshots"), "{said}");

    assert!(
        replacement
            .exits(0, &["status"])
            .contains("`restore` has failed")
    );
}

#[test]
fn no_file_pattern_is_built_from_an_earlier_releases_question_mark() {
    let world = World::new();
    for (id, is_named) in [("?", false), ("1a2b3c4d", true)] {
        let record = format!(r#"{{"unreadable": ["{id}"]}}"#);
        world.write("state/offsite.json", &record);

        let said = world.command(&["check"]).text();
        assert_eq!(said.contains("snapshots/"), is_named, "{said}");
    }
}

#[test]
#[ignore = "needs restic"]
fn restic_host_filters_no_list() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    let variables = fs::read_to_string(world.path("restic.env")).unwrap();
    write_secret(
        &world,
        "restic.env",
        &format!("{variables}RESTIC_HOST=another\n"),
    );
    world.insert("a");
    stored(&world);

    // Only recent releases of restic read the variable.
    let script = "echo \"the host is ${RESTIC_HOST-unset}\" >&2; exit 1";
    assert!(fail_with_wrapper(&world, script).contains("the host is unset"));
}

#[test]
#[ignore = "needs restic"]
fn a_first_run_warns_of_a_branch_with_another_name() {
    let (lost, new, repository) = (World::new(), World::new(), Repository::new());
    repository.give_to(&lost);
    lost.insert("a");
    assert!(!store(&lost).contains("already has"));
    let folder = lost.path("copy").display().to_string();
    repository.run(&["restore", "latest", "--target", &folder]);

    // The same snapshot, as another host would have stored it.
    let listed = repository.run(&["snapshots", "--json"]);
    let listed: serde_json::Value = serde_json::from_str(&listed).unwrap();
    let tags: Vec<String> = serde_json::from_value(listed[0]["tags"].clone()).unwrap();
    let tags = tags.join(",");
    repository.run(&["backup", "--host", "gangnam", "--tag", &tags, &folder]);
    repository.run(&["forget", listed[0]["id"].as_str().unwrap()]);

    repository.give_to(&new);
    new.insert("b");
    let said = store(&new);
    assert!(said.contains("already has the branch gangnam"), "{said}");
    assert!(said.contains("restore --offsite gangnam"), "{said}");

    assert!(!store(&new).contains("already has"));
    assert_eq!(problems(&new), "");
}

#[test]
#[ignore = "needs restic"]
fn a_snapshot_of_the_samples_leads_to_the_real_settings() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    fs::create_dir(world.path("jobs")).unwrap();
    world.write("jobs/shipped.sql", "SELECT 'first version'");
    world.insert("a");
    let real = stored(&world);
    let settings = fs::read_to_string(world.path("onceward.toml")).unwrap();

    // A purge and a reinstallation keep the databases.
    fs::remove_file(world.path("onceward.toml")).unwrap();
    world.exits(0, &["init"]);
    world.write("jobs/shipped.sql", "SELECT 'written again'");
    for key in ["b", "c"] {
        world.insert(key);
        stored(&world);
    }

    let said = world.exits(0, &["restore", "--offsite"]);
    assert!(said.contains("only the sample settings"), "{said}");
    assert!(said.contains(&format!("--offsite {real}")), "{said}");

    let said = world.exits(0, &["restore", "--offsite", &real]);
    assert!(!said.contains("only the sample settings"), "{said}");
    world.exits(0, &["restore", "--offsite"]);

    let read = |name: &str| fs::read_to_string(world.path(name)).unwrap();
    assert_eq!(read("onceward.toml"), settings);
    assert_eq!(read("jobs/shipped.sql"), "SELECT 'written again'");
    assert_eq!(world.rows("outbox", "SELECT count(*) FROM outbox"), "3");
}

#[test]
#[ignore = "needs restic"]
fn a_used_servers_sample_with_another_time_zone_is_not_replaced() {
    let (world, repository) = (World::new(), Repository::new());
    repository.give_to(&world);
    world.insert("a");
    stored(&world);

    fs::remove_file(world.path("onceward.toml")).unwrap();
    world.exits(0, &["init"]);
    let read = || fs::read_to_string(world.path("onceward.toml")).unwrap();
    let changed = read().replace("\ntimezone = ", "\ntimezone = 'Pacific/Chatham' # ");
    world.write("onceward.toml", &changed);

    world.exits(0, &["restore", "--offsite"]);
    assert_eq!(read(), changed);
}
