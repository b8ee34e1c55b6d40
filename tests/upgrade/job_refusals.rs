//! Format 27 of the inbox, in which a job's refusals are its own.

use crate::from_0_4_0::world_with_mirror;
use crate::inspect::{execute, query, version};

#[test]
fn a_jobs_earlier_opt_outs_stay_ordinary_and_its_waiting_messages_are_judged_again() {
    let world = world_with_mirror("0.15.1");
    let (inbox, outbox) = (world.database("inbox"), world.database("outbox"));
    assert_eq!(version(&inbox), 26);

    // As 0.16.0 writes them.
    execute(
        &outbox,
        "INSERT INTO suppress (recipient, class, note) VALUES ('01020000077', 'ADVERTISING', 'job:withdrawals')",
    );
    execute(
        &inbox,
        "UPDATE inbox SET due_ms = not_before_ms + 900000,
                reason = 'OUTBOX: waiting for the first run since the agent''s start of the job withdrawals'
          WHERE message_id = 'pending' AND status = 'PENDING'",
    );
    let waiting =
        "SELECT due_ms - not_before_ms, reason IS NULL FROM inbox WHERE message_id = 'pending'";
    assert_eq!(query(&inbox, waiting), "900000|0");

    world.exits(0, &["suppress", "add", "01020000078"]);
    assert_eq!(query(&inbox, waiting), "0|1");
    let opt_out = "SELECT note, job IS NULL FROM v_opt_out WHERE phone = '+821020000077'";
    assert_eq!(query(&inbox, opt_out), "job:withdrawals|1");

    let lift = ["suppress", "remove", "01020000077", "--class=ADVERTISING"];
    assert!(world.exits(0, &lift).contains("1 opt-out removed"));
}
