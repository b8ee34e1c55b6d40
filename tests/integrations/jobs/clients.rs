//! Differences between the clients and servers of MySQL and MariaDB.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use super::mysql::Flavour;
use super::shop::{Shop, job_file};

#[test]
#[ignore = "needs MariaDB and MySQL 8"]
fn mysqls_client_reads_korean_from_a_server_that_lacks_its_collation() {
    let (_, database) = Shop::on(Flavour::MariaDb);
    let shop = Shop::new(&Flavour::MySql8.client());
    shop.add_job("shipped", job_file("2."), &database);

    shop.sends_the_first_order_once();
}

#[test]
#[ignore = "needs MariaDB"]
fn a_server_that_sets_another_character_set_does_not_change_the_text() {
    let (shop, database) = Shop::on(Flavour::MariaDb);
    database.sql("SET GLOBAL init_connect = 'SET NAMES euckr'");
    let korean_condition = "WHERE CHAR_LENGTH('배송') = 2 AND";
    let file = job_file("2.").replace("WHERE", korean_condition);
    shop.add_job("shipped", &file, &database);

    shop.sends_the_first_order_once();
}

/// A script stands in for the client of MariaDB 11.4 and later.
#[test]
fn only_the_routine_notice_of_mariadbs_client_is_no_warning() {
    let notice = "WARNING: option --ssl-verify-server-cert is disabled, because of an insecure passwordless login.";
    let shop = Shop::new("/bin/true".as_ref());
    shop.world.write("jobs/shipped.sql", job_file("2."));

    for (errors, warns) in [(notice, false), (&format!("{notice}\nOther"), true)] {
        let client = shop.world.path("bin/mariadb");
        shop.world
            .write("bin/mariadb", &format!("#!/bin/sh\necho '{errors}' >&2"));
        std::fs::set_permissions(client, Permissions::from_mode(0o755)).unwrap();
        assert!(!shop.job(0, &["shipped"]).contains("passwordless"));

        let status = shop.world.command(&["status", "--json"]).out;
        assert_eq!(status.contains("ERROR_OUTPUT"), warns, "{status}");
    }
}
