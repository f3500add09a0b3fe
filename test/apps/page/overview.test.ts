import { beforeAll, describe, expect, it } from 'vitest';
import type { ClusterEvent } from '../../../src/agent/events/api.ts';
import type { Problem } from '../../../src/agent/problems/model/problem.ts';
import type { AppView, CopyView, StorageView } from '../../../src/apps/model/api.ts';
import type { VolumeSummary } from '../../../src/apps/storage/model/summary.ts';
import type { BackupsView, TaskView } from '../../../src/features/backups/model/api.ts';
import { crashWatch, processLines } from '../../../web/src/apps/actions/results.ts';
import { type Storage, safetyOf } from '../../../web/src/apps/data/safety.ts';
import { graphOf } from '../../../web/src/apps/overview/graph.ts';
import { statusOf, unreported } from '../../../web/src/apps/overview/health.ts';
import { lastChangeOf } from '../../../web/src/apps/overview/last-change.ts';
import { shopWith, withDb } from '../scheduled.ts';
import { volumeOf } from './samples.ts';

let app: AppView;
beforeAll(async () => {
  app = (await shopWith(withDb('a'))).view;
});

const saved = { last: { atMs: 0, bytes: 1 }, failure: null, isOverdue: false } as TaskView;
const failed = { ...saved, failure: { atMs: 1, text: 'denied' } };
const backupsOf = (tasks: BackupsView['tasks']) => ({ tasks }) as BackupsView;

function storageOf(
  state: CopyView['state'] | null,
  backup: TaskView | null,
  more: Partial<VolumeSummary> = {},
): Storage {
  const copies: readonly CopyView[] = state === null ? [] : [{ host: 'web2', state, upTo: 0, problem: null }];
  const volume = {
    ...volumeOf('data'),
    users: ['db'],
    isUnused: false,
    storage: { copies } as StorageView,
    backup,
    ...more,
  };
  return {
    volumes: [volume],
    silent: {},
    backups: backupsOf({}),
    written: { instances: [], silent: {} },
    problem: null,
  };
}
const safe = storageOf('current', saved);

describe('the safety of data', () => {
  const written = {
    silent: {},
    instances: [{ process: 'web', name: 'web.0', host: 'web1', isKept: true, folders: [] }],
  };
  it.each<[string, string, Storage]>([
    ['good', 'Copied and backed up', safe],
    [
      'warn',
      'Too few copies',
      storageOf('current', saved, { storage: { ...safe.volumes![0]!.storage!, hint: '1 of 2 copies' } }),
    ],
    ['warn', 'Copied, no backup', storageOf('current', null)],
    ['warn', 'Backed up, no copy', storageOf('lost', saved)],
    ['warn', 'Only on web1', storageOf(null, null)],
    ['warn', 'Only on web1', storageOf('new', { ...saved, last: null })],
    ['warn', 'Copy is in doubt', storageOf('behind', saved)],
    ['warn', 'Copy is in doubt', { ...safe, silent: { web2: 'no answer' } }],
    ['warn', 'Backup is in doubt', storageOf('current', failed)],
    ['warn', 'Backup is in doubt', storageOf('current', { ...saved, isOverdue: true })],
    ['warn', 'Backup is in doubt', { ...safe, backups: backupsOf({ verify: failed }) }],
    ['idle', 'Copied, backup unknown', { ...safe, backups: null }],
    ['bad', 'Unavailable on web1', storageOf('current', saved, { state: 'lost' })],
    ['warn', 'Unknown on web1', { ...safe, silent: { web1: 'no answer' } }],
    ['warn', 'Unknown', { ...safe, problem: 'the agent is not reachable' }],
    ['idle', 'Copied and backed up', { ...safe, written: null }],
    ['idle', 'Copied and backed up', { ...safe, written: { instances: [], silent: { h2: 'no answer' } } }],
    ['warn', 'Data outside of volumes', { ...safe, written }],
    ['idle', 'No volumes', { ...safe, volumes: [] }],
  ])('is %s: %s (%#)', (tone, text, storage) => {
    expect(safetyOf(app, storage, [], 0)).toMatchObject({ tone, text });
  });

  it('includes the errors of its own disk only', () => {
    const on = (host: string) => [{ kind: 'pool-errors', severity: 'error', app: null, host } as Problem];
    expect(['web1', 'web9'].map((host) => safetyOf(app, safe, on(host), 0).tone)).toEqual(['bad', 'good']);
  });
});

it('does not call an app healthy without a leader, or while its requests fail', () => {
  const toneOf = (leaderId: string | null, errors: number) => {
    const web = {
      requestsPerSecond: [10],
      errorsPerSecond: [errors],
      meanMs: [1],
      memoryBytes: 0,
      cores: 0,
      peakMemoryBytes: 0,
    };
    return statusOf(app, { problems: [], leaderId }, { times: [0], missing: [], processes: { web } }).tone;
  };
  expect([toneOf('a', 0.1), toneOf('a', 5), toneOf(null, 0)]).toEqual(['good', 'warn', 'warn']);
});

it('names the newest change, but not the withdrawal of a secret whose release has failed', () => {
  const secret = (at: number) => [{ kind: 'secret', at, text: 'The secret A is set' } as ClusterEvent];
  const broken = { ...app, updates: app.updates.map((update) => ({ ...update, outcome: 'failed' as const })) };
  expect(lastChangeOf(app, secret(0), 0).text).toBe('Deployed r1');
  expect(lastChangeOf(app, secret(1e14), 0).text).toBe('The secret A is set');
  const failedMs = app.updates[0]!.steps.at(-1)!.to!;
  expect(lastChangeOf(broken, secret(failedMs + 2_000), 0).text).toBe('r1 has failed');
  expect(lastChangeOf(broken, secret(failedMs + 86_400_000), 0).text).toBe('The secret A is set');
});

it('knows a rollback before its event, and does not take the deployment of an old release for one', async () => {
  const shop = await shopWith(withDb('a'));
  await shop.deploy(withDb('b'));
  const texts = [];
  for (const [action, more] of [
    ['deploy', { release: 1 }],
    ['rollback', { to: 2 }],
  ] as const) {
    await shop.press(action, more);
    await shop.settle();
    texts.push(lastChangeOf(shop.view, [], 0).text);
  }
  expect(texts).toEqual(['Deployed r1', 'Rolled back to r2']);
});

it('shows why an instance does not start', () => {
  const process = app.processes[0]!;
  const instances = [
    {
      ...process.instances[0]!,
      state: 'starting' as const,
      detail: 'has ended with code 1',
      cause: { code: 'crashed' as const },
    },
  ];
  expect(processLines({ ...process, instances }).join()).toContain('has ended with code 1');
  const crashLoopIn = crashWatch();
  expect([0, 5_000, 60_000].map((nowMs) => crashLoopIn(instances, nowMs)?.outcome)).toEqual([
    undefined,
    undefined,
    'open',
  ]);
});

it('leaves out the warnings that a problem states', () => {
  const [a, b] = [
    { kind: 'copy-missing', subject: 'shop/a' },
    { kind: 'copy-missing', subject: 'shop/b' },
  ];
  const app = { warnings: ['No copy of a.', 'No copy of b.', 'No backup.'], warningProblems: [a, b, null] };
  expect(unreported(app, [{ ...a, message: 'other words' } as Problem])).toEqual(['No copy of b.', 'No backup.']);
});

describe('the picture', () => {
  const hosts = [{ hostname: 'web1', liveness: 'alive', reachable: true, leader: true }] as const;

  it('leads each edge to the next layer, and shows no unknown host as up', () => {
    const layers = graphOf(app, safe, hosts, 0);
    expect(layers.map(({ title }) => title)).toEqual(['Domains', 'Processes', 'Volumes', 'Hosts']);
    for (const [index, { nodes }] of layers.slice(0, -1).entries())
      expect(layers[index + 1]?.nodes.map(({ name }) => name)).toEqual(
        expect.arrayContaining(nodes.flatMap(({ targets }) => targets)),
      );
    expect(layers[3]?.nodes.filter(({ tone }) => tone === 'good')).toMatchObject([{ name: 'web1' }]);
  });

  it('keeps the broken one of many processes', () => {
    const processes = Array.from({ length: 20 }, (_, index) => ({
      ...app.processes[0]!,
      name: `p${index}`,
      wanted: 1,
      ready: Number(index < 19),
    }));
    const [, layer] = graphOf({ ...app, processes }, safe, hosts, 0);
    expect([layer?.omitted, layer?.nodes.at(-1)]).toMatchObject([14, { name: 'p19', tone: 'bad' }]);
  });
});
