import { describe, expect, it } from 'vitest';
import type { NodeReport } from '../../../src/agent/overview/api.ts';
import { clusterFindings, nodeFindings } from '../../../src/agent/problems/checks.ts';
import { goneFindings } from '../../../src/agent/problems/cluster.ts';
import type { ClusterFacts, ContainerFacts, MemberFacts, NodeFacts } from '../../../src/agent/problems/model/facts.ts';
import type { Finding } from '../../../src/agent/problems/model/problem.ts';
import { reportFindings } from '../../../src/agent/problems/reports.ts';
import { trend } from '../../../src/agent/problems/space.ts';
import type { ContainerEnd } from '../../../src/lithos/tree/status.ts';

const nowMs = 1_000_000;
const gib = 1024 ** 3;

const node: NodeFacts = {
  nowMs,
  version: '0.2.0',
  tree: { kind: 'answers', version: '0.2.0', containers: [], problems: [] },
  verwalter: { errors: {}, roles: [], held: null },
  spaces: [],
  receivers: [],
  alerts: { results: [], mistakes: [], failures: new Map() },
};
const cluster: ClusterFacts = {
  nowMs,
  hostname: 'a',
  version: '0.2.0',
  members: [],
  election: {
    leaderId: 'x',
    needed: 2,
    known: 2,
    visible: 2,
    minCluster: 0,
    willing: true,
    neverLead: false,
    last_stable_timestamp: nowMs,
    twins: [],
  },
  notes: null,
};
const member = (hostname: string, part: Partial<MemberFacts> = {}): MemberFacts => ({
  hostname,
  liveness: 'alive',
  lastReportDirect: nowMs - 100,
  knownSince: 0,
  version: '0.2.0',
  skewMs: 3,
  ...part,
});
const end = (part: Partial<ContainerEnd> = {}): ContainerEnd => ({
  atMs: nowMs - 500,
  exitCode: 1,
  signal: null,
  failure: null,
  oomKilled: false,
  memoryPressure: null,
  ...part,
});
const container = (instance: number, part: Partial<ContainerFacts> = {}): ContainerFacts => ({
  name: `shop/web.${instance}`,
  sandbox: 'shop',
  process: 'web',
  phase: 'running',
  startedAtMs: nowMs - 60_000,
  restarts: 0,
  lastEnd: null,
  nextStartAtMs: null,
  failing: null,
  lastOutput: [],
  ...part,
});
const ofNode = (facts: Partial<NodeFacts>): readonly Finding[] => nodeFindings({ ...node, ...facts });
const ofContainers = (...containers: readonly ContainerFacts[]): readonly Finding[] =>
  ofNode({ tree: { kind: 'answers', version: '0.2.0', containers, problems: [] } });
const ofCluster = (facts: Partial<ClusterFacts>): readonly Finding[] => clusterFindings({ ...cluster, ...facts });

it('nothing is wrong with a host and a cluster that work', () => {
  expect(ofContainers(container(0), container(1))).toEqual([]);
  expect(ofCluster({ members: [member('b')] })).toEqual([]);
});

describe('instances', () => {
  const failing = { sinceMs: nowMs - 40_000, ends: 9 };

  it('that keep failing are one problem for each process, with the output of the last one', () => {
    const crashing = { failing, phase: 'waiting', restarts: 9, startedAtMs: null } as const;
    const found = ofContainers(
      container(0, { ...crashing, lastEnd: end({ atMs: 5 }), lastOutput: ['old'] }),
      container(1, { ...crashing, lastEnd: end({ exitCode: 3 }), lastOutput: ['no such table'] }),
      container(2),
    );
    expect(found).toEqual([
      expect.objectContaining({
        kind: 'instance-failing',
        message: '2 of 3 instances of shop/web keep failing: exit code 3',
        instance: 'shop/web.1',
        output: ['no such table'],
        sinceMs: nowMs - 40_000,
      }),
    ]);
  });

  it('that wait for the keeper are not failing', () => {
    const failure = {
      step: 'start',
      call: 'keeper',
      subject: '',
      errno: 0,
      message: 'the keeper is working on /data',
    };
    expect(ofContainers(container(0, { failing, phase: 'waiting', lastEnd: end({ failure }) }))).toEqual([]);
  });

  it('that cannot be started or need too much memory say so', () => {
    const message = 'start: image /srv/app: it does not exist';
    const failure = { step: 'start', call: '', subject: '', errno: 0, message };
    const once = { sinceMs: nowMs - 10, ends: 1 };
    expect(ofContainers(container(0, { phase: 'waiting', failing: once, lastEnd: end({ failure }) }))).toMatchObject([
      { message: `shop/web.0 keeps failing: it cannot be started: ${message}` },
    ]);
    expect(ofContainers(container(0, { failing, lastEnd: end({ signal: 9, oomKilled: true }) }))).toMatchObject([
      { message: expect.stringContaining('memory-limit'), advice: expect.stringContaining('Raise memory-limit') },
    ]);
  });

  it('that were just started, restarted once, or have ended regularly are no problem', () => {
    const once = { sinceMs: nowMs - 900, ends: 1 };
    expect(ofContainers(container(0, { failing: once, lastEnd: end(), restarts: 1, startedAtMs: nowMs - 10 }))).toEqual(
      [],
    );
    expect(ofContainers(container(0, { failing: once, lastEnd: end(), phase: 'waiting' }))).toEqual([]);
    expect(ofContainers(container(0, { lastEnd: end({ exitCode: 0 }), phase: 'waiting' }))).toEqual([]);
    expect(ofContainers(container(0, { phase: 'starting' }))).toMatchObject([
      { kind: 'instance-missing', afterMs: 30_000 },
    ]);
  });
});

describe('a host', () => {
  it('reports a tree that does not answer, unless lithos is not set up', () => {
    expect(ofNode({ tree: { kind: 'absent' } })).toEqual([]);
    expect(ofNode({ tree: { kind: 'silent', reason: 'no supervisor is running at /x' } })).toMatchObject([
      { kind: 'tree-silent', message: expect.stringContaining('no supervisor is running at /x'), afterMs: 5_000 },
    ]);
  });

  it('leaves a missing image of an app to the problems of that app', () => {
    const problems = [
      ['app@shop', 'web.image'],
      ['app@shop', 'web.door'],
      ['own', 'web.image'],
    ].map(([sandbox, key = '']) => ({ file: `/processes/${sandbox}.yaml`, line: 1, column: 1, key, message: 'bad' }));
    expect(ofNode({ tree: { kind: 'answers', version: '0.2.0', containers: [], problems } })).toMatchObject(
      problems.slice(1).map(({ file, key }) => ({ file, message: expect.stringContaining(key) })),
    );
  });

  it('reports refused config files and a tree of another version', () => {
    const problem = { file: '/etc/lithos/processes/a.yaml', line: 3, column: 1, key: 'web', message: 'no image' };
    const tree = { kind: 'answers', version: '0.1.0', containers: [], problems: [problem] } as const;
    expect(ofNode({ tree })).toMatchObject([
      { kind: 'config-refused', file: problem.file, message: `${problem.file}:3:1: web: no image` },
      { kind: 'version-difference', message: 'The supervisor has version 0.1.0, the agent 0.2.0' },
    ]);
  });

  it('reports failed roles with their cause, what the guard holds, and errors', () => {
    const role = {
      role: 'web',
      template: 'web',
      state: 'failed',
      error: '/m.yaml: cannot be read',
      retryAtMs: 1,
      sandboxes: [],
    } as const;
    const held = { hash: 'h', before: 10, after: 2 };
    const errors = { scheduler: 'main.lua:3: no number', guard: 'told by held' };
    expect(ofNode({ verwalter: { errors, roles: [role], held } })).toMatchObject([
      { kind: 'render-failed', role: 'web', message: 'Role web cannot be rendered: /m.yaml: cannot be read' },
      { kind: 'schedule-held', host: null, message: expect.stringContaining('stop 8 of 10') },
      { kind: 'scheduler-error', message: 'main.lua:3: no number' },
    ]);
  });

  it.each(['scheduler_load', 'scheduler', 'query'])('advises to check the load after a time limit in %s', (part) => {
    const adviceFor = (limits: NonNullable<NodeFacts['verwalter']['limits']>) =>
      ofNode({ verwalter: { errors: { [part]: 'it fails' }, limits, roles: [], held: null } })[0]?.advice;
    expect(adviceFor({ [part]: 'time' as const })).toMatch(/^Check the CPU load/);
    expect(adviceFor({})).toContain('Correct');
  });

  it('reports disks and memory by their level and by their trend', () => {
    const disk = (free: number, shrinkPerMs: number | null) =>
      ofNode({ spaces: [{ what: 'disk', mount: '/', free: free * gib, all: 100 * gib, shrinkPerMs }] });
    expect(disk(14, null)).toEqual([]);
    expect(disk(12, (4 * gib) / 3_600_000)).toMatchObject([
      { severity: 'warning', message: 'Disk space on / runs out: 12 GiB of 100 GiB left, full in about 3 hours' },
    ]);
    expect(disk(1, null)).toMatchObject([{ kind: 'disk-full', severity: 'error', file: '/' }]);
    const memory = { what: 'memory', mount: '', free: gib / 4, all: 8 * gib, shrinkPerMs: null } as const;
    expect(ofNode({ spaces: [memory] })).toMatchObject([
      { kind: 'memory-low', message: 'Memory runs out: 256 MiB of 8.0 GiB left' },
    ]);
  });

  it('computes a trend only from enough samples', () => {
    const times = [nowMs, nowMs - 300_000, nowMs - 600_000];
    expect(trend(Float64Array.of(400, 500, 1_000), times)).toBe(600 / 600_000);
    expect(trend(Float64Array.of(1_000, 500, 400), times)).toBe(null);
    expect(trend(Float64Array.of(400, 500, Number.NaN), times)).toBe(null);
    expect(trend(Float64Array.of(Number.NaN, Number.NaN, Number.NaN), times)).toBe(null);
  });

  it('reports receivers that do not accept metrics', () => {
    const counts = { queued: 0, sent: 0, dropped: 0 };
    const link = { url: '', connected: true, refused: 0, failures: 0, lastError: null };
    const push = { name: 'prom', kind: 'remote-write', interval: 10, ...link, ...counts } as const;
    const carbon = { name: 'old', kind: 'carbon', interval: 10, host: '10.0.0.9', port: 2003, early: counts } as const;
    const address = { address: '10.0.0.9:2003', lastError: 'ECONNREFUSED', ...counts };
    const receivers = [
      { ...push, rejected: '400: out of order', connected: true },
      { ...push, name: 'fine', rejected: null, lastError: 'long ago' },
      { ...carbon, lookupError: null, receivers: [{ ...address, connected: false }] },
      { ...carbon, name: 'back', lookupError: null, receivers: [{ ...address, connected: true }] },
    ];
    expect(ofNode({ receivers }).map(({ message }) => message)).toEqual([
      'The receiver prom does not accept metrics: 400: out of order',
      'The receiver old does not accept metrics: 10.0.0.9:2003: ECONNREFUSED',
    ]);
  });
});

describe('a cluster', () => {
  it('tells a silent agent from a lost host, and names lost hosts that it has never heard', () => {
    const members = ['b', 'c', 'd'].map((name) => member(name, { liveness: 'dead' }));
    const absences = new Map([
      ['b', 'serving'],
      ['c', 'absent'],
      ['d', 'untested'],
      ['e', 'absent'],
    ] as const);
    const found = ofCluster({ members, absences }).map(({ kind, host }) => `${kind} ${host}`);
    expect(found).toEqual(['agent-down b', 'node-gone c', 'node-gone e']);
  });

  it('without a leader says why', () => {
    const election = { ...cluster.election, leaderId: null, visible: 1 };
    const members = [member('b', { liveness: 'dead' })];
    expect(ofCluster({ members, election })).toMatchObject([
      {
        kind: 'no-leader',
        severity: 'critical',
        message: 'No leader: 1 of 2 hosts seen, 2 needed',
        advice: expect.stringContaining('Start the missing hosts: b.'),
      },
      { kind: 'node-gone', host: 'b', sinceMs: nowMs - 100 },
    ]);
    expect(ofCluster({ election: { ...election, visible: 2, willing: false } })[0]?.message).toContain(
      'no working scheduler',
    );
    expect(ofCluster({ election: { ...election, visible: 2, minCluster: 3 } })[0]?.message).toContain('3 needed');
  });

  it('names the same host with a wrong clock on every host', () => {
    const seenBy = (hostname: string, skews: Readonly<Record<string, number>>) =>
      ofCluster({ hostname, members: Object.entries(skews).map(([name, skewMs]) => member(name, { skewMs })) });
    const expected = [{ kind: 'clock-difference', host: 'c', message: 'The clock of c is 5.0 s ahead of that of b' }];
    expect(seenBy('a', { b: 10, c: 5_010 })).toMatchObject(expected);
    expect(seenBy('c', { a: -5_010, b: -5_000 })).toMatchObject(expected);
    expect(seenBy('a', { b: 900, c: -900 })).toEqual([]);
  });

  it('with several versions says which are where', () => {
    const members = [
      member('b', { version: '0.1.0' }),
      member('c'),
      member('d', { version: '0.1.0', liveness: 'dead' }),
    ];
    expect(ofCluster({ members })).toMatchObject([
      { kind: 'node-gone' },
      { kind: 'version-difference', message: 'The hosts have different versions: 0.2.0 on a, c; 0.1.0 on b' },
    ]);
  });

  it('shows machines with one id, and what the scheduler reports', () => {
    const election = { ...cluster.election, twins: [{ id: 'f0', addr: '10.0.0.3:8379' }] };
    const notes = { errors: [{ role: 'web', node: 'b', text: 'no image' }], warnings: ['careful', { text: 3 }] };
    expect(ofCluster({ election, notes })).toMatchObject([
      { kind: 'machine-id-twice' },
      { kind: 'scheduler-note', severity: 'error', role: 'web', host: 'b', message: 'no image' },
      { kind: 'scheduler-note', severity: 'warning', message: 'careful' },
    ]);
  });
});

describe('reports of the hosts', () => {
  const asked = { hostname: 'b', liveness: 'alive', knownSince: 0, report: null } as const;

  it('are missing if an agent does not answer, but not of one that has just joined or is gone', () => {
    expect(reportFindings([asked], nowMs)).toMatchObject([{ kind: 'agent-silent', host: 'b' }]);
    expect(reportFindings([{ ...asked, knownSince: nowMs - 3_000 }], nowMs)).toEqual([]);
    expect(reportFindings([{ ...asked, liveness: 'dead' }], nowMs)).toEqual([]);
    expect(reportFindings([{ ...asked, report: {} as NodeReport }], nowMs)).toEqual([]);
  });
});

it('a name server that does not run is a warning about its app', () => {
  const nameServerFailures = { 'app@shop': 'dnsmasq has ended' };
  const tree = { kind: 'answers', version: '0.2.0', containers: [], problems: [], nameServerFailures } as const;
  expect(nodeFindings({ ...node, tree })).toMatchObject([
    {
      ...{ kind: 'name-server-down', severity: 'warning', sandbox: 'app@shop' },
      message: 'The names of shop are only in /etc/hosts, and not in DNS: dnsmasq has ended',
    },
  ]);
});

it.each([
  ['warning', 'drained', 60_000, {}],
  ['critical', 'working', 60_000, {}],
  ['critical', 'drained', 900_000, {}],
  ['critical', 'drained', 60_000, { data: 'n2' }],
])('gives the severity %s to a %s host that is gone for %d ms with the volumes %j', (severity, id, nowMs, volumes) => {
  const members = [{ hostname: 'n2', liveness: 'dead', lastReportDirect: 0 }];
  const apps = { hosts: { n2: { id } }, apps: { shop: { name: 'shop', instances: {}, identities: {}, volumes } } };
  const facts = { members, apps, nowMs, isDrained: (each: string) => each === 'drained' };
  expect(goneFindings(facts as never)).toMatchObject([{ kind: 'node-gone', severity }]);
  expect(JSON.stringify(goneFindings(facts as never)).includes('Check its power')).toBe(severity === 'critical');
});
