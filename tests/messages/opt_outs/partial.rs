//! An opt-out that blocks less than its writer expects is refused or comes with a warning.

use super::A;
use crate::support::World;

fn add(world: &World, arguments: &str) -> crate::support::Done {
    world.command(&[vec!["suppress", "add"], arguments.split(' ').collect()].concat())
}

fn count(world: &World) -> Option<i64> {
    world.ask("outbox", "SELECT count(*) FROM suppress")
}

#[test]
fn a_number_that_the_shell_has_split_is_refused() {
    let world = World::new();
    for arguments in [
        "010 0000 8141",
        "010 0000 8141 --dest gateway",
        "010 0000 8141 010 2345 8142",
        "010 2345-8141",
        "010 23458141",
        "02 555 1234",
        "+82 10 2345 8141",
        "+33 6 12 34 56 78",
    ] {
        let done = add(&world, arguments);
        assert!(
            done.code == 65 && done.error.contains("quotes"),
            "{arguments}: {}",
            done.text()
        );
        assert_eq!(count(&world), Some(0), "{arguments}");
    }
    assert_eq!(
        (
            add(&world, &format!("{A} 010 0000 8141 store-1")).code,
            count(&world)
        ),
        (65, Some(2))
    );
    world.run(&["suppress", "add", "010 0000 8141"]);
    let _agent = world.start();
    assert_eq!(world.blocked(&[A, "01000008141"]).len(), 2);
}

#[test]
fn numeric_ids_are_added_with_a_warning() {
    let world = World::new();
    for arguments in [
        "1588 1589",
        "001 002 003 004",
        "7 21 345",
        "1023458141 7",
        "010 0000",
    ] {
        let done = add(&world, arguments);
        assert!(
            done.code == 0 && done.out.contains("not complete phone numbers"),
            "{}",
            done.text()
        );
    }
    assert_eq!(add(&world, "store-1").out.trim(), "1 opt-out added.");
}

#[test]
fn a_single_kakao_type_names_its_group() {
    let world = World::new();
    for (channel, advice) in [
        ("at", "channel alimtalk"),
        ("AI", "channel alimtalk"),
        ("ut", "channel kakao"),
    ] {
        assert!(
            world
                .run(&["suppress", "add", A, "--channel", channel])
                .contains(advice),
            "{channel}"
        );
    }
    assert_eq!(
        world
            .run(&["suppress", "add", A, "--channel", "alimtalk"])
            .trim(),
        "1 opt-out added."
    );
}
