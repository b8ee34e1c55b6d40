"""Onceward for Django, with SQLite or PostgreSQL. Call these functions inside `transaction.atomic()`."""

import json
from datetime import date, datetime, time

from django.db import connection


def enqueue(key: str, kind: str, recipient: str, text: str, at: date | None = None) -> str | None:
    """Queue a message once per key, and return its id. A repeat returns None if the first row has been deleted."""
    with connection.cursor() as cursor:
        # A trigger skips a repeated insert, so Model.objects.create() would get no row back and raise TypeError.
        cursor.execute(
            f"INSERT INTO {_table()} (dedup_key, kind, recipient, payload, not_before_ms) VALUES (%s, %s, %s, %s, %s)",
            [key, kind, recipient, json.dumps({"text": text}), _milliseconds(at)],
        )
        cursor.execute(f"SELECT message_id FROM {_table()} WHERE dedup_key = %s", [key])
        row = cursor.fetchone()
    return row[0] if row else None


def cancel(key: str) -> None:
    _request(key, "cancel", None)


def reschedule(key: str, at: date) -> None:
    _request(key, "reschedule", at)


def _request(key: str, action: str, at: date | None) -> None:
    with connection.cursor() as cursor:
        cursor.execute(
            f"INSERT INTO {_table()}_request (dedup_key, action, not_before_ms) VALUES (%s, %s, %s)",
            [key, action, _milliseconds(at)],
        )


def _table() -> str:
    return "onceward.outbox" if connection.vendor == "postgresql" else "outbox"


def _milliseconds(at: date | None) -> int | None:
    """A date means its start. Without a time zone, the time is local."""
    if at is None:
        return None
    if not isinstance(at, datetime):
        at = datetime.combine(at, time.min)
    return round(at.timestamp() * 1000)
