//! The hold of a whole list. All of its messages must be rows of that list, so it has a walk of its own.

use super::shop::Shop;
use crate::support::{reason, wait};

pub const CODE: &str = "LIST_HOLD";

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

    let said = shop.run(&["settle", &unknown, "--not-sent", "--note", "asked"]);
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
