import { expect, test } from 'vitest';
import { drainedNodes, drainRoutes, rebootMarks } from '../../src/agent/peers/drain.ts';
import type { Json } from '../../src/base/json.ts';
import { runScheduler } from '../../src/verwalter/scheduler/engine.ts';

function cluster() {
  const held = new Map<string, Json>();
  const records = {
    all: (kind: string) =>
      new Map(
        [...held]
          .filter(([key]) => key.startsWith(`${kind}/`))
          .map(([key, value]) => [key.slice(kind.length + 1), value] as const),
      ),
    async set(changes: Readonly<Record<string, Json>>) {
      for (const [key, value] of Object.entries(changes)) {
        if (value === null) held.delete(key);
        else held.set(key, value);
      }
      return [];
    },
  };
  const self = { id: '1', hostname: 'web1', name: 'web1', addr: '' };
  const members = [{ ...self, id: '2', hostname: 'web2', liveness: 'alive' }];
  const peers = { self, members: () => members as never };
  const route = drainRoutes({ records, peers, nowMs: () => 5 }).find(({ method }) => method === 'POST');
  const post = async (body: Json) => route?.handle({ body, principal: 'anna' } as never);
  return { records, post, peers, members };
}

test('a drained host gets no work until it is taken back', async () => {
  const { records, post, peers } = cluster();
  expect(await post({ node: 'web2', reason: 'kernel' })).toMatchObject({ status: 200, json: { node: 'web2' } });
  expect(drainedNodes(records, peers)).toEqual({ web2: 'kernel' });
  expect(records.all('drained').get('2')).toEqual({
    hostname: 'web2',
    reason: 'kernel',
    reboot: null,
    at: 5,
    by: 'anna',
  });

  const main = `local nodes = require 'stellwerk/nodes'
    return { scheduler = function(input) return { schedule = { hosts = nodes.hosts(nodes.alive(input)) } } end }`;
  const hosts = async (drained: Json) => {
    const peers = { 2: { hostname: 'web2', liveness: 'alive' }, 3: { hostname: 'web3', liveness: 'alive' } };
    const input = { now: 1, current_id: '1', current_host: 'web1', peers, drained };
    const run = await runScheduler({ sources: { 'main.lua': main }, input, seed: 1 });
    return run.ok ? JSON.parse(run.text ?? '').hosts : run.message;
  };
  expect(await hosts(drainedNodes(records, peers))).toEqual(['web1', 'web3']);
  expect(await hosts(null)).toEqual(['web1', 'web2', 'web3']);

  expect(await post({ node: 'web2', undo: true })).toMatchObject({ status: 200, json: { drained: false } });
  expect(drainedNodes(records, peers)).toEqual({});
});

test('a drain follows its machine through a rename, a removal and its undo', async () => {
  const { records, post, peers, members } = cluster();
  await post({ node: 'web2', reason: 'disk' });
  members[0]!.hostname = 'db';
  expect(drainedNodes(records, peers)).toEqual({ db: 'disk' });
  await records.set({ 'forgotten/2': { hostname: 'db' } });
  expect(drainedNodes(records, peers)).toEqual({});
  await records.set({ 'forgotten/2': null });
  expect(drainedNodes(records, peers)).toEqual({ db: 'disk' });
});

test('a drain lasts while its host is off, but does not pass to a new machine with its name', async () => {
  const { records, post, peers, members } = cluster();
  await post({ node: 'web2', reason: 'disk' });
  members[0]!.liveness = 'dead';
  expect(drainedNodes(records, peers)).toEqual({ web2: 'disk' });
  members.push({ ...members[0]!, id: '3', liveness: 'alive' });
  expect(drainedNodes(records, peers)).toEqual({});
});

test('the mark of a reboot lasts until somebody gives the drain another reason', async () => {
  const { records, post, peers } = cluster();
  await post({ node: 'web2', reason: 'hosts reboot', reboot: { boot: '5f3a' } });
  await post({ node: 'web2' });
  expect(rebootMarks(records, peers)).toEqual({ web2: { boot: '5f3a' } });
  await post({ node: 'web2', reason: 'hosts reboot' });
  expect([rebootMarks(records, peers), drainedNodes(records, peers)]).toEqual([{}, { web2: 'hosts reboot' }]);
  expect(await post({ node: 'web2', reboot: true })).toMatchObject({ status: 400 });
});

test('a stored drain without the field is migrated', async () => {
  const { records, peers } = cluster();
  await records.set({ 'drained/2': { hostname: 'web2', reason: 'hosts reboot', at: 1, by: 'root' } });
  expect(rebootMarks(records, peers)).toEqual({ web2: { boot: null } });
});

test('a drain and a removal count even if their records have another form', async () => {
  const { records, peers } = cluster();
  await records.set({ 'drained/2': true });
  expect(drainedNodes(records, peers)).toEqual({ web2: '' });
  await records.set({ 'forgotten/2': true });
  expect(drainedNodes(records, peers)).toEqual({});
});

test('an unknown node is refused with the names of the others', async () => {
  expect(await cluster().post({ node: 'web9' })).toMatchObject({
    status: 404,
    json: { error: 'no host is called web9; there are web1, web2' },
  });
});
