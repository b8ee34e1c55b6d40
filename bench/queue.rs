//! The time of `queue` and of the list page, with ten times as many finished rows.

use std::time::Duration;

use crate::folder::{Folder, PAYLOAD, median, ms};
use crate::sink::sink;

const FINISHED: &str = "
    WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?1)
    INSERT INTO outbox (dedup_key, kind, recipient, payload)
    SELECT printf('HISTORY:%09d', i), 'HISTORY', '01012345678', ?2 FROM n";

pub fn run() {
    let [few, many] = [30_000, 300_000].map(measure);
    for (at, name) in ["queue", "the list page"].into_iter().enumerate() {
        println!(
            "{name}: {:.1} ms, and {:.2} times that with ten times the finished rows",
            few[at],
            many[at] / few[at]
        );
    }
}

fn measure(rows: u32) -> [f64; 2] {
    let (vendor, _sink) = sink(Duration::ZERO);
    let folder = Folder::new(vendor, 5);
    folder.fill_history_failing(rows, rows);
    folder
        .outbox()
        .execute(FINISHED, (rows, PAYLOAD))
        .expect("inserted");
    let finish = "INSERT INTO outbox_meta VALUES ('writing', 1); UPDATE outbox SET status = 'SENT';
                  DELETE FROM outbox_meta WHERE key = 'writing'";
    folder.outbox().execute_batch(finish).expect("finished");

    let agent = folder.agent();
    let cookie = folder.log_in();
    let queue = median((0..31).map(|_| ms(|| folder.command(&["queue"]))).collect());
    let page = median(
        (0..31)
            .map(|_| ms(|| folder.get("/list", &cookie)))
            .collect(),
    );
    agent.stop();
    [queue, page]
}
