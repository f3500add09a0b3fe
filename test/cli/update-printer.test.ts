import { expect, it, onTestFinished, vi } from 'vitest';
import type { Report } from '../../src/apps/deployment/report.ts';
import { UpdatePrinter } from '../../src/apps/deployment/start/update-printer.ts';
import type { AppView, UpdateStep, UpdateView } from '../../src/apps/model/api.ts';
import { terminalReport } from '../../src/cli/apps/deploy/terminal-report.ts';
import { whyNotOrdered } from '../../src/features/certificates/authority.ts';

const view = { runs: [], urls: [], processes: [] } as unknown as AppView;
const container = 'app@shop/web-r2-0.0';

/** `logReplies` are the statuses with which the agent answers successive requests for the log. */
function printing(logReplies: number[] = []) {
  const printed: string[] = [];
  const lines = [{ time: 1, host: 'web2', instance: container, text: 'a: Read-only file system' }];
  const get = async (path: string) => {
    const status = (path.startsWith('/v1/logs/') && logReplies.shift()) || 404;
    return { status, headers: {}, value: status === 200 ? { lines, notes: [] } : { error: 'none' } };
  };
  const report: Pick<Report, 'print' | 'step' | 'log'> = {
    print: (_event, texts) => printed.push(...texts),
    step: (name, text) => printed.push(`${name} ${text}`),
    log: (all) => printed.push(...all.map(({ text }) => text)),
  };
  return { printed, printer: new UpdatePrinter({ get }, 'shop', report as Report) };
}

it('waits for a host that is too busy to send the log, and gives hints without the release', async () => {
  const { printed, printer } = printing([504, 503, 200]);
  const failure = { text: 'web on web2 has ended 3 times with code 1', container, host: 'web2' };
  await printer.result(view, { id: 2, release: 2, outcome: 'failed', steps: [], failure, successor: null });
  expect(printed).toEqual([
    'r2 was not deployed. shop/web on web2 wrote last:',
    'a: Read-only file system',
    expect.stringMatching(/^hint: .*read-only: false/),
    'All of it:  stellwerk logs shop --release r2',
  ]);
});

it.each([
  [{ failure: { text: 'no host has room' } }, 'r2 has failed, but stays the current release: no host has room'],
  [
    { successor: { release: 3, by: 'ada' } },
    'r2 was interrupted, but its data stays in place: r3 by ada has replaced it.',
  ],
  [
    { failure: { text: 'no host has room' }, successor: { release: 3, by: 'ada' } },
    'r2 was interrupted, but its data stays in place: r3 by ada has replaced it.',
  ],
])('does not say that a release whose data is in place was not deployed: %j', async (end, text) => {
  const { printed, printer } = printing();
  await printer.result(view, {
    id: 2,
    release: 2,
    isFinal: true,
    outcome: 'failed',
    steps: [],
    failure: null,
    successor: null,
    ...end,
  });
  expect(printed).toEqual([text]);
});

it.each([
  [
    ['start 1 of 1', 'watch fine', 'start 1 of 1', 'serve it'],
    ['start 1 of 1', 'watch fine', 'serve it'],
  ],
  [
    ['start 1 of 2', 'watch fine', 'start 2 of 2'],
    ['start 1 of 2', 'watch fine', 'start 2 of 2'],
  ],
])('prints the steps %j as %j', async (given, expected) => {
  const { printed, printer } = printing();
  const steps = given.map((line) => ({ name: line.slice(0, 5), text: line.slice(6), from: 0, to: 1 }) as UpdateStep);
  await printer.steps(view, { release: 2, steps } as unknown as UpdateView);
  expect(printed).toEqual(expected);
});

it('prints times that add up to the total, whatever the clock of the leader shows', async () => {
  const clock = vi.spyOn(performance, 'now');
  const write = vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  const report = terminalReport(false);
  const printer = new UpdatePrinter({ get: expect.unreachable }, 'shop', report);
  const app = { ...view, processes: [], certificates: [], paused: null };
  const steps = [
    { name: 'start', text: '1 of 1', from: 9_000, to: 9_340 },
    { name: 'watch', text: 'fine', from: 9_340, to: 10_340 },
    { name: 'serve', text: 'it', from: 10_400, to: 10_440 },
  ] as const;
  const update = { id: 2, release: 2, outcome: 'done', steps, failure: null, successor: null } as const;
  report.step('connect', 'web1', 440);
  report.part('build', '[1/1] COPY', 300);
  report.step('build', 'Dockerfile', 880);
  clock.mockReturnValue(3_020);
  await printer.steps(app, update);
  clock.mockReturnValue(3_500);
  await printer.result(app, update);
  const times = write.mock.calls.flatMap(([text]) => /(\d\.\d) s\.?\n/.exec(String(text))?.[1] ?? []);
  expect(times).toEqual(['0.4', '0.5', '1.0', '1.0', '0.1', '3.0']);
});

it.each([
  [['serving'], true],
  [['serving', 'served'], false],
])('with --acme off and the releases %j, it mentions the certificate: %s', async (states, isMentioned) => {
  const printed: string[] = [];
  const report = { print: (_event: object, texts: string[]) => printed.push(...texts), totalMs: 0 };
  const certificates = [
    { domain: 'shop.test', notAfter: null, problem: whyNotOrdered('shop.test', undefined), code: 'acme-off' },
  ];
  const served = { ...view, processes: [], paused: null, certificates, releases: states.map((state) => ({ state })) };
  await new UpdatePrinter({} as never, 'shop', report as never).result(served as never, { outcome: 'done' } as never);
  expect(printed[0]?.includes('no certificate')).toBe(isMentioned);
});

it.each([
  [undefined, 'r6 serves again after 2.0 s.'],
  [3, 'The code of r3 serves again as r6 after 2.0 s.'],
])('ends a rollback to r6, which has the code of %s, with "%s"', async (codeOf, expected) => {
  const printed: string[] = [];
  const report = { print: (_event: object, texts: string[]) => printed.push(...texts), totalMs: 2_000 };
  const printer = new UpdatePrinter({} as never, 'shop', report as never, codeOf);
  const update = { release: 6, outcome: 'done', isRollback: true };
  await printer.result({ ...view, certificates: [], paused: null }, update as never);
  expect(printed).toEqual([expected]);
});

/** What it prints for a database whose starts have written these lines. */
async function afterStarts(outcome: string, ...runs: readonly string[][]): Promise<string[]> {
  const [printed, container] = [[] as string[], 'app@shop/db-r1-0.0'];
  const lines = runs.flatMap((each) => [`----- Starting ${container} -----`, ...each]).map((text) => ({ text }));
  const instances = [{ container, release: 1, state: 'ready' }];
  const db = { volumes: ['db-8'], instances, unplaced: null, database: { engine: 'mysql' } };
  const get = async (path: string) => ({
    ...{ status: 200, headers: {} },
    value: path.startsWith('/v1/logs/') ? { lines, notes: [] } : { processes: { db } },
  });
  const report: Partial<Report> = {
    totalMs: 0,
    print: (_event, texts) => printed.push(...texts),
    warn: (text) => printed.push(text),
    log: (all) => printed.push(...all.map(({ text }) => text)),
  };
  await new UpdatePrinter({ get }, 'shop', report as Report).result(
    { ...view, processes: [db], certificates: [], paused: null } as never,
    { release: 1, outcome, failure: { text: 'has ended', container } } as never,
  );
  return printed;
}

it('shows the error of the last whole start, and that of a first start that has left unusable files', async () => {
  const first = [
    '[Note] [Entrypoint]: Initializing database files',
    "[ERROR] unknown variable 'a'",
    '[ERROR] Aborting',
  ];
  const later = ['17:01 started', "Can't open and lock privilege tables: Table 'mysql.user' doesn't exist"];
  expect((await afterStarts('failed', first, later, ['17:02 started'])).slice(1, -1)).toEqual([
    ...later,
    expect.stringMatching(/^The first start of shop\/db .* unknown variable 'a'$/),
    expect.stringContaining('stellwerk volumes remove shop/db-8'),
  ]);
  expect((await afterStarts('failed', later, ['another error'])).slice(1, -1)).toEqual(['another error']);
});

it('warns if a database serves although a script of its first start has failed', async () => {
  const first = ['The files belonging to this database system', 'entry: running /docker-entrypoint-initdb.d/a.sql'];
  const later = ['PostgreSQL Database directory appears to contain a database; Skipping initialization'];
  expect((await afterStarts('done', [...first, 'ERROR:  syntax error'], later))[0]).toMatch(/a\.sql.*syntax error$/);
  expect(await afterStarts('done', first, [...first, 'PostgreSQL init process complete'], later)).toHaveLength(1);
  expect(await afterStarts('done', first, ['another entry point'])).toHaveLength(1);
});

it.each([
  ['postgres', { code: 4, logs: 1 }],
  ['valkey', { code: 0, logs: 0 }],
  [undefined, { code: 0, logs: 0 }],
])('reads the first start of SQL servers only, and fails for it: %s', async (engine, expected) => {
  const container = 'app@shop/db-r1-0.0';
  const lines = [
    'The files belonging to this database system',
    'entry: running /docker-entrypoint-initdb.d/a.sql',
    `----- Starting ${container} -----`,
    'PostgreSQL Database directory appears to contain a database; Skipping initialization',
  ].map((text) => ({ text }));
  const instances = [{ container, release: 1, state: 'ready' }];
  const db = { volumes: ['data'], instances, unplaced: null, database: engine && { engine } };
  let logs = 0;
  const get = async (path: string) => {
    const isLog = path.startsWith('/v1/logs/');
    if (isLog) logs += 1;
    return { status: 200, headers: {}, value: isLog ? { lines, notes: [] } : { processes: { db } } };
  };
  const report: Partial<Report> = { totalMs: 0, print() {}, warn() {} };
  const code = await new UpdatePrinter({ get }, 'shop', report as Report).result(
    { ...view, processes: [db], certificates: [], paused: null } as never,
    { release: 1, outcome: 'done' } as never,
  );
  expect({ code, logs }).toEqual(expected);
});

it('names the failed script of a database if another process of the release fails', async () => {
  const database = 'app@shop/db-r1-0.0';
  const lines = [
    'The files belonging to this database system',
    'entry: running /docker-entrypoint-initdb.d/a.sql',
    `----- Starting ${database} -----`,
    'PostgreSQL Database directory appears to contain a database; Skipping initialization',
  ].map((text) => ({ text }));
  const db = { volumes: ['data'], instances: [{ container: database, release: 1, state: 'ready' }] };
  const get = async (path: string) => {
    const log = { lines: path.includes(database) ? lines : [{ text: 'no such table' }], notes: [] };
    const release = { processes: { db: { ...db, database: { engine: 'postgres' } } }, jobs: {} };
    return { status: 200, headers: {}, value: path.startsWith('/v1/logs/') ? log : release };
  };
  const warnings: string[] = [];
  const report: Partial<Report> = { print() {}, log() {}, warn: (text) => warnings.push(text) };
  const printer = new UpdatePrinter({ get }, 'shop', report as Report);
  await printer.steps({ ...view, processes: [db] } as never, { release: 1, steps: [] } as never);
  const failure = { text: 'has ended', container: 'app@shop/web-r1-0.0' };
  await printer.result(view, { release: 1, outcome: 'failed', failure } as never);
  expect(warnings).toEqual([expect.stringMatching(/shop\/db .*a\.sql/)]);
});

it('prints no log for an image that does not fit its data', async () => {
  const { printed, printer } = printing([200]);
  const failure = { text: '', container, cause: { code: 'other-collation' } } as const;
  await printer.result(view, { id: 2, release: 2, outcome: 'failed', steps: [], failure, successor: null });
  expect(printed).toEqual([expect.stringContaining('db upgrade'), 'r2 was not deployed.']);
});
