// Reads the files that an instance has written outside its volumes.
import { statSync } from 'node:fs';
import { pipeline, Readable, type Writable } from 'node:stream';
import { isOfOneRun, type WrittenFile } from './model/written.ts';
import { outputOf, start } from './pool/programs.ts';

/** Commands wait for the answer, so a large folder is read only in part. */
export const listMs = 2_000;
export const mostListedBytes = 4 * 2 ** 20;
/** These have no data, and could use up the limits. */
const manyFiles = String.raw`.*/upper/\(.*/\)?\(node_modules\|site-packages\|vendor\|\.?cache\|tmp\)`;
const entryFormat = '%y %b %T@ %s /%P\\0';

interface Entry extends WrittenFile {
  /** As find(1) prints it, or `?` for a folder that it has skipped. */
  readonly type: string;
  readonly blocks: number;
  /** It is older than the folder of the instance. */
  readonly isOld: boolean;
}

/** find(1) follows no link, even if the program replaces a folder meanwhile. */
async function* entriesOf(output: Readable, folder: string, encoding: BufferEncoding): AsyncGenerator<Entry> {
  let [rest, sinceMs] = ['', null as number | null];
  for await (const chunk of output.setEncoding(encoding)) {
    sinceMs ??= statSync(folder, { throwIfNoEntry: false })?.birthtimeMs ?? 0;
    const lines = (rest + chunk).split('\0');
    rest = lines.pop() ?? '';
    for (const line of lines) {
      const [, type = '', blocks, seconds, bytes, path = ''] = /^(.) (\d+) (\S+) (\d+) (.+)$/s.exec(line) ?? [];
      yield { type, path, bytes: Number(bytes), blocks: Number(blocks), isOld: Number(seconds) * 1000 < sinceMs };
    }
  }
}

export interface Listing {
  readonly files: readonly WrittenFile[];
  /** In the container. */
  readonly folders: readonly string[];
  /** A new instance would lack nothing that it needs. */
  readonly isBlank: boolean;
  /** The search has reached no limit. */
  readonly isComplete: boolean;
}

/** `upper` has the files as the container sees them. */
export async function listWritten(upper: string): Promise<Listing> {
  const skip = ['-regex', manyFiles, '!', '-empty', '-prune', '-printf', entryFormat.replace('%y', '?')];
  const { child } = start(['find', upper, '-xdev', ...skip, '-o', '-printf', entryFormat]);
  const timer = setTimeout(() => child.kill(), listMs);
  const [files, folders]: [WrittenFile[], string[]] = [[], []];
  let [listed, isBlank] = [0, true];
  for await (const { type, path, bytes, blocks, isOld } of entriesOf(child.stdout as Readable, upper, 'utf8')) {
    if (type === 'd') folders.push(path);
    else isBlank &&= isOfOneRun(path);
    // A file of the image that has only a new owner or mode keeps its time, and takes at most a block for its marks.
    if (type === 'f' && blocks > 0 && !(isOld && blocks <= 8)) files.push({ path, bytes });
    listed += path.length;
    if (listed > mostListedBytes) break;
  }
  clearTimeout(timer);
  const isComplete = !child.killed && listed <= mostListedBytes;
  child.kill();
  return { files, folders, isBlank: isBlank && isComplete, isComplete };
}

/** A tar stream of a folder that no container uses. It lacks the marks for deleted files and for changed owners. */
export function writtenTar(upper: string): Readable {
  const find = start(['find', upper, '-xdev', '-mindepth', '1', '-printf', entryFormat]);
  const listed = outputOf([find]);
  async function* names(): AsyncGenerator<Buffer> {
    for await (const { type, path, bytes, blocks, isOld } of entriesOf(listed, upper, 'latin1')) {
      const lacksContent = type === 'f' && isOld && blocks * 512 < bytes;
      if ('fdl'.includes(type) && !lacksContent) yield Buffer.from(`.${path}\0`, 'latin1');
    }
  }
  const options = ['--owner=0', '--group=0', '--numeric-owner', '--sparse', '--no-recursion', '--null'];
  const tar = start(['tar', '-c', '-C', upper, ...options, '-T', '-'], 'pipe');
  // The output fails with the program that has caused an error.
  pipeline(Readable.from(names()), tar.child.stdin as Writable, () => {});
  return outputOf([find, tar]);
}
