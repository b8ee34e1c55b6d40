"""Onceward for SQLAlchemy, with SQLite or PostgreSQL. These functions join the session's transaction."""

import json
from datetime import date, datetime, time

import sqlalchemy as sa
from sqlalchemy.orm import Session


def enqueue(session: Session, key: str, kind: str, recipient: str, text: str, at: date | None = None) -> str | None:
    """Queue a message once per key, and return its id. A repeat returns None if the first row has been deleted."""
    table = _table(session)
    # A trigger skips a repeated insert, so a mapped object would get the id of the previous insert.
    session.execute(
        sa.text(f"INSERT INTO {table} (dedup_key, kind, recipient, payload, not_before_ms) VALUES (:key, :kind, :to, :payload, :at)"),
        {"key": key, "kind": kind, "to": recipient, "payload": json.dumps({"text": text}), "at": _milliseconds(at)},
    )
    message_id: str | None = session.scalar(sa.text(f"SELECT message_id FROM {table} WHERE dedup_key = :key"), {"key": key})
    return message_id


def cancel(session: Session, key: str) -> None:
    _request(session, key, "cancel", None)


def reschedule(session: Session, key: str, at: date) -> None:
    _request(session, key, "reschedule", at)


def _request(session: Session, key: str, action: str, at: date | None) -> None:
    session.execute(
        sa.text(f"INSERT INTO {_table(session)}_request (dedup_key, action, not_before_ms) VALUES (:key, :action, :at)"),
        {"key": key, "action": action, "at": _milliseconds(at)},
    )


def _table(session: Session) -> str:
    return "onceward.outbox" if session.get_bind().dialect.name == "postgresql" else "outbox"


def _milliseconds(at: date | None) -> int | None:
    """A date means its start. Without a time zone, the time is local."""
    if at is None:
        return None
    if not isinstance(at, datetime):
        at = datetime.combine(at, time.min)
    return round(at.timestamp() * 1000)
