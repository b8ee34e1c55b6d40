//! `examples/queries`, on small tables of our own that have each program's column names.

use super::mysql::{Flavour, MySql};
use super::shop::Shop;
use crate::support::manual;

/// For each file: the status of its messages after a run, and their numbers and texts.
const EXPECTED: [(&str, &str, &str); 4] = [
    (
        "youngcart",
        "HELD",
        "0001|김하늘님, 주문하신 상품을 발송했습니다.\n우체국 A1\n0002|이바다님, 주문하신 상품을 발송했습니다.\n0007|박구름님, 주문하신 상품을 발송했습니다.",
    ),
    (
        "woocommerce",
        "HELD",
        "0001|Ann, your order 1 is on its way.",
    ),
    (
        "easyappointments",
        "PENDING",
        "0001|Ann Lee, see you at 2100-01-09 10:00.\n0002|Ben, see you at 2100-01-09 11:00.",
    ),
    (
        "openemr",
        "PENDING",
        "0001|Ann Lee, see you at 2100-01-09 10:30.",
    ),
];

fn each_selects_what_its_comments_say(flavour: Flavour) {
    let database = MySql::start(flavour);
    database.sql(include_str!("examples.sql"));

    for (name, status, expected) in EXPECTED {
        let file =
            std::fs::read_to_string(manual::path(&format!("examples/queries/{name}.sql"))).unwrap();
        let lines = file.lines().map(|line| match line.split(' ').next() {
            Some("database") => "database = 'shop'",
            Some("password") => "password = 'file:shop.password'",
            _ => line,
        });

        let shop = Shop::new(&flavour.client());
        shop.add_job(name, &Vec::from_iter(lines).join("\n"), &database);
        let said = shop.job(0, &[name]);
        assert_eq!(shop.messages(status), expected, "{name}: {said}");
        assert_eq!(
            shop.world.rows("inbox", "SELECT cause FROM unused_input"),
            "",
            "{name}"
        );

        if name == "woocommerce" {
            database.sql("UPDATE wp_wc_orders SET date_created_gmt = '2026-02-02'");
            assert!(shop.job(0, &[name]).contains("0 new, 1 already known"));
            for table in ["orders", "order_operational_data", "order_addresses"] {
                database.sql(&format!(
                    "ALTER TABLE wp_wc_{table} CONVERT TO CHARACTER SET latin1"
                ));
            }
            assert!(shop.job(0, &[name]).contains("0 new, 1 already known"));
            // A restored shop gives the id to another order.
            database.sql("UPDATE wp_wc_order_operational_data SET order_key = 'wc_order_other'");
            assert!(shop.job(0, &[name]).contains("1 new"));
        }
    }
}

#[test]
#[ignore = "needs MariaDB"]
fn the_examples_work_on_mariadb() {
    each_selects_what_its_comments_say(Flavour::MariaDb);
}

#[test]
#[ignore = "needs MySQL 9"]
fn the_examples_work_on_mysql_9() {
    each_selects_what_its_comments_say(Flavour::MySql9);
}
