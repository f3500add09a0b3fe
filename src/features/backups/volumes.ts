// The way of a volume from the keeper to the repository, and back.
import { Readable } from 'node:stream';
import type { Keeper, SnapshotMeta } from '../../apps/storage/model/keeper-api.ts';
import { type Backup, newestOf } from './catalog.ts';
import type { Task } from './plan.ts';
import { listBackups, readPart, reusablePart, savePart, saveReceipt } from './repository.ts';
import type { Restic } from './restic.ts';
import type { Writer } from './save-state.ts';
import type { Source } from './sources.ts';

export async function saveVolume(
  { restic, cluster, host, run, number }: Writer,
  keeper: Keeper,
  { name, volume, expires }: Task,
  source: Source,
): Promise<Backup> {
  // The stream may fail before restic has started. Reading it then throws the error.
  if ('exported' in source) source.exported.stream.on('error', () => {});
  const catalog = await listBackups(restic);
  const ancestry = await number(catalog.backups);
  const head = { cluster, subject: name, atMs: source.atMs, host, run, ...ancestry, ...(expires && { expires }) };
  // A restore or a move changes the generation, but may keep the snapshot. Its lineage is then that of another generation.
  const identified = ({ lineage, ...meta }: SnapshotMeta): SnapshotMeta => ({
    ...meta,
    ...(lineage && meta.volume?.generation === volume?.generation && { lineage }),
    volume: volume === undefined ? null : { id: volume.id, generation: volume.generation },
  });
  if ('snapshot' in source) {
    const earlier = newestOf(catalog.backups, cluster, name);
    const part = reusablePart(catalog, earlier, source.snapshot);
    if (part !== undefined && earlier?.meta !== undefined)
      return saveReceipt(restic, { ...head, parts: [part], meta: identified(earlier.meta) });
  }
  const { meta, stream } =
    'snapshot' in source ? await keeper.export(name, { snapshot: source.snapshot }) : source.exported;
  stream.on('error', () => {});
  const part = await savePart(restic, cluster, `${name.replace('/', '.')}.tar`, stream).finally(() => stream.destroy());
  const parts = [{ ...part, ...('snapshot' in source && { source: source.snapshot }) }] as const;
  return saveReceipt(restic, { ...head, parts, meta: identified(meta) });
}

/** Makes a snapshot of `volume` from a backup, and returns its id. The live folder stays as it is. */
export async function fetchBackup(
  restic: Restic,
  keeper: Keeper,
  volume: string,
  { id, subject, meta, atMs, parts: [part] }: Backup,
  onProgress: (bytes: number) => void,
): Promise<string> {
  if (meta === undefined) throw new Error(`${id.slice(0, 8)} is a backup of the ${subject}, not of a volume`);
  // The id makes a repeated call find the snapshot. It differs from that of the original, which btrfs cannot relate to it.
  const request = { meta: { ...meta, id: `backup-${id.slice(0, 16)}`, reason: 'import', atMs } } as const;
  return (await feeding(readPart(restic, part), onProgress, (stream) => keeper.import(volume, request, stream))).id;
}

/** Gives `chunks` to a call of the keeper. If they fail, it throws their error, which says more than that of the call. */
export async function feeding<T>(
  chunks: AsyncIterable<Buffer>,
  onProgress: (bytes: number) => void,
  call: (stream: Readable) => Promise<T>,
): Promise<T> {
  let failure: unknown = null;
  async function* counted(): AsyncGenerator<Buffer> {
    let bytes = 0;
    try {
      for await (const chunk of chunks) {
        bytes += chunk.length;
        onProgress(bytes);
        yield chunk;
      }
    } catch (error) {
      failure = error;
      throw error;
    }
  }
  const stream = Readable.from(counted(), { objectMode: false });
  try {
    return await call(stream);
  } catch (error) {
    throw failure ?? error;
  } finally {
    stream.destroy();
  }
}
