from datetime import UTC, datetime

from django.db import connection
from django.test import TestCase, override_settings

from . import appointments, outbox


class OutboxTest(TestCase):
    def test_a_repeat_returns_the_first_id(self):
        first, other, repeat = (outbox.enqueue(key, "ORDER", "010-1234-5678", "Ready.") for key in "ABA")
        self.assertEqual(repeat, first)
        self.assertNotEqual(other, first)

    def test_the_reminder_follows_its_appointment(self):
        appointment = appointments.book("010-1234-5678", datetime(2100, 1, 5, tzinfo=UTC))
        appointments.move(appointment.pk, datetime(2100, 1, 1, 2, tzinfo=UTC))
        appointments.cancel(appointment.pk)
        with connection.cursor() as cursor:
            cursor.execute("SELECT action, not_before_ms FROM outbox_request ORDER BY id")
            self.assertEqual(cursor.fetchall(), [("reschedule", 4_102_444_800_000), ("cancel", None)])

    @override_settings(ONCEWARD_WEBHOOK_SECRET="whsec_" + "A" * 32)
    def test_an_unsigned_event_is_refused(self):
        self.assertEqual(self.client.post("/onceward", {}, "application/json").status_code, 401)
