//! Lists on several servers: one agent takes them all, and that role can move.

use super::reminders::sheet;
use super::uploads::api;
use super::{SETTINGS, clinic, json, patients, says, send, upload};
use crate::postgres::Server;
use crate::support::{Agent, Done, World, wait};

/// Adds the shared outbox, and starts the agent.
fn join(world: &World, server: &Server) -> Agent {
    world.configure(&format!("{SETTINGS}{}", Server::settings(server.port)));
    world.set_clock_off(0); // as the database's
    let agent = world.start();

    let known = format!(
        "SELECT count(compared), onceward.all_known() FROM onceward.agent WHERE id = '{}:shop' AND seen_at IS NOT NULL",
        id_of(world)
    );
    wait("it has reconciled", || server.sql(&known) == "1|t");
    agent
}

fn start_both(worlds: &[World; 2], server: &Server) -> [Agent; 2] {
    worlds.each_ref().map(|world| join(world, server))
}

fn id_of(world: &World) -> String {
    world.rows("inbox", "SELECT value FROM meta WHERE key = 'agent'")
}

#[track_caller]
fn reassign(world: &World, from: &str, server: &Server) -> String {
    server.sql(&format!(
        "UPDATE onceward.agent SET seen_at = seen_at - interval '10 min' WHERE id = '{from}:shop'"
    ));
    world.exits(0, &["source", "reassign", "shop", "--from", from])
}

/// Uploads three patients.
#[must_use]
fn upload_as(world: &World, name: &str, flags: &[&str]) -> Done {
    world.write("three.csv", &patients(0..3));
    let file = world.path("three.csv").display().to_string();
    world.command(&[&["send", &file, "--batch", name], flags].concat())
}

#[track_caller]
fn send_one(world: &World) {
    let id = world.insert_with("one", &[("payload", r#"'{"text": "Hello"}'"#)]);
    world.ends(&id, "SENT", 1);
}

/// Runs a job of reminders that are due three days before each visit. Each row is a patient and the day of the visit.
#[must_use]
fn run_job(world: &World, rows: &[(u32, i64)]) -> Done {
    world.write("visits.csv", &sheet(world, rows));
    let file = world.path("visits.csv").display().to_string();
    let job = "send --batch=visits --text=#{Name}:#{Visit} --at-column=Visit --before=3d --update --yes --job=visits --overdue=30d -- cat";
    world.command(&[&Vec::from_iter(job.split(' '))[..], &[&file]].concat())
}

#[track_caller]
fn wait_for_states(world: &World, list: &str, expected: &str) {
    let states = format!(
        "SELECT group_concat(status, ' ' ORDER BY recipient) FROM inbox WHERE dedup_key GLOB 'batch:{list}:*'"
    );
    wait(expected, || {
        world.ask::<String>("inbox", &states).as_deref() == Some(expected)
    });
}

/// Puts a list of a world without a running agent into the shared outbox, as releases before 0.19.0 did.
pub(super) fn share(world: &World, list: &str, server: &Server) {
    let key = format!("batch:{list}");
    let definition = world.rows(
        "outbox",
        &format!("SELECT json_set(value, '$.source', 'shop') FROM outbox_meta WHERE key = '{key}'"),
    );
    let rows = world.rows(
        "outbox",
        "SELECT group_concat(format('(%Q, %Q, %Q, %Q, %s, %s)', dedup_key, kind, recipient, payload, quote(not_before_ms), quote(expires_at_ms)))
           FROM outbox",
    );
    server.sql(&format!(
        "INSERT INTO onceward.outbox_key VALUES ('{key}', '{definition}');
         INSERT INTO onceward.outbox (dedup_key, kind, recipient, payload, not_before_ms, expires_at_ms) VALUES {rows}"
    ));
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_first_new_list_makes_its_agent_the_owner() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let _agents = start_both(&worlds, &server);
    let [owner, other] = &worlds;
    let notice = ["--text=Closed today", "--yes"];

    // A preview takes nothing, and its confirmation comes too late.
    let preview = json(&upload_as(other, "closed", &[notice[0], "--json"]));
    let code = preview["confirmation"].as_str().expect("a code");
    assert_eq!(
        send(owner, &patients(0..5), &["--at=2h"])["source"],
        "outbox"
    );
    for flag in ["--dry-run", &format!("--confirm={code}")] {
        let refused = upload_as(other, "closed", &[notice[0], flag]);
        says(&refused, 1, "takes all new lists");
        says(&refused, 1, &id_of(owner));
    }

    for action in ["hold", "release", "cancel"] {
        let elsewhere = other.command(&[action, "--batch=flu"]);
        says(&elsewhere, 66, "this server does not have the list flu");
        says(
            &owner.command(&[action, "--batch=flue"]),
            66,
            "unknown list",
        );
    }
    says(&other.command(&["batch", "flu"]), 66, "does not have");
    let refusal = api(other, "POST /v1/batches/flu/cancel", "", 404);
    assert!(refusal.to_string().contains("does not have"), "{refusal}");

    // The owner goes on as if it were alone, and the other server still sends single messages.
    upload_as(owner, "closed", &notice).exited(0);
    assert_eq!(send(owner, &patients(0..4), &["--update"])["queued"], 0);
    says(
        &owner.command(&["cancel", "--batch=flu", "--yes"]),
        0,
        "4 messages",
    );
    says(
        &owner.command(&["hold", "--batch=flu"]),
        0,
        "no queued message",
    );
    send_one(other);
    assert_eq!(server.sql("SELECT count(*) FROM onceward.outbox"), "0");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_successor_runs_the_same_job_and_holds_what_was_due_before_the_move() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let [lost_agent, _agent] = start_both(&worlds, &server);
    let [lost, successor] = &worlds;
    let visits = [(1, 2), (2, 9)];
    run_job(lost, &visits).exited(0);
    upload_as(lost, "now", &["--text=We move", "--yes"]).exited(0);
    upload_as(lost, "later", &["--text=Closed", "--at=3d", "--yes"]).exited(0);
    wait("the due rows are sent", || lost.count("SENT") == 4);
    lost_agent.kill();
    says(&run_job(successor, &visits), 1, "source reassign");

    let said = reassign(successor, &id_of(lost), &server);
    for part in ["do not move", "visits (last message due", "later ("] {
        assert!(said.contains(part), "{said}");
    }

    says(&run_job(successor, &visits), 0, "On hold: 1");
    wait_for_states(successor, "visits", "HELD PENDING");
    run_job(successor, &[(1, 2), (2, 9), (3, 9)]).exited(0);
    wait_for_states(successor, "visits", "HELD PENDING PENDING");

    // A later time does not hide that a list has gone, and neither does another name.
    for (name, text, states) in [
        ("now", "--text=We are moving", "HELD HELD HELD"),
        ("moving", "--text=We move", "HELD HELD HELD"),
        ("later", "--text=Closed", "PENDING PENDING PENDING"),
        ("new", "--text=Open again", "PENDING PENDING PENDING"),
    ] {
        upload_as(successor, name, &[text, "--at=3d", "--yes"]).exited(0);
        wait_for_states(successor, name, states);
    }
    assert_eq!(successor.vendor.ledger().totals().accepted, 0);

    // The lost server returns, and leaves the work to its successor until a person decides otherwise.
    let lost_agent = join(lost, &server);
    wait_for_states(lost, "visits", "SENT HELD");
    wait_for_states(lost, "later", "HELD HELD HELD");
    let doubted = "SELECT count(*) FROM inbox WHERE reason GLOB 'MAY_BE_SENT:*Cancel it here*'";
    assert_eq!(lost.rows("inbox", doubted), "4");
    says(&run_job(lost, &visits), 1, "was unregistered");
    says(
        &upload_as(lost, "own", &["--text=Hi"]),
        1,
        "takes all new lists",
    );
    let note = "--operator-hold=this server was reassigned, and another one may send this list. Cancel it here";
    let _ = lost.command(&["release", "--batch=later", note, "--yes"]);
    assert_eq!(lost.rows("inbox", doubted), "4");
    lost.exits(0, &["release", "--batch=later", "--yes"]);
    lost_agent.stop();
    let _lost_agent = join(lost, &server);
    send_one(lost); // so it has read the shared outbox
    wait_for_states(lost, "later", "PENDING PENDING PENDING");

    run_job(successor, &visits).exited(0);
    successor.exits(0, &["release", "--batch=visits", "--yes"]);
    wait_for_states(successor, "visits", "SENT PENDING CANCELLED");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_list_that_an_earlier_release_has_shared_finishes_and_takes_no_upload() {
    let (server, earlier, world) = (Server::start(), clinic(""), clinic(""));
    earlier.set_clock_off(0);
    send(&earlier, &patients(0..3), &["--at=2h"]);
    share(&earlier, "flu", &server);
    let _agent = join(&world, &server);

    says(
        &upload(&world, &patients(0..4), &["--yes"]),
        1,
        "takes no more uploads",
    );
    let nobody = ["hold", "--batch=flu", "--to=01020000009"];
    says(&world.command(&nobody), 0, "No message matches");
    world.exits(0, &["cancel", "--batch=flu", "--to=01020000000"]);

    server.sql("UPDATE onceward.outbox SET not_before_ms = NULL WHERE status = 'PENDING'");
    wait("the others are sent", || {
        json(&world.command(&["batch", "flu", "--json"]))["states"]["SENT"] == 2
    });
    assert_eq!(world.vendor.ledger().totals().accepted, 2);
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

    // The other server can become the owner, but not with the text of that list.
    let same_text = upload_as(&worlds[1], "again", &["--template=reminder", "--yes"]);
    says(&same_text, 1, "the list flu on the server");
    upload_as(&worlds[1], "closed", &["--text=Closed today", "--yes"]).exited(0);
    assert_eq!(
        send(&worlds[0], &patients(0..5), &["--update"])["queued"],
        1
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_only_agent_holds_the_rows_of_its_own_list_that_a_restore_has_lost() {
    let server = Server::start();
    let world = clinic(&Server::settings(server.port));
    world.set_clock_off(0); // as the database's
    let backup = world.path("backup").display().to_string();
    let (agent, former_id) = (world.start(), id_of(&world));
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

    // It is its own heir, so it keeps the role and the list.
    upload_as(&world, "closed", &["--text=Closed today", "--yes"]).exited(0);
    assert!(!reassign(&world, &former_id, &server).contains("lists"));
    assert!(is_queued());
}

#[test]
#[ignore = "needs PostgreSQL"]
fn an_update_with_a_later_time_does_not_hide_from_a_successor_that_rows_have_gone() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let [lost_agent, _agent] = start_both(&worlds, &server);
    let [lost, successor] = &worlds;
    send(lost, &patients(0..3), &[]);
    wait("it is sent", || lost.count("SENT") == 3);
    send(lost, &patients(0..4), &["--update", "--at=2h"]);
    lost_agent.kill();

    reassign(successor, &id_of(lost), &server);
    send(successor, &patients(0..4), &["--at=2h"]);
    wait_for_states(successor, "flu", "HELD HELD HELD HELD");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_restored_server_takes_back_the_lists_that_another_has_given_up() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let [agent, _agent] = start_both(&worlds, &server);
    let [world, other] = &worlds;
    let (former_id, backup) = (id_of(world), world.path("backup").display().to_string());
    run_job(world, &[(1, 9)]).exited(0);
    world.exits(0, &["backup", &backup]);
    agent.kill();
    reassign(other, &former_id, &server);

    world.lose_disk();
    world.exits(0, &["restore", &backup]);
    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    says(&run_job(world, &[(1, 9)]), 1, "repeat that command");

    reassign(world, &former_id, &server);
    run_job(world, &[(1, 9)]).exited(0);
    says(&run_job(other, &[(1, 9)]), 1, "started separately");
}

#[test]
#[ignore = "needs PostgreSQL"]
fn the_only_agent_still_takes_lists_after_its_inbox_is_rebuilt() {
    let (server, world) = (Server::start(), clinic(""));
    let agent = join(&world, &server);
    send(&world, &patients(0..3), &["--at=2h"]);
    agent.stop();
    std::fs::remove_file(world.database("inbox")).unwrap();
    world.exits(0, &["init"]);

    let _agent = world.start();
    world.exits(0, &["adopt", "--yes"]);
    upload_as(&world, "closed", &["--text=Closed today", "--yes"]).exited(0);
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_successor_holds_rows_that_have_gone_early_and_a_jobs_old_rows_in_its_second_run() {
    let (server, worlds) = (Server::start(), [clinic(""), clinic("")]);
    let [lost_agent, _agent] = start_both(&worlds, &server);
    let [lost, successor] = &worlds;
    let run_news = |world: &World, rows| {
        world.write("news.csv", &patients(rows));
        let file = world.path("news.csv").display().to_string();
        let job = "send --batch=news --text=News --yes --job=news --overdue=30d -- cat";
        world.exits(0, &[&Vec::from_iter(job.split(' '))[..], &[&file]].concat());
    };
    let later = ["--text=Closed", "--at=3h", "--yes"];

    run_news(lost, 0..3);
    upload_as(lost, "later", &later).exited(0);
    lost.exits(0, &["release", "--batch=later", "--now", "--yes"]);
    let is_told = "SELECT content LIKE '%\"sent_ahead_ms\":0%' FROM onceward.outbox_key WHERE dedup_key = 'batch:'";
    wait("all have gone, and the outbox knows", || {
        lost.count("SENT") == 6 && server.sql(is_told) == "f"
    });
    lost_agent.kill();
    reassign(successor, &id_of(lost), &server);

    upload_as(successor, "later", &later).exited(0);
    wait_for_states(successor, "later", "HELD HELD HELD");
    run_news(successor, 0..1);
    run_news(successor, 0..3);
    wait_for_states(successor, "news", "HELD HELD HELD");
}
