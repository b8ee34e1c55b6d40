//! The cost of the queries in `docs/operators/sql.md`, with a short and a long history.

use std::time::Duration;

use rusqlite::{Connection, StatementStatus};

use crate::folder::{Folder, median, ms};
use crate::goal;

const MANUAL: &str = include_str!("../docs/operators/sql.md");

/// Gives the latest messages the number, the key and the batch that the cookbook asks for.
const EXAMPLES: &str = "
    UPDATE inbox SET phone = '+821012345678' WHERE id > (SELECT max(id) FROM inbox) - 3;
    UPDATE inbox SET dedup_key = 'batch:flu:' || id WHERE id > (SELECT max(id) FROM inbox) - 101;
    UPDATE inbox SET dedup_key = 'ORDER_READY:1843' WHERE id = (SELECT max(id) FROM inbox);
    INSERT INTO meta VALUES ('batch:flu', '');
    INSERT INTO opt_out (entry, id, recipient, destination, channel, class, at_ms, keys) VALUES (1, 1, '01012345678', '', '', '', 0, '[]');
    INSERT INTO opt_out_key VALUES ('+821012345678', 1);";
const WITHOUT_OPT_OUT: &str = "DELETE FROM opt_out; DELETE FROM opt_out_key";

struct Cost {
    rows: usize,
    steps: f64,
    ms: f64,
}

fn cost(inbox: &Connection, query: &str) -> Cost {
    let run = || {
        let mut statement = inbox.prepare(query).expect("valid");
        let rows = statement
            .query_map([], |_| Ok(()))
            .expect("it runs")
            .count();
        (rows, statement.get_status(StatementStatus::VmStep))
    };
    let (rows, steps) = run();
    Cost {
        rows,
        steps: steps.into(),
        ms: median((0..15).map(|_| ms(run)).collect()),
    }
}

pub fn compare(short: &Folder, long: &Folder) {
    let inboxes = [short, long].map(|folder| {
        let inbox = folder.open("inbox/inbox.db");
        inbox
            .busy_timeout(Duration::from_secs(60))
            .and_then(|()| inbox.execute_batch(EXAMPLES))
            .expect("changed");
        inbox
    });
    println!(
        "| cookbook, 5,000,000 relative to 50,000 messages | rows | steps for each row | time | ms |\n|---|---|---|---|---|"
    );
    assert!(MANUAL.contains("```sql\n"), "the cookbook has no query");
    for query in MANUAL
        .split("```")
        .filter_map(|block| block.strip_prefix("sql\n"))
    {
        let view = query
            .split("FROM ")
            .nth(1)
            .and_then(|rest| rest.split([' ', ';', '\n']).next())
            .expect("a view");
        let [short, long] = inboxes.each_ref().map(|inbox| cost(inbox, query));
        let for_each_row = |cost: &Cost| cost.steps / cost.rows.max(1) as f64;
        let steps = goal::at_most(for_each_row(&long) / for_each_row(&short), 3.0);
        let time = long.ms / short.ms;
        println!(
            "| `{view}` | {} and {} | {steps} | {time:.2} | {:.1} |",
            short.rows, long.rows, long.ms
        );
    }
    inboxes[1].execute_batch(WITHOUT_OPT_OUT).expect("changed");
}
