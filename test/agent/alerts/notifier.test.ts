import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { type Alert, groupIdOf } from '../../../src/agent/problems/alert.ts';
import type { Silence } from '../../../src/agent/problems/silence.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import type { Notification } from '../../../src/features/alerts/agent/decide.ts';
import { recentDeployments } from '../../../src/features/alerts/agent/events.ts';
import { openLedger } from '../../../src/features/alerts/agent/ledger.ts';
import { type Notifier, notifier } from '../../../src/features/alerts/agent/notifier.ts';
import type { Receiver } from '../../../src/features/alerts/agent/receivers/receiver.ts';
import { isRefusal } from '../../../src/features/alerts/agent/silent-agents.ts';
import { PeerError } from '../../../src/http/peers/peer-http.ts';

const hook: Receiver = { kind: 'webhook', file: 'f', url: 'u', tokenFile: null, minSeverity: 'warning' };

function alert(id: string, origin: string | null): Alert {
  return { id, origin, kind: id, host: origin, severity: 'error', message: '', advice: '', since: 0, labels: {} };
}

/** The nodes a, b and c on a virtual clock. `run` returns what the receiver has accepted meanwhile. */
function cluster(receiver = hook, configured = 'abc') {
  const world = {
    ids: ['a', 'b', 'c'],
    alerts: [] as Alert[],
    silences: [] as Silence[],
    deployments: [] as readonly Alert[],
    requests: [] as (readonly Notification[])[],
    dead: '',
    starting: '',
    unreadable: '',
    error: null as string | null,
    now: 0,
  };
  const running = new Map<string, Notifier & { merge(given: unknown): Promise<void> }>();
  const sent: string[] = [];
  const start = (id: string) => {
    const ledger = openLedger(null, () => world.now, expect.fail);
    const made = notifier({
      id,
      ledger,
      own() {
        const complete = world.starting !== id;
        const firing = world.alerts.filter(({ origin }) => complete && (origin ?? id) === id);
        return { firing, active: firing.flatMap((each) => [each.id, groupIdOf(each)]), complete };
      },
      members: () =>
        world.ids
          .filter((other) => other !== id)
          .map((other) => ({
            ...{ id: other, addr: other, hostname: other, knownSince: 0 },
            liveness: world.dead.includes(other) ? 'dead' : 'alive',
          })),
      receivers: () => (configured.includes(id) ? [receiver] : []),
      silences: () => world.silences,
      deployments: () => world.deployments,
      ask: async (addr) => (world.unreadable === addr ? 'unreadable' : (running.get(addr)?.state() ?? null)),
      share: async (addr, deliveries) => running.get(addr)?.merge(deliveries),
      async send(_, all) {
        world.requests.push(all);
        if (world.error === null) sent.push(...all.map((each) => `${id}: ${each.status} ${each.alert.kind}`));
        return world.error;
      },
      nowMs: () => world.now,
    });
    running.set(id, { ...made, merge: ledger.merge });
  };
  for (const id of world.ids) start(id);
  const run = async (rounds = 10) => {
    for (let round = 0; round < rounds; round++) {
      world.now += 5_000;
      await Promise.all([...running.values()].map((node) => node.round()));
    }
    return sent.splice(0);
  };
  return { world, running, start, run };
}

it('sends the start and the end of each alert once, also if all nodes see it', async () => {
  const { world, run } = cluster();
  world.alerts = [alert('clock', null), alert('disk', 'c')];
  expect(await run()).toEqual(['a: firing clock', 'a: firing disk']);
  world.alerts.pop();
  expect(await run()).toEqual(['a: resolved disk']);
  world.alerts.push(alert('disk', 'c'));
  expect(await run()).toEqual(['a: firing disk']);
});

it.each(['dies', 'stops answering'])(
  'repeats nothing when the sender %s and returns without its state',
  async (how) => {
    const { world, running, start, run } = cluster();
    world.alerts = [alert('old', 'c')];
    await run();
    running.delete('a');
    world.dead = how === 'dies' ? 'a' : '';
    world.alerts.push(alert('new', 'c'));
    const isSilent = how === 'stops answering';
    expect(await run()).toEqual(['b: firing new', ...(isSilent ? ['b: firing agent-silent'] : [])]);
    world.dead = '';
    start('a');
    expect(await run()).toEqual(isSilent ? ['b: resolved agent-silent'] : []);
    world.alerts.pop();
    expect(await run()).toEqual(['a: resolved new']);
  },
);

describe('an agent that does not answer', () => {
  it('is sent once, also if the sender changes, and ends when it answers', async () => {
    const { world, running, start, run } = cluster();
    await run();
    running.delete('c');
    expect(await run()).toEqual(['a: firing agent-silent']);
    expect(world.requests[0]?.[0]?.alert).toMatchObject({ host: 'c', severity: 'error', page: '/local/peers' });
    running.delete('a');
    world.dead = 'a';
    expect(await run()).toEqual([]);
    start('c');
    expect(await run()).toEqual(['b: resolved agent-silent']);
  });

  it('is not sent if it only restarts, or if its host turns out to be lost', async () => {
    const { world, running, start, run } = cluster();
    await run();
    running.delete('c');
    expect(await run(5)).toEqual([]);
    start('c');
    expect(await run()).toEqual([]);
    running.delete('c');
    expect(await run(5)).toEqual([]);
    world.dead = 'c';
    expect(await run()).toEqual([]);
  });

  it('does not count as resolved when its host is lost', async () => {
    const { world, running, run } = cluster();
    running.delete('c');
    expect(await run()).toEqual(['a: firing agent-silent']);
    world.dead = 'c';
    expect(await run()).toEqual([]);
    world.ids.pop();
    expect(await run()).toEqual(['a: resolved agent-silent']);
  });

  it('is not one that has no key, or whose version has no alerts', async () => {
    const errors = [403, 404, 503, null].map((status) => new PeerError('c', '/', 'failed', status));
    expect(errors.map(isRefusal)).toEqual([true, true, false, false]);
    const { world, run } = cluster();
    world.unreadable = 'c';
    expect(await run(20)).toEqual([]);
  });
});

it('sends without a majority, and from the only node that has the receiver', async () => {
  const { world, run } = cluster(hook, 'c');
  world.alerts = [alert('disk', 'a')];
  expect(await run()).toEqual(['c: firing disk']);
  world.dead = 'ab';
  world.alerts.push(alert('no-leader', null));
  expect(await run()).toEqual(['c: firing no-leader']);
});

it('keeps the alerts of a host that starts or is dead, until it is removed', async () => {
  const { world, running, run } = cluster();
  world.alerts = [alert('disk', 'c')];
  await run();
  world.starting = 'c';
  expect(await run()).toEqual([]);
  running.delete('c');
  world.dead = 'c';
  expect(await run()).toEqual([]);
  world.ids.pop();
  expect(await run()).toEqual(['a: resolved disk']);
});

it('reports a failing receiver and sends everything when it returns', async () => {
  const { world, running, run } = cluster();
  world.alerts = Array.from({ length: 45 }, (_, index) => alert(`x${index}`, 'b'));
  world.error = '503';
  await run();
  expect(running.get('a')?.failures().get('f')).toBe('503');
  world.error = null;
  expect(await run()).toEqual(world.alerts.map(({ id }) => `a: firing ${id}`));
  expect(running.get('a')?.failures().size).toBe(0);
});

it('sends a silenced alert when its silence ends, and none below the severity of the receiver', async () => {
  const { world, run } = cluster({ ...hook, minSeverity: 'error' });
  world.silences = [{ kind: null, host: 'b', until: 70_000, reason: '', by: '' }];
  world.alerts = [alert('one', 'b'), alert('two', 'c'), { ...alert('minor', 'c'), severity: 'warning' }];
  expect(await run()).toEqual(['a: firing two']);
  expect(await run()).toEqual(['a: firing one']);
});

it('repeats alerts to Alertmanager every minute', async () => {
  const { world, run } = cluster({ ...hook, kind: 'alertmanager' });
  world.alerts = [alert('disk', 'c')];
  await run();
  expect(await run(36)).toEqual(Array(3).fill('a: firing disk'));
});

describe('an app', () => {
  const ofApp = (kind: string, origin: string, part: Partial<Alert> = {}): Alert => ({
    ...alert(`${kind} ${origin}`, origin),
    ...{ kind, message: kind, app: 'shop', ...part },
  });

  it('causes one notification while its symptoms change, move to other hosts and pause', async () => {
    const { world, running, run } = cluster();
    world.alerts = [ofApp('instance-failing', 'b', { output: ['no table'] }), ofApp('instance-failing', 'c')];
    expect(await run()).toEqual(['a: firing instance-failing']);
    expect(world.requests[0]?.[0]?.alert).toMatchObject({ host: null, output: ['no table'], symptoms: ['on b, c'] });
    expect(JSON.stringify(running.get('c')?.state().deliveries)).not.toContain('no table');
    for (const alerts of [
      [ofApp('app-degraded', 'a')],
      [],
      [ofApp('app-errors', 'c')],
      [],
      [ofApp('out-of-memory', 'b')],
    ]) {
      world.alerts = alerts;
      expect(await run(4)).toEqual([]);
    }
    running.delete('b');
    world.dead = 'b';
    expect(await run()).toEqual(['a: resolved instance-failing']);
  });

  it('is sent again if it gets worse, and not if it gets better', async () => {
    const { world, run } = cluster();
    const slow = ofApp('app-slow', 'b', { severity: 'warning' });
    world.alerts = [slow];
    expect(await run()).toEqual(['a: firing app-slow']);
    world.alerts = [slow, ofApp('app-errors', 'b')];
    expect(await run()).toEqual(['a: firing app-errors']);
    world.alerts = [slow];
    expect(await run()).toEqual([]);
  });

  it('that misses a lost host is named in the notification about that host', async () => {
    const { world, run } = cluster();
    await run();
    const [lost, errors] = [ofApp('volume-lost', 'b', { host: null, lostHosts: ['c'] }), ofApp('app-errors', 'b')];
    const gone: Alert = { ...alert('node-gone', null), host: 'c', severity: 'critical' };
    world.alerts = [lost];
    expect(await run(1)).toEqual([]);
    world.alerts = [lost, errors, gone];
    expect(await run()).toEqual(['a: firing node-gone']);
    expect(world.requests[0]?.[0]?.alert.symptoms).toEqual(['also: volume-lost', 'also on b: app-errors']);
    world.alerts = [errors];
    expect(await run()).toEqual(['a: resolved node-gone']);
    expect(await run()).toEqual(['a: firing app-errors']);
  });

  it('can be silenced alone', async () => {
    const { world, run } = cluster();
    world.silences = [{ kind: 'app-errors', host: null, app: 'shop', until: 1e9, reason: '', by: '' }];
    world.alerts = [ofApp('app-errors', 'b'), ofApp('app-errors', 'c', { app: 'wiki' })];
    await run();
    expect(world.requests.flat().map((each) => each.alert.app)).toEqual(['wiki']);
  });

  it('announces each deployment once, from the time at which the receiver was added', async () => {
    const update = (id: number, outcome: string, part = {}) => {
      const steps = [{ from: id, to: id * 10 }];
      return { id, release: id, outcome, careful: true, since: id, entered: id, steps, ...part };
    };
    const updates = [
      update(5, 'running'),
      update(4, 'done', { release: 1, from: 2, careful: false }),
      update(3, 'failed', { failure: { text: 'web.0 has ended' } }),
      update(2, 'done'),
      update(1, 'done'),
    ];
    const releases = [{ number: 2, at: 2, by: 'alice', commit: 'abcdef123456', note: 'Fix the cart' }];
    const state = { apps: { shop: { name: 'shop', updates, releases } } } as unknown as AppsState;
    expect(recentDeployments(state, 3_600_000)).toEqual([]);
    const [asked, other] = [cluster({ ...hook, deployments: true, addedAt: 15 }), cluster()];
    for (const { world } of [asked, other]) world.deployments = recentDeployments(state, 100);
    await asked.run();
    expect(asked.world.requests.flat().map((each) => each.alert.message)).toEqual([
      'shop r2 was deployed by alice: abcdef1 Fix the cart',
      'shop r3 was not deployed: web.0 has ended',
      'shop was rolled back from r2 to r1',
    ]);
    asked.running.delete('a');
    asked.world.dead = 'a';
    expect([...(await asked.run()), ...(await other.run())]).toEqual([]);
  });
});

it('sends people a message for each of a few alerts, and lists of many', async () => {
  const { world, run } = cluster({ ...hook, kind: 'slack' });
  for (const count of [2, 14]) {
    world.alerts = Array.from({ length: count }, (_, index) => alert(`x${index}`, 'b'));
    await run();
  }
  expect(world.requests.map(({ length }) => length)).toEqual([1, 1, 10, 2]);
});

it('requests a heartbeat URL every minute from one host, for as long as any host runs', async () => {
  const { world, running, run } = cluster({ ...hook, kind: 'heartbeat' });
  world.alerts = [alert('disk', 'c')];
  await run(36);
  expect(world.requests.splice(0)).toEqual([[], [], []]);
  for (const id of 'ab') running.delete(id);
  world.dead = 'ab';
  await run(12);
  expect(world.requests).toEqual([[]]);
});

it('stores valid deliveries, and names a damaged file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ledger-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'alerts.json');
  const lines: string[] = [];
  const open = () => openLedger(file, Date.now, (line) => lines.push(line));
  const delivery = { receiver: 'r', id: 'disk', alert: alert('disk', 'a'), at: 1 };
  await open().merge([delivery]);
  expect(open().all()).toEqual([delivery]);
  writeFileSync(file, JSON.stringify({ version: 1, deliveries: [delivery, null, { ...delivery, at: 2, alert: {} }] }));
  expect(open().all()).toEqual([delivery]);
  writeFileSync(file, '{');
  expect(open().all()).toEqual([]);
  expect(lines).toEqual([expect.stringContaining(file)]);
});
