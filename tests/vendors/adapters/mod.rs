//! The vendor adapters: a conformance suite, the real program against the sandbox, and a comparison
//! with the official SDKs.
//!
//! Run with `cargo test --test vendors adapters -- --include-ignored`. For each vendor, the sandbox
//! cuts off the responses to 200 accepted requests: all must settle without an operator, and none
//! may be sent twice. Twilio uses its callback for this, and the others only poll.

mod account;
mod codes;
mod conformance;
mod first_contact;
mod init;
mod messages;
mod parts;
mod sdk;
mod settings;
mod unknown;

use std::time::Duration;

use onceward_sandbox::{Options, Sandbox};
use serde_json::{Value, json};

use crate::support::{World, rows_as_text, wait};

/// Serves as the password and as the webhook's secret.
const SECRET: &str = "a-secret-that-is-long";

#[derive(Clone, Copy, PartialEq)]
struct Vendor {
    name: &'static str,
    user: &'static str,
    keys: &'static str,
}

const BIZPPURIO: Vendor = Vendor {
    name: "bizppurio",
    user: "KEY",
    keys: "type = 'bizppurio'\naccount = 'KEY'\npassword = 'file:password'\nfrom = '0212345678'\nkakao_channel = 'shop'",
};
const SOLAPI: Vendor = Vendor {
    name: "solapi",
    user: "KEY",
    keys: "type = 'solapi'\napi_key = 'KEY'\napi_secret = 'file:password'\nfrom = '0212345678'\nkakao_channel = 'shop'",
};
const NHN: Vendor = Vendor {
    name: "nhn",
    user: "KEY",
    keys: "type = 'nhn'\napp_key = 'KEY'\nsecret_key = 'file:password'\nfrom = '0212345678'\nkakao_channel = 'shop'
           alimtalk = { app_key = 'KEY', secret_key = 'file:password' }",
};
const TWILIO: Vendor = Vendor {
    name: "twilio",
    user: "AC00000000000000000000000000000000",
    keys: "type = 'twilio'\naccount_sid = 'AC00000000000000000000000000000000'\nauth_token = 'file:password'\nfrom = '+12025550100'",
};
const ALL: [Vendor; 4] = [BIZPPURIO, SOLAPI, NHN, TWILIO];

impl Vendor {
    /// The vendor cannot reach the agent.
    fn behind_nat(self) -> World {
        self.world(None, "reports = { poll = '1s' }")
    }

    /// The agent stands behind a reverse proxy at `https://shop.example`.
    fn with_webhook(self) -> World {
        let address = crate::support::ports::reserve();
        let reports = match self {
            TWILIO => "reports = { callback_url = 'https://shop.example/hook' }",
            _ => "reports = { webhook_secret = 'file:password' }",
        };
        let secret = if self == BIZPPURIO {
            format!("/{SECRET}")
        } else {
            String::new()
        };
        let world = self.world(
            Some(format!("http://{address}/v1/reports/vendor{secret}")),
            reports,
        );
        edit_settings(&world, "[listen]", &format!("[listen]\nhttp = '{address}'"));
        world
    }

    /// The destination is named `vendor`, and the sandbox checks its credentials.
    fn world(self, webhook: Option<String>, more_keys: &str) -> World {
        let login = Some((self.user.to_owned(), SECRET.to_owned()));
        let mut world = World::new();
        world.vendor = Sandbox::start(Options {
            login,
            webhook,
            report_delay: Duration::ZERO,
            ..Options::default()
        })
        .expect("it starts");
        world.vendor.set_webhook_secret(SECRET);
        std::fs::write(world.path("password"), SECRET).expect("written");
        world.configure(&format!(
            "[[destination]]\nname = 'vendor'\nurl = 'http://VENDOR'\nrate = ''\n{}\n{more_keys}",
            self.keys
        ));
        edit_settings(&world, "destination = 'gateway'", "destination = 'vendor'");
        world
    }
}

/// Runs a test for each vendor, in a thread that has the vendor's name.
fn for_each(vendors: &[Vendor], test: fn(Vendor)) {
    std::thread::scope(|scope| {
        for &vendor in vendors {
            std::thread::Builder::new()
                .name(vendor.name.into())
                .spawn_scoped(scope, move || test(vendor))
                .expect("a thread");
        }
    });
}

fn edit_settings(world: &World, old: &str, new: &str) {
    let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("the settings");
    assert!(settings.contains(old), "{old} is not in {settings}");
    world.write("onceward.toml", &settings.replace(old, new));
}

fn text() -> Value {
    json!({"text": "주문 7: A&B + 100% \"ready\""})
}

fn long_text() -> Value {
    json!({"text": "가".repeat(46), "subject": "Your order"})
}

fn alimtalk() -> Value {
    let buttons = json!([{"name": "Open", "url": "https://shop.example/#{no}"}]);
    json!({"text": "Order 7", "alimtalk": {"template": "order", "text": "No. #{no}", "variables": {"no": "7"}, "buttons": buttons}})
}

/// The recipient is the key, too.
fn insert(world: &World, recipient: &str, payload: &Value) -> String {
    world.insert_with(
        recipient,
        &[
            ("recipient", &format!("'{recipient}'")),
            ("payload", &format!("'{payload}'")),
        ],
    )
}

/// Waits for a status and a delivery, such as `SENT DELIVERED`.
#[track_caller]
fn reaches(world: &World, id: &str, result: &str) {
    let sql =
        format!("SELECT concat_ws(' ', status, delivery) FROM inbox WHERE message_id = '{id}'");
    let inbox = world.open("inbox");
    wait(&format!("{id} is {result}"), || {
        rows_as_text(&inbox, &sql).as_deref() == Ok(result)
    });
}
