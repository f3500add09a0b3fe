// The format of backups in a repository, which docs/internals/backup-format.md describes.
//
// restic takes the end of its input for the end of the data, even if the writer has crashed. So a snapshot with data is
// no backup by itself. A second snapshot, the receipt, names the complete ones with their digests.

import { isObject, type JsonObject } from '../../../base/json.ts';
import { newerFormat } from '../../../formats/numbered.ts';
import { formats } from '../../../formats/table.ts';
import type { SnapshotMeta } from '../pool/api.ts';
import type { BackupView, LeftBackup, Origin } from './api.ts';
import { type LogPart, logPartOf } from './log/parts.ts';
import { withoutSuperseded } from './sets.ts';

/** A stream in the repository. */
export interface Part {
  /** The name of the only file in its snapshot. */
  readonly file: string;
  readonly snapshot: string;
  readonly bytes: number;
  readonly sha256: string;
  /** A later backup uses the part again if its source is the same: the id of an image or of a volume's snapshot. */
  readonly source?: string;
  /** The path of an image in its share. */
  readonly image?: string;
}

export interface Receipt {
  readonly cluster: string;
  /** `APP/VOLUME` or `state`. */
  readonly subject: string;
  readonly atMs: number;
  readonly host: string;
  /** The tar stream of a volume, or the state followed by images. */
  readonly parts: readonly [Part, ...Part[]];
  /** Of a volume. */
  readonly meta?: SnapshotMeta;
  /** Of the state: the addresses of the cluster's agents, by host name. */
  readonly agents?: Readonly<Record<string, string>>;
  /** Equal for the backups of one period, until an operator asks for a run. Absent: unknown. */
  readonly run?: string;
  /** Of the state of a recovered cluster. */
  readonly origin?: Origin;
  /** Of a volume whose stage has an expiry. */
  readonly expires?: true;
  /** Counts the backups of the subject; see ancestry.ts. Absent: unknown, as without a majority of the hosts. */
  readonly serial?: number;
  /** The earlier backups with changes that this one lacks, until an operator has decided. */
  readonly left?: readonly LeftBackup[];
}

export interface Backup extends Receipt {
  /** Of the receipt's snapshot. */
  readonly id: string;
}

export interface Catalog {
  /** Newest first. */
  readonly backups: readonly Backup[];
  /** The snapshots with data, including incomplete ones. */
  readonly data: readonly { readonly id: string; readonly cluster: string; readonly atMs: number }[];
  /** The parts of the logs of databases. */
  readonly logs: readonly LogPart[];
  /** Receipts that this version cannot read. They may name any data. */
  readonly unreadable: number;
  /**
   * Names the newer format of a receipt or of a part of a log. It is no reason to refuse the others, because a
   * compromised cluster can write any receipt.
   */
  readonly newer?: string | undefined;
}

export const stateSubject = 'state';
export const commonTag = 'stellwerk';
const shortIdLetters = 8;

export function dataTags(cluster: string): readonly string[] {
  return [commonTag, `data=${cluster}`];
}

export function encodedTag(name: string, value: object): string {
  return `${name}=${Buffer.from(JSON.stringify(value)).toString('base64url')}`;
}

/** Tags come with the list of snapshots, so one call reads all receipts. */
export function receiptTags({ parts, ...head }: Receipt): readonly string[] {
  return [
    commonTag,
    encodedTag('receipt', { format: formats['backup-receipt'].number, ...head, count: parts.length }),
    ...parts.map((part, index) => encodedTag('part', { index, ...part })),
  ];
}

/** Reads the output of `restic snapshots --json`. */
export function readCatalog(text: string): Catalog {
  const listed = (JSON.parse(text) ?? []) as readonly { id: string; time: string; tags?: readonly string[] }[];
  const snapshots = listed.map(({ id, time, tags = [] }) => ({
    id,
    atMs: Date.parse(time),
    values: (name: string) => tags.flatMap((tag) => (tag.startsWith(`${name}=`) ? tag.slice(name.length + 1) : [])),
  }));
  const receipts = snapshots.flatMap(({ id, values }) =>
    values('receipt').map((head) => readReceipt(id, head, values('part'))),
  );
  const backups = receipts.filter((each) => each !== null).sort((a, b) => b.atMs - a.atMs);
  const [newer] = snapshots.flatMap(({ values }) => [
    ...values('receipt').flatMap((head) => newerFormat('backup-receipt', decoded(head).format) ?? []),
    ...values('log').flatMap((head) => newerFormat('backup-log', decoded(head).format) ?? []),
  ]);
  return {
    backups,
    data: snapshots.flatMap(({ id, atMs, values }) => values('data').map((cluster) => ({ id, cluster, atMs }))),
    logs: snapshots.flatMap(({ id, values }) => values('log').flatMap((head) => logPartOf(id, decoded(head)) ?? [])),
    unreadable: receipts.length - backups.length,
    newer: newer?.message,
  };
}

function readReceipt(id: string, head: string, tags: readonly string[]): Backup | null {
  const { format, count, ...receipt } = decoded(head);
  const parts = tags
    .map(decoded)
    .sort((a, b) => Number(a.index) - Number(b.index))
    .map(({ index: _, ...part }) => part);
  const isPart = ({ file, snapshot, bytes, sha256, image = '' }: JsonObject): boolean =>
    typeof image === 'string' &&
    /^\w[\w.-]* [\da-f]{8,64} \d+ [\da-f]{64}$/.test([file, snapshot, bytes, sha256].join(' '));
  const hasHead =
    [receipt.cluster, receipt.subject, receipt.host].every((each) => typeof each === 'string') &&
    isTime(receipt.atMs) &&
    Number.isSafeInteger(receipt.serial ?? 0) &&
    (receipt.left === undefined || (Array.isArray(receipt.left) && receipt.left.every(isLeftBackup))) &&
    (receipt.origin === undefined || isOrigin(receipt.origin));
  const isValid =
    format === formats['backup-receipt'].number &&
    hasHead &&
    parts.length > 0 &&
    parts.length === count &&
    parts.every(isPart);
  return isValid ? ({ ...receipt, parts, id } as unknown as Backup) : null;
}

/** A compromised cluster can write any receipt. */
function isTime(value: unknown): boolean {
  return typeof value === 'number' && !Number.isNaN(new Date(value).getTime());
}

function isLeftBackup(value: unknown): boolean {
  if (!isObject(value) || typeof value.id !== 'string') return false;
  return /^[\da-f]{8}$/.test(value.id) && isTime(value.atMs) && Number.isSafeInteger(value.serial);
}

export function isOrigin(value: unknown): value is Origin {
  if (!isObject(value) || typeof value.cluster !== 'string' || typeof value.backup !== 'string') return false;
  return isTime(value.atMs) && isTime(value.untilMs ?? 0) && isTime(value.instantMs ?? 0);
}

function decoded(text: string): JsonObject {
  try {
    const value: unknown = JSON.parse(Buffer.from(text, 'base64url').toString());
    return isObject(value) ? value : {};
  } catch {
    return {};
  }
}

export function shortId(id: string): string {
  return id.slice(0, shortIdLetters);
}

export function viewOf({ id, cluster, subject, host, atMs, parts, meta, origin, serial }: Backup): BackupView {
  const bytes = parts.reduce((sum, part) => sum + part.bytes, 0);
  return {
    id: shortId(id),
    cluster,
    subject,
    host,
    atMs,
    bytes,
    ...(meta?.volume && { volume: meta.volume }),
    ...(origin && { origin }),
    ...(serial !== undefined && { serial }),
  };
}

export function newestOf(backups: readonly Backup[], cluster: string, subject: string): Backup | undefined {
  const own = backups.filter((each) => each.cluster === cluster && each.subject === subject);
  const series = own.filter(({ meta }) => meta?.volume?.id === own[0]?.meta?.volume?.id);
  const views = series.map(viewOf);
  const [newest] = withoutSuperseded(views);
  return newest && series[views.indexOf(newest)];
}

export function backupNamed(backups: readonly Backup[], id: string, newer?: Catalog['newer']): Backup {
  const [found, other] = id.length < shortIdLetters ? [] : backups.filter((each) => each.id.startsWith(id));
  if (found === undefined && newer !== undefined)
    throw new Error(`the repository has no readable backup ${id}: ${newer}`);
  if (found === undefined) throw new Error(`the repository has no backup ${id}; see: stellwerk backups list --all`);
  if (other !== undefined) throw new Error(`several backups begin with ${id}: ${found.id}, ${other.id}`);
  return found;
}
