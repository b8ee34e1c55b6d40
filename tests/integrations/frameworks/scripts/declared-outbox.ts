// What the recipe warns against: a Drizzle schema that declares the outbox.
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

export const outbox = sqliteTable('outbox', {
  id: integer().primaryKey(),
  dedup_key: text().notNull(),
  kind: text().notNull(),
  recipient: text().notNull(),
  payload: text().notNull(),
  class: text().default('TRANSACTIONAL'),
  destination: text().default(''),
  ordering_key: text(),
  priority: integer().default(5),
  not_before_ms: integer(),
  expires_at_ms: integer(),
  traceparent: text(),
  created_at_ms: integer(),
  status: text().notNull().default('PENDING'),
  message_id: text(),
  reason: text(),
  updated_at_ms: integer(),
});
