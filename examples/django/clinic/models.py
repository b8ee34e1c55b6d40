from __future__ import annotations

from datetime import datetime

from django.db import models


class Appointment(models.Model):
    phone: models.TextField[str, str] = models.TextField()
    starts_at: models.DateTimeField[datetime, datetime] = models.DateTimeField()

    @property
    def reminder_key(self) -> str:
        return f"REMINDER:{self.pk}"


class MessageEvent(models.Model):
    """A result that the agent has posted to the webhook."""

    event_id: models.TextField[str, str] = models.TextField(unique=True)
    dedup_key: models.TextField[str, str] = models.TextField(db_index=True)
    status: models.TextField[str, str] = models.TextField()
