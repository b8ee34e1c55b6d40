"""Creates the SQLite outbox, also in test databases. It has no model, so `makemigrations` leaves it alone."""

import sqlite3
from pathlib import Path

from django.apps.registry import Apps
from django.db import migrations
from django.db.backends.base.schema import BaseDatabaseSchemaEditor

SCHEMA = Path(__file__).parents[2] / "outbox.sql"  # from `onceward schema --outbox`


def create_outbox(_apps: Apps, editor: BaseDatabaseSchemaEditor) -> None:
    if "outbox_meta" in editor.connection.introspection.table_names():
        return  # `onceward source add` came first
    statement = ""
    for line in SCHEMA.read_text().splitlines(keepends=True):
        statement += line
        if sqlite3.complete_statement(statement):  # triggers contain semicolons
            editor.execute(statement, params=None)
            statement = ""


class Migration(migrations.Migration):
    dependencies = [("clinic", "0001_initial")]
    operations = [migrations.RunPython(create_outbox, migrations.RunPython.noop)]
