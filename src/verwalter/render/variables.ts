import { emptyRecord, isObject, type Json, type JsonObject, objectOf } from '../../base/json.ts';

/**
 * Merges variables two levels deep; earlier layers take precedence. If the winning value is an object, its missing
 * subkeys are copied unmerged from later layers. Any other winning value is used as is.
 */
export function mergeVariables(layers: readonly JsonObject[]): JsonObject {
  const result = emptyRecord<Json>();
  for (const layer of layers) {
    for (const [key, value] of Object.entries(layer)) {
      const stronger = result[key];
      if (!(key in result)) {
        result[key] = isObject(value) ? Object.assign(emptyRecord<Json>(), value) : value;
      } else if (isObject(stronger) && isObject(value)) {
        const filled = stronger as Record<string, Json>;
        for (const [name, item] of Object.entries(value)) if (!(name in filled)) filled[name] = item;
      }
    }
  }
  return result;
}

/**
 * The key of a host in `nodes`. A host that has just been renamed finds its entry by `machine_id`, so it keeps its
 * roles until the scheduler uses the new name.
 */
export function nameInSchedule(
  data: JsonObject,
  { hostname, id }: { readonly hostname: string; readonly id?: string | undefined },
): string {
  const nodes = objectOf(data.nodes);
  const isOwn = (name: string): boolean => id !== undefined && objectOf(nodes[name]).machine_id === id;
  return isOwn(hostname) ? hostname : (Object.keys(nodes).find(isOwn) ?? hostname);
}

/** Merged variables of each role that the schedule gives this node, before anything is added. */
export function rolesOfNode(data: JsonObject, hostname: string): ReadonlyMap<string, JsonObject> {
  const node = objectOf(objectOf(data.nodes)[hostname]);
  const common = objectOf(data.roles);
  const names = Object.keys(objectOf(node.roles)).sort();
  return new Map(
    names.map((role) => [
      role,
      mergeVariables([
        objectOf(objectOf(node.roles)[role]),
        objectOf(node.vars),
        objectOf(common[role]),
        objectOf(data.vars),
      ]),
    ]),
  );
}

/** Variables of a role that left the node: as last rendered, every instance count 0. */
export function removedVariables(last: JsonObject): JsonObject {
  const zeroed = (value: Json): Json => {
    if (Array.isArray(value)) return value.map((item: Json) => zeroed(item));
    if (!isObject(value)) return value;
    const copy = emptyRecord<Json>();
    for (const [key, item] of Object.entries(value)) {
      copy[key] = key === 'instances' && typeof item === 'number' ? 0 : zeroed(item);
    }
    return copy;
  };
  return { ...(zeroed(last) as JsonObject), removed: true };
}
