//! Batches on several servers.

use super::{SETTINGS, clinic, json, patients, says, send, upload};
use crate::postgres::Server;
use crate::support::{Agent, World, side_by_side, wait};

fn start_both(worlds: &[World; 2], server: &Server) -> [Agent; 2] {
    let agents = worlds.each_ref().map(|world| {
        world.configure(&format!("{SETTINGS}{}", Server::settings(server.port)));
        world.set_clock_off(0); // as the database's
        world.start()
    });
    wait("both have reconciled", || {
        server.sql("SELECT count(compared), onceward.all_known() FROM onceward.agent") == "2|t"
    });
    agents
}

#[test]
#[ignore = "needs PostgreSQL"]
fn servers_share_a_batch() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let [first_agent, _second_agent] = start_both(&worlds, &server);
    let [first, second] = &worlds;
    assert_eq!(send(first, &patients(0..5), &[])["queued"], 5);
    wait("all are sent", || server.count("SENT") == 5);
    server.sql("DELETE FROM onceward.outbox WHERE recipient = '01020000000'");

    // Keys without their definition stop uploads until a server that has it reconciles.
    server.sql("DELETE FROM onceward.outbox_key WHERE dedup_key = 'batch:flu'");
    says(
        &upload(second, &patients(0..8), &["--yes"]),
        1,
        "history is missing",
    );
    first_agent.stop();
    let first_agent = first.start();
    wait("the definition is back", || {
        upload(second, &patients(0..8), &["--dry-run"]).code == 0
    });

    // The later of the two is refused if it sees the other's last row, which has another text.
    let files = [patients(0..8), patients(0..8).replace("P7", "Other")];
    side_by_side(worlds.iter().zip(&files), |(world, file)| {
        let done = upload(world, file, &["--yes", "--at", "2h"]);
        let is_refused = done
            .unwrapped()
            .to_lowercase()
            .contains("nothing was queued");
        assert!(done.code == 0 || is_refused, "{}", done.text());
    });
    assert_eq!(server.sql("SELECT count(*) FROM onceward.outbox"), "7");
    says(
        &second.command(&["cancel", "--batch", "flu"]),
        0,
        "3 messages are cancelled",
    );
    wait("the other server sees it", || {
        json(&first.command(&["batch", "flu", "--json"]))["states"]["CANCELLED"] == 3
    });
    assert_eq!(
        worlds
            .iter()
            .map(|world| world.vendor.ledger().totals().accepted)
            .sum::<u64>(),
        5
    );
    first.configure(SETTINGS);
    first_agent.stop();
    says(
        &upload(first, &patients(0..8), &["--yes"]),
        1,
        "no longer in the settings",
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_batch_from_before_the_shared_source_stays_on_its_server() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    send(&worlds[0], &patients(0..3), &["--at", "2h"]);
    let _agents = start_both(&worlds, &server);
    // A repair must leave the batch's definition alone.
    server.sql("DROP TRIGGER outbox_delete ON onceward.outbox");
    says(&worlds[1].command(&["migrate"]), 0, "");
    says(
        &upload(&worlds[1], &patients(0..4), &["--yes"]),
        1,
        "started separately",
    );
    says(
        &upload(&worlds[0], &patients(0..4), &["--yes"]),
        0,
        "3 already queued, 1 new",
    );
    assert_eq!(server.sql("SELECT count(*) FROM onceward.outbox"), "0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_row_that_contradicts_its_message_in_a_shared_outbox_holds_it() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let _agents = start_both(&worlds, &server);
    let world = &worlds[0];
    send(world, &patients(0..2), &["--at", "2h"]);

    let changed = patients(0..2).replace("P1", "Other");
    says(&upload(world, &changed, &["--yes"]), 65, "onceward cancel");
    assert_eq!(
        send(world, &changed, &["--skip-invalid"])["contradicted"],
        1
    );
    assert_eq!(world.count("HELD"), 1);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_only_agent_updates_its_list_and_one_that_joins_cannot_send_it_again() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let [first, second] = &worlds;
    for world in &worlds {
        world.configure(&format!("{SETTINGS}{}", Server::settings(server.port)));
        world.set_clock_off(0); // as the database's
    }

    let agent = first.start();
    wait("it is queued", || {
        upload(first, &patients(0..5), &["--update", "--yes", "--at", "2h"]).code == 0
    });
    assert_eq!(send(first, &patients(0..4), &["--update"])["queued"], 0);
    wait("the removed row is cancelled", || {
        first.count("CANCELLED") == 1
    });
    agent.kill();

    let _second = second.start();
    wait("it has joined", || {
        server.sql("SELECT count(compared), onceward.all_known() FROM onceward.agent") == "2|t"
    });
    says(
        &upload(second, &patients(0..5), &["--yes"]),
        1,
        "Upload the file there",
    );
    let file = second.path("again.csv").display().to_string();
    second.write("again.csv", &patients(0..5));
    let said = second.exits(
        1,
        &[
            "send",
            &file,
            "--batch=again",
            "--template=reminder",
            "--yes",
        ],
    );
    assert!(said.contains("the list flu on the server"), "{said}");
    second.exits(
        0,
        &[
            "send",
            &file,
            "--batch=other",
            "--text=Closed today",
            "--kind=NOTICE",
            "--update",
            "--dry-run",
        ],
    );
    assert_eq!(server.sql("SELECT count(*) FROM onceward.outbox"), "0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_only_agent_holds_the_rows_of_its_own_list_that_a_restore_has_lost() {
    let server = Server::start();
    let world = clinic(&Server::settings(server.port));
    world.set_clock_off(0); // as the database's
    let backup = world.path("backup").display().to_string();
    let agent = world.start();
    world.exits(0, &["backup", &backup]);
    let is_queued = || upload(&world, &patients(0..3), &["--update", "--yes"]).code == 0;
    wait("it is queued", is_queued);
    wait("it is sent", || world.count("SENT") == 3);

    agent.stop();
    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    wait("it is queued again", is_queued);
    wait("its rows are held", || world.count("HELD") == 3);
}
