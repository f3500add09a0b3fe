import type { NumberRange } from '../../config/ids.ts';
import type { LoadedConfig } from '../../config/load.ts';
import type { ConfigProblem } from '../../config/problem.ts';
import type { HostIds } from '../../config/view.ts';
import { type IdMapRow, inRanges, mapId } from './common.ts';
import type { ContainerConfig } from './container.ts';
import type { SandboxConfig } from './sandbox.ts';

/** The ids that a program runs with, inside the container and on the host. */
export interface Identity {
  readonly uid: number;
  readonly gid: number;
  /** Empty: no user namespace, ids inside are the host's. */
  readonly uidMap: readonly IdMapRow[];
  readonly gidMap: readonly IdMapRow[];
}

interface Side {
  readonly who: 'User' | 'Group';
  readonly short: 'uid' | 'gid';
  readonly asked: number | null;
  readonly fallback: number | null;
  readonly ranges: readonly NumberRange[];
  readonly ownMap: readonly IdMapRow[];
  readonly sandboxMap: readonly IdMapRow[];
  readonly hostId: number;
}

/**
 * Determines the ids of a container that `host` starts. An unprivileged user can map only its own ids and those that
 * /etc/subuid grants. An identity with problems is used only to find further problems.
 */
export function decideIdentity(
  sandbox: LoadedConfig<SandboxConfig>,
  container: LoadedConfig<ContainerConfig>,
  host: HostIds,
): { readonly identity: Identity; readonly problems: readonly ConfigProblem[] } {
  const problems: ConfigProblem[] = [];
  const [box, own] = [sandbox.value, container.value];
  const isMappedTwice = box.uidMap.length > 0 && own.uidMap.length > 0;
  if (isMappedTwice) {
    problems.push(container.problemAt('uid-map', `${sandbox.file} has an uid-map too; only one of both may map`));
  }
  const sides: readonly [Side, Side] = [
    {
      who: 'User',
      short: 'uid',
      asked: own.userId,
      fallback: box.defaultUser,
      ranges: box.allowUsers,
      ownMap: own.uidMap,
      sandboxMap: box.uidMap,
      hostId: host.uid,
    },
    {
      who: 'Group',
      short: 'gid',
      asked: own.groupId,
      fallback: box.defaultGroup,
      ranges: box.allowGroups,
      ownMap: own.gidMap,
      sandboxMap: box.gidMap,
      hostId: host.gid,
    },
  ];
  const decide = (side: Side): { readonly id: number; readonly map: readonly IdMapRow[] } => {
    const key = side.who === 'User' ? 'user-id' : 'group-id';
    const id = side.asked ?? side.fallback;
    if (id === null) {
      problems.push(container.problemAt(key, `No ${side.who.toLowerCase()} id specified and no default is found`));
      return { id: 0, map: side.ownMap.length > 0 ? side.ownMap : side.sandboxMap };
    }
    const told = isMappedTwice ? null : sideProblem(side, id);
    if (told !== null) problems.push(container.problemAt(told.inMap ? `${side.short}-map` : key, told.message));
    const map = side.ownMap.length > 0 ? side.ownMap : side.sandboxMap;
    if (map.length > 0 || host.uid === 0) return { id, map };
    // An unprivileged user needs a user namespace to create other namespaces, and can map only its own id.
    if (id !== side.hostId) {
      const message = `${side.short} ${id} differs from yours, ${side.hostId}: as an ordinary user this needs ${side.short}-map`;
      problems.push(container.problemAt(key, message));
    }
    return { id, map: [{ inside: id, outside: side.hostId, count: 1 }] };
  };
  const [user, group] = [decide(sides[0]), decide(sides[1])];
  for (const [index, id] of own.supplementaryGroups.entries()) {
    const told = isMappedTwice ? null : sideProblem(sides[1], id);
    if (told !== null && !told.inMap)
      problems.push(container.problemAt(`supplementary-groups[${index}]`, told.message));
  }
  return { identity: { uid: user.id, gid: group.id, uidMap: user.map, gidMap: group.map }, problems };
}

function sideProblem(side: Side, id: number): { readonly message: string; readonly inMap: boolean } | null {
  const { who, short, ranges } = side;
  const allow = who === 'User' ? 'allow_users' : 'allow_groups';
  if (side.ownMap.length > 0) {
    const within = side.ownMap.every(({ outside, count }) =>
      ranges.some(({ first, last }) => outside >= first && outside + count - 1 <= last),
    );
    if (!within) return { message: `Bad ${short} mapping (probably doesn't match ${allow})`, inMap: true };
    if (mapId(side.ownMap, id) !== null) return null;
    return { message: `${who} is not in mapped range (${short}: ${id})`, inMap: false };
  }
  if (!inRanges(ranges, id)) return { message: `${who} is not in allowed range (${short}: ${id})`, inMap: false };
  if (side.sandboxMap.length > 0 && mapId(side.sandboxMap, id) === null) {
    return { message: `${who} is not in mapped range (${short}: ${id})`, inMap: false };
  }
  return null;
}

/** Returns the host id for an inside id, or null if it is unmapped. */
export function outside(map: readonly IdMapRow[], inside: number): number | null {
  return map.length === 0 ? inside : mapId(map, inside);
}

/** Returns the host ids of the mounting process and of the program. Both need search permission in the image. */
export function hostIdsOf(identity: Identity): readonly HostIds[] {
  const setUp = {
    uid: outside(identity.uidMap, 0) ?? outside(identity.uidMap, identity.uid) ?? identity.uid,
    gid: outside(identity.gidMap, 0) ?? outside(identity.gidMap, identity.gid) ?? identity.gid,
  };
  const program = {
    uid: outside(identity.uidMap, identity.uid) ?? identity.uid,
    gid: outside(identity.gidMap, identity.gid) ?? identity.gid,
  };
  return [setUp, program];
}
