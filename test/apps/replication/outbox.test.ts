import { Readable } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { hostClock } from '../../../src/apps/storage/replication/clock.ts';
import type { Part } from '../../../src/apps/storage/replication/contract.ts';
import { Outbox } from '../../../src/apps/storage/replication/outbox/shell.ts';
import { type Channel, paths } from '../../../src/apps/storage/replication/wire.ts';
import type { HttpRequest } from '../../../src/http/route.ts';
import { virtualTime } from '../../../src/sim/virtual-time.ts';

const data = Buffer.from('a'.repeat(1_000) + 'b'.repeat(1_000));

/** Asks for the first chunk of 1000 bytes twice at once, and returns the second answer. */
async function repeatedAnswer(kind: 'snapshot' | 'tar') {
  const time = virtualTime();
  let answer: unknown;
  const postOnce = async () => {
    const route = outbox.routes.find(({ path }) => path === paths.chunk);
    const request = { encrypted: true, body: { ticket: 't', volume: 'shop/data', offset: 0 } } as HttpRequest;
    const first = route?.handle(request);
    await setImmediate();
    const second = route?.handle(request);
    await time.run(1_000);
    [, answer] = await Promise.all([first, second]);
    return { state: 'done' };
  };
  const outbox: Outbox = new Outbox({
    clock: { ...hostClock, nowMs: time.nowMs, after: time.after },
    keeper: { send: async (_, { offset }) => Readable.from([data.subarray(offset)]) },
    channel: { postOnce } as unknown as Channel,
    rate: () => 10_000,
    newTicket: () => 't',
  });
  await outbox.deliver('web2', {
    atMs: 1,
    parts: [{ volume: 'shop/data', meta: { id: 's1' }, parents: kind === 'tar' ? null : [] } as unknown as Part],
    archives: new Map(kind === 'tar' ? [['shop/data', Readable.from([data])]] : []),
    isUrgent: false,
    signal: new AbortController().signal,
    onBytes() {},
  });
  return answer;
}

it('a request for a chunk that is repeated while the first one waits gets the same bytes', async () => {
  expect(await repeatedAnswer('snapshot')).toMatchObject({ text: Buffer.from(`\0${'a'.repeat(1_000)}`) });
});

it('a repeated request for a chunk of a tar stream is refused', async () => {
  const error = 'a tar stream cannot continue after an interruption';
  expect(await repeatedAnswer('tar')).toEqual({ status: 409, json: { error } });
});
