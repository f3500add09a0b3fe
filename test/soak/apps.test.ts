import { describe, expect, it } from 'vitest';
import type { AppView } from '../../src/apps/model/api.ts';
import { seeded } from '../../src/base/random.ts';
import { drawSteps, type FaultKind, isFault, stepKinds } from './apps/draw.ts';
import type { Fault, Followed, History, Life, Performed, Request, Rule } from './apps/history.ts';
import { emptyHistory } from './apps/history.ts';
import { judge } from './apps/judge.ts';
import { mustSucceed } from './apps/reach.ts';
import { findingLines } from './apps/report.ts';
import { advisedIn, type Reported, reasonsIn, type StatusOutput } from './apps/status.ts';

/** One request per second through web1, whose id is the second: `+` has succeeded, `-` has failed. */
function requestsOf(pattern: string, app: Request['app'] = 'ledger'): Request[] {
  return [...pattern].map((mark, id) => ({
    ...{ app, router: 'web1', id, sentAtMs: id * 1000, atMs: id * 1000 },
    failure: mark === '+' ? null : '503',
  }));
}

/** Without other reads, the last one finds all acknowledged writes. */
function brokenBy(rule: Rule, pattern: string, more: Partial<History> = {}, patience = 1): readonly string[] {
  const requests = requestsOf(pattern);
  const ids = requests.flatMap(({ id, failure }) => (failure === null ? (id ?? []) : []));
  const history = { ...emptyHistory(), requests, reads: [read(pattern.length, ...ids)], ...more };
  return judge(history, patience)
    .filter((finding) => finding.rule === rule && finding.text !== 'notes: no write was acknowledged')
    .map(({ text }) => text);
}

const read = (second: number, ...ids: number[]) => ({ app: 'ledger' as const, atMs: second * 1000, ids });
const during = (from: number, to: number) => ({ fromMs: from * 1000, toMs: to * 1000 });

function fault(kind: FaultKind, host: string, from = 0, to = Infinity, peer = host): Fault {
  return { kind, host, peer, ...during(from, to) };
}

function life(role: Life['role'], host: string, from = -100, to = Infinity, app: Life['app'] = 'ledger'): Life {
  return { app, role, host, container: `${app}/${role}`, ...during(from, to) };
}

function step(from: number, to: number, more: Partial<Performed> = {}): Performed {
  return { title: `step at ${from}`, mayStop: [], mayFail: [], ...during(from, to), ...more };
}

const saidAt = (reasons: readonly string[], ...times: readonly number[]): Partial<History> => ({
  statuses: times.map((second) => ({ atMs: second * 1000, reasons: { ledger: reasons }, erring: [] })),
});

describe('the judge of writes', () => {
  it('allows a failed write to be stored or not', () => {
    expect(brokenBy('writes', '+--+', { reads: [read(9, 0, 1, 3)] })).toEqual([]);
  });

  it('reports an acknowledged write that is missing, once', () => {
    expect(brokenBy('writes', '++++', { reads: [read(8, 0, 3), read(9, 0, 3)] })).toEqual([
      'ledger: 2 acknowledged writes are lost unreported, from 1.0 s to 2.0 s through web1; the first is 1',
    ]);
  });

  it('reports a write that was missing for a while', () => {
    expect(brokenBy('writes', '+', { reads: [read(8), read(9, 0)] })).toHaveLength(1);
  });

  it('does not expect a write in a read that began before its acknowledgement', () => {
    expect(brokenBy('writes', '++', { reads: [read(0.5, 0), read(9, 0, 1)] })).toEqual([]);
  });

  it('does not pass a run that has shown nothing', () => {
    expect(brokenBy('writes', '---')).toEqual(['ledger: no write was acknowledged']);
    expect(brokenBy('writes', '++', { reads: [] })).toEqual(['ledger: 2 acknowledged writes could not be read back']);
  });

  it('allows a reported loss, but none before it, after it, or of another app', () => {
    const lostBy = (app: 'ledger' | 'notes', ...ids: number[]) =>
      brokenBy('writes', '+++++', { reads: [read(9, ...ids)], losses: [{ app, ...during(1.5, 3.5) }] });
    expect(lostBy('ledger', 0, 1, 4)).toEqual([]);
    expect(lostBy('ledger', 0, 4)).toEqual([expect.stringMatching(/the first is 1$/)]);
    expect(lostBy('ledger', 0, 1)).toEqual([expect.stringMatching(/the first is 4$/)]);
    expect(lostBy('notes', 0, 1, 4)).toHaveLength(1);
  });
});

describe('the judge of stopped instances', () => {
  const [web, db, notes] = [
    life('web', 'web1', 0, 130),
    life('db', 'web1', 0, 130),
    life('web', 'web1', 0, 130, 'notes'),
  ];
  const steps = [step(0, 100, { mayStop: [''] }), step(100, 200)];

  it.each([
    ['nothing', web, [], false],
    ['a stopped agent', web, [fault('stop agent', 'web1', 100, 140)], false],
    ['a damaged schedule', db, [fault('damaged schedule', 'web1', 100, 102)], false],
    ['a power cut of its host', db, [fault('power cut', 'web1', 129, 140)], true],
    ['a cable that was pulled earlier in the step', db, [fault('pulled cable', 'web1', 101, 110)], true],
    ['a power cut in an earlier step', web, [fault('power cut', 'web1', 10, 40)], false],
    ['a later power cut', web, [fault('power cut', 'web1', 150, 160)], false],
    ['the return of another host, without a volume', web, [fault('power cut', 'web2', 101, 120)], true],
    ['the loss of another host, with a volume', db, [fault('power cut', 'web2', 101, 140)], false],
    ['a blocked tunnel, with a volume', db, [fault('blocked tunnel', 'web1', 101, 140)], false],
    ['a stopped agent, with a lease', notes, [fault('stop agent', 'web1', 100, 140)], true],
  ] as const)('a stop after %s', (_, stopped, faults, isAllowed) => {
    const broken = brokenBy('instances', '+', { lives: [stopped], faults: [...faults], steps });
    expect(broken).toEqual(isAllowed ? [] : [`${stopped.container} on web1 was stopped without a cause`]);
  });

  it('allows the replacement of an instance that answers worse than its siblings', () => {
    const replacedOn = (host: string) => ({ lives: [web], replacements: [{ app: 'ledger', host, atMs: 120_000 }] });
    expect(brokenBy('instances', '+', replacedOn('web1'))).toEqual([]);
    expect(brokenBy('instances', '+', replacedOn('web2'))).toHaveLength(1);
  });

  it('allows an instance to move back to a host that has returned in the step before', () => {
    const movedTo = (host: string) => ({
      lives: [web, life('web', host, 128)],
      faults: [fault('power cut', 'web2', 10, 70)],
      steps,
    });
    expect(brokenBy('instances', '+', movedTo('web2'))).toEqual([]);
    expect(brokenBy('instances', '+', movedTo('web3'))).toHaveLength(1);
  });

  it('allows an instance to move back after a silent agent only if that host has lost one', () => {
    const moved = (...more: readonly (typeof web)[]) => ({
      lives: [web, life('web', 'web2', 128), ...more],
      faults: [fault('stop agent', 'web2', 10, 70)],
      steps: [step(5, 75, { mayStop: ['ledger/web'] }), step(100, 200)],
    });
    expect(brokenBy('instances', '+', moved({ ...life('web', 'web2'), toMs: 72_000 }))).toEqual([]);
    expect(brokenBy('instances', '+', moved())).toHaveLength(1);
  });

  it('allows an instance to move to a host that was undrained in the step before', () => {
    const movedTo = (host: string, atMs = 70_000) => ({
      lives: [web, life('web', host, 128)],
      undrains: [{ host: 'web2', atMs }],
      steps,
    });
    expect(brokenBy('instances', '+', movedTo('web2'))).toEqual([]);
    expect(brokenBy('instances', '+', movedTo('web3'))).toHaveLength(1);
    const seenLate = { ...life('web', 'web2'), fromMs: web.toMs + 54 };
    expect(brokenBy('instances', '+', { ...movedTo('web2'), lives: [web, seenLate] })).toEqual([]);
    expect(brokenBy('instances', '+', movedTo('web2', -100_000))).toHaveLength(1);
  });

  it('allows an action to stop only the instances that it concerns', () => {
    expect(
      brokenBy('instances', '+', { lives: [web, db], steps: [step(100, 200, { mayStop: ['ledger/web'] })] }),
    ).toEqual(['ledger/db on web1 was stopped without a cause']);
  });
});

describe('a request through web1 at 100 s', () => {
  const request = { app: 'ledger', router: 'web1', id: 1, sentAtMs: 100_000, atMs: 100_000, failure: '503' } as const;
  const usual = [life('web', 'web2'), life('web', 'web3'), life('db', 'web3')];

  it.each([
    ['without a fault', [], true],
    ['if one of two instances is cut off', [fault('blocked tunnel', 'web2')], true],
    ['if that has only just happened', [fault('blocked tunnel', 'web2', 90)], false],
    ['if a path has only just returned', [fault('blocked tunnel', 'web3', 0, 90)], false],
    ['if the database is cut off', [fault('blocked tunnel', 'web3')], false],
    ['if the router is cut off', [fault('blocked tunnel', 'web1')], false],
    ['if one way to one instance is broken', [fault('one-way tunnel', 'web2', 0, Infinity, 'web1')], true],
    ['if a reachable instance lacks the database', [fault('one-way tunnel', 'web2', 0, Infinity, 'web3')], false],
    ['if the host of one instance forwards nothing', [fault('forward rule', 'web2')], true],
    ['if that of the database forwards nothing', [fault('forward rule', 'web3')], false],
    ['if the agent of the database has just stopped', [fault('stop agent', 'web3', 99)], true],
    ['after a boot without the agent', [fault('reboot without agent', 'web1'), fault('power cut', 'web1', 0, 9)], true],
    ['if no agent can avoid a broken path', [fault('stop agent', 'web1'), fault('blocked tunnel', 'web2', 5)], false],
    ['if its nginx is frozen', [fault('freeze nginx', 'web1', 90)], false],
    ['if another nginx is frozen', [fault('freeze nginx', 'web2', 90)], true],
    ['beside the streams of another app', [fault('many streams', 'web1', 99)], true],
  ] as const)('%s', (_, faults, isPromised) => {
    expect(mustSucceed(request, { faults: [...faults], lives: usual, steps: [] }, 15_000)).toBe(isPromised);
  });

  it.each([
    ['the database is starting', [life('web', 'web2'), life('db', 'web3', 95)], []],
    ['the database is about to end', [life('web', 'web2'), life('db', 'web3', 0, 105)], []],
    ['a silent host has outdated routes', [...usual, life('web', 'web2', -100, 50)], [fault('stop agent', 'web1')]],
    [
      'a silent host has started the database',
      [life('web', 'web2'), life('db', 'web3', 50)],
      [fault('stop agent', 'web3')],
    ],
  ] as const)('may fail if %s', (_, lives, faults) => {
    expect(mustSucceed(request, { faults: [...faults], lives: [...lives], steps: [] }, 15_000)).toBe(false);
  });

  it('may fail in a step that breaks the app', () => {
    const steps = [step(90, 110, { mayFail: ['ledger'] })];
    expect(mustSucceed(request, { faults: [], lives: usual, steps }, 15_000)).toBe(false);
  });
});

describe('the judge of requests', () => {
  const lives = [life('web', 'web2'), life('db', 'web2')];

  it('reports failures while an instance is reachable, but not those of one moment', () => {
    expect(brokenBy('requests', '+----+', { lives })).toEqual([
      'ledger: 4 requests through web1 failed until 4.0 s (503), although a ready instance was reachable',
    ]);
    expect(brokenBy('requests', '+--+', { lives })).toEqual([]);
    expect(brokenBy('requests', '+----+', { lives }, 2)).toEqual([]);
  });

  it('reports a router that is ready without its tunnel, unless it has all apps itself', () => {
    const blocked = { requests: requestsOf('+'.repeat(30), 'ready'), faults: [fault('blocked tunnel', 'web1')] };
    expect(brokenBy('requests', '', { ...blocked, lives })).toEqual([
      expect.stringContaining('answered 200 until 29.0 s'),
    ]);
    expect(brokenBy('requests', '', { ...blocked, lives: [...lives, life('web', 'web1')] })).toEqual([]);
  });
});

describe('the judge of status', () => {
  const outage = `+${'-'.repeat(50)}+`;

  it('gives it some time to notice an outage', () => {
    expect(brokenBy('status', `+${'-'.repeat(20)}+`)).toEqual([]);
    expect(brokenBy('status', outage, saidAt(['volume-lost'], 15, 30, 45))).toEqual([]);
  });

  it('reports one without a reason', () => {
    expect(brokenBy('status', outage, saidAt([], 15, 30, 45))).toEqual([
      'ledger: requests through web1 failed until 50.0 s (503), and status gave no reason',
    ]);
  });

  it('reports one that outlasts its reason', () => {
    expect(brokenBy('status', outage, saidAt(['volume-lost'], 5, 10, 60))).toHaveLength(1);
  });

  it('counts the failures of one router among working ones as an outage', () => {
    expect(brokenBy('status', '++-'.repeat(10))).toHaveLength(1);
    expect(brokenBy('status', '+++++++++-'.repeat(10))).toEqual([]);
  });

  it('reports app-errors that outlast their window', () => {
    const erringAt = (second: number) => ({ statuses: [{ atMs: second * 1000, reasons: {}, erring: ['ledger'] }] });
    expect(brokenBy('status', '+-----+', erringAt(362))).toEqual([]);
    expect(brokenBy('status', '+-----+', erringAt(400))).toHaveLength(1);
  });
});

it('the judge reports advice that fails or does not help, and the report lists it below its step', () => {
  const followed = (['fine', 'idle'] as const).map(
    (result): Followed => ({ atMs: 7_000, kind: 'tree-silent', command: 'systemctl start x', result, output: '' }),
  );
  const history = {
    ...emptyHistory(),
    followed,
    steps: [step(0, 5), step(5, 9)],
    faults: [fault('kill tree', 'web2', 6, 8)],
  };
  const findings = judge(history).filter(({ rule }) => rule === 'advice');
  expect(findingLines({ ...history, followed: followed.slice(1) }, findings, 0)).toEqual([
    'step at 5',
    '  kill tree on web2 from 6.0 s to 8.0 s',
    '  at 7.0 s, as advised for tree-silent: systemctl start x',
    '  [advice] 7.0 s (00:00:07 UTC): "systemctl start x", advised for tree-silent, has not ended the problem',
  ]);
});

describe('the reasons in the output of status', () => {
  const statusOf = (process: object, problem?: Partial<Reported>, outcome = 'done'): StatusOutput => ({
    problems: problem === undefined ? [] : [{ kind: 'volume-lost', message: 'text', ...problem }],
    apps: [
      {
        name: 'ledger',
        processes: [{ name: 'db', ready: 1, wanted: 1, ...process }],
        updates: [{ release: 2, outcome }],
      } as unknown as AppView,
    ],
  });
  const idle = (name: string, kind: 'unused' | 'old-copy') => ({
    ...statusOf({}),
    idleVolumes: [{ app: 'ledger', name, host: 'web1', kind }],
  });

  it.each([
    [statusOf({}), []],
    [statusOf({}, { kind: 'instance-killed' }), []],
    [statusOf({}, {}), ['volume-lost: text']],
    [statusOf({}, { app: 'notes' }), []],
    [statusOf({}, undefined, 'running'), ['ledger r2 is being deployed']],
    [statusOf({ ready: 0 }), ['ledger/db has 0 of 1 instances']],
    [statusOf({ ready: 0, wanted: 0 }), ['ledger/db has 0 of 0 instances']],
    [idle('data', 'unused'), ['ledger/data is unused']],
    [idle('data', 'old-copy'), []],
    [idle('renamed', 'unused'), []],
  ] as const)('are those that can explain an outage (%#)', (status, reasons) => {
    expect(reasonsIn(status, 'ledger', 'data')).toEqual(reasons);
  });
});

describe('the commands in the advice of status', () => {
  const advisedBy = (advice: string) => advisedIn({ problems: [{ kind: 'any', message: '', advice }], apps: [] });

  it.each([
    ['See stellwerk status shop and stellwerk logs shop', ['look: stellwerk status shop', 'look: stellwerk logs shop']],
    [
      'Run stellwerk setup there. Its log: journalctl -u stellwerk-agent',
      ['look: journalctl -u stellwerk-agent', 'try: stellwerk setup'],
    ],
    ['Start the tree: systemctl start lithos-tree', ['mend: systemctl start lithos-tree']],
    [
      'To continue: stellwerk volumes move shop/db web2. Or: stellwerk volumes move shop/db web3',
      ['mend: stellwerk volumes move shop/db web2'],
    ],
    [
      'Otherwise delete /var/lib/verwalter/damaged-1.schedule.json',
      ['mend: rm /var/lib/verwalter/damaged-1.schedule.json'],
    ],
    [
      'Discard it: stellwerk volumes remove a/b && stellwerk volumes remove a/c',
      ['mend: stellwerk volumes remove a/b && stellwerk volumes remove a/c'],
    ],
    ['If it will not return: stellwerk hosts remove web2', []],
    ['To start without its data: stellwerk volumes move shop/db web2 --empty', []],
    ['Restore it, and run: stellwerk volumes move shop/db HOST', []],
  ])('%s', (advice, commands) => {
    expect(advisedBy(advice).map(({ purpose, command }) => `${purpose}: ${command}`)).toEqual(commands);
  });

  it('come with the host to switch off first', () => {
    expect(advisedBy('Switch web1 off first. Then: stellwerk volumes move shop/db')).toMatchObject([
      { switchOff: 'web1' },
    ]);
  });

  it('come with the host on which to run them', () => {
    expect(advisedBy('Run stellwerk pool mount on web2; if that fails, repair it')).toMatchObject([{ on: 'web2' }]);
  });
});

describe('the draw', () => {
  const round = (seed: number, kinds: typeof stepKinds | readonly FaultKind[] = stepKinds) => {
    const steps = drawSteps(seeded(seed), kinds);
    return stepKinds.map(() => steps.next().value);
  };

  it('has the same steps for a seed, and every kind in each round', () => {
    expect(round(7)).toEqual(round(7));
    expect(round(7)).not.toEqual(round(8));
    expect(new Set(round(7).map(({ kind }) => kind))).toEqual(new Set(stepKinds));
  });

  it('has single faults and pairs, all of the chosen kinds', () => {
    const steps = round(7, ['stop agent', 'power cut']).filter(({ kind }) => isFault(kind));
    expect(new Set(steps.map(({ kind, fault }) => `${kind} + ${fault}`))).toEqual(
      new Set(['stop agent + null', 'stop agent + power cut', 'power cut + null', 'power cut + stop agent']),
    );
  });
});
