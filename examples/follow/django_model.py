"""Add this to an application's models.py, and run makemigrations and migrate."""

from __future__ import annotations

import time
from datetime import date, datetime

from django.db import models


def now_ms() -> int:
    return time.time_ns() // 1_000_000


class MillisecondsField(models.BigIntegerField):
    """Also takes a datetime, or a date for its start. Without a time zone, they are in TIME_ZONE."""

    def get_prep_value(self, value: object) -> object:
        if isinstance(value, date) and not isinstance(value, datetime):
            value = datetime(value.year, value.month, value.day)
        return super().get_prep_value(value.timestamp() * 1000 if isinstance(value, datetime) else value)


class OncewardLog(models.Model):
    created_at_ms: MillisecondsField = MillisecondsField(default=now_ms)
    dedup_key: models.TextField[str, str] = models.TextField()
    kind: models.TextField[str, str] = models.TextField(blank=True)
    recipient: models.TextField[str, str] = models.TextField(blank=True)
    payload: models.JSONField[object, object] = models.JSONField(null=True, blank=True)
    action: models.TextField[str, str] = models.TextField(blank=True)
    not_before_ms: MillisecondsField = MillisecondsField(null=True, blank=True)
    expires_at_ms: MillisecondsField = MillisecondsField(null=True, blank=True)
    # Set this to "ADVERTISING" in each advertisement.
    message_class: models.TextField[str | None, str | None] = models.TextField(db_column="class", null=True, blank=True)

    class Meta:
        db_table = "onceward_log"
