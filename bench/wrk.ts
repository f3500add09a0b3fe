import { type Running, succeed } from '../test/support/running.ts';
import { need } from './programs.ts';

export interface WrkResult {
  readonly medianMs: number;
  readonly perSecond: number;
}

/** Runs wrk for two seconds. Throws if an answer is an error. */
export async function runWrk(
  exec: (words: readonly string[]) => Running,
  connections: number,
  ...words: readonly string[]
): Promise<WrkResult> {
  const { stdout } = await succeed(exec([need('wrk'), '-t1', `-c${connections}`, '-d2s', '--latency', ...words]));
  if (stdout.includes('Non-2xx')) throw new Error(`requests failed:\n${stdout}`);
  const [, time, unit] = /50%\s+([\d.]+)(us|ms)/.exec(stdout) ?? [];
  return {
    medianMs: Number(time) / (unit === 'us' ? 1000 : 1),
    perSecond: Number(/Requests\/sec:\s+(\S+)/.exec(stdout)?.[1]),
  };
}
