// The application's tables. Do not declare Onceward's here: drizzle-kit would recreate them without their triggers.
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';

export const orders = sqliteTable('orders', {
  id: integer().primaryKey({ autoIncrement: true }),
  phone: text().notNull(),
});
