// Describes the selected files of this computer, and what git says about them.
import { lstatSync, readFileSync, realpathSync, statSync } from 'node:fs';
import type { BuildCache } from '../../../apps/project/cache.ts';
import * as git from '../../../apps/project/git.ts';
import { digestsOf, readFolder } from '../../../apps/project/image/read-folder.ts';
import { digestsOfBytes } from '../../../apps/project/image/tree.ts';
import { type RecordedCommit, type RecordedFiles, recordNames } from '../../../apps/project/recorded-checkout.ts';
import { fromBytes, toBytes } from '../../../base/byte-text.ts';
import { basename, relative, withSlashes } from '../../../base/local-path.ts';
import { type HashedEntry, hashed } from './entries.ts';
import { ancestorsOf, isWithin, type Selection } from './select.ts';

export interface SourceEntry extends HashedEntry {
  /** For a file: its bytes, or its place on this computer in bytes. */
  readonly content?: Buffer | string;
}

const bytesOf = (path: string): Buffer => Buffer.from(path, 'latin1');

/** Windows has no modes. */
function modeOf(mode: number, isFolder: boolean): number {
  if (process.platform === 'win32') return isFolder ? 0o755 : 0o644;
  // The builder must be able to replace the content.
  return (mode & 0o777) | (isFolder ? 0o700 : 0);
}

export function topNameOf({ top }: Pick<Selection, 'top'>): string {
  const name = basename(top);
  return /^(?:\.git|.*:)?$/.test(name) ? 'top' : name;
}

/**
 * A folder comes before its content. The top folder keeps its name, because a project may be named after it. `folder` is
 * that of the project, and `record` the result of `recordEntries`. The files in `replaced` are sent with that content.
 */
export function readSource(
  selection: Selection,
  folder: string,
  record: readonly SourceEntry[],
  cache: BuildCache,
  replaced: ReadonlyMap<string, string> = new Map(),
): readonly SourceEntry[] {
  const top = toBytes(selection.top.replace(/\/$/, ''));
  const prefix = `/${toBytes(topNameOf(selection))}`;
  const followed = new Map([...selection.paths].map(([path, isFollowed]) => [path.slice(top.length), isFollowed]));
  // A link on the way to a file becomes a folder.
  for (const path of [...followed.keys()]) for (const above of ['', ...ancestorsOf(path)]) followed.set(above, true);
  const only = [...followed.keys()].filter((path) => path !== '').map((path) => path.slice(1));
  const items = new Map(
    readFolder(fromBytes(top), { keepsTimes: false, only, memory: { cache, key: `source ${top}` } }),
  );
  items.set('', { kind: 'folder' });
  const ofProject = toBytes(folder).slice(top.length);
  const gitModes = git.modesOnlyInGit(folder);
  const entries = [...items].flatMap(([inside, item]): readonly SourceEntry[] => {
    const [path, place] = [prefix + inside, top + inside];
    if (item.kind === 'link' && followed.get(inside) !== true)
      return [hashed({ path, kind: 'link', target: item.target })];
    const stats = (item.kind === 'link' || inside === '' ? statSync : lstatSync)(bytesOf(place || '/'));
    if (stats.isDirectory()) return [hashed({ path, kind: 'folder', mode: modeOf(stats.mode, true) })];
    if (!stats.isFile()) return [];
    const inGit = inside.startsWith(`${ofProject}/`) ? gitModes.get(inside.slice(ofProject.length)) : undefined;
    if (inGit === 'link') return [hashed({ path, kind: 'link', target: readFileSync(bytesOf(place), 'latin1') })];
    const mode = modeOf(stats.mode, false) | (inGit === 'executable' ? 0o111 : 0);
    const text = replaced.get(fromBytes(place));
    if (text !== undefined) {
      const content = Buffer.from(text);
      const entry = { path, kind: 'file', mode, size: content.length, mtimeMs: 0 } as const;
      return [{ ...hashed(entry, digestsOfBytes(content)), content }];
    }
    const { size, digests } =
      item.kind === 'file' ? item : { size: stats.size, digests: digestsOf(bytesOf(place), stats.size) };
    return [
      { ...hashed({ path, kind: 'file', mode, size, mtimeMs: Math.floor(stats.mtimeMs) }, digests), content: place },
    ];
  });
  const all = [...entries, ...record];
  return all.sort((a, b) => (a.entry.path < b.entry.path ? -1 : 1));
}

/** `serving` is the commit of the present release. */
export function recordEntries(
  selection: Selection,
  folder: string,
  serving: string | undefined,
): readonly SourceEntry[] {
  const repository = git.checkoutOf(folder)?.top;
  if (repository === undefined) return [];
  // Git names folders without their links.
  const top = withSlashes(realpathSync(selection.top));
  const listed = isWithin(top, repository) ? top : repository;
  const named = (path: string): string => `${topNameOf(selection)}/${relative(top, path)}`.replace(/\/$/, '');
  const below = (paths: readonly string[]): readonly string[] =>
    paths.map((path) => `${toBytes(named(listed))}/${path}`);
  const files: RecordedFiles = {
    tracked: below(git.gitFiles(listed, 'tracked')),
    untracked: below(git.gitFiles(listed, 'untracked')),
    ignored: [
      ...git.ignoredPaths(listed).map((path) => named(listed) + path),
      ...selection.absent.map((path) => `${topNameOf(selection)}/${relative(selection.top, path)}`),
    ].map(toBytes),
  };
  const commit: RecordedCommit = {
    ...git.lastCommit(folder),
    changed: git
      .changedFiles(folder)
      .flatMap(({ path, isTracked }) => (isWithin(path, top) ? { path: named(path), isTracked } : [])),
    firstCommits: git.firstCommits(folder),
    lineage: git.lineageOf(folder),
    distances: {
      ...Object.fromEntries(git.recentAncestors(folder).map(([id, ahead]) => [id, { ahead, behind: 0 }])),
      ...(serving !== undefined && { [serving]: git.distanceTo(folder, serving) }),
    },
  };
  const fileOf = (name: string, value: object): SourceEntry => {
    const content = Buffer.from(JSON.stringify(value));
    const entry = { path: `/${name}`, kind: 'file', mode: 0o644, size: content.length, mtimeMs: 0 } as const;
    return { ...hashed(entry, digestsOfBytes(content)), content };
  };
  return [
    hashed({ path: '/.git', kind: 'folder', mode: 0o755 }),
    fileOf(recordNames.files, files),
    fileOf(recordNames.commit, commit),
  ];
}
