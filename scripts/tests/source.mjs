// The source that a run has tested: a hash for each file. It needs no commit, so it also outlasts a rebase.
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { lstatSync, readFileSync, readlinkSync } from 'node:fs';
import { join } from 'node:path';

/** @typedef {Readonly<Record<string, string>>} Source By path. */

/**
 * @param {string} checkout
 * @param {readonly string[]} words
 * @returns {string}
 */
function git(checkout, words) {
  // Root runs the tests in the checkouts of users.
  const options = { cwd: checkout, encoding: 'utf8', maxBuffer: 2 ** 26, stdio: 'pipe' };
  return execFileSync('git', ['-c', `safe.directory=${checkout}`, ...words], options);
}

/**
 * Includes uncommitted changes and new files.
 * @param {string} checkout
 * @returns {{ source: Source, commit: string } | null} Null: it is not a repository, or git is missing.
 */
export function readSource(checkout) {
  let listing;
  let commit;
  try {
    listing = git(checkout, ['ls-files', '-z', '--cached', '--others', '--exclude-standard']);
    commit = git(checkout, ['rev-parse', 'HEAD']).trim();
  } catch {
    return null;
  }
  const entries = listing.split('\0').flatMap((path) => {
    const file = join(checkout, path);
    const stats = lstatSync(file, { throwIfNoEntry: false });
    if (!stats || stats.isDirectory()) return [];
    return [[path, shortHash(`${stats.mode & 0o100}`, stats.isFile() ? readFileSync(file) : readlinkSync(file))]];
  });
  return { source: Object.fromEntries(entries.sort()), commit };
}

/**
 * @param {...(string | Buffer)} parts
 * @returns {string}
 */
export function shortHash(...parts) {
  return parts
    .reduce((hash, part) => hash.update(part), createHash('sha256'))
    .digest('hex')
    .slice(0, 16);
}

/**
 * @param {Source} before
 * @param {Source} after
 * @returns {string[]} Also the added and the removed paths.
 */
export function changedPaths(before, after) {
  return Object.keys({ ...before, ...after }).filter((path) => before[path] !== after[path]);
}

/**
 * @param {string} checkout
 * @param {string} [since] A revision. Default: the last commit that is a day older than HEAD.
 * @returns {string[]} All paths if the history does not reach that far.
 */
export function recentChanges(checkout, since) {
  const dayBefore = Number(git(checkout, ['log', '-1', '--format=%ct'])) - 86_400;
  const base = since ?? git(checkout, ['rev-list', '-1', '--first-parent', `--before=@${dayBefore}`, 'HEAD']).trim();
  const tracked = base === '' ? ['ls-files', '-z'] : ['diff', '-z', '--name-only', '--no-renames', base, '--'];
  const untracked = ['ls-files', '-z', '--others', '--exclude-standard'];
  return [tracked, untracked].flatMap((words) => git(checkout, words).split('\0')).filter(Boolean);
}
