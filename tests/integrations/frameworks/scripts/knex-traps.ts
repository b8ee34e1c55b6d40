// The two traps of every ORM, each with Knex's own method and with the recipe. The agent runs meanwhile.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';

import type { Knex } from 'knex';

import { open, transaction } from './database.ts';
import { enqueue } from './outbox.ts';

const db = open('app.db');
const content = { kind: 'K', recipient: '01000000001', text: 'Ready.' };
await db.schema.createTable('orders', (table) => table.increments());

// A repeated insert returns a wrong id.
async function insert(key: string): Promise<number> {
  const { kind, recipient, text } = content;
  const [id] = await db('outbox').insert({ dedup_key: key, kind, recipient, payload: JSON.stringify({ text }) });
  return id;
}
assert.deepEqual([await insert('a'), await insert('b'), await insert('a')], [1, 2, 2]);

const send = (key: string): Promise<string> => transaction(db, (tx) => enqueue(tx, { key, ...content }));
const [a, b] = await db('outbox').orderBy('id').pluck<string[]>('message_id');
assert.deepEqual([await send('a'), await send('b'), await send('a')], [a, b, a]);

// A deferred transaction that reads first fails. Another process stands in for the agent, so that it writes at the right moment.
function anotherProcessWrites(timeoutMs: number): boolean {
  return spawnSync('sqlite3', ['-cmd', `.timeout ${timeoutMs}`, 'app.db', 'INSERT INTO orders DEFAULT VALUES']).status === 0;
}
const deferred = db.transaction(async (tx) => {
  await tx('orders').count();
  assert.ok(anotherProcessWrites(30_000));
  await enqueue(tx, { key: 'deferred', ...content });
});
await assert.rejects(deferred, /database is locked/);

await transaction(db, async (tx) => {
  await tx('orders').count();
  assert.ok(!anotherProcessWrites(0));
  await enqueue(tx, { key: 'immediate', ...content });
});

// The same against the agent's own writes, which each insert provokes.
async function readThenWrite(tx: Knex.Transaction, key: string): Promise<void> {
  await tx('orders').count();
  await enqueue(tx, { key, ...content });
}
for (let order = 10; order < 30; order++) {
  await transaction(db, (tx) => readThenWrite(tx, `order-${order}`));
}
await db.destroy();
