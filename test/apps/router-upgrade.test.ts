import { spawn } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { deletedCodeIn, hasManyOldWorkers } from '../../src/apps/router/masters.ts';
import { firstRoster, step, type Upgrade, upgradeFrom } from '../../src/apps/router/upgrade-step.ts';
import { childrenOf } from '../../src/lithos/daemons/threads.ts';
import { until } from '../support/until.ts';

/** Each row has the second, the stamp of the new files, and the workers by process. */
function after(rows: readonly (readonly [number, string | null, Record<string, number[]>])[], from?: Upgrade): Upgrade {
  return rows.reduce((state, [second, stamp, workers]) => {
    const masters = new Map(Object.entries(workers).map(([name, pids]) => [name, { workers: pids, failure: null }]));
    return step(state, { stamp, masters, obstacle: null }, second * 1000);
  }, from ?? upgradeFrom(firstRoster, 0));
}

const old = { nginx: [1] };
const starting = after([
  [0, 'a', old],
  [2, 'a', old],
]);

it('counts the workers of one earlier configuration as few, and those of two as many', async () => {
  const withOld = async (count: number): Promise<boolean> => {
    const titles = ['nginx: worker process', ...Array(count).fill('nginx: worker process is shutting down')];
    const script = `${titles.map((title) => `(exec -a '${title}' cat) <&0 &`).join(' ')} wait`;
    const master = spawn('bash', ['--norc', '-c', script]);
    onTestFinished(() => void master.stdin.end());
    const pid = master.pid ?? 0;
    const named = () =>
      childrenOf(pid).filter((each) => readFileSync(`/proc/${each}/cmdline`, 'utf8').startsWith('nginx'));
    await until(() => named().length === titles.length);
    return hasManyOldWorkers(pid);
  };
  expect([await withOld(0), await withOld(1), await withOld(2)]).toEqual([false, false, true]);
});

it('finds replaced programs and libraries, but not shared memory', () => {
  const maps = `55d0c0a00000-55d0c0b00000 r-xp 00025000 fe:01 1234      /usr/sbin/nginx
7f1000000000-7f1000400000 rw-s 00000000 00:01 77        /dev/zero (deleted)
7f1000500000-7f1000510000 r-xp 00000000 00:01 78        /memfd:sljit (deleted)
7f1000600000-7f1000620000 r--p 00000000 fe:01 4321      /usr/lib/libssl.so.3 (deleted)
7f1000620000-7f1000680000 r-xp 00020000 fe:01 4321      /usr/lib/libssl.so.3 (deleted)
`;
  expect(deletedCodeIn(maps)).toEqual(['/usr/lib/libssl.so.3']);
});

it('starts the new program when its files have stopped changing', () => {
  const changing = after([
    [0, 'a', old],
    [2, 'b', old],
    [3, 'b', old],
  ]);
  expect([changing.roster.starting, starting.roster.starting]).toEqual([null, 'nginx-2']);
});

it('keeps the old program if the workers of the new one crash', () => {
  const state = after(
    [
      [3, 'a', { ...old, 'nginx-2': [2] }],
      [9, 'a', { ...old, 'nginx-2': [3] }],
    ],
    starting,
  );
  expect(state).toMatchObject({ roster: { serving: 'nginx', retiring: ['nginx-2'] }, phase: 'failed' });
});

it('tries a program that was never started again after a minute, until no old one runs', () => {
  const failed = after([[32, 'a', old]], starting);
  expect(failed.failure?.reason).toBe('the router has not started it');
  expect([91, 92].map((second) => after([[second, 'a', old]], failed).phase)).toEqual(['failed', 'starting']);
  expect(after([[40, null, old]], failed).failure).toBeNull();
});

it('begins a second upgrade while the first program still has connections', () => {
  const both = { ...old, 'nginx-2': [2] };
  const seconds = [3, 6, 7, 9];
  const state = after(
    seconds.map((second) => [second, second < 7 ? 'a' : 'b', both]),
    starting,
  );
  expect(state.roster).toEqual({ serving: 'nginx-2', starting: 'nginx-3', retiring: ['nginx'] });
});
