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


def grant(db: sqlite3.Connection, key: str) -> bool:
    """The record and its effect are in one transaction, so both are stored or neither."""
    with db:
        is_new = db.execute("INSERT INTO applied VALUES (?) ON CONFLICT DO NOTHING", (key,)).rowcount == 1
        if is_new:
            db.execute("INSERT INTO points SELECT amount / 100 FROM payment WHERE key = ?", (key,))
        die_if("before")
    die_if("after")
    return is_new


shop = sqlite3.connect("shop.db", timeout=30)
for line in sys.stdin:
    event = json.loads(line)
    if event["type"] != "message.status" or event["data"]["kind"] != "PAYMENT":
        continue

    result = event["data"]
    payment = result["dedup_key"].split("#")[0]  # a resend has a suffix
    if result["status"] == "SENT":
        verdict = "approved, points granted" if grant(shop, payment) else "approved, has its points already"
    elif result["status"] == "FAILED":
        verdict = f"declined with code {result['vendor_code']}"
    else:
        verdict = f"is {result['status']}, which is not a decline"
    print(f"{payment} {verdict}, trace {result['traceparent']}")

print("Points:", shop.execute("SELECT coalesce(sum(amount), 0) FROM points").fetchone()[0])
