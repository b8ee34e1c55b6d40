import { readFile } from 'node:fs/promises';

import { createClient } from '@libsql/client';
import { drizzle, type LibSQLDatabase } from 'drizzle-orm/libsql';

/** Opens a database and creates the outbox if it is missing. libSQL begins transactions as IMMEDIATE. */
export async function open(url: string): Promise<LibSQLDatabase> {
  const client = createClient({ url, timeout: 30_000 });
  const { rows } = await client.execute("SELECT 1 FROM sqlite_master WHERE name = 'outbox_meta'");
  if (rows.length === 0) {
    // The output of `onceward schema --outbox`.
    const schema = await readFile(new URL('outbox.sql', import.meta.url), 'utf8');
    await client.executeMultiple(`BEGIN IMMEDIATE;\n${schema}\nCOMMIT`);
  }
  return drizzle(client);
}
