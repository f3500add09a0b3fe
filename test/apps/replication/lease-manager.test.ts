import { describe, expect, it } from 'vitest';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { leaseMs, renewMs } from '../../../src/apps/storage/replication/lease.ts';
import { LeaseManager, type LeaseOptions } from '../../../src/apps/storage/replication/lease-manager/shell.ts';
import { stepHolder, stepVoter } from '../../../src/apps/storage/replication/lease-manager/step.ts';
import type { HttpRequest } from '../../../src/http/route.ts';

const ids = ['former', 'holder', 'third'];
const machines = [...ids, 'joined'];

function scheduleWith(host: string, identity: object): AppsState {
  const data = { id: 'v1', host, host_id: host, ...identity };
  const shop = { name: 'shop', volumes: { data: host }, identities: { data } };
  return { hosts: Object.fromEntries(ids.map((id) => [id, { id }])), apps: { shop } } as unknown as AppsState;
}

/** The volume has failed over. Its former host has just booted, and its stored vote is for the old lease. */
function afterFailover(formerVotes = '{"shop/data":"old"}') {
  const world = {
    nowMs: 1_000,
    leaderId: 'third',
    down: new Set<string>(),
    schedules: Object.fromEntries(ids.map((id) => [id, scheduleWith('holder', { lease: 'new' })])),
    endMs: 0,
    answerMs: 0,
    beforeAnswer: async () => {},
  };
  const votes: Record<string, string> = { former: formerVotes };
  const managers = Object.fromEntries(machines.map((id) => [id, managerOf(id)]));
  function managerOf(id: string): LeaseManager {
    return new LeaseManager({
      steps: { holder: stepHolder, voter: stepVoter },
      clock: { nowMs: () => world.nowMs, bootMs: () => world.nowMs },
      peers: {
        self: { id },
        members: () => machines.map((each) => ({ id: each, addr: each })),
        leadership: () => (id === world.leaderId ? { role: 'leader' } : { role: 'follower', leaderId: world.leaderId }),
      },
      http: {
        async postJson(addr: string, path: string, body: unknown) {
          if (world.down.has(addr)) throw new Error('unreachable');
          const route = managers[addr]!.routes.find((each) => each.path === path)!;
          const { json } = (await route.handle({ body } as HttpRequest)) as { json: unknown };
          world.nowMs += world.answerMs;
          await world.beforeAnswer();
          return json;
        },
      },
      state: () => world.schedules[id],
      tree: () => ({
        async extendLeases(ends: { new: number }) {
          world.endMs = ends.new;
        },
      }),
      votesFile: { read: () => votes[id] ?? '{}', write: (text: string) => Object.assign(votes, { [id]: text }) },
      onChange() {},
    } as unknown as LeaseOptions);
  }
  async function isGrantedBy(leaderId: string) {
    world.leaderId = leaderId;
    world.nowMs += renewMs;
    await managers.holder!.pass();
    return world.endMs === world.nowMs + leaseMs;
  }
  const boot = (id: string) => Object.assign(managers, { [id]: managerOf(id) });
  return { world, votes, managers, boot, isGrantedBy };
}

it('a leader that cannot vote yet renews a lease with the votes of a majority, and stores its own', async () => {
  const { world, votes, boot, isGrantedBy } = afterFailover();
  world.down.add('former');
  expect(await isGrantedBy('third')).toBe(true);
  // The lease is too old to outlast the stored vote.
  world.nowMs += 15_000;
  world.down.clear();
  boot('former');
  expect(JSON.parse(votes.former!)).toEqual({ 'shop/data': 'old' });
  expect(await isGrantedBy('former')).toBe(true);
  expect(JSON.parse(votes.former!)).toEqual({ 'shop/data': 'new' });
});

it('a leader that has renewed a lease grants the next one only after its end, although new hosts form a majority', async () => {
  const { world, managers, isGrantedBy } = afterFailover();
  for (let left = 7; left > 0; left--) await isGrantedBy('third');
  expect(await isGrantedBy('former')).toBe(true);

  const hosts = Object.fromEntries(['former', 'third', 'joined'].map((id) => [id, { id }]));
  for (const id of Object.keys(hosts))
    world.schedules[id] = { ...scheduleWith('third', { lease: 'next' }), hosts } as AppsState;
  for (const [afterMs, facts] of [
    [10_000, undefined],
    [35_000, { next: true }],
  ] as const) {
    world.nowMs += afterMs;
    await managers.third!.pass();
    expect(managers.third!.facts()).toEqual(facts);
  }
});

it('a lease that has lapsed waits for the vote of the leader', async () => {
  const { world, isGrantedBy } = afterFailover();
  expect(await isGrantedBy('third')).toBe(true);
  world.nowMs += leaseMs;
  expect(await isGrantedBy('former')).toBe(false);
});

it('a leader that cannot read its stored votes renews no lease until they have ended', async () => {
  const { isGrantedBy } = afterFailover('{"shop/da');
  expect(await isGrantedBy('third')).toBe(true);
  expect(await isGrantedBy('former')).toBe(false);
  for (let left = 7; left > 0; left--) await isGrantedBy('third');
  expect(await isGrantedBy('former')).toBe(true);
});

it('the first grant of a lease waits for the vote of the leader', async () => {
  const { world, isGrantedBy } = afterFailover();
  expect(await isGrantedBy('former')).toBe(false);
  world.nowMs += 45_000;
  expect(await isGrantedBy('former')).toBe(true);
});

it.each<[string, (world: ReturnType<typeof afterFailover>['world']) => unknown]>([
  [
    'its schedule names another holder',
    (world) => Object.assign(world.schedules, { former: scheduleWith('third', { lease: 'next' }) }),
  ],
])('a leader that cannot vote yet renews no lease if %s', async (_, change) => {
  const { world, isGrantedBy } = afterFailover();
  expect(await isGrantedBy('third')).toBe(true);
  change(world);
  expect(await isGrantedBy('former')).toBe(false);
});

it.each(['holder', 'former'])(
  'a host that has just booted renews a lease under %s, without a third host',
  async (leader) => {
    const { world, boot, isGrantedBy } = afterFailover();
    expect(await isGrantedBy('third')).toBe(true);
    boot('former');
    world.down.add('third');
    expect(await isGrantedBy(leader)).toBe(true);
  },
);

it('a leader that votes for another lease during the vote refuses the first lease', async () => {
  const { world, managers, votes, isGrantedBy } = afterFailover('{}');
  const route = managers.former!.routes.find(({ path }) => path === '/v1/peer/lease-vote')!;
  world.beforeAnswer = async () => {
    world.beforeAnswer = async () => {};
    world.schedules.former = scheduleWith('third', { lease: 'next' });
    await route.handle({ body: { hostId: 'third', leases: { 'shop/data': 'next' } } } as HttpRequest);
    world.schedules.former = world.schedules.holder!;
  };
  world.down.add('third');
  expect([await isGrantedBy('former'), votes.former]).toEqual([false, '{"shop/data":"next"}']);
});

it('a booted leader whose outdated schedule gives it the volume does not delay the lease of the holder', async () => {
  const { world, managers, boot, isGrantedBy } = afterFailover();
  world.down.add('former');
  expect(await isGrantedBy('third')).toBe(true);
  world.down = new Set(['third']);
  world.leaderId = 'former';
  world.schedules.former = scheduleWith('former', { lease: 'old' });
  boot('former');
  await managers.former!.pass();
  expect(managers.former!.facts()).toBeUndefined();

  world.schedules.former = world.schedules.holder!;
  expect(await isGrantedBy('former')).toBe(true);
});

it.each([
  [10_000, 'holder', true],
  [10_001, 'holder', false],
  [10_001, 'former', false],
])('a lease that is %i ms old at the boot of a host gets its vote under %s: %s', async (ageMs, leader, isGranted) => {
  const { world, boot, isGrantedBy } = afterFailover();
  expect(await isGrantedBy('third')).toBe(true);
  world.nowMs += ageMs;
  boot('former');
  world.down.add('third');
  expect(await isGrantedBy(leader)).toBe(isGranted);
});

describe('a host that has just booted', () => {
  /** The lease was renewed `ageMs` before that boot. */
  async function booted(ageMs: number) {
    const cluster = afterFailover();
    const { world, managers, boot, isGrantedBy } = cluster;
    world.down.add('former');
    await isGrantedBy('third');
    world.nowMs += ageMs;
    boot('former');
    const vote = async (lease = 'new') => {
      const body = { hostId: 'holder', leases: { 'shop/data': lease }, renewals: ['shop/data'] };
      const route = managers.former!.routes.find(({ path }) => path === '/v1/peer/lease-vote')!;
      return ((await route.handle({ body } as HttpRequest)) as { json: unknown }).json;
    };
    return { ...cluster, vote };
  }

  it.each([
    [0, ['shop/data']],
    [leaseMs, []],
  ])('asks the holder before it believes a renewal of a lease that is %i ms old', async (ageMs, ballot) => {
    expect(await (await booted(ageMs)).vote()).toEqual(ballot);
  });

  it('counts the time of a delayed answer from its question', async () => {
    const { world, vote } = await booted(15_000);
    world.answerMs = 10_000;
    expect(await vote()).toEqual([]);
  });

  it('does not take another lease of the holder for the one in its schedule', async () => {
    const { world, vote } = await booted(0);
    world.schedules.former = scheduleWith('holder', { lease: 'next' });
    expect(await vote('next')).toEqual([]);
  });

  it('waits for the end of a vote that it has given since, whatever a holder says', async () => {
    const { world, votes, vote } = await booted(0);
    world.schedules.former = scheduleWith('holder', { lease: 'old' });
    expect(await vote('old')).toEqual(['shop/data']);
    world.schedules.former = scheduleWith('holder', { lease: 'new' });
    expect([await vote(), votes.former]).toEqual([[], '{"shop/data":"old"}']);
  });

  it('waits for the end of a vote that it gives while it asks the holder', async () => {
    const { world, vote } = await booted(0);
    const ballots: unknown[] = [];
    world.beforeAnswer = async () => {
      world.schedules.former = scheduleWith('holder', { lease: 'old' });
      ballots.push(await vote('old'));
      world.schedules.former = scheduleWith('holder', { lease: 'new' });
    };
    ballots.push(await vote());
    expect(ballots).toEqual([['shop/data'], []]);
  });
});
