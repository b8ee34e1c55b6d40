//! One conformance suite over all adapters, against a scripted server that counts what arrives.
//!
//! After every call, the suite checks that at most one whole request came in, and that the reply
//! has no secret, number or text.

#![cfg(debug_assertions)] // `Sending::for_tests` exists in debug builds only

mod adapters;
mod cases;
mod documented;
mod login;
mod server;

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::sync::Arc;
use std::time::{Duration, Instant};

use onceward::internal::adapters::{Vendor, build};
use onceward::internal::config::{DestinationSettings, Settings};
use onceward::internal::model::{Message, MessageId, NotSentKind, Outcome, Reply, Sending};
use serde_json::{Value, json};

use self::adapters::{Adapter, adapters};
use self::server::{Act, Server, say};

const ID: &str = "ow-0123456789a0123456789abcdef";
const RECIPIENT: &str = "01000000001";
const TEXT: &str = "비밀 본문";
const HEADER_SECRET: &str = "Bearer s3cret-header";
const PASSWORD: &str = "pa55word";
const TOKEN: &str = "tok3n-";
/// Nothing on the server waits longer, whatever the client does.
const PATIENCE: Duration = Duration::from_secs(10);

fn destination(url: &str, timeout: Duration, keys: &str) -> DestinationSettings {
    let text = format!(
        "[agent]\nregion = 'KR'\n[[destination]]\nname = 'd'\nurl = '{url}'\ninsecure_http = true\nthreads = 4\nkeep_alive = '0s'\n{keys}"
    );
    let folder = tempfile::tempdir().expect("a folder");
    for (name, text) in [
        ("onceward.toml", text.as_str()),
        ("header", HEADER_SECRET),
        ("password", PASSWORD),
    ] {
        std::fs::write(folder.path().join(name), text).expect("written");
        std::fs::set_permissions(folder.path().join(name), Permissions::from_mode(0o600))
            .expect("set");
    }
    let settings = Settings::load_with_secrets(&folder.path().join("onceward.toml"))
        .unwrap_or_else(|error| panic!("{error}"));
    let mut destination = settings.destinations.into_iter().next().expect("one");
    (destination.timeout, destination.connect_timeout) =
        (timeout, timeout.min(Duration::from_secs(2)));
    destination
}

fn message(payload: &Value) -> Message {
    Message {
        dedup_key: "K:1".into(),
        recipient: RECIPIENT.into(),
        payload: payload.to_string(),
        created_at_ms: 1_700_000_000_000,
        ..Message::for_tests(ID)
    }
}

/// One adapter before one server.
struct Bench {
    adapter: Adapter,
    server: Server,
    vendor: Arc<dyn Vendor>,
    message: Message,
}

impl Bench {
    fn new(adapter: Adapter, timeout: Duration) -> Self {
        let server = Server::start();
        let url = format!("http://{}", server.address);
        let settings = destination(&url, timeout, adapter.settings);
        let shown = format!("{settings:?}");
        assert!(
            !shown.contains(HEADER_SECRET) && !shown.contains(PASSWORD),
            "{shown}"
        );
        let vendor = build(&settings).expect("builds");
        let message = message(&(adapter.payload)());
        Self {
            adapter,
            server,
            vendor,
            message,
        }
    }

    fn ready(&self) {
        self.vendor
            .ready()
            .unwrap_or_else(|reply| panic!("{}: {reply:?}", self.adapter.name));
    }

    /// One send against one act, with what must hold for every send.
    fn send(&self, act: Act) -> Reply {
        self.server.desk().act = Some(act);
        let (messages, logins) = (self.server.messages(), self.server.logins());
        let reply = self.send_now();
        assert!(
            self.server.messages() - messages <= 1,
            "{}: more than one request",
            self.adapter.name
        );
        assert_eq!(
            self.server.logins(),
            logins,
            "{}: a login inside a send",
            self.adapter.name
        );
        reply
    }

    fn send_now(&self) -> Reply {
        let prepared = self.vendor.prepare(&self.message).expect("fits");
        let sending = Sending::for_tests(self.message.message_id.clone());
        let reply = self.vendor.send(&sending, &self.message, &prepared);
        no_secrets(&format!("{reply:?}"));
        reply
    }

    fn body(&self, answer: &(u16, Value), headers: &str) -> Act {
        say(answer.0, headers, &answer.1.to_string())
    }

    #[track_caller]
    fn unknown(&self, what: &str, act: Act, requests: usize) {
        let before = self.server.messages();
        let reply = self.send(act);
        assert!(
            matches!(reply.outcome, Outcome::Unknown { .. }),
            "{}: {what}: {reply:?}",
            self.adapter.name
        );
        assert_eq!(
            self.server.messages() - before,
            requests,
            "{}: {what}",
            self.adapter.name
        );
    }
}

#[track_caller]
fn no_secrets(text: &str) {
    for secret in [
        HEADER_SECRET,
        "s3cret",
        PASSWORD,
        TOKEN,
        RECIPIENT,
        TEXT,
        "YnJhbmNoMDE6",
    ] {
        assert!(!text.contains(secret), "{secret} stands in {text}");
    }
}

fn for_each(timeout: Duration, check: impl Fn(&Bench)) {
    for adapter in adapters() {
        let bench = Bench::new(adapter, timeout);
        bench.ready();
        check(&bench);
    }
}

fn kind(outcome: &Outcome) -> Option<NotSentKind> {
    match outcome {
        Outcome::NotSent { kind, .. } => Some(*kind),
        _ => None,
    }
}
