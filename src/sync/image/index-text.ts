import { chunkBytes, digestOf } from '../../native/sync.ts';

export const maxEntries = 1_000_000;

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

/** A further name of a file. */
export interface HardLinkEntry extends Named {
  readonly kind: 'hard-link';
  /** The path of an earlier file of the index, whose owner it repeats. */
  readonly target: string;
}

export type Entry = FolderEntry | FileEntry | LinkEntry | HardLinkEntry;

const header = 'stellwerk-index 2\n';
const linesAtOnce = 256;

/** The format is described in docs/internals/sync-internals.md. The id of an image is the digest of this text. */
export function writeIndex(entries: readonly Entry[]): Buffer {
  const parts = [Buffer.from(header)];
  // Lines that live until the end would have to be copied by the garbage collector.
  for (let at = 0; at < entries.length; at += linesAtOnce)
    parts.push(
      Buffer.from(
        entries
          .slice(at, at + linesAtOnce)
          .map(lineOf)
          .join(''),
        'latin1',
      ),
    );
  return Buffer.concat(parts);
}

function lineOf(entry: Entry): string {
  const owner = `${entry.uid} ${entry.gid}`;
  const path = JSON.stringify(entry.path);
  if (entry.kind === 'link' || entry.kind === 'hard-link')
    return `${entry.kind[0]} ${owner} ${JSON.stringify(entry.target)} ${path}\n`;
  const facts = `${entry.mode.toString(8).padStart(4, '0')} ${owner} ${entry.mtime}`;
  if (entry.kind === 'folder') return `d ${facts} ${path}\n`;
  const { size, digests } = entry;
  return `f ${facts} ${size} ${digests.length === 1 ? digests[0] : digests.join(',') || '-'} ${path}\n`;
}

export function isIndexOf(text: Buffer, id: string): boolean {
  return digestOf(text) === id;
}

/** The index has the signed digest, but no node may place it. */
export class InvalidIndex extends Error {}

/**
 * Accepts only a tree in which every entry is below a folder of the same index. Throws InvalidIndex.
 * native/sync/index_table.cc has the same rules.
 */
export function readIndex(text: Buffer): readonly Entry[] {
  if (text.toString('latin1', 0, header.length) !== header) throw new InvalidIndex('the index has an unknown format');
  // One string is much faster to split, and the entries share its memory.
  const lines = text.toString('latin1', header.length).split('\n', maxEntries + 2);
  if (lines.length > maxEntries + 1) throw new InvalidIndex(`the image has more than ${maxEntries} entries`);
  if (lines.pop() !== '' || lines.length === 0) throw new InvalidIndex('the index is incomplete');
  const lastNames = new Map<string, string>();
  const entries = lines.map((line, index) => {
    try {
      const entry = readEntry(line);
      if (index > 0) checkPlace(entry.path, lastNames);
      else if (entry.kind !== 'folder' || entry.path !== '/') throw new Error('expected the root folder');
      if (entry.kind === 'folder') lastNames.set(index === 0 ? '' : entry.path, '');
      return entry;
    } catch (error) {
      throw new InvalidIndex(`line ${index + 2} of the index: ${(error as Error).message}`);
    }
  });
  checkHardLinks(entries);
  return entries;
}

/** Reads some lines of an accepted index. */
export function readLines(lines: Buffer): readonly Entry[] {
  return lines.toString('latin1').split('\n').slice(0, -1).map(readEntry);
}

function checkHardLinks(entries: readonly Entry[]): void {
  const targets = new Set(entries.flatMap((entry) => (entry.kind === 'hard-link' ? entry.target : [])));
  const seen = new Set<string>();
  for (const [index, entry] of targets.size === 0 ? [] : entries.entries()) {
    if (entry.kind === 'file' && targets.has(entry.path)) seen.add(entry.path);
    if (entry.kind === 'hard-link' && !seen.has(entry.target))
      throw new InvalidIndex(`line ${index + 2} of the index: the target is not an earlier file of the image`);
  }
}

/** Calls `found` for the files of an accepted index that have a wanted content: their digests, joined by commas. */
export function findContents(
  text: Buffer,
  wanted: { has(content: string): boolean },
  found: (content: string, path: string) => void,
): void {
  for (const line of text.toString('latin1').split('\n')) {
    if (line[0] !== 'f') continue;
    const quote = line.indexOf('"');
    const content = line.slice(line.lastIndexOf(' ', quote - 2) + 1, quote - 1);
    if (wanted.has(content)) found(content, readBytes(line.slice(quote)));
  }
}

/** The files of an accepted index that have at least this size. */
export function largeFilesIn(text: Buffer, minBytes: number): readonly FileEntry[] {
  return text
    .toString('latin1')
    .split('\n')
    .filter((line) => line[0] === 'f' && Number(line.split(' ', 6)[5]) >= minBytes)
    .map((line) => readEntry(line) as FileEntry);
}

/** `lastNames` maps each folder to the name of its last entry. */
function checkPlace(path: string, lastNames: Map<string, string>): void {
  const cut = path.lastIndexOf('/');
  const parent = path.slice(0, cut);
  const name = path.slice(cut + 1);
  if (cut < 0 || name === '' || name === '.' || name === '..' || name.length > 255) throw new Error('invalid name');
  const last = lastNames.get(parent);
  if (last === undefined) throw new Error('the parent is not a folder of the image');
  if (name <= last) throw new Error('the path is repeated or out of order');
  lastNames.set(parent, name);
}

// The first digit of the mode excludes the set-user-id and set-group-id bits.
const folderOrFile = /^([df]) ([01][0-7]{3}) (\d{1,10}) (\d{1,10}) (\d{1,11}) (?:(\d{1,15}) ([0-9a-f,]+|-) )?(".*")$/;
const link = /^[lh] (\d{1,10}) (\d{1,10}) ("(?:[^"\\]|\\.){1,25000}") (".*")$/;

export function readEntry(line: string): Entry {
  const linked = line[0] === 'l' || line[0] === 'h' ? link.exec(line) : null;
  if (linked !== null) {
    const [, uid, gid, target = '', path = ''] = linked;
    const kind = line[0] === 'l' ? 'link' : 'hard-link';
    return { kind, uid: Number(uid), gid: Number(gid), target: readBytes(target), path: readBytes(path) };
  }
  // Array patterns would double the time for a large index.
  const fields = folderOrFile.exec(line);
  if (fields === null || (fields[1] === 'f') !== (fields[6] !== undefined)) throw new Error('invalid entry');
  const { 2: octal = '', 3: user, 4: group, 5: time, 6: length, 7: list = '', 8: quoted = '' } = fields;
  const mode = Number.parseInt(octal, 8);
  const uid = Number(user);
  const gid = Number(group);
  const mtime = Number(time);
  const path = readBytes(quoted);
  if (length === undefined) return { kind: 'folder', path, mode, uid, gid, mtime };
  const size = Number(length);
  const count = Math.ceil(size / chunkBytes);
  if (count === 1 && list.length === 64 && !list.includes(','))
    return { kind: 'file', path, mode, uid, gid, mtime, size, digests: [list] };
  const digests = size > 0 && list.length === count * 65 - 1 ? list.split(',', count) : [];
  if (digests.length !== count || digests.some((each) => each.length !== 64) || (size === 0) !== (list === '-')) {
    throw new Error('the size does not match the digests');
  }
  return { kind: 'file', path, mode, uid, gid, mtime, size, digests };
}

/** A JSON string without escapes. */
const plainString = /^"[ !#-[\]-\xff]*"$/;

function readBytes(quoted: string): string {
  if (quoted.length <= 4_000 && plainString.test(quoted)) return quoted.slice(1, -1);
  const text: string = JSON.parse(quoted);
  // A character above 255 would be truncated to another byte, such as a slash.
  if (text.length > 4_000 || text.includes('\0') || /[\u0100-\uffff]/.test(text)) throw new Error('invalid path');
  return text;
}
