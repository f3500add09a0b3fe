import { afterEach, beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { commandOutcome, newSeries, portPauseAfter } from '../../src/apps/host/check-series.ts';
import { Checker, type CheckTarget } from '../../src/apps/host/checker.ts';
import { withLogStart } from '../../src/apps/host/containers.ts';
import { type CheckedProcess, instanceFacts } from '../../src/apps/host/instance-facts.ts';
import type { CheckCommand } from '../../src/apps/model/release.ts';
import { logStart } from '../../src/apps/storage/log-start.ts';
import { withoutQuotedOutput } from '../../src/base/quoted-output.ts';
import type { CommandEnd } from '../../src/lithos/tree/run-command.ts';
import type { ContainerStatus } from '../../src/lithos/tree/status.ts';

const command: CheckCommand = { words: ['/bin/ready'], intervalMs: 30_000, timeoutMs: 5_000, retries: 2 };
const ofImage: CheckCommand = { ...command, ofImage: true };
const ended = (code: number, output = ''): CommandEnd => ({ kind: 'ended', code, signal: null, output });

describe('the checker', () => {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());

  /** Tests change `state` to give the port and the command other results. */
  function watching(end: CommandEnd, more: Partial<CheckTarget> = {}, portProblem: string | null = null) {
    const state = { end, portProblem, runs: 0, changes: 0 };
    const checker = new Checker(
      async () => (state.portProblem === null ? { kind: 'passed' } : { kind: 'failed', problem: state.portProblem }),
      () => state.changes++,
    );
    const run = async (): Promise<CommandEnd> => {
      state.runs += 1;
      return state.end;
    };
    checker.watch(new Map([['db', { pid: 7, probe: null, command: { ...command, run }, hasPassed: false, ...more }]]));
    onTestFinished(() => checker.watch(new Map()));
    const resultAfter = async (ms: number) => {
      await vi.advanceTimersByTimeAsync(ms);
      return checker.result('db');
    };
    return { state, resultAfter };
  }

  it('logs each new output instead of reporting it if it may quote a secret', async () => {
    const logged: string[] = [];
    const hidden = {
      ...command,
      run: async () => ended(1, 'wrong password: hunter'),
      log: (text: string) => void logged.push(text),
    };
    const { resultAfter } = watching(ended(0), { command: hidden });
    expect(await resultAfter(2_000)).toMatchObject({ problem: 'the command ended with code 1 (see stellwerk logs)' });
    expect(logged).toEqual(['the command ended with code 1: «wrong password: hunter»']);
  });

  it('does not admit a database whose long rebuild has lost its session', async () => {
    const lost: CommandEnd = { kind: 'no-session', reason: 'the connection to the container was lost' };
    const fit = vi.fn(async (): Promise<CommandEnd> => lost);
    fit.mockImplementationOnce(() => new Promise((resolve) => setTimeout(resolve, 300_000, lost)));
    const { resultAfter } = watching(ended(0), { fit });
    expect(await resultAfter(310_000)).toMatchObject({ hasPassed: false });
    expect(await resultAfter(60_000)).toMatchObject({ hasPassed: true });
  });

  it('runs a command often until its first success, and then at its interval', async () => {
    const { state, resultAfter } = watching(ended(2, 'no response\n'));
    expect(await resultAfter(900)).toMatchObject({
      hasPassed: false,
      problem: 'the command ended with code 2: «no response»',
    });
    expect(state.runs).toBe(4);
    state.end = ended(0);
    expect(await resultAfter(100)).toMatchObject({ hasPassed: true, problem: null });
    await resultAfter(59_000);
    expect(state.runs).toBe(6);
  });

  it('slows down for an instance that does not become ready', async () => {
    const { state, resultAfter } = watching(ended(1));
    await resultAfter(60_000);
    state.runs = 0;
    await resultAfter(60_000);
    expect(state.runs).toBe(12);
  });

  it('tolerates fewer failures than retries, and notices a recovery before the interval ends', async () => {
    const { state, resultAfter } = watching(ended(1), { hasPassed: true });
    expect(await resultAfter(0)).toMatchObject({ isFailing: false, problem: null });
    expect(await resultAfter(30_000)).toMatchObject({ isFailing: true, problem: 'the command ended with code 1' });
    state.end = ended(0);
    expect(await resultAfter(5_000)).toMatchObject({ isFailing: false, problem: null });
  });

  it('does not blame an instance for a tree that does not answer', async () => {
    const { resultAfter } = watching({ kind: 'no-session', reason: 'no tree is running' }, { hasPassed: true });
    expect(await resultAfter(300_000)).toMatchObject({ hasPassed: true, isFailing: false, problem: null });
  });

  it('runs the command only after the port has passed, and goes on checking the port', async () => {
    const probe = { address: '10.82.1.1', port: 5432, check: 'tcp', domain: '' };
    const { state, resultAfter } = watching(ended(0), { probe }, 'closed');
    expect([await resultAfter(1_000), state.runs]).toMatchObject([{ hasPassed: false, problem: 'closed' }, 0]);
    state.portProblem = null;
    expect([await resultAfter(250), state.runs]).toMatchObject([{ hasPassed: true }, 1]);
    state.portProblem = 'closed';
    expect([await resultAfter(6_000), state.runs]).toMatchObject([{ isFailing: true }, 1]);
  });

  it.each([
    [1_000, false],
    [50_000, true],
  ])('tells the start of a log whether a database that answers after %d ms has clients', async (ms, hasClients) => {
    const told: boolean[] = [];
    let code = 30;
    const target = { pid: 7, probe: null, command: null, hasPassed: false, fit: async () => ended(code) };
    const { resultAfter } = watching(
      ended(0),
      withLogStart(target, async (isAdmitted) => told.push(isAdmitted) === 0),
    );
    expect((await resultAfter(ms))?.hasPassed).toBe(hasClients);
    code = 0;
    await resultAfter(1_000);
    expect(told).toEqual([hasClients]);
  });

  it('checks healthy ports together, and a failing one on its own', async () => {
    const asked: string[] = [];
    const checker = new Checker(
      async ({ port }, isRoutine) => {
        asked.push(`${Date.now() - checker.startedAtMs} ms: ${port}${isRoutine ? ' routine' : ''}`);
        return port === 2 && asked.length > 2 ? { kind: 'failed', problem: 'closed' } : { kind: 'passed' };
      },
      () => {},
    );
    const targets = new Map<string, CheckTarget>();
    for (const port of [1, 2]) {
      const probe = { address: '10.82.1.1', port, check: 'tcp', domain: '' };
      checker.watch(targets.set(`${port}`, { pid: port, probe, command: null, hasPassed: false }));
      await vi.advanceTimersByTimeAsync(700);
    }
    await vi.advanceTimersByTimeAsync(3_000);
    checker.watch(new Map());
    await vi.advanceTimersByTimeAsync(10_000);
    expect(asked.sort()).toEqual(
      ['0 ms: 1', '700 ms: 2', '2000 ms: 1 routine', '2000 ms: 2 routine', '4000 ms: 1 routine', '4000 ms: 2'].sort(),
    );
  });

  it('reports no change for an output that differs only in numbers', async () => {
    const { state, resultAfter } = watching(ended(1, '12:00:01 request 4f2a failed'));
    await resultAfter(0);
    state.end = ended(1, '12:00:02 request b7c1 failed');
    await resultAfter(1_000);
    expect(state.changes).toBe(1);
    state.end = ended(2, '12:00:03 request b7c1 failed');
    expect((await resultAfter(1_000))?.problem).toContain('code 2: «12:00:03');
  });
});

it.each<[CommandEnd, CheckCommand, string | undefined]>([
  [ended(1, '\x1b[31mdown\x1b[0m\n\0again\n'), command, 'the command ended with code 1: «down again»'],
  [ended(1, 'postgres://ada:secret@db/shop'), command, 'the command ended with code 1: «postgres://***@db/shop»'],
  [ended(1, `${'x'.repeat(999)}y`), command, `the command ended with code 1: «...${'x'.repeat(299)}y»`],
  [{ kind: 'ended', code: null, signal: 11, output: '' }, command, 'the command ended by signal 11'],
  [
    { kind: 'timeout', output: 'wait' },
    ofImage,
    'the HEALTHCHECK of the image did not end within 5 s (limit: check.timeout): «wait»',
  ],
  [ended(127, 'sh: curl: not found'), command, 'the command ended with code 127: «sh: curl: not found»'],
  [ended(127, 'sh: curl: not found'), ofImage, undefined],
])('words the end of a command (%#)', (end, given, problem) => {
  if ('output' in end)
    expect(withoutQuotedOutput(JSON.stringify(commandOutcome({ ...end, output: 'private' }, given)))).not.toContain(
      'private',
    );
  const cause = given === ofImage ? { code: 'image-check' } : undefined;
  expect(commandOutcome(end, given)).toEqual(problem ? { kind: 'failed', problem, cause } : { kind: 'passed' });
});

describe('the facts of an instance', () => {
  const passed = { hasPassed: true, isFailing: false, problem: null, ms: 1 };
  const waiting = { ...passed, hasPassed: false };

  function factsOf(process: Partial<CheckedProcess>, check: Parameters<typeof instanceFacts>[2], more: object = {}) {
    const network = { listens: [], port: null, door: 'shut' };
    const container = { phase: 'running', startedAtMs: 0, lastEnd: null, allowsExec: true, network, ...more };
    const usual = { port: 'find', check: 'auto', volumes: [], hasRoutes: false } as const;
    return instanceFacts(container as unknown as ContainerStatus, { ...usual, ...process }, check, 60_000);
  }

  it.each([{}, { port: 'none', check: 'none' } as const])('wait for the command of the process %j', (keys) => {
    const process = { ...keys, checkCommand: command };
    expect(factsOf(process, waiting)).toEqual({ detail: 'waits for the command of its check' });
    expect(factsOf(process, { ...waiting, problem: 'no' })).toEqual({ detail: 'fails its check: no' });
    expect(factsOf(process, passed)).toEqual({ ready: true });
    expect(factsOf(process, { ...passed, isFailing: true, problem: 'no' })).toMatchObject({
      ready: true,
      failing: true,
    });
  });

  it('omit a HEALTHCHECK in a sandbox without allow-exec, but refuse a check of the project', () => {
    const forbidden = { allowsExec: false };
    expect(factsOf({ checkCommand: ofImage }, undefined, forbidden)).toEqual({ ready: true });
    expect(factsOf({ checkCommand: command }, waiting, forbidden)).toEqual({
      fatal: true,
      detail: expect.stringContaining('allow-exec: true'),
    });
    expect(factsOf({ checkCommand: command }, passed, forbidden)).toEqual({ ready: true });
  });

  it.each([
    [
      'waits for PORT',
      [2000],
      2000,
      90_000,
      { detail: 'does not answer yet on port 8080, which is in PORT, but listens on port 2000' },
    ],
    ['takes another port in the end', [2000], 2000, 3_000, { port: 2000 }],
    ['asks for the door to change', [2000, 8080], 2000, 0, { target: 8080, detail: expect.any(String) }],
    ['checks PORT among several', [2000, 8080], 8080, 0, { target: 8080, port: 8080 }],
  ])('with a preferred port: it %s', (_, ports, port, ms, facts) => {
    const network = { listens: ports.map((each) => `0.0.0.0:${each}`), port, door: 'shut' };
    const process = { hasRoutes: true, check: '/', preferredPort: 8080, preferredWaitMs: { one: ms, several: ms } };
    expect(factsOf(process, undefined, { network })).toEqual(facts);
  });

  it.each([
    [false, 'shut', { port: 22 }],
    [false, 'open', { port: 22, ready: true }],
    [
      true,
      'shut',
      { fatal: true, detail: 'listens on ports 22 and 3000: set port in stellwerk.yaml', cause: { code: 'explained' } },
    ],
    [true, 'open', { port: 22, ready: true }],
  ])('with several ports, routes (%s) and a door that is %s are %j', (hasRoutes, door, facts) => {
    const network = { listens: ['[::]:3000', '0.0.0.0:22', '127.0.0.1:9'], port: 22, door };
    expect(factsOf({ hasRoutes, check: 'tcp' }, passed, { network })).toEqual(facts);
  });
});

it('checks a port that is still closed again sooner, but not one that refuses its check', () => {
  const pauses = (refusals: number) =>
    [1, 2, 3, 4, 5, 2000].map((failures) => portPauseAfter({ ...newSeries(false), failures, refusals }));
  expect(pauses(0)).toEqual([30, 60, 120, 240, 250, 250]);
  expect(new Set(pauses(1))).toEqual(new Set([250]));
});

it.each([
  [false, ['keep', 'move']],
  [true, ['keep']],
])('moves the log of a database only while it has no clients (admitted: %s)', async (isAdmitted, expected) => {
  const calls: string[] = [];
  const keeper = { keepLog: async () => void calls.push('keep'), moveLog: async () => calls.push('move') > 0 };
  const app = { name: 'shop', release: 1, updates: [], specs: { r1: { storage: { db: { log: true } } } } };
  const process = { database: { engine: 'postgres', version: '17', password: 'P' }, volumes: ['db'] };
  const start = logStart(keeper);
  expect(await start({ app, container: 'db', process } as never, isAdmitted)).toBe(!isAdmitted);
  expect(calls).toEqual(expected);
});
