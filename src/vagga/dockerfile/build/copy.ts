// Performs COPY, ADD and WORKDIR in the worker.
import { chmodSync, copyFileSync, writeFileSync } from 'node:fs';
import { join, posix } from 'node:path';
import { toBytes } from '../../../base/byte-text.ts';
import type { Copy, CopySource, MakeFolder } from '../plan.ts';
import { unpackArchive } from './copy-archive.ts';
import { copyMatch, type Destination, expectUnchanged, makeFolders, type Owner } from './copy-files.ts';
import type { Overlays } from './overlays.ts';
import { hostPath, resolveIn, statIn, textIn } from './root-paths.ts';
import { type Match, select } from './select.ts';
import type { Input, Lowers } from './tasks.ts';

interface Place {
  readonly overlays: Overlays;
  readonly lowers: Lowers;
  readonly folder: string;
}

export function makeWorkdir(root: string, { path, user }: MakeFolder): void {
  makeFolders(root, toBytes(path), user === '' ? null : ownerOf(root, user));
}

/**
 * A user without a group has the group of its entry in /etc/passwd, or its own number. As in Docker, an unknown name stands
 * for root.
 */
function ownerOf(root: string, text: string): Owner {
  const rowOf = (file: string, name: string): readonly number[] => {
    if (/^\d+$/.test(name)) return [Number(name), Number(name)];
    const row = textIn(root, file)
      .split('\n')
      .find((line) => line.startsWith(`${name}:`));
    return row?.split(':').slice(2, 4).map(Number) ?? [];
  };
  const [user = '', group] = text.split(':');
  const [uid = 0, ownGid = 0] = rowOf('/etc/passwd', user);
  return [uid, group ? (rowOf('/etc/group', group)[0] ?? ownGid) : ownGid];
}

export async function copy(action: Copy, inputs: readonly Input[], { overlays, lowers, folder }: Place): Promise<void> {
  const { chown, chmod, from } = action;
  if (lowers.length === 0 && chown?.split(':').some((name) => !/^(?:\d*|root)$/.test(name)))
    throw new Error(`the image is empty, so it has no names for --chown=${chown}; use numbers`);
  await overlays.writing(lowers, folder, async (root) => {
    const usual: Owner | null = from.kind === 'context' ? [0, 0] : null;
    const to = { root, owner: chown === null ? usual : ownerOf(root, chown), chmod };
    for (const [index, source] of action.sources.entries())
      await copySource(action, source, inputs[index]!, to, overlays);
  });
}

async function copySource(
  action: Copy,
  source: CopySource,
  input: Input,
  to: Destination,
  overlays: Overlays,
): Promise<void> {
  const destination = toBytes(action.destination);
  const unpacks = source.kind !== 'text' && source.unpacks;
  const copyAll = async (root: string, matches: readonly Match[], mayChange = false): Promise<void> => {
    for (const match of matches) {
      const top = match.entries[0]!;
      const { kind, path } = top;
      const archiveTo = { ...to, owner: action.chown === null ? null : to.owner };
      if (unpacks && kind === 'file' && (await unpackArchive(hostPath(root, path), archiveTo, destination))) {
        if (mayChange) expectUnchanged(hostPath(root, path), top);
        continue;
      }
      const real = resolveIn(to.root, destination);
      const isInto = kind !== 'folder' && (destination.endsWith('/') || statIn(to.root, real)?.isDirectory());
      copyMatch({ root, mayChange }, match, to, isInto ? posix.join(real, posix.basename(match.name)) : real);
    }
  };
  if (input.kind === 'context') return copyAll(input.root, input.matches, true);
  if (input.kind === 'root') return overlays.reading(input.lowers, (root) => copyAll(root, select(root, input.wanted)));
  return overlays.scratch((root) => {
    const name = source.kind === 'text' ? source.name : source.kind === 'url' ? nameOfUrl(source.url) : '';
    const file = join(root, name);
    if (input.kind === 'host') copyFileSync(input.path, file);
    else writeFileSync(file, source.kind === 'text' ? source.text : '');
    chmodSync(file, source.kind === 'url' ? 0o600 : 0o644);
    return copyAll(root, select(root, { pattern: '*', ignore: '', excludes: [] }));
  });
}

function nameOfUrl(url: string): string {
  return posix.basename(posix.resolve('/', decodeURIComponent(new URL(url).pathname))) || '__unnamed__';
}
