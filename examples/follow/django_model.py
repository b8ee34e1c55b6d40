"""Add this to an application's models.py, and run makemigrations and migrate."""

from __future__ import annotations

import time

from django.db import models


def now_ms() -> int:
    return time.time_ns() // 1_000_000


class OncewardLog(models.Model):
    created_at_ms: models.BigIntegerField[int, int] = models.BigIntegerField(default=now_ms)
    dedup_key: models.TextField[str, str] = models.TextField()
    kind: models.TextField[str, str] = models.TextField(blank=True)
    recipient: models.TextField[str, str] = models.TextField(blank=True)
    payload: models.JSONField[object, object] = models.JSONField(null=True, blank=True)
    action: models.TextField[str, str] = models.TextField(blank=True)
    not_before_ms: models.BigIntegerField[int | None, int | None] = models.BigIntegerField(null=True, blank=True)

    class Meta:
        db_table = "onceward_log"
