"""Books, moves and cancels from four threads, and serves the webhook.

Prints the port, works until it reads a line, prints the keys that were cancelled before they were due, and serves until EOF.
"""

import json
import os
import random
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from wsgiref.simple_server import WSGIRequestHandler, make_server

from django.core.wsgi import get_wsgi_application

os.environ["DJANGO_SETTINGS_MODULE"] = "clinic.settings"
application = get_wsgi_application()
stop = threading.Event()


class QuietHandler(WSGIRequestHandler):
    def log_message(self, *_):
        pass


def work(seed):
    from clinic import appointments

    rng, in_time = random.Random(seed), []

    def soon():
        return datetime.now(UTC) + timedelta(seconds=rng.uniform(0, rng.choice([0.1, 0.4, 2])))

    def is_before(due):
        return datetime.now(UTC) < due - timedelta(milliseconds=1)

    while not stop.is_set():
        due, was_never_due = soon(), True
        appointment = appointments.book("010-1234-5678", due + appointments.NOTICE)
        for _ in range(rng.randrange(3)):
            time.sleep(rng.uniform(0, 0.1))
            previous, due = due, soon()
            appointments.move(appointment.pk, due + appointments.NOTICE)
            was_never_due &= is_before(previous)
        if rng.random() < 0.6:
            time.sleep(rng.uniform(0, 0.2))
            appointments.cancel(appointment.pk)
            if was_never_due and is_before(due):
                in_time.append(appointment.reminder_key)
    return in_time


server = make_server("127.0.0.1", 0, application, handler_class=QuietHandler)
threading.Thread(target=server.serve_forever, daemon=True).start()
print(server.server_port, flush=True)
with ThreadPoolExecutor(4) as pool:
    workers = [pool.submit(work, f"{sys.argv[1]}/{number}") for number in range(4)]
    sys.stdin.readline()
    stop.set()
    # result() raises the error of a failed transaction.
    print(json.dumps([key for worker in workers for key in worker.result()]), flush=True)
sys.stdin.read()
