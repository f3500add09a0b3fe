import { type ChildProcess, spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { freePorts } from '../../support/free-port.ts';
import { preferSession } from '../../support/proc.ts';
import { shortWaits, timeScale } from '../../support/short-waits.ts';
import { story } from '../../support/story.ts';
import { patientNetwork } from '../../support/timing.ts';
import { until } from '../../support/until.ts';

const ports = await freePorts(3);
const portOf = (number: number): number => ports[number - 1] ?? 0;
const intervalMs = 500;
const idOf = (number: number): string => String(number).repeat(32);
const [own, other, third] = [idOf(1), idOf(2), idOf(3)];

let dir = '';
const agents = new Map<number, ChildProcess>();

function start(number: number): void {
  const folder = (name: string) => {
    const path = join(dir, String(number), name);
    mkdirSync(path, { recursive: true });
    return path;
  };
  const words = [
    ...[join(packageRoot(), 'bin/stellwerk.js'), 'agent', '--port', String(portOf(number))],
    ...['--hostname', `h${number}`, '--machine-id', idOf(number), '--interval', String(intervalMs)],
    ...['--cluster-key-file', join(dir, 'key'), '--no-process-metrics', '--join', `127.0.0.1:${portOf(1)}`],
    ...['--label', `role=${number === 3 ? 'db' : 'web'}`, '--config-dir', folder('config')],
    ...['--network', patientNetwork],
    ...[
      '--carbon-dir',
      folder('carbon'),
      '--storage-dir',
      folder('storage'),
      '--log-dir',
      folder('log'),
      '--log-level',
      'error',
    ],
  ];
  const env = { ...process.env, ...shortWaits };
  const agent = spawn(process.execPath, words, { stdio: ['ignore', 'ignore', 'inherit'], env, detached: true });
  // Beside the clusters of other tests, three agents in one session scanned only every four seconds.
  preferSession(agent.pid);
  agents.set(number, agent);
}

async function end(number: number, signal: NodeJS.Signals): Promise<void> {
  const agent = agents.get(number);
  if (agent === undefined || agent.exitCode !== null || agent.signalCode !== null) return;
  const ended = new Promise((resolve) => agent.once('exit', resolve));
  agent.kill(signal);
  await ended;
}

interface ByHost {
  readonly missing: readonly string[];
  readonly sources: Readonly<Record<string, { readonly from: string; readonly age_ms: number | null }>>;
  // biome-ignore lint/suspicious/noExplicitAny: datasets of any kind
  readonly by_host: Readonly<Record<string, any>>;
}

const url = (number: number, path: string): string => `http://127.0.0.1:${portOf(number)}${path}`;
// biome-ignore lint/suspicious/noExplicitAny: JSON of any path
const get = async (number: number, path: string): Promise<any> => (await fetch(url(number, path))).json();

async function post(number: number, path: string, body: unknown): Promise<string> {
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(url(number, path), { method: 'POST', headers, body: JSON.stringify(body) });
  const text = await reply.text();
  expect(reply.status, `${path}: ${text}`).toBe(200);
  return text;
}

// One minute, so that a silence stays in the window for as long as a test waits.
const samples = 120;
const memory = {
  free: {
    series: { source: 'Fine', condition: ['Eq', 'metric', 'memory.MemFree'] },
    extract: ['HistoryByNum', samples],
  },
};
const ask = async (deadlineMs = 2_000): Promise<ByHost> =>
  JSON.parse(await post(1, `/v1/query_by_host?deadline_ms=${deadlineMs}`, { rules: memory }));

const untilFrom = (id: string, from: string): Promise<ByHost> =>
  until(
    async () => {
      const answer = await ask();
      return answer.sources[id]?.from === from ? answer : null;
    },
    { what: `${id[0]} is from ${from}`, retryErrors: true },
  );

const valuesOf = (answer: ByHost, id: string): (number | null)[] => answer.by_host[id].free[2][1];
const timesOf = (answer: ByHost, id: string): number[] => answer.by_host[id].free[3];

describe('three agents', () => {
  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), 'stellwerk-remote-'));
    writeFileSync(join(dir, 'key'), randomBytes(32).toString('hex'), { mode: 0o600 });
    for (const number of [1, 2, 3]) start(number);
    // Gossip starts before HTTP, so a known host may not answer queries yet.
    await until(
      async () => {
        const known = await Promise.all(
          [1, 2, 3].map(async (number) => (await get(number, '/all_peers')).peers.length),
        );
        return known.every((count) => count === 2) ? true : null;
      },
      { what: 'they know each other and answer', retryErrors: true },
    );
  });
  afterAll(async () => {
    for (const [number, agent] of agents) {
      agent.kill('SIGCONT');
      await end(number, 'SIGTERM');
    }
    rmSync(dir, { recursive: true, force: true });
  });

  const step = story();

  step('answer the first query at once and later ones from streams, and announce who streams', async () => {
    const first = await ask(10_000);
    expect(Object.keys(first.by_host).sort()).toEqual([own, other, third]);
    expect(first.sources[other]?.from).toBe('asked');
    const answer = await until(
      async () => {
        const told = await ask();
        return [other, third].every((id) => told.sources[id]?.from === 'stream') ? told : null;
      },
      { what: 'both are from streams', retryErrors: true },
    );
    expect(answer.missing).toEqual([]);
    for (const id of [other, third]) expect(answer.sources[id]?.age_ms).toBeGreaterThanOrEqual(0);
    const { peers } = await until(
      async () => {
        const told = await get(2, '/peers_with_remote');
        return told.peers.length > 0 ? told : null;
      },
      { what: 'gossip', retryErrors: true },
    );
    expect(peers).toMatchObject([{ id: own, report: [expect.any(Number), { has_remote: true }] }]);
    expect((await get(1, '/remote_stats')).peers).toMatchObject([
      { connected: true, last_beacon: { interval: intervalMs } },
      { connected: true },
    ]);
  });

  step('send a beacon and the changes at each scan, in a few hundred bytes per message', async () => {
    const received = async (): Promise<{ readonly messages: number; readonly bytes: number }> => {
      const { peers } = await get(1, '/remote_stats');
      return peers.find(({ id }: { id: string }) => id === other).received;
    };
    const before = await received();
    const after = await until(
      async () => {
        const now = await received();
        return now.messages - before.messages >= 8 ? now : null;
      },
      { what: 'some scans', retryErrors: true },
    );
    const bytes = (after.bytes - before.bytes) / (after.messages - before.messages);
    process.stdout.write(`${Math.round(bytes)} bytes a message\n`);
    expect(bytes).toBeLessThan(600);
  });

  step('sum the processors of the hosts of one role', async () => {
    const rules = {
      cpu: {
        series: { source: 'Fine', condition: ['RegexLike', 'metric', '^cpu\\.(user|system)$'] },
        extract: ['HistoryByTime', 3_600_000],
        functions: [['NonNegativeDerivative'], ['Sum', 'Ignore']],
      },
    };
    const query = { rules, fold: { step: 1000 }, hosts: { role: 'web' } };
    const answer = await until(
      async () => {
        const told = JSON.parse(await post(2, '/v1/query_cluster?deadline_ms=10000', query));
        return told.missing.length === 0 ? told : null;
      },
      { what: 'both hosts answer', retryErrors: true },
    );
    expect(Object.keys(answer.sources).sort()).toEqual([own, other]);
    expect(answer.left_out).toBe(1);
    const [, , [, values]] = answer.values.cpu;
    expect(values.some((value: number | null) => value !== null && value >= 0)).toBe(true);
    expect(Math.max(...answer.hosts_per_bucket.cpu)).toBe(2);
  });

  step('report a killed agent as missing until it runs again', async () => {
    await end(3, 'SIGKILL');
    // It is listed as missing until gossip declares it dead. Its last known data may be shown in the meantime.
    await until(
      async () => {
        const { sources } = await ask();
        return ['stream', 'asked'].includes(sources[third]?.from ?? '') ? null : true;
      },
      { what: 'it is missed', retryErrors: true },
    );
    start(3);
    await untilFrom(third, 'stream');
  });

  step('reconnect to one that is silent for 15 s, and show nulls for that time', async () => {
    await untilFrom(other, 'stream');
    agents.get(2)?.kill('SIGSTOP');
    const silent = await untilFrom(other, 'mirror');
    expect(valuesOf(silent, other)[0]).toBe(null);
    const reason = await until(
      async () => {
        const { peers } = await get(1, '/remote_stats');
        const attempt = peers.find(({ id }: { id: string }) => id === other)?.last_attempt;
        return attempt?.[1]?.startsWith('silent') ? attempt[1] : null;
      },
      { what: 'the connection is given up', retryErrors: true },
    );
    expect(reason).toBe('silent for 15 s');
    const continued = Date.now();
    agents.get(2)?.kill('SIGCONT');
    // The stream can open before the next scan, and only that scan ends the gap.
    const back = await until(
      async () => {
        const answer = await untilFrom(other, 'stream');
        return (timesOf(answer, other)[0] ?? 0) >= continued ? answer : null;
      },
      { what: 'a scan after the silence' },
    );
    const picture = valuesOf(back, other).map((value) => (value === null ? '-' : '#'));
    expect(picture.join('')).toMatch(/^#.*-{25}/);
  });

  step(
    'close all connections 3 min after the last query, and say so',
    async () => {
      const asked = Date.now();
      await ask();
      await until(
        async () => {
          await sleep(2_000);
          const { peers } = await get(2, '/peers_with_remote');
          return peers.length === 0 ? true : null;
        },
        { what: 'nobody holds connections', retryErrors: true, limitMs: 300_000 },
      );
      expect(Date.now() - asked).toBeGreaterThan(180_000 * timeScale - 1_000);
      expect(await get(1, '/remote/mem_info')).toBe(null);
      for (const number of [2, 3]) expect((await get(number, '/remote_stats')).clients).toBe(0);
    },
    400_000,
  );
});
