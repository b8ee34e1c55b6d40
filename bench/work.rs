//! The work for each message, counted with `strace`. Unlike times, these counts hardly vary between
//! runs or machines.

use std::collections::BTreeMap;
use std::os::unix::fs::PermissionsExt;
use std::thread::sleep;
use std::time::{Duration, SystemTime};

use onceward_sandbox::{Options, Sandbox};
use rusqlite::Connection;

use crate::folder::Folder;
use crate::goal;
use crate::support::wait;
use crate::trace::Work;

const LONE_MESSAGES: u32 = 30;
const LONE_PAUSE: Duration = Duration::from_millis(400);
const BACKLOG: u32 = 2_000;
/// Sent before the count begins, so that it leaves out the login and the first pages.
const WARM_UP: u32 = 200;
const INSERT: &str = "
    WITH RECURSIVE n (i) AS (SELECT ?1 UNION ALL SELECT i + 1 FROM n WHERE i + 1 < ?1 + ?2)
    INSERT INTO outbox (dedup_key, kind, recipient, payload)
    SELECT printf('ORDER_READY:%06d', i), 'ORDER_READY', printf('0105555%04d', i * 7919 % 10000),
           json_object('text', printf('Your order %d is ready. Please collect it at the counter by 20:00.', i)) FROM n";

#[derive(Clone, Copy, PartialEq)]
enum Setup {
    Plain,
    Reports,
    Limits,
    OwnFile,
}

/// The most system calls and syncs for a message, about a tenth above the figures in
/// `README.md`.
struct Ceilings {
    calls: f64,
    syncs: f64,
}

impl Ceilings {
    fn of(setup: Setup, is_lone: bool) -> Self {
        let [calls, syncs] = match (is_lone, setup) {
            (true, Setup::Plain) => [232.0, 3.3],
            (true, Setup::Reports) => [288.0, 3.9],
            (true, Setup::Limits) => [248.0, 3.3],
            (true, Setup::OwnFile) => [460.0, 6.6],
            (false, Setup::Plain) => [48.0, 0.47],
            (false, Setup::Reports) => [52.0, 0.48],
            (false, Setup::Limits) => [55.0, 0.48],
            (false, Setup::OwnFile) => [53.0, 0.57],
        };
        Self { calls, syncs }
    }
}

/// `BENCH_WORK` selects the cases whose names contain it. `BENCH_TRACE` names a file that gets the
/// last trace.
pub fn run() {
    let wanted = std::env::var("BENCH_WORK").unwrap_or_default();
    let setups = [
        (Setup::Plain, "plain"),
        (Setup::Reports, "reports"),
        (Setup::Limits, "[limits]"),
        (Setup::OwnFile, "application's file"),
    ];
    for (is_lone, load) in [(true, "lone"), (false, "backlog")] {
        for (setup, name) in setups {
            let name = format!("{load}, {name}");
            if !name.contains(&wanted) {
                continue;
            }

            count(&name, setup, is_lone);
        }
    }
}

/// Counts and prints the work of one case.
fn count(name: &str, setup: Setup, is_lone: bool) {
    let vendor = Sandbox::start(Options {
        report_delay: Duration::ZERO,
        ..Options::default()
    })
    .expect("started");
    let folder = Folder::new(vendor.address(), 5);
    configure(&folder, &vendor, setup);
    let outbox = if setup == Setup::OwnFile {
        own_file(&folder)
    } else {
        folder.outbox()
    };
    let trace_file = folder.dir.path().join("trace");
    let agent = folder.traced_agent(&trace_file);
    let inbox = folder.open("inbox/inbox.db");
    let settle = |total: u32| {
        let is_open = if setup == Setup::Reports {
            "delivery IS NULL"
        } else {
            "status <> 'SENT'"
        };
        let is_done = format!("SELECT count(*) = {total} AND total({is_open}) = 0 FROM inbox");
        wait("all are sent", || {
            inbox
                .query_row(&is_done, [], |row| row.get(0))
                .expect("counted")
        });
    };
    outbox.execute(INSERT, [0, WARM_UP]).expect("inserted");
    settle(WARM_UP);
    sleep(Duration::from_secs(3));

    let (began, messages) = (now(), if is_lone { LONE_MESSAGES } else { BACKLOG });
    if is_lone {
        for number in 0..messages {
            outbox
                .execute(INSERT, [WARM_UP + number, 1])
                .expect("inserted");
            sleep(LONE_PAUSE);
        }
        settle(WARM_UP + messages);
    } else {
        outbox
            .execute(INSERT, [WARM_UP, messages])
            .expect("inserted");
        settle(WARM_UP + messages);
        sleep(LONE_PAUSE); // the last statuses are written back
    }
    let span = began..now();
    agent.stop();
    if let Ok(copy) = std::env::var("BENCH_TRACE") {
        std::fs::write(copy, std::fs::read(&trace_file).expect("read")).expect("copied");
    }

    let work = Work::read(
        &std::fs::read_to_string(trace_file).expect("a trace"),
        &span,
    );
    print(name, &work, messages, &Ceilings::of(setup, is_lone));
}

fn now() -> f64 {
    SystemTime::UNIX_EPOCH
        .elapsed()
        .expect("after 1970")
        .as_secs_f64()
}

fn configure(folder: &Folder, vendor: &Sandbox, setup: Setup) {
    let (path, password) = (
        folder.dir.path().join("onceward.toml"),
        folder.dir.path().join("password"),
    );
    std::fs::write(&password, "secret")
        .and_then(|()| std::fs::set_permissions(&password, PermissionsExt::from_mode(0o600)))
        .expect("written");
    let reports = if setup == Setup::Reports {
        "reports = { poll = '1s' }"
    } else {
        "reports = 'off'"
    };
    let limits = if setup == Setup::Limits {
        "[limits]\nsame_text = '10m'\nper_recipient = '10/h'\n"
    } else {
        ""
    };
    let bizppurio = format!(
        "type = 'bizppurio'\nurl = 'http://{}'\naccount = 'shop'\npassword = 'file:password'\nfrom = '0212345678'\nrate = ''\n{reports}",
        vendor.address()
    );
    let http = format!(
        "type = \"http\"\nurl = \"http://{}/send\"",
        vendor.address()
    );
    let settings = std::fs::read_to_string(&path)
        .expect("read")
        .replace(&http, &bizppurio);
    std::fs::write(path, settings + limits).expect("written");
}

fn own_file(folder: &Folder) -> Connection {
    // In a folder of its own, because the relay watches that folder and would wake up for each line
    // of the trace.
    let path = folder
        .dir
        .path()
        .canonicalize()
        .expect("exists")
        .join("shop/shop.db");
    std::fs::create_dir(folder.dir.path().join("shop")).expect("made");
    let shop = folder.open("../shop/shop.db");
    shop.execute_batch("PRAGMA journal_mode = WAL; CREATE TABLE orders (id)")
        .expect("created");
    folder.command(&["source", "add", "shop", path.to_str().expect("UTF-8")]);
    shop
}

fn print(name: &str, work: &Work, messages: u32, ceilings: &Ceilings) {
    let each = |total: u64| total as f64 / f64::from(messages);
    let list = |counts: &BTreeMap<String, u64>, unit: f64| {
        let mut counts = Vec::from_iter(counts.iter().filter(|(_, count)| each(**count) >= 0.05));
        counts.sort_by_key(|(_, count)| std::cmp::Reverse(**count));
        Vec::from_iter(
            counts
                .iter()
                .map(|(name, count)| format!("{name} {:.1}", each(**count) / unit)),
        )
        .join(", ")
    };
    println!("{name}, for each message:");
    println!(
        "  WAL KiB {:.1}: {}",
        each(work.wal_bytes.values().sum()) / 1024.0,
        list(&work.wal_bytes, 1024.0)
    );
    println!(
        "  calls {}: {}",
        goal::at_most(each(work.calls.values().sum()), ceilings.calls),
        list(&work.calls, 1.0)
    );
    println!(
        "  syncs {}",
        goal::at_most(each(work.syncs()), ceilings.syncs)
    );
    for (database, pages) in pages_by_owner(work) {
        println!(
            "  pages of {database} {:.1}: {}",
            each(pages.values().sum()),
            list(&pages, 1.0)
        );
    }
}

/// By database, and by the table or index that has the page at the end.
fn pages_by_owner(work: &Work) -> BTreeMap<&str, BTreeMap<String, u64>> {
    let (mut owners, mut all) = (BTreeMap::new(), BTreeMap::<_, BTreeMap<_, _>>::new());
    for ((path, page), count) in &work.pages {
        let owners = owners.entry(path).or_insert_with(|| owners_of_pages(path));
        let owner = if *page == 1 {
            "(file header)"
        } else {
            owners.get(page).map_or("(free)", String::as_str)
        };
        *all.entry(path.rsplit('/').next().expect("a name"))
            .or_default()
            .entry(owner.to_owned())
            .or_default() += count;
    }
    all
}

fn owners_of_pages(path: &str) -> BTreeMap<u32, String> {
    let database = Connection::open(path).expect("opens");
    let mut select = database
        .prepare("SELECT pageno, replace(name, 'sqlite_', '') FROM dbstat")
        .expect("valid");
    select
        .query_map([], |row| Ok((row.get(0)?, row.get(1)?)))
        .and_then(Iterator::collect)
        .expect("read")
}
