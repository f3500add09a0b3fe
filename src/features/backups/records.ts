// What all hosts know about backups. It is in the shared records, so it outlasts a leader and stays out of the schedule.
import * as v from 'valibot';
import { drillOf, type Origin } from '../../apps/model/drill.ts';
import type { Records } from '../../apps/model/records.ts';
import { figure, orAbsent, trueOrAbsent } from '../../base/lenient.ts';
import { type Parsed, schemaOf, table } from '../../base/schema.ts';
import { type Changes, type RecordKind, recordKind, sealedMaxBytes, singleRecord } from '../../formats/record-kind.ts';
import {
  type Failure,
  type LeftBackup,
  type Policy,
  type RequestKind,
  type Success,
  usualPolicy,
} from './model/api.ts';
import { leftEntries, originSchema } from './stored.ts';

const textOrEmpty = v.fallback(v.string(), '');

/** Without this record, backups would end silently. With a damaged field, their tasks fail and are reported. */
const target = v.object({
  repository: textOrEmpty,
  /** restic's id, which is the same on all hosts only if they see the same storage. */
  repositoryId: textOrEmpty,
  cluster: textOrEmpty,
  /** An `Access`. Null: backups are off. */
  sealed: v.nullish(textOrEmpty, null),
  sinceMs: figure,
  /** The cluster deletes nothing there. */
  isAppendOnly: trueOrAbsent,
  origin: orAbsent(originSchema),
  /** `cluster` is still the id of the lost cluster from which this one was recovered. */
  isInherited: trueOrAbsent,
  /** restic's ids of the passwords that were replaced, and are not removed yet. */
  formerKeys: orAbsent(v.array(v.string())),
});

/** One damaged field must not shorten the retention that the others set. */
const policy = schemaOf<Policy>()(
  v.object({
    everyMs: v.fallback(v.number(), usualPolicy.everyMs),
    keepLast: v.fallback(v.number(), usualPolicy.keepLast),
    keepDaily: v.fallback(v.number(), usualPolicy.keepDaily),
    keepWeekly: v.fallback(v.number(), usualPolicy.keepWeekly),
    keepMonthly: v.fallback(v.number(), usualPolicy.keepMonthly),
  }),
);

const gap = v.object({ fromMs: v.number(), toMs: v.exactOptional(v.number()) });

const databaseTest = v.object({
  last: orAbsent(v.object({ atMs: v.number(), text: v.string() })),
  skipped: orAbsent(v.string()),
  repeats: trueOrAbsent,
});

const success = schemaOf<Success>()(
  v.object({
    atMs: v.number(),
    id: orAbsent(v.string()),
    bytes: figure,
    hasStopped: trueOrAbsent,
    log: orAbsent(v.object({ history: v.string(), end: v.number() })),
    databases: orAbsent(table(v.string(), databaseTest)),
    gaps: orAbsent(table(v.string(), v.array(gap))),
  }),
);

const failure = schemaOf<Failure>()(
  v.object({
    atMs: figure,
    text: textOrEmpty,
    isWaiting: trueOrAbsent,
    hasStopped: trueOrAbsent,
    lackedRoom: trueOrAbsent,
  }),
);

const result = v.object({
  /** The result does not count for another cluster, or for another volume of the same name. */
  series: v.string(),
  last: orAbsent(success),
  failure: orAbsent(failure),
  /** The last request that it has answered. */
  request: orAbsent(v.string()),
  /** What `last` has covered. */
  version: orAbsent(v.string()),
});

/** The holder of the volume writes it. */
const log = v.object({
  /** As in a `Result`. */
  series: v.string(),
  generation: v.number(),
  history: v.string(),
  /** The repository has all commits up to this time. */
  savedMs: v.exactOptional(v.number()),
  /** The position that belongs to it. */
  savedEnd: v.exactOptional(v.number()),
  /** Since when there are unsaved writes, once that is too long ago. */
  lateSinceMs: v.exactOptional(v.number()),
  /** Why the last attempt has failed. */
  failure: v.exactOptional(v.string()),
  /** The log can continue only from a full backup after `afterMs`. */
  wanted: v.exactOptional(v.object({ afterMs: v.number(), sinceMs: v.number() })),
  /** The last one. */
  gap: v.exactOptional(gap),
});

/** What the cluster remembers of one subject. Without it, pruning could delete the backups in `left`. */
const ancestry = v.object({
  cluster: v.string(),
  /** The last number that it has used or seen. */
  serial: figure,
  /** The backups with changes that the present data lacks, oldest first. */
  left: v.array(schemaOf<LeftBackup>()(v.object({ ...leftEntries, id: v.string(), atMs: figure }))),
});

export type Target = Parsed<typeof target>;
export type Result = Parsed<typeof result>;
export type LogRecord = Parsed<typeof log>;
export type Ancestry = Parsed<typeof ancestry>;

export const targetRecord = singleRecord('backups/target', target, sealedMaxBytes);
export const policyRecord = singleRecord('backups/policy', policy, sealedMaxBytes);
/** By `RequestKind`. */
export const requestRecords = recordKind('backup-request', v.string());
export const resultRecords = recordKind('backup-result', result);
export const logRecords = recordKind('backup-log', log);
export const ancestryRecords = recordKind('backup-ancestry', ancestry);
/** It is a record of its own, because another host may write the ancestry at the same time. */
const acceptedRecords = recordKind('backup-accepted', v.object({ cluster: v.string(), serial: v.number() }));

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

/** The name of a record cannot have the slash of `APP/VOLUME`. */
export function changeOf<T>(kind: RecordKind<T>, subject: string, value: NoInfer<T> | null): Changes {
  return kind.change(subject.replace('/', ':'), value);
}

/** The records that give these backups up. They are by subject. */
export function acceptance(cluster: string, left: readonly (readonly [string, readonly LeftBackup[]])[]): Changes {
  const changes = left.map(([subject, all]) =>
    changeOf(acceptedRecords, subject, { cluster, serial: Math.max(...all.map(({ serial }) => serial)) }),
  );
  return Object.assign({}, ...changes);
}

export function readShared(records: Pick<Records, 'all'>): Shared {
  const settings = records.all('backups');
  const target = targetRecord.read(settings.get('target'));
  const bySubject = <T>(kind: RecordKind<T>): readonly (readonly [string, T])[] =>
    [...kind.all(records)].map(([name, value]) => [name.replace(':', '/'), value]);
  const ofCluster = <T extends { readonly cluster: string }>(kind: RecordKind<T>) =>
    bySubject(kind).filter(([, { cluster }]) => cluster === target?.cluster);
  const accepted = new Map(ofCluster(acceptedRecords).map(([name, { serial }]) => [name, serial]));
  const ancestries = ofCluster(ancestryRecords).map(([name, each]) => {
    const left = each.left.filter(({ serial }) => serial > (accepted.get(name) ?? 0));
    return [name, { ...each, left }] as const;
  });
  return {
    target,
    accepted,
    ancestries: new Map(ancestries),
    drill: drillOf(records),
    policy: policyRecord.read(settings.get('policy')) ?? usualPolicy,
    requests: Object.fromEntries(requestRecords.all(records)),
    results: new Map(bySubject(resultRecords)),
    logs: new Map(bySubject(logRecords)),
  };
}
