// The scenario of followed.rs, for Drizzle.
import assert from 'node:assert/strict';

import { TransactionRollbackError } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/libsql';
import { migrate } from 'drizzle-orm/libsql/migrator';

import { oncewardLog } from './drizzle-schema.ts';

const db = drizzle({ connection: { url: 'file:app.db', timeout: 5000 } });
// Applies the migration that is generated while the agent runs. drizzle-kit's own connection has no busy timeout.
await migrate(db, { migrationsFolder: 'drizzle' });

const content = { kind: 'K', recipient: '01000000001', payload: { text: "It's 100% 준비" } };
const prefix = process.argv[2];

const rolledBack = db.transaction(async (tx) => {
  await tx.insert(oncewardLog).values({ dedupKey: 'rolled back', ...content });
  tx.rollback();
});
await assert.rejects(rolledBack, TransactionRollbackError);
for (const key of ['sent', 'sent', 'later', 'moved', 'cancelled']) {
  const notBefore = key === 'sent' ? null : new Date(2099, 0, 1);
  await db.insert(oncewardLog).values({ dedupKey: prefix + key, notBefore, ...content });
}
const offer = { class: 'ADVERTISING', notBefore: new Date(2099, 0, 1), expiresAt: new Date(2099, 0, 2) } as const;
await db.insert(oncewardLog).values({ dedupKey: `${prefix}offer`, ...offer, ...content });
await db.insert(oncewardLog).values({ dedupKey: `${prefix}moved`, action: 'reschedule', notBefore: new Date() });
await db.insert(oncewardLog).values({ dedupKey: `${prefix}cancelled`, action: 'cancel' });
