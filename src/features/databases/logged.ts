import type { DatabaseFacts } from '../../apps/model/release.ts';
import { postgres } from './postgres.ts';

export const firstLoggedVersion = 13;

/**
 * The volume whose log the hosts can keep for this database, or null. A second volume may have a tablespace, which a
 * replay of the first would leave at another time.
 */
export function loggedVolumeOf(facts: DatabaseFacts | undefined, volumes: readonly string[]): string | null {
  const canKeep = facts?.engine === postgres.name && Number(facts.version) >= firstLoggedVersion;
  return canKeep && new Set(volumes).size === 1 ? (volumes[0] ?? null) : null;
}
