//! Differences between the clients and servers of MySQL and MariaDB.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;

use super::mysql::{Flavour, MySql};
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

/// The manual's job, with a join that needs the connection's collation to be the column's.
fn add_job_that_joins_a_cast(shop: &Shop, database: &MySql, collation: &str) {
    database.sql(&format!(
        "CREATE TABLE notes (reference VARCHAR(9) COLLATE {collation});
         INSERT INTO notes VALUES ('1'), ('4');
         GRANT SELECT ON shop.notes TO onceward_job@'127.0.0.1'"
    ));
    let join = "FROM orders JOIN notes ON reference = CAST(id AS CHAR)";
    let file = job_file("2.").replace("FROM orders", join);
    shop.add_job("shipped", &file, database);
}

#[test]
#[ignore = "needs MariaDB, MySQL 8 and MySQL 9"]
fn a_connection_keeps_the_utf8mb4_collation_that_the_server_gave_it() {
    for flavour in [Flavour::MariaDb, Flavour::MySql8, Flavour::MySql9] {
        let (shop, database) = Shop::on(flavour);
        database.sql("SET GLOBAL init_connect = 'SET collation_connection = utf8mb4_unicode_ci'");
        add_job_that_joins_a_cast(&shop, &database, "utf8mb4_unicode_ci");
        shop.sends_the_first_order_once();

        // The results must be UTF-8 even if only they have another character set.
        database.sql(
            "SET GLOBAL init_connect =
               'SET collation_connection = utf8mb4_unicode_ci, character_set_results = latin1'",
        );
        shop.repeats_nothing();
    }
}

#[test]
#[ignore = "needs MariaDB and MySQL 8"]
fn mariadbs_client_joins_with_mysqls_default_collation() {
    let (_, database) = Shop::on(Flavour::MySql8);
    let shop = Shop::new(&Flavour::MariaDb.client());
    add_job_that_joins_a_cast(&shop, &database, "utf8mb4_0900_ai_ci");

    shop.sends_the_first_order_once();
    let status = shop.world.command(&["status", "--json"]).out;
    assert!(!status.contains("ERROR_OUTPUT"), "{status}");
}

#[test]
#[ignore = "needs MariaDB, MySQL 8 and MySQL 9"]
fn utf8_in_latin1_columns_is_mended_by_the_line_that_the_error_names() {
    const LINE: &str = "SET NAMES latin1;";

    for flavour in [Flavour::MariaDb, Flavour::MySql8, Flavour::MySql9] {
        let (shop, database) = Shop::on(flavour);
        database.sql("SET GLOBAL init_connect = 'SET NAMES latin1'");
        let said = shop.job(0, &["shipped", "--dry-run"]);
        assert!(said.contains("김하늘") && !said.contains(LINE), "{said}");

        database.sql(
            "ALTER TABLE orders MODIFY name VARBINARY(40);
             ALTER TABLE orders CONVERT TO CHARACTER SET latin1;
             ALTER TABLE orders MODIFY name VARCHAR(40) CHARACTER SET latin1",
        );
        let said = shop.job(0, &["shipped"]);
        assert!(said.contains("0 new") && said.contains(LINE), "{said}");

        let with_literal = job_file("2.").replace("WHERE", "WHERE name <> '탈퇴' AND");
        shop.add_job("shipped", &with_literal, &database);
        let said = shop.job(1, &["shipped"]);
        assert!(said.contains(LINE), "{said}");

        let mended = with_literal.replace("*/\n", &format!("*/\n{LINE}\n"));
        shop.add_job("shipped", &mended, &database);
        shop.sends_the_first_order_once();
        assert!(!shop.job(0, &["shipped"]).contains(LINE));
    }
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

/// A script stands in for the client. It ends with `first` or `second`, depending on the collation.
#[test]
fn only_a_reading_query_that_fails_for_its_collations_runs_again() {
    const MIXED: &str = "echo 'ERROR 1267 (HY000) at line 1: mixed' >&2; exit 1";
    const OTHER: &str = "echo 'ERROR 1146 (42S02) at line 1: no table' >&2; exit 1";
    let shop = Shop::new("/bin/true".as_ref());
    let runs = shop.world.path("runs");

    for (more_sql, first, second, code, expected) in [
        ("", MIXED, "exit 0", 0, "own default "),
        ("", MIXED, OTHER, 1, "own default "),
        ("", OTHER, "exit 0", 1, "own "),
        ("", "exit 0", OTHER, 0, "own "),
        (";UPDATE orders SET a = 1;", "exit 0", MIXED, 1, "default "),
    ] {
        let script = format!(
            "#!/bin/sh
             case \"$*\" in
               *'SET NAMES'*) printf 'default ' >> {runs:?}; {second};;
               *) printf 'own ' >> {runs:?}; {first};;
             esac"
        );
        shop.world.write("runs", "");
        shop.world.write("bin/mariadb", &script);
        let client = shop.world.path("bin/mariadb");
        std::fs::set_permissions(client, Permissions::from_mode(0o755)).unwrap();
        let file = format!("{}{more_sql}", job_file("2."));
        shop.world.write("jobs/shipped.sql", &file);

        let said = shop.job(code, &["shipped"]);
        assert_eq!(std::fs::read_to_string(&runs).unwrap(), expected, "{said}");
        assert_eq!(said.contains("no table"), first == OTHER, "{said}");
    }
}
