// Exports and imports tar streams with the ids of the container. This works on any file system.
import { existsSync, lstatSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { addAbortSignal, type Readable } from 'node:stream';
import { parse } from '../../../base/schema.ts';
import { inspectVolume } from '../../../lithos/volumes/record.ts';
import { appIdCount } from '../../model/app-sandbox.ts';
import {
  type Exported,
  type ExportRequest,
  type ImportRequest,
  KeeperError,
  type Snapshot,
  type SnapshotMeta,
} from '../model/keeper-api.ts';
import { createSubvolume, seal } from './btrfs.ts';
import { appOf, type Context } from './context.ts';
import { lock, unlock, untilUnused } from './live.ts';
import { poolObstacle } from './pool.ts';
import { confined, feed, outputOf, start, syncDisk } from './programs.ts';
import { shiftOwners } from './shift-owners.ts';
import { newSnapshotId } from './store.ts';
import { metaSchema } from './stored.ts';
import { labelled, metaOf } from './take.ts';
import { arrived, revived } from './transfer.ts';

const commonWords = ['--numeric-owner', '--xattrs', '--xattrs-include=user.*'];

/** The name for tar. A link on the way could lead out of the volume. */
function memberOf(folder: string, path: string): string {
  const parts = path.split('/').filter((part) => part !== '' && part !== '.');
  if (parts.includes('..')) throw new KeeperError('invalid', `the path ${path} leaves the volume`);
  for (const index of parts.keys()) {
    const above = parts.slice(0, index + 1).join('/');
    const stats = lstatSync(join(folder, above), { throwIfNoEntry: false });
    if (stats === undefined) throw new KeeperError('missing', `the volume has no ${above}`);
    if (index < parts.length - 1 && !stats.isDirectory())
      throw new KeeperError(
        'invalid',
        `${above} in the volume is ${stats.isSymbolicLink() ? 'a link' : 'a file'}, not a folder`,
      );
  }
  return parts.join('/') || '.';
}

function pack({ host }: Context, folder: string, path: string, { firstId, log }: SnapshotMeta): Readable {
  const member = memberOf(folder, path);
  const temporary = mkdtempSync(join(host.runtimeDir, 'keeper-'));
  const map = join(temporary, 'ids');
  // With a name in each line, tar does not ask the host's user database.
  writeFileSync(map, Array.from({ length: appIdCount }, (_, id) => `+${firstId + id} x:${id}\n`).join(''));
  const words = [
    ...['tar', '--create', '--file=-', ...commonWords, `--owner-map=${map}`, `--group-map=${map}`],
    // Equal files give equal bytes, which a backup stores once.
    ...['--format=posix', '--sort=name', '--pax-option=exthdr.name=%d/PaxHeaders/%f,delete=atime,delete=ctime'],
    // The unused end of a log is a hole, and the tar of BusyBox in a test restore cannot unpack such files.
    ...(member === '.' && log === undefined ? ['--sparse'] : []),
    ...['--directory', folder, '--no-unquote', `--add-file=${member}`],
  ];
  return outputOf([start(words)]).on('close', () => rmSync(temporary, { recursive: true, force: true }));
}

/** Call it in the turn of the volume. */
export async function exportTar(
  context: Context,
  volume: string,
  { snapshot, path = '', waitMs, suspended }: ExportRequest,
): Promise<Exported> {
  const { store } = context;
  if (snapshot !== undefined) {
    // This leaves out the fields that concern only this host.
    const meta = parse(metaSchema, store.get(volume, snapshot));
    const stream = pack(context, store.dataOf(volume, snapshot), path, meta);
    return { meta, stream: stream.on('close', context.pin(volume, snapshot)) };
  }
  const live = context.live(volume);
  if (['missing', undefined].includes(inspectVolume(live)?.state) || !existsSync(live))
    throw new KeeperError('missing', `${volume} has no folder on this host`);
  const suspension = suspended && context.suspensions.get(volume);
  if (suspended && !suspension) throw new KeeperError('busy', `${volume} is not suspended`);
  await (suspension ? untilUnused(context, volume, waitMs, suspension) : lock(context, volume, waitMs));
  const release = (): void => (suspension ? undefined : unlock(live));
  try {
    const meta = metaOf(context, volume, { reason: 'move' });
    const stream = pack(context, live, path, meta).on('close', release);
    // An error that nobody awaits yet must not end the keeper.
    return {
      meta,
      stream: suspension
        ? addAbortSignal(
            suspension,
            stream.on('error', () => {}),
          )
        : stream,
    };
  } catch (error) {
    release();
    throw error;
  }
}

/** tar(1) accepts a stream that stops between two files. A complete one ends with two blocks of zeros. */
async function* wholeTar(chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  const endBytes = 1024;
  let tail: Buffer = Buffer.alloc(0);
  for await (const chunk of chunks) {
    tail = (chunk.length >= endBytes ? chunk : Buffer.concat([tail, chunk])).subarray(-endBytes);
    yield chunk;
  }
  if (!tail.equals(Buffer.alloc(endBytes)))
    throw new KeeperError('invalid', 'the stream is not a complete, uncompressed tar archive');
}

/** tar may set owners, modes and times. It can create no device and give no file a capability. */
const unpackerRights = '-all,+chown,+fowner,+fsetid,+dac_override';

export async function importTar(
  context: Context,
  volume: string,
  request: ImportRequest,
  input: () => Readable,
): Promise<Snapshot> {
  const { store, host } = context;
  const existing = (): Snapshot | null => {
    const found = (request.meta && store.find(volume, request.meta.id)) ?? labelled(context, volume, request.label);
    return found ? revived(context, volume, found) : null;
  };
  const known = await context.inTurn(volume, existing);
  if (known !== null) return known;
  const [atMs, firstId] = [host.nowMs(), host.firstIdOf(appOf(volume))];
  const own = { id: newSnapshotId(atMs), atMs, origin: host.machineId, firstId };
  const meta: SnapshotMeta = request.meta ?? { ...own, reason: 'import', volume: null, content: {} };
  const kind = poolObstacle(host.root) === null ? 'subvolume' : 'folder';
  return store.withWork(async (work) => {
    const data = join(work, 'data');
    if (kind === 'subvolume') await createSubvolume(data);
    else mkdirSync(data, { mode: 0o755 });
    // tar refuses names with "..", and makes absolute ones relative. With --ignore-zeros, it reads the whole stream.
    const words = [
      ...['setpriv', '--no-new-privs', `--bounding-set=${unpackerRights}`, '--inh-caps=-all'],
      ...['tar', '--extract', '--file=-', ...commonWords, '--same-owner', '--same-permissions', '--ignore-zeros'],
      ...['--warning=no-timestamp', '--directory', data],
    ];
    await feed(start(confined(data, data, words), 'pipe', 'tar'), context.bounded(volume, wholeTar(input())));
    await shiftOwners(data, 0, firstId);
    await (kind === 'subvolume' ? seal(data) : syncDisk(work));
    return context.inTurn(
      volume,
      () => existing() ?? store.add(volume, work, arrived(context, volume, meta, kind, request.label)),
    );
  });
}
