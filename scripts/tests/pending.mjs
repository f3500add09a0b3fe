// Which files have to run, given their earlier results.
import { relevanceOf } from './relevance.mjs';
import { unexpectedSkips } from './skipped.mjs';

/**
 * @typedef {import('./results.mjs').Result} Result
 *
 * @typedef {object} History
 * @property {(file: string) => Result | null} resultOf
 * @property {(source: string) => readonly string[] | null} changesSince Null: that source is not known.
 * @property {readonly string[] | null} recent What selects a file without a result. Null: each such file has to run.
 */

/**
 * A file has to run if it has failed, if it could not run all its tests, or if changes since its result select it.
 * @param {ReadonlyMap<string, ReadonlySet<string>>} uses What each candidate uses.
 * @param {History} history
 * @returns {Map<string, number>} The relevance of each file that has to run.
 */
export function pendingFiles(uses, { resultOf, changesSince, recent }) {
  /** @type {Map<string | undefined, Map<string, number> | null>} */
  const bySource = new Map();
  const relevanceSince = (/** @type {string | undefined} */ source) => {
    if (!bySource.has(source)) {
      const changed = (source === undefined ? null : changesSince(source)) ?? recent;
      bySource.set(source, changed && relevanceOf(changed, uses));
    }
    return bySource.get(source);
  };
  const pending = new Map();
  for (const file of uses.keys()) {
    const result = resultOf(file);
    const isOpen = result !== null && (result.failed || unexpectedSkips(result.skips).length > 0);
    const relevance = isOpen ? null : relevanceSince(result?.source);
    const points = relevance === null ? Number.MAX_VALUE : relevance.get(file);
    if (points !== undefined) pending.set(file, points);
  }
  return pending;
}

/**
 * The long variant of a file contains its usual tests, so its success counts for both. Its failure counts only for itself.
 * @param {Result | null} usual
 * @param {Result | null} long
 * @returns {Result | null}
 */
export function usualResult(usual, long) {
  return long !== null && !long.failed && (usual === null || long.at > usual.at) ? long : usual;
}
