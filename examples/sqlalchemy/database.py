"""A SQLite database that the application shares with the agent."""

import sqlite3
from pathlib import Path

import sqlalchemy as sa
from sqlalchemy.orm import DeclarativeBase

SCHEMA = Path(__file__).with_name("outbox.sql")  # from `onceward schema --outbox`


class Base(DeclarativeBase):
    """The application's models. Onceward's tables have none."""


def create_engine(url: str = "sqlite:///app.db") -> sa.Engine:
    # isolation_level=None stops the driver from beginning deferred transactions, which cannot wait for the write lock after a read.
    engine = sa.create_engine(url, connect_args={"timeout": 30, "isolation_level": None})

    @sa.event.listens_for(engine, "begin")
    def begin(connection: sa.Connection) -> None:
        connection.exec_driver_sql("BEGIN IMMEDIATE")

    return engine


def create_outbox(connection: sa.Connection) -> None:
    """For the migration, and for test databases after `Base.metadata.create_all()`."""
    if sa.inspect(connection).has_table("outbox_meta"):
        return  # `onceward source add` came first
    statement = ""
    for line in SCHEMA.read_text().splitlines(keepends=True):
        statement += line
        if sqlite3.complete_statement(statement):  # triggers contain semicolons
            connection.exec_driver_sql(statement)
            statement = ""
