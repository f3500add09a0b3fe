import { digestOf } from '../../native/sync.ts';

export const chunkBytes = 256 * 1024;
export const mostEntries = 1_000_000;

interface Named {
  /** With a leading slash. Each character is one byte (latin1), because file names need not be UTF-8. */
  readonly path: string;
  readonly uid: number;
  readonly gid: number;
}

export interface FolderEntry extends Named {
  readonly kind: 'folder';
  readonly mode: number;
  /** Seconds since the epoch. */
  readonly mtime: number;
}

export interface FileEntry extends Omit<FolderEntry, 'kind'> {
  readonly kind: 'file';
  readonly size: number;
  /** One for each chunk. */
  readonly digests: readonly string[];
}

export interface LinkEntry extends Named {
  readonly kind: 'link';
  readonly target: string;
}

export type Entry = FolderEntry | FileEntry | LinkEntry;

const header = 'stellwerk-index 2\n';

/** The format is described in docs/sync-internals.md. The id of an image is the digest of this text. */
export function writeIndex(entries: readonly Entry[]): Buffer {
  return Buffer.from(header + entries.map(lineOf).join(''), 'latin1');
}

function lineOf(entry: Entry): string {
  const [owner, path] = [`${entry.uid} ${entry.gid}`, JSON.stringify(entry.path)];
  if (entry.kind === 'link') return `l ${owner} ${JSON.stringify(entry.target)} ${path}\n`;
  const facts = `${entry.mode.toString(8).padStart(4, '0')} ${owner} ${entry.mtime}`;
  if (entry.kind === 'folder') return `d ${facts} ${path}\n`;
  return `f ${facts} ${entry.size} ${entry.digests.join(',') || '-'} ${path}\n`;
}

export function isIndexOf(text: Buffer, id: string): boolean {
  return digestOf(text) === id;
}

/** The index has the signed digest, but no node may place it. */
export class InvalidIndex extends Error {}

/** Accepts only a tree in which every entry is below a folder of the same index. Throws InvalidIndex. */
export function readIndex(text: Buffer): readonly Entry[] {
  if (text.toString('latin1', 0, header.length) !== header) throw new InvalidIndex('the index has an unknown format');
  const ends: number[] = [];
  for (let at = text.indexOf(10, header.length); at >= 0; at = text.indexOf(10, at + 1)) {
    if (ends.push(at) > mostEntries) throw new InvalidIndex(`the image has more than ${mostEntries} entries`);
  }
  if (ends.at(-1) !== text.length - 1) throw new InvalidIndex('the index is incomplete');
  const lastNames = new Map<string, string>();
  return ends.map((end, index) => {
    try {
      const entry = readEntry(text.toString('latin1', (ends[index - 1] ?? header.length - 1) + 1, end));
      if (index > 0) checkPlace(entry.path, lastNames);
      else if (entry.kind !== 'folder' || entry.path !== '/') throw new Error('expected the root folder');
      if (entry.kind === 'folder') lastNames.set(index === 0 ? '' : entry.path, '');
      return entry;
    } catch (error) {
      throw new InvalidIndex(`line ${index + 2} of the index: ${(error as Error).message}`);
    }
  });
}

/** `lastNames` maps each folder to the name of its last entry. */
function checkPlace(path: string, lastNames: Map<string, string>): void {
  const cut = path.lastIndexOf('/');
  const [parent, name] = [path.slice(0, cut), path.slice(cut + 1)];
  if (cut < 0 || ['', '.', '..'].includes(name) || name.length > 255) throw new Error('invalid name');
  const last = lastNames.get(parent);
  if (last === undefined) throw new Error('the parent is not a folder of the image');
  if (name <= last) throw new Error('the path is repeated or out of order');
  lastNames.set(parent, name);
}

// The first digit of the mode excludes the set-user-id and set-group-id bits.
const folderOrFile = /^([df]) ([01][0-7]{3}) (\d{1,10}) (\d{1,10}) (\d{1,11}) (?:(\d{1,15}) ([0-9a-f,]+|-) )?(".*")$/;
const link = /^l (\d{1,10}) (\d{1,10}) ("(?:[^"\\]|\\.){1,25000}") (".*")$/;

function readEntry(line: string): Entry {
  const linked = link.exec(line);
  if (linked !== null) {
    const [, uid, gid, target = '', path = ''] = linked;
    return { kind: 'link', uid: Number(uid), gid: Number(gid), target: readBytes(target), path: readBytes(path) };
  }
  const [, type, octal = '', user, group, time, length, list = '', quoted = ''] = folderOrFile.exec(line) ?? [];
  if (type === undefined || (type === 'f') !== (length !== undefined)) throw new Error('invalid entry');
  const [mode, uid, gid, mtime] = [Number.parseInt(octal, 8), Number(user), Number(group), Number(time)];
  const path = readBytes(quoted);
  if (type === 'd') return { kind: 'folder', path, mode, uid, gid, mtime };
  const size = Number(length);
  const count = Math.ceil(size / chunkBytes);
  const digests = size > 0 && list.length === count * 65 - 1 ? list.split(',', count) : [];
  if (digests.length !== count || digests.some((each) => each.length !== 64) || (size === 0) !== (list === '-')) {
    throw new Error('the size does not match the digests');
  }
  return { kind: 'file', path, mode, uid, gid, mtime, size, digests };
}

function readBytes(quoted: string): string {
  const text: string = JSON.parse(quoted);
  // A character above 255 would be truncated to another byte, such as a slash.
  if (text.length > 4_000 || text.includes('\0') || /[\u0100-\uffff]/.test(text)) throw new Error('invalid path');
  return text;
}
