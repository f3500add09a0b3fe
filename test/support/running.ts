import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';

export interface Ended {
  readonly code: number | null;
  readonly stdout: string;
  readonly stderr: string;
  /** Standard output and standard error. */
  readonly output: string;
}

export type Running = Promise<Ended> & {
  readonly child: ChildProcess;
  /** What it has printed so far. */
  output(): string;
};

/** Collects the output of a process. If `input` is null, its standard input stays open. */
export function follow(child: ChildProcess, input: string | null = ''): Running {
  let [stdout, stderr, output] = ['', '', ''];
  child.stdout?.setEncoding('utf8').on('data', (text: string) => {
    stdout += text;
    output += text;
  });
  child.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text;
    output += text;
  });
  // A program may exit without reading.
  child.stdin?.on('error', () => {});
  if (input !== null) child.stdin?.end(input);
  const ended = once(child, 'close').then(([code]) => ({ code, stdout, stderr, output }));
  return Object.assign(ended, { child, output: () => output });
}

/** Throws the output unless the exit code is 0. */
export async function succeed(running: Running): Promise<Ended> {
  const ended = await running;
  if (ended.code === 0) return ended;
  throw new Error(`${running.child.spawnargs.join(' ')}: exit code ${ended.code}\n${ended.output}`);
}
