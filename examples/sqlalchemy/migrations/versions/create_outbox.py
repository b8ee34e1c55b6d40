"""Create Onceward's tables."""

from alembic import op

from database import create_outbox

revision = "create_outbox"
down_revision = None


def upgrade() -> None:
    create_outbox(op.get_bind())


def downgrade() -> None:
    """Keep the tables, which may hold unsent messages."""
