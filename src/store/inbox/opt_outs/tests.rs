//! The index finds every opt-out of a recipient, and loses none.

use rusqlite::Result;

use super::reported::ReportedOptOut;
use super::*;
use crate::base::clock::DAY_MS;
use crate::config::Settings;
use crate::model::lifecycle::Status;
use crate::model::message::DestinationName;
use crate::model::recipient;
use crate::model::reports::{OptOutScope, VendorOptOut};
use crate::policy::opt_out_validity::Defect;
use crate::store::inbox::Fact;
use crate::store::inbox::tests::*;

/// The recipient of [`message`].
const NUMBER: &str = "01000000001";
const OTHER_NUMBER: &str = "01000000002";
/// A British number, which is no Korean one.
const BRITISH: &str = "07400 123456";

fn britain() -> Region {
    "GB".parse().expect("a region")
}

fn scope(destination: &str, channel: &str, class: &str) -> OptOut {
    OptOut {
        destination: destination.into(),
        channel: channel.into(),
        class: class.into(),
        job: None,
    }
}

fn row(recipient: &str, scope: &OptOut) -> OptOutRow {
    OptOutRow::new(recipient, scope, None, NOW_MS)
}

fn add(turn: &Turn<'_>, recipient: &str, scope: &OptOut) -> Result<()> {
    turn.add_opt_out(&Entry::new(row(recipient, scope), &[Region::KOREA]))
}

fn remove(turn: &Turn<'_>, row: OptOutRow) -> Result<()> {
    turn.apply_opt_outs(
        &[Change::Remove {
            row,
            is_audited: true,
        }],
        None,
    )
}

fn to(recipient: &str, id: &str) -> Message {
    Message {
        recipient: recipient.into(),
        ..message(id)
    }
}

fn scopes_of(turn: &Turn<'_>, recipient: &str) -> Result<Vec<OptOut>> {
    of_recipient(turn, &to(recipient, "any"), Region::KOREA)
}

fn is_blocked(turn: &Turn<'_>, recipient: &str) -> Result<bool> {
    Ok(!scopes_of(turn, recipient)?.is_empty())
}

fn all_rows(turn: &Turn<'_>) -> Result<Vec<OptOutRow>> {
    page(turn, &mut 0, 99)
}

/// Imports one entry of a vendor's list.
fn import(turn: &Turn<'_>, recipient: &str, scope: OptOutScope, entry: &str) -> Result<()> {
    let opt_out = VendorOptOut {
        recipient: recipient.into(),
        scope,
        entry: entry.into(),
    };
    turn.take_vendor_opt_outs(&DestinationName::new("d"), &[opt_out], Region::KOREA)
}

fn destinations(names: [&str; 2]) -> Settings {
    let [first, second] = names;
    let text = format!(
        "[[destination]]\nname = '{first}'\ntype = 'http'\nurl = 'https://first.example'
         [[destination]]\nname = '{second}'\ntype = 'http'\nurl = 'https://second.example'"
    );
    text.parse().expect("valid")
}

#[test]
fn an_opt_out_blocks_its_own_number_in_every_spelling_and_no_other() -> Result<()> {
    let turn = new_turn()?;
    add(&turn, "+82 10-0000-0001", &OptOut::default())?;

    assert!(is_blocked(&turn, NUMBER)?);
    assert!(!is_blocked(&turn, OTHER_NUMBER)?);
    Ok(())
}

#[test]
fn a_number_is_indexed_under_every_region_that_the_agent_has_had() -> Result<()> {
    let turn = new_turn()?;
    let regions = [Region::KOREA, britain()];
    turn.add_opt_out(&Entry::new(row(BRITISH, &OptOut::default()), &regions))?;
    assert!(is_blocked(&turn, "+447400123456")?);

    // An update of the row does not narrow that.
    add(&turn, BRITISH, &OptOut::default())?;
    assert!(is_blocked(&turn, "+447400123456")?);
    Ok(())
}

#[test]
fn a_change_affects_only_the_opt_out_with_the_same_four_columns() -> Result<()> {
    let turn = new_turn()?;
    let own = row(NUMBER, &OptOut::default());
    let others = [
        scope("d", "", ""),
        scope("", "sms", ""),
        scope("", "", "ADVERTISING"),
    ];
    for scope in &others {
        add(&turn, NUMBER, scope)?;
    }
    add(&turn, OTHER_NUMBER, &OptOut::default())?;
    add(&turn, NUMBER, &OptOut::default())?;

    let renewed = OptOutRow {
        at_ms: NOW_MS + 1,
        ..own.clone()
    };
    turn.add_opt_out(&Entry::new(renewed, &[Region::KOREA]))?;
    let later_by = Vec::from_iter(all_rows(&turn)?.iter().map(|row| row.at_ms - NOW_MS));
    assert_eq!(later_by, [0, 0, 0, 0, 1]);

    remove(&turn, own)?;
    let left = scopes_of(&turn, NUMBER)?;
    assert!(others.iter().all(|scope| left.contains(scope)) && !left.contains(&OptOut::default()));
    assert!(is_blocked(&turn, OTHER_NUMBER)?);
    Ok(())
}

#[test]
fn a_new_opt_out_comes_after_every_position_that_was_published() -> Result<()> {
    let turn = new_turn()?;
    add(&turn, "first", &OptOut::default())?;
    add(&turn, "second", &OptOut::default())?;
    let mut published = 0;
    assert_eq!(page(&turn, &mut published, 9)?.len(), 2);
    assert!(page(&turn, &mut published, 9)?.is_empty());

    remove(&turn, row("second", &OptOut::default()))?;
    remove(&turn, row("first", &OptOut::default()))?;
    add(&turn, "third", &OptOut::default())?;
    assert_eq!(page(&turn, &mut published, 9)?.len(), 1);
    Ok(())
}

#[test]
fn everything_is_published_again_to_another_outbox_or_in_another_epoch() -> Result<()> {
    let turn = new_turn()?;
    turn.store_published_cursor("shop", "12", 7)?;

    for (source, epoch, entry) in [
        ("shop", "12", 7),
        ("shop", "13", 0),
        ("shop", "1", 0),
        ("other", "12", 0),
    ] {
        assert_eq!(
            published::cursor(&turn, source, epoch)?,
            entry,
            "{source} {epoch}"
        );
    }
    Ok(())
}

#[test]
fn an_opt_out_follows_its_destination_to_a_new_name() -> Result<()> {
    let turn = new_turn()?;
    let before = destinations(["old", "other"]);
    turn.open_account(&before.destinations[0])?;
    turn.note_names(&before)?;
    add(&turn, NUMBER, &scope("old", "", ""))?;

    let after = destinations(["d", "other"]);
    turn.follow_renames(&after)?;
    assert!(consent::judge(&scopes_of(&turn, NUMBER)?, &message("a")).is_some());
    assert!(defective_rows(&turn, &after)?.is_empty());
    Ok(())
}

#[test]
fn a_moved_message_is_covered_by_the_opt_outs_of_its_origin_and_no_others() -> Result<()> {
    let turn = new_turn()?;
    add(&turn, NUMBER, &scope("first", "", ""))?;

    for (origin, is_covered) in [("first", true), ("third", false)] {
        let moved = message(origin);
        turn.establish(Fact::FailedOver, moved.message_id.as_str(), origin)?;

        let scopes = of_recipient(&turn, &moved, Region::KOREA)?;
        assert_eq!(
            consent::judge(&scopes, &moved).is_some(),
            is_covered,
            "{origin}"
        );
    }
    Ok(())
}

#[test]
fn an_erased_recipient_stays_blocked_under_the_salt_of_every_agent() -> Result<()> {
    let turn = new_turn()?;
    for no_alias in [
        "erased:a",
        "erased:b:c",
        &format!("erased:{}:", "a".repeat(32)),
    ] {
        add(&turn, no_alias, &OptOut::default())?;
    }
    for (letter, number) in [("a", NUMBER), ("c", OTHER_NUMBER)] {
        let key = &recipient::keys(number, Region::KOREA)[0];
        add(
            &turn,
            &alias::alias(&letter.repeat(32), key),
            &OptOut::default(),
        )?;
    }
    add(
        &turn,
        &format!("erased:{}:{}", "0".repeat(32), "0".repeat(32)),
        &OptOut::default(),
    )?;

    assert!(is_blocked(&turn, NUMBER)? && is_blocked(&turn, OTHER_NUMBER)?);
    assert!(!is_blocked(&turn, "01000000003")?);
    assert_eq!(alias::Salts::in_index(&turn)?.aliases("any").len(), 2);
    Ok(())
}

#[test]
fn a_damaged_alias_is_an_error_and_not_an_endless_search() -> Result<()> {
    let turn = new_turn()?;
    add(&turn, "erased:a", &OptOut::default())?;
    turn.execute_batch("UPDATE opt_out SET recipient = recipient || CAST(x'00ff' AS TEXT)")?;

    assert!(scopes_of(&turn, NUMBER).is_err());
    Ok(())
}

#[test]
fn a_damaged_row_of_the_index_is_reported() -> Result<()> {
    let turn = new_turn()?;
    add(&turn, NUMBER, &OptOut::default())?;
    turn.execute_batch("UPDATE opt_out SET shape = 'damaged'")?;

    assert_eq!(
        defective_rows(&turn, &destinations(["d", "other"]))?.len(),
        1
    );
    Ok(())
}

#[test]
fn an_opt_out_that_cannot_match_is_reported() -> Result<()> {
    let only_phones = "[[destination]]\nname = 'd'\ntype = 'bizppurio'\naccount = 'a'\npassword = 'env:P'\nfrom = '02'";
    let settings: Settings = only_phones.parse().expect("valid");
    let alias = alias::alias(&"a".repeat(32), "key");

    for (recipient, scope, defects) in [
        (NUMBER, scope("d", "sms", ""), &[][..]),
        (&alias, OptOut::default(), &[]),
        (" ", OptOut::default(), &[Defect::Unreadable]),
        (
            "010-****-0001",
            OptOut::default(),
            &[Defect::NotAPhoneNumber],
        ),
        (NUMBER, scope("misspelled", "", ""), &[Defect::Destination]),
        (NUMBER, scope("", "sms,kakao", ""), &[Defect::Channel]),
    ] {
        let turn = new_turn()?;
        add(&turn, recipient, &scope)?;

        let found = Vec::from_iter(
            defective_rows(&turn, &settings)?
                .iter()
                .map(|rows| rows.defect),
        );
        assert_eq!(found, defects, "{recipient} {scope:?}");
    }
    Ok(())
}

#[test]
fn an_import_restores_a_removed_opt_out_only_for_a_new_entry() -> Result<()> {
    let turn = new_turn()?;
    import(&turn, NUMBER, OptOutScope::TEXTS, "1")?;

    for (scope, entry, is_new) in [
        (OptOutScope::TEXTS, "1", false),
        (OptOutScope::TEXTS, "2", true),
        (OptOutScope::ADVERTISING, "1", true),
    ] {
        for row in all_rows(&turn)? {
            remove(&turn, row)?;
        }
        import(&turn, NUMBER, scope, entry)?;
        assert_eq!(is_blocked(&turn, NUMBER)?, is_new, "{scope:?} {entry}");
    }

    import(&turn, OTHER_NUMBER, OptOutScope::TEXTS, "1")?;
    assert!(is_blocked(&turn, OTHER_NUMBER)?);
    Ok(())
}

#[test]
fn an_import_adds_an_opt_out_unless_the_index_has_the_very_same() -> Result<()> {
    let mut turn = new_turn()?;
    for scope in [
        scope("d", "sms", ""),
        scope("", "at", ""),
        scope("", "sms", "ADVERTISING"),
    ] {
        add(&turn, NUMBER, &scope)?;
    }
    add(&turn, OTHER_NUMBER, &scope("", "sms", ""))?;

    for entry in ["1", "2"] {
        turn.now_ms += 1;
        import(&turn, NUMBER, OptOutScope::TEXTS, entry)?;
    }
    let later_by = Vec::from_iter(all_rows(&turn)?.iter().map(|row| row.at_ms - NOW_MS));
    assert_eq!(later_by, [0, 0, 0, 0, 1]);
    Ok(())
}

#[test]
fn a_recipient_that_suppress_would_refuse_is_not_imported() -> Result<()> {
    let turn = new_turn()?;
    import(&turn, "", OptOutScope::TEXTS, "1")?;
    import(&turn, &"x".repeat(201), OptOutScope::TEXTS, "2")?;

    assert!(ReportedOptOut::pending(&turn, 9)?.is_empty());
    Ok(())
}

#[test]
fn an_entry_is_forgotten_only_once_it_is_copied_and_no_longer_listed() -> Result<()> {
    let mut turn = new_turn()?;
    let list = |turn: &Turn<'_>, name| import(turn, name, OptOutScope::TEXTS, name);
    list(&turn, "still listed")?;
    list(&turn, "no longer listed")?;
    let copied = ReportedOptOut::pending(&turn, 9)?;
    list(&turn, "not copied")?;
    turn.mark_opt_outs_copied(&copied)?;
    for opt_out in copied {
        remove(&turn, opt_out.row())?;
    }

    turn.now_ms += 400 * DAY_MS;
    list(&turn, "still listed")?;
    turn.execute(
        "INSERT INTO day VALUES ('the oldest day', ?1, 0)",
        [turn.now_ms],
    )?;
    turn.forget_reported_opt_outs(9)?;
    assert_eq!(ReportedOptOut::pending(&turn, 9)?.len(), 1);

    for (name, is_forgotten) in [("still listed", false), ("no longer listed", true)] {
        list(&turn, name)?;
        assert_eq!(is_blocked(&turn, name)?, is_forgotten, "{name}");
    }
    Ok(())
}

#[test]
fn a_blocked_message_opts_out_the_number_that_it_was_sent_to() -> Result<()> {
    let turn = new_turn()?;
    let payload = r#"{"text": "hello", "region": "GB"}"#.into();
    let id = queue(
        &turn,
        Message {
            payload,
            ..to(BRITISH, "a")
        },
    )?;

    turn.opt_out_recipient(id, OptOut::default(), Region::KOREA)?;
    assert!(is_blocked(&turn, "+447400123456")?);
    Ok(())
}

#[test]
fn an_opt_out_that_is_reported_after_the_wipe_blocks_that_recipient_alone() -> Result<()> {
    let turn = new_turn()?;
    turn.update_opt_outs(&Update::RememberRegions(vec![britain()]))?;
    let mut ids = Vec::new();
    for recipient in [NUMBER, BRITISH, OTHER_NUMBER] {
        let id = requested(&turn, to(recipient, recipient), Status::Sent)?;
        turn.wipe(id)?;
        ids.push(id);
    }

    for id in &ids[..2] {
        turn.opt_out_recipient(*id, OptOut::default(), Region::KOREA)?;
    }
    assert!(is_blocked(&turn, NUMBER)? && is_blocked(&turn, "+447400123456")?);
    assert!(!is_blocked(&turn, OTHER_NUMBER)?);
    Ok(())
}

#[test]
fn the_hash_of_a_wiped_recipient_is_kept_while_a_report_may_come() -> Result<()> {
    for (wiped_after, reported_after, is_kept) in [(0, 29, true), (0, 31, false), (31, 0, false)] {
        let mut turn = new_turn()?;
        let id = requested(&turn, message("a"), Status::Sent)?;
        turn.now_ms += wiped_after * DAY_MS;
        turn.wipe(id)?;

        if reported_after > 0 {
            turn.now_ms += reported_after * DAY_MS;
            turn.forget_recipient_hashes(9)?;
        }
        turn.opt_out_recipient(id, OptOut::default(), Region::KOREA)?;
        assert_eq!(
            is_blocked(&turn, NUMBER)?,
            is_kept,
            "{wiped_after} {reported_after}"
        );
    }
    Ok(())
}
