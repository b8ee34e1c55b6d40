"""Inserts into a PostgreSQL outbox as the role `app`: with models that name the agent's columns too, and with both recipes."""

import sys
from datetime import UTC, datetime

import django
import sqlalchemy as sa
from django.conf import settings
from django.db import models
from sqlalchemy.ext.automap import automap_base
from sqlalchemy.orm import Session

import outbox
from clinic import outbox as django_outbox

port = sys.argv[1]
content = {"kind": "K", "recipient": "01000000001", "payload": '{"text": "Hello"}'}
later = datetime(2200, 1, 1, tzinfo=UTC)

database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres", "USER": "app", "HOST": "127.0.0.1", "PORT": port}
settings.configure(DATABASES={"default": database})
django.setup()


class Message(models.Model):
    dedup_key, kind, recipient, payload = (models.TextField() for _ in range(4))
    # Django inserts '' and NULL for these.
    status, message_id, reason, claimed_by = (models.TextField() for _ in range(4))
    is_aside = models.BooleanField()
    created_at_ms = models.BigIntegerField(null=True)

    class Meta:
        app_label = "shop"
        db_table = '"onceward"."outbox"'


Message.objects.create(dedup_key="django model", **content)
first, repeat = (django_outbox.enqueue("django recipe", "K", "01000000001", "Hello", later) for _ in range(2))
assert first and first == repeat
django_outbox.reschedule("django recipe", datetime.now(UTC))

engine = sa.create_engine(f"postgresql+psycopg://app@127.0.0.1:{port}/postgres")
base = automap_base()
base.prepare(engine, schema="onceward")
with Session(engine) as session, session.begin():
    session.add(base.classes.outbox(dedup_key="sqlalchemy model", **content))
    session.add(base.classes.suppress(recipient="01099990000"))
    first, repeat = (outbox.enqueue(session, "sqlalchemy recipe", "K", "01000000001", "Hello", later) for _ in range(2))
    assert first and first == repeat
    outbox.cancel(session, "sqlalchemy recipe")
