import { randomBytes } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { PassThrough, Readable } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { ChunkReader } from '../../src/apps/storage/replication/chunks.ts';
import { leaseStopMs } from '../../src/apps/storage/replication/lease.ts';
import { encryptedChannel, overTls } from '../../src/apps/storage/replication/wire.ts';
import { type HttpRequest, json } from '../../src/http/route.ts';

describe('the chunks of a copy', () => {
  it('have all bytes in order, and only the last one says that it ends', async () => {
    const pieces = [randomBytes(700), randomBytes(1), randomBytes(1_299)];
    const reader = new ChunkReader(Readable.from(pieces), 50);
    const chunks = [await reader.next(600), await reader.next(600), await reader.next(600), await reader.next(600)];
    expect(chunks.map((chunk) => chunk[0])).toEqual([0, 0, 0, 1]);
    expect(Buffer.concat(chunks.map((chunk) => chunk.subarray(1)))).toEqual(Buffer.concat(pieces));
    expect(reader.offset).toBe(2_050);
  });

  it('do not end like a complete stream if their source breaks off', async () => {
    const source = new PassThrough();
    const reader = new ChunkReader(source, 0);
    source.write('part');
    source.destroy();
    await expect(reader.next(600)).rejects.toThrow('Premature close');
  });
});

describe('without TLS', () => {
  it('a host sends nothing', async () => {
    const channel = encryptedChannel([], undefined);
    await expect(channel.postJson('127.0.0.1:9', '/', {}, 10_000, 100)).rejects.toThrow('only over TLS');
  });

  it('a host answers nothing', async () => {
    const route = overTls({ method: 'POST', path: '/', access: 'cluster', summary: '', handle: () => json('data') });
    const statusOf = async (encrypted: boolean) => (await route.handle({ encrypted } as HttpRequest)).status;
    expect([await statusOf(false), await statusOf(true)]).toEqual([403, 200]);
  });
});

it('the hosts wait for as long as a knot lets a container run after its lease', () => {
  const header = readFileSync(new URL('../../native/knot/lease.hpp', import.meta.url), 'utf8');
  expect(Number(/kLeaseStopMs = ([\d']+)/.exec(header)?.[1]?.replaceAll("'", ''))).toBe(leaseStopMs);
});
