import { isObject, type Json, type JsonObject } from '../../base/json.ts';

/**
 * What turns one object into another, including the order of its keys. Each follower fetches each schedule from the
 * leader, and most changes concern one role of many.
 */
export type Patch = {
  readonly removed: readonly string[];
  /** With their positions in the result, ascending. */
  readonly added: readonly (readonly [position: number, key: string, value: Json])[];
  readonly changed: readonly (readonly [key: string, patch: Patch])[];
};

/** The objects down to this level, such as `state.stellwerk/apps.apps`, hold most of a schedule and change with each. */
const outerLevels = 3;

export function patchOf(before: JsonObject, after: JsonObject, level = 1): Patch {
  const kept = new Set<string>();
  const added: Patch['added'][number][] = [];
  const changed: Patch['changed'][number][] = [];
  const keys = Object.keys(before);
  const positions = new Map(keys.map((key, position) => [key, position]));
  let last = -1;
  for (const [position, [key, value]] of Object.entries(after).entries()) {
    const former = positions.get(key) ?? -1;
    const old = former > last ? before[key] : undefined;
    if (isObject(old) && isObject(value)) {
      const inner = level > outerLevels && isSame(old, value) ? null : patchOf(old, value, level + 1);
      if (inner !== null && !isEmpty(inner)) changed.push([key, inner]);
    } else if (old === undefined || !isSame(old, value)) {
      added.push([position, key, value]);
      continue;
    }
    kept.add(key);
    last = former;
  }
  return { removed: keys.filter((key) => !kept.has(key)), added, changed };
}

function isEmpty({ removed, added, changed }: Patch): boolean {
  return removed.length + added.length + changed.length === 0;
}

/** Shares the unchanged parts with `before`. A malformed patch throws or gives an object with another hash. */
export function patched(before: JsonObject, { removed, added, changed }: Patch): JsonObject {
  const [gone, patches] = [new Set(removed), new Map(changed)];
  const kept = Object.entries(before).flatMap(([key, value]): (readonly [string, Json])[] => {
    const patch = patches.get(key);
    return gone.has(key) ? [] : [[key, patch !== undefined && isObject(value) ? patched(value, patch) : value]];
  });
  const entries: (readonly [string, Json])[] = [];
  let next = 0;
  for (const [position, key, value] of added) {
    while (entries.length < position && next < kept.length) entries.push(kept[next++]!);
    entries.push([key, value]);
  }
  return Object.fromEntries([...entries, ...kept.slice(next)]);
}

/** The same value as `after`. Its unchanged parts are the objects of `before`, which later steps can recognize. */
export function sharing(before: JsonObject, after: JsonObject): JsonObject {
  const patch = patchOf(before, after);
  return isEmpty(patch) ? before : patched(before, patch);
}

/** Several times faster than a comparison of the values, and it also notices another order of keys. */
function isSame(a: Json, b: Json): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}
