//! An existing inbox gets the current views, with the comments that `.schema` shows.

use crate::from_0_4_0::world_with_mirror;
use crate::inspect::query;
use crate::support::World;

fn views(world: &World) -> String {
    let sql = "SELECT sql FROM sqlite_schema WHERE type = 'view' ORDER BY name";
    query(&world.database("inbox"), sql)
}

#[test]
fn every_view_explains_itself_and_an_older_one_names_its_successor() {
    let views = views(&World::new());

    for view in views.split("CREATE VIEW ").skip(1) {
        let second_line = view.lines().nth(1).unwrap_or_default();
        assert!(second_line.starts_with("  -- "), "{view}");
    }
    for (older, successor) in [
        ("v_message", "v_record"),
        ("v_waiting", "v_queue"),
        ("v_trouble", "v_problem"),
        ("v_today", "v_day"),
    ] {
        let start = format!("{older} AS\n  -- Older view: use {successor}");
        assert!(views.contains(&start), "{start}");
    }
}

#[test]
fn the_first_start_gives_an_existing_inbox_the_views_of_a_new_one() {
    let current = views(&World::new());

    // Only the first of these needs a migration.
    for release in ["0.4.0", "0.10.0"] {
        let world = world_with_mirror(release);
        assert_ne!(views(&world), current);

        world.start().stop();
        assert_eq!(views(&world), current, "{release}");
    }
}
