//! The settings for Kannel and Toss Payments in `examples/destinations`, and the recipes in its README.

mod kannel;
mod smsc;
mod toss;

use onceward::internal::config::Settings;

use crate::support::{World, manual};

fn example(file: &str) -> String {
    std::fs::read_to_string(manual::path(&format!("examples/destinations/{file}"))).unwrap()
}

/// A world with the settings of this example.
fn world_with_recipe(file: &str, edit: impl FnOnce(&str) -> String) -> World {
    let world = World::new();
    let listen = format!("[listen]\nsocket = '{}'\n", world.path("socket").display());

    // An example's own keys of `[listen]` come first, so they join the section above.
    let recipe = edit(&example(file).replace("\n[listen]\n", "\n"));
    world.write(
        "onceward.toml",
        &format!("[agent]\nstate_dir = 'state'\n{listen}{recipe}"),
    );
    world
}

#[test]
fn the_recipes_of_the_readme_are_valid_settings() {
    let readme = example("README.md");
    let blocks = Vec::from_iter(readme.split("```toml\n").skip(1));
    assert!(!blocks.is_empty());

    for block in blocks {
        let (recipe, _) = block.split_once("```").unwrap();
        if let Err(error) = recipe.parse::<Settings>() {
            panic!("{error}\n{recipe}");
        }
    }
}

fn insert(
    world: &World,
    destination: &str,
    recipient: &str,
    payload: &serde_json::Value,
) -> String {
    let quoted = |text: &str| format!("'{text}'");
    let columns = [
        ("destination", &quoted(destination)[..]),
        ("recipient", &quoted(recipient)),
        ("payload", &quoted(&payload.to_string())),
    ];
    world.insert_with(recipient, &columns)
}
