from alembic import context

from database import Base, create_engine

ONCEWARD = {
    "schema": {"onceward"},
    "table": {"outbox", "outbox_conflict", "outbox_meta", "outbox_request"},
}


def include_name(name: str | None, kind: str, _parents: object) -> bool:
    """Autogenerate would drop every table that has no model."""
    return name not in ONCEWARD.get(kind, set())


with create_engine().begin() as connection:
    context.configure(connection=connection, target_metadata=Base.metadata, include_name=include_name)
    context.run_migrations()
