import { agentPath } from '../../navigation/shown-host.ts';

/** Identifies a log by its path below /v1/log, such as "role/web" or "external/nginx". */
export type LogPath = 'index' | 'global' | 'changes' | `role/${string}` | `external/${string}`;

/** Where a piece of a log begins. */
export interface LogPlace {
  readonly log: LogPath;
  /** Name of the file, or "latest". */
  readonly file: string;
  /** Bytes. */
  readonly offset: number;
}

/** The start position of a view. "end" selects the last chunk of the file. */
export interface LogView extends Omit<LogPlace, 'offset'> {
  readonly offset: number | 'end';
}

/** Returns null for an invalid log path. An alias has one segment; a file below it may have more. */
export function readLogPath(text: string): LogPath | null {
  if (text === 'index' || text === 'global' || text === 'changes') return text;
  return /^(role|external)\/[^/]+$/.test(text) ? (text as LogPath) : null;
}

function encoded(path: string): string {
  return path.split('/').map(encodeURIComponent).join('/');
}

/** The URL of a log's file list. */
export function listUrl(log: LogPath): string {
  return agentPath(`/v1/log/${encoded(log)}`);
}
/** The URL of a raw log file. */
export function fileUrl(log: LogPath, file: string): string {
  return `${listUrl(log)}/${encoded(file)}`;
}

/** Links to the page that shows a log from an offset. */
export function tailHref({ log, file, offset }: LogView): string {
  const params = new URLSearchParams({ log, file, from: String(offset) });
  return `/logs/tail?${params}`;
}

export function logTitle(log: LogPath): string {
  const [kind = '', name = ''] = log.split('/');
  switch (kind) {
    case 'role':
      return `role ${name}`;
    case 'external':
      return `${name} (another program’s log)`;
    case 'global':
      return 'deployments';
    case 'changes':
      return 'changes';
    default:
      return 'index of deployments';
  }
}
