//! The search for messages to move, and the record of a move.

use rusqlite::Result;

use super::*;
use crate::model::content::MessageType;
use crate::model::lifecycle::Status;
use crate::model::message::{Class, Message};
use crate::store::inbox::tests::*;

/// The urgency of a message with the default priority.
const USUAL: i64 = 10;

fn name(destination: &str) -> DestinationName {
    DestinationName::new(destination)
}

fn next_due(turn: &Turn<'_>, destination: &str) -> Result<Waiting> {
    Ok(turn.due(&name(destination), 1)?.remove(0))
}

fn fail_over(turn: &Turn<'_>, waiting: &Waiting, to: &str) -> Result<()> {
    let rendered = Rendered {
        payload: Some(format!("for {to}")),
        class: Class::Transactional,
        message_type: MessageType::Sms,
    };
    turn.fail_over(waiting, &name(to), &rendered)
}

/// Ingests one message for each reason not to be among the due messages of `d` with the usual
/// urgency.
fn ingest_bystanders(turn: &Turn<'_>) -> Result<()> {
    let in_line = |id| Message {
        ordering_key: Some("line".into()),
        ..message(id)
    };
    let in_flight = queue(turn, in_line("in flight"))?;
    turn.claim(in_flight)?;

    for message in [
        in_line("blocked"),
        Message {
            destination: name("other"),
            ..message("elsewhere")
        },
        Message {
            priority: 9,
            ..message("less urgent")
        },
        Message {
            not_before_ms: NOW_MS + 1,
            ..message("not due")
        },
    ] {
        queue(turn, message)?;
    }
    Ok(())
}

#[test]
fn the_search_finds_each_due_message_once_and_no_other() -> Result<()> {
    let turn = new_turn()?;
    ingest_bystanders(&turn)?;
    let due = [queue(&turn, message("a"))?, queue(&turn, message("b"))?];

    let mut position = QueuePosition::default();
    for id in due {
        let (next, waiting) = turn
            .due_after(&name("d"), USUAL, position)?
            .expect("one is left");
        assert_eq!(waiting.id, id);
        position = next;
    }
    assert!(turn.due_after(&name("d"), USUAL, position)?.is_none());
    Ok(())
}

#[test]
fn only_messages_that_would_be_claimed_first_are_ahead() -> Result<()> {
    let turn = new_turn()?;
    ingest_bystanders(&turn)?;
    queue(&turn, message("equal"))?;
    queue(
        &turn,
        Message {
            priority: 0,
            ..message("more urgent")
        },
    )?;

    for (due_ms, ahead) in [(NOW_MS, 2), (NOW_MS - 1, 1)] {
        assert!(turn.has_messages_ahead(&name("d"), USUAL, due_ms, ahead)?);
        assert!(!turn.has_messages_ahead(&name("d"), USUAL, due_ms, ahead + 1)?);
    }
    Ok(())
}

#[test]
fn a_move_stores_the_new_rendering_and_remembers_the_first_destination() -> Result<()> {
    let turn = new_turn()?;
    let id = queue(&turn, message("a"))?;
    let bystander = queue(&turn, message("b"))?;

    fail_over(&turn, &next_due(&turn, "d")?, "second")?;
    fail_over(&turn, &next_due(&turn, "second")?, "third")?;

    let moved = turn.outgoing(id)?;
    assert_eq!(
        [moved.destination.as_str(), &moved.payload],
        ["third", "for third"]
    );
    assert_eq!(origin(&turn, &moved.message_id)?, Some(name("d")));
    assert_eq!(turn.input(bystander)?.destination, name("d"));
    Ok(())
}

/// `Turn::due_after` acts first: it finds only PENDING messages, in the same transaction.
#[test]
fn a_message_that_was_sent_meanwhile_keeps_its_destination() -> Result<()> {
    let turn = new_turn()?;
    let id = queue(&turn, message("a"))?;
    let waiting = next_due(&turn, "d")?;
    request(&turn, id, Status::Sent)?;

    fail_over(&turn, &waiting, "second")?;
    assert_eq!(turn.input(id)?.destination, name("d"));
    Ok(())
}

#[test]
fn a_message_has_left_an_account_only_by_a_move_to_another_account() -> Result<()> {
    let turn = new_turn()?;
    turn.execute_batch(
        "INSERT INTO vendor_account (destination, account) VALUES ('d', 'A'), ('twin', 'A'), ('other', 'B'), ('third', 'C')",
    )?;
    let to_other = queue(&turn, message("a"))?;
    fail_over(&turn, &next_due(&turn, "d")?, "other")?;
    let to_twin = queue(&turn, message("b"))?;
    fail_over(&turn, &next_due(&turn, "d")?, "twin")?;
    let unmoved = queue(
        &turn,
        Message {
            destination: name("other"),
            ..message("c")
        },
    )?;
    turn.establish(Fact::NamedDestination, "c", "d")?;

    assert!(turn.has_left_account(to_other, &name("d"))?);
    assert!(!turn.has_left_account(to_other, &name("third"))?);
    assert!(!turn.has_left_account(to_twin, &name("d"))?);
    assert!(!turn.has_left_account(unmoved, &name("d"))?);
    Ok(())
}
