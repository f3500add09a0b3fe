import { isObject, type Json, type JsonObject } from '../../verwalter/canonical.ts';

/** What a new host learns when it joins. */
export interface Welcome {
  /** In hex; the first one signs. */
  readonly keys: readonly string[];
  /** Options of the agent that must be the same on all hosts of a cluster (common-options.ts). */
  readonly options: JsonObject;
  /** "ip:port" of hosts of the cluster, first the one that answers. */
  readonly join: readonly string[];
  /** Host names of the cluster, without the new one. */
  readonly hosts: readonly string[];
  /** The cluster has the scheduler of a new cluster, so that the host can have it too. */
  readonly firstScheduler: boolean;
}

/** Null: not understood. */
export function readWelcome(value: Json): Welcome | null {
  if (!isObject(value)) return null;
  const { keys, options, join, hosts, firstScheduler } = value;
  if (!isTexts(keys) || !isTexts(join) || !isTexts(hosts) || !isObject(options) || keys.length === 0) return null;
  return { keys, options, join, hosts, firstScheduler: firstScheduler === true };
}

function isTexts(value: unknown): value is readonly string[] {
  return Array.isArray(value) && value.every((each) => typeof each === 'string');
}
