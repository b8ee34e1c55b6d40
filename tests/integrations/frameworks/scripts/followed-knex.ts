// The commands of followed.rs and followed_load.rs, for Knex.
import assert from 'node:assert/strict';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

import knex from 'knex';

const db = knex({ client: 'better-sqlite3', connection: { filename: 'app.db' }, useNullAsDefault: true });
const content = { kind: 'K', recipient: '01000000001', payload: JSON.stringify({ text: "It's 100% 준비" }) };

async function scenario(prefix: string): Promise<void> {
  const rolledBack = db.transaction(async (tx) => {
    await tx('onceward_log').insert({ dedup_key: 'rolled back', ...content });
    throw new Error('roll back');
  });
  await assert.rejects(rolledBack, { message: 'roll back' });
  for (const key of ['sent', 'sent', 'later', 'moved', 'cancelled']) {
    const not_before_ms = key === 'sent' ? null : new Date(2099, 0, 1);
    await db('onceward_log').insert({ dedup_key: prefix + key, not_before_ms, ...content });
  }
  const offer = { class: 'ADVERTISING', not_before_ms: new Date(2099, 0, 1), expires_at_ms: new Date(2099, 0, 2) };
  await db('onceward_log').insert({ dedup_key: `${prefix}offer`, ...offer, ...content });
  await db('onceward_log').insert({ dedup_key: `${prefix}moved`, action: 'reschedule', not_before_ms: Date.now() });
  await db('onceward_log').insert({ dedup_key: `${prefix}cancelled`, action: 'cancel' });
}

async function placeOrder(): Promise<void> {
  await db.transaction(async (tx) => {
    const [{ number }] = await tx('orders').count({ number: '*' });
    await setTimeout(2);
    await tx('orders').insert({ number });
    await tx('onceward_log').insert({ dedup_key: `order-${number}`, ...content });
  });
}

const [command, argument] = process.argv.slice(2);
switch (command) {
  case 'migrate':
    await db.migrate.latest();
    break;
  case 'alter':
    await db.schema.alterTable('onceward_log', (table) => {
      table.integer('priority');
      table.dropNullable('dedup_key'); // copies the table
    });
    break;
  case 'scenario':
    await scenario(argument);
    break;
  case 'load':
    console.log('ready');
    await text(process.stdin);
    for (let left = Number(argument); left > 0; left--) await placeOrder().catch((error) => console.log(String(error)));
    break;
  default:
    assert.fail(`unknown command ${command}`);
}
await db.destroy();
