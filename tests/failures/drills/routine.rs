//! The procedures of "Routine changes", with the blocks that the page prints.

use std::collections::VecDeque;
use std::io::{self, BufRead, BufReader, Write};
use std::net::{Shutdown, SocketAddr, TcpListener, TcpStream};
use std::os::unix::fs::PermissionsExt;
use std::sync::mpsc::{self, Receiver};
use std::time::Duration;
use std::{fs, thread};

use onceward_sandbox::{Options, Sandbox};
use toml::{Table, Value};

use super::shop::{CUSTOMER, Shop};
use super::{has, lacks};
use crate::support::{manual, ports, programs, wait};

const PAGE: &str = "docs/administrators/routine-changes.md";

/// A test has no other users, so it only prints the commands that would change one.
const PRELUDE: &str = r#"set -e -o pipefail
exec 2>&1
sudo() { if [ "$1" = -u ]; then shift 2; fi; "$@"; }
onceward() { "$PROGRAM" "$@"; }
gpasswd() { echo gpasswd "$@"; }
loginctl() { echo loginctl "$@"; }
"#;

/// The blocks of one section. A test fails unless it has taken them all.
struct Blocks(VecDeque<String>);

impl Blocks {
    fn of(page: &str, heading: &str) -> Self {
        let page = fs::read_to_string(manual::path(page)).unwrap();
        let mut sections = page.split("\n##");
        let section = sections.find(|one| one.trim_start_matches(['#', ' ']).starts_with(heading));

        let fenced = section.expect(heading).split("```").skip(1).step_by(2);
        Self(
            fenced
                .map(|block| block.split_once('\n').unwrap().1.trim().to_owned())
                .collect(),
        )
    }

    fn take(&mut self) -> String {
        self.0.pop_front().expect("another block")
    }
}

impl Drop for Blocks {
    fn drop(&mut self) {
        assert!(
            thread::panicking() || self.0.is_empty(),
            "not run: {:?}",
            self.0
        );
    }
}

#[track_caller]
fn shell(shop: &Shop, code: i32, block: &str) -> String {
    let script = block
        .replace("/etc/onceward", ".")
        .replace("/srv/shop", "shop")
        .replace("-o onceward ", "");
    let program = shop.program(&[]);
    let clocks = program
        .get_envs()
        .filter_map(|(name, value)| Some((name, value?)));

    let output = programs::command("bash")
        .args(["-c", &format!("{PRELUDE}{script}")])
        .current_dir(shop.path(""))
        .envs(clocks)
        .env("PROGRAM", programs::onceward())
        .env("ONCEWARD_CONFIG", shop.path("onceward.toml"))
        .output()
        .unwrap();

    let said = String::from_utf8(output.stdout).unwrap();
    println!("$ {block}\n{said}");
    assert_eq!(output.status.code(), Some(code));
    said
}

/// Changes the settings file, which is written back with a line for each section.
fn edit(shop: &Shop, change: impl FnOnce(&mut Table)) {
    let text = fs::read_to_string(shop.path("onceward.toml")).unwrap();
    let mut settings: Table = text.parse().unwrap();
    change(&mut settings);

    shop.write("onceward.toml", &assignments(&settings).join("\n"));
}

fn assignments(table: &Table) -> Vec<String> {
    Vec::from_iter(
        table
            .iter()
            .map(|(key, value)| format!("{key} = {}", inline(value))),
    )
}

fn inline(value: &Value) -> String {
    match value {
        Value::Table(table) => format!("{{ {} }}", assignments(table).join(", ")),
        Value::Array(values) => {
            format!("[{}]", Vec::from_iter(values.iter().map(inline)).join(", "))
        }
        other => serde_json::to_string(other).unwrap(),
    }
}

/// Sets keys in the existing sections, and in the first route or destination.
fn set(shop: &Shop, keys: &str) {
    fn first(section: &mut Value) -> &mut Table {
        match section {
            Value::Array(tables) => first(&mut tables[0]),
            table => table.as_table_mut().unwrap(),
        }
    }

    edit(shop, |settings| {
        for (name, mut new) in keys.parse::<Table>().unwrap() {
            let section = settings.entry(name).or_insert(Table::new().into());
            first(section).extend(first(&mut new).clone());
        }
    });
}

fn write_secret(shop: &Shop, name: &str, text: &str) {
    fs::write(shop.path(name), text).unwrap();
    fs::set_permissions(shop.path(name), fs::Permissions::from_mode(0o600)).unwrap();
}

fn shop_at_bizppurio() -> Shop {
    let shop = Shop::new();
    write_secret(&shop, "bizppurio.password", "old");
    set(&shop, &format!(
        "[[route]]\ndestination = 'bizppurio'
         [[destination]]\nname = 'bizppurio'\ntype = 'bizppurio'\nurl = 'http://{}'\naccount = 'branch{}'
         password = 'file:bizppurio.password'\nfrom = '0212345678'\nkakao_channel = 'key'",
        shop.vendor.address(), shop.vendor.address().port()
    ));
    shop.exits(0, &["reload"]);
    shop
}

fn server() -> Sandbox {
    Sandbox::start(Options::default()).unwrap()
}

#[test]
fn a_new_password() {
    let mut blocks = Blocks::of(PAGE, "Replace a password");
    let mut shop = shop_at_bizppurio();
    let login = Some(("shop".into(), "new".into()));
    let vendor = Sandbox::start(Options {
        login,
        ..Options::default()
    })
    .unwrap();

    shell(&shop, 0, &blocks.take());
    set(
        &shop,
        &format!(
            "[[destination]]\naccount = 'shop'\nurl = 'http://{}'",
            vendor.address()
        ),
    );
    shop.exits(0, &["reload"]);
    shop.exits(1, &["check", "bizppurio"]);
    shop.order("meanwhile");
    shop.reaches("meanwhile", "PENDING");

    shell(&shop, 0, &format!("echo new | {}", blocks.take()));
    shell(&shop, 0, &blocks.take());
    shell(&shop, 0, &blocks.take());
    shop.reaches("meanwhile", "SENT");
    assert_eq!(vendor.ledger().totals().arrived, 1);
}

#[test]
fn another_vendor_with_messages_queued() {
    const OPTED_OUT: &str = "01012345678";

    let mut blocks = Blocks::of(PAGE, "Change the vendor");
    let mut shop = shop_at_bizppurio();
    shop.sell("before");
    shop.remind("reminder", CUSTOMER);
    shop.remind("held", CUSTOMER);
    shop.exits(0, &["hold", "held"]);
    let due = "SELECT due_ms FROM inbox WHERE dedup_key = 'reminder'";
    let due_before = shop.rows("inbox", due);

    let solapi = server();
    let destination: Table = format!(
        "name = 'solapi'\ntype = 'solapi'\nurl = 'http://{}'\napi_key = 'KEY'\napi_secret = 'file:password'\nfrom = '0212345678'",
        solapi.address()
    ).parse().unwrap();
    edit(&shop, |all| {
        all["destination"]
            .as_array_mut()
            .unwrap()
            .push(destination.into())
    });
    lacks(&shop.exits(0, &["reload"]), "old destination");

    shop.exits(0, &["suppress", "add", OPTED_OUT, "--dest", "bizppurio"]);
    shell(&shop, 0, &blocks.take());
    shell(&shop, 0, &blocks.take());

    set(&shop, &blocks.take());
    has(
        &shell(&shop, 0, &blocks.take()),
        &["2 queued messages keep the old destination bizppurio"],
    );
    shop.sell("after");
    let recipient = format!("'{OPTED_OUT}'");
    let id = shop.insert_with(
        "opted-out",
        &[
            ("recipient", &recipient),
            ("payload", r#"'{"text": "Hi"}'"#),
        ],
    );
    shop.ends(&id, "SKIPPED", 0);

    edit(&shop, |all| {
        all["destination"].as_array_mut().unwrap().remove(0);
    });
    has(
        &shell(&shop, 0, &blocks.take()),
        &["1 parked message", "onceward release"],
    );
    shell(&shop, 0, &blocks.take());
    assert_eq!(shop.rows("inbox", due), due_before);
    assert_eq!(shop.count("HELD"), 1);
    shell(&shop, 0, &blocks.take());
    lacks(&shop.exits(0, &["suppress", "list"]), "bizppurio");

    shop.exits(0, &["release", "reminder", "held", "--now"]);
    wait("all are sent", || shop.count("SENT") == 4);
    assert_eq!(shop.vendor.ledger().totals().arrived, 1);
    assert_eq!(solapi.ledger().totals().arrived, 3);
}

#[test]
fn a_rename_leaves_no_message_behind_but_a_swap_with_the_fallback_does() {
    let mut shop = shop_at_bizppurio();
    shop.remind("reminder", CUSTOMER);
    shop.exits(
        0,
        &["suppress", "add", "01012345678", "--dest", "bizppurio"],
    );

    set(
        &shop,
        "[[route]]\ndestination = 'biz'\n[[destination]]\nname = 'biz'",
    );
    let renamed = shop.exits(0, &["reload"]);
    lacks(&renamed, "old destination");
    lacks(&renamed, "cover only");

    edit(&shop, |all| {
        let mut second = all["destination"][0].clone();
        second["name"] = "second".into();
        second["account"] = "second".into();
        all["destination"].as_array_mut().unwrap().push(second);
    });
    set(&shop, "[[route]]\nfallback = 'second'");
    lacks(&shop.exits(0, &["reload"]), "old destination");

    set(&shop, "[[route]]\ndestination = 'second'\nfallback = 'biz'");
    has(
        &shop.exits(0, &["reload"]),
        &[
            "1 queued message keeps the old destination biz",
            "opt-outs cover only biz,",
        ],
    );
}

#[test]
fn a_staging_copy() {
    let mut blocks = Blocks::of(PAGE, "Make a staging copy");
    let mut shop = shop_at_bizppurio();
    shop.remind("of-production", "01012345678");
    shop.run(&blocks.take());

    let monitor = TcpListener::bind("127.0.0.1:0").unwrap();
    monitor.set_nonblocking(true).unwrap();
    write_secret(
        &shop,
        "monitor",
        &format!("http://{}/", monitor.local_addr().unwrap()),
    );
    write_secret(
        &shop,
        "restic.env",
        &format!("RESTIC_REPOSITORY={}", shop.path("backups").display()),
    );
    set(
        &shop,
        "[alert]\nheartbeat = 'file:monitor'\nwebhook = 'file:monitor'",
    );

    shop.run(&blocks.take());
    set(&shop, &blocks.take());
    shop.run(&blocks.take());

    shop.remind("tester", "01012345678");
    shop.skip(Duration::from_secs(5 * 3_600));
    shop.reaches("tester", "SENT");
    shop.skip(Duration::from_secs(120));
    shop.order("customer");
    shop.reaches("customer", "SKIPPED");
    shop.reaches("of-production", "HELD");
    shop.stop_agent();

    assert_eq!(shop.vendor.ledger().totals().arrived, 1);
    assert_eq!(shop.rows("inbox", "SELECT count(*) FROM report"), "0");
    assert!(monitor.accept().is_err());
    assert!(!shop.path("restic.env").exists());
}

/// Starts a proxy that connects only to `allowed`, and reports each target.
fn start_proxy(allowed: [SocketAddr; 2]) -> (SocketAddr, Receiver<SocketAddr>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    let (report, targets) = mpsc::channel();

    thread::spawn(move || {
        for mut client in listener.incoming().flatten() {
            let lines = BufReader::new(&client).lines().map_while(Result::ok);
            let head = String::from_iter(lines.take_while(|line| !line.is_empty()));
            let Some(target) = allowed
                .iter()
                .find(|one| head.starts_with(&format!("CONNECT {one} ")))
            else {
                continue;
            };

            let server = TcpStream::connect(target).unwrap();
            report.send(*target).ok();
            client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").ok();
            forward(client.try_clone().unwrap(), server.try_clone().unwrap());
            forward(server, client);
        }
    });
    (address, targets)
}

fn forward(mut from: TcpStream, mut to: TcpStream) {
    thread::spawn(move || {
        io::copy(&mut from, &mut to).ok();
        to.shutdown(Shutdown::Write).ok();
    });
}

#[test]
fn an_outbound_proxy() {
    let mut blocks = Blocks::of(PAGE, "Add a firewall");
    let mut shop = shop_at_bizppurio();
    let chat = server();
    write_secret(&shop, "chat", &format!("http://{}/send", chat.address()));
    set(&shop, "[alert]\nwebhook = 'file:chat'");
    let hosts = [shop.vendor.address(), chat.address()];
    let (proxy, targets) = start_proxy(hosts);

    set(
        &shop,
        &blocks
            .take()
            .replace("proxy.example:3128", &proxy.to_string()),
    );
    shell(&shop, 0, &blocks.take());
    shop.sell("proxied");

    let targets = Vec::from_iter(targets.try_iter());
    assert!(
        hosts.iter().all(|host| targets.contains(host)),
        "{targets:?}"
    );
    assert_eq!(shop.vendor.ledger().totals().arrived, 1);
}

#[test]
fn an_employee_leaves() {
    const OLD_TOKEN: &str = "the-token-that-kim-knows";

    let mut blocks = Blocks::of(PAGE, "When an employee leaves");
    let mut shop = Shop::new();
    let port = ports::reserve();
    let address = format!("127.0.0.1:{}", port.port());
    write_secret(&shop, "api.token", OLD_TOKEN);
    set(
        &shop,
        &format!("[listen]\nhttp = '{address}'\ntoken = 'file:api.token'"),
    );
    shop.stop_agent();
    shop.start_agent();

    let status_with = |token: &str| {
        let mut stream = TcpStream::connect(&address).unwrap();
        write!(
            stream,
            "GET /metrics HTTP/1.1\r\nHost: {address}\r\nAuthorization: Bearer {token}\r\n\r\n"
        )
        .unwrap();
        BufReader::new(stream).lines().next().unwrap().unwrap()
    };
    has(&status_with(OLD_TOKEN), &["200"]);
    shop.exits(0, &["page", "--name", "Kim"]);
    shop.exits(0, &["page", "--name", "Lee"]);
    let logins = shop.exits(0, &["logins", "list"]);
    let id = &logins.lines().find(|line| line.contains("Kim")).unwrap()[..8];

    shell(&shop, 0, &blocks.take());
    shell(&shop, 0, &blocks.take());
    shell(&shop, 0, &blocks.take().replace("a9d31648", id));

    let new_token = fs::read_to_string(shop.path("api.token")).unwrap();
    has(&status_with(OLD_TOKEN), &["401"]);
    has(&status_with(new_token.trim()), &["200"]);
    let logins = shop.exits(0, &["logins", "list"]);
    has(&logins, &["Lee"]);
    lacks(&logins, "Kim");
    shop.ends_with(&[]);
}

#[test]
#[ignore = "needs sqlite3"]
fn the_messages_of_a_bug() {
    let mut blocks = Blocks::of(PAGE, "Stop the messages");
    let mut shop = Shop::new();
    let price = |key: &str, won: u32| {
        format!(
            "INSERT INTO onceward_log (dedup_key, kind, recipient, payload)
         VALUES ('{key}', 'PRICE', '{CUSTOMER}', json_object('text', 'Now {won} won'))"
        )
    };
    shop.sql(&price("gone", 0));
    shop.reaches("gone", "SENT");

    shell(&shop, 0, &blocks.take());
    for (key, won) in [("wrong:1", 0), ("good", 500), ("wrong:2", 0)] {
        shop.sql(&price(key, won));
    }
    shop.reaches("wrong:2", "PENDING");

    let preview_and_cancel = format!("set +e\n{}\n{}", blocks.take(), blocks.take());
    has(&shell(&shop, 1, &preview_and_cancel), &["gone"]);
    shop.sql(&price("corrected", 700));
    shell(&shop, 0, &blocks.take());
    shop.ends_with(&["gone", "good", "corrected"]);
}

#[test]
#[ignore = "needs sqlite3"]
fn the_first_example_of_scheduling_means_korean_time() {
    let mut blocks = Blocks::of("docs/developers/following.md", "Schedule");
    let mut shop = Shop::new();

    shell(&shop, 0, &blocks.take());
    shop.reaches("PICKUP:1842", "PENDING");
    assert_eq!(
        shop.rows(
            "inbox",
            "SELECT time(not_before_ms / 1000, 'unixepoch') FROM inbox"
        ),
        "00:00:00"
    );

    shell(&shop, 0, &blocks.take());
    shop.reaches("PICKUP:1842", "CANCELLED");
}

#[test]
fn the_cookbook_counts_fallbacks() {
    let mut blocks = Blocks::of("docs/operators/sql.md", "How many Alimtalks");
    let shop = shop_at_bizppurio();
    shop.faults(&["recipient=0413,report=fallback"]);
    let alimtalk = r#"'{"text": "Hi", "alimtalk": {"template": "t", "text": "Hi"}}'"#;

    shop.insert_with("text", &[("payload", r#"'{"text": "Hi"}'"#)]);
    shop.insert_with("kakao", &[("payload", alimtalk)]);
    shop.insert_with(
        "fallback",
        &[("payload", alimtalk), ("recipient", "'01000000413'")],
    );
    let delivered = "SELECT count(*) FROM inbox WHERE delivery = 'DELIVERED'";
    shop.hurry("all are delivered", || shop.rows("inbox", delivered) == "3");

    let said = shell(&shop, 0, &blocks.take());
    assert_eq!(said.split_whitespace().last(), Some("1"));
}

#[test]
fn deferred_advertising_names_the_last_time_at_which_it_starts() {
    let shop = Shop::new();
    let at: jiff::Timestamp = "2100-01-03T20:45:00+09:00".parse().unwrap();
    let id = shop.insert_with(
        "offer",
        &[
            ("class", "'ADVERTISING'"),
            ("not_before_ms", &at.as_millisecond().to_string()),
        ],
    );

    wait("it is ingested", || shop.status(&id) == "PENDING");
    has(&shop.exits(0, &["show", "offer"]), &["08:00 to 20:40"]);
}
