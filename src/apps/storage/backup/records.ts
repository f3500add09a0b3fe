// What all hosts know about backups. It is in the shared records, so it outlasts a leader and stays out of the schedule.
import type { Json } from '../../../base/json.ts';
import type { Records } from '../../certificates/catalog.ts';
import { drillOf } from '../../model/drill.ts';
import type { Ancestry } from './ancestry.ts';
import {
  type Failure,
  type LeftBackup,
  type Origin,
  type Policy,
  type RequestKind,
  type Success,
  usualPolicy,
} from './api.ts';
import type { LogRecord } from './log/state.ts';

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
  /** `cluster` is still the id of the lost cluster from which this one was recovered. */
  readonly isInherited?: true;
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
  /** By subject, without the backups that an operator has given up. */
  readonly ancestries?: ReadonlyMap<string, Ancestry>;
  /** By subject: the number up to which an operator has given them up. */
  readonly accepted?: ReadonlyMap<string, number>;
  /** By volume. */
  readonly logs?: ReadonlyMap<string, LogRecord>;
}

export const targetKey = 'backups/target';
export const policyKey = 'backups/policy';
const resultKind = 'backup-result';
const logKind = 'backup-log';
export const ancestryKind = 'backup-ancestry';
/** Another host may write the ancestry at the same time. */
const acceptedKind = 'backup-accepted';

export function requestKey(kind: RequestKind): string {
  return `backup-request/${kind}`;
}

export function resultKey(task: string): string {
  return `${resultKind}/${task.replace('/', ':')}`;
}

export function logKey(volume: string): string {
  return `${logKind}/${volume.replace('/', ':')}`;
}

export function ancestryKey(subject: string): string {
  return `${ancestryKind}/${subject.replace('/', ':')}`;
}

/** The records that give these backups up. They are by subject. */
export function acceptance(
  cluster: string,
  left: readonly (readonly [string, readonly LeftBackup[]])[],
): Readonly<Record<string, Json>> {
  return Object.fromEntries(
    left.map(([subject, all]) => [
      `${acceptedKind}/${subject.replace('/', ':')}`,
      { cluster, serial: Math.max(...all.map(({ serial }) => serial)) },
    ]),
  );
}

export function readShared(records: Pick<Records, 'all'>): Shared {
  const settings: ReadonlyMap<string, Json> = records.all('backups');
  const target = (settings.get('target') as Target | undefined) ?? null;
  const ofCluster = (kind: string) =>
    [...records.all(kind)]
      .map(([name, value]) => [name.replace(':', '/'), value as Ancestry] as const)
      .filter(([, { cluster }]) => cluster === target?.cluster);
  const accepted = new Map(ofCluster(acceptedKind).map(([name, { serial }]) => [name, serial]));
  const ancestries = ofCluster(ancestryKind).map(([name, each]) => {
    const left = each.left.filter(({ serial }) => serial > (accepted.get(name) ?? 0));
    return [name, { ...each, left }] as const;
  });
  return {
    target,
    accepted,
    ancestries: new Map(ancestries),
    drill: drillOf(records),
    policy: { ...usualPolicy, ...(settings.get('policy') as Partial<Policy> | undefined) },
    requests: Object.fromEntries(records.all('backup-request')),
    results: new Map([...records.all(resultKind)].map(([name, value]) => [name.replace(':', '/'), value as Result])),
    logs: new Map([...records.all(logKind)].map(([name, value]) => [name.replace(':', '/'), value as LogRecord])),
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
