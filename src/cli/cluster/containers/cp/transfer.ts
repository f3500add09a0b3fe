// The two directions of a copy. Each keeps the files apart until all have arrived.
import { randomBytes } from 'node:crypto';
import { lstatSync } from 'node:fs';
import { text } from 'node:stream/consumers';
import { type Ending, NotStarted } from '../../../../agent/exec/program.ts';
import { errorText } from '../../../../base/error-text.ts';
import { PartlyDone } from '../../../../client/exits.ts';
import { isBelow } from '../../../../config/paths.ts';
import { ImageRefused } from '../../../../oci/refusal.ts';
import { lookAround, partlyText, place, scratchPrefix, withScratch } from './local-files.ts';
import { writeErrorText } from './notes.ts';
import { packed } from './pack.ts';
import { nameOf, pathOf, pathsAround, type Surroundings, sourceOf, targetOf } from './paths.ts';
import type { Start } from './program.ts';
import { lookWords, packWords, placingText, readLook, unpackWords } from './scripts.ts';
import type { Tally } from './tally.ts';
import { unpack } from './unpack.ts';

export interface Transfer {
  readonly start: Start;
  readonly remote: string;
  readonly local: string;
  readonly followsLink: boolean;
  readonly tally: Tally;
}

/** The paths are absolute. */
export interface Copied {
  readonly remote: string;
  readonly local: string;
  /** What tar has said about files that a program wrote meanwhile. */
  readonly changed: readonly string[];
}

/** Something is wrong in the instance, and not on this computer. */
export class InstanceError extends Error {}

export class MissingPrograms extends InstanceError {
  constructor(names: readonly string[]) {
    super(`its image lacks ${names.join(', ')}, which this command needs`);
  }
}

const maxErrorLines = 5;

function linesOf({ errors }: Ending): readonly string[] {
  return errors
    .split('\n')
    .filter((line) => line !== '' && !/Exiting with failure status|error exit delayed/.test(line));
}

function failureOf(ending: Ending): InstanceError {
  const lines = linesOf(ending).slice(0, maxErrorLines);
  return new InstanceError(lines.join('\n') || (ending.code === null ? 'the copy was killed' : 'the copy has failed'));
}

function inInstance<T>(decide: () => T): T {
  try {
    return decide();
  } catch (error) {
    throw new InstanceError(errorText(error));
  }
}

async function look(start: Start, programs: readonly string[], path: string, name: string): Promise<Surroundings> {
  const program = await start(lookWords(programs, pathsAround(path, name)));
  try {
    const [output, ending] = await Promise.all([text(program.output), program.ended]);
    if (ending.code !== 0) throw failureOf(ending);
    const { missing, around } = readLook(output);
    if (missing.length > 0) throw new MissingPrograms(missing);
    return around;
  } catch (error) {
    throw error instanceof NotStarted && /^exec.*No such file/.test(error.message)
      ? new MissingPrograms(['sh'])
      : error;
  } finally {
    program.close();
  }
}

export async function copyOut({ start, remote, local, followsLink, tally }: Transfer): Promise<Copied> {
  const around = await look(start, ['tar'], remote, '.');
  const source = inInstance(() => sourceOf(remote, around, followsLink));
  // Their files report a size of 0, so tar would read nothing.
  if (['/proc', '/sys'].some((top) => isBelow(source.folder, top)))
    throw new InstanceError(`${remote} belongs to the kernel; read it with cat through "stellwerk exec"`);
  const name = nameOf(remote);
  const target = targetOf(local, lookAround(local, name ?? '.'), { name, isFolder: source.name === null });
  return withScratch(target.folder, async (copy) => {
    const program = await start(packWords(source, followsLink));
    try {
      // If the archive ends early, the end of the program tells why.
      const damage = await unpack(program.output, source.name, copy, tally).catch((error: unknown) => {
        if (error instanceof ImageRefused || /Unexpected end of data/.test(errorText(error))) return errorText(error);
        const lacksPath = (error as NodeJS.ErrnoException).syscall === 'write';
        throw lacksPath ? new Error(`cannot write in ${target.folder}: ${errorText(error)}`) : error;
      });
      if (damage !== undefined && !program.output.writableEnded)
        throw new InstanceError(`its archive is damaged: ${damage}`);
      const ending = await program.ended;
      const sockets = linesOf(ending).filter((line) => line.endsWith('socket ignored'));
      const changed = linesOf(ending).filter((line) => line.endsWith('file changed as we read it'));
      const hasOnlyChanged =
        changed.length > 0 && changed.length + sockets.length === linesOf(ending).length && !ending.hasMoreErrors;
      if (ending.code !== 0 && !(ending.code === 1 && hasOnlyChanged)) throw failureOf(ending);
      if (damage !== undefined) throw new InstanceError(`its archive is damaged: ${damage}`);
      if (!lstatSync(copy, { throwIfNoEntry: false }))
        throw new InstanceError(`${remote} is a device, a pipe or a socket`);
      if (changed.length > 0 && lstatSync(pathOf(target), { throwIfNoEntry: false }))
        throw new InstanceError(
          `${failureOf(ending).message}\nSuch a copy replaces nothing. To keep it, name a new destination.`,
        );
      tally.special += sockets.length;
      place(copy, pathOf(target));
      return { remote: pathOf(source), local: pathOf(target), changed: changed.slice(0, maxErrorLines) };
    } finally {
      program.close();
    }
  });
}

export async function copyIn({ start, remote, local, followsLink, tally }: Transfer): Promise<Copied> {
  const source = sourceOf(local, lookAround(local, '.'), followsLink);
  const name = nameOf(local);
  const around = await look(start, ['tar', 'mkdir', 'mv', 'rm'], remote, name ?? '.');
  const target = inInstance(() => targetOf(remote, around, { name, isFolder: source.name === null }));
  const program = await start(unpackWords(target.folder, scratchPrefix + randomBytes(4).toString('hex')));
  try {
    const output = text(program.output);
    let isSent = false;
    async function* archive(): AsyncGenerator<Buffer> {
      yield* packed({ path: pathOf(source), followsLink, name: target.name }, tally);
      isSent = true;
    }
    await program.feed(archive());
    const ending = await program.ended.catch((error: Error) => {
      throw isSent && !(error instanceof NotStarted) ? new PartlyDone(`${error.message}\n${partlyText}`) : error;
    });
    if (ending.code !== 0) {
      const failure = failureOf({ ...ending, errors: writeErrorText(ending.errors, target.folder) });
      throw (await output).includes(placingText) ? new PartlyDone(`${failure.message}\n${partlyText}`) : failure;
    }
    return { remote: pathOf(target), local: pathOf(source), changed: [] };
  } finally {
    program.close();
  }
}
