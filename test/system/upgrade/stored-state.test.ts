import { execFile, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { packageRoot } from '../../../src/native/load.ts';
import { missingPrograms, skipped } from '../../support/skipped.ts';
import { until } from '../../support/until.ts';

/** The --storage-dir of an agent of that version after it was stopped. */
const stored = join(import.meta.dirname, 'stored-state-0.1.0.tar.gz');
const scheduleHash = 'a643a5dc36992d6fa0707fbd7f3010451d937276b16cd834bb6c8cdcaa257882';

const port = 8379;
const reason = process.getuid?.() === 0 ? missingPrograms('ip', 'curl') : 'a network namespace needs root';

// The stored state names other nodes, which the agent must not reach. So it gets its own network.
it.skipIf(skipped(reason === null, 'stored state', reason ?? ''))(
  'an agent opens all state stored by the previous version',
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'stored-'));
    const storage = join(dir, 'storage');
    mkdirSync(storage);
    execFileSync('tar', ['-xzf', stored, '-C', storage]);
    const words = ['--storage-dir', storage, '--log-dir', join(dir, 'log'), '--config-dir', dir];
    // Ensures that nothing expires, whatever the current date is.
    const keep = ['--record-keep', '1GiB', '--keep-history', '7 days'];
    const program = join(packageRoot(), 'bin', 'stellwerk.js');
    const command = [process.execPath, program, 'agent', ...words, ...keep, '--dry-run', '--hostname', 'node1'];
    const agent = spawn('unshare', ['--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh', ...command]);
    let log = '';
    agent.stderr.on('data', (chunk) => {
      log += chunk;
    });
    const get = async (path: string): Promise<unknown> => {
      const inside = ['--target', `${agent.pid}`, '--net', 'curl', '-sSf', `http://127.0.0.1:${port}${path}`];
      return JSON.parse((await promisify(execFile)('nsenter', inside)).stdout);
    };
    try {
      await until(
        () => log.includes(`on 127.0.0.1:${port}`),
        () => log,
      );
      expect(await get('/v1/status')).toMatchObject({
        schedule_id: scheduleHash,
        schedule: { data: { nodes: { node1: { roles: { quickstart: { daemons: { web: { instances: 4 } } } } } } } },
      });
      expect(await get('/v1/backups')).toEqual(
        expect.arrayContaining(['weekly-2026w51.json.gz', 'daily-20261217.json.gz']),
      );
      const { rounds } = (await get('/v1/recordings')) as { rounds: { id: number; hash: string }[] };
      expect(rounds.length).toBeGreaterThan(5);
      expect(await get(`/v1/recordings/${rounds[0]?.id}`)).toMatchObject({ hash: scheduleHash });
      expect(existsSync(join(storage, 'history', 'damaged-1.current.history')), log).toBe(false);
    } finally {
      const ended = once(agent, 'exit');
      agent.kill('SIGTERM');
      await ended;
      rmSync(dir, { recursive: true, force: true });
    }
    expect(log).not.toMatch(/damaged|cannot be (?:read|used)|set aside/);
  },
);
