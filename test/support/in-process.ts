import { Readable } from 'node:stream';
import { vi } from 'vitest';
import { isCommandName } from '../../src/cli/program/names.ts';
import { parseAndRun, type Surroundings } from '../../src/cli/program/run-command.ts';

export interface Invocation {
  readonly cwd: string;
  /** The whole environment. */
  readonly env: NodeJS.ProcessEnv;
  readonly input: string;
}

export interface Outcome {
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
  /** Both, in the order of their writes. */
  readonly output: string;
}

class Exit extends Error {}

let isRunning = false;

/** Runs `stellwerk` with these words. It borrows the streams, folder and environment of this process, and returns them. */
export async function runInProcess(
  [name = '', ...args]: readonly string[],
  { cwd, env, input }: Invocation,
  surroundings: Surroundings,
): Promise<Outcome> {
  if (!isCommandName(name)) throw new Error(`there is no command ${name}`);
  if (isRunning) throw new Error('a process can run only one command at a time');
  const before = { cwd: process.cwd(), env: { ...process.env }, exitCode: process.exitCode };
  process.chdir(cwd);
  isRunning = true;
  const written = { stdout: '', stderr: '', output: '' };
  const spies = [
    vi.spyOn(process, 'stdin', 'get').mockReturnValue(Readable.from([Buffer.from(input)]) as typeof process.stdin),
    ...(['stdout', 'stderr'] as const).map((stream) =>
      vi.spyOn(process[stream], 'write').mockImplementation((text) => {
        written[stream] += text;
        written.output += text;
        return true;
      }),
    ),
  ];
  const exit = (code: number): never => {
    process.exitCode = code;
    throw new Exit();
  };
  try {
    replaceEnv(env);
    process.exitCode = 0;
    await parseAndRun(name, args, exit, surroundings).catch((error: unknown) => {
      if (!(error instanceof Exit)) throw error;
    });
    return { code: Number(process.exitCode), ...written };
  } finally {
    for (const spy of spies) spy.mockRestore();
    process.chdir(before.cwd);
    replaceEnv(before.env);
    process.exitCode = before.exitCode;
    isRunning = false;
  }
}

/** In place, because `os.homedir` reads the real environment. */
function replaceEnv(env: NodeJS.ProcessEnv): void {
  for (const key of Object.keys(process.env)) delete process.env[key];
  Object.assign(process.env, env);
}
