//! The agent's memory after the same import, update or job has run 50 times.

use std::path::PathBuf;
use std::time::Duration;

use crate::folder::Folder;
use crate::goal;
use crate::lists::NEUTRAL;
use crate::sink::sink;

const REPEATS: usize = 50;
const REMINDERS: &str =
    "send --batch=visits --text=Soon --at-column=time --before=1d --update --yes";

pub fn run() {
    let rows: usize =
        std::env::var("BENCH_ROWS").map_or(10_000, |text| text.parse().expect("a number"));

    // glibc allows eight arenas for each core.
    for arenas in [16, 64] {
        for (work, command) in [
            ("import", "suppress import".to_owned()),
            ("update", REMINDERS.to_owned()),
            (
                "job",
                format!("{REMINDERS} --job=visits --overdue=1h -- cat"),
            ),
        ] {
            let [second, last] = memory(&command, rows, arenas);
            println!(
                "{work} of {rows} rows with {arenas} arenas: {last:.0} MB after {REPEATS} runs; relative to the second: {}",
                goal::at_most(last / second, 1.2)
            );
        }
    }
}

/// The anonymous memory in MB after the second and after the last run of a command.
fn memory(command: &str, rows: usize, arenas: usize) -> [f64; 2] {
    let folder = busy_folder();
    let file = folder.dir.path().join("list.csv");
    let lines =
        String::from_iter((0..rows).map(|index| format!("0102{index:07},2090-01-05 14:00\n")));
    std::fs::write(&file, format!("phone,time\n{lines}")).expect("written");
    let arguments = Vec::from_iter(command.split(' ').chain(file.to_str()));

    let agent = folder.agent_with(&[("MALLOC_ARENA_MAX", PathBuf::from(arenas.to_string()))]);
    follow_a_table(&folder);
    let cookie = folder.log_in();
    let after_each = Vec::from_iter((0..REPEATS).map(|_| {
        folder.command(&arguments);
        folder.wait_for_ingestion();
        folder.get("/", &cookie);
        agent.megabytes("RssAnon:")
    }));

    agent.stop();
    [after_each[1], after_each[REPEATS - 1]]
}

/// With alerts, a heartbeat and two destinations, whose threads take up arenas.
fn busy_folder() -> Folder {
    let (vendor, _sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 4);
    let settings = folder.dir.path().join("onceward.toml");
    let text = std::fs::read_to_string(&settings).expect("read");
    let more = format!(
        "[[destination]]\nname = 'second'\ntype = 'http'\nurl = 'http://{vendor}/send'\n\
         [alert]\nwebhook = 'http://{vendor}/alert'\nheartbeat = 'http://{vendor}/beat'\n"
    );
    std::fs::write(settings, text.replace("[[route]]", NEUTRAL) + &more).expect("written");
    folder
}

fn follow_a_table(folder: &Folder) {
    let path = folder
        .dir
        .path()
        .canonicalize()
        .expect("exists")
        .join("app.db");
    let application = rusqlite::Connection::open(&path).expect("opened");
    application
        .execute_batch(include_str!("../schema.follow.sql"))
        .expect("created");
    folder.command(&[
        "source",
        "add",
        "app",
        path.to_str().expect("UTF-8"),
        "--follow",
    ]);
}
