import { randomUUID } from 'node:crypto';
import { errorText } from '../../../base/error-text.ts';
import type { AnswerOf } from '../../../http/endpoint.ts';
import { type ReplyOf, type RequestTo, route } from '../../../http/implement.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import { PeerError } from '../../../http/peers/peer-http.ts';
import { json, problem, RequestFailure, type Route } from '../../../http/route.ts';
import { leftIds, leftOf } from '../ancestry.ts';
import { backupNamed, type Catalog, shortId, stateSubject, viewOf } from '../catalog.ts';
import { type BackupContext, inRepository, patienceMs } from '../context.ts';
import { backupsContract as contract } from '../contract.ts';
import { logEnds } from '../log/path.ts';
import { expiredParts } from '../log/retention.ts';
import type { BackupsView, BackupView } from '../model/api.ts';
import { planTasks, volumesOfCluster } from '../plan.ts';
import { type Ancestry, acceptance, policyRecord, readShared, requestRecords, targetRecord } from '../records.ts';
import { forget, listBackups } from '../repository.ts';
import { ResticError } from '../restic.ts';
import { snapshotsToForget } from '../retention.ts';
import { unconfirmedText } from './confirmation.ts';
import { fetcher } from './fetches.ts';
import { retirePasswords, usePassword } from './password.ts';
import { probe, readFrom, setUp } from './setup.ts';
import { triedDatabases } from './upkeep.ts';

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
    backupRoute('GET /v1/cluster-backups', view),
    backupRoute('GET /v1/cluster-backups/list', () =>
      inRepository(context, patienceMs.request, async (restic) => marked(await listBackups(restic))),
    ),
    backupRoute('POST /v1/cluster-backups/repository', (body) => {
      refuseChange(false);
      return setUp(context, body);
    }),
    backupRoute('POST /v1/cluster-backups/source', async ({ sealed, repositoryId, origin }) => {
      await readFrom(context, sealed, repositoryId, origin);
      return view();
    }),
    backupRoute('POST /v1/cluster-backups/password', async ({ sealed }) => {
      refuseChange(false);
      return { isChanged: await usePassword(context, sealed) };
    }),
    backupRoute('POST /v1/cluster-backups/retire-passwords', () => {
      refuseChange(false);
      return retirePasswords(context);
    }),
    backupRoute('POST /v1/cluster-backups/policy', async (changes) => {
      await records.set(policyRecord.change({ ...readShared(records).policy, ...changes }));
      return view();
    }),
    backupRoute('POST /v1/cluster-backups/off', async () => {
      const { target } = readShared(records);
      if (target !== null) await records.set(targetRecord.change({ ...target, sealed: null }));
      return view();
    }),
    backupRoute('POST /v1/cluster-backups/run', async ({ kind }) => {
      refuseChange(kind === 'prune');
      if (view().repository === null) throw new Error('backups are off; see: stellwerk backups setup --help');
      await records.set(requestRecords.change(kind, randomUUID()));
      return view();
    }),
    backupRoute('POST /v1/cluster-backups/accept', async (body) => {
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
    backupRoute('POST /v1/cluster-backups/forget', ({ id }) =>
      inRepository(context, patienceMs.request, async (restic, { cluster }) => {
        refuseChange(true);
        if (id === cluster) throw new Error(`${id} is this cluster; name a single backup`);
        const catalog = await listBackups(restic);
        const ofCluster = catalog.backups.filter((each) => each.cluster === id);
        const doomed = ofCluster.length > 0 ? ofCluster : [backupNamed(catalog.backups, id, catalog.newer)];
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
    backupRoute('POST /v1/cluster-backups/fetch', (body) => {
      if (body.host === peers.self.hostname) return fetchHere(body);
      const peer = peers.members().find(({ hostname, liveness }) => hostname === body.host && liveness !== 'dead');
      if (peer === undefined) throw new Error(`${body.host} is not an available host; choose another one with --host`);
      const request = { addr: peer.addr, body, timeoutMs: patienceMs.request, maxBytes: 65_536, isOnce: true } as const;
      return askPeer(http, contract, 'POST /v1/peer/backups/fetch', request).catch((error: unknown) => {
        throw error instanceof PeerError && error.status === 422 ? new Error(error.refusal) : error;
      });
    }),
    backupRoute('POST /v1/peer/backups/fetch', fetchHere),
    backupRoute('POST /v1/peer/backups/probe', async (body) => ({ reason: await probe(context, body) })),
  ];
}

type Own = typeof contract;

/** Failures of the repository and the keeper are answers, not faults of the agent. */
function backupRoute<N extends keyof Own>(
  name: N,
  answer: (body: RequestTo<Own, N>['body']) => AnswerOf<Own[N]> | Promise<AnswerOf<Own[N]>>,
): Route {
  return route(contract, name, async ({ body }): Promise<ReplyOf<Own, N>> => {
    try {
      return json<AnswerOf<Own[N]>>(await answer(body));
    } catch (error) {
      if (error instanceof RequestFailure) return error.reply;
      const isLocked = error instanceof ResticError && error.kind === 'locked';
      return isLocked ? new RequestFailure(422, error.message, { isLocked }).reply : problem(422, errorText(error));
    }
  });
}
