// Reads and writes backups in a repository.
import { createHash, randomBytes } from 'node:crypto';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import * as v from 'valibot';
import { parseJson } from '../../base/json.ts';
import { retry } from '../../base/retry.ts';
import { parse } from '../../base/schema.ts';
import {
  type Backup,
  type Catalog,
  commonTag,
  dataTags,
  type Part,
  type Receipt,
  readCatalog,
  receiptTags,
  shortId,
} from './catalog.ts';
import { logTag } from './log/parts.ts';
import { type Restic, ResticError, reading } from './restic.ts';

/** Keeps a command line short. */
const maxForgotten = 500;
const [lockPatienceMs, lockPauseMs] = [60_000, 2_000];

/** The logs of databases can have 10,000 parts, and restic is silent while it reads those that its cache lacks. */
export const listingMs = 30 * 60_000;
const readConfig = ['cat', 'config', reading, '--quiet'];

export async function repositoryId(restic: Restic): Promise<string> {
  return parse(v.object({ id: v.string() }), parseJson(await restic.run(readConfig))).id;
}

export async function listBackups(restic: Restic): Promise<Catalog> {
  const words = ['snapshots', reading, '--json', '--quiet', '--tag', commonTag, '--tag', logTag];
  return readCatalog(await restic.runSilent(words, listingMs, readConfig));
}

export async function save(restic: Restic, file: string, tags: readonly string[], input: AsyncIterable<Buffer>) {
  const words = ['backup', '--json', '--quiet', '--stdin', '--stdin-filename', file];
  const output = await restic.run([...words, ...tags.flatMap((tag) => ['--tag', tag])], input);
  const id = /"snapshot_id":"([\da-f]+)"/.exec(output)?.[1];
  if (id === undefined) throw new Error(`restic has not named the snapshot of ${file}`);
  return { id, bytes: Number(/"total_bytes_processed":(\d+)/.exec(output)?.[1]) };
}

/** `input` must throw unless it is complete. */
export async function savePart(
  restic: Restic,
  cluster: string,
  file: string,
  input: AsyncIterable<Buffer>,
): Promise<Part> {
  const hash = createHash('sha256');
  let bytes = 0;
  let isComplete = false;
  async function* measured(): AsyncGenerator<Buffer> {
    for await (const chunk of input) {
      hash.update(chunk);
      bytes += chunk.length;
      yield chunk;
    }
    isComplete = true;
  }
  const saved = await save(restic, file, dataTags(cluster), measured());
  if (!isComplete || saved.bytes !== bytes) throw new Error(`restic has stored only ${saved.bytes} bytes of ${file}`);
  return { file, snapshot: saved.id, bytes, sha256: hash.digest('hex') };
}

/** Makes the parts a backup. */
export async function saveReceipt(restic: Restic, receipt: Receipt): Promise<Backup> {
  const text = Readable.from([Buffer.from(`${JSON.stringify(receipt, null, 1)}\n`)]);
  return { ...receipt, id: (await save(restic, 'receipt.json', receiptTags(receipt), text)).id };
}

/** A part of an earlier backup that has the same content, and is still in the repository. */
export function reusablePart({ data }: Catalog, earlier: Backup | undefined, source: string): Part | undefined {
  return earlier?.parts.find((part) => part.source === source && data.some(({ id }) => id.startsWith(part.snapshot)));
}

/** The end comes only after the digest is verified, so that no reader takes damaged data for complete. */
export async function* readPart(restic: Restic, { file, snapshot, bytes, sha256 }: Part): AsyncGenerator<Buffer> {
  const hash = createHash('sha256');
  let read = 0;
  let last: Buffer | null = null;
  for await (const chunk of restic.stream(['dump', reading, '--quiet', snapshot, `/${file}`])) {
    if (last !== null) yield last;
    hash.update(chunk);
    read += chunk.length;
    last = chunk;
  }
  if (read !== bytes || hash.digest('hex') !== sha256)
    throw new Error(`${file} in the snapshot ${snapshot} differs from what was saved`);
  if (last !== null) yield last;
}

/** Writes and reads a few bytes. They have no receipt, so they are pruned later. Returns their snapshot. */
export async function proveAccess(restic: Restic, cluster: string): Promise<string> {
  const part = await savePart(restic, cluster, 'probe', Readable.from([randomBytes(16)]));
  await buffer(readPart(restic, part));
  return part.snapshot;
}

/** Tries it with the snapshot of `proveAccess`. Undefined: the repository is locked, so it is not known. */
export async function mayDelete(restic: Restic, probe: string): Promise<boolean | undefined> {
  try {
    await forget(restic, { receipts: [], data: [probe] }, (work) => work());
    return true;
  } catch (error) {
    if (!(error instanceof ResticError) || !['locked', 'undeletable'].includes(error.kind)) throw error;
    return error.kind === 'locked' ? undefined : false;
  }
}

/** Repeats work that needs the repository for itself. The logs of databases lock it for a moment of each minute. */
export function betweenLocks<T>(work: () => Promise<T>): Promise<T> {
  const when = (error: unknown): boolean => error instanceof ResticError && error.kind === 'locked';
  return retry(work, { when, withinMs: lockPatienceMs, pause: lockPauseMs });
}

/** Receipts go first, so that an interruption leaves no backup without its data. */
export async function forget(
  restic: Restic,
  { receipts, data }: { readonly receipts: readonly string[]; readonly data: readonly string[] },
  attempt: (work: () => Promise<string>) => Promise<string> = betweenLocks,
): Promise<void> {
  for (const ids of [receipts, data]) {
    for (let at = 0; at < ids.length; at += maxForgotten)
      await attempt(() => restic.run(['forget', '--quiet', ...ids.slice(at, at + maxForgotten)]));
    if (ids.length === 0) continue;
    // Before version 0.19, restic exits with 0 although it has failed to remove a snapshot.
    const { backups, data: parts, logs } = await listBackups(restic);
    const doomed = new Set(ids);
    const left = [...backups, ...parts, ...logs].find(({ id }) => doomed.has(id) || doomed.has(shortId(id)));
    if (left !== undefined) throw new ResticError(`unable to remove the snapshot ${shortId(left.id)}`);
  }
}
