import {
  appendFileSync,
  closeSync,
  fstatSync,
  mkdirSync,
  openSync,
  readdirSync,
  readSync,
  rmSync,
  statSync,
} from 'node:fs';
import { join } from 'node:path';
import { tryParseJson } from '../../base/json.ts';
import { tryParse } from '../../base/schema.ts';
import type { AuditEntry } from '../../http/access/audit.ts';
import { type LogKeep, outdatedSegments } from './retention.ts';
import { type AuditRecord, auditRecordSchema } from './stored.ts';

/**
 * Records changes and attempted changes on this node in LOG/.audit/audit.YYYYMMDD.json, with one append per line. Write
 * errors are not fatal; `problem()` reports them.
 */
export interface AuditLog {
  note(entry: AuditEntry): void;
  /** The newest records since a time (ms since the epoch), oldest first. */
  read(sinceMs: number, limit: number): readonly AuditRecord[];
  problem(): string | null;
}

export interface AuditLogOptions {
  readonly dir: string;
  readonly keep: LogKeep;
  readonly nowMs: () => number;
}

/** Rate limit for unauthenticated requests, so that a flood of them cannot displace other records. */
const maxUnknownPerMinute = 60;
/** Longer paths and errors are truncated. */
const maxText = 500;
/** Only this much is read from the end of each daily file. */
const readBytes = 4 * 1024 * 1024;
const filePattern = /^audit\.\d{8}\.json$/;

export function openAuditLog({ dir, keep, nowMs }: AuditLogOptions): AuditLog {
  const folder = join(dir, '.audit');
  let problem: string | null = null;
  let day = '';
  let minute = 0;
  let unknown = 0;
  let leftOut = 0;

  const clean = (): void => {
    const segments = filesOf(folder).map((name) => {
      const path = join(folder, name);
      const { size, mtimeMs } = statSync(path);
      return { path, bytes: size, modifiedMs: mtimeMs, current: name === fileOf(day) };
    });
    for (const path of outdatedSegments(segments, keep, nowMs())) rmSync(path, { force: true });
  };

  /** True if the entry exceeds the rate limit for unauthenticated requests. */
  const isTooMany = ({ principal, status }: AuditEntry): boolean => {
    if (principal !== null || status < 400) return false;
    const now = Math.floor(nowMs() / 60_000);
    if (now !== minute) {
      minute = now;
      unknown = 0;
    }
    unknown += 1;
    return unknown > maxUnknownPerMinute;
  };

  return {
    problem: () => problem,
    note(entry) {
      if (isTooMany(entry)) {
        leftOut += 1;
        return;
      }
      const record: AuditRecord = {
        time: new Date(nowMs()).toISOString(),
        ...entry,
        path: entry.path.slice(0, maxText),
        error: entry.error?.slice(0, maxText) ?? null,
        ...(entry.command === undefined ? {} : { command: entry.command.slice(0, maxText) }),
        ...(leftOut === 0 ? {} : { left_out: leftOut }),
      };
      try {
        const today = record.time.slice(0, 10).replaceAll('-', '');
        if (today !== day) {
          day = today;
          mkdirSync(folder, { recursive: true, mode: 0o700 });
          clean();
        }
        appendFileSync(join(folder, fileOf(today)), `${JSON.stringify(record)}\n`, { mode: 0o600 });
        leftOut = 0;
        problem = null;
      } catch (error) {
        day = '';
        problem = `the audit log cannot be written: ${(error as Error).message}`;
      }
    },
    read(sinceMs, limit) {
      const found: AuditRecord[] = [];
      for (const name of filesOf(folder).reverse()) {
        const lines = endOf(join(folder, name)).split('\n');
        for (const line of lines.reverse()) {
          const record = tryParse(auditRecordSchema, tryParseJson(line));
          // Partial lines occur at the start of the read range, or after the disk was full.
          if (record === undefined) continue;
          if (Date.parse(record.time) < sinceMs || found.length >= limit) return found.reverse();
          found.push(record);
        }
      }
      return found.reverse();
    },
  };
}

function fileOf(day: string): string {
  return `audit.${day}.json`;
}

/** Oldest first. */
function filesOf(folder: string): string[] {
  try {
    return readdirSync(folder)
      .filter((name) => filePattern.test(name))
      .sort();
  } catch {
    return [];
  }
}

function endOf(file: string): string {
  try {
    const fd = openSync(file, 'r');
    try {
      const { size } = fstatSync(fd);
      const bytes = Buffer.alloc(Math.min(size, readBytes));
      return bytes.toString('utf8', 0, readSync(fd, bytes, 0, bytes.length, size - bytes.length));
    } finally {
      closeSync(fd);
    }
  } catch {
    return '';
  }
}
