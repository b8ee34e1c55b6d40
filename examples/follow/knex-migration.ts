// Add this to your migrations, and run `knex migrate:latest`.
import type { Knex } from 'knex';

export async function up(db: Knex): Promise<void> {
  await db.schema.createTable('onceward_log', (table) => {
    table.increments();
    table.bigInteger('created_at_ms').defaultTo(db.raw("(CAST((julianday('now') - 2440587.5) * 86400000 AS INTEGER))"));
    for (const name of ['dedup_key', 'kind', 'recipient', 'payload', 'action']) table.text(name);
    table.bigInteger('not_before_ms');
    table.bigInteger('expires_at_ms');
    table.text('class'); // 'ADVERTISING' in each advertisement
  });
}

export async function down(db: Knex): Promise<void> {
  await db.schema.dropTable('onceward_log');
}
