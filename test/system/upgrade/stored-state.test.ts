import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

const port = 8379;
const token = 'made-up-token-of-the-stored-state';
const reason = process.getuid?.() === 0 ? missingPrograms('ip', 'curl') : 'a network namespace needs root';

type Get = (path: string) => Promise<unknown>;

/**
 * Runs an agent on `stored-state-VERSION.tar.gz`, the --storage-dir of an agent of that version after it was stopped.
 * Paths in `options` are relative to that folder. The stored state names other nodes, which the agent must not reach. So
 * it gets its own network.
 */
async function withStoredState(
  version: string,
  options: readonly string[],
  check: (get: Get) => Promise<void>,
): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'stored-'));
  const storage = join(dir, 'storage');
  mkdirSync(storage);
  execFileSync('tar', ['-xzf', join(import.meta.dirname, `stored-state-${version}.tar.gz`), '-C', storage]);
  const tokens = join(dir, 'tokens');
  writeFileSync(tokens, `${token}\n`, { mode: 0o600 });
  const words = ['--storage-dir', storage, '--log-dir', join(dir, 'log'), '--config-dir', dir, '--token-file', tokens];
  // Ensures that nothing expires, whatever the current date is.
  const keep = ['--record-keep', '1GiB', '--keep-history', '7 days'];
  const program = join(packageRoot(), 'bin', 'stellwerk.js');
  const command = [process.execPath, program, 'agent', ...words, ...keep, '--dry-run', ...options];
  const agent = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...command], {
    cwd: storage,
  });
  const ended = once(agent, 'exit');
  let log = '';
  agent.stderr.on('data', (chunk) => {
    log += chunk;
  });
  const get: Get = async (path) => {
    const curl = ['curl', '-sSf', '--oauth2-bearer', token, `http://127.0.0.1:${port}${path}`];
    return JSON.parse((await promisify(execFile)('nsenter', ['--target', `${agent.pid}`, '--net', ...curl])).stdout);
  };
  try {
    await until(
      () => log.includes(`on 127.0.0.1:${port}`),
      () => log,
    );
    await check(get);
    const replayed = await promisify(execFile)(process.execPath, [program, 'verwalter', 'replay', 'recordings'], {
      cwd: storage,
    });
    expect(replayed.stdout).toMatch(/\b[1-9]\d* (?:runs?|rounds?)\b/);
    expect(existsSync(join(storage, 'history', 'damaged-1.current.history')), log).toBe(false);
  } finally {
    agent.kill('SIGTERM');
    await ended;
    rmSync(dir, { recursive: true, force: true });
  }
  expect(log).not.toMatch(/damaged|cannot be (?:read|used)|set aside/);
}

async function recordedRounds(get: Get): Promise<readonly { readonly id: number }[]> {
  return ((await get('/v1/recordings')) as { rounds: { id: number }[] }).rounds;
}

/** The archives of these versions also have the cluster key, which signs the shared records. No real cluster has used it. */
const follower = ['--hostname', 'web1', '--never-leader', '--cluster-key-file', 'cluster.key'];

describe.skipIf(skipped(reason === null, 'stored state', reason ?? ''))('an agent opens all state', () => {
  it('of version 0.1.0', () =>
    withStoredState('0.1.0', ['--hostname', 'node1'], async (get) => {
      const hash = 'a643a5dc36992d6fa0707fbd7f3010451d937276b16cd834bb6c8cdcaa257882';
      expect(await get('/v1/status')).toMatchObject({
        schedule_id: hash,
        schedule: { data: { nodes: { node1: { roles: { quickstart: { daemons: { web: { instances: 4 } } } } } } } },
      });
      expect(await get('/v1/backups')).toEqual(
        expect.arrayContaining(['weekly-2026w51.json.gz', 'daily-20261217.json.gz']),
      );
      const rounds = await recordedRounds(get);
      expect(rounds.length).toBeGreaterThan(5);
      expect(await get(`/v1/recordings/${rounds[0]?.id}`)).toMatchObject({ hash });
    }));

  it('of version 0.2.0, with volumes that have no identity, a job and a certificate', () =>
    withStoredState('0.2.0', follower, async (get) => {
      expect(await get('/v1/status')).toMatchObject({ schedule_id: expect.stringMatching(/^3815fbb7/) });
      expect(await get('/v1/apps/notes')).toMatchObject({ release: 2, storage: [{ name: 'data', host: 'web1' }] });
      expect(await get('/v1/apps/worker')).toMatchObject({ jobs: [{}], storage: [{ name: 'queue', host: 'web2' }] });
      expect(await get('/v1/people')).toMatchObject({ people: [{ name: 'anna' }, { name: 'bob' }] });
    }));

  it('of version 0.3.0, with a stage and backups', () =>
    withStoredState('0.3.0', follower, async (get) => {
      expect(await get('/v1/status')).toMatchObject({ schedule_id: expect.stringMatching(/^97e17fbe/) });
      expect(await get('/v1/apps')).toMatchObject({
        apps: [{ name: 'ledger', release: 2, storage: [{ name: 'rows' }] }, { name: 'ledger_trial' }, { name: 'nap' }],
      });
      expect(await get('/v1/cluster-backups')).toMatchObject({ tasks: { 'ledger/rows': { last: {} } } });
    }));

  it('of version 0.5.0, with a preview and a database with a log', () =>
    withStoredState('0.5.0', follower, async (get) => {
      expect(await get('/v1/status')).toMatchObject({ schedule_id: expect.stringMatching(/^89c68b4e/) });
      expect(await get('/v1/apps')).toMatchObject({
        apps: [
          { name: 'kiosk', release: 4 },
          { name: 'kiosk_menu' },
          { name: 'till', storage: [{ name: 'store-17' }] },
        ],
      });
    }));

  it('of version 0.4.0, with a database, a floating address and a second person', () =>
    withStoredState('0.4.0', follower, async (get) => {
      const hash = '1cb6a440423ddb199c7263b6b4c02306cde718fce6088ef49a9ce74b95e61e6e';
      expect(await get('/v1/status')).toMatchObject({ schedule_id: hash });
      expect(await get('/v1/apps/till')).toMatchObject({
        release: 1,
        lock: { by: 'anna', reason: 'inventory' },
        processes: [{ name: 'store', volumes: [{ name: 'store-17', host: 'web1' }] }, { name: 'web' }],
        jobRuns: [{ job: 'report', outcome: 'done' }],
      });
      expect(await get('/v1/ingress')).toMatchObject({ addresses: ['10.78.16.100'] });
      expect(await get('/v1/people')).toMatchObject({
        people: [
          { name: 'anna', role: 'admin' },
          { name: 'ben', role: 'act', schedulerRoles: ['till'] },
        ],
      });
      const rounds = await recordedRounds(get);
      expect(await get(`/v1/recordings/${rounds.at(-1)?.id}`)).toMatchObject({ hash });
    }));
});
