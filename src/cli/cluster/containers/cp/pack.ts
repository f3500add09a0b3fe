// Turns files of this computer into the archive that `unpackWords` expects.
import { isUtf8 } from 'node:buffer';
import { lstatSync, readdirSync, readlinkSync, type Stats, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { pipeline } from 'node:stream/promises';
import { type Pack, pack } from 'tar-stream';
import { withSlashes } from '../../../../base/local-path.ts';
import { archiveNames } from './scripts.ts';
import type { Tally } from './tally.ts';

export interface Packing {
  readonly path: string;
  readonly followsLink: boolean;
  /** What it is called in the destination. Null: the content of a folder. */
  readonly name: string | null;
}

/** Fails, and leaves out the final mark, if a file cannot be read or changes meanwhile. */
export async function* packed({ path, followsLink, name }: Packing, tally: Tally): AsyncGenerator<Buffer> {
  const archive = pack();
  const fill = async (): Promise<void> => {
    if (name !== null) await addEmpty(archive, { name: archiveNames.files, type: 'directory', mode: 0o700 });
    const top = name === null ? archiveNames.files : `${archiveNames.files}/${name}`;
    await add(archive, path, top, followsLink ? statSync(path) : lstatSync(path), tally);
    await addEmpty(archive, { name: archiveNames.mark, mtime: new Date(1000) });
    archive.finalize();
  };
  fill().catch((error: Error) => archive.destroy(error));
  yield* archive as AsyncIterable<Buffer>;
}

function addEmpty(archive: Pack, header: Parameters<Pack['entry']>[0]): Promise<void> {
  return new Promise((resolve, reject) => {
    archive.entry(header, Buffer.alloc(0), (error) => (error ? reject(error) : resolve())).on('error', reject);
  });
}

async function add(archive: Pack, path: string, name: string, stats: Stats, tally: Tally): Promise<void> {
  // Windows reports all files as writable by everybody.
  const mode = stats.mode & (process.platform === 'win32' ? 0o755 : 0o777);
  const header = { name, mode, mtime: new Date(Math.max(stats.mtimeMs, 0)) };
  if (stats.isDirectory()) {
    // The user of the instance must be able to enter the folder, and to move it.
    await addEmpty(archive, {
      ...header,
      type: 'directory',
      mode: (process.platform === 'win32' ? 0o755 : mode) | 0o700,
    });
    for (const bytes of readdirSync(path, 'buffer')) {
      const entry = textOf(bytes, `${path}/${bytes}`);
      await add(archive, `${path}/${entry}`, `${name}/${entry}`, lstatSync(`${path}/${entry}`), tally);
    }
  } else if (stats.isSymbolicLink()) {
    const linkname = withSlashes(textOf(readlinkSync(path, 'buffer'), path));
    await addEmpty(archive, { ...header, type: 'symlink', linkname });
    tally.files += 1;
  } else if (stats.isFile()) {
    await pipeline(contentOf(path, stats, tally), archive.entry({ ...header, type: 'file', size: stats.size }));
    tally.files += 1;
  } else tally.special += 1;
}

async function* contentOf(path: string, { size, mtimeMs }: Stats, tally: Tally): AsyncGenerator<Buffer> {
  const changed = new Error(`${path} has changed while it was read`);
  const file = await open(path);
  try {
    let left = size;
    for await (const chunk of file.createReadStream({ autoClose: false }) as AsyncIterable<Buffer>) {
      left -= chunk.length;
      if (left < 0) throw changed;
      tally.bytes += chunk.length;
      yield chunk;
    }
    if (left > 0 || statSync(path).mtimeMs !== mtimeMs) throw changed;
  } finally {
    await file.close();
  }
}

/** The tar library would write another name. */
function textOf(bytes: Buffer, path: string): string {
  if (!isUtf8(bytes)) throw new Error(`${path} has a name that is not UTF-8; rename it`);
  return bytes.toString();
}
