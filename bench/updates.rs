//! The memory of a large update of reminders, and how the CPU time of a preview grows with odd
//! sheets.

use std::io::{Read, Write};
use std::os::unix::net::UnixStream;
use std::time::Duration;

use crate::folder::{Agent, Folder};
use crate::goal;
use crate::lists::NEUTRAL;
use crate::sink::sink;

pub fn run() {
    let rows: usize =
        std::env::var("BENCH_ROWS").map_or(50_000, |text| text.parse().expect("a number"));
    println!(
        "three previews and an update that move {rows} reminders, peak MB: {}",
        goal::at_most(peak(rows), 256.0)
    );

    for (what, slots) in [("at one time", 1), ("at their own times", usize::MAX)] {
        let [few, many] = [500, 5_000].map(|rows| one_number(rows, slots));
        println!(
            "ten times the rows on one number, {what}; relative CPU time: {}",
            goal::at_most(many / few, 15.0)
        );
    }
    println!(
        "ten times the columns; relative CPU time: {}",
        goal::at_most(columns(2_000) / columns(200), 15.0)
    );
}

fn with_agent(work: impl FnOnce(&Folder, &Agent) -> f64) -> f64 {
    let (vendor, _sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 4);
    let settings = folder.dir.path().join("onceward.toml");
    let text = std::fs::read_to_string(&settings).expect("read");
    std::fs::write(settings, text.replace("[[route]]", NEUTRAL)).expect("written");

    let agent = folder.agent();
    let result = work(&folder, &agent);
    agent.stop();
    result
}

fn row(name: &str, number: usize, minutes: usize) -> String {
    let at =
        jiff::civil::date(2090, 1, 5).at(9, 0, 0, 0) + Duration::from_secs(60 * minutes as u64);
    format!("{name},0102{number:07},{}", at.strftime("%F %R"))
}

/// The text has 600 bytes.
fn upload(folder: &Folder, batch: &str, rows: impl Iterator<Item = String>, flag: &str) {
    let file = folder.dir.path().join("list.csv");
    std::fs::write(
        &file,
        format!("name,phone,time\n{}", Vec::from_iter(rows).join("\n")),
    )
    .expect("written");
    let text = format!("#{{name}} #{{time}} {}", "가".repeat(190));
    let send = [
        "send",
        file.to_str().expect("UTF-8"),
        "--batch",
        batch,
        "--text",
        &text,
        flag,
    ];
    folder.command(
        &[
            &send[..],
            &["--at-column", "time", "--before", "1d", "--update"],
        ]
        .concat(),
    );
    folder.wait_for_ingestion();
}

fn peak(rows: usize) -> f64 {
    with_agent(|folder, agent| {
        let sheet = |shift| {
            (0..rows).map(move |index| row(&format!("고객{index}"), index, index % 500 + shift))
        };
        upload(folder, "visits", sheet(0), "--yes");
        for flag in ["--dry-run", "--dry-run", "--dry-run", "--yes"] {
            upload(folder, "visits", sheet(10), flag);
        }
        agent.usage().1
    })
}

/// Previews a held list under other names and at other times, as an update and as a second list.
fn one_number(rows: usize, slots: usize) -> f64 {
    with_agent(|folder, agent| {
        // No time falls on midnight, which a list takes for a missing time.
        let sheet = |name: &'static str, shift| {
            (0..rows).map(move |index| {
                row(
                    &format!("{name}{index}"),
                    1,
                    4 * (index % slots) + 1 + shift,
                )
            })
        };
        upload(folder, "visits", sheet("A", 0), "--yes");
        folder.command(&["hold", "--batch", "visits"]);

        let before = agent.usage().0;
        for batch in ["visits", "copy"] {
            for (name, shift) in [("A", 0), ("A", 1), ("B", 0), ("B", 1)] {
                upload(folder, batch, sheet(name, shift), "--dry-run");
            }
        }
        agent.usage().0 - before
    })
}

/// The page's screen for the columns of 50 rows.
fn columns(count: usize) -> f64 {
    with_agent(|folder, agent| {
        let cookie = folder.log_in();
        let form = folder.get("/send", &cookie);
        let token = form
            .split(r#"name="token" value=""#)
            .nth(1)
            .and_then(|rest| rest.split('"').next())
            .expect("a token");
        let headings = String::from_iter((0..count).map(|index| format!(",c{index}")));
        let rows = String::from_iter(
            (0..50).map(|index| format!("P,0102{index:07},2090-01-05{}\n", ",x".repeat(count))),
        );
        let part = |name: &str, value: &str| {
            format!("--B\r\nContent-Disposition: form-data; name={name}\r\n\r\n{value}\r\n")
        };
        let file = part(
            r#""file"; filename="a.csv""#,
            &format!("name,phone,day{headings}\n{rows}"),
        );
        let body = part(r#""token""#, token) + &part(r#""start""#, "new") + &file + "--B--";
        let request = format!(
            "POST /send HTTP/1.1\r\nHost: localhost\r\nCookie: {cookie}\r\nConnection: close\r\n\
             Content-Type: multipart/form-data; boundary=B\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        );

        let before = agent.usage().0;
        for _ in 0..3 {
            let (mut stream, mut answer) = (
                UnixStream::connect(folder.dir.path().join("socket")).expect("it listens"),
                String::new(),
            );
            stream
                .write_all(request.as_bytes())
                .and_then(|()| stream.read_to_string(&mut answer))
                .expect("an answer");
            assert!(
                answer.starts_with("HTTP/1.1 200") && answer.contains("50 rows"),
                "{answer}"
            );
        }
        agent.usage().0 - before
    })
}
