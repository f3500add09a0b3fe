import { spawn } from 'node:child_process';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';

/** Pipes a stream through a host program. Throws if the program is missing or fails. */
export async function throughProgram(
  from: Readable,
  program: string,
  args: readonly string[],
  to: NodeJS.WritableStream,
): Promise<void> {
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit'] });
  const ended = new Promise<void>((resolve, reject) => {
    child.on('error', (error: NodeJS.ErrnoException) =>
      reject(error.code === 'ENOENT' ? new Error(`${program} is not installed on this host`) : error),
    );
    child.on('close', (code) =>
      code === 0 ? resolve() : reject(new Error(`${program} ended with exit code ${code}`)),
    );
  });
  await Promise.all([ended, pipeline(from, child.stdin), pipeline(child.stdout, to)]);
}
