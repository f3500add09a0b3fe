import * as v from 'valibot';
import { describe, expect, it, vi } from 'vitest';
import { type OperationsView, stateOf } from '../../../src/agent/operations/api.ts';
import { Deposed, type OperationContext, type OperationKind } from '../../../src/agent/operations/kind.ts';
import { slotCount } from '../../../src/agent/operations/state.ts';
import { cancelOperation, followOperation, runOperation, untilEnded } from '../../../src/cli/remote/operations/run.ts';
import { clockOf } from '../../../src/client/clock.ts';
import { PartlyDone } from '../../../src/client/exits.ts';
import type { Grant } from '../../../src/http/access/rights.ts';
import { json, RequestFailure, type Route } from '../../../src/http/route.ts';
import { threeHosts } from './hosts.ts';

interface Input {
  readonly app?: string;
  readonly option?: string;
}
type Context = OperationContext<string>;

const id = '0123456789ab';
const soon = { interval: 2, timeout: 20_000 };

function withKind(run: (context: Context, input: Input) => Promise<number>) {
  const kind: OperationKind<Input, string> = {
    name: 'test',
    input: v.any(),
    checkpoint: v.string(),
    subject: ({ app }) => (app === undefined ? { host: 'h2' } : { app }),
    title: ({ app = 'h2' }) => `test ${app}`,
    run,
  };
  const changes: unknown[] = [];
  const handle: Route['handle'] = ({ body }) => json(changes.push(body));
  const all = threeHosts(kind, [{ method: 'POST', path: '/change', access: 'admin', summary: '', handle }]);
  const ada = all.client();
  return {
    ...{ ...all, kind, changes, ada },
    start: (input: Input = {}, own = id, { cluster } = ada) =>
      cluster.post('/v1/operations', { id: own, kind: 'test', input }),
    states: (host: keyof typeof all.hosts = 'h3') => all.hosts[host].runner.list().map(stateOf),
  };
}

async function waitFor({ cluster, signal }: Context, isOver = () => false): Promise<number> {
  while (!isOver()) {
    signal.throwIfAborted();
    await clockOf(cluster).sleep(1);
  }
  return 0;
}

describe('an operation', () => {
  it('gives its command the output, the error and the exit code', async () => {
    const { ada, kind, states } = withKind(async ({ print, warn, cluster }) => {
      print({}, `for ${cluster.user}`, `on ${cluster.targets()}`);
      warn('careful');
      throw new PartlyDone('only half');
    });
    await expect(runOperation(ada, kind, {}, ada)).rejects.toStrictEqual(new PartlyDone('only half'));
    expect(ada.lines).toEqual(['for ada', 'on h1', 'careful']);
    await expect.poll(() => states(), soon).toEqual(['partly done']);
  });

  it('continues at its checkpoint under a leader that has missed its start', async () => {
    const { ada, kind, world, elect } = withKind(async (context) => {
      await context.step('copy', 'half');
      context.print({}, `${context.cluster.targets()} after ${context.saved}`);
      return waitFor(context, () => context.saved !== null);
    });
    world.away.add('h2');
    const ended = runOperation(ada, kind, {});
    await expect.poll(() => ada.lines, soon).toHaveLength(1);
    world.away = new Set(['h1']);
    elect('h2');
    expect(await ended).toBe(0);
    expect(ada.lines).toEqual(['h1 after null', 'h2 after half']);
  });

  it('tells a new leader for how long it has run', async () => {
    const times: number[] = [];
    const { start, states, elect } = withKind(async (context) => {
      await context.step('copy', 'half');
      await clockOf(context.cluster).sleep(50);
      times.push(context.formerMs);
      return waitFor(context, () => context.saved !== null);
    });
    await start();
    await expect.poll(() => times, soon).toEqual([0]);
    elect('h2');
    await expect.poll(() => states(), soon).toEqual(['done']);
    expect(times[1]).toBeGreaterThan(0);
  });

  it('changes nothing on a host that wrongly believes that it still leads', async () => {
    let [isThawed, failure] = [false, null as unknown];
    const { start, states, world, elect, changes, hosts } = withKind(async (context) => {
      await context.step('change', 'begun');
      await waitFor(context, () => isThawed || context.saved !== null);
      await context.cluster.post('/change', context.cluster.targets()).catch((error) => {
        failure = error;
      });
      return 0;
    });
    await start();
    await expect.poll(() => hosts.h2.runner.list()[0]?.steps, soon).toEqual(['change']);
    world.away.add('h1');
    elect('h2');
    await expect.poll(() => states(), soon).toEqual(['done']);
    world.away.clear();
    isThawed = true;
    await expect.poll(() => failure, soon).toBeInstanceOf(Deposed);
    expect(changes).toEqual([['h2']]);
  });

  it('is not revived by the unconfirmed step of a former leader whose clock is ahead', async () => {
    const begun: string[] = [];
    const { start, states, world, elect, hosts } = withKind(async ({ step, cluster }) => {
      await step('only step', '');
      return begun.push(...cluster.targets()) && 0;
    });
    world.onRequest = (from, body) =>
      from === 'h1' && JSON.stringify(body).includes('only step') && world.away.add('h1');
    await start();
    await expect.poll(() => world.away.size, soon).toBe(1);
    elect('h2');
    await expect.poll(() => states(), soon).toEqual(['done']);
    world.onRequest = () => {};
    world.away.clear();
    await hosts.h1.records.refresh();
    expect([states('h1'), states('h2'), begun]).toEqual([['done'], ['done'], ['h2']]);
  });

  it('stays cancelled under a new leader, which may undo its work', async () => {
    const { ada, start, elect, changes, hosts } = withKind(async (context) => {
      await context.step('work', 'begun');
      while (context.saved === null) await clockOf(context.cluster).sleep(1);
      return waitFor(context).finally(() => context.cluster.post('/change', 'undo'));
    });
    await start();
    await expect.poll(() => hosts.h2.runner.list()[0]?.steps, soon).toEqual(['work']);
    expect(stateOf(await cancelOperation(ada.cluster, id))).toBe('cancelling');
    elect('h2');
    expect(await untilEnded(ada.cluster, id)).toMatchObject({ exit: 1, error: 'cancelled by ada' });
    expect(changes).toEqual(['undo']);
  });

  it('runs under another leader if the disk of the first one is full', async () => {
    const { ada, kind, hosts, world } = withKind(async () => 0);
    vi.spyOn(hosts.h1.records, 'advance').mockRejectedValue(new RequestFailure(507, 'no space left'));
    expect([await runOperation(ada, kind, {}), world.leaders.h3]).toEqual([0, 'h2']);
  });

  it('waits for an election, but is refused by a minority', async () => {
    const { ada, kind, world, elect } = withKind(async () => 0);
    elect(null);
    world.away.add('h3');
    await expect(runOperation(ada, kind, {})).rejects.toThrow('nothing was changed: a change needs 2 hosts');
    world.away.clear();
    setTimeout(elect, 20, 'h2');
    expect(await runOperation(ada, kind, {})).toBe(0);
  });
});

describe('a cancellation', () => {
  async function waiting(run = (context: Context) => waitFor(context)) {
    const all = withKind((context) => context.step('work', '').then(() => run(context)));
    await all.start();
    await expect.poll(() => all.hosts.h3.runner.list()[0]?.steps, soon).toEqual(['work']);
    return all;
  }

  it('does not count if the operation fails in another way', async () => {
    const { ada } = await waiting((context) => waitFor(context).catch(() => Promise.reject(new Error('switched'))));
    await cancelOperation(ada.cluster, id);
    expect(stateOf(await untilEnded(ada.cluster, id))).toBe('failed');
  });

  it('reaches the kind although the leader cannot store it', async () => {
    const { ada, hosts } = await waiting();
    vi.spyOn(hosts.h1.records, 'advance').mockRejectedValueOnce(new Error('no space left'));
    await cancelOperation(ada.cluster, id);
    expect(await untilEnded(ada.cluster, id)).toMatchObject({ isCancelled: true, cancelledBy: 'ada' });
  });

  it.each([
    ['follows from a day without progress', { activeMs: 0 }, 'cancelled'],
    ['ends an unknown kind', { kind: 'newer', cancelledBy: 'ada' }, 'failed'],
  ])('%s', async (_, change, state) => {
    const { ada, hosts, elect } = await waiting();
    elect(null);
    await hosts.h2.records.advance('operations/0', (value) => ({ ...(value as object), ...change }));
    elect('h2');
    expect(stateOf(await untilEnded(ada.cluster, id))).toBe(state);
  });
});

describe('a second request for a subject', () => {
  it('follows an equal operation, and is refused by another one', async () => {
    const { start, states } = withKind((context) => waitFor(context));
    const replies = await Promise.all([
      start(),
      start(),
      start({}, 'a'.repeat(12)),
      start({ option: 'x' }, 'b'.repeat(12)),
    ]);
    expect(replies.map(({ value }) => value)).toMatchObject([
      { id },
      { id },
      { id },
      { code: 'busy', running: { id } },
    ]);
    expect(states('h1')).toEqual(['running']);
  });

  it('can replace the running one', async () => {
    const { ada, kind, start, states } = withKind((context, { option }) => waitFor(context, () => option === 'x'));
    await start();
    expect(await runOperation(ada, kind, { option: 'x' }, { ...ada, replaces: true })).toBe(0);
    expect(states('h1').sort()).toEqual(['cancelled', 'done']);
  });
});

describe('the records', () => {
  it('forget the oldest result, and never a running operation', async () => {
    const { ada, kind, start, hosts } = withKind((context, { app }) => waitFor(context, () => app !== undefined));
    await start();
    for (let index = 0; index < slotCount; index++) await runOperation(ada, kind, { app: `app${index}` });
    const titles = hosts.h1.runner.list().map(({ title }) => title);
    expect([titles.length, titles.includes('test h2'), titles.includes('test app0')]).toEqual([slotCount, true, false]);
  });

  it('keep the end of a long output, while the leader has all of it', async () => {
    const lines = Array.from({ length: 300 }, (_, index) => `${index} ${'ü'.repeat(200)}`);
    const { ada, start, client, elect } = withKind(async ({ print }) => lines.map((line) => print({}, line)) && 0);
    await start();
    await followOperation(ada, id);
    expect(ada.lines).toEqual(lines);
    elect('h2');
    const late = client();
    await followOperation(late, id, late);
    expect([late.lines[0], late.lines.at(-1)]).toEqual([expect.stringMatching(/not kept \d+ lines/), lines.at(-1)]);
  });

  it('keep what this version cannot read', async () => {
    const { ada, kind, hosts } = withKind(async () => 0);
    await runOperation(ada, kind, {});
    await hosts.h1.records.rewrite(() => ({ format: 2 }));
    expect([await runOperation(ada, kind, {}), hosts.h1.records.get('operations/0')]).toEqual([0, { format: 2 }]);
  });
});

describe('rights', () => {
  const ofShop: Grant = { role: 'act', schedulerRoles: ['shop'] };
  const viewer: Grant = { role: 'view', schedulerRoles: null };

  it.each<[string, Grant, Input, listed: number, follow: number, change: number]>([
    ['its deployer', ofShop, { app: 'shop' }, 1, 200, 200],
    ['the deployer of another app', ofShop, { app: 'wiki' }, 1, 403, 403],
    ['one who sees only another app', { ...ofShop, sees: [] }, { app: 'wiki' }, 0, 403, 403],
    ['a viewer', viewer, { app: 'shop' }, 1, 403, 403],
    ['a reader of its logs', { ...viewer, logs: ['shop'] }, { app: 'shop' }, 1, 403, 403],
    ['a deployer of all apps, on a host', { role: 'act', schedulerRoles: null }, {}, 1, 200, 403],
  ])('of %s', async (_, grant, subject, listed, follow, change) => {
    const { start, client } = withKind((context) => context.step('work', 'private').then(() => waitFor(context)));
    const [ben, input] = [client('ben', grant), { ...subject, option: 'private' }];
    await start(input);
    const replies = [
      await ben.cluster.get('/v1/operations'),
      await ben.cluster.get(`/v1/operations/${id}`),
      await start(input, id, ben),
      await ben.cluster.post(`/v1/operations/${id}/cancel`, {}),
    ] as const;
    expect(replies.map(({ status }) => status)).toEqual([200, follow, change, change]);
    expect((replies[0].value as OperationsView).operations).toHaveLength(listed);
    expect(JSON.stringify(replies)).not.toContain('private');
  });

  it('of the starter limit the requests of the kind, and the audit log names that person', async () => {
    const { client, kind, world, changes } = withKind(async ({ cluster }) => (await cluster.post('/change', 1)) && 0);
    await runOperation(client('ben', ofShop), kind, { app: 'shop' });
    expect([changes, world.audited]).toMatchObject([[], [{ principal: 'ben', path: '/change', status: 403 }]]);
  });
});
