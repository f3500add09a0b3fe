import { describe, expect, it } from 'vitest';
import { alertOf } from '../../../src/agent/problems/alert.ts';
import { appFindings } from '../../../src/agent/problems/apps.ts';
import { groupByCause, type Member, symptomLines } from '../../../src/agent/problems/causes.ts';
import { freezeFindings } from '../../../src/agent/problems/freezes.ts';
import { instanceFindings } from '../../../src/agent/problems/instances.ts';
import { remember } from '../../../src/agent/problems/memory.ts';
import type { ContainerFacts } from '../../../src/agent/problems/model/facts.ts';
import { readProblems } from '../../../src/agent/problems/model/problem.ts';
import { withoutOtherApps } from '../../../src/agent/problems/of-app.ts';
import type { AppsState } from '../../../src/apps/model/state.ts';
import { ungrouped } from '../../../src/apps/model/ungrouped-problems.ts';

function member(kind: string, part: Partial<Member> = {}): Member {
  return { kind, severity: 'error', message: kind, host: null, app: 'shop', since: 0, ...part };
}
const gone = member('node-gone', { severity: 'critical', host: 'n3', app: null });
const shown = (...all: readonly Member[]) =>
  groupByCause(all).map(({ cause, symptoms }) => [`${cause.kind} ${cause.host}`, ...symptomLines(cause, symptoms)]);

describe('problems are grouped', () => {
  const crashes = ['n2', 'n1'].map((host) => member('instance-failing', { host }));

  it('by the host whose paths are blocked, but not under a firewall for its containers', () => {
    const path = (from: string, host: string) =>
      member('path-blocked', { app: null, from, host, message: `${from} to ${host}` });
    const paths = [path('n2', 'n1'), path('n2', 'n3'), path('n1', 'n2'), path('n3', 'n2'), path('n4', 'n5')];
    const causes = (all: readonly Member[]) =>
      groupByCause(all).map(({ cause, symptoms }) => `${cause.message}: ${symptoms.length}`);
    expect(causes(paths)).toEqual(['n1 to n2: 3', 'n4 to n5: 0']);
    expect(causes([...paths, member('firewall', { app: null, host: 'n2' })])).toEqual([
      'n1 to n2: 3',
      'n4 to n5: 0',
      'firewall: 0',
    ]);
  });

  it('under a tunnel key that two hosts have, if they are paths of these hosts', () => {
    const path = (from: string, host: string) => member('path-blocked', { app: null, from, host });
    const keys = ['n1', 'n5'].map((host) => member('tunnel-key-twice', { app: null, host }));
    const groups = groupByCause([path('n3', 'n1'), path('n1', 'n2'), path('n3', 'n5'), path('n2', 'n3'), ...keys]);
    expect(groups.map(({ cause, symptoms }) => `${cause.kind} ${cause.host}: ${symptoms.length}`)).toEqual([
      'tunnel-key-twice n1: 2',
      'tunnel-key-twice n5: 1',
      'path-blocked n3: 0',
    ]);
  });

  it('under a planned absence only if they are no outage, and its alert keeps one id', () => {
    const planned = { ...gone, severity: 'warning' } as const;
    const [outage, lack] = [member('app-degraded'), member('app-degraded', { severity: 'warning' })];
    expect([outage, lack].map((each) => shown(planned, { ...each, lostHosts: ['n3'] }).length)).toEqual([2, 1]);
    const idOf = (each: Member) => alertOf('key', { ...each, advice: '', output: [] } as never, {}, null).id;
    expect(idOf(planned)).toBe(idOf(gone));
  });

  it('by app, across hosts, under the kind that explains the others', () => {
    const errors = ['n1', 'n3'].map((host) => member('app-errors', { host, message: `errors at ${host}` }));
    const all = [...errors, member('app-degraded'), ...crashes];
    const group = ['instance-failing null', 'on n1, n2', 'also: app-degraded', 'also on n1, n3: errors at n1'];
    expect(shown(...all)).toEqual([group]);
    expect(shown(...all.toReversed())).toEqual([group]);
    const listed = groupByCause(all).map(({ cause, symptoms }) => ({ ...cause, symptoms }));
    expect(new Set(ungrouped(listed))).toEqual(new Set(all));
  });

  it('under a frozen daemon, if they began with its outage', () => {
    const freezes = [{ daemon: 'tunnel', kind: 'stopped', atMs: 600_000 }] as const;
    const findings = freezeFindings({ tree: { kind: 'answers', version: '', containers: [], problems: [], freezes } });
    const { problems } = remember(new Map(), findings, { hostname: 'n2', nowMs: 640_000 });
    expect(problems[0]?.message).toMatch(/^The tunnel \(wireguard-go\) was frozen and has been restarted: a signal/);
    const effects = [member('app-errors', { host: 'n1', since: 610_000 }), member('path-blocked', { since: 598_000 })];
    expect(shown(...effects, ...problems, member('app-errors', { app: 'wiki', host: 'n1' }))).toEqual([
      ['tunnel-frozen n2', 'also on n1: app-errors', 'also: path-blocked'],
      ['app-errors n1'],
    ]);
    expect(shown(...problems, member('path-blocked', { since: 645_000 })), 'a path that breaks later').toHaveLength(2);
  });

  it('under a frozen router only on its host', () => {
    const errors = ['n1', 'n2'].map((host) => member('app-errors', { host }));
    expect(shown(member('router-frozen', { app: null, host: 'n2' }), ...errors)).toEqual([
      ['router-frozen n2', 'also on n2: app-errors'],
      ['app-errors n1'],
    ]);
  });

  it('not with those of another app or another cause', () => {
    const others = [member('app-errors', { app: 'wiki' }), member('job-failing'), member('job-failing')];
    expect(shown(...crashes, ...others, member('disk-full', { app: null, host: 'n1' }))).toHaveLength(5);
  });

  it('under an error, and not under a lasting warning', () => {
    expect(shown(member('app-degraded', { severity: 'warning' }), member('app-errors', { host: 'n1' }))).toEqual([
      ['app-errors n1', 'also: app-degraded'],
    ]);
  });

  it('under a lost host, with the failing requests of an app that it has stopped', () => {
    const lostHosts = ['n3'];
    expect(
      shown(
        member('volume-lost', { lostHosts }),
        member('app-errors', { host: 'n1' }),
        member('path-blocked', { host: 'n3', app: null }),
        gone,
        member('app-degraded', { app: 'wiki', severity: 'warning', lostHosts }),
        member('app-errors', { app: 'wiki', host: 'n2' }),
      ),
    ).toEqual([
      ['node-gone n3', 'also: volume-lost', 'also on n1: app-errors', 'also on n3: path-blocked', 'also: app-degraded'],
      ['app-errors n2'],
    ]);
  });

  it('not under a lost host whose name happens to be a word of their message', () => {
    const refused = member('metrics-missing', { host: 'n1', app: null, message: 'n3: unknown function' });
    expect(shown(gone, refused)).toEqual([['node-gone n3'], ['metrics-missing n1']]);
  });

  it('under the failing containers of a host, if they belong to no app', () => {
    const onHost = { host: 'n1', app: null };
    expect(shown(member('restart-loop', onHost), member('instance-failing', onHost))).toEqual([
      ['instance-failing n1', 'also on n1: restart-loop'],
    ]);
  });
});

describe('an app', () => {
  const nowMs = 10_000_000;
  const memory = 32 * 2 ** 20;
  const stateOf = (part: object, web: object = { memory }) =>
    ({
      hosts: {},
      apps: {
        shop: {
          ...{ name: 'shop', release: 2, updates: [], instances: {}, processes: {}, jobs: {}, volumes: {} },
          specs: { r2: { processes: { web }, jobs: { report: { memory } } } },
          ...part,
        },
      },
    }) as unknown as AppsState;
  const kill = { atMs: nowMs - 500, exitCode: null, signal: 9, failure: null, oomKilled: true, memoryPressure: null };
  const instance = (index: number, part: Partial<ContainerFacts>): ContainerFacts => ({
    ...{ name: `app@shop/web-r2-${index}.0`, sandbox: 'app@shop', process: `web-r2-${index}` },
    ...{ phase: 'running', startedAtMs: nowMs - 400, restarts: 1, lastEnd: null, nextStartAtMs: null, failing: null },
    ...part,
  });
  const problemsOf = (containers: readonly ContainerFacts[], state = stateOf({})) =>
    remember(new Map(), instanceFindings(containers, nowMs, state), { hostname: 'n1', nowMs }).problems;

  it('has one problem for its crashing instances, with the next start', () => {
    const lastEnd = { ...kill, exitCode: 1, signal: null, oomKilled: false };
    const crashing = { phase: 'waiting', lastEnd, failing: { sinceMs: 5, ends: 9 }, lastOutput: ['no table'] } as const;
    expect(problemsOf([0, 1].map((at) => instance(at, { ...crashing, nextStartAtMs: nowMs + 9 - at })))).toMatchObject([
      {
        ...{ message: 'shop/web keeps failing: exit code 1', output: ['no table'], nextStartAt: nowMs + 8 },
        ...{ app: 'shop', page: '/app?name=shop' },
      },
    ]);
  });

  it('offers the logs of a crashing process, and a restart if its release serves', () => {
    const crashing = [instance(0, { phase: 'waiting', lastEnd: kill, failing: { sinceMs: 5, ends: 9 } })];
    const log = { action: 'show-log', name: 'app@shop/web' };
    const remediesAt = (release: number) => problemsOf(crashing, stateOf({ release }))[0]?.remedies;
    expect(remediesAt(2)).toEqual([log, { action: 'restart', app: 'shop', process: 'web' }]);
    expect(remediesAt(1)).toEqual([log]);
  });

  it('reports the first kill for lack of memory at once, with the limit and its key', () => {
    expect(problemsOf([instance(0, { lastEnd: kill })])).toMatchObject([
      {
        kind: 'out-of-memory',
        message: 'An instance of shop/web was killed at its memory limit of 32 MiB and restarted',
        advice: 'The program needs more memory. Raise memory, which is 32 MiB.',
      },
    ]);
    const limited = stateOf({}, { memory, memoryLimit: 2 * memory });
    expect(problemsOf([instance(0, { oomKillAtMs: nowMs })], limited)).toMatchObject([
      {
        message: 'A process in an instance of shop/web was killed at its memory limit of 64 MiB',
        advice: expect.stringContaining('Raise memory-limit, which is 64 MiB'),
      },
    ]);
  });

  it('does not report an old kill, also after a later stop', () => {
    expect(problemsOf([instance(0, { lastEnd: { ...kill, atMs: nowMs - 900_000 } })])).toEqual([]);
    expect(problemsOf([instance(0, { lastEnd: { ...kill, signal: 15 }, oomKillAtMs: 5 })])).toEqual([]);
  });

  const ofLeader = (part: object) => appFindings({ nowMs, apps: { host: [], router: [], state: stateOf(part) } });

  it('reports the kill of a job until the next release', () => {
    const jobs = {
      report: {
        timer: { at: 'daily' },
        last: { ok: false, end: nowMs, text: 'ended', cause: { code: 'out-of-memory' } },
      },
    };
    expect(ofLeader({ jobs })).toMatchObject([
      { message: 'The job shop/report was killed at its memory limit of 32 MiB' },
    ]);
    expect(ofLeader({ jobs, since: nowMs + 1 })).toEqual([]);
  });

  it('advises a restart for an instance that has begun to fail its check', () => {
    const instances = { a: { process: 'web', release: 2, host: 'n1', ready: true, failing: 1 } };
    expect(ofLeader({ instances, processes: { web: { release: 2, wanted: 1 } } })).toMatchObject([
      { advice: expect.stringContaining('If the program hangs: stellwerk restart shop/web') },
    ]);
  });

  it('names the lost hosts that it misses', () => {
    const instances = { a: { process: 'web', release: 2, host: 'n3', lost: 1 } };
    const processes = {
      web: { release: 2, wanted: 2, unplaced: { n1: 'full', n2: 'lost' }, obstacles: { n1: ['memory'], n2: ['lost'] } },
    };
    expect(ofLeader({ instances, processes })).toMatchObject([{ kind: 'app-degraded', lostHosts: ['n3', 'n2'] }]);
  });
});

it('the status of an app has no problems and symptoms of other apps', () => {
  const problem = (message: string, more: object = {}) => ({ kind: 'any', message, since: 0, ...more });
  const ofApps = [problem('own', { app: 'shop' }), problem('other', { app: 'wiki' })];
  const all = readProblems([
    problem('lost host', { symptoms: ofApps }),
    ...ofApps,
    problem('role of the other', { role: 'wiki' }),
    problem('router', { role: 'router' }),
  ]);
  const left = ungrouped(withoutOtherApps(all, 'shop', ['shop', 'wiki']));
  expect(left.map(({ message }) => message)).toEqual(['lost host', 'own', 'own', 'router']);
});
