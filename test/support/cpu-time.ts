// Setup of all tests: records the CPU time of a file and of the processes that it starts, for scripts/tests/reporter.mjs.
import { afterAll } from 'vitest';
import { childrenOf, readProc } from './proc.ts';

const tickMs = 10;
/** Vitest runs this module again for each file of a process. */
const earlier = globalThis as { recordedCpuMs?: number };
let [totalMs, lastMs] = [0, earlier.recordedCpuMs ?? 0];

/** Of a process, its living descendants, and the ended ones that these have waited for. */
function treeMs(pid: number): number {
  const stat = readProc(`${pid}/stat`);
  const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
  const ownMs = fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks) * tickMs, 0);
  return childrenOf(pid).reduce((sum, child) => sum + treeMs(child), ownMs);
}

/** The kernel discards the times of processes that end with their pid namespace, so one reading at the end is too low. */
function sample(): void {
  const nowMs = treeMs(process.pid);
  totalMs += Math.max(0, nowMs - lastMs);
  lastMs = nowMs;
}

// A reading opens several files for each thread of each daemon.
const timer = setInterval(sample, 5_000).unref();

// biome-ignore lint/correctness/noEmptyPattern: Vitest requires a pattern for the fixtures.
afterAll(({}, file) => {
  clearInterval(timer);
  sample();
  earlier.recordedCpuMs = lastMs;
  Object.assign(file.meta, { cpuMs: totalMs });
});
