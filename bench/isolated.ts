import { type ChildProcess, fork } from 'node:child_process';
import { messageOf } from './programs.ts';
import { type BenchRow, failedRow } from './row.ts';

type Message = { readonly rows: readonly BenchRow[] } | { readonly failure: string };

let running: ChildProcess | null = null;

/**
 * Runs a benchmark in its own process, so that even a crash affects only its own rows. `script` calls answer() there.
 */
export async function measureIsolated(
  script: string,
  name: string,
  flags: readonly string[],
): Promise<readonly BenchRow[]> {
  // In its own process group, so that the programs that it has started can be ended after a crash.
  const child = fork(script, [name], {
    execArgv: [...flags],
    detached: true,
    // The rows are written to standard output, so other output must not go there.
    stdio: ['ignore', 2, 2, 'ipc'],
  });
  running = child;
  let message: Message | null = null;
  child.on('message', (sent) => {
    message = sent as Message;
  });
  const ending = await new Promise<string>((resolve) => {
    child.once('error', (error) => resolve(error.message));
    child.once('close', (code, signal) => resolve(signal ?? `exit code ${code}`));
  });
  running = null;
  const answer = message as Message | null;
  if (answer !== null && 'rows' in answer) return answer.rows;
  endGroup(child);
  return [failedRow(name, 'the benchmark', answer?.failure ?? `its process ended with ${ending}`)];
}

/** Ends the running benchmark with all programs that it has started. */
export function endMeasurement(): void {
  if (running !== null) endGroup(running);
}

function endGroup({ pid }: ChildProcess): void {
  if (pid === undefined) return;
  try {
    process.kill(-pid, 'SIGKILL');
  } catch {
    // No process is left in the group.
  }
}

/** In the process of a benchmark: measures and sends the rows, or what failed. */
export async function answer(measure: () => Promise<readonly BenchRow[]>): Promise<never> {
  const send = (message: Message): Promise<void> =>
    new Promise((resolve) => process.send?.(message, undefined, undefined, () => resolve()));
  // Also errors that nothing waits for, such as those of a connection that a peer closes.
  process.once('uncaughtException', async (error) => {
    await send({ failure: messageOf(error) });
    process.exit(1);
  });
  try {
    await send({ rows: await measure() });
  } catch (error) {
    await send({ failure: messageOf(error) });
  }
  process.exit(0);
}
