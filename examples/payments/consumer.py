"""Grants points once for each approved payment: onceward events --json | python3 consumer.py [before | after]

With an argument, it is killed before or after the commit of its first grant.
"""

import json
import os
import signal
import sqlite3
import sys


def die_if(moment: str) -> None:
    if moment in sys.argv[1:]:
        os.kill(os.getpid(), signal.SIGKILL)


def grant(db: sqlite3.Connection, key: str) -> str:
    """The record and its effect are in one transaction, so both are stored or neither."""
    with db:
        db.execute("BEGIN IMMEDIATE")
        (amount,) = db.execute("SELECT amount FROM payment WHERE key = ?", (key,)).fetchone()
        record = (key, f"amount={amount}")  # the fingerprint has everything that the effect depends on

        if db.execute("INSERT INTO applied (key, fingerprint) VALUES (?, ?) ON CONFLICT DO NOTHING", record).rowcount == 1:
            db.execute("INSERT INTO points VALUES (?)", (amount // 100,))
            result = "points granted"
        elif db.execute("SELECT 1 FROM applied WHERE key = ? AND fingerprint <> ?", record).fetchone():
            db.execute("INSERT INTO set_aside (key, fingerprint) VALUES (?, ?) ON CONFLICT DO NOTHING", record)
            result = "set aside because its amount has changed"
        else:
            result = "has its points already"
        die_if("before")
    die_if("after")
    return result


shop = sqlite3.connect("shop.db", timeout=30)
for line in sys.stdin:
    event = json.loads(line)
    if event["type"] != "message.status" or event["data"]["kind"] != "PAYMENT":
        continue

    result = event["data"]
    payment = result["dedup_key"].split("#")[0]  # a resend has a suffix
    if result["status"] == "SENT":
        verdict = f"approved, {grant(shop, payment)}"
    elif result["status"] == "FAILED":
        verdict = f"declined with code {result['vendor_code']}"
    else:
        verdict = f"is {result['status']}, which is not a decline"
    print(f"{payment} {verdict}, trace {result['traceparent']}")

print("Points:", shop.execute("SELECT coalesce(sum(amount), 0) FROM points").fetchone()[0])
