// Looks at the files of this computer, and puts a complete copy in its place.
import { lstatSync, mkdtempSync, readdirSync, realpathSync, renameSync, rmSync, statSync } from 'node:fs';
import { fromBytes, toBytes } from '../../../../base/byte-text.ts';
import { errorText } from '../../../../base/error-text.ts';
import { join, withSlashes } from '../../../../base/local-path.ts';
import { PartlyDone } from '../../../../client/exits.ts';
import { type Found, pathsAround, type Surroundings } from './paths.ts';
import { rawPath } from './unpack.ts';

export const scratchPrefix = '.stellwerk-cp-';
export const partlyText = 'Some files may have been replaced, each of them completely. Repeat the command.';

export function lookAround(path: string, name: string): Surroundings {
  const { self, parent, inside } = pathsAround(path, name);
  return { self: found(self), parent: found(parent), inside: found(inside) };
}

function found(path: string): Found {
  const [own, followed] = [lstatSync, statSync].map((stat) => {
    try {
      return stat(path);
    } catch (error) {
      if (['ENOENT', 'ENOTDIR', 'ELOOP'].includes((error as NodeJS.ErrnoException).code ?? '')) return undefined;
      throw error;
    }
  });
  if (own === undefined) return { kind: 'none' };
  if (!followed?.isDirectory()) return { kind: 'file' };
  return { kind: 'folder', real: withSlashes(realpathSync.native(path)), isLink: own.isSymbolicLink() };
}

/** `use` gets a path in a new folder in `folder`. That is removed afterwards, also after a signal. */
export async function withScratch<T>(folder: string, use: (path: string) => Promise<T>): Promise<T> {
  const scratch = mkdtempSync(join(folder, scratchPrefix));
  const clear = (): void => rmSync(scratch, { recursive: true, force: true });
  const signals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;
  const interrupt = (signal: NodeJS.Signals): void => {
    clear();
    process.kill(process.pid, signal);
  };
  for (const signal of signals) process.once(signal, interrupt);
  try {
    return await use(join(scratch, 'copy'));
  } finally {
    for (const signal of signals) process.off(signal, interrupt);
    clear();
  }
}

/** Moves `copy` to `target`, and merges the folders that both have. It follows no link. */
export function place(copy: string, target: string): void {
  // A conflict must show before the first file is replaced.
  eachMove(toBytes(copy), toBytes(target), () => {});
  let hasMoved = false;
  try {
    eachMove(toBytes(copy), toBytes(target), (from, to) => {
      renameSync(from, to);
      hasMoved = true;
    });
  } catch (error) {
    throw hasMoved ? new PartlyDone(`${errorText(error)}\n${partlyText}`) : error;
  }
}

function eachMove(from: string, to: string, move: (from: Buffer, to: Buffer) => void): void {
  const [isFolder, old] = [lstatSync(rawPath(from)).isDirectory(), lstatSync(rawPath(to), { throwIfNoEntry: false })];
  if (old !== undefined && old.isDirectory() !== isFolder) {
    const kind = old.isDirectory() ? 'folder' : old.isSymbolicLink() ? 'link' : 'file';
    throw new Error(`${fromBytes(to)} is a ${kind}, so a ${isFolder ? 'folder' : 'file'} cannot take its place`);
  }
  // A rename would put a file in the place of /dev/null.
  if (old !== undefined && !(old.isFile() || old.isDirectory() || old.isSymbolicLink()))
    throw new Error(`${fromBytes(to)} is a device, a pipe or a socket`);
  if (old === undefined || !isFolder) move(rawPath(from), rawPath(to));
  else for (const name of readdirSync(rawPath(from), 'latin1')) eachMove(`${from}/${name}`, `${to}/${name}`, move);
}
