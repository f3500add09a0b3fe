import { join } from 'node:path';
import type { OpenFile } from '../../http/files/open-file.ts';
import { openBelow } from '../../http/files/open-file.ts';
import { route } from '../../http/implement.ts';
import { json, problem, type Reply, type Route } from '../../http/route.ts';
import { roleNamePattern } from '../scheduler/output.ts';
import { logFilesContract as contract, type LogListing } from './contract.ts';
import { externalFiles, foldersIn, type LogFile, logSegments, openSegmentFile } from './log-files.ts';

export interface LogRoutesOptions {
  /** Where indexed-log.ts writes. */
  readonly logDir: string;
  /** Folders of other programs' logs by alias, as sandbox/*.yaml allows them now. */
  readonly logDirs: () => Readonly<Record<string, string>>;
}

/** Serves the log files of this node unchanged. They are always sent as plain text, because they may contain HTML. */
export function logRoutes({ logDir, logDirs }: LogRoutesOptions): Route[] {
  const own = (which: 'index' | 'global' | 'changes'): Route[] => {
    const folder = join(logDir, `.${which}`);
    return [
      route(contract, `GET /v1/log/${which}`, async () => listing((await logSegments(folder)) ?? [])),
      route(contract, `GET /v1/log/${which}/*file`, ({ params }) => content(openSegmentFile(folder, params.file))),
    ];
  };
  const roleFolder = (role: string): string | null => (roleNamePattern.test(role) ? join(logDir, role) : null);
  const external = (alias: string): string | null => {
    const folders = logDirs();
    return Object.hasOwn(folders, alias) ? (folders[alias] ?? null) : null;
  };
  const unknownAlias = (alias: string): Reply<never> => {
    const known = Object.keys(logDirs()).sort();
    const others = known.length === 0 ? 'none is' : `known: ${known.join(', ')}`;
    return problem(403, `"${alias}" is not among log-dirs of sandbox/*.yaml (${others})`);
  };

  return [
    route(contract, 'GET /v1/log', async () =>
      json({
        roles: (await foldersIn(logDir)).filter((name) => roleNamePattern.test(name)),
        external: Object.keys(logDirs()).sort(),
      }),
    ),
    ...own('index'),
    ...own('global'),
    ...own('changes'),
    route(contract, 'GET /v1/log/role/:role', async ({ params }) => {
      const folder = roleFolder(params.role);
      const files = folder === null ? null : await logSegments(folder);
      return files === null ? problem(404, `the role "${params.role}" has no log on this host`) : listing(files);
    }),
    route(contract, 'GET /v1/log/role/:role/*file', async ({ params }) => {
      const folder = roleFolder(params.role);
      return content(folder === null ? Promise.resolve(null) : openSegmentFile(folder, params.file));
    }),
    route(contract, 'GET /v1/log/external/:alias', async ({ params }) => {
      const folder = external(params.alias);
      if (folder === null) return unknownAlias(params.alias);
      const files = await externalFiles(folder);
      return files === null ? problem(404, `${folder} (log-dirs: ${params.alias}) cannot be read`) : listing(files);
    }),
    route(contract, 'GET /v1/log/external/:alias/*file', async ({ params }) => {
      const folder = external(params.alias);
      if (folder === null) return unknownAlias(params.alias);
      return content(openBelow(folder, params.file));
    }),
  ];
}

function listing(files: readonly LogFile[]): Reply<LogListing> {
  return json({
    files: files.map(({ name, bytes, modifiedMs, current }) => ({ name, bytes, modified: modifiedMs, current })),
  });
}

async function content(opening: Promise<OpenFile | null>): Promise<Reply<never>> {
  try {
    const file = await opening;
    if (file === null) return problem(404, 'there is no such log file');
    return { status: 200, file, contentType: 'text/plain; charset=utf-8' };
  } catch (error) {
    const { code, path } = error as NodeJS.ErrnoException;
    if (code !== 'EACCES' && code !== 'EPERM') throw error;
    return problem(403, `the agent’s user may not read ${path ?? 'this file'}`);
  }
}
