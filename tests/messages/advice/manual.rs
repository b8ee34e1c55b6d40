//! The manual's procedures on a busy branch. The commands come from its pages.

use std::collections::BTreeSet;
use std::fs;

use regex_lite::Regex;

use super::branch::{Branch, UNDELIVERED, UNKNOWN};
use super::{assert_has, run};
use crate::support::manual;

const OPERATING: &str = "docs/operators/operating.md";
const JOBS: &str = "docs/administrators/other-software.md";
const ROUTINE: &str = "docs/administrators/routine-changes.md";

/// The blocks that are not run here: a page, words that only this block has, and why.
const EXCUSED: [(&str, &str, &str); 12] = [
    (
        "docs/developers/mysql.md",
        "onceward release --job",
        "tests/integrations/jobs/application.rs runs it",
    ),
    (
        ROUTINE,
        "release --all",
        "tests/failures/drills/routine.rs runs it",
    ),
    (
        ROUTINE,
        "cancel - --dry-run",
        "tests/failures/drills/routine.rs runs it",
    ),
    (
        ROUTINE,
        "cancel - --note",
        "tests/failures/drills/routine.rs runs it",
    ),
    (
        "docs/administrators/backup.md",
        "onceward settle --from",
        "tests/failures/drills runs it after each loss",
    ),
    (
        "docs/administrators/safe-branch.md",
        "onceward cancel HELLO:2",
        "packaging/test-page runs it, and it names its messages",
    ),
    (
        "docs/reference/commands.md",
        "onceward settle --from history.xlsx",
        "it has the examples of the operating guide",
    ),
    (
        "docs/reference/commands.md",
        "needs `onceward settle` instead",
        "it only mentions the command",
    ),
    (
        "docs/tutorial.md",
        "onceward settle ORDER_READY:2",
        "tests/repository/tutorial.rs runs it, and it names one message",
    ),
    (
        "docs/reference/commands.md",
        "| onceward cancel -",
        "it cancels exactly the ids that it reads",
    ),
    (
        "docs/reference/commands.md",
        "onceward resend ORDER_READY:7",
        "it has the examples of the operating guide",
    ),
    (
        "docs/developers/api.md",
        "ORDER_READY:1843/settle",
        "tests/operator/same_answers.rs shows that it equals the command",
    ),
];

/// Defines a test for each procedure, and lists their blocks in `PROCEDURES`.
macro_rules! procedures {
    ($($name:ident: $page:expr, $words:expr;)*) => {
        const PROCEDURES: &[(&str, &str)] = &[$(($page, $words)),*];

        mod follow {
            use super::*;
            $(#[test]
            fn $name() {
                super::$name(&block($page, $words));
            })*
        }
    };
}

procedures! {
    correct_a_text: "docs/developers/messages.md", "onceward hold --all";
    cancel_one: "docs/developers/sending.md", "onceward cancel";
    lift_holds_over_the_api: "docs/developers/api.md", "/v1/holds/release";
    hold_and_cancel: OPERATING, "onceward cancel GRADE_RENEWAL";
    settle_each: OPERATING, "--not-sent";
    preview_a_history: OPERATING, "history.xlsx --dry-run";
    settle_in_bulk: OPERATING, "history.xlsx\n";
    replace: OPERATING, "onceward release --replace";
    preview_a_resend: OPERATING, "--from today --dry-run";
    resend: OPERATING, "--from today\n";
    import_old_orders: OPERATING, "--kind ORDER_READY --dry-run";
    cancel_repeats: OPERATING, "cancel --over-limit";
    release_a_campaign: OPERATING, "release --over-limit";
    look_at_a_list: "docs/operators/lists.md", "onceward resend --batch";
    stop_a_list: "docs/operators/lists.md", "onceward cancel --batch";
    release_a_first_run: JOBS, "onceward release --job";
    release_after_a_restore: "docs/administrators/backup.md", "release --restored";
    preview_a_backlog: "docs/operators/offline.md", "--older-than";
}

fn blocks(page: &str) -> Vec<String> {
    let text = fs::read_to_string(manual::path(page)).unwrap();
    let fenced = text.split("```").skip(1).step_by(2);
    fenced
        .map(|block| block.split_once('\n').unwrap().1.to_owned())
        .collect()
}

/// The only block of a page that has these words.
#[track_caller]
fn block(page: &str, words: &str) -> String {
    let mut found = blocks(page);
    found.retain(|block| block.contains(words));
    assert_eq!(found.len(), 1, "blocks of {page} with {words:?}");
    found.remove(0)
}

/// The command in a sentence of a page that has these words.
#[track_caller]
fn inline(page: &str, words: &str) -> String {
    let text = fs::read_to_string(manual::path(page)).unwrap();
    let command = Regex::new(&format!("`((sudo )?onceward [^`]*{words}[^`]*)`")).unwrap();
    command.captures(&text).expect(words)[1].to_owned()
}

/// Runs a block, each of whose commands must succeed.
#[track_caller]
fn follow(branch: &Branch, block: &str) -> String {
    // On a busy branch, a bulk hold meets a colleague's holds, and exits with 1.
    let bulk_hold = Regex::new(r"(?m)^onceward hold --(all|batch).*").unwrap();
    let block = bulk_hold.replace_all(block, "{ $0\n} || [ $$? = 1 ]");
    branch.run(&format!("set -e\n{block}"))
}

#[test]
fn each_block_that_changes_messages_is_run_or_excused() {
    let changes =
        Regex::new(r"(?m)(onceward (--\S+ \S+ )*|/v1/\S+/)(release|resend|settle|cancel)\b")
            .unwrap();
    let changing = |page: &str| {
        let mut found = blocks(page);
        found.retain(|block| changes.is_match(&block.replace("Usage: onceward", "")));
        found
    };

    let excused = EXCUSED.iter().map(|(page, words, _)| (*page, *words));
    let known = BTreeSet::from_iter(
        PROCEDURES
            .iter()
            .copied()
            .chain(excused)
            .map(|(page, words)| (page, block(page, words))),
    );

    let top = manual::path("");
    for page in manual::pages()
        .into_iter()
        .chain(["README.md", "README.ko.md"].map(manual::path))
    {
        let page = page.strip_prefix(&top).unwrap().to_str().unwrap();
        if let Some(english) = page.strip_suffix(".ko.md") {
            let commands =
                |page| Vec::from_iter(changing(page).iter().map(|block| without_prose(block)));
            assert_eq!(commands(page), commands(&format!("{english}.md")), "{page}");
            continue;
        }

        for block in changing(page) {
            assert!(
                known.contains(&(page, block.clone())),
                "{page}: add this block to the procedures, or excuse it:\n{block}"
            );
        }
    }
}

#[test]
fn no_block_lists_something_and_then_changes_it() {
    let looks =
        Regex::new(r"onceward (queue|show|batch|(source|suppress|logins) list)\b|--dry-run")
            .unwrap();
    let changes = Regex::new(
        r"^\s*(sudo )?onceward (release|resend|settle|cancel|erase|send|logins revoke|suppress (add|import|remove)|source (reassign|remove))\b",
    )
    .unwrap();

    for page in manual::pages() {
        for block in blocks(page.to_str().unwrap()) {
            let mut later = block
                .lines()
                .skip_while(|line| !looks.is_match(line) || !line.contains("onceward "))
                .skip(1);
            let change = later.find(|line| changes.is_match(line) && !line.contains("--dry-run"));
            assert_eq!(
                change,
                None,
                "{}: a pasted block runs whole",
                page.display()
            );
        }
    }
}

#[test]
fn no_block_lets_messages_go_that_it_has_stopped_or_only_previewed() {
    let undone = [
        r"onceward pause[\s\S]*onceward resume",
        r"onceward hold[\s\S]*onceward release",
        r"--dry-run[\s\S]*systemctl (enable|start)",
    ];
    let undone = Regex::new(&undone.join("|")).unwrap();
    let under_a_pause = block("docs/developers/messages.md", "onceward hold --all");

    for page in manual::pages() {
        for block in blocks(page.to_str().unwrap()) {
            let is_help = block.contains("Usage: onceward");
            assert!(
                is_help || block == under_a_pause || !undone.is_match(&block),
                "{}: a pasted block runs whole:\n{block}",
                page.display()
            );
        }
    }
}

/// An agent that starts after a failed restore can be empty or reverted, and would send.
#[test]
fn no_block_starts_the_agent_unless_its_restore_has_succeeded() {
    let starts = Regex::new(r"systemctl (enable|start|restart)|compose up").unwrap();
    let mut guarded = 0;

    for page in manual::pages() {
        for block in blocks(page.to_str().unwrap()) {
            let Some((_, rest)) = block.split_once("onceward restore") else {
                continue;
            };
            let Some(start) = starts.find(rest) else {
                continue;
            };

            let between = &rest[..start.start()];
            assert!(
                between.contains(" && ") && !between.contains('\n'),
                "{}: a pasted block runs whole:\n{block}",
                page.display()
            );
            guarded += 1;
        }
    }
    assert!(guarded > 0, "no block restores and starts");
}

/// The words of a block, without the comments and notes that a translation changes.
fn without_prose(block: &str) -> String {
    let prose = Regex::new(r#"#.*|(--note |--operator-hold=)("[^"]*"|'[^']*')"#).unwrap();
    Vec::from_iter(prose.replace_all(block, "$1").split_whitespace()).join(" ")
}

fn correct_a_text(block: &str) {
    let branch = Branch::busy("GRADE_RENEWAL");
    let intended = branch.schedule("GRADE_RENEWAL:17", 120);
    let page = "docs/developers/messages.md";

    follow(&branch, &self::block(page, "onceward pause"));
    branch.edit_settings("Old text", "New text");
    follow(&branch, &self::block(page, "must succeed"));
    follow(&branch, block);
    follow(&branch, &self::block(page, "onceward resume"));
    assert_has(
        &branch.run("onceward show GRADE_RENEWAL:17 --reveal"),
        &["New text"],
    );
    branch.sends(&[&intended]);
}

fn cancel_one(block: &str) {
    let branch = Branch::busy("GRADE_RENEWAL");
    let other = branch.schedule("GRADE_RENEWAL:17", 120);
    branch.schedule("GRADE_RENEWAL:18", 120);

    follow(&branch, block);
    branch.sends(&[&other]);
}

fn lift_holds_over_the_api(block: &str) {
    let branch = Branch::busy("GRADE_RENEWAL");
    let intended = branch.schedule("GRADE_RENEWAL:17", 120);
    follow(
        &branch,
        "onceward hold --all --kind GRADE_RENEWAL --note 'wrong price'",
    );

    let quoted = Vec::from_iter(block.split('\'').skip(1).step_by(2));
    let response = branch.post_to_api(
        quoted[0].strip_prefix("http://localhost").unwrap(),
        quoted[1],
    );
    assert_has(&response, &["HTTP/1.1 200", r#""note":"wrong price""#]);
    branch.sends(&[&intended]);
}

fn hold_and_cancel(block: &str) {
    let branch = Branch::busy("GRADE_RENEWAL");
    let [_, early, rest] =
        [17, 18, 19].map(|number| branch.schedule(&format!("GRADE_RENEWAL:{number}"), 120));

    follow(&branch, &self::block(OPERATING, "onceward hold --all"));
    follow(&branch, block);
    branch.reaches(&early, "DELIVERED");
    branch.sends(&[&early, &rest]);
}

/// Messages in ERROR, which the vendor accepts from now on.
fn unknown_outcomes(branch: &mut Branch) -> [String; 3] {
    let ids = [1843, 1844, 1845].map(|order| {
        branch.order(
            &format!("ORDER_READY:{order}"),
            &branch.customer(UNKNOWN),
            "Ready",
        )
    });
    for id in &ids {
        branch.reaches(id, "ERROR");
    }

    branch.world.faults(&[]);
    branch.begin();
    ids
}

fn settle_each(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    let [_, _, never_received] = unknown_outcomes(&mut branch);
    branch.world.outwait_requests();

    follow(&branch, block);
    branch.sends(&[&never_received]);
}

fn settle_in_bulk(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    let ids = unknown_outcomes(&mut branch);
    branch.world.write(
        "history.csv",
        &format!("메시지 ID,결과\n{},성공\n{},실패\n", ids[0], ids[1]),
    );

    follow(&branch, &block.replace(".xlsx", ".csv"));
    assert_eq!(
        ids.map(|id| branch.world.status(&id)),
        ["SENT", "FAILED", "ERROR"]
    );
    branch.sends(&[]);
}

fn replace(block: &str) {
    let branch = Branch::busy("ORDER_READY");
    branch.schedule("ORDER_READY:7", 120);
    let correction = branch.order("ORDER_READY:7", &branch.customer(""), "Corrected");

    follow(&branch, block);
    branch.sends(&[&correction]);
}

fn resend(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    // It was queued hours before it failed.
    let payload = serde_json::json!({"text": "Reminder"});
    let failed = branch.insert(
        "ORDER_READY:7",
        &branch.customer(UNDELIVERED),
        &payload,
        Some(170),
    );
    branch.sends(&[&failed]);
    branch.reaches(&failed, "UNDELIVERED");
    branch.begin();

    let said = follow(&branch, block);
    assert_has(
        &said,
        &[
            "2 messages were skipped",
            "its number is invalid",
            "a newer version is waiting",
        ],
    );
    branch.sends_only(&[&branch.newest("ORDER_READY:7")]);
}

fn preview_a_history(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    let [id, ..] = unknown_outcomes(&mut branch);
    branch
        .world
        .write("history.csv", &format!("메시지 ID,결과\n{id},성공\n"));

    follow(&branch, &block.replace(".xlsx", ".csv"));
    assert_eq!(branch.world.status(&id), "ERROR");
}

fn preview_a_resend(block: &str) {
    let branch = Branch::busy("ORDER_READY");

    follow(&branch, block);
    branch.sends(&[]);
}

fn import_old_orders(preview: &str) {
    let branch = Branch::quiet("ORDER_READY");
    let order = |key: &str| branch.order(key, &branch.customer(""), "Ready");

    follow(&branch, &inline(OPERATING, "pause"));
    let imported = ["ORDER_READY:1", "ORDER_READY:2"].map(order);
    branch.reaches(&imported[1], "PENDING");
    assert_has(&follow(&branch, preview), &["2 messages would"]);

    follow(&branch, &preview.replace("--dry-run", ""));
    follow(&branch, &inline(OPERATING, "resume"));
    for id in &imported {
        assert_eq!(branch.world.status(id), "CANCELLED");
    }
    branch.sends(&[&order("ORDER_READY:1842")]);
}

fn cancel_repeats(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    let repeat = branch.involve("by:repeat");

    follow(&branch, block);
    assert_eq!(branch.world.status(&repeat), "CANCELLED");
    branch.sends(&[]);
}

fn release_a_campaign(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    let campaign = branch.involve("by:total");

    follow(&branch, block);
    branch.sends(&[&campaign]);
}

fn look_at_a_list(block: &str) {
    let branch = Branch::busy("LIST");

    follow(&branch, block);
    branch.sends(&[]);
}

fn stop_a_list(block: &str) {
    let branch = Branch::busy("LIST");

    let hold = self::block("docs/operators/lists.md", "onceward hold --batch");
    follow(&branch, &hold);
    follow(&branch, block);
    branch.sends_only(&[&branch.row("Ann")]);
}

fn release_a_first_run(block: &str) {
    let branch = Branch::busy("ORDER_READY");
    branch.job("shipped", &[("shipped:1", &branch.customer(""), "Shipped")]);

    follow(&branch, block);
    branch.sends(&[&branch.newest("shipped:1")]);
}

fn preview_a_backlog(block: &str) {
    let branch = Branch::busy("REMINDER_VISIT");

    follow(&branch, block);
    branch.sends(&[]);
}

#[test]
fn drop_a_first_run_and_replace_all_corrections() {
    let mut branch = Branch::busy("ORDER_READY");
    let customer = branch.customer("");
    branch.job("shipped", &[("shipped:1", &customer, "Shipped")]);
    follow(&branch, &inline(JOBS, "cancel --job"));
    branch.job("shipped", &[("shipped:1", &customer, "Reworded")]);
    let correction = branch.involve("by:corrected");

    let preview = run(&branch.world, 64, "onceward release --all --replace");
    assert_has(
        &preview,
        &["1 message would be released", "2 messages would be skipped"],
    );
    let said = branch.run("onceward release --all --replace --yes");
    assert_has(
        &said,
        &[&format!(
            "{}: skipped, because its original was cancelled",
            branch.newest("shipped:1")
        )],
    );
    branch.sends(&[&correction]);
}

fn release_after_a_restore(block: &str) {
    let mut branch = Branch::busy("ORDER_READY");
    let restored = branch.involve("by:restored");

    follow(&branch, &format!("{} --yes", block.trim()));
    branch.sends(&[&restored]);
}
