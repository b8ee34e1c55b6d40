//! Files, messages, times and secrets as people really write them, tried on the real program. Names
//! and numbers are invented. Several fixtures in `files/` are deliberately not UTF-8, so do not
//! save them from an editor.

mod encodings;
mod lists;
mod messages;
mod rows;
mod settings;

use crate::support::{Done, World};

fn fixture(name: &str) -> String {
    format!(
        "{}/tests/messages/inputs/files/{name}",
        env!("CARGO_MANIFEST_DIR")
    )
}

/// A world that routes everything to BizPpurio, optionally with an unused HTTP destination.
fn sms_world(with_http: bool) -> World {
    let world = World::new();
    let url = format!("url = 'http://{}'", world.vendor.address());
    let mut settings = format!(
        "[agent]\nstate_dir = 'state'\n[listen]\nsocket = 'socket'\n[[route]]\nkind = '*'\ndestination = 'sms'\n\
         [[destination]]\nname = 'sms'\ntype = 'bizppurio'\n{url}\naccount = 'a'\npassword = 'file:password'\nfrom = '0200000000'\n"
    );
    if with_http {
        settings += &format!("[[destination]]\nname = 'gateway'\ntype = 'http'\n{url}\n");
    }
    world.write("onceward.toml", &settings);
    world
}

/// Runs a command, and checks its exit code and that its output mentions each of `parts`.
#[track_caller]
fn expect(world: &World, arguments: &[&str], code: i32, parts: &[&str]) -> Done {
    let done = world.command(arguments);
    let text = done.text();
    assert!(
        done.code == code && parts.iter().all(|part| text.contains(part)),
        "{arguments:?}: exit {}\n{text}",
        done.code
    );
    done
}

/// Writes a file and returns its path.
fn file(world: &World, bytes: impl AsRef<[u8]>) -> String {
    std::fs::write(world.path("input"), bytes).unwrap();
    world.path("input").display().to_string()
}

fn utf16(text: &str) -> Vec<u8> {
    format!("\u{feff}{text}")
        .encode_utf16()
        .flat_map(u16::to_le_bytes)
        .collect()
}
