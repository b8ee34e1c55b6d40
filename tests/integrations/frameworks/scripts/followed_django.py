"""The commands of followed.rs and followed_load.rs, for Django. Other commands are those of manage.py."""

import sys
import time
from datetime import UTC, date, datetime

import django
from django.conf import settings
from django.core.management import execute_from_command_line
from django.db import DatabaseError, models, transaction

settings.configure(
    TIME_ZONE="Asia/Seoul",
    DATABASES={"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": "app.db"}},
    DEFAULT_AUTO_FIELD="django.db.models.BigAutoField",
    INSTALLED_APPS=["shop"],
)
django.setup()

from shop.models import OncewardLog, now_ms  # noqa: E402 (models need the settings)

CONTENT = {"kind": "K", "recipient": "01000000001", "payload": {"text": "It's 100% 준비"}}


def scenario(prefix: str) -> None:
    with transaction.atomic():
        OncewardLog.objects.create(dedup_key="rolled back", **CONTENT)
        transaction.set_rollback(True)
    times = {"sent": None, "later": date(2099, 1, 1)}
    for key in ["sent", "sent", "later", "moved", "cancelled"]:
        OncewardLog.objects.create(dedup_key=prefix + key, not_before_ms=times.get(key, now_ms() + 86_400_000), **CONTENT)
    offer = {"message_class": "ADVERTISING", "not_before_ms": date(2099, 1, 1), "expires_at_ms": date(2099, 1, 2)}
    OncewardLog.objects.create(dedup_key=prefix + "offer", **offer, **CONTENT)
    OncewardLog.objects.create(dedup_key=prefix + "moved", action="reschedule", not_before_ms=datetime.now(UTC))
    OncewardLog.objects.create(dedup_key=prefix + "cancelled", action="cancel")


def load(transactions: int) -> None:
    class Order(models.Model):
        number: models.IntegerField = models.IntegerField()

        class Meta:
            app_label = "shop"
            db_table = "orders"

    print("ready", flush=True)
    sys.stdin.read()
    for _ in range(transactions):
        try:
            with transaction.atomic():
                number = Order.objects.count()
                time.sleep(0.002)
                Order.objects.create(number=number)
                OncewardLog.objects.create(dedup_key=f"order-{number}", **CONTENT)
        except DatabaseError as error:
            print(error)


match sys.argv[1:]:
    case ["scenario", prefix]:
        scenario(prefix)
    case ["load", transactions]:
        load(int(transactions))
    case _:
        execute_from_command_line()
