// doors.json in the runtime folder of the tree.
import { isObject, type JsonObject } from '../base/json.ts';

/** Version 0.2.0 writes neither names nor ports, and later versions have added the other fields. */
export function presentDoors(stored: JsonObject): JsonObject {
  const { leases } = stored;
  if (!Array.isArray(leases) || !leases.every(isObject)) throw new Error('no list "leases"');
  return {
    ...{ names: {}, allowed: {}, unreachable: [], nameServers: [] },
    ...stored,
    leases: leases.map((lease) => ({ ports: [], isReady: false, ...lease })),
  };
}
