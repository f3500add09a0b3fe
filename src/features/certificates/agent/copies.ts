// Keeps a copy of each certificate of the catalog on this host.
import type { Catalog } from '../catalog.ts';
import type { KeyFiles } from '../key-files.ts';
import type { Entry } from '../records.ts';

export interface Copies {
  /**
   * Fetches files, and removes those that a complete catalog does not name. Returns the milliseconds until it should be
   * called again; null: after a change.
   */
  update(catalog: Catalog, isComplete: boolean, adopted?: readonly Entry[]): Promise<number | null>;
  /** No other host has provided the file for a minute. */
  isLost(digest: string | undefined): boolean;
}

const lostMs = 60_000;

export function copiesIn(files: KeyFiles, nowMs: () => number): Copies {
  let missingSince = new Map<string, number>();

  function isLost(digest = ''): boolean {
    return nowMs() - (missingSince.get(digest) ?? Number.POSITIVE_INFINITY) > lostMs;
  }

  return {
    isLost,
    async update({ own, acme }, isComplete, adopted = []) {
      const entries = [...own.values(), ...acme.values(), ...adopted];
      const named = entries.flatMap(({ issued, previous, order }) => [issued?.digest, previous, order?.key]);
      const isClean = !isComplete || files.keepOnly(named.filter((digest) => digest !== undefined));
      const missing = new Map<string, number>();
      for (const digest of entries.flatMap(({ issued }) => issued?.digest ?? [])) {
        if (!(await files.fetch(digest))) missing.set(digest, missingSince.get(digest) ?? nowMs());
      }
      missingSince = missing;
      if (missing.size === 0 && isClean) return null;
      return [...missing.keys()].every(isLost) ? lostMs : 2_000;
    },
  };
}
