// Runs the verbs of an engine's script in the container of its server.

import { pipeline, type Transform } from 'node:stream';
import { text } from 'node:stream/consumers';
import type { RemoteProgram } from '../../../agent/exec/program.ts';
import type { OperationContext } from '../../../agent/operations/kind.ts';
import { instanceOf } from '../../../apps/deployment/cluster/runs.ts';
import type { InstanceView } from '../../../apps/model/api.ts';
import { elsewhereText } from '../../../apps/model/standby-view.ts';
import { isProgramEnd } from '../../../base/codes.ts';
import { portOf } from '../of-release.ts';
import { type ScriptTarget, scriptCall, type Verb } from '../scripts.ts';
import type { Selected } from './select.ts';

export interface Server extends ScriptTarget, Pick<InstanceView, 'container' | 'host'> {
  readonly exec: OperationContext['exec'];
  /** Explains a failure to reach it. The server may be back by now, so that is tried anyway. */
  readonly trouble?: string | undefined;
  /** Ends its programs. */
  readonly signal?: AbortSignal;
}

/** A tool of the engine has ended with an error. Any other error leaves its result unknown. */
export class ToolFailure extends Error {
  readonly code: number | null;

  constructor(message: string, code: number | null) {
    super(message);
    this.code = code;
  }
}

const maxErrorLines = 8;
const maxLineLength = 300;

export function serverOf(exec: Server['exec'], selected: Selected, database?: string): Server {
  const { view, name, engine, title } = selected;
  const hasInstances = view.processes.some(
    (each) => each.name === name && each.instances.some(({ state }) => state !== 'lost'),
  );
  if (view.stopped)
    throw new Error(
      elsewhereText(view.name, view.standby) ??
        `${view.name} is stopped. To start it:  stellwerk apps start ${view.name}`,
    );
  const ways = `See:  stellwerk status ${view.name}\nTo repair its files:  stellwerk db shell ${title}`;
  if (!hasInstances) throw new Error(`${title} does not run. ${ways}`);
  const { container, host, state, cause } = instanceOf(view, name, undefined);
  const trouble =
    state !== 'ready' && isProgramEnd(cause) ? `${title} has ended, and is not ready. ${ways}` : undefined;
  return { exec, container, host, engine, port: portOf(selected), database, trouble };
}

async function start(server: Server, verb: Verb, words: readonly string[]): Promise<RemoteProgram> {
  const { exec, container, host, signal } = server;
  signal?.throwIfAborted();
  const program = await exec({ container, host }, scriptCall(server, verb, words));
  const forget = (): void => signal?.removeEventListener('abort', program.close);
  signal?.addEventListener('abort', program.close);
  program.ended.then(forget, forget);
  if (signal?.aborted) program.close();
  return program;
}

async function succeeded({ signal }: Server, { ended }: RemoteProgram): Promise<void> {
  const { code, errors } = await ended.finally(() => signal?.throwIfAborted());
  if (code === 0) return;
  const lines = errors.split('\n').filter((line) => !/^(?:(?:gzip|zstd): .*Broken pipe ?)?$/.test(line));
  // The client of MariaDB repeats the whole statement before its error.
  const first = Math.max(
    lines.length - maxErrorLines,
    lines.findLastIndex((line) => /^ERROR \d/.test(line)),
    0,
  );
  const said = lines
    .slice(first)
    .map((line) => line.slice(0, maxLineLength))
    .join('\n');
  throw new ToolFailure(
    said || (code === null ? 'a signal has ended its tool' : `its tool has ended with ${code}`),
    code,
  );
}

/** Returns the output. If `input` throws, the script is ended before it sees the end of its input. */
export async function ask(
  server: Server,
  verb: Verb,
  words: readonly string[] = [],
  input?: AsyncIterable<Buffer>,
): Promise<string> {
  const program = await start(server, verb, words);
  try {
    const [output] = await Promise.all([text(program.output), input && program.feed(input)]);
    await succeeded(server, program);
    return output;
  } finally {
    program.close();
  }
}

/** A copy of the volume that is as recent as the result has all that the server has written. */
export async function stampOf(server: Server): Promise<number> {
  return Number(await ask(server, 'stamp')) * 1000;
}

/** gzip is slower than a server loads its data. */
export async function hasZstd(server: Server): Promise<boolean> {
  return (await ask(server, 'packer')).trim() === 'zstd';
}

/** Throws after the last byte if the script has failed. */
export async function* outputOf(server: Server, verb: Verb, words: readonly string[] = []): AsyncGenerator<Buffer> {
  const program = await start(server, verb, words);
  try {
    yield* program.output;
    await succeeded(server, program);
  } finally {
    program.close();
  }
}

/** The reader gets the errors of both. */
export function through(source: AsyncIterable<Buffer>, transform: Transform): AsyncIterable<Buffer> {
  return pipeline(source, transform, () => {});
}
