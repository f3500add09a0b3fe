// What all hosts know about backups. It is in the shared records, so it outlasts a leader and stays out of the schedule.
import type { Json } from '../../../base/json.ts';
import type { Records } from '../../certificates/catalog.ts';
import { drillOf } from '../../model/drill.ts';
import { type Failure, type Origin, type Policy, type RequestKind, type Success, usualPolicy } from './api.ts';

export type Target = {
  readonly repository: string;
  /** restic's id, which is the same on all hosts only if they see the same storage. */
  readonly repositoryId: string;
  readonly cluster: string;
  /** An `Access`. Null: backups are off. */
  readonly sealed: string | null;
  readonly sinceMs: number;
  /** The cluster deletes nothing there. */
  readonly isAppendOnly?: true;
  readonly origin?: Origin;
  /** restic's ids of the passwords that were replaced, and are not removed yet. */
  readonly formerKeys?: readonly string[];
};

export type Result = {
  /** The result does not count for another cluster, or for another volume of the same name. */
  readonly series: string;
  readonly last?: Success;
  readonly failure?: Failure;
  /** The last request that it has answered. */
  readonly request?: string;
  /** What `last` has covered. */
  readonly version?: string;
};

export interface Shared {
  readonly target: Target | null;
  readonly policy: Policy;
  readonly drill?: Origin | undefined;
  /** A random word, which changes when an operator asks for a run. */
  readonly requests: Readonly<Partial<Record<RequestKind, string>>>;
  /** By task. */
  readonly results: ReadonlyMap<string, Result>;
}

export const targetKey = 'backups/target';
export const policyKey = 'backups/policy';
const resultKind = 'backup-result';

export function requestKey(kind: RequestKind): string {
  return `backup-request/${kind}`;
}

export function resultKey(task: string): string {
  return `${resultKind}/${task.replace('/', ':')}`;
}

export function readShared(records: Pick<Records, 'all'>): Shared {
  const settings: ReadonlyMap<string, Json> = records.all('backups');
  return {
    target: (settings.get('target') as Target | undefined) ?? null,
    drill: drillOf(records),
    policy: { ...usualPolicy, ...(settings.get('policy') as Partial<Policy> | undefined) },
    requests: Object.fromEntries(records.all('backup-request')),
    results: new Map([...records.all(resultKind)].map(([name, value]) => [name.replace(':', '/'), value as Result])),
  };
}

/** Throws an Error that names the wrong field. */
export function changedPolicy(policy: Policy, changes: Readonly<Record<string, unknown>>): Policy {
  const min: Policy = { everyMs: 60_000, keepLast: 1, keepDaily: 0, keepWeekly: 0, keepMonthly: 0 };
  for (const [name, value] of Object.entries(changes)) {
    if (!Object.hasOwn(min, name)) throw new Error(`${name}: expected one of ${Object.keys(min).join(', ')}`);
    const limit = min[name as keyof Policy];
    if (!Number.isSafeInteger(value) || Number(value) < limit)
      throw new Error(`${name}: expected a whole number of at least ${limit}`);
  }
  return { ...policy, ...changes };
}
