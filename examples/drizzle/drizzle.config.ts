import type { Config } from 'drizzle-kit';

export default {
  dialect: 'sqlite',
  schema: './schema.ts',
  dbCredentials: { url: 'file:app.db' },
  // `drizzle-kit push` would drop every table that is not in the schema.
  tablesFilter: ['!outbox', '!outbox_*'],
} satisfies Config;
