import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { freePort } from '../../support/free-port.ts';
import { story } from '../../support/story.ts';
import { until } from '../../support/until.ts';

const program = join(packageRoot(), 'bin', 'stellwerk.js');
let dir = '';
let port = 0;
let agent: ChildProcess | null = null;
let said = '';
let startedMs = 0;

const words = (): readonly string[] => [
  ...[program, 'agent', '--config-dir', join(dir, 'config'), '--storage-dir', join(dir, 'storage')],
  ...['--log-dir', join(dir, 'log'), '--carbon-dir', join(dir, 'carbon'), '--machine-id', 'a'.repeat(32)],
];

const get = async (path: string): Promise<unknown> => {
  const reply = await fetch(`http://127.0.0.1:${port}${path}`);
  return reply.ok ? reply.json() : Promise.reject(new Error(`${path}: ${reply.status}`));
};

const waiting = { retryErrors: true, tell: () => said };

beforeAll(async () => {
  dir = mkdtempSync(join(tmpdir(), 'one-node-'));
  mkdirSync(join(dir, 'config', 'scheduler', 'v1'), { recursive: true });
  writeFileSync(
    join(dir, 'config', 'scheduler', 'v1', 'main.lua'),
    'return { scheduler = function() return "{}", "" end }\n',
  );
  port = await freePort();
});
afterAll(async () => {
  if (agent !== null && agent.exitCode === null) {
    const gone = new Promise((resolve) => agent?.once('exit', resolve));
    agent.kill('SIGTERM');
    await gone;
  }
  rmSync(dir, { recursive: true, force: true });
});

describe('one node', () => {
  const step = story();

  step('does not start with an error in verwalter.yaml, and gives its position and a suggestion', () => {
    const file = join(dir, 'config', 'verwalter.yaml');
    writeFileSync(file, 'host: 127.0.0.1\nround-intervall: 5 s\n');
    const { status, stderr } = spawnSync(process.execPath, words(), { encoding: 'utf8', timeout: 60_000 });
    expect(stderr).toBe(
      `stellwerk agent: ${file}:2:1: round-intervall: unknown key in the options of the daemon; did you mean round-interval?\n`,
    );
    expect(status).toBe(3);
  });

  step(
    'with nothing but a scheduler leads after its start time-out, soon has the empty schedule, and is ready',
    async () => {
      // The command line takes precedence over the port in the file.
      writeFileSync(join(dir, 'config', 'verwalter.yaml'), 'hostname: alone\nport: 1\n');
      startedMs = performance.now();
      agent = spawn(process.execPath, [...words(), '--port', String(port)], { stdio: ['ignore', 'ignore', 'pipe'] });
      agent.stderr?.on('data', (chunk) => {
        said += chunk;
      });
      await until(() => get('/v1/status'), { what: 'it answers', ...waiting });
      const answersMs = performance.now() - startedMs;
      await until(
        async () => {
          const { leadership } = (await get('/v1/status')) as { leadership: { role: string } };
          return leadership.role === 'leader' ? true : null;
        },
        { what: 'it leads', ...waiting },
      );
      const leadsMs = performance.now() - startedMs;
      const schedule = await until(() => get('/v1/schedule') as Promise<{ data: unknown }>, {
        what: 'it has a schedule',
        ...waiting,
      });
      expect(schedule.data).toEqual({});
      const scheduleMs = performance.now() - startedMs;
      const status = await until(
        async () => {
          const now = (await get('/v1/status')) as {
            schedule_status: string;
            schedule_id: string;
            rendered_id: string;
          };
          return now.schedule_status === 'ok' && now.schedule_id === now.rendered_id ? now : null;
        },
        { what: 'it is ready', ...waiting },
      );
      expect(status).toMatchObject({ errors: {}, failed_roles: [], num_errors: 0 });
      // Other nodes could exist, so it waits for its start timeout and an election interval.
      expect(leadsMs).toBeGreaterThan(6_600);
      const text = (ms: number): string => `${(ms / 1000).toFixed(1)} s`;
      process.stdout.write(
        `one node: answers ${text(answersMs)} after the start of the program, leads ${text(leadsMs)}, has {} ${text(scheduleMs)}\n`,
      );
    },
  );

  step('exports its own metrics in the groups global, peers, scheduler and election', async () => {
    const newest = async (group: string, metric: string): Promise<number | null> => {
      const condition = ['And', ['Eq', 'group', group], ['Eq', 'metric', metric]];
      const rules = { x: { series: { source: 'Fine', condition }, extract: ['Tip'], functions: [] } };
      const reply = await fetch(`http://127.0.0.1:${port}/query.json`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ rules }),
      });
      const [kind, , value] = ((await reply.json()) as { values: { x: [string, unknown, [string, number]] } }).values.x;
      return kind === 'SingleTip' ? value[1] : null;
    };
    await until(async () => ((await newest('scheduler', 'scheduler_succeeded')) ?? 0) >= 1 || null, {
      what: 'rounds are counted',
      ...waiting,
    });
    expect(await newest('election', 'won_no')).toBe(1);
    expect(await newest('election', 'won_tm')).toBeGreaterThan(Date.now() - 600_000);
    expect(await newest('peers', 'known')).toBe(0);
    for (const name of ['actions_executed', 'errors_occured', 'roles_failed', 'current_errors', 'current_failing'])
      expect([name, await newest('global', name)]).toEqual([name, 0]);
  });
});
