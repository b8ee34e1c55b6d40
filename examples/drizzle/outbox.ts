// Onceward for Drizzle with SQLite. Pass the transaction that records the event.
import { sql } from 'drizzle-orm';
import type { LibSQLDatabase } from 'drizzle-orm/libsql';

type Transaction = Pick<LibSQLDatabase, 'run' | 'get'>;

export interface Message {
  key: string;
  kind: string;
  recipient: string;
  text: string;
  at?: Date;
}

/** Queues a message once per key, and returns its id. */
export async function enqueue(tx: Transaction, { key, kind, recipient, text, at }: Message): Promise<string> {
  // A trigger skips a repeated insert, so RETURNING would yield no row.
  await tx.run(sql`
    INSERT INTO outbox (dedup_key, kind, recipient, payload, not_before_ms)
    VALUES (${key}, ${kind}, ${recipient}, ${JSON.stringify({ text })}, ${at?.getTime() ?? null})`);
  const row = await tx.get<{ message_id: string }>(sql`SELECT message_id FROM outbox WHERE dedup_key = ${key}`);
  return row.message_id;
}

export async function cancel(tx: Transaction, key: string): Promise<void> {
  await tx.run(sql`INSERT INTO outbox_request (dedup_key, action) VALUES (${key}, 'cancel')`);
}

export async function reschedule(tx: Transaction, key: string, at: Date): Promise<void> {
  await tx.run(sql`INSERT INTO outbox_request (dedup_key, action, not_before_ms) VALUES (${key}, 'reschedule', ${at.getTime()})`);
}
