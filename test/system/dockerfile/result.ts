// Describes a built image as text that depends neither on the builder nor on the machine.
import { machinePlatform } from '../../../src/oci/platform.ts';
import { baseConfigs, baseEntries, busybox, type Entry } from './fixtures.ts';

export const failure = 'fails';

/** `inode` is equal for the names of one file. */
export type ImageFile = Entry & { readonly inode?: unknown };

/** Lists what differs from the image `test-base`. An image without its shell is listed completely. */
export function describeImage(config: object, files: readonly ImageFile[]): string {
  const hasBase = files.some(({ path }) => path === 'bin/sh');
  const before = hasBase ? linesOf(baseConfigs['test-base'], baseEntries()) : new Map<string, string>();
  const after = linesOf(config, files);
  const lines = [...new Set([...before.keys(), ...after.keys()])]
    .filter((key) => before.get(key) !== after.get(key))
    .sort()
    .map((key) => `${key} ${after.get(key) ?? 'is absent'}`);
  return lines.join('\n').replaceAll(machinePlatform().architecture, 'ARCH') || 'unchanged';
}

function linesOf(config: object, files: readonly ImageFile[]): ReadonlyMap<string, string> {
  const shell = busybox();
  const sorted = files.toSorted((a, b) => (a.path < b.path ? -1 : 1));
  const fileLine = ({ path, kind, mode, uid, gid, content, inode }: ImageFile): string => {
    if (kind === 'symlink') return `${uid}:${gid} -> ${content}`;
    const access = `${uid}:${gid} ${mode.toString(8)}`;
    if (kind === 'directory') return `${access} folder`;
    const first = inode === undefined ? path : sorted.find((other) => other.inode === inode)?.path;
    if (first !== path) return `${access} = /${first}`;
    if (content.equals(shell)) return `${access} busybox`;
    return `${access} ${content.includes(0) ? `${content.length} bytes` : JSON.stringify(content.toString())}`;
  };
  const fields = Object.entries(config).filter(([, value]) => value !== null);
  return new Map([
    ...fields.map(([name, value]) => [name, JSON.stringify(value, withSortedKeys)] as const),
    ...files.map((each) => [`/${each.path}`, fileLine(each)] as const),
  ]);
}

function withSortedKeys(_: string, value: unknown): unknown {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
