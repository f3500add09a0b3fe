import { randomUUID } from 'node:crypto';
import { optional, whole } from '../../../base/checks.ts';
import { errorText } from '../../../base/error-text.ts';
import { isObject, type JsonObject } from '../../../base/json.ts';
import { PeerError } from '../../../http/peers/peer-http.ts';
import { json, problem, RequestFailure, type Route } from '../../../http/route.ts';
import { type Ancestry, leftIds, leftOf } from './ancestry.ts';
import {
  type BackupsView,
  type BackupView,
  backupsPath,
  type FetchRequest,
  requestKinds,
  type SetupRequest,
} from './api.ts';
import { backupNamed, type Catalog, isOrigin, shortId, stateSubject, viewOf } from './catalog.ts';
import { unconfirmedText } from './confirmation.ts';
import { type BackupContext, inRepository, patienceMs } from './context.ts';
import { fetcher } from './fetches.ts';
import { logEnds } from './log/path.ts';
import { expiredParts } from './log/retention.ts';
import { retirePasswords, usePassword } from './password.ts';
import { planTasks, volumesOfCluster } from './plan.ts';
import { acceptance, changedPolicy, policyKey, readShared, requestKey, type Target, targetKey } from './records.ts';
import { forget, listBackups } from './repository.ts';
import { ResticError } from './restic.ts';
import { snapshotsToForget } from './retention.ts';
import { probe, probePath, readFrom, setUp } from './setup.ts';
import { triedDatabases } from './upkeep.ts';

const fetchPath = '/v1/peer/backups/fetch';

export function backupsView(context: BackupContext, nowMs: number): BackupsView {
  const { records, state, settings, lacksSchedule, isConfirmed } = context;
  const shared = readShared(records);
  const target = shared.target?.sealed == null ? null : shared.target;
  const common = lacksSchedule() ? 'this host has no schedule; see stellwerk status' : null;
  const delay = common === null && !isConfirmed() && ({ obstacle: unconfirmedText, isDelayed: true } as const);
  const tasks = planTasks(shared, state(), nowMs).map(
    ({ name, host, last, failure, nextMs, isOverdue, isRequested, obstacle, left, log }) =>
      [
        name,
        {
          host,
          last,
          failure,
          nextMs,
          isOverdue,
          isRequested,
          obstacle: common ?? obstacle,
          ...(obstacle === null && delay),
          ...(left && { left }),
          ...(log && { log }),
        },
      ] as const,
  );
  return {
    repository: target?.repository ?? null,
    cluster: target?.cluster ?? null,
    policy: shared.policy,
    publicKey: settings()?.secrets_key ?? null,
    tasks: Object.fromEntries(tasks),
    ...(target?.isAppendOnly && { isAppendOnly: true }),
    ...(shared.drill && { drill: shared.drill }),
    databases: [...triedDatabases(state()).keys()].filter((volume) => tasks.some(([name]) => name === volume)),
    excluded: volumesOfCluster(state()).flatMap(({ app, name, isExcluded }) =>
      isExcluded ? `${app.name}/${name}` : [],
    ),
  };
}

export function backupRoutes(context: BackupContext): readonly Route[] {
  const { records, peers, http } = context;
  const fetchHere = fetcher(context);
  const view = (): BackupsView => backupsView(context, Date.now());
  const admin = (path: string, summary: string, handle: (body: JsonObject) => Promise<unknown>): Route =>
    route('POST', `${backupsPath}/${path}`, 'admin', summary, handle);
  const refuseChange = (isDeletion: boolean): void => {
    const { drill, isAppendOnly } = view();
    if (drill !== undefined) throw new Error('this cluster is a drill, so it writes to no repository');
    if (isDeletion && isAppendOnly)
      throw new Error(
        'the repository is append-only. On a machine that may delete there, run: stellwerk backups expire REPOSITORY',
      );
  };
  const marked = (catalog: Catalog): readonly BackupView[] => {
    const { backups } = catalog;
    const { target, drill, ancestries = new Map<string, Ancestry>() } = readShared(records);
    // The records learn of a reset and of a decision before the receipts do.
    const left = new Set([
      ...leftIds(backups.filter(({ cluster }) => drill !== undefined || cluster !== target?.cluster)),
      ...[...ancestries.values()].flatMap((each) => each.left.map(({ id }) => id)),
    ]);
    const ends = logEnds(catalog);
    return backups.map((backup) => {
      const logUntilMs = ends.get(backup);
      return {
        ...viewOf(backup),
        ...(left.has(shortId(backup.id)) && { isLeft: true }),
        ...(logUntilMs !== undefined && { logUntilMs }),
      };
    });
  };
  return [
    route('GET', backupsPath, 'read', 'the repository for backups, and the last backup of each volume', view),
    route('GET', `${backupsPath}/list`, 'admin', 'all backups in the repository', () =>
      inRepository(context, patienceMs.request, async (restic) => marked(await listBackups(restic))),
    ),
    admin('repository', '{sealed} → opens or creates a repository, and starts backups', (body) => {
      if (typeof body.sealed !== 'string') throw new RequestFailure(400, 'sealed: the credentials are missing');
      refuseChange(false);
      return setUp(context, body as unknown as SetupRequest);
    }),
    admin(
      'source',
      '{sealed, repositoryId} → makes a drill or a running recovery read this repository',
      async (body) => {
        const { sealed, repositoryId, origin } = body;
        if (typeof sealed !== 'string' || typeof repositoryId !== 'string')
          throw new RequestFailure(400, 'expected {sealed, repositoryId}');
        await readFrom(context, sealed, repositoryId, isOrigin(origin) ? origin : undefined);
        return view();
      },
    ),
    admin('password', '{sealed} → adds a password to the repository, and uses it', async ({ sealed }) => {
      if (typeof sealed !== 'string') throw new RequestFailure(400, 'sealed: the password is missing');
      refuseChange(false);
      return { isChanged: await usePassword(context, sealed) };
    }),
    admin('retire-passwords', 'removes the former passwords of this cluster from the repository', () => {
      refuseChange(false);
      return retirePasswords(context);
    }),
    admin('policy', '{everyMs, keepLast, …} → changes the schedule and the retention of backups', async (body) => {
      await records.set({ [policyKey]: changedPolicy(readShared(records).policy, body) });
      return view();
    }),
    admin('off', 'ends backups, and deletes the credentials of the repository', async () => {
      const { target } = readShared(records);
      if (target !== null) await records.set({ [targetKey]: { ...target, sealed: null } });
      return view();
    }),
    admin('run', '{kind: backup, verify or prune} → makes these tasks due', async (body) => {
      const kind = requestKinds.find((each) => each === body.kind);
      if (kind === undefined) throw new RequestFailure(400, `kind: expected one of ${requestKinds.join(', ')}`);
      refuseChange(kind === 'prune');
      if (view().repository === null) throw new Error('backups are off; see: stellwerk backups setup --help');
      await records.set({ [requestKey(kind)]: randomUUID() });
      return view();
    }),
    admin('accept', '{subject} → gives up the backups that the present data lacks since a reset', async (body) => {
      refuseChange(false);
      const shared = readShared(records);
      const isMeant = (name: string): boolean =>
        name === body.subject || (body.subject !== stateSubject && name.startsWith(`${body.subject}/`));
      const named = [...(shared.ancestries ?? [])].flatMap(([name, each]) =>
        each.left.length > 0 && isMeant(name) ? [[name, each.left] as const] : [],
      );
      const ofVolumes = planTasks(shared, context.state(), Date.now()).flatMap(({ name, volume }) =>
        isMeant(name) ? leftOf(shared.ancestries, name, volume?.id) : [],
      );
      const left = [...new Map([...ofVolumes, ...named])];
      if (left.length === 0)
        throw new Error(`no backup of ${body.subject} waits for a decision; see: stellwerk backups status`);
      await records.set(acceptance(shared.target?.cluster ?? '', left));
      return Object.fromEntries(left);
    }),
    admin('forget', '{id} → deletes a backup, or all backups of another cluster', ({ id }) =>
      inRepository(context, patienceMs.request, async (restic, { cluster }) => {
        refuseChange(true);
        if (id === cluster) throw new Error(`${id} is this cluster; name a single backup`);
        const catalog = await listBackups(restic);
        const ofCluster = catalog.backups.filter((each) => each.cluster === id);
        const doomed = ofCluster.length > 0 ? ofCluster : [backupNamed(catalog.backups, String(id), catalog.newer)];
        const left = marked(catalog).find((each) => each.isLeft && each.id === shortId(doomed[0]?.id ?? ''));
        if (left?.cluster === cluster)
          throw new Error(
            `${left.id} has changes that the cluster lacks. First run: stellwerk backups accept ${left.subject}`,
          );
        const nowMs = Date.now();
        const parts = expiredParts(catalog, doomed, nowMs).filter((part) => part.cluster === doomed[0]?.cluster);
        await forget(restic, snapshotsToForget(catalog, doomed, { cluster, nowMs }, parts));
        return doomed.map(viewOf);
      }),
    ),
    admin(
      'fetch',
      '{backup, volume, host, log?} → makes a snapshot of a backup; repeat it until it has one',
      async (body) => {
        const request = fetchRequestOf(body);
        if (request.host === peers.self.hostname) return fetchHere(request);
        const peer = peers.members().find(({ hostname, liveness }) => hostname === request.host && liveness !== 'dead');
        if (peer === undefined)
          throw new Error(`${request.host} is not an available host; choose another one with --host`);
        return http.postOnce(peer.addr, fetchPath, request, patienceMs.request, 65_536).catch((error: unknown) => {
          throw error instanceof PeerError && error.status === 422 ? new Error(error.refusal) : error;
        });
      },
    ),
    route('POST', fetchPath, 'cluster', 'makes a snapshot of a backup, for another agent', (body) =>
      fetchHere(fetchRequestOf(body)),
    ),
    route('POST', probePath, 'cluster', 'whether this host can use a repository, for another agent', async (body) => ({
      reason: await probe(context, body as Target),
    })),
  ];
}

function fetchRequestOf({ backup, volume, host, log }: JsonObject): FetchRequest {
  if (typeof backup !== 'string' || typeof volume !== 'string' || typeof host !== 'string')
    throw new RequestFailure(400, 'expected {backup, volume, host}');
  if (log === undefined) return { backup, volume, host };
  if (!isObject(log) || !optional(whole(0))(log.untilMs))
    throw new RequestFailure(400, 'log: expected {} or {untilMs}');
  return { backup, volume, host, log: typeof log.untilMs === 'number' ? { untilMs: log.untilMs } : {} };
}

/** Failures of the repository and the keeper are answers, not faults of the agent. */
function route(
  method: Route['method'],
  path: string,
  access: Route['access'],
  summary: string,
  answer: (body: JsonObject) => unknown,
): Route {
  return {
    ...{ method, path, access, summary },
    async handle({ body }) {
      try {
        return json(await answer(isObject(body) ? body : {}));
      } catch (error) {
        if (error instanceof RequestFailure) return error.reply;
        const isLocked = error instanceof ResticError && error.kind === 'locked';
        return isLocked ? new RequestFailure(422, error.message, { isLocked }).reply : problem(422, errorText(error));
      }
    },
  };
}
