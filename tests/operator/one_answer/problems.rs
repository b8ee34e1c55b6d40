//! Causes every kind of problem, and finds it in `status`, `check`, the alerts, the metrics, the
//! API, the page and SQL.

use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::time::Duration;

use onceward::internal::model::ProblemKind::{self, *};
use serde_json::Value;

use super::{
    HANGS, SOLAPI, Scene, TEXT, documented, has_korean, in_an_hour, move_outbox, side_by_side,
    slowly,
};
use crate::postgres::Server;
use crate::scripted_server::{self, Authority, Security, Step};
use crate::support::{World, programs};

const BIZPPURIO: &str =
    "[[destination]]\nname = 'biz'\ntype = 'bizppurio'\nurl = 'http://VENDOR'\naccount = 'branch'
                         password = 'file:password'\nfrom = '0212345678'\nreports = { poll = '1s' }";
const NEED_ROOT_OR_POSTGRESQL: [ProblemKind; 2] = [DiskFull, SourceWarning];

#[test]
#[ignore = "a long scenario"]
fn every_problem_is_in_every_view() {
    let kinds = ProblemKind::ALL
        .iter()
        .copied()
        .filter(|kind| !NEED_ROOT_OR_POSTGRESQL.contains(kind));
    side_by_side(
        &kinds.collect::<Vec<_>>(),
        ProblemKind::as_str,
        is_in_every_view,
    );
}

#[test]
#[ignore = "needs root and PostgreSQL"]
fn a_full_disk_and_a_warning_of_postgresql_are_in_every_view() {
    side_by_side(
        &NEED_ROOT_OR_POSTGRESQL,
        ProblemKind::as_str,
        is_in_every_view,
    );
}

#[test]
fn the_manual_lists_every_problem() {
    let kinds: Vec<&str> = ProblemKind::ALL.iter().map(|kind| kind.as_str()).collect();
    assert_eq!(documented("docs/operators/runbook.md", "Kinds"), kinds);
}

#[test]
fn the_page_counts_the_same_messages_as_sql_until_they_are_dealt_with() {
    let world = World::with(SOLAPI);
    world.move_to_zone_at_noon();
    world.faults(&[
        "recipient=0400,code=2000",
        "recipient=0500,status=500",
        "report=7308",
    ]);
    for key in ["0400", "0500", "0001"] {
        world.insert_with(
            key,
            &[
                TEXT,
                ("destination", "'sol'"),
                ("recipient", &format!("'0100000{key}'")),
            ],
        );
    }
    let scene = Scene::start(world);
    let cookie = scene.log_in();
    let problems = || scene.sql("SELECT problem FROM v_attention WHERE reason <> '' ORDER BY 1");
    scene.world.hurry("all three end", || {
        problems() == "REJECTED\nUNDELIVERED\nUNKNOWN_OUTCOME"
    });
    assert_eq!(
        scene.sql("SELECT count(*) FROM v_trouble WHERE why <> ''"),
        "3"
    );
    assert!(
        scene
            .get("/?lang=en", &cookie)
            .contains("3 messages need attention")
    );
    assert_eq!(scene.sql("SELECT sum(count) FROM v_today"), "3");

    let bad = scene.world.path("bad.jsonl");
    std::fs::write(&bad, "{bad").unwrap();
    scene.world.exits(65, &["enqueue", bad.to_str().unwrap()]);
    let status = scene.world.exits(0, &["status"]);
    assert!(status.contains(" 4 need attention"), "{status}");
    let queue = scene
        .world
        .exits(0, &["queue", "--trouble", "--dest", "sol"]);
    for one in [
        "unknown outcome: ",
        "UNDELIVERED",
        "FAILED",
        "1 message could not be queued",
    ] {
        assert!(queue.contains(one), "{queue}");
    }
    assert!(
        scene
            .world
            .exits(0, &["queue", "--csv"])
            .contains("Rejected")
    );
    scene.world.exits(0, &["handled", "--unused"]);

    scene.world.exits(0, &["resend", "0400"]);
    slowly("the copy fails too", || scene.world.count("FAILED") == 2);
    assert_eq!(
        problems(),
        "REJECTED\nUNDELIVERED\nUNKNOWN_OUTCOME",
        "an event counts once"
    );

    scene.world.faults(&[]);
    scene.world.exits(0, &["resend", "0400#resend", "0001"]);
    assert_eq!(problems(), "UNKNOWN_OUTCOME");
    assert!(
        scene
            .get("/?lang=en", &cookie)
            .contains("1 message needs attention")
    );
    slowly("the copies arrive", || {
        scene.sql("SELECT sum(sent), sum(delivered) FROM v_day") == "3|2"
    });
    assert_eq!(
        scene.sql("SELECT sum(count) FROM v_today"),
        "6",
        "a delivered message counts once"
    );
}

/// Litestream always has a read transaction, so the WAL cannot be truncated, but it lets the WAL
/// restart.
#[test]
fn a_large_wal_that_has_restarted_is_not_blocked() {
    let world = World::new();
    let is_blocked = || {
        world
            .command(&["status", "--json"])
            .out
            .contains("WAL_BLOCKED")
    };
    let (replicator, read) = (world.open("outbox"), "BEGIN; SELECT count(*) FROM outbox");
    replicator.execute_batch(read).expect("begun");
    add_megabytes(&world, 33);
    assert!(is_blocked());

    let restart = "COMMIT; PRAGMA wal_checkpoint(PASSIVE); CREATE TABLE sequence (number)";
    replicator
        .execute_batch(&format!("{restart}; {read}"))
        .expect("restarted");
    assert!(!is_blocked());
    assert!(
        world
            .path("state/outbox/outbox.db-wal")
            .metadata()
            .expect("it exists")
            .len()
            > 33 << 20
    );
}

/// Returns the scene and a browser's cookie.
fn cause(kind: ProblemKind) -> (Scene, String) {
    let start = |settings: &str| Scene::start(World::with(settings));
    let scene = match kind {
        NotRunning => {
            return (
                Scene {
                    agent: None,
                    _cause: Box::new(()),
                    world: World::new(),
                },
                String::new(),
            );
        }
        Stopping => Scene::after_fault(HANGS, "hang").reaches("SENDING"),
        NeedsAdopt => {
            let world = World::new();
            world.start().stop();
            let backup = world.path("backup").display().to_string();
            world.exits(0, &["backup", &backup]);
            world.exits(0, &["restore", &backup]);
            Scene::start(world)
        }
        InboxUnwritable | OutboxMoved | Paused | SourceDrift | OptOutsInvalid | WalBlocked
        | BackupMissing => start(""),
        DiskFull => on_a_small_disk(),
        ThreadFailed => Scene::start_with(
            World::new(),
            &[("PANIC_AT", "maintenance-before-round:1:1000")],
        ),
        Crashed => {
            let world = World::new();
            world.start().kill();
            Scene::start(world)
        }
        AccountTrouble => Scene::after_fault("", "status=401"),
        DestinationDown | Late => Scene::unreachable(World::new()).reaches("PENDING"),
        SettingsInvalid => {
            let scene = start("");
            scene.world.configure("ca_file = 'missing.pem'");
            scene.world.exits(78, &["reload"]);
            scene
        }
        OutageEnded => {
            let scene = Scene::unreachable(World::new());
            slowly("it is noticed", || {
                scene.sql("SELECT count(*) FROM meta WHERE key = 'outage'") == "1"
            });
            scene.world.skip(Duration::from_secs(600));
            scene.world.vendor.refuse(false).expect("open");
            slowly("it is summed up", || {
                scene.world.skip(Duration::from_secs(5));
                scene.sql("SELECT count(*) FROM meta WHERE key = 'last outage'") == "1"
            });
            scene
        }
        PeriodMissing => {
            let world = World::new();
            std::fs::remove_file(world.path("state-witness/witness")).expect("deleted");
            world.exits(0, &["adopt"]);
            Scene::start(world)
        }
        JobFailed => {
            let scene = start("");
            scene.world.exits(
                1,
                &[
                    "enqueue",
                    "--job",
                    "shipped",
                    "--overdue",
                    "15m",
                    "--",
                    "false",
                ],
            );
            scene
        }
        JobOverdue | JobGap => {
            let run = [
                "enqueue",
                "--job",
                "shipped",
                "--overdue",
                "15m",
                "--",
                "true",
            ];
            let scene = start("").after(&run);
            scene.world.skip(Duration::from_secs(25 * 3_600));
            if kind == JobGap {
                scene.after(&run)
            } else {
                scene
            }
        }
        JobOutputDamaged => {
            let list = "phone\tnote\n010-2000-0001\t\"a\n010-2000-0002\tb\"\n010-2000-0003\tc\n";
            let job = "send --job visits --overdue 1h --batch visits --text Hello --dest sol --at 2d --yes -- printf";
            start(SOLAPI).after(&Vec::from_iter(job.split(' ').chain([list])))
        }
        JobRefusalsKept | JobRefusalsDoubled => {
            // `tests/judge/withdrawals.rs` and `tests/integrations/jobs` reach these by real runs.
            let scene =
                start("").after(&["enqueue", "--job=members", "--overdue=1h", "--", "true"]);
            let (column, value) = match kind {
                JobRefusalsKept => ("unconfirmed", 51),
                _ => ("doubled_at_ms", scene.world.now_ms()),
            };
            let sql =
                format!("INSERT INTO refusing_job (name, {column}) VALUES ('members', {value})");
            scene.world.open("inbox").execute_batch(&sql).unwrap();
            scene
        }
        JobCancelledMost => {
            let job = "send --job visits --overdue 1h --batch visits --text Hello --dest sol --at 2d --update --cancel-most --yes -- printf";
            let run = |list| Vec::from_iter(job.split(' ').chain([list]));
            start(SOLAPI)
                .after(&run("phone\n010-2000-0001\n"))
                .after(&run(""))
        }
        InputUnused => {
            let scene = start("");
            scene.world.exits(
                65,
                &[
                    "enqueue", "--key", "a", "--kind", "K", "--to", "1", "--text", "x", "--class",
                    "NONE",
                ],
            );
            scene
        }
        OffsiteFailing => {
            let scene = start("");
            scene.world.exits(78, &["backup", "--offsite"]);
            scene
        }
        OffsiteOverdue => {
            let scene = start("");
            scene
                .world
                .write("state/offsite.json", r#"{"succeeded_ms": {"copy": 0}}"#);
            scene
        }
        Throttled => Scene::after_fault("", "status=429,retry_after=600"),
        KindsWait => one_kind_fails(),
        FailingOver => {
            let world = with_fallback("");
            world.faults(&["path=/v1/token,code=3007"]);
            world.insert_with("it", &[TEXT]);
            Scene::start(world)
        }
        SourceUnusable => {
            let scene = start("");
            let shop = scene.world.path("shop.db");
            rusqlite::Connection::open(&shop)
                .and_then(|shop| shop.execute("CREATE TABLE orders (id)", []))
                .expect("made");
            scene
                .world
                .exits(0, &["source", "add", "shop", &shop.display().to_string()]);
            std::fs::remove_file(shop).expect("removed");
            scene
        }
        RowsMissed => {
            let world = World::new();
            let (path, log) = (
                world.path("shop.db"),
                world.exits(0, &["schema", "--follow"]),
            );
            let shop = rusqlite::Connection::open(&path).expect("opened");
            shop.execute_batch(&log).expect("made");
            world.exits(
                0,
                &[
                    "source",
                    "add",
                    "shop",
                    &path.display().to_string(),
                    "--follow",
                ],
            );
            shop.execute_batch("INSERT INTO onceward_log DEFAULT VALUES; DELETE FROM onceward_log")
                .expect("pruned");
            Scene::start(world)
        }
        SourceWarning => {
            let server = Server::start();
            let world = World::with(&Server::settings(server.port));
            world.set_clock_off(600_000);
            Scene::start(world).keeping(server)
        }
        UnknownOutcome => Scene::after_fault("", "status=500"),
        Held => with_message("", &[("not_before_ms", &in_an_hour(&World::new()))])
            .reaches("PENDING")
            .after(&["hold", "it"]),
        Parked => with_message("", &[("destination", "'nowhere'")]),
        Rejected => Scene::after_fault("", "status=400"),
        Undelivered => {
            let scene = solapi_with("report=7308");
            scene
                .world
                .insert_with("it", &[TEXT, ("destination", "'sol'")]);
            scene
        }
        Expired => with_message("", &[("expires_at_ms", "1000000000000")]),
        FarAhead => with_message("", &[("not_before_ms", "91400000000000")]),
        ToCall => {
            let world = World::with(SOLAPI);
            let settings = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
            world.write(
                "onceward.toml",
                &settings.replace("destination = 'gateway'", "destination = 'sol'"),
            );
            let scene = Scene::start(world);
            let file = scene.world.path("list.csv").display().to_string();
            let send = [
                "send",
                &file,
                "--batch",
                "flu",
                "--text",
                "Flu shots",
                "--yes",
            ];
            scene.world.write(
                "list.csv",
                "phone\n010-2000-0001\n010-2000-0002\n010-2000-0003\n",
            );
            scene.world.exits(0, &send);
            slowly("it is sent", || scene.world.count("SENT") == 3);
            scene
                .world
                .write("list.csv", "phone\n010-2000-0001\n010-2000-0002\n");
            scene.after(&[&send[..], &["--update"]].concat())
        }
        CertificateExpiring => {
            let world = World::new();
            let (certificate, key) = Authority::new("Vendor", &world.path("ca.pem")).client(5);
            world.write("client.pem", &format!("{certificate}{key}"));
            std::fs::set_permissions(world.path("client.pem"), Permissions::from_mode(0o600))
                .expect("set");
            world.configure("client_cert = 'client.pem'\nclient_key = 'file:client.pem'");
            Scene::start(world)
        }
        BalanceLow => start(&format!("{SOLAPI}\nlow_balance = 1000000000")),
        BalanceUnknown => solapi_with("path=/cash,status=500"),
        VendorOptOutsFailing => solapi_with("path=/iam,status=500"),
        ReportsFailing => Scene::after_fault(BIZPPURIO, "path=/v1/result,status=500"),
        NoResult => {
            let world = World::with(BIZPPURIO);
            world.faults(&["report=no"]);
            world.insert_with("it", &[TEXT, ("destination", "'biz'")]);
            let scene = Scene::start(world).reaches("SENT");
            scene.world.skip(Duration::from_secs(25 * 3_600));
            scene
        }
        AlertHookFailing => Scene::after_fault("[alert]\ncommand = ['/bin/false']", "status=500"),
        EventWebhookFailing => {
            let world =
                World::with("[events]\nwebhook = 'http://VENDOR/events'\nsecret = 'file:secret'");
            world.write("secret", "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIz");
            std::fs::set_permissions(world.path("secret"), Permissions::from_mode(0o600))
                .expect("set");
            world.faults(&["path=/events,status=500"]);
            let scene = Scene::start(world);
            scene.world.insert("it");
            scene
        }
        DiskLow => start("[alert]\ndisk_free = '1000000GiB'"),
        ClockDiffers => {
            let response = "HTTP/1.1 200 OK\r\nDate: Sat, 01 Jan 2000 00:00:00 GMT\r\n\
                            Content-Length: 0\r\nConnection: close\r\n\r\n";
            let dated = scripted_server::Server::start(
                Security::Plain,
                vec![vec![Step::Request, Step::Say(response.into())]],
            );
            let world = World::with(&format!(
                "[[destination]]\nname = 'dated'\ntype = 'http'\nurl = 'http://{}'",
                dated.address
            ));
            world.set_clock_off(1); // a test's server then stands for another machine
            for key in ["1", "2", "3"] {
                world.insert_with(key, &[("destination", "'dated'")]);
            }
            Scene::start(world).keeping(dated)
        }
        ClockUntrusted => {
            let world = World::new();
            world.write("steady", "86400000");
            Scene::start(world)
        }
        // The proxy keeps every connection at this test's own vendor.
        SandboxVendor => start(
            "[[destination]]\nname = 'mock'\ntype = 'http'\nurl = 'http://127.0.0.1:7790/sandbox/send'\nproxy = 'http://VENDOR'",
        ),
        FallbackIncomplete => Scene::start(with_fallback(
            "advertising = { name = 'Shop', opt_out_number = '080-123-4567' }",
        )),
        ErasureIncomplete => {
            let world = World::new();
            world.insert("it");
            let scene =
                Scene::start_with(world, &[("FAIL_AT", "maintenance-before-scrub:1:1000000")])
                    .reaches("SENT");
            slowly("it is wiped", || {
                scene.world.skip(Duration::from_secs(31 * 86_400));
                scene.sql("SELECT phone IS NULL FROM v_record") == "1"
            });
            scene
        }
    };
    let cookie = scene.log_in();
    (cause_after_login(kind, scene), cookie)
}

fn cause_after_login(kind: ProblemKind, scene: Scene) -> Scene {
    let world = &scene.world;
    let run = |database, sql| {
        let connection = world.open(database);
        connection.execute_batch(sql).expect("it runs");
        connection
    };
    match kind {
        Stopping => scene.agent().terminate(),
        InboxUnwritable => {
            let lock = run("inbox", "BEGIN IMMEDIATE");
            world.insert("it");
            return scene.keeping(lock);
        }
        OutboxMoved => move_outbox(world),
        DiskFull => {
            std::fs::write(world.path("state/ballast"), vec![1; 20 << 20]).expect("written")
        }
        Paused => drop(world.exits(0, &["pause", "gateway"])),
        Late => world.skip(Duration::from_secs(31 * 60)),
        SourceDrift => drop(run("outbox", "DROP TRIGGER outbox_delete")),
        OptOutsInvalid => drop(run(
            "outbox",
            "INSERT INTO suppress (recipient) VALUES ('010-12**-5678')",
        )),
        WalBlocked => {
            let forgotten = run("outbox", "BEGIN; SELECT count(*) FROM outbox");
            add_megabytes(world, 33);
            return scene.keeping(forgotten);
        }
        _ => {}
    }
    scene
}

fn with_message(settings: &str, columns: &[(&str, &str)]) -> Scene {
    let world = World::with(settings);
    world.insert_with("it", columns);
    Scene::start(world)
}

fn solapi_with(fault: &str) -> Scene {
    let world = World::with(SOLAPI);
    world.faults(&[fault]);
    Scene::start(world)
}

/// Routes to `biz`, which has these further settings, with `sol` as its fallback.
fn with_fallback(settings: &str) -> World {
    let world = World::with(&format!("{BIZPPURIO}\n{settings}\n{SOLAPI}"));
    let text = std::fs::read_to_string(world.path("onceward.toml")).expect("read");
    let route = "destination = 'biz'\nfallback = 'sol'\nfallback_after = '1s'";
    world.write(
        "onceward.toml",
        &text.replace("destination = 'gateway'", route),
    );
    world
}

fn one_kind_fails() -> Scene {
    let world = World::with("close_after_unknown = 2\nthreads = 1");
    world.faults(&["recipient=0500,status=500"]);
    let broken = [
        ("kind", "'BROKEN'"),
        ("recipient", "'01000000500'"),
        ("payload", r#"'{"to":"01000000500"}'"#),
    ];
    (0..20).for_each(|number| drop(world.insert_with(&number.to_string(), &broken)));
    world.insert("it");
    let scene = Scene::start(world);
    slowly("it closes", || {
        scene.sql("SELECT state FROM destination WHERE name = 'gateway'") == "CLOSED"
    });
    scene.world.skip(Duration::from_secs(60));
    scene
}

fn add_megabytes(world: &World, count: u32) {
    let sql = format!("CREATE TABLE ballast AS SELECT zeroblob({count} << 20)");
    world.open("outbox").execute_batch(&sql).expect("written");
}

/// Unmounts a folder.
struct Mount(std::path::PathBuf);

impl Drop for Mount {
    fn drop(&mut self) {
        let _ = programs::command("umount")
            .arg("--lazy")
            .arg(&self.0)
            .status();
    }
}

fn on_a_small_disk() -> Scene {
    programs::require_root();
    let world = World::new();
    std::fs::remove_dir_all(world.path("state-witness")).expect("removed");
    let mount = programs::command("mount")
        .args(["-t", "tmpfs", "-o", "size=80m", "tmpfs"])
        .arg(world.path("state"))
        .status();
    assert!(mount.expect("mount runs").success());
    let mount = Mount(world.path("state"));
    world.exits(0, &["init"]);
    Scene::start(world).keeping(mount)
}

/// What the alert says, if there is one, and the seconds for which the problem must last first.
fn alert(kind: ProblemKind, headline: &str) -> Option<(&str, u64)> {
    Some(match kind {
        Stopping | NotRunning | Paused | Throttled | SandboxVendor | FallbackIncomplete => {
            return None;
        }
        ErasureIncomplete | PeriodMissing => (headline, 24 * 3_600),
        Held | ToCall => return None, // by an operator
        UnknownOutcome => ("for gateway has an unknown outcome", 0),
        Parked => ("is parked", 0),
        Rejected => ("for gateway was rejected", 0),
        Undelivered => ("for sol was not delivered", 0),
        Expired => ("has expired", 0),
        DestinationDown | SourceUnusable | SourceWarning | AlertHookFailing
        | EventWebhookFailing | ClockDiffers => (headline, 30),
        ClockUntrusted | WalBlocked | SettingsInvalid | OffsiteOverdue => (headline, 15 * 60),
        NoResult | ReportsFailing | BalanceUnknown | VendorOptOutsFailing | OffsiteFailing => {
            (headline, 3_600)
        }
        BackupMissing => (headline, 49 * 3_600),
        _ => (headline, 0),
    })
}

/// What `check` says. For the first kinds, it has a probe with its own words.
fn verdict(kind: ProblemKind, action: &str) -> &str {
    match kind {
        NotRunning => "not running",
        SourceDrift => "onceward migrate",
        SourceUnusable => "source shop",
        ClockUntrusted => "not synchronised",
        SettingsInvalid => "missing.pem",
        CertificateExpiring => "certificate expires on",
        BalanceLow => "is low",
        BalanceUnknown => "responded to a query with HTTP 500",
        _ => action,
    }
}

fn is_in_every_view(kind: ProblemKind) {
    let (scene, cookie) = cause(kind);
    let (world, name) = (&scene.world, kind.as_str());
    let find = |status: &Value| {
        status["problems"]
            .as_array()?
            .iter()
            .find(|one| one["kind"] == name)
            .cloned()
    };
    if kind != NotRunning {
        slowly("the API has it", || {
            if kind == EventWebhookFailing {
                world.skip(Duration::from_secs(60)); // only a lasting failure counts
            }
            find(&scene.api("/v1/status")).is_some()
        });
    }
    let mut found = None;
    slowly("status has it", || {
        found = find(&scene.json(&["status"]));
        found.is_some()
    });
    let problem = found.expect("found");
    let [headline, action, severity] =
        ["headline", "action", "severity"].map(|field| problem[field].as_str().expect("text"));
    assert!(
        !headline.is_empty() && !action.is_empty() && problem["since_ms"].as_i64() > Some(0),
        "{problem}"
    );

    let says = |command: &str, part: &str| {
        let text = world.command(&[command]).text();
        assert!(text.contains(part), "{command} lacks {part:?}:\n{text}");
    };
    let command = problem["command"].as_str().expect("text");
    let has_none = kind == Stopping || name.starts_with("JOB_") || action == "No action is needed";
    assert_eq!(command.is_empty(), has_none);
    let advice = if has_none {
        action.split(". ").next().unwrap()
    } else {
        command
    };
    let status = world.command(&["status"]).unwrapped();
    assert!(
        status.contains(headline) && status.contains(advice),
        "{status}"
    );
    says(
        "metrics",
        &format!(
            "onceward_problem{{kind=\"{name}\",subject={},severity=\"{severity}\"}}",
            problem["subject"]
        ),
    );
    if matches!(
        kind,
        Stopping
            | NeedsAdopt
            | NotRunning
            | InboxUnwritable
            | OutboxMoved
            | DiskFull
            | DestinationDown
    ) {
        assert_eq!(scene.json(&["status"])["sends"], false);
    }

    for language in ["en", "ko"].into_iter().filter(|_| kind != NotRunning) {
        let page = scene.get(&format!("/?lang={language}"), &cookie);
        let card = page
            .split(&format!("data-problem=\"{name}\""))
            .nth(1)
            .and_then(|rest| rest.split("</p>").next());
        assert_eq!(card.map(has_korean), Some(language == "ko"), "{page}");
        assert_eq!(page.contains("card calm"), severity == "notice", "{page}");
        crate::named_buttons::are_on_screen(&page);
    }

    // An agent that cannot write cannot store that either. Its heartbeat stops, which `sql.rs`
    // tests. One that is stopping stores the list only at its end.
    if !matches!(kind, InboxUnwritable | Stopping) {
        if severity == "notice" {
            world.skip(Duration::from_secs(60));
        }
        let sql = format!(
            "SELECT severity FROM v_problem WHERE kind = '{name}' AND what <> '' AND to_do <> ''"
        );
        world.hurry("SQL has it", || scene.sql(&sql) == severity);
    }

    if let Some((text, seconds)) = alert(kind, headline) {
        slowly("the alert is raised", || {
            world.skip(Duration::from_secs((seconds / 4).max(2)));
            scene
                .agent()
                .log()
                .lines()
                .any(|line| line.contains("alert: ") && line.contains(text))
        });
    }
    // Last, because `check` makes a destination retry.
    says("check", verdict(kind, action));
}
