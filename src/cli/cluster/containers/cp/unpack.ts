// Unpacks an archive from an instance. Its author may be hostile, so it gets a new path, replaces nothing there, and
// never writes through a link. Paths are texts of bytes, because names need not be UTF-8.
import {
  closeSync,
  futimesSync,
  linkSync,
  lstatSync,
  mkdirSync,
  openSync,
  readlinkSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { extract, type Header } from 'tar-stream';
import { fromBytes, toBytes } from '../../../../base/byte-text.ts';
import { partsOf } from '../../../../oci/place.ts';
import { wholeTar } from '../../../../oci/whole-tar.ts';
import type { Tally } from './tally.ts';

export function rawPath(bytes: string): Buffer {
  return Buffer.from(bytes, 'latin1');
}

/** Windows would read these as a separator, a stream or a device, or would drop the last character. */
const windowsPattern = /[\\:]|[. ]$|^(?:con|prn|aux|nul|com\d|lpt\d)(?:\.|$)/i;

/** `name` is that of the only entry, or null for the content of a folder. `top` becomes that entry or folder. */
export async function unpack(
  input: AsyncIterable<Buffer>,
  name: string | null,
  top: string,
  tally: Tally,
): Promise<void> {
  const root = toBytes(top);
  const pathOf = (entry: string): string => {
    const parts = partsOf(entry);
    if (parts === null || (name !== null && parts.join('/') !== toBytes(name)))
      throw new Error(`the instance has sent ${fromBytes(entry)}, which is not part of the source`);
    if (name !== null) return root;
    if (process.platform === 'win32' && parts.some((part) => windowsPattern.test(part)))
      throw new Error(`Windows does not allow the name ${fromBytes(entry)}`);
    return parts.reduce((folder, part) => {
      if (!lstatSync(rawPath(folder), { throwIfNoEntry: false })?.isDirectory())
        throw new Error(`the instance has sent ${fromBytes(entry)}, which is not in a folder of the source`);
      return `${folder}/${part}`;
    }, root);
  };
  const archive = extract({ filenameEncoding: 'latin1' } as Parameters<typeof extract>[0]);
  const feeding = pipeline(Readable.from(wholeTar(input, true), { objectMode: false }), archive);
  // The loop reports the error.
  feeding.catch(() => {});
  for await (const entry of archive) {
    const header = inBytes(entry.header);
    if (pathOf(header.name) === root && (header.type === 'directory') !== (name === null))
      throw new Error('the instance has sent another kind of file than the source');
    await create(header, entry as AsyncIterable<Buffer>, pathOf, tally);
    entry.resume();
  }
  await feeding;
}

/** The library reads the extended headers as UTF-8. */
function inBytes(header: Header): Header {
  const { path, linkpath } = (header.pax ?? {}) as { readonly path?: string; readonly linkpath?: string };
  return { ...header, ...(path && { name: toBytes(path) }), ...(linkpath && { linkname: toBytes(linkpath) }) };
}

async function create(
  header: Header,
  content: AsyncIterable<Buffer>,
  pathOf: (entry: string) => string,
  tally: Tally,
): Promise<void> {
  const { name, type, mtime } = header;
  const [path, mode, linkname] = [rawPath(pathOf(name)), (header.mode ?? 0o644) & 0o777, header.linkname ?? ''];
  switch (type) {
    case 'directory':
      return void mkdirSync(path, mode | 0o700);
    case 'file':
    case 'contiguous-file': {
      // Synchronous calls, so that nothing is created after a signal has removed the files.
      const fd = openSync(path, 'wx', mode);
      try {
        for await (const chunk of content) {
          writeFileSync(fd, chunk);
          tally.bytes += chunk.length;
        }
        if (mtime && !Number.isNaN(mtime.getTime())) futimesSync(fd, mtime, mtime);
      } finally {
        closeSync(fd);
      }
      break;
    }
    case 'symlink':
      symlinkSync(rawPath(linkname), path);
      break;
    case 'link': {
      const other = rawPath(pathOf(linkname));
      // On macOS, a hard link to a symbolic link would lead to its target.
      if (lstatSync(other).isSymbolicLink()) symlinkSync(readlinkSync(other, 'buffer'), path);
      else linkSync(other, path);
      break;
    }
    case 'fifo':
    case 'block-device':
    case 'character-device':
      tally.special += 1;
      return;
    default:
      throw new Error(`the instance has sent ${fromBytes(name)} in an unknown form`);
  }
  tally.files += 1;
}
