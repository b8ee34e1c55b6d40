import assert from 'node:assert/strict';
import { test } from 'node:test';

import { open, transaction } from './database.ts';
import { enqueue } from './outbox.ts';

await test('a repeat returns the first id', async (context) => {
  const db = open(':memory:');
  context.after(() => db.destroy());
  const send = (key: string): Promise<string> =>
    transaction(db, (tx) => enqueue(tx, { key, kind: 'ORDER', recipient: '010-1234-5678', text: 'Ready.' }));
  const first = await send('A');
  assert.notEqual(await send('B'), first);
  assert.equal(await send('A'), first);
});
