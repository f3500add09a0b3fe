// Which entries of the key `stages` apply to a stage.
import { production } from '../../model/stages.ts';

export const anyStage = '*';

/** The keys that match the name, the most general one first. The name may itself be a key such as `pr-*`. */
export function matchingKeys(keys: Iterable<string>, name: string): readonly string[] {
  const rank = (key: string): number => (key.endsWith('*') ? key.length : Number.MAX_SAFE_INTEGER);
  return [...keys]
    .filter((key) => key === name || (key.endsWith('*') && name.startsWith(key.slice(0, -1))))
    .sort((a, b) => rank(a) - rank(b));
}

export interface ClusterKeys {
  /** Empty: the project names none. */
  readonly cluster: readonly string[];
  readonly stages: ReadonlyMap<string, { readonly cluster: readonly string[] | null }> | null;
}

/** `cluster` of a stage, or else that of its project. Undefined stands for production. */
export function clusterOf({ cluster, stages }: ClusterKeys, stage: string | undefined): readonly string[] {
  const keys = stage === undefined || stage === production ? [] : matchingKeys(stages?.keys() ?? [], stage);
  return keys.map((key) => stages?.get(key)?.cluster).findLast((each) => each != null) ?? cluster;
}
