//! Adding an opt-out again restores its copy in the inbox, after somebody has deleted that by hand.

use super::{A, B, C};
use crate::support::World;

#[test]
fn add_and_import_restore_only_the_numbers_that_they_name() {
    for table in ["opt_out", "opt_out_key"] {
        let world = World::new();
        let _agent = world.start();
        world.run(&["suppress", "add", A, B, C, "--note", "by phone"]);
        let rows = || world.rows("outbox", "SELECT * FROM suppress ORDER BY recipient");
        let before = rows();

        let delete = format!("DELETE FROM {table}");
        world.open("inbox").execute_batch(&delete).unwrap();
        assert_eq!(world.blocked(&[A, B, C]), [""; 0], "{table}");

        world.run(&["suppress", "add", A]);
        world.write("refused.csv", &format!("Phone\n{B}\n"));
        world.run(&[
            "suppress",
            "import",
            world.path("refused.csv").to_str().unwrap(),
        ]);

        assert_eq!(world.blocked(&[A, B, C]), [A, B], "{table}");
        assert_eq!(rows(), before, "{table}");
    }
}
