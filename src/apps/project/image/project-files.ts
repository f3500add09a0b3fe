import picomatch from 'picomatch';
import { fromBytes } from '../../../base/byte-text.ts';
import { isBelow, normalPath } from '../../../config/paths.ts';
import { gitFiles } from '../git.ts';
import { manifestFile } from '../manifest/manifest.ts';
import type { BuildContext } from '../sources/source.ts';
import { someOf, warnOfIncompleteFiles } from './incomplete.ts';
import { type ReadOptions, readFolder } from './read-folder.ts';
import type { Items } from './tree.ts';

/** Never part of an image. Without the manifest, a changed count or address restarts nothing. */
export function isToolFile(path: string): boolean {
  return path === `/${manifestFile}` || /\/\.(?:git|vagga)(?:\/|$)/.test(path);
}

export function isHidden(path: string): boolean {
  return /\/\.(?!well-known(?:\/|$))/.test(path);
}

/** The files for /work. `patterns` is the value of `files`, and `key` its path in the manifest. */
export function projectFiles(context: BuildContext, patterns: readonly string[] | null, key: string): Items {
  if (patterns?.length === 0) return [];
  const items = selectedFiles(context, patterns, key);
  warnOfIncompleteFiles(
    context.project.folder,
    items.map(([path]) => path),
    context.warn,
  );
  return items;
}

function selectedFiles(context: BuildContext, patterns: readonly string[] | null, key: string): Items {
  const { folder, manifest } = context.project;
  const rules = (patterns ?? []).map(ruleOf);
  const included = rules.filter(({ excludes }) => !excludes);
  const selects = (path: string): boolean =>
    !(rules.findLast(({ matches }) => matches(path))?.excludes ?? included.length > 0);
  const options: ReadOptions = {
    keepsTimes: false,
    memory: { cache: context.cache, key: `digests ${folder} ${patterns}` },
  };
  if (included.length === 0) {
    const only = versionedFiles(context);
    const wants = (path: string): boolean => !isToolFile(path) && selects(path) && (only.length > 0 || !isHidden(path));
    return readFolder(folder, { ...options, wants, ...(only.length > 0 ? { only } : {}) });
  }
  const wants = (path: string, isFolder: boolean): boolean =>
    !isToolFile(path) && (isFolder ? included.some(({ mayEnter }) => mayEnter(path)) : selects(path));
  const items = readFolder(folder, { ...options, wants }).filter(([path]) => selects(path));
  const unused = included.find(({ matches }) => !items.some(([path]) => matches(path)));
  if (unused !== undefined) throw manifest.errorAt(key, `${unused.pattern} matches no file in ${folder}`);
  return items;
}

interface Rule {
  readonly pattern: string;
  readonly excludes: boolean;
  matches(path: string): boolean;
  mayEnter(folder: string): boolean;
}

/** Wildcards exclude dot files, but do not include them. */
function ruleOf(pattern: string): Rule {
  const excludes = pattern.startsWith('!');
  const glob = normalPath(pattern.slice(excludes ? 1 : 0)).slice(1) || '**';
  const isMatch = picomatch([glob, `${glob}/**`, `${glob}/.well-known/**`], { dot: excludes });
  const base = normalPath(picomatch.scan(glob, { unescape: true }).base);
  return {
    pattern,
    excludes,
    matches: (path) => isMatch(fromBytes(path).slice(1)),
    mayEnter: (folder) => isBelow(fromBytes(folder), base) || isBelow(base, fromBytes(folder)),
  };
}

/** Empty without git. Before the first `git add`, all files that are not ignored. */
function versionedFiles({ project, warn }: BuildContext): readonly string[] {
  const tracked = gitFiles(project.folder, 'tracked');
  const untracked = gitFiles(project.folder, 'untracked').filter((path) => path !== manifestFile);
  if (tracked.length === 0) return untracked;
  if (untracked.length > 0) warn(`Not tracked by git, and therefore left out: ${someOf(untracked.map(fromBytes))}.`);
  return tracked;
}
