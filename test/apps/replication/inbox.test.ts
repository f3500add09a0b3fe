import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import type { AppsState } from '../../../src/apps/model/state.ts';
import type { Keeper } from '../../../src/apps/storage/model/keeper-api.ts';
import { hostClock } from '../../../src/apps/storage/replication/clock.ts';
import { Inbox } from '../../../src/apps/storage/replication/inbox/shell.ts';
import { abandonedOf, stepInbox } from '../../../src/apps/storage/replication/inbox/step.ts';
import { type Channel, damagedStatus } from '../../../src/apps/storage/replication/wire.ts';
import type { HttpRequest } from '../../../src/http/route.ts';

const data = { id: 'v', generation: 1, host: 'web1', host_id: 'web1', copies: { web2: 'new' } };
const shop = { name: 'shop', volumes: { data: 'web1' }, identities: { data } };
const state = { hosts: { web1: { id: 'web1' }, web2: { id: 'web2' } }, apps: { shop } } as unknown as AppsState;

it('a stopped inbox answers the offers that wait, and leaves no timer that would delay the exit', async () => {
  const timers = new Set<() => void>();
  const after = (_ms: number, act: () => void) => {
    timers.add(act);
    return () => void timers.delete(act);
  };
  const inbox = new Inbox({
    step: stepInbox,
    clock: { ...hostClock, after },
    keeper: {} as Keeper,
    // The holder never answers.
    channel: { postJson: () => new Promise(() => {}) } as unknown as Channel,
    hostId: 'web2',
    state: () => state,
    addrOf: (id) => id,
    onReceived() {},
  });
  const offer = (ticket: string) =>
    inbox.route.handle({ encrypted: true, body: { ticket, volumes: ['shop/data'] } } as HttpRequest);
  const waiting = offer('first');
  await setImmediate();
  expect(timers.size).toBe(1);
  inbox.stop();
  const late = offer('second');
  await setImmediate();
  expect(timers.size).toBe(0);
  const refusal = { status: 409, json: { error: 'the agent of this host is stopping' } };
  expect(await Promise.all([waiting, late])).toEqual([refusal, refusal]);
});

it('a copy that the disk has damaged twice is refused, and fetched again for the next move', async () => {
  let [token, transfers] = ['first move', 0];
  const parts = [{ volume: 'shop/data', meta: { id: 's1', atMs: 1, firstId: 0, volume: data }, parents: [] }];
  const keeper = {
    list: async () => ({ volumes: {} }),
    received: async () => 0,
    receive: async () => transfers++,
    hold: async () => {},
    verify: async () => [{ path: 'rows', offset: 0 }],
  };
  const inbox = new Inbox({
    step: stepInbox,
    clock: { ...hostClock, after: () => () => {} },
    keeper: keeper as unknown as Keeper,
    channel: { postJson: async () => ({ atMs: 1, parts, check: { token, isHurried: false } }) } as unknown as Channel,
    hostId: 'web2',
    state: () => state,
    addrOf: (id) => id,
    onReceived() {},
  });
  const offer = async (ticket: string) => {
    const request = { encrypted: true, body: { ticket, volumes: ['shop/data'] } } as HttpRequest;
    return [(await inbox.route.handle(request)).status, transfers];
  };
  expect(await offer('a')).toEqual([damagedStatus, 2]);
  token = 'second move';
  expect(await offer('b')).toEqual([damagedStatus, 4]);
});

it.each([
  ['an abandoned part', ['arriving'], 'new', [], 'old'],
  ['a part that can still be a parent', ['arriving'], 'new', ['old'], undefined],
  ['a part of the present offer', ['arriving'], 'old', [], undefined],
  ['a complete copy', ['copy 1', 'arriving'], 'new', [], undefined],
  ['a snapshot of the history', [], 'new', [], undefined],
])('a host without room gives up only an abandoned part: %s', (_, holds, id, parents, expected) => {
  const kept = { 'shop/data': { snapshots: [{ id: 'old', holds }] } };
  expect(abandonedOf({ volume: 'shop/data', meta: { id }, parents } as never, kept as never)).toBe(expected);
});

it('a host without room keeps the part that a lost holder has sent', () => {
  const kept = { 'shop/data': { snapshots: [{ id: 'old', holds: ['arriving'], volume: data }] } };
  const part = (generation: number) => ({
    volume: 'shop/data',
    meta: { id: 'new', volume: { ...data, generation } },
    parents: [],
  });
  expect([1, 2].map((generation) => abandonedOf(part(generation) as never, kept as never))).toEqual(['old', undefined]);
});
