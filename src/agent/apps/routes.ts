import { killWarnings, refusalWarnings } from '../../apps/host/notes.ts';
import { type Reach, reachWarnings } from '../../apps/host/reach-view.ts';
import type { AppView, PlanAnswer } from '../../apps/model/api.ts';
import { connectionsView, connectionWarnings } from '../../apps/model/connections.ts';
import { drillText } from '../../apps/model/drill.ts';
import { type HostSettings, isFronted } from '../../apps/model/host-settings.ts';
import { addressHints } from '../../apps/model/moved.ts';
import { sandboxOf } from '../../apps/model/names.ts';
import { copiedAccessOf, stageHints } from '../../apps/model/stage-view.ts';
import { hasCopies, type StandbysView, unknownStandby } from '../../apps/model/standby-view.ts';
import { type AppState, type AppsState, appsOf } from '../../apps/model/state.ts';
import { abridged } from '../../apps/policy/abridged.ts';
import {
  storageHints,
  storageViews,
  storageWarnings,
  transferWarnings,
  unprotectedNotes,
} from '../../apps/storage/model/copy-view.ts';
import { damageWarnings } from '../../apps/storage/model/damage-view.ts';
import { logWarnings, receiverHints } from '../../apps/storage/model/durability-view.ts';
import type { HostNotes } from '../../apps/storage/model/host-notes.ts';
import { logHints } from '../../apps/storage/model/log-notes.ts';
import type { VolumesView } from '../../apps/storage/model/view.ts';
import { idleVolumes } from '../../apps/storage/model/volume-view.ts';
import { type Period, pointsRefusal } from '../../apps/usage/period.ts';
import { trendPeriod, trendsView } from '../../apps/usage/trend.ts';
import { measureUsage } from '../../apps/usage/usage.ts';
import { type AppDetails, appView } from '../../apps/views/view.ts';
import { isObject } from '../../base/json.ts';
import type { Remote } from '../../cantal/remote/remote.ts';
import type { BackupsView } from '../../features/backups/model/api.ts';
import { precedingView } from '../../formats/preceding.ts';
import { route } from '../../http/implement.ts';
import { refusedStatus } from '../../http/refusal.ts';
import { json, problem, type Reply, RequestFailure, type Route } from '../../http/route.ts';
import type { DoorTable } from '../../lithos/doors/api.ts';
import type { OtherKeys } from '../peers/other-keys.ts';
import type { AppChanges } from './app-changes.ts';
import { appsContract as contract } from './contract.ts';
import { lostSnapshots } from './lost-snapshots.ts';
import type { Releases } from './releases.ts';

export interface AppRoutesOptions {
  readonly state: () => AppsState | null;
  readonly isScheduleLost: () => boolean;
  readonly wallMs: () => number;
  readonly changes: Pick<AppChanges, 'tagOf' | 'awaitOther'>;
  readonly settings: () => HostSettings | null;
  readonly release: Releases['find'];
  /** What the release that an app has got at this time has changed. */
  readonly changesOf: (app: string, atMs: number) => readonly string[] | undefined;
  readonly doors: () => DoorTable | null;
  readonly reach: () => Reach;
  readonly otherKeys?: OtherKeys['hosts'];
  readonly notes: (state: AppsState) => Promise<ReadonlyMap<string, HostNotes>>;
  readonly certificates: AppDetails['certificates'];
  readonly backups: () => BackupsView;
  readonly volumes: () => Promise<VolumesView>;
  readonly standbys: () => Promise<StandbysView | null>;
  readonly remote: Remote;
  /** The routes of verwalter. */
  readonly scheduling: readonly Route[];
}

export function appRoutes(options: AppRoutesOptions): readonly Route[] {
  let notes: ReadonlyMap<string, HostNotes> = new Map();
  const snapshotsFor = lostSnapshots(options.volumes);
  async function hostDetails(state: AppsState, apps: readonly AppState[], isFresh = true) {
    const [volumes, fresh, standbys] = await Promise.all([
      snapshotsFor(apps, state.hosts),
      isFresh ? options.notes(state) : null,
      apps.some(({ standby }) => standby) ? options.standbys() : null,
    ]);
    notes = fresh ?? notes;
    return { notes, volumes, standbys, idle: idleVolumes(state, notes), reach: options.reach() };
  }

  function viewOf(
    state: AppsState,
    app: AppState,
    { notes, volumes, standbys, idle, reach }: Awaited<ReturnType<typeof hostDetails>>,
    isAlone = true,
    backups = options.backups(),
  ): AppView {
    const storage = storageViews(state, app, notes);
    const view = appView(state, app, {
      isBrief: !isAlone,
      lostHosts: reach.lost,
      lacksLeases: reach.lacksLeases ?? false,
      certificates: options.certificates,
      ...(isAlone && { changes: ({ at }) => options.changesOf(app.name, at) }),
      httpsPort: options.settings()?.router?.https ?? 443,
      isFronted: isFronted(options.settings()?.router),
      volumeBytes: (host, volume) => notes.get(host)?.volumes[sandboxOf(app.name)]?.[volume] ?? null,
      evidence: { storage, idle, volumes, backups, otherKeys: options.otherKeys?.() },
      warnings: [
        ...reachWarnings(state, app, reach),
        ...storageWarnings(state, app),
        ...logWarnings(app),
        ...transferWarnings(storage),
        ...damageWarnings(app),
        ...killWarnings(app.name, notes.values()),
        ...connectionWarnings(state, app.name),
        ...refusalWarnings(state, app.name, notes.values()),
      ],
    });
    const standby = app.standby && (standbys?.apps[app.name] ?? unknownStandby(app.standby));
    const isCopied = standby !== undefined && hasCopies(standby);
    const unprotected = isCopied ? [] : unprotectedNotes(app.name, storage, backups);
    const copiedAccess = copiedAccessOf(app);
    return {
      ...view,
      ...(copiedAccess && { copiedAccess }),
      ...(unprotected.length > 0 && { unprotected }),
      storage,
      ...(standby && { standby }),
      ...(app.expiry && { expiresAt: app.expiry.at }),
      hints: [
        ...stageHints(state, app, options.wallMs()),
        ...storageHints(app, storage, options.wallMs()),
        ...receiverHints(app),
        ...storage.flatMap(({ name, host }) => {
          const logs = [...notes].map(([each, { logs }]) => [each, logs?.[`${app.name}/${name}`]] as const);
          return logHints(name, host, logs, options.wallMs());
        }),
        ...unprotected,
        ...addressHints(app),
        ...(backups.drill ? [drillText] : []),
      ],
      idleVolumes: idle.filter((volume) => volume.app === app.name),
    };
  }

  function find(name: string): { readonly state: AppsState; readonly app: AppState } {
    const state = options.state();
    const app = appsOf(state).find((each) => each.name === name);
    if (state === null || app === undefined) throw new RequestFailure(404, `there is no app ${name}`);
    return { state, app };
  }

  const measure = (apps: readonly AppState[], period: Period, isTrafficOnly = false) => {
    const processes = Object.fromEntries(apps.map((app) => [app.name, Object.keys(app.processes)]));
    return measureUsage(options.remote, { apps: processes, isTrafficOnly, ...period }, options.wallMs());
  };

  return [
    route(contract, 'GET /v1/apps', async ({ query: { only } }) => {
      const state = options.state();
      if (state === null)
        return json({
          ...precedingView,
          domain: null,
          apps: [],
          names: [],
          architectures: {},
          strict: [],
          idleVolumes: [],
          ...(options.isScheduleLost() && { isLost: true }),
        });
      const all = appsOf(state);
      const shown = all.filter(({ name }) => name === (only ?? name));
      const details = await hostDetails(state, shown, only !== '');
      const backups = options.backups();
      const apps = shown.map((app) => viewOf(state, app, details, only !== undefined, backups));
      const architectures = Object.fromEntries(
        Object.entries(state.hosts).map(([name, host]) => [name, host.architecture ?? null]),
      );
      return json({
        ...precedingView,
        domain: state.domain ?? null,
        apps,
        names: all.map(({ name }) => name),
        architectures,
        strict: Object.entries(state.hosts).flatMap(([name, { strict }]) => (strict ? name : [])),
        idleVolumes: details.idle,
      });
    }),
    route(contract, 'GET /v1/apps/:app', async ({ params, query: { unless } }) => {
      if (unless) await options.changes.awaitOther(params.app, unless);
      const { state, app } = find(params.app);
      const view = viewOf(state, app, await hostDetails(state, [app], unless === undefined));
      return json(unless === undefined ? view : { ...view, tag: options.changes.tagOf(app) });
    }),
    route(contract, 'GET /v1/apps/:app/releases/:number', ({ params: { app, number } }) => {
      const release = options.release(find(app).app, number);
      return release ? json(release) : problem(404, `${app} has no release r${number}`);
    }),
    route(contract, 'GET /v1/apps/:app/usage', async ({ params, query }) => {
      const { app } = find(params.app);
      const refusal = pointsRefusal(query);
      if (refusal !== null) return problem(400, refusal);
      const usage = (await measure([app], query))[app.name];
      return usage ? json(usage) : problem(404, `there is no app ${app.name}`);
    }),
    route(contract, 'GET /v1/usage', async ({ query: { traffic, trend, ...period } }) => {
      if (period.points > 1) return problem(400, 'only /v1/apps/APP/usage has several points');
      const apps = appsOf(options.state());
      if (apps.length === 0) return json({ apps: {} });
      if (trend) return json(trendsView(await measure(apps, trendPeriod(options.wallMs()), true)));
      return json({ apps: await measure(apps, period, traffic) });
    }),
    planRoute(options.scheduling),
    route(contract, 'GET /v1/connections', () => json(connectionsView(options.state()))),
    route(contract, 'GET /v1/doors', () => json(options.doors() ?? { hosts: [], doors: [] })),
  ];
}

/** A plan is an action that changes nothing, so that the cluster's actual scheduler answers it. */
function planRoute(scheduling: readonly Route[]): Route {
  const path = '/v1/wait_action';
  const action = scheduling.find((each) => each.path === path) as Route;
  return route(contract, 'POST /v1/apps/:app/plan', async ({ params, body, raw }) => {
    const button = { role: params.app, action: 'plan', ...body, release: abridged(body.release) };
    const reply = await action.handle({ ...raw, path, body: { button } });
    // The scheduler is written in Lua, so the compiler cannot check its answers.
    if (reply.status >= 300 && reply.status !== refusedStatus) return reply as Reply<never>;
    const given = 'json' in reply && isObject(reply.json) ? reply.json : {};
    const { error = null, ...answer } = given as Partial<PlanAnswer> & { readonly error?: string };
    const unsupported =
      'The scheduler of this cluster does not run apps. Add the module stellwerk/apps to it: see docs/concepts/deploy.md.';
    const refusal = error ?? ('processes' in answer ? null : unsupported);
    return json({ refusal, release: 1, urls: [], processes: [], warnings: [], ...answer });
  });
}
