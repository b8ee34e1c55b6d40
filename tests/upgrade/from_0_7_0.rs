//! Files that release 0.7.0 wrote (see `fixtures/0.7.0/generate`): also a destination with
//! templates, holds with notes, a job with strict quoting, and a history of Korean alerts.

use crate::from_0_3_0::GATEWAY;
use crate::from_0_4_0::{is_adopted_in_doubt, restore_off_site_snapshot, world_with_mirror};
use crate::from_0_6_0::{send_the_waiting_messages, world_with_job_files};
use crate::inspect::{execute, query};

const RELEASE: &str = "0.7.0";

#[test]
fn every_row_survives_and_only_the_waiting_messages_are_sent() {
    send_the_waiting_messages(RELEASE);
}

#[test]
fn its_replaced_versions_name_their_replacements() {
    let world = world_with_mirror(RELEASE);
    world.exits(1, &["resend", "failed-original"]);

    let replacements = "SELECT v_record.message_id, inbox.status FROM v_record
        JOIN inbox ON inbox.message_id = replaced_by ORDER BY 1";
    assert_eq!(
        world.rows("inbox", replacements),
        "failed-original|SENT\nmoved-original|PENDING"
    );
}

#[test]
fn its_holds_are_lifted_by_their_notes() {
    let world = world_with_mirror(RELEASE);

    world.exits(0, &["release", "--operator-hold=new price"]);

    assert_eq!(world.status("held-price"), "PENDING");
    assert_eq!(world.status("held"), "HELD");
}

#[test]
fn its_destination_with_templates_is_still_the_same_account() {
    let world = world_with_mirror(RELEASE);
    // No message is routed to it.
    world.configure(&format!(
        "{GATEWAY}
         [[destination]]
         name = 'orders'
         type = 'http'
         url = 'http://127.0.0.1:7790/send?order={{{{ dedup_key }}}}'
         auth.bearer = 'file:password'
         headers = {{ X-User = '{{{{ recipient }}}}' }}"
    ));
    let accounts = || {
        ["gateway", "orders"].map(|name| {
            let sql = format!("SELECT account FROM vendor_account WHERE destination = '{name}'");
            query(&world.database("inbox"), &sql)
        })
    };
    let [gateway, orders] = accounts();

    world.start().stop();

    // The gateway has another port now.
    let after = accounts();
    assert_ne!(after[0], gateway);
    assert_eq!(after[1], orders);
}

#[test]
#[ignore = "needs sqlite3"]
fn its_job_still_needs_strict_quoting() {
    let world = world_with_job_files(RELEASE);
    execute(
        &world.path("store.db"),
        "ALTER TABLE orders RENAME done_at TO ready_at; INSERT INTO orders VALUES (2, '01000000013', NULL)",
    );

    world.exits(1, &["job", "ready"]);

    let queued = "SELECT dedup_key FROM inbox WHERE dedup_key GLOB 'ready-*'";
    assert_eq!(world.rows("inbox", queued), "ready-1");
}

#[test]
fn a_problem_that_it_reported_in_korean_is_resolved_in_korean() {
    let world = world_with_mirror(RELEASE);
    world.write("alerts", "");
    world.configure(&format!(
        "{GATEWAY}\n[alert]\nlanguage = 'ko'\ncommand = ['/bin/sh', '-c', 'cat >> {}']",
        world.path("alerts").display()
    ));
    world.exits(0, &["source", "remove", "--job", "broken"]);

    let _agent = world.start();

    world.hurry("the alert is resolved", || {
        let alerts = std::fs::read_to_string(world.path("alerts")).unwrap();
        alerts
            .lines()
            .any(|line| line.contains("[해결]") && line.contains("broken"))
    });
}

#[test]
fn its_backup_is_restored_in_doubt() {
    let world = world_with_mirror(RELEASE);
    world.lose_disk();
    world.exits(0, &["restore", world.path("backup").to_str().unwrap()]);

    is_adopted_in_doubt(&world);
}

#[test]
#[ignore = "needs restic"]
fn its_off_site_snapshot_is_restored_in_doubt() {
    restore_off_site_snapshot(RELEASE);
}

#[test]
#[cfg(feature = "postgres")]
#[ignore = "needs PostgreSQL"]
fn its_shared_outbox_is_served_and_its_agent_counts_as_old() {
    crate::from_0_4_0::serve_shared_outbox(RELEASE);
}
