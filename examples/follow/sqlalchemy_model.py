"""Add the model to your own Base, and run `alembic revision --autogenerate` and `alembic upgrade head`.

Flush your own write before `session.begin_nested()`. Python's driver commits a savepoint that begins a transaction.
"""

import time
from datetime import date, datetime

from sqlalchemy import JSON
from sqlalchemy.orm import DeclarativeBase, Mapped, mapped_column, validates


class Base(DeclarativeBase):
    pass


class OncewardLog(Base):
    __tablename__ = "onceward_log"
    # Alembic's batch_alter_table keeps this only if you also pass it as table_kwargs.
    __table_args__ = {"sqlite_autoincrement": True}

    id: Mapped[int] = mapped_column(primary_key=True)
    created_at_ms: Mapped[int] = mapped_column(default=lambda: time.time_ns() // 1_000_000)
    dedup_key: Mapped[str]
    kind: Mapped[str | None]
    recipient: Mapped[str | None]
    payload: Mapped[object | None] = mapped_column(JSON)
    action: Mapped[str | None]
    not_before_ms: Mapped[int | None]
    expires_at_ms: Mapped[int | None]
    # Set this to "ADVERTISING" in each advertisement.
    message_class: Mapped[str | None] = mapped_column("class")

    @validates("created_at_ms", "not_before_ms", "expires_at_ms")
    def _milliseconds(self, _column: str, value: date | int | None) -> int | None:
        """A date means its start. Without a time zone, the time is local."""
        if isinstance(value, date) and not isinstance(value, datetime):
            value = datetime(value.year, value.month, value.day)
        return round(value.timestamp() * 1000) if isinstance(value, datetime) else value
