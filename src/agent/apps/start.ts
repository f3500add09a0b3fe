import { isIP } from 'node:net';
import { availableParallelism, totalmem } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { AppHost } from '../../apps/host/app-host.ts';
import { affectedImages, imagesInUse } from '../../apps/host/damaged-images.ts';
import { FactExchange } from '../../apps/host/exchange.ts';
import type { AppFacts, HostFacts } from '../../apps/host/facts.ts';
import { HostImages } from '../../apps/host/host-images.ts';
import { ImageGuard } from '../../apps/host/image-guard.ts';
import { imageFacts } from '../../apps/host/images.ts';
import { keepFileWriter } from '../../apps/host/keep-files.ts';
import { clusterNotes, ownNotes } from '../../apps/host/notes.ts';
import { PeerPaths } from '../../apps/host/paths/peer-paths.ts';
import { type Absence, deadHosts } from '../../apps/host/silence/decide.ts';
import { Witness } from '../../apps/host/silence/witness.ts';
import { type Ingress, type IngressOptions, startIngress } from '../../apps/ingress/start.ts';
import { type HostSettings, hostSettingsOf } from '../../apps/model/host-settings.ts';
import { type PublishedUi, publishedUi } from '../../apps/model/published-ui.ts';
import type { RouterRole } from '../../apps/model/sites.ts';
import { appsStateOf, containerName } from '../../apps/model/state.ts';
import { startRouter } from '../../apps/router/start.ts';
import { keyFileOf } from '../../apps/setup/keys.ts';
import { stanceOf } from '../../apps/standby/clearance.ts';
import { type StandbyOptions, startStandbys } from '../../apps/standby/start.ts';
import type { StorageOptions } from '../../apps/storage/context.ts';
import { leaseMs } from '../../apps/storage/replication/lease.ts';
import { type Storage, startStorage } from '../../apps/storage/start.ts';
import { isWildcard, joinAddr, localIpOf } from '../../base/address.ts';
import { isObject, type Json, type JsonObject } from '../../base/json.ts';
import { onNews } from '../../base/on-news.ts';
import { repeater } from '../../base/repeater.ts';
import type { Remote } from '../../cantal/remote/remote.ts';
import type { Cantal } from '../../cantal/shell.ts';
import type { Cluster } from '../../cluster/shell.ts';
import type { Route } from '../../http/route.ts';
import { hasAddress } from '../../lithos/machine/present.ts';
import { roundMs } from '../../lithos/paths/streak.ts';
import type { ContainerStatus } from '../../lithos/tree/status.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { Sync } from '../../sync/shell.ts';
import type { PlannedRole } from '../../verwalter/render/plan.ts';
import { nameInSchedule, rolesOfNode } from '../../verwalter/render/variables.ts';
import { hasDamagedSchedule } from '../../verwalter/schedule/storage.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import { deployAuthority } from '../access/deploy-key.ts';
import { bootWaitOf } from '../containers/boot-wait.ts';
import type { TreeAccess } from '../containers/tree.ts';
import type { Stops } from '../daemon.ts';
import { drainsRequestsOf } from '../log-drains/records.ts';
import { type AgentPorts, tcpPortsOf } from '../options/ports.ts';
import { drainedKind } from '../peers/drain.ts';
import { isShutOut, otherKeys, refusesKeys } from '../peers/other-keys.ts';
import type { AppsFacts } from '../problems/facts.ts';
import type { RecordStore } from '../records/store.ts';
import { removalOf, removedKind } from '../removal/follow.ts';
import { AppChanges } from './app-changes.ts';
import { contentsRoutes } from './contents-routes.ts';
import { databaseTrial } from './database-trial.ts';
import { uploadDerived } from './derived-release.ts';
import { imageParts, imageRoutes } from './image-routes.ts';
import { completeAction, type KeptActionOptions, keptPlanRoute } from './kept-actions.ts';
import { machineRecorder } from './machine-record.ts';
import { otherHosts } from './other-hosts.ts';
import { placedImages } from './placed-images.ts';
import { keptReleases, type Releases } from './releases.ts';
import { growHeapForUpdates, hasBetterLeader, hurryRounds } from './rounds.ts';
import { type AppRoutesOptions, appRoutes } from './routes.ts';
import { secretReleaseRoute } from './secret-release.ts';
import { saltingOf, secretRoutes } from './secrets.ts';
import { verifyRoutes } from './verify-routes.ts';

export interface AppsOptions
  extends StorageOptions,
    AgentPorts,
    Pick<IngressOptions, 'links'>,
    Pick<StandbyOptions, 'sites'> {
  readonly tree: TreeAccess;
  readonly records: RecordStore;
  readonly remote: Remote;
  readonly monitoring: { readonly cantal: Pick<Cantal, 'moment'> };
  readonly neverLeader: boolean;
  /** The address on which the agent listens. */
  readonly host: string;
}

export interface Apps {
  settings(): HostSettings | null;
  readonly storage: Pick<Storage, 'kept' | 'backups' | 'routes' | 'streams' | 'peerStreams' | 'beforeHostShutdown'>;
  /** `input.hosts` of the scheduler. */
  hosts(): JsonObject;
  /** Additional fields of `machine` for the templates of a role. */
  machine(role: string): JsonObject;
  /** Rejects if the role would start a container with a damaged image. */
  beforeRender(plan: PlannedRole, previous: JsonObject | null, round: string): Promise<void>;
  routes(scheduling: readonly Route[]): readonly Route[];
  metrics(): readonly OwnMetric[];
  facts(): AppsFacts;
  ui(): PublishedUi | null;
  /** What the routers serve. */
  sites(): RouterRole['sites'];
  readonly dns: Ingress['dns'];
  /** By the name of a host with apps that gossip does not hear. */
  absences(): ReadonlyMap<string, Absence>;
  readonly compare: Releases['compare'];
  completeAction(action: Json): Promise<Json>;
  /** The timeline, which starts later, keeps what each release has changed. */
  showChanges(changesOf: AppRoutesOptions['changesOf']): void;
}

const idleMs = 10_000;
const burstMs = 5;

/** Connects deployed apps with the scheduler, the tree, sync and the router. */
export function startApps(options: AppsOptions, { stops, warn }: Stops): Apps {
  const { verwalter, cluster: peers, sync, records, http, tree } = options;
  const settings = () => (options.dryRun ? null : hostSettingsOf(verwalter.metadata().machine));
  const state = () => appsStateOf(verwalter.schedule()?.data);
  const role = routerRole(verwalter, peers.self);
  const guard = new ImageGuard({
    sync,
    hasContainer: async (app, process) =>
      (await tree.client().status()).containers.some(({ name }) => name === containerName(app, process)),
    log: warn,
  });
  const usedImages = (): readonly string[] | null => {
    const current = state();
    return current && imagesInUse(current, peers.self.hostname);
  };
  const router = startRouter({
    guard,
    settings,
    role,
    onChange: verwalter.onChange,
    agent: joinAddr(localIpOf(options.host), options.port),
    hasLogDrain: (app) => drainsRequestsOf(records, app),
    treeStatus: tree.status,
    keys: options.keys,
    secretsKeyFile: keyFileOf(options.configDir, 'secrets'),
    configDir: options.configDir,
    neverLeader: options.neverLeader,
    records,
    peers,
    http,
    log: warn,
    rerender: verwalter.recheckRender,
  });
  const isRemovedHost = (id: string): boolean => records.get(`${removedKind}/${id}`) != null;
  const isDrained = (id: string): boolean => records.get(`${drainedKind}/${id}`) !== null;
  const ingress = startIngress({
    ...{ peers, http, records, settings, state },
    tree: tree.client,
    sites: () => Object.keys(role()?.sites ?? {}),
    isDrained,
    isRemoved: isRemovedHost,
    isServing: (hostname) => witness.absences().get(hostname) === 'serving',
    links: options.links,
    stanceOf: (name) => stanceOf(role(), state(), name, standbys.isCleared()),
    configDir: options.configDir,
    onChange: verwalter.onChange,
    log: warn,
  });
  const exchange = new FactExchange({
    peers,
    http,
    onChange: () => state() && verwalter.hurry(),
    onSent: verwalter.reported,
  });
  const images = new HostImages({
    hostname: peers.self.hostname,
    placed: () => sync.summary.ready,
    select: (selection) => sync.select(selection),
    onChange: () => loop.wake(),
  });
  const isRemoved = (): boolean => removalOf(records, peers) !== null;
  const witness: Witness = new Witness({
    peers,
    state: () => (settings() && !isRemoved() ? state() : null),
    table: () => host.table,
    isRemoved: isRemovedHost,
    isTakenBack: (id) => records.isUnset(`${removedKind}/${id}`),
    onChange: () => loop.wake(),
    warn,
  });
  const strangers = otherKeys(
    (addr) => refusesKeys(addr, options.keys),
    () => loop.wake(),
  );
  const host = new AppHost({
    witness,
    isRemoved: () => isRemoved() || isShutOut(strangers.hosts(), otherHosts(state(), peers).length),
    isCleared: (): boolean => standbys.isCleared(),
    mayStart: (state): boolean => storage.mayStart(state),
    startLog: (database, isAdmitted): Promise<boolean> => storage.startLog(database, isAdmitted),
    images,
    peers,
    verwalter,
    router,
    tree: tree.client,
    isTreeWatched: tree.isWatched,
    sync: () => sync.summary,
    moment: options.monitoring.cantal.moment,
    writeKeepLists: keepFileWriter(() => hasDamagedSchedule(options.storageDir)),
    onChange: () => loop.wake(),
  });
  let folders: AppFacts['volumes'];
  // Containers outlive a tree that is down.
  let containers: readonly ContainerStatus[] = [];
  const storage = startStorage(
    options,
    {
      settings,
      state,
      images,
      isDrained,
      folders: () => folders,
      containers: () => containers,
      isBooting: bootWaitOf(options.lithosMaster),
      trial: databaseTrial(options),
      onChange: () => loop.wake(),
    },
    { stops, warn },
  );
  const notes = clusterNotes({
    peers,
    http,
    own: async () => ({ ...(await ownNotes(tree.client(), host.status, storage.kept())), copying: storage.notes() }),
  });

  const releases = keptReleases(
    () => verwalter.metadata().runtime,
    (app) => placedImages(sync, settings()?.images ?? null, app),
  );
  const derived = {
    state,
    release: releases.find,
    hasRelease: releases.has,
    addr: peers.self.addr,
    signer: () => deployAuthority(options).sign,
  };
  const keptActions: KeptActionOptions = {
    ...derived,
    records,
    upload: (app, release) => uploadDerived(derived, app, release),
  };
  const parts = imageParts({ sync, peers, http });
  const standbys = startStandbys(
    {
      ...{ ...options, settings, state, role, notes: notes.ofHosts, release: releases.find },
      secretsKeyFile: keyFileOf(options.configDir, 'secrets'),
      certificates: router.certificateExchange,
      imagePart: async (path, piece) => Buffer.from(await parts.part(path, piece), 'base64'),
      signer: () => deployAuthority(options).sign,
      recordsVersion: (kind, prefix) => records.version(kind, prefix),
      onCleared: () => loop.wake(),
    },
    { stops, warn },
  );

  const paths = new PeerPaths({ peers, http, state, host, ports: () => (settings() ? tcpPortsOf(options) : []) });
  const pathTests = repeater(async () => {
    const startMs = performance.now();
    if (settings() !== null) await paths.round();
    return Math.max(0, startMs + roundMs - performance.now());
  }, warn);
  pathTests.wake();

  function giveWay(): void {
    const isLeading = verwalter.status().phase === 'leading';
    if (isLeading && hasBetterLeader(peers.members(), exchange.all()))
      verwalter.standAside('this host has only the included scheduler, so it lets a host with a scheduler file lead');
  }

  const recordMachine = machineRecorder(options, warn);
  const loop = repeater(async () => {
    // Changes come in bursts, and verwalter must not be called from its own listeners.
    await sleep(burstMs);
    const current = settings();
    const held = current && state();
    if (held) recordMachine(held);
    const silent = otherHosts(held, peers).filter(({ isSilent }) => isSilent);
    strangers.follow(new Map(silent.map(({ hostname, addr }) => [hostname, addr])));
    const pass = current && (await host.pass(current, Date.now()));
    folders = pass?.facts.volumes;
    containers = host.status?.containers ?? containers;
    const scheduler = verwalter.schedulerKind();
    exchange.publish({
      id: peers.self.id,
      ...capacityOf(verwalter.metadata().machine),
      own_scheduler: scheduler === 'own' && !options.neverLeader,
      apps: pass ? { ...pass.facts, ...storage.facts() } : undefined,
    });
    if (scheduler === 'included') giveWay();
    return pass?.pauseMs ?? idleMs;
  }, warn);
  const stopped = new AbortController();
  tree.watch(() => settings() && loop.wake(), stopped.signal);
  const wakeOnNews = onNews(() => groundsOfPass(verwalter, peers, sync), loop.wake);
  loop.wake();
  const changes = new AppChanges(state);
  let leaderlessSinceMs: number | null = null;
  const noteLeadership = (): void => {
    leaderlessSinceMs = peers.leadership().role === 'none' ? (leaderlessSinceMs ?? performance.now()) : null;
  };
  noteLeadership();
  let changesOf: AppRoutesOptions['changesOf'] = () => undefined;
  stops.push(
    () => router.stop(),
    ingress.stop,
    () => host.stop(),
    () => witness.stop(),
    () => exchange.stop(),
    loop.stop,
    pathTests.stop,
    () => stopped.abort(),
    ...[verwalter, peers, sync].map((source) => source.onChange(wakeOnNews)),
    sync.onChange(() => guard.follow(usedImages)),
    hurryRounds(verwalter, sync, peers.self.hostname),
    growHeapForUpdates(verwalter),
    verwalter.onChange(() => queueMicrotask(() => changes.check())),
    verwalter.onChange(noteLeadership),
    records.onChange(() => {
      witness.follow();
      if (isRemoved() || state()?.removed !== undefined) loop.wake();
    }),
    // A host may have been drained.
    records.onChange(() => state() && verwalter.hurry()),
  );

  return {
    settings,
    storage: { ...storage, peerStreams: [...storage.peerStreams, standbys.peerStream] },
    compare: releases.compare,
    completeAction: (action) => completeAction(keptActions, action),
    showChanges(given) {
      changesOf = given;
    },
    hosts() {
      const [all, standby, { hostname }] = [exchange.all(), standbys.facts(), peers.self];
      return standby && all[hostname]
        ? { ...all, [hostname]: { ...all[hostname], standby: JSON.parse(JSON.stringify(standby)) } }
        : all;
    },
    ui: () => publishedUi(state(), router.certificates),
    sites: () => role()?.sites ?? {},
    dns: ingress.dns,
    absences: () => witness.absences(),
    machine: (name) => (name === 'router' && settings() !== null ? { router: router.machine() } : {}),
    async beforeRender({ role: app, template, variables, removed }, previous, round) {
      if (template === 'stellwerk/app' && !removed) await guard.beforeStart(app, variables, previous, round);
    },
    routes: (scheduling) => [
      ...appRoutes({
        state,
        isScheduleLost: () =>
          verwalter.schedule() === null &&
          (verwalter.status().lost !== undefined || peers.members().some(({ trouble }) => trouble === 'schedule-lost')),
        wallMs: Date.now,
        changes,
        settings,
        release: releases.find,
        changesOf: (app, atMs) => changesOf(app, atMs),
        doors: () => host.table,
        reach: () => ({
          hostname: peers.self.hostname,
          lost: peers.leadership().role === 'none' ? deadHosts(peers.members(), witness.absences()) : [],
          lacksLeases: leaderlessSinceMs !== null && performance.now() - leaderlessSinceMs > leaseMs,
          unreachable: host.status?.paths?.unreachable ?? [],
        }),
        otherKeys: strangers.hosts,
        notes: notes.byHost,
        backups: storage.backupStatus,
        volumes: storage.volumes,
        certificates: router.certificates,
        standbys: standbys.view,
        remote: options.remote,
        scheduling,
      }),
      ...contentsRoutes({ state, releases, records, placed: () => sync.summary.ready, peers, http }),
      ...imageRoutes({ sync, peers, http }),
      ...verifyRoutes({ guard, placed: () => sync.summary.ready, state, peers, http }),
      ...secretRoutes(
        records,
        () => settings()?.secrets_key ?? null,
        Date.now,
        (app) => saltingOf(keyFileOf(options.configDir, 'secrets'), app),
        (app) => state()?.apps[app]?.standby,
      ),
      secretReleaseRoute(derived),
      keptPlanRoute(keptActions),
      ...router.routes,
      ...ingress.routes,
      ...standbys.routes,
      exchange.route,
      notes.route,
      paths.route,
    ],
    metrics: () => [...router.metrics(), ...host.metrics()],
    facts: () => ({
      host: [...host.problems, ...storage.problems()],
      router: router.problems(),
      overload: router.overload(),
      exposures: router.exposures(),
      certificates: router.certificates,
      paths: { hostname: peers.self.hostname, peers: paths.blocked() },
      state: peers.leadership().role === 'leader' ? state() : null,
      held: state(),
      absences: witness.absences(),
      otherKeys: { hosts: strangers.hosts(), others: otherHosts(state(), peers).length },
      // A host that hears another one has its address, and listing the interfaces is expensive.
      missingAddress: peers.leadership().role === 'none' && isMissing(options.host) ? options.host : undefined,
      isDrained,
      ingress: ingress.facts(),
      standbys: standbys.ownView(),
      kept: storage.kept(),
      folders,
    }),
  };
}

function isMissing(address: string): boolean {
  return isIP(address) !== 0 && !isWildcard(address) && !hasAddress(address);
}

/** What a pass reads from the other parts. They also report each round and each of its stamps as a change. */
function groundsOfPass(verwalter: Verwalter, peers: Cluster, sync: Sync): unknown {
  const { renderedHash, roles, scheduleStatus, phase } = verwalter.status();
  const members = peers.members().map(({ id, hostname, addr, liveness }) => [id, hostname, addr, liveness]);
  const scheduling = [
    verwalter.schedule()?.hash,
    renderedHash,
    roles,
    scheduleStatus,
    phase,
    verwalter.schedulerKind(),
  ];
  const leadership = { ...peers.leadership(), schedule: null };
  const images = [imageFacts(sync.summary), affectedImages(sync.summary)];
  return [scheduling, verwalter.metadata().machine, leadership, members, images];
}

/** machine/capacity.yaml can correct the size of a host that also runs other things. */
function capacityOf({ capacity, labels }: JsonObject): Pick<HostFacts, 'cpu' | 'memory' | 'labels'> {
  const { cpu, memory } = isObject(capacity) ? capacity : {};
  return {
    cpu: typeof cpu === 'number' ? cpu : availableParallelism(),
    memory: typeof memory === 'number' ? memory : totalmem(),
    labels: Object.fromEntries(
      Object.entries(isObject(labels) ? labels : {}).map(([name, value]) => [name, String(value)]),
    ),
  };
}

/** Returns the same object while the schedule is unchanged. A leader without a router needs it to order certificates. */
function routerRole(verwalter: Verwalter, self: Cluster['self']): () => RouterRole | null {
  let last: { readonly hash?: string; readonly role: RouterRole | null } = { role: null };
  return () => {
    const schedule = verwalter.schedule();
    if (schedule === null || schedule.hash === last.hash) return last.role;
    const { data, hash } = schedule;
    const role =
      appsStateOf(data) &&
      isObject(data.roles) &&
      (rolesOfNode(data, nameInSchedule(data, self)).get('router') ?? data.roles.router);
    last = { hash, role: isObject(role) && isObject(role.sites) ? (role as unknown as RouterRole) : null };
    return last.role;
  };
}
