import type { NumberRange } from '../../config/ids.ts';
import type { IdMapping } from '../../native/container.ts';
import { mapThrough } from './id-map.ts';

// A vagga that runs in a capsule learns about the capsule from an environment variable.

export const capsuleVariable = '_VAGGA_IN_CAPSULE';

export interface Capsule {
  readonly uids: readonly NumberRange[];
  readonly gids: readonly NumberRange[];
  /** Maps the capsule's ids to host ids. */
  readonly uidMap: readonly IdMapping[];
  readonly gidMap: readonly IdMapping[];
}

type Maps = Pick<Capsule, 'uidMap' | 'gidMap'>;

export function capsuleText(capsule: Capsule): string {
  return JSON.stringify(capsule);
}

/** The capsule that this process is in; null: none. */
export function ownCapsule(env: NodeJS.ProcessEnv = process.env): Capsule | null {
  const text = env[capsuleVariable];
  return text === undefined ? null : (JSON.parse(text) as Capsule);
}

/**
 * Converts maps to host ids. Builds store their maps in this form, inside or outside a capsule. A map with capsule ids
 * that have no host id is returned unchanged.
 */
export function hostMaps<T extends Maps>(maps: T, capsule: Capsule | null = ownCapsule()): Maps {
  if (capsule === null) return maps;
  const { uidMap, gidMap } = maps;
  return { uidMap: mapThrough(capsule.uidMap, uidMap) ?? uidMap, gidMap: mapThrough(capsule.gidMap, gidMap) ?? gidMap };
}

/** Why a container cannot be built or run in the capsule; null: it can. */
export function otherIds(
  uids: readonly NumberRange[],
  gids: readonly NumberRange[],
  capsule: Capsule | null = ownCapsule(),
): string | null {
  if (capsule === null) return null;
  const same = (a: readonly NumberRange[], b: readonly NumberRange[]): boolean =>
    a.length === b.length && a.every(({ first, last }, index) => first === b[index]?.first && last === b[index]?.last);
  if (same(uids, capsule.uids) && same(gids, capsule.gids)) return null;
  return 'in a capsule a container must have the uids and gids of the capsule';
}
