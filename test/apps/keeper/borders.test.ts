import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { afterEach, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { storageContract } from '../../../src/apps/storage/contract.ts';
import type { Keeper } from '../../../src/apps/storage/model/keeper-api.ts';
import { keeperClient } from '../../../src/apps/storage/pool/client.ts';
import { planOf } from '../../../src/apps/storage/pool/live.ts';
import { callSchemas } from '../../../src/apps/storage/pool/messages.ts';
import { Store } from '../../../src/apps/storage/pool/store.ts';
import { anyVolume } from '../../../src/apps/storage/replication/lease.ts';
import { storedVotes } from '../../../src/apps/storage/replication/lease-manager/step.ts';
import type { Json } from '../../../src/base/json.ts';
import { parse } from '../../../src/base/schema.ts';
import { encodedTag, readCatalog } from '../../../src/features/backups/catalog.ts';
import { readShared } from '../../../src/features/backups/records.ts';
import { lockPathOf } from '../../../src/lithos/volumes/pool.ts';

let top = '';
beforeEach(() => {
  top = mkdtempSync(join(tmpdir(), 'keeper-borders-'));
});
afterEach(() => rmSync(top, { recursive: true }));

function put(path: string, value: unknown): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, JSON.stringify(value));
}

const volume = { id: 'v', generation: 1 };
const meta = { id: 's1', atMs: 1, reason: 'timer', volume, origin: 'a', content: {}, firstId: 0 };
const snapshot = { ...meta, kind: 'folder', marks: [], holds: ['backup'] };

describe('on the disk', () => {
  function storeWith(description: unknown): Store {
    const store = new Store(top);
    put(store.path('shop/db', 's1', 'snapshot.json'), description);
    mkdirSync(store.path('shop/db', 's1', 'data'));
    return store;
  }

  it('a damaged detail does not hide a snapshot', () => {
    const store = storeWith({ ...snapshot, usedAtMs: null, log: { start: null }, lineage: 5 });
    expect(store.snapshots('shop/db')).toEqual([snapshot]);
  });

  it('a snapshot whose holds cannot be read keeps its data', async () => {
    const store = storeWith({ ...snapshot, holds: null });
    expect(store.snapshots('shop/db')).toEqual([]);
    await store.sweep('shop/db');
    expect(existsSync(store.path('shop/db', 's1', 'data'))).toBe(true);
  });

  it('a damaged note does not cost the others', () => {
    const store = new Store(top);
    put(store.path('shop/db', 'notes.json'), { limitBytes: 5, last: 'x', logOf: volume });
    expect(store.notes('shop/db')).toEqual({ limitBytes: 5, logOf: volume });
  });

  it('a plan keeps all fields of its record', () => {
    const record = { ...volume, usedAtMs: 1, folder: null, owner: [1, 1], plain: true };
    const plan = { kind: 'replace', away: null, next: { path: '/next', isBound: false, record } };
    put(lockPathOf(join(top, 'db')), plan);
    expect(planOf(join(top, 'db'))).toEqual(plan);
  });

  it.each([null, [], { kind: 'replace' }])('the damaged plan %j does not pass for none', (plan) => {
    put(lockPathOf(join(top, 'db')), plan);
    expect(() => planOf(join(top, 'db'))).toThrow();
  });

  it.each([
    ['[]', [anyVolume]],
    ['5', [anyVolume]],
    ['{"shop/a":"x","shop/b":5}', ['shop/a', 'shop/b']],
  ])('the damaged votes %s still hold back a lease', (text, volumes) => {
    expect([...storedVotes(() => text, 0).keys()]).toEqual(volumes);
  });
});

describe('on the socket', () => {
  async function clientOf(answer: RequestListener): Promise<Keeper> {
    const server = createServer(answer).listen(join(top, 'keeper.sock'));
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    return keeperClient(join(top, 'keeper.sock'));
  }

  it('a sender cannot hold a snapshot', () => {
    expect(parse(callSchemas.receive, ['shop/db', { meta: snapshot }])).toEqual(['shop/db', { meta }]);
  });

  it('an unreadable failure ends only its stream', async () => {
    const keeper = await clientOf((_, reply) => {
      reply.write('data');
      reply.addTrailers({ 'stellwerk-failure': '%7B%' });
      reply.end();
    });
    await expect(keeper.send('shop/db', { snapshot: 's1' }).then(buffer)).rejects.toMatchObject({ code: 'failed' });
  });

  it('one damaged snapshot does not hide the volumes of a host', async () => {
    const pool = { kind: 'none', obstacle: 'no pool', bytes: 1, freeBytes: null, growthBytes: 0 };
    const volumes = { 'shop/db': { live: null, limitBytes: null, snapshots: [{}, snapshot] } };
    const keeper = await clientOf((_, reply) => reply.end(JSON.stringify({ value: { pool, volumes } })));
    expect((await keeper.list()).volumes['shop/db']?.snapshots).toEqual([snapshot]);
  });
});

it('a receipt with damaged details is still a backup of its volume', () => {
  const head = { format: 1, count: 1, cluster: 'c', subject: 'shop/db', host: 'a', atMs: 1, meta: { volume }, run: 5 };
  const part = { index: 0, file: 'volume.tar', snapshot: 'a'.repeat(8), bytes: 1, sha256: 'b'.repeat(64) };
  const tags = [encodedTag('receipt', head), encodedTag('part', part)];
  const { backups } = readCatalog(JSON.stringify([{ id: 'c'.repeat(64), time: '2027-01-01T00:00:00Z', tags }]));
  expect(backups).toMatchObject([{ subject: 'shop/db', meta: { volume } }]);
});

it('a damaged field neither ends the backups nor shortens their retention', () => {
  const settings = new Map<string, Json>([
    ['target', { repository: '/r', repositoryId: 'r', cluster: 'c', sealed: 's', origin: 5, isAppendOnly: true }],
    ['policy', { everyMs: null, keepMonthly: 120 }],
  ]);
  expect(readShared({ all: (kind) => (kind === 'backups' ? settings : new Map()) })).toMatchObject({
    target: { sealed: 's', isAppendOnly: true },
    policy: { keepMonthly: 120 },
  });
});

it('the written files on a host of the preceding release get a common folder', () => {
  const folders = [{ path: '/data', isForData: true, files: 1, bytes: 1 }];
  const data = { process: 'web', name: 'web.1', host: 'a', isKept: true, folders };
  const answer = { instances: [data], discarded: [{ ...data, folder: '/upper' }] };
  expect(parse(storageContract['GET /v1/peer/written'].answer, answer).instances[0]?.folders[0]?.common).toBe('/data');
});
