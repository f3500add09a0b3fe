import { closeSync, mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { containerAddon } from '../../native/container.ts';
import { type LogLevel, logLevels } from '../config/master-config.ts';

/** Messages of the supervisor: `[RFC 3339][LEVEL] text`, in a file, on standard error, or to syslog(3). */
export interface TreeLog {
  error(text: string): void;
  warn(text: string): void;
  info(text: string): void;
  debug(text: string): void;
  /** Call after the file has been rotated. */
  reopen(): void;
}

export type LogPlace =
  | { readonly kind: 'stderr' }
  | { readonly kind: 'file'; readonly path: string }
  | { readonly kind: 'syslog'; readonly facility: number; readonly name: string };

/** syslog(3): LOG_ERR, LOG_WARNING, LOG_INFO, and LOG_DEBUG for the last two levels. */
const priorities = [3, 4, 6, 7, 7] as const;
const standardError = 2;

/** Throws if the file cannot be opened initially. Later errors drop the message so that the supervisor survives. */
export function treeLog(place: LogPlace, max: LogLevel, now: () => Date = () => new Date()): TreeLog {
  let fd = place.kind === 'file' ? openLog(place.path) : standardError;
  if (place.kind === 'syslog') containerAddon().openSyslog(place.name, place.facility);
  const write =
    (level: LogLevel) =>
    (text: string): void => {
      const rank = logLevels.indexOf(level);
      if (rank > logLevels.indexOf(max)) return;
      if (place.kind === 'syslog') {
        containerAddon().syslog(priorities[rank] ?? 7, text);
        return;
      }
      try {
        writeSync(fd, `[${now().toISOString()}][${level.toUpperCase()}] ${text}\n`);
      } catch {
        // The disk may be full.
      }
    };
  return {
    error: write('error'),
    warn: write('warn'),
    info: write('info'),
    debug: write('debug'),
    reopen() {
      if (place.kind !== 'file') return;
      try {
        const next = openLog(place.path);
        closeSync(fd);
        fd = next;
      } catch {
        // Keep using the old file.
      }
    },
  };
}

function openLog(path: string): number {
  mkdirSync(dirname(path), { recursive: true });
  return openSync(path, 'a', 0o640);
}
