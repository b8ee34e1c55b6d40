"""The scenario of followed.rs, for SQLAlchemy."""

import sys
import time
from datetime import date, datetime

from sqlalchemy import create_engine
from sqlalchemy.orm import Session

from sqlalchemy_model import OncewardLog

CONTENT = {"kind": "K", "recipient": "01000000001", "payload": {"text": "It's 100% 준비"}}
prefix, now_ms = sys.argv[1], time.time_ns() // 1_000_000

with Session(create_engine("sqlite:///app.db")) as session:
    session.add(OncewardLog(dedup_key="rolled back", **CONTENT))
    session.flush()
    session.rollback()
    times = {"sent": None, "later": date(2099, 1, 1)}
    for key in ["sent", "sent", "later", "moved", "cancelled"]:
        session.add(OncewardLog(dedup_key=prefix + key, not_before_ms=times.get(key, now_ms + 86_400_000), **CONTENT))
    offer = {"message_class": "ADVERTISING", "not_before_ms": date(2099, 1, 1), "expires_at_ms": date(2099, 1, 2)}
    session.add(OncewardLog(dedup_key=prefix + "offer", **offer, **CONTENT))
    session.add(OncewardLog(dedup_key=prefix + "moved", action="reschedule", not_before_ms=datetime.now()))
    session.add(OncewardLog(dedup_key=prefix + "cancelled", action="cancel"))
    session.commit()
