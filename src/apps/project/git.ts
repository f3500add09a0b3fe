import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fromBytes } from '../../base/byte-text.ts';
import type { Lineage } from '../model/api.ts';
import type { Release } from '../model/release.ts';
import { recordedCheckout } from './recorded-checkout.ts';

function git(folder: string, ...words: readonly string[]): Buffer | Error {
  const { status, stdout, stderr, error } = spawnSync('git', words, {
    cwd: folder,
    maxBuffer: 2 ** 30,
    timeout: 60_000,
  });
  return status === 0 ? stdout : new Error(`git ${words[0]} failed: ${error?.message ?? stderr.toString().trim()}`);
}

export function isInRepository(folder: string): boolean {
  return existsSync(join(folder, '.git')) || (folder !== dirname(folder) && isInRepository(dirname(folder)));
}

/**
 * Paths as bytes (latin1), without ignored files. Throws if git fails in a repository, because a fallback to all files
 * could publish ignored ones.
 */
export function gitFiles(folder: string, which: 'tracked' | 'untracked'): readonly string[] {
  if (!isInRepository(folder)) return [];
  const recorded = recordedCheckout(folder);
  if (recorded !== null) return recorded.below(which);
  const options = which === 'tracked' ? ['--recurse-submodules'] : ['--others', '--exclude-standard', '--exclude=.*'];
  const output = git(folder, 'ls-files', '-z', ...options);
  if (output instanceof Error)
    throw new Error(`${output.message}\nTo deploy without git, set "files" in stellwerk.yaml.`);
  return output.toString('latin1').split('\0').slice(0, -1);
}

/** The files whose mode the file system of this checkout cannot show. Each path has a leading slash, and is in bytes. */
export function modesOnlyInGit(folder: string): ReadonlyMap<string, 'executable' | 'link'> {
  const modes = new Map<string, 'executable' | 'link'>();
  if (!isInRepository(folder) || recordedCheckout(folder) !== null) return modes;
  const settings = git(folder, 'config', '--type=bool', '--get-regexp', '^core\\.(filemode|symlinks)$');
  // The last value of a key counts.
  const lines = Buffer.isBuffer(settings) ? settings.toString().split(/\r?\n/) : [];
  const lacks = (key: string): boolean =>
    process.platform === 'win32' || lines.findLast((line) => line.startsWith(key))?.endsWith(' false') === true;
  const [lacksBits, lacksLinks] = [lacks('core.filemode'), lacks('core.symlinks')];
  const output = (lacksBits || lacksLinks) && git(folder, 'ls-files', '-z', '--stage', '--recurse-submodules');
  for (const entry of Buffer.isBuffer(output) ? output.toString('latin1').split('\0') : []) {
    const path = `/${entry.slice(entry.indexOf('\t') + 1)}`;
    if (lacksBits && entry.startsWith('100755')) modes.set(path, 'executable');
    if (lacksLinks && entry.startsWith('120000')) modes.set(path, 'link');
  }
  return modes;
}

/** What git ignores below a folder, each path with a leading slash. An empty path is the folder itself. */
export function ignoredPaths(folder: string): readonly string[] {
  if (!isInRepository(folder)) return [];
  const recorded = recordedCheckout(folder);
  if (recorded !== null)
    return recorded.isIgnored('') ? [''] : recorded.below('ignored').map((path) => `/${fromBytes(path)}`);
  const output = git(folder, 'ls-files', '-z', '--others', '--ignored', '--exclude-standard', '--directory');
  if (output instanceof Error) return git(folder, 'check-ignore', '-q', '.') instanceof Error ? [] : [''];
  return output
    .toString()
    .split('\0')
    .slice(0, -1)
    .map((path) => `/${path}`.replace(/(?:\/\.)?\/$/, ''));
}

/** The file need not exist. */
export function isIgnored(folder: string, name: string): boolean {
  const recorded = recordedCheckout(folder);
  if (recorded !== null) return recorded.isIgnored(name);
  return isInRepository(folder) && Buffer.isBuffer(git(folder, 'check-ignore', '-q', '--', name));
}

export function lastCommit(folder: string): Pick<Release, 'commit' | 'note'> {
  const recorded = recordedCheckout(folder);
  if (recorded !== null)
    return recorded.commit === undefined ? {} : { commit: recorded.commit, note: recorded.note ?? '' };
  const output = isInRepository(folder) && git(folder, 'log', '-1', '--no-show-signature', '--format=%H%n%s');
  if (!Buffer.isBuffer(output)) return {};
  const [commit = '', subject = ''] = output.toString().split('\n');
  return { commit, note: [...subject].slice(0, 100).join('') };
}

/** The files of the whole repository that differ from HEAD, with absolute paths. Ignored files are not among them. */
export function changedFiles(folder: string): readonly { readonly path: string; readonly isTracked: boolean }[] {
  if (!isInRepository(folder)) return [];
  const recorded = recordedCheckout(folder);
  if (recorded !== null) return recorded.changed.map((each) => ({ ...each, path: `${recorded.top}/${each.path}` }));
  const output = git(
    folder,
    '--no-optional-locks',
    'status',
    '--porcelain',
    '-z',
    '--no-renames',
    '--untracked-files=all',
  );
  if (output instanceof Error || output.length === 0) return [];
  const top = git(folder, 'rev-parse', '--show-toplevel')
    .toString()
    .replace(/\r?\n$/, '');
  const entries = output.toString().split('\0').slice(0, -1);
  return entries.map((entry) => ({ path: `${top}/${entry.slice(3)}`, isTracked: !entry.startsWith('??') }));
}

/** A shallow clone does not know them. Null: unknown. */
export function firstCommits(folder: string): readonly string[] | null {
  const recorded = recordedCheckout(folder);
  if (recorded !== null) return recorded.firstCommits;
  if (!isInRepository(folder) || git(folder, 'rev-parse', '--is-shallow-repository').toString().trim() !== 'false')
    return null;
  const output = git(folder, 'rev-list', '--max-parents=0', 'HEAD');
  // The oldest come last, and later merges do not change them.
  return Buffer.isBuffer(output) ? output.toString().trim().split(/\s+/).slice(-10) : null;
}

export function abbreviated(commit: string): string {
  return commit.slice(0, 8);
}

/** Null: there is no commit. */
export function lineageOf(folder: string): Lineage | null {
  const recorded = recordedCheckout(folder);
  if (recorded !== null) return recorded.lineage;
  // Only the object itself names the parents that a shallow clone lacks.
  const object = isInRepository(folder) && git(folder, 'cat-file', 'commit', 'HEAD');
  const others = Buffer.isBuffer(object) && git(folder, 'rev-list', '--skip=1', '--max-count=20', 'HEAD');
  if (!Buffer.isBuffer(object) || !Buffer.isBuffer(others)) return null;
  const [header = ''] = object.toString().split('\n\n', 1);
  const ancestors = [...(header.match(/(?<=^parent )\w+/gm) ?? []), ...(others.toString().match(/\w+/g) ?? [])];
  const seconds = Number(/^committer .* (\d+) [+-]\d+$/m.exec(header)?.[1] ?? 0);
  return { at: seconds * 1000, ancestors: [...new Set(ancestors.map(abbreviated))].join(' ') };
}

/** The number of commits that only HEAD has, and that only `commit` has. Null if this repository lacks it. */
export function distanceTo(folder: string, commit: string): { readonly ahead: number; readonly behind: number } | null {
  const recorded = recordedCheckout(folder);
  if (recorded !== null)
    return recorded.distances[commit] ?? (commit === recorded.commit ? { ahead: 0, behind: 0 } : null);
  const output = /^[\da-f]+$/.test(commit) && git(folder, 'rev-list', '--left-right', '--count', `HEAD...${commit}`);
  if (!Buffer.isBuffer(output)) return null;
  const [ahead = 0, behind = 0] = output.toString().split('\t').map(Number);
  return { ahead, behind };
}

/** The last first parents of HEAD, each with the number of commits that HEAD has in addition. */
export function recentAncestors(folder: string): readonly (readonly [commit: string, ahead: number])[] {
  const output = git(folder, 'rev-list', '--parents', '--topo-order', '--max-count=500', 'HEAD');
  const lines = Buffer.isBuffer(output) ? output.toString().trim().split(/\r?\n/) : [];
  const parents = new Map(lines.map((line) => line.split(' ')).map(([id = '', ...rest]) => [id, rest]));
  const chain = [...parents.keys()].slice(0, 1);
  for (const id of chain) if (chain.length <= 10) chain.push(...(parents.get(id)?.slice(0, 1) ?? []));
  return chain.slice(1).map((ancestor) => {
    const reached = new Set([ancestor]);
    for (const id of reached) for (const parent of parents.get(id) ?? []) reached.add(parent);
    return [ancestor, [...parents.keys()].filter((id) => !reached.has(id)).length];
  });
}

export interface Checkout {
  readonly top: string;
  /** Relative to `top`. */
  readonly folder: string;
  /** The default branch of the remote, or else the current one. */
  readonly branch: string | null;
}

/** Null: the folder is in no repository. */
export function checkoutOf(folder: string): Checkout | null {
  const line = (...words: readonly string[]): string | null => {
    const output = git(folder, ...words);
    return Buffer.isBuffer(output) ? output.toString().replace(/\r?\n$/, '') : null;
  };
  const top = line('rev-parse', '--show-toplevel');
  const ref = line('symbolic-ref', 'refs/remotes/origin/HEAD') ?? line('symbolic-ref', 'HEAD');
  const branch = ref?.replace(/^refs\/(remotes\/origin|heads)\//, '') ?? null;
  return top === null ? null : { top, folder: line('rev-parse', '--show-prefix')?.replace(/\/$/, '') ?? '', branch };
}
