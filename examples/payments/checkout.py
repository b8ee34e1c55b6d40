"""Records a payment and its request in one transaction: python3 checkout.py NUMBER CARD-TOKEN AMOUNT"""

import json
import secrets
import sqlite3
import sys

key, card, amount = f"PAYMENT:{sys.argv[1]}", sys.argv[2], int(sys.argv[3])
trace = f"00-{secrets.token_hex(16)}-{secrets.token_hex(8)}-01"  # yours comes from the current span

with sqlite3.connect("shop.db", timeout=30) as db:
    db.execute("INSERT INTO payment (key, amount) VALUES (?, ?)", (key, amount))
    db.execute(
        "INSERT INTO onceward_log (dedup_key, kind, recipient, payload, traceparent) VALUES (?, 'PAYMENT', ?, ?, ?)",
        (key, card, json.dumps({"amount": amount}), trace),
    )
print(f"{key} of {amount} won, trace {trace}")
