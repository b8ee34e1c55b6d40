// Onceward for Knex with SQLite. Pass the transaction that records the event, from `transaction` in database.ts.
import type { Knex } from 'knex';

export interface Message {
  key: string;
  kind: string;
  recipient: string;
  text: string;
  at?: Date;
}

/** Queues a message once per key, and returns its id. */
export async function enqueue(tx: Knex.Transaction, { key, kind, recipient, text, at }: Message): Promise<string> {
  // A trigger skips a repeated insert, and `insert` then returns the id of some other row.
  await tx('outbox').insert({
    dedup_key: key,
    kind,
    recipient,
    payload: JSON.stringify({ text }),
    not_before_ms: at?.getTime() ?? null,
  });
  const row: { message_id: string } = await tx('outbox').where({ dedup_key: key }).first('message_id');
  return row.message_id;
}

export async function cancel(tx: Knex.Transaction, key: string): Promise<void> {
  await tx('outbox_request').insert({ dedup_key: key, action: 'cancel' });
}

export async function reschedule(tx: Knex.Transaction, key: string, at: Date): Promise<void> {
  await tx('outbox_request').insert({ dedup_key: key, action: 'reschedule', not_before_ms: at.getTime() });
}
