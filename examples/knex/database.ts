import { readFileSync } from 'node:fs';

import type { Database } from 'better-sqlite3';
import knex, { type Knex } from 'knex';

/** Opens a database. The first query creates the outbox if it is missing. */
export function open(filename: string): Knex {
  return knex({ client: 'better-sqlite3', connection: { filename }, useNullAsDefault: true, pool: { afterCreate } });
}

/** Runs `work` in a transaction that has the write lock from its start. Use it instead of `db.transaction`. */
export function transaction<T>(db: Knex, work: (tx: Knex.Transaction) => Promise<T>): Promise<T> {
  return db.transaction(async (tx) => {
    // Knex has no option for BEGIN IMMEDIATE. A write that matches no row waits for the same lock.
    await tx.raw('UPDATE outbox_meta SET value = value WHERE 0');
    return work(tx);
  });
}

function afterCreate(connection: Database, done: (error?: unknown) => void): void {
  try {
    connection.pragma('busy_timeout = 30000');
    connection.transaction(createOutbox).immediate(connection);
    done();
  } catch (error) {
    done(error);
  }
}

function createOutbox(connection: Database): void {
  if (connection.prepare("SELECT 1 FROM sqlite_master WHERE name = 'outbox_meta'").get() === undefined) {
    // The output of `onceward schema --outbox`. It has several statements, which `knex.raw` cannot run.
    connection.exec(readFileSync(new URL('outbox.sql', import.meta.url), 'utf8'));
  }
}
