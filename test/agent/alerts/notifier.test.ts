import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type { Alert } from '../../../src/agent/alerts/alert.ts';
import { openLedger } from '../../../src/agent/alerts/ledger.ts';
import { type Notifier, notifier } from '../../../src/agent/alerts/notifier.ts';
import type { Silence } from '../../../src/agent/alerts/silence.ts';
import type { AlertReceiver } from '../../../src/cantal/alerts/config.ts';

const hook: AlertReceiver = { kind: 'webhook', file: 'f', url: 'u', tokenFile: null, minSeverity: 'warning' };

function alert(id: string, origin: string | null): Alert {
  return { id, origin, kind: id, host: origin, severity: 'error', message: '', advice: '', since: 0, labels: {} };
}

/** The nodes a, b and c on a virtual clock. `run` returns what the receiver has accepted meanwhile. */
function cluster(receiver = hook, configured = 'abc') {
  const world = {
    ids: ['a', 'b', 'c'],
    alerts: [] as Alert[],
    silences: [] as Silence[],
    dead: '',
    starting: '',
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
        return { firing, active: firing.map((each) => each.id), complete };
      },
      members: () =>
        world.ids
          .filter((other) => other !== id)
          .map((other) => ({ id: other, addr: other, liveness: world.dead.includes(other) ? 'dead' : 'alive' })),
      receivers: () => (configured.includes(id) ? [receiver] : []),
      silences: () => world.silences,
      ask: async (addr) => running.get(addr)?.state() ?? null,
      share: async (addr, deliveries) => running.get(addr)?.merge(deliveries),
      async send(_, all) {
        if (world.error === null) sent.push(...all.map((each) => `${id}: ${each.status} ${each.alert.id}`));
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
    expect(await run()).toEqual(['b: firing new']);
    world.dead = '';
    start('a');
    expect(await run()).toEqual([]);
    world.alerts.pop();
    expect(await run()).toEqual(['a: resolved new']);
  },
);

it('sends without a majority, and from the only node that has the receiver', async () => {
  const { world, run } = cluster(hook, 'c');
  world.alerts = [alert('disk', 'a')];
  expect(await run()).toEqual(['c: firing disk']);
  world.dead = 'ab';
  world.alerts.push(alert('no-leader', null));
  expect(await run()).toEqual(['c: firing no-leader']);
});

it('keeps the alerts of a node that starts or is dead, until it is removed', async () => {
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

it('stores valid deliveries, and names a damaged file', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ledger-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'alerts.json');
  const lines: string[] = [];
  const open = () => openLedger(file, Date.now, (line) => lines.push(line));
  const delivery = { receiver: 'r', id: 'disk', alert: alert('disk', 'a'), at: 1 };
  await open().merge([delivery, null, { ...delivery, at: 2, alert: {} }]);
  expect(open().all()).toEqual([delivery]);
  writeFileSync(file, '{');
  expect(open().all()).toEqual([]);
  expect(lines).toEqual([expect.stringContaining(file)]);
});
