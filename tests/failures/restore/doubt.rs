//! "May have been sent" is a fact of its own, apart from the holds.

use std::io::Write;
use std::os::fd::OwnedFd;
use std::time::Duration;

use onceward_sandbox::{Options, Sandbox};
use rustix::pty::{OpenptFlags, grantpt, openpt, ptsname, unlockpt};

use super::*;

#[test]
fn lifting_the_restores_hold_leaves_every_other_one() {
    for release in [
        &["release", "--restored", "--yes"],
        &["release", "--all", "--yes"],
    ] {
        let world = World::with("[limits]\nsame_text = '1h'");
        let agent = world.start();
        world.ends(&world.insert("first"), "SENT", 1);
        let repeat = world.insert("repeat");
        world.ends(&repeat, "HELD", 0);
        world.exits(0, &["pause"]);
        world.insert_with("first", &[("payload", "'[1]'")]);
        let [plain, price, later] = [("plain", "'[2]'"), ("price", "'[3]'"), ("later", "'[4]'")]
            .map(|(key, payload)| world.insert_with(key, &[("payload", payload)]));
        let parked = world.insert_with("parked", &[("destination", "'nowhere'")]);
        let conflict = id_of(&world, "first#*");
        world.ends(&parked, "PARKED", 0);
        world.exits(0, &["hold", "price", "--note", "wrong price"]);
        let before = [&repeat, &price, &parked, &conflict].map(|id| state(&world, id));
        back_up(&world);
        agent.stop();

        has(
            &recover(&world),
            "2 messages that are due: `onceward release --restored`",
        );
        has(&state(&world, &price), "HOLD: wrong price");
        world.exits(0, &["hold", "later", "--note", "not this one"]);
        let released = world.exits(0, release);
        has(&released, "1 message is released.");
        has(&released, "5 messages have another hold");
        assert_eq!(
            [&repeat, &price, &parked, &conflict].map(|id| state(&world, id)),
            before
        );
        assert_eq!(state(&world, &later), "HELD|HOLD: not this one");
        // The doubt has outlasted the hold.
        has(
            &world.exits(0, &["release", "price", "--dry-run"]),
            "may get it twice",
        );
        world.exits(0, &["resume"]);
        let _agent = world.start();
        world.ends(&plain, "SENT", 1);
        assert_eq!(world.vendor.ledger().totals().arrived, 2);
    }
}

#[test]
fn holds_since_the_backup_are_read_from_an_applications_outbox() {
    let world = World::new();
    let shop = shop(&world);
    sell(&shop, "price");
    world.exits(0, &["pause"]);
    back_up(&world);
    world.exits(0, &["hold", "price", "--note", "wrong price"]);
    recover(&world);
    world.exits(0, &["release", "--restored", "--yes"]);
    assert_eq!(state(&world, "price"), "HELD|HOLD: wrong price");
}

#[test]
fn a_failed_lookup_is_no_answer_and_a_released_message_never_fails_over() {
    let second = Sandbox::start(Options::default()).expect("started");
    let fallback = SOLAPI.replace("VENDOR", &second.address().to_string());
    let world = World::with(&format!(
        "payload = 'neutral'\nbody = '{{\"text\": {{{{ text }}}}}}'\n{LOOKUP}\n{fallback}"
    ));
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    let route = "destination = 'gateway'\nfallback = 'sol'\nfallback_after = '1s'";
    world.write(
        "onceward.toml",
        &settings.replace("destination = 'gateway'", route),
    );
    let (sent, unsent) = (
        text_to(&world, "", "sent", "a"),
        text_to(&world, "", "unsent", "b"),
    );
    back_up(&world);
    world.exits(0, &["hold", "unsent"]);
    let agent = world.start();
    world.ends(&sent, "SENT", 1);
    agent.stop();
    recover(&world);

    // The vendor has it, and says so in a way that no rule matches.
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("readable");
    world.write(
        "onceward.toml",
        &settings.replace(
            "accepted = { status = [200] }",
            "never_received = { status = [404] }",
        ),
    );
    has(&world.exits(1, &["release", "sent"]), "the lookup failed");
    world.write("onceward.toml", &settings);
    world.exits(0, &["release", "unsent"]);
    world.vendor.refuse(true).expect("closed");
    has(&world.exits(1, &["release", "sent"]), "the lookup failed");

    let _agent = world.start();
    let fresh = text_to(&world, "", "fresh", "c");
    wait("a new message fails over", || {
        world.status(&fresh) == "SENT"
    });
    world.vendor.refuse(false).expect("open");
    wait("the others end at the first vendor", || {
        world.skip(Duration::from_millis(500));
        world.count("SENT") == 3
    });
    assert_eq!(
        (
            world.requests(&sent),
            world.requests(&unsent),
            second.ledger().order()
        ),
        (1, 1, vec![fresh])
    );
}

#[test]
fn release_asks_on_a_terminal_if_the_vendor_cannot_be_asked() {
    let world = World::new();
    let (typed, scripted) = (world.insert("typed"), world.insert("scripted"));
    back_up(&world);
    recover(&world);
    for (answer, code, status) in [("\n", 1, "HELD"), ("y\n", 0, "PENDING")] {
        let master: OwnedFd = openpt(OpenptFlags::RDWR | OpenptFlags::NOCTTY).expect("a terminal");
        grantpt(&master)
            .and_then(|()| unlockpt(&master))
            .expect("unlocked");
        let name = ptsname(&master, Vec::new()).expect("its name");
        let terminal = rustix::fs::open(
            name,
            rustix::fs::OFlags::RDWR | rustix::fs::OFlags::NOCTTY,
            rustix::fs::Mode::empty(),
        );
        let mut keyboard = std::fs::File::from(master);
        keyboard.write_all(answer.as_bytes()).expect("typed");
        let done = world
            .program(&["release", "typed"])
            .stdin(terminal.expect("opened"))
            .output()
            .expect("it runs");
        has(&String::from_utf8_lossy(&done.stderr), "may get it twice");
        assert_eq!(
            (done.status.code(), world.status(&typed).as_str()),
            (Some(code), status)
        );
    }
    has(
        &world.exits(0, &["release", "scripted"]),
        "may get it twice",
    );
    assert_eq!(world.status(&scripted), "PENDING");
}

#[test]
fn nothing_between_restore_and_adopt_overwrites_a_result() {
    let world = World::new();
    let shop = shop(&world);
    sell(&shop, "cancelled");
    sell(&shop, "overdue");
    shop.execute(
        "UPDATE outbox SET expires_at_ms = ?1 WHERE dedup_key = 'overdue'",
        [world.now_ms() + 3_600_000],
    )
    .expect("set");
    world.exits(0, &["resume"]);
    back_up(&world);
    let results = || rows_as_text(&shop, "SELECT status FROM outbox").expect("read");
    let agent = world.start();
    wait("both are sent", || results() == "SENT\nSENT");
    agent.stop();

    world.lose_disk();
    restore(&world);
    world.skip(Duration::from_secs(7_200));
    let agent = world.start();
    has(
        &world.exits(0, &["cancel", "cancelled"]),
        "may have been sent",
    );
    world.exits(0, &["adopt"]);
    agent.stop();
    assert_eq!(
        (inbox(&world, "SELECT status FROM inbox"), results()),
        ("SENT\nSENT".into(), "SENT\nSENT".into())
    );
}

#[test]
fn the_agent_settles_what_the_vendor_has_and_releases_nothing() {
    let never = "lookup = { url = 'http://VENDOR/messages/{message_id}', accepted = { status = [200] }, \
                 never_received = { status = [404] }, never_received_after = '1s' }";
    let world = World::with(&format!("{never}\n{SOLAPI}"));
    let [sent, unsent, cancelled] = ["sent", "unsent", "cancelled"].map(|key| {
        ["sol", "gateway"]
            .map(|destination| text_to(&world, destination, &format!("{key} {destination}"), key))
    });
    back_up(&world);
    world.exits(0, &["hold", &unsent[0], &unsent[1]]);
    let agent = world.start();
    wait("four are sent", || world.count("SENT") == 4);
    agent.stop();

    has(&recover(&world), "checking with the vendor");
    world.exits(0, &["cancel", &cancelled[0], &cancelled[1]]);
    let _agent = world.start();
    sent.iter()
        .chain(&cancelled)
        .for_each(|id| world.ends(id, "SENT", 1));
    world.skip(Duration::from_secs(600));
    world.ends(&world.insert("later"), "SENT", 1);
    unsent.iter().for_each(|id| world.ends(id, "HELD", 0));
}

#[test]
fn scheduled_messages_are_a_group_of_their_own_and_need_a_trusted_clock() {
    let world = World::new();
    let (due, later) = (world.insert("due"), in_nine_days(&world, "later"));
    back_up(&world);
    has(
        &recover(&world),
        "1 message that is not yet due: `onceward release --restored --scheduled`",
    );
    has(
        &world.exits(64, &["release", "--restored", "--scheduled"]),
        "cancellations and opt-outs since the backup are unknown",
    );

    world.write("steady", "600000");
    world.set_clock_off(-86_400_000);
    has(
        &world.exits(75, &["release", "--restored", "--scheduled", "--yes"]),
        "clock",
    );
    world.write("steady", "1");
    world.set_clock_off(0);
    world.exits(0, &["release", "--restored", "--scheduled", "--yes"]);
    assert_eq!(
        [world.status(&due), world.status(&later)],
        ["HELD", "PENDING"]
    );
}

#[test]
fn a_person_can_give_a_restored_message_its_result() {
    let world = World::new();
    let id = world.insert("order");
    back_up(&world);
    has(&recover(&world), "cannot rule out a send for 1");
    assert_eq!(
        inbox(&world, "SELECT message_id FROM v_message WHERE in_doubt"),
        id
    );
    has(
        &inbox(&world, "SELECT to_do FROM v_trouble WHERE what = 'message'"),
        "may have been sent",
    );
    has(
        &world.exits(1, &["settle", &id, "--not-sent", "--note", "asked"]),
        "onceward release",
    );
    world.exits(0, &["settle", &id, "--sent"]);
    assert_eq!(
        inbox(&world, "SELECT status, in_doubt FROM v_message"),
        "SENT|0"
    );
}

#[test]
fn an_event_that_is_inserted_again_has_a_new_id_so_release_warns() {
    let world = World::with(LOOKUP);
    let kept = world.insert("kept");
    back_up(&world);
    world.lose_disk();
    restore(&world);
    world.insert("repeated");
    has(&world.exits(0, &["adopt"]), "cannot rule out a send for 1");
    has(
        &world.exits(0, &["release", "repeated"]),
        "may get it twice",
    );
    assert!(!world.exits(0, &["release", &kept]).contains("twice"));
}

#[test]
fn settings_that_have_changed_since_the_backup_cause_no_silent_duplicate() {
    let other =
        onceward_sandbox::Sandbox::start(onceward_sandbox::Options::default()).expect("started");
    for keeps_the_old_destination in [true, false] {
        let world = World::with(LOOKUP);
        world.exits(0, &["resume"]);
        let id = world.insert("order");
        back_up(&world);
        let agent = world.start();
        world.ends(&id, "SENT", 1);
        agent.stop();

        let old = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        let moved = old.replace(
            &world.vendor.address().to_string(),
            &other.address().to_string(),
        );
        let former =
            old[old.find("[[destination]]").expect("there is one")..].replace("gateway", "former");
        world.write(
            "onceward.toml",
            &if keeps_the_old_destination {
                moved + "\n" + &former
            } else {
                moved
            },
        );
        recover(&world);
        let released = world.command(&["release", &id]);
        match keeps_the_old_destination {
            true => {
                assert_eq!(
                    (released.code, world.status(&id).as_str()),
                    (1, "SENT"),
                    "{}",
                    released.text()
                )
            }
            false => has(&released.text(), "may get it twice"),
        }
    }
}

#[test]
fn release_warns_if_the_routes_differ_from_the_backups() {
    let world = World::with(LOOKUP);
    let id = world.insert("order");
    world.exits(0, &["hold", &id]);
    back_up(&world);
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    world.write(
        "onceward.toml",
        &settings.replacen(
            "[[route]]",
            "[[route]]\nkind = 'K'\ndestination = 'gateway'\n[[route]]",
            1,
        ),
    );
    recover(&world);
    has(&world.exits(0, &["release", &id]), "may get it twice");
}

#[test]
fn a_changed_account_also_affects_messages_that_only_an_application_knows() {
    let other =
        onceward_sandbox::Sandbox::start(onceward_sandbox::Options::default()).expect("started");
    let world = World::with(LOOKUP);
    let shop = shop(&world);
    back_up(&world);
    sell(&shop, "sale");
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    world.write(
        "onceward.toml",
        &settings.replace(
            &world.vendor.address().to_string(),
            &other.address().to_string(),
        ),
    );
    recover(&world);
    has(&world.exits(0, &["release", "sale"]), "may get it twice");
}
