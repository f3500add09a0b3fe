import * as v from 'valibot';
import { schemaOf, whole } from '../../base/schema.ts';
import { described, typed } from '../../http/declare.ts';
import type { Contract } from '../../http/endpoint.ts';
import {
  type BackupsView,
  type BackupView,
  type FetchAnswer,
  type FetchRequest,
  type LeftBackup,
  type Policy,
  type Retirement,
  requestKinds,
  type SetupAnswer,
  type SetupRequest,
} from './model/api.ts';
import { originSchema } from './stored.ts';

const sealedAccess = described(v.string(), 'The address and the credentials of the repository, sealed for publicKey');

/** A misspelt field would leave the retention as it is, so it is refused. */
const policyChanges = schemaOf<Partial<Policy>>()(
  v.strictObject({
    everyMs: v.optional(whole(60_000)),
    keepLast: v.optional(whole(1)),
    keepDaily: v.optional(whole()),
    keepWeekly: v.optional(whole()),
    keepMonthly: v.optional(whole()),
  }),
);

const setupRequest = schemaOf<SetupRequest>()(
  v.object({
    sealed: sealedAccess,
    isGenerated: v.optional(v.boolean()),
    isNewCluster: v.optional(v.boolean()),
    policy: v.optional(policyChanges),
    origin: v.optional(originSchema),
    isAppendOnly: v.optional(v.boolean()),
  }),
);

const fetchRequest = schemaOf<FetchRequest>()(
  v.object({
    backup: v.string(),
    volume: described(v.string(), 'APP/VOLUME'),
    host: v.string(),
    log: v.optional(v.object({ untilMs: v.optional(whole()) })),
  }),
);

const fetchAnswer = schemaOf<FetchAnswer>()(
  v.object({
    bytes: v.number(),
    snapshot: v.optional(v.string()),
    reached: v.optional(
      v.object({ atMs: v.number(), shortfall: v.optional(v.string()), warning: v.optional(v.string()) }),
    ),
  }),
);

export const backupsContract = {
  'GET /v1/cluster-backups': {
    access: 'read',
    shows: {},
    summary: 'The repository for backups, and the last backup of each volume',
    answer: typed<BackupsView>(),
  },
  'GET /v1/cluster-backups/list': {
    access: 'admin',
    summary: 'All backups in the repository, the newest first',
    answer: typed<readonly BackupView[]>(),
  },
  'POST /v1/cluster-backups/repository': {
    access: 'admin',
    summary: 'Opens or creates a repository, and starts backups',
    body: setupRequest,
    answer: typed<SetupAnswer>(),
  },
  'POST /v1/cluster-backups/source': {
    access: 'admin',
    summary: 'Makes a drill or a running recovery read this repository',
    body: v.object({ sealed: sealedAccess, repositoryId: v.string(), origin: v.optional(originSchema) }),
    answer: typed<BackupsView>(),
  },
  'POST /v1/cluster-backups/password': {
    access: 'admin',
    summary: 'Adds a password to the repository, and uses it',
    body: v.object({ sealed: described(v.string(), 'The password, sealed for publicKey') }),
    answer: typed<{ readonly isChanged: boolean }>(),
  },
  'POST /v1/cluster-backups/retire-passwords': {
    access: 'admin',
    summary: 'Removes the former passwords of this cluster from the repository',
    answer: typed<Retirement>(),
  },
  'POST /v1/cluster-backups/policy': {
    access: 'admin',
    summary: 'Changes the schedule and the retention of backups',
    body: policyChanges,
    answer: typed<BackupsView>(),
  },
  'POST /v1/cluster-backups/off': {
    access: 'admin',
    summary: 'Ends backups, and deletes the credentials of the repository',
    answer: typed<BackupsView>(),
  },
  'POST /v1/cluster-backups/run': {
    access: 'admin',
    summary: 'Makes the tasks of one kind due',
    body: v.object({ kind: v.picklist(requestKinds, `expected one of ${requestKinds.join(', ')}`) }),
    answer: typed<BackupsView>(),
  },
  'POST /v1/cluster-backups/accept': {
    access: 'admin',
    summary: 'Gives up the backups that the present data lacks since a reset',
    body: v.object({ subject: described(v.string(), 'APP, APP/VOLUME or state') }),
    answer: typed<Readonly<Record<string, readonly LeftBackup[]>>>(),
  },
  'POST /v1/cluster-backups/forget': {
    access: 'admin',
    summary: 'Deletes a backup, or all backups of another cluster',
    body: v.object({ id: described(v.string(), 'Of a backup or of a cluster') }),
    answer: typed<readonly BackupView[]>(),
  },
  'POST /v1/cluster-backups/fetch': {
    access: 'admin',
    summary: 'Makes a snapshot of a backup; repeat it until the answer has one',
    body: fetchRequest,
    answer: typed<FetchAnswer>(),
  },
  'POST /v1/peer/backups/fetch': {
    access: 'cluster',
    summary: 'Makes a snapshot of a backup on this host',
    body: fetchRequest,
    answer: fetchAnswer,
  },
  'POST /v1/peer/backups/probe': {
    access: 'cluster',
    summary: 'Why this host cannot use a repository, if there is a reason',
    body: v.object({ sealed: sealedAccess, repositoryId: v.string() }),
    answer: v.object({ reason: v.nullable(v.string()) }),
  },
} as const satisfies Contract;

type Own = typeof backupsContract;
declare module '../../http/endpoint.ts' {
  interface Endpoints extends Own {}
}
