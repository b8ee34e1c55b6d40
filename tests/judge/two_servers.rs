//! Two clerks upload the same customers to the two agents of a PostgreSQL outbox at once, each with a
//! name and an export of their own, and then try again. **Each customer gets the text once.**

use crate::postgres::Server;
use crate::support::{World, side_by_side, wait};

const CUSTOMERS: u64 = 10;
const SETTINGS: &str = r#"payload = 'neutral'
body = '{"to": {{ recipient }}, "text": {{ text }}}'
"#;

/// Uploads the customers with their names under this heading. Only the other server's role may refuse that.
fn upload(world: &World, heading: &str) {
    let rows = (0..CUSTOMERS).map(|n| format!("P{n},010-2000-000{n}\n"));
    world.write(
        "list.csv",
        &format!("{heading},Phone\n{}", String::from_iter(rows)),
    );

    let file = world.path("list.csv").display().to_string();
    let text = format!("--text=#{{{heading}}}, we move");
    let done = world.command(&[
        "send", &file, "--batch", heading, &text, "--update", "--yes",
    ]);
    assert!(
        done.code == 0 || done.unwrapped().contains("takes all new lists"),
        "{}",
        done.text()
    );
}

#[test]
#[ignore = "needs PostgreSQL"]
fn a_list_that_is_uploaded_to_both_agents_at_once_goes_once() {
    let server = Server::start();
    let settings = format!("{SETTINGS}{}", Server::settings(server.port));
    let clerks = ["Name", "Customer"].map(|heading| (World::with(&settings), heading));
    let _agents = clerks.each_ref().map(|(world, _)| {
        let gate = format!("list-planned:{}", world.path("gate").display());
        world.start_with(&[("WAIT_AT", &gate)])
    });
    wait("both have reconciled", || {
        server.sql("SELECT count(compared), onceward.all_known() FROM onceward.agent") == "2|t"
    });

    // Neither upload writes before both have found the role free.
    std::thread::scope(|scope| {
        for (world, heading) in &clerks {
            scope.spawn(|| upload(world, heading));
        }
        wait("both have a plan", || {
            clerks
                .iter()
                .all(|(world, _)| world.path("gate.reached").exists())
        });
        for (world, _) in &clerks {
            world.write("gate", "");
        }
    });
    side_by_side(&clerks, |(world, heading)| upload(world, heading));

    let open = "SELECT count(*) FROM outbox WHERE status <> 'SENT'";
    wait("everything has gone", || {
        clerks
            .iter()
            .all(|(world, _)| world.ask("outbox", open) == Some(0))
    });
    let mut accepted = clerks
        .each_ref()
        .map(|(world, _)| world.vendor.ledger().totals().accepted);
    accepted.sort_unstable();
    assert_eq!(accepted, [0, CUSTOMERS]);
}
