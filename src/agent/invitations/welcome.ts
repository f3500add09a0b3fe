import { isObject, type Json, type JsonObject } from '../../verwalter/canonical.ts';

/** The data that a new host receives when it joins. */
export interface Welcome {
  /** In hex; the first one signs. */
  readonly keys: readonly string[];
  /** Options of the agent that must be the same on all hosts of a cluster (common-options.ts). */
  readonly options: JsonObject;
  /** "ip:port" of cluster hosts, starting with the responding host. */
  readonly join: readonly string[];
  /** Host names of the cluster, without the new one. */
  readonly hosts: readonly string[];
  /** The cluster still uses the initial scheduler, so the new host can install it too. */
  readonly firstScheduler: boolean;
}

/** Returns null if the value is invalid. */
export function readWelcome(value: Json): Welcome | null {
  if (!isObject(value)) return null;
  const { keys, options, join, hosts, firstScheduler } = value;
  if (!isTexts(keys) || !isTexts(join) || !isTexts(hosts) || !isObject(options) || keys.length === 0) return null;
  return { keys, options, join, hosts, firstScheduler: firstScheduler === true };
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string');
}
