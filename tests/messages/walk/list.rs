//! The holds that only the rows of a list can get, which have walks of their own.

use std::time::Duration;

use super::act;
use super::shop::Shop;
use crate::support::{reason, side_by_side, wait};

const CODE: &str = "LIST_HOLD";
pub const CODES: [&str; 3] = [CODE, "ROW_INVALID", "REFUSED_IN_LIST"];

/// The last one is added while the list is on hold.
const NUMBERS: [&str; 3] = ["01020000001", "01020000002", "01020000003"];

#[test]
fn only_a_bulk_release_sends_a_list_that_is_on_hold() {
    let mut shop = Shop::new(|_| {});
    let faults = ["first=1,status=400", "first=1,status=500"];
    shop.world.faults(&faults);
    shop.upload(&NUMBERS[..2], "eight", &[]);
    wait("both are tried", || {
        shop.world.count("FAILED") == 1 && shop.world.count("ERROR") == 1
    });
    shop.world.faults(&[]);
    let unknown = "SELECT message_id FROM inbox WHERE status = 'ERROR'";
    let unknown = shop.world.rows("inbox", unknown);
    shop.attempt(&["hold", "--batch", "visits"]);
    shop.back_up("backup");

    let sends_nothing = |shop: &Shop, way: &str| {
        shop.wait_until_idle();
        assert!(!shop.has_sent("batch:"), "{way}");
    };
    let said = shop.run(&["resend", "--all", "--state", "FAILED", "--yes"]);
    assert!(said.contains("1 message was skipped"), "{said}");
    sends_nothing(&shop, "a resend");

    let said = act(
        &shop,
        &["settle", &unknown, "--not-sent", "--note", "asked"],
    );
    assert!(said.contains(CODE), "{said}");
    sends_nothing(&shop, "a settlement");

    shop.upload(&NUMBERS, "eight", &["--update"]);
    sends_nothing(&shop, "an update");
    assert_eq!(shop.holds_of("batch:").matches(CODE).count(), 2);

    shop.fail_over();
    sends_nothing(&shop, "a failover");

    shop.restore("backup");
    shop.upload(&NUMBERS, "eight", &["--update"]);
    shop.wait_until_idle();
    shop.run(&["release", "--restored", "--yes"]);
    sends_nothing(&shop, "adopt");
    let new = "SELECT message_id FROM inbox WHERE status = 'HELD'";
    let new = shop.world.rows("inbox", new);
    assert!(reason(&shop.world, &new).starts_with(CODE));

    shop.run(&["release", "--all", "--batch", "visits", "--yes"]);
    wait("the new row goes", || shop.has_sent("batch:"));
}

/// Uploads the bookings of [`NUMBERS`] with this status, and one that is always booked. The first two
/// are reminded at once.
fn upload_bookings(shop: &Shop, list: &str, status: &str, flags: &[&str]) {
    let mut sheet = "Phone,Visit,Status\n010-2000-0009,2036-02-20 14:00,Booked\n".to_owned();
    for (number, day) in NUMBERS.iter().zip([11, 11, 13]) {
        sheet += &format!("{number},2036-01-{day} 14:00,{status}\n");
    }
    shop.world.write("sheet.csv", &sheet);

    let file = shop.world.path("sheet.csv").display().to_string();
    let send = [
        "send",
        &file,
        "--batch",
        list,
        "--where=Status=Booked",
        "--at-column=Visit",
        "--before=1d",
        "--at=10:00",
        "--yes",
    ];
    shop.run(&[&send, flags].concat());
}

/// A later sheet has `status` for the customers of an earlier list.
fn walk_contradicted((code, status, own_flags): &(&str, &str, &[&str])) {
    let mut shop = Shop::new(|shop| {
        let now: jiff::Timestamp = "2036-01-10T10:00+09:00".parse().unwrap();
        shop.world.set_now_ms(now.as_millisecond());
        let marks = "advertising = { name = 'Shop', opt_out_number = '080-123-4567' }";
        shop.edit_settings(
            "payload = 'neutral'",
            &format!("payload = 'neutral'\n{marks}"),
        );
    });
    shop.world
        .faults(&["first=1,status=400", "first=1,status=500"]);
    upload_bookings(&shop, "monday", "Booked", own_flags);
    wait("both are tried", || {
        shop.world.count("FAILED") == 1 && shop.world.count("ERROR") == 1
    });
    shop.world.faults(&[]);
    let unknown = shop.world.rows(
        "inbox",
        "SELECT message_id FROM inbox WHERE status = 'ERROR'",
    );

    upload_bookings(&shop, "tuesday", status, &["--text=Until #{Visit}"]);
    assert_eq!(shop.holds_of("batch:").matches(code).count(), 1);
    shop.back_up("backup");

    for command in [
        &["resend", "--all", "--state", "FAILED", "--yes"][..],
        &["settle", &unknown, "--not-sent", "--note", "asked"],
    ] {
        let plan = act(&shop, command);
        assert!(plan.contains(code), "{plan}");
    }
    act(&shop, &["release", "--all", "--yes"]);
    assert_eq!(shop.holds_of("batch:").matches(code).count(), 3);

    shop.restore("backup");
    act(&shop, &["release", "--restored", "--yes"]);
    act(&shop, &["release", "--all", "--yes"]);
    shop.world.skip(Duration::from_secs(2 * 86_400 + 60));
    let waiting = "SELECT message_id FROM inbox WHERE status = 'HELD' AND phone = '+821020000003'";
    let waiting = shop.world.rows("inbox", waiting);
    assert!(!shop.has_sent("batch:"), "{code}");

    act(&shop, &["release", &waiting, "--yes"]);
    wait("its ID sends it", || shop.has_sent("batch:"));
}

#[test]
fn only_its_id_sends_a_row_that_another_list_contradicts() {
    let text = "--text=See you at #{Visit}";
    let causes: [(&str, &str, &[&str]); 2] = [
        ("ROW_INVALID", "Cancelled", &[text]),
        ("REFUSED_IN_LIST", "unsubscribed", &[text, "--advertising"]),
    ];
    side_by_side(&causes, walk_contradicted);
}
