//! The manual's recipes for Kannel and Toss Payments, taken from its page.

mod kannel;
mod smsc;
mod toss;

use crate::support::World;

/// The first block in this language below a heading of the manual.
fn block(heading: &str, language: &str) -> &'static str {
    let page = include_str!("../../../../docs/administrators/http.md");
    let (_, rest) = page.split_once(&format!("\n## {heading}\n")).unwrap();
    let section = rest.split("\n## ").next().unwrap();

    let (_, block) = section.split_once(&format!("```{language}\n")).unwrap();
    block.split_once("```").unwrap().0
}

/// A world with the settings that the manual shows under this heading.
fn world_with_recipe(heading: &str, edit: impl FnOnce(&str) -> String) -> World {
    let recipe = block(heading, "toml");

    let world = World::new();
    let listen = format!("[listen]\nsocket = '{}'\n", world.path("socket").display());
    let recipe = edit(recipe.strip_prefix("[listen]\n").unwrap_or(recipe));
    world.write(
        "onceward.toml",
        &format!("[agent]\nstate_dir = 'state'\n{listen}{recipe}"),
    );
    world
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
