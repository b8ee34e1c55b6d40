//! The log, the merge and the search neither miss an opt-out nor lift one by mistake.

use rusqlite::Result;

use super::head::HeadReader;
use super::*;
use crate::model::message::LogPosition;
use crate::model::recipient::{self, Region};
use crate::store::db;
use crate::store::inbox::opt_outs::alias::Salts;
use crate::store::inbox::opt_outs::{Change, Entry, Identity, Update};
use crate::store::inbox::tests::{NOW_MS, inbox_with, new_turn};

const NUMBER: &str = "01000000001";
const OTHER_NUMBER: &str = "01000000002";
const KOREA: &[Region] = &[Region::KOREA];
/// The position of an empty log.
const START: LogPosition = LogPosition { seq: 0, token: 0 };

fn schema() -> String {
    [db::schema("outbox"), db::schema("opt-outs")].concat()
}

fn britain() -> Region {
    "GB".parse().expect("a region")
}

fn row(recipient: &str) -> OptOutRow {
    OptOutRow::new(recipient, &OptOut::default(), None, NOW_MS)
}

/// An outbox with an opt-out of everything for each of these recipients.
fn outbox_with(recipients: &[&str]) -> Result<Connection> {
    let outbox = Connection::open_in_memory()?;
    outbox.execute_batch(&schema())?;

    for recipient in recipients {
        rows::insert(&outbox, &row(recipient))?;
    }
    Ok(outbox)
}

/// An inbox whose index has applied the whole log.
fn inbox_after(outbox: &Connection) -> Result<Connection> {
    let batch = log::read(outbox, START, KOREA)?;
    let update = Update::Apply {
        changes: batch.changes,
        cursor: batch.cursor,
    };

    inbox_with(|turn| turn.update_opt_outs(&update))
}

fn head(outbox: &Connection) -> Result<LogPosition> {
    Ok(log::head(outbox)?.expect("the log has an entry"))
}

/// The log after `cursor`: `+` for an addition and `-` for a removal, each with its recipient.
fn changes(outbox: &Connection, cursor: LogPosition) -> Result<Vec<String>> {
    let describe = |change| match change {
        Change::Add(Entry { row, .. }) => format!("+{}", row.identity.recipient.lossy()),
        Change::Remove { row, .. } => format!("-{}", row.identity.recipient.lossy()),
    };
    Ok(log::read(outbox, cursor, KOREA)?
        .changes
        .into_iter()
        .map(describe)
        .collect())
}

/// Fills one batch of the log with entries that change nothing.
fn pad_log(outbox: &Connection) -> Result<()> {
    outbox.execute_batch(&format!(
        "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {BATCH})
         INSERT INTO suppress_log (action, id, recipient, destination, channel, class) SELECT 'REMOVE', 0, 'x', '', '', '' FROM n"
    ))
}

fn search(outbox: &Connection, inbox: Option<&Connection>, recipient: &str) -> Result<Matches> {
    Matches::of_recipients(outbox, inbox, Region::KOREA, &[recipient])
}

fn is_found(outbox: &Connection, inbox: Option<&Connection>, recipient: &str) -> Result<bool> {
    let keys = recipient::keys(recipient, Region::KOREA);
    Ok(!search(outbox, inbox, recipient)?.scopes(&keys).is_empty())
}

/// The recipient and the time of each row, oldest row first.
fn listed(outbox: &Connection) -> Result<Vec<(String, i64)>> {
    let rows = list(outbox, i64::MAX, 99)?.into_iter().rev();
    Ok(rows
        .map(|row| (row.recipient, row.at_ms - NOW_MS))
        .collect())
}

#[test]
fn the_head_changes_with_the_list_whichever_part_of_the_log_is_lost() -> Result<()> {
    for (loss, change) in [
        ("", "INSERT INTO suppress (recipient) VALUES ('b')"),
        (
            "DROP TRIGGER suppress_log_insert",
            "INSERT INTO suppress (recipient) VALUES ('b')",
        ),
        (
            "DROP TRIGGER suppress_log_update",
            "UPDATE suppress SET recipient = 'b'",
        ),
        ("DROP TRIGGER suppress_log_delete", "DELETE FROM suppress"),
    ] {
        let folder = tempfile::tempdir().expect("a folder");
        let path = folder.path().join("outbox.db");
        let outbox = db::create(&path, &schema()).expect("created");
        rows::insert(&outbox, &row("a"))?;
        let mut reader = HeadReader::open(&path).expect("opens");
        assert!(reader.read()?.has_log);

        outbox.execute_batch(loss)?;
        let before = reader.read()?;
        assert_eq!(reader.read()?, before);
        assert_eq!(before.has_log, loss.is_empty());

        outbox.execute_batch(change)?;
        assert_ne!(reader.read()?, before, "{loss}");
    }
    Ok(())
}

#[test]
fn a_log_that_does_not_continue_from_the_cursor_asks_for_a_merge() -> Result<()> {
    for (damage, continues) in [
        ("", true),
        ("UPDATE suppress_log SET token = 1 WHERE seq = 0", false),
        ("DELETE FROM suppress_log WHERE seq = 0", false),
        ("DELETE FROM suppress_log WHERE seq = 1", false),
        (
            "UPDATE suppress_log SET action = 'MERGE' WHERE seq = 1",
            false,
        ),
    ] {
        let outbox = outbox_with(&["a", "b", "c"])?;
        outbox.execute_batch(damage)?;

        let expected = continues.then_some(head(&outbox)?);
        assert_eq!(
            log::read(&outbox, START, KOREA)?.cursor,
            expected,
            "{damage}"
        );
    }
    Ok(())
}

#[test]
fn a_removal_in_the_log_of_another_copy_lifts_nothing() -> Result<()> {
    let cursor = head(&outbox_with(&["a"])?)?;
    let other_copy = outbox_with(&["a"])?;
    other_copy.execute_batch("DELETE FROM suppress")?;

    assert_eq!(changes(&other_copy, cursor)?, [""; 0]);
    Ok(())
}

#[test]
fn marking_removals_as_audited_turns_no_addition_into_one() -> Result<()> {
    let outbox = outbox_with(&["a"])?;
    rows::delete(&outbox, &row("a").identity, NOW_MS)?;
    rows::insert(&outbox, &row("b"))?;

    log::mark_audited(&outbox, 2)?;
    assert_eq!(changes(&outbox, START)?, ["+a", "-a", "+b"]);
    Ok(())
}

#[test]
fn only_a_cursor_of_this_log_trims_it_and_only_up_to_itself() -> Result<()> {
    let outbox = outbox_with(&["a", "b"])?;
    let cursor = head(&outbox)?;
    rows::insert(&outbox, &row("c"))?;

    log::trim(
        &outbox,
        LogPosition {
            token: !cursor.token,
            ..cursor
        },
    )?;
    assert_eq!(changes(&outbox, START)?, ["+a", "+b", "+c"]);

    log::trim(&outbox, cursor)?;
    assert_eq!(changes(&outbox, cursor)?, ["+c"]);
    Ok(())
}

#[test]
fn a_statement_affects_only_the_row_with_the_same_four_columns() -> Result<()> {
    let outbox = outbox_with(&["other"])?;
    outbox.execute_batch(&format!(
        "INSERT INTO suppress (recipient, destination, channel, class, at_ms)
         VALUES ('a', 'd', '', '', {NOW_MS}), ('a', '', 'sms', '', {NOW_MS}), ('a', '', '', 'ADVERTISING', {NOW_MS})"
    ))?;
    let others = listed(&outbox)?;
    let own = row("a");

    assert!(!rows::exists(&outbox, &own.identity)?);
    assert_eq!(rows::merge(&outbox, std::slice::from_ref(&own))?, 1);
    rows::set_time(&outbox, &own.identity, NOW_MS + 1)?;
    assert!(rows::delete(&outbox, &own.identity, i64::MAX)?);
    assert_eq!(listed(&outbox)?, others);
    Ok(())
}

#[test]
fn a_merge_keeps_the_later_time_and_passes_over_an_invalid_row() -> Result<()> {
    let outbox = outbox_with(&["older", "newer"])?;
    let later_by = |recipient, ms| OptOutRow {
        at_ms: NOW_MS + ms,
        ..row(recipient)
    };

    let merged = [
        later_by("older", 1),
        later_by("newer", -1),
        row(""),
        row("new"),
    ];
    assert_eq!(rows::merge(&outbox, &merged)?, 1);
    assert_eq!(
        listed(&outbox)?,
        [("older".into(), 1), ("newer".into(), 0), ("new".into(), 0)]
    );
    Ok(())
}

#[test]
fn a_merge_that_cannot_write_fails() -> Result<()> {
    let outbox = outbox_with(&[])?;
    outbox.execute_batch("DROP TABLE suppress_log")?;

    assert!(rows::merge(&outbox, &[row("a")]).is_err());
    Ok(())
}

#[test]
fn a_copy_has_every_page_and_the_regions_of_its_numbers() -> Result<()> {
    let from = outbox_with(&[])?;
    from.execute_batch(&format!(
        "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < {BATCH})
         INSERT INTO suppress (id, recipient) SELECT i - 5, 'id' || i FROM n"
    ))?;
    rows::remember_regions(&from, &[britain()])?;
    let mut to = outbox_with(&[])?;

    assert_eq!(copy(&from, &mut to)?, BATCH as usize + 1);
    assert_eq!(rows::regions(&to)?, [britain()]);
    Ok(())
}

#[test]
fn a_merge_of_the_index_has_every_page_and_the_regions_of_its_numbers() -> Result<()> {
    let inbox = new_turn()?;
    inbox.execute_batch(&format!(
        "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n WHERE i < {BATCH})
         INSERT INTO opt_out (id, recipient, destination, channel, class, at_ms, keys) SELECT i, 'id' || i, '', '', '', 0, '[]' FROM n"
    ))?;
    inbox.update_opt_outs(&Update::RememberRegions(vec![britain()]))?;
    let outbox = outbox_with(&[])?;

    assert_eq!(rows::merge_index(&outbox, &inbox)?, BATCH as usize + 1);
    assert_eq!(rows::regions(&outbox)?, [britain()]);
    Ok(())
}

#[test]
fn a_search_sees_what_the_index_has_not_applied_yet() -> Result<()> {
    let outbox = outbox_with(&["kept", "removed"])?;
    let inbox = inbox_after(&outbox)?;
    pad_log(&outbox)?;
    assert!(log::read(&outbox, START, KOREA)?.has_more);
    rows::insert(&outbox, &row("added"))?;
    rows::delete(&outbox, &row("removed").identity, NOW_MS)?;

    let matches = Matches::of_recipients(
        &outbox,
        Some(&inbox),
        Region::KOREA,
        &["kept", "removed", "added"],
    )?;
    assert_eq!(
        Vec::from_iter(matches.rows().map(|row| row.identity.recipient.lossy())),
        ["added", "kept"]
    );
    Ok(())
}

#[test]
fn a_search_reads_both_files_if_the_log_cannot_be_trusted() -> Result<()> {
    for damage in [
        "UPDATE suppress_log SET token = 1",
        "DROP TRIGGER suppress_log_insert",
    ] {
        let inbox = inbox_after(&outbox_with(&[NUMBER])?)?;
        inbox.execute_batch("UPDATE opt_out_cursor SET seq = 0, token = 0")?;
        let outbox = outbox_with(&[])?;
        outbox.execute_batch(damage)?;
        rows::insert(&outbox, &row(OTHER_NUMBER))?;

        assert!(is_found(&outbox, Some(&inbox), NUMBER)?, "{damage}");
        assert!(is_found(&outbox, Some(&inbox), OTHER_NUMBER)?, "{damage}");
    }
    Ok(())
}

#[test]
fn a_search_gives_an_opt_out_the_later_of_its_times() -> Result<()> {
    let outbox = outbox_with(&[NUMBER])?;
    let mut matches = search(&outbox, None, NUMBER)?;
    matches.add(OptOutRow {
        at_ms: 0,
        ..row(NUMBER)
    });

    assert_eq!(
        Vec::from_iter(matches.rows().map(|row| row.at_ms)),
        [NOW_MS]
    );
    Ok(())
}

#[test]
fn a_search_reads_numbers_in_the_regions_that_either_file_remembers() -> Result<()> {
    let outbox = outbox_with(&["07400 123456"])?;
    assert!(!is_found(&outbox, None, "+447400123456")?);

    let inbox = new_turn()?;
    inbox.update_opt_outs(&Update::RememberRegions(vec![britain()]))?;
    let regions = search::regions(&outbox, Some(&inbox), "US".parse().expect("a region"))?;
    assert_eq!(
        Vec::from_iter(regions.iter().map(|region| region.as_str())),
        ["US", "GB", "KR"]
    );

    rows::remember_regions(&outbox, &[britain()])?;
    assert!(is_found(&outbox, None, "+447400123456")?);
    Ok(())
}

#[test]
fn a_removal_lifts_every_spelling_but_no_other_scope_and_nobody_elses_opt_out() -> Result<()> {
    let shared = "01000000001 01000000002";
    let outbox = outbox_with(&[
        NUMBER,
        "+82 10-0000-0001",
        "tel:010-0000-0001",
        shared,
        "newer",
    ])?;
    let only_texts = OptOut {
        channel: "sms".into(),
        ..OptOut::default()
    };
    rows::insert(&outbox, &OptOutRow::new(NUMBER, &only_texts, None, NOW_MS))?;
    let lift = |text, until_ms| -> Result<Vec<Identity>> {
        search(&outbox, None, text)?.delete(&outbox, text, &OptOut::default(), until_ms)
    };

    assert_eq!(lift(OTHER_NUMBER, NOW_MS)?, []);
    assert_eq!(lift("newer", NOW_MS - 1)?, []);
    assert_eq!(lift(NUMBER, NOW_MS)?.len(), 3);
    assert_eq!(lift(shared, NOW_MS)?, [row(shared).identity]);
    assert_eq!(count(&outbox)?, 2);
    Ok(())
}

#[test]
fn a_removal_does_not_lift_a_number_that_matches_only_by_an_unlikely_reading() -> Result<()> {
    let outbox = outbox_with(&["07400 123456"])?;
    rows::remember_regions(&outbox, &[britain()])?;
    let mut matches = search(&outbox, None, "+447400123456")?;
    assert_eq!(matches.rows().count(), 1);

    assert_eq!(
        matches.delete(&outbox, "+447400123456", &OptOut::default(), NOW_MS)?,
        []
    );
    Ok(())
}

#[test]
fn outside_korea_a_removal_lifts_another_spelling_and_a_shared_row_by_its_text() -> Result<()> {
    let shared = "07400 123457, 07400 123458";
    let outbox = outbox_with(&["07400 123456", shared])?;

    for (text, lifted) in [("+447400123456", 1), ("07400 123457", 0), (shared, 1)] {
        let mut matches = Matches::of_recipients(&outbox, None, britain(), &[text])?;
        assert_eq!(
            matches
                .delete(&outbox, text, &OptOut::default(), NOW_MS)?
                .len(),
            lifted,
            "{text}"
        );
    }
    Ok(())
}

#[test]
fn outside_korea_a_removal_of_a_korean_number_does_not_lift_a_local_one() -> Result<()> {
    let outbox = outbox_with(&["02079460000"])?;
    let mut matches = Matches::of_recipients(&outbox, None, britain(), &["+822079460000"])?;
    assert_eq!(matches.rows().count(), 1);

    assert_eq!(
        matches.delete(&outbox, "+822079460000", &OptOut::default(), NOW_MS)?,
        []
    );
    Ok(())
}

#[test]
fn an_erased_recipient_is_found_and_lifted_under_the_alias() -> Result<()> {
    let key = &recipient::keys(NUMBER, Region::KOREA)[0];
    let with_salt = |character: &str| format!("erased:{0}:{0}", character.repeat(32));
    let outbox = outbox_with(&[&with_salt("0"), &with_salt("a")])?; // an alias has no digits
    let [alias] =
        <[String; 1]>::try_from(Salts::in_suppress(&outbox)?.aliases(key)).expect("one salt");
    rows::insert(&outbox, &row(&alias))?;
    assert!(is_found(&outbox, None, NUMBER)?);

    let lifted =
        search(&outbox, None, NUMBER)?.delete(&outbox, NUMBER, &OptOut::default(), NOW_MS)?;
    assert_eq!(lifted, [row(&alias).identity]);
    Ok(())
}
