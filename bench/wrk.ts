import { type Running, succeed } from '../test/support/running.ts';
import { need } from './programs.ts';

export interface WrkResult {
  readonly medianMs: number;
  readonly perSecond: number;
}

export const postScript = "wrk.method = 'POST'\nwrk.body = string.rep('a', 200)\n";

/** Reads the output of wrk, which counts error statuses and errors of sockets separately. */
export function totalsOf(output: string): { readonly requests: number; readonly failed: number } {
  const lines = output.match(/(?<=Socket errors:|3xx responses:).*/g) ?? [];
  return {
    requests: Number(/(\d+) requests in/.exec(output)?.[1]),
    failed: (lines.join(' ').match(/\d+/g) ?? []).reduce((sum, each) => sum + Number(each), 0),
  };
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
