"""An appointment and its reminder change in one transaction."""

from datetime import datetime, timedelta

from django.db import transaction

from . import outbox
from .models import Appointment

NOTICE = timedelta(hours=2)


@transaction.atomic
def book(phone: str, starts_at: datetime) -> Appointment:
    appointment = Appointment.objects.create(phone=phone, starts_at=starts_at)
    # Rescheduling keeps the text, so it does not name the time.
    outbox.enqueue(appointment.reminder_key, "REMINDER", phone, "Your appointment is in two hours.", starts_at - NOTICE)
    return appointment


@transaction.atomic
def move(appointment_id: int, starts_at: datetime) -> None:
    appointment = Appointment.objects.get(pk=appointment_id)
    appointment.starts_at = starts_at
    appointment.save()
    outbox.reschedule(appointment.reminder_key, starts_at - NOTICE)


@transaction.atomic
def cancel(appointment_id: int) -> None:
    appointment = Appointment.objects.get(pk=appointment_id)
    outbox.cancel(appointment.reminder_key)
    appointment.delete()
