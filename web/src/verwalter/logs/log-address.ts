import { pathOf } from '../../../../src/http/endpoint.ts';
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

/** The endpoint that lists the files of a log. Each endpoint takes the parameter that its path has. */
export function listingOf(log: LogPath) {
  const [kind, name = ''] = log.split('/');
  const params = { role: name, alias: name };
  if (log === 'index' || log === 'global' || log === 'changes')
    return { endpoint: `GET /v1/log/${log}`, params } as const;
  return { endpoint: kind === 'role' ? 'GET /v1/log/role/:role' : 'GET /v1/log/external/:alias', params } as const;
}

/** The URL of a raw log file. */
export function fileUrl(log: LogPath, file: string): string {
  const { endpoint, params } = listingOf(log);
  return agentPath(pathOf(`${endpoint}/*file`, { params: { ...params, file } }));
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
