import os
import secrets

DATABASES = {
    "default": {
        "ENGINE": "django.db.backends.sqlite3",
        "NAME": "app.db",
        "OPTIONS": {
            # The agent also writes to this file. A deferred transaction that has read cannot wait for the write lock.
            "transaction_mode": "IMMEDIATE",
            "timeout": 30,
            "init_command": "PRAGMA journal_mode = WAL",
        },
    }
}
# The value of `secret` under [events] in the agent's settings.
ONCEWARD_WEBHOOK_SECRET = os.environ.get("ONCEWARD_WEBHOOK_SECRET")

ALLOWED_HOSTS = ["127.0.0.1"]
DEFAULT_AUTO_FIELD = "django.db.models.BigAutoField"
INSTALLED_APPS = ["clinic"]
ROOT_URLCONF = "clinic.webhook"
SECRET_KEY = secrets.token_hex()  # this example has no sessions
