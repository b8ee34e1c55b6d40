//! The page: its HTML as it is sent, and the whole of it in a real browser.

mod abroad;
mod back;
mod balance;
mod browser;
mod buttons;
mod caddy;
mod confirmations;
mod conflicts;
mod console;
mod desk;
mod erased;
mod handled;
mod hidden;
mod html;
mod korean_alerts;
mod layout;
mod lists;
mod logins;
mod nginx;
mod old_forms;
mod proxy;
mod refusals;
mod reminders;
mod safari;
mod screen_reader;
mod seen;
mod send_again;
mod sending;
mod slips;
mod stopped;
mod timely_advice;
mod top_up;
mod true_answers;
mod typed_breaks;
mod warnings;
mod week;

use std::net::SocketAddr;

use crate::support::{Agent, World};

/// An agent with a page.
struct Page {
    world: World,
    address: SocketAddr,
    agent: Agent,
}

impl Page {
    /// `prepare` runs before the agent does.
    fn with(prepare: impl FnOnce(&World)) -> Self {
        let world = World::new();
        let address = crate::support::ports::reserve();
        let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
        world.write(
            "onceward.toml",
            &settings.replace("[listen]\n", &format!("[listen]\nhttp = '{address}'\n")),
        );
        prepare(&world);
        let agent = world.start();
        Self {
            world,
            address,
            agent,
        }
    }

    /// The path of a new link.
    fn link(&self, arguments: &[&str]) -> String {
        let done = self.world.command(&[&["page"], arguments].concat());
        let path = done
            .out
            .trim()
            .strip_prefix(&format!("http://{}", self.address))
            .expect("a link");
        path.to_owned()
    }
}
