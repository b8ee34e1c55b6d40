// The scenario of recipes.rs, for Knex.
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';

import { open, transaction } from './database.ts';
import { cancel, enqueue, reschedule } from './outbox.ts';

const db = open('app.db');
const content = { kind: 'K', recipient: '01000000001', text: "It's 100% 준비" };

const rolledBack = transaction(db, async (tx) => {
  assert.notEqual(spawnSync('sqlite3', ['app.db', 'BEGIN IMMEDIATE']).status, 0, 'the transaction is deferred');
  await enqueue(tx, { key: 'rolled back', ...content });
  throw new Error('roll back');
});
await assert.rejects(rolledBack, { message: 'roll back' });
await transaction(db, async (tx) => {
  assert.deepEqual(await tx.raw('PRAGMA busy_timeout'), [{ timeout: 30_000 }]);
  for (const key of ['sent', 'sent', 'later', 'moved', 'cancelled']) {
    await enqueue(tx, { key, ...content, at: key === 'sent' ? undefined : new Date(Date.now() + 86_400_000) });
  }
  await reschedule(tx, 'moved', new Date());
  await cancel(tx, 'cancelled');
});
await db.destroy();
