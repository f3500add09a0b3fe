// The format of backups in a repository, which docs/internals/backup-format.md describes.
//
// restic takes the end of its input for the end of the data, even if the writer has crashed. So a snapshot with data is
// no backup by itself. A second snapshot, the receipt, names the complete ones with their digests.

import * as v from 'valibot';
import { type JsonObject, objectOf, parseJson, tryParseJson } from '../../base/json.ts';
import { type Parsed, parse, tryParse } from '../../base/schema.ts';
import { newerFormat } from '../../formats/numbered.ts';
import { formats } from '../../formats/table.ts';
import { type LogPart, logPartOf } from './log/parts.ts';
import type { BackupView } from './model/api.ts';
import { withoutSuperseded } from './sets.ts';
import { type partSchema, receiptSchema } from './stored.ts';

export type Part = Parsed<typeof partSchema>;
export type Receipt = Parsed<typeof receiptSchema>;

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

const resticSnapshots = v.nullable(
  v.array(v.object({ id: v.string(), time: v.string(), tags: v.nullish(v.array(v.string()), []) })),
  [],
);

/** Reads the output of `restic snapshots --json`. */
export function readCatalog(text: string): Catalog {
  const snapshots = parse(resticSnapshots, parseJson(text)).map(({ id, time, tags }) => ({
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
  const { format, count, ...fields } = decoded(head);
  const parts = tags.map(decoded).sort((a, b) => Number(a.index) - Number(b.index));
  const receipt = tryParse(receiptSchema, { ...fields, parts });
  return receipt && format === formats['backup-receipt'].number && parts.length === count ? { ...receipt, id } : null;
}

function decoded(text: string): JsonObject {
  return objectOf(tryParseJson(Buffer.from(text, 'base64url').toString()));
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
