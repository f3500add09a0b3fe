import { execFile } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { orphanReaper } from '../../src/lithos/tree/orphans.ts';
import { containerAddon, isFailure } from '../../src/native/container.ts';

/** Blocks, so that Node.js cannot notice the exit. */
function waitForZombie(pid: number): void {
  while (!/\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')));
}

it('leaves an exited child of Node.js to Node.js', async () => {
  const reap = orphanReaper();
  const running = promisify(execFile)('echo', ['rules']);
  waitForZombie(running.child.pid!);
  reap(new Set());
  expect(existsSync(`/proc/${running.child.pid}`)).toBe(true);
  expect((await running).stdout).toBe('rules\n');
});

it('reaps any other child, except a knot', () => {
  const reap = orphanReaper();
  const child = containerAddon().spawnDetached(['/bin/true'], [1, 2]);
  if (isFailure(child)) throw new Error(child.message);
  const { pid, pidfd } = child;
  containerAddon().closeFd(pidfd);
  waitForZombie(pid);
  reap(new Set([pid]));
  expect(existsSync(`/proc/${pid}`)).toBe(true);
  reap(new Set());
  expect(existsSync(`/proc/${pid}`)).toBe(false);
});
