// Add this to your schema, and run `drizzle-kit generate` and `drizzle-kit migrate`.
// libSQL has no busy timeout by default, so connect with `drizzle({ connection: { url, timeout: 5000 } })`.
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

export const oncewardLog = sqliteTable('onceward_log', {
  id: integer().primaryKey({ autoIncrement: true }),
  createdAt: integer('created_at_ms', { mode: 'timestamp_ms' }).$defaultFn(() => new Date()),
  dedupKey: text('dedup_key').notNull(),
  kind: text(),
  recipient: text(),
  payload: text({ mode: 'json' }),
  action: text({ enum: ['cancel', 'reschedule'] }),
  notBefore: integer('not_before_ms', { mode: 'timestamp_ms' }),
  expiresAt: integer('expires_at_ms', { mode: 'timestamp_ms' }),
  class: text({ enum: ['TRANSACTIONAL', 'ADVERTISING'] }),
});
