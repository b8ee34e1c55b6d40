"""The scenario of recipes.rs, for SQLAlchemy."""

import subprocess
from datetime import UTC, datetime, timedelta

import sqlalchemy as sa
from sqlalchemy.orm import Session

import outbox
from database import create_engine

now = datetime.now(UTC)
with Session(create_engine()) as session:
    session.execute(sa.text("SELECT 1"))
    probe = subprocess.run(["sqlite3", "app.db", "BEGIN IMMEDIATE"], capture_output=True, check=False)
    assert probe.returncode != 0, "the transaction is deferred"
    outbox.enqueue(session, "rolled back", "K", "01000000001", "It's 100% 준비")
    session.rollback()
    for key in ["sent", "sent", "later", "moved", "cancelled"]:
        outbox.enqueue(session, key, "K", "01000000001", "It's 100% 준비", None if key == "sent" else now + timedelta(days=1))
    outbox.reschedule(session, "moved", now)
    outbox.cancel(session, "cancelled")
    session.commit()
