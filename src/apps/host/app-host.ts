import { splitAddr } from '../../base/address.ts';
import type { JsonObject } from '../../base/json.ts';
import type { SeriesSource } from '../../cantal/query/source.ts';
import type { DoorTable } from '../../lithos/doors/api.ts';
import type { TreeClient } from '../../lithos/tree/client.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import { tcpExchanges } from '../../native/exchanges.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { SyncView } from '../../sync/api.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { nameInSchedule } from '../../verwalter/render/variables.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { HostSettings } from '../model/host-settings.ts';
import { appOfSandbox, sandboxOf } from '../model/names.ts';
import { type AppsState, appsOf, appsStateOf } from '../model/state.ts';
import type { Router } from '../router/start.ts';
import { HostVolumes } from '../storage/claims.ts';
import { hostArchitectures } from './architecture.ts';
import { Checker } from './checker.ts';
import { checkMetrics, containerFacts, type LocalInstance, localInstances, tendDoors } from './containers.ts';
import { doorTable } from './door-table.ts';
import type { AppFacts, InstanceFacts, RequestCounts } from './facts.ts';
import { Rises } from './feedback/rises.ts';
import { Sampler } from './feedback/sampler.ts';
import type { HostImages } from './host-images.ts';
import { imageFacts } from './images.ts';
import type { KeepFileWriter } from './keep-files.ts';
import { LoadMeter, type LoadSources } from './load/meter.ts';
import { publishingFacts, readinessChanges, withPorts } from './port-facts.ts';
import { ResourceMetrics } from './resource-metrics.ts';
import { RouteProgress } from './route-progress.ts';
import { routineProbe } from './routine-probe.ts';
import { Scraper } from './scrape/scraper.ts';
import { scrapeTargets } from './scrape/targets.ts';
import { tunnelFacts } from './tunnel.ts';

export interface AppHostOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly verwalter: Pick<Verwalter, 'schedule' | 'status'>;
  /** Throws if lithos is not set up. */
  readonly tree: () => TreeClient;
  /** Whether a change of a container causes a pass. */
  readonly isTreeWatched: () => boolean;
  readonly router: Pick<Router, 'requests' | 'takeAnswers' | 'sample' | 'isServing' | 'appsWithoutFiles' | 'versions'>;
  readonly sync: () => SyncView;
  readonly writeKeepLists: KeepFileWriter;
  readonly images: Pick<HostImages, 'lists'>;
  /** The newest scan, from which the memory and CPU of processes are summed. */
  readonly moment?: () => SeriesSource;
  /** Asks for the next pass. */
  readonly onChange: () => void;
}

/** Errors during a watch are compared with this period, which ends shortly before the new instance got requests. */
const beforeMs = 300_000;
const gapMs = 2_000;
/** Pauses between passes. The tree assumes that there is no agent after 6 s. */
const pauses = { changing: 50, busy: 250, running: 1_000, idle: 4_000 } as const;
/** After this time without a new schedule, events are enough to start the passes that matter. */
const settleMs = 10_000;
const changeMs = 5_000;

/** Applies the apps' part of the schedule to this host, apart from rendering, and observes the result. */
export class AppHost {
  readonly #options: AppHostOptions;
  readonly #checker: Checker;
  readonly #wiped: Record<string, number> = {};
  readonly #architectures = hostArchitectures();
  /** As the tree has last reported. A host whose tree is down must not keep the others from the image mode. */
  #isStrict = false;
  readonly #volumes = new HostVolumes();
  readonly #resources = new ResourceMetrics();
  readonly #scraper = new Scraper();
  readonly #load = new LoadMeter();
  readonly #sampler = new Sampler();
  readonly #rises = new Rises();
  #feedback: Pick<AppFacts, 'comparisons' | 'rises'> = {};
  #hasNewSamples = false;
  #state: AppsState | null = null;
  readonly #routes = new RouteProgress();
  #dead: ReadonlyMap<string, number> = new Map();
  #reachedAt: ReadonlyMap<string, string> = new Map();
  #applied = { doors: 0, roles: 0, routes: 0 };
  #locals: readonly LocalInstance[] = [];
  #schedule = { hash: '', sinceMs: 0 };
  table: DoorTable | null = null;
  status: TreeStatus | null = null;
  problems: readonly string[] = [];

  constructor(options: AppHostOptions) {
    this.#options = options;
    this.#checker = new Checker(routineProbe(tcpExchanges()), options.onChange);
  }

  /** Passes must not overlap. */
  async pass(settings: HostSettings, nowMs: number): Promise<{ readonly facts: AppFacts; readonly pauseMs: number }> {
    const { peers, verwalter, router } = this.#options;
    // Read before the tree is asked, so that its answer is at least as new as the rendered schedule.
    const { hash = '', data } = verwalter.schedule() ?? {};
    const { renderedHash, roles, scheduleStatus } = verwalter.status();
    const isRendered = renderedHash === hash;
    const isServing = isRendered && (settings.router === undefined || router.isServing());
    const withoutFiles = isRendered ? router.appsWithoutFiles() : [];
    const state = appsStateOf(data);
    const lagging = this.#routes.see(router.versions(), state?.serial ?? 0);
    this.#follow(state, data ?? {}, hash, nowMs, settings);

    const { status, problem } = await this.#askTree();
    const serial = state?.serial ?? 0;
    const hasDoors = status !== null && status.doors?.version === this.table?.version;
    this.status = status;
    router.sample(hasDoors ? this.#sampler.files() : []);
    if (status !== null) this.#scraper.watch(scrapeTargets(this.#locals, status));
    if (status !== null) this.#isStrict = status.strictPatterns?.includes(sandboxOf('')) ?? true;
    const doors = hasDoors ? serial : this.#applied.doors;
    this.#applied = {
      doors,
      roles: isRendered && status !== null ? serial : this.#applied.roles,
      routes: hasDoors && isServing ? serial : Math.max(this.#applied.routes, Math.min(doors, lagging)),
    };
    // A stored schedule may be out of date, so nothing is deleted until a leader has confirmed it.
    const confirmed = scheduleStatus === 'ok' ? state : null;
    const failure = confirmed && (await this.#clean(confirmed, settings).catch((error: Error) => error.message));
    const volumes = status?.checksVolumes
      ? await this.#volumes.pass(this.#options.tree(), { state: confirmed, hostId: peers.self.id, hash, status, nowMs })
      : undefined;
    const renderErrors = new Map(isRendered ? roles.map(({ role, error }) => [role, error]) : []);
    const instances =
      status &&
      withPorts(containerFacts(this.#locals, status, this.#checker, renderErrors, nowMs), this.#locals, status);
    const untold = instances && (await this.#tellReadiness(instances, status).catch((error: Error) => error.message));
    this.problems = [
      ...[status && problem, failure, untold, status?.tunnel?.problem],
      ...(volumes?.problems ?? []),
      ...(status?.publishing?.problems ?? []),
    ].filter((text) => typeof text === 'string');

    // Instances without volumes would look like the report of an older tree, which checks no identities.
    const lacksVolumes = volumes !== undefined && volumes.copies === undefined;
    const others = (status?.containers ?? []).filter(({ sandbox }) => appOfSandbox(sandbox) === null);
    const facts: AppFacts = {
      address: splitAddr(peers.self.addr)?.host ?? '',
      router: settings.router?.http,
      ...this.#architectures,
      // A tree that does not answer starts again with the installed version.
      level: status === null || status.kills !== undefined ? 2 : undefined,
      sleeps: status?.knowsSleep,
      strict: this.#isStrict || undefined,
      publishing: publishingFacts(status, settings.router),
      tunnel: settings.tunnel && tunnelFacts(hasDoors ? this.table : null, status?.tunnel),
      problem,
      applied: this.#applied,
      partlyRouted:
        hasDoors && withoutFiles.length > 0
          ? { serial, except: Object.fromEntries(withoutFiles.map((app) => [app, true])) }
          : undefined,
      instances: instances === null || lacksVolumes ? undefined : instances,
      volumes: volumes?.copies,
      requests: this.#requests(state, nowMs),
      load: this.#load.facts(),
      ...this.#feedback,
      ...imageFacts(this.#options.sync()),
      wiped: this.#wiped,
      sandboxes: Object.fromEntries(others.map(({ sandbox }) => [sandbox, true])),
    };
    return { facts, pauseMs: this.#pauseMs(state, facts, nowMs) };
  }

  /** Must be called after each scan. */
  metrics(): readonly OwnMetric[] {
    const source = this.#locals.length === 0 ? undefined : this.#options.moment?.();
    const resources = source === undefined ? [] : this.#resources.metrics(this.#locals, source);
    const scraped = this.#scraper.metrics();
    if (!this.#load.isIdle) this.#measureLoad(scraped);
    this.#measureAnswers(Date.now());
    return [...checkMetrics(this.#locals, this.#checker), ...resources, ...scraped];
  }

  #measureAnswers(nowMs: number): void {
    const { router, onChange } = this.#options;
    if (this.#sampler.step(router.takeAnswers, nowMs)) {
      this.#hasNewSamples = true;
      onChange();
    }
    const rises = this.#rises.measure(this.#state, router.requests, nowMs);
    this.#feedback = { comparisons: this.#sampler.facts(), rises };
  }

  #measureLoad(scraped: readonly OwnMetric[]): void {
    const { router, onChange } = this.#options;
    const sources: LoadSources = {
      locals: this.#locals,
      requests: (...question) => router.requests(...question)?.requests ?? null,
      cpuMicros: (app, name) => this.#resources.cpuMicros(app, name),
      scraped,
    };
    if (this.#load.sample(sources, Date.now())) onChange();
  }

  stop(): void {
    this.#checker.watch(new Map());
    this.#scraper.watch([]);
  }

  #follow(state: AppsState | null, data: JsonObject, hash: string, nowMs: number, { router }: HostSettings): void {
    const { peers } = this.#options;
    const dead = peers.members().filter(({ liveness }) => liveness === 'dead');
    const reachedAt = new Map(
      peers.members().flatMap(({ liveness, hostname, addr }) => {
        const ip = splitAddr(addr)?.host;
        return liveness === 'dead' || ip === undefined ? [] : [[hostname, ip] as const];
      }),
    );
    const hasMoved = [...reachedAt].some(([name, ip]) => this.#reachedAt.get(name) !== ip);
    if (hash === this.#schedule.hash && dead.length + this.#dead.size === 0 && !hasMoved && !this.#hasNewSamples)
      return;
    this.#hasNewSamples = false;
    this.#state = state;
    // The address of a host whose agent is down stays, because its tunnel still works.
    this.#reachedAt = new Map([...this.#reachedAt, ...reachedAt]);
    const alive = new Set(peers.members().flatMap(({ liveness, hostname }) => (liveness === 'dead' ? [] : [hostname])));
    if (hash !== this.#schedule.hash) this.#schedule = { hash, sinceMs: nowMs };
    // A reinstalled host is a new member with the name of a dead one.
    this.#dead = new Map(
      dead.flatMap(({ hostname }) => (alive.has(hostname) ? [] : [[hostname, this.#dead.get(hostname) ?? nowMs]])),
    );
    const name = nameInSchedule(data, peers.self);
    this.#locals = state === null ? [] : localInstances(state, name, router);
    this.#load.follow(state);
    this.#sampler.follow(state, this.#dead);
    this.table = state && doorTable(state, name, this.#dead, nowMs, this.#reachedAt, this.#sampler.doors());
  }

  async #askTree(): Promise<{ readonly status: TreeStatus | null; readonly problem: string | undefined }> {
    try {
      const status = await tendDoors(this.#options.tree(), this.#checker, this.#locals, this.table);
      const hasPattern = status.patterns?.includes(sandboxOf(''));
      return {
        status,
        problem: hasPattern
          ? (status.doors?.problem ?? undefined)
          : 'the tree has no sandbox app@: run stellwerk setup',
      };
    } catch (error) {
      return { status: null, problem: `lithos: ${(error as Error).message}` };
    }
  }

  async #tellReadiness(instances: Readonly<Record<string, InstanceFacts>>, status: TreeStatus): Promise<void> {
    const changes = readinessChanges(instances, this.#locals, status);
    if (Object.keys(changes).length > 0) await this.#options.tree().putReadiness(changes);
  }

  async #clean(state: AppsState, settings: HostSettings): Promise<void> {
    await this.#options.writeKeepLists(settings.state, this.#options.images.lists(state, performance.now()));
    for (const { name, wipe, instances, revision } of appsOf(state)) {
      if (!wipe || Object.keys(instances).length > 0 || this.#wiped[name] === revision) continue;
      await this.#options.tree().removeVolumes(sandboxOf(name));
      this.#wiped[name] = revision;
    }
  }

  #requests(state: AppsState | null, nowMs: number): AppFacts['requests'] {
    const { router } = this.#options;
    const found: Record<string, RequestCounts> = {};
    for (const {
      name,
      updates: [update],
      processes,
    } of appsOf(state)) {
      if (update?.phase !== 'watch') continue;
      const since = update.entered;
      for (const process of Object.keys(processes)) {
        const during = router.requests(name, process, since, nowMs);
        const before = router.requests(name, process, since - beforeMs, since - gapMs);
        if (during === null) continue;
        found[`${name}/${process}`] = {
          since,
          ...during,
          requests_before: before?.requests ?? 0,
          errors_before: before?.errors ?? 0,
          accepted_before: before?.accepted ?? 0,
          refused_before: before?.refused ?? 0,
        };
      }
    }
    return found;
  }

  #pauseMs(state: AppsState | null, { applied, instances }: AppFacts, nowMs: number): number {
    const isSwitching = Object.values(state?.hosts ?? {}).some(({ tunnel }) => tunnel && (!tunnel.key || tunnel.mark));
    if (state === null || appsOf(state).length === 0) return isSwitching ? pauses.running : pauses.idle;
    const isChanging = this.#locals.some(
      ({ app, name, instance }) => instance.stopping || instance.kind || !instances?.[`${app.name}/${name}`]?.ready,
    );
    const isMoving = appsOf(state).some(({ identities = {} }) =>
      Object.values(identities).some(({ claim, moving }) => claim === 'promote' || (moving && moving.phase !== 'copy')),
    );
    const isNew = nowMs - this.#schedule.sinceMs < changeMs;
    if (isMoving || applied.routes < state.serial) return isNew ? pauses.changing : pauses.busy;
    // Starts, ports, checks and ends of instances cause a pass by themselves.
    if (isChanging) return isNew && !this.#options.isTreeWatched() ? pauses.changing : pauses.busy;
    return !isSwitching && this.#isAtRest(state, instances ?? {}, nowMs) ? pauses.idle : pauses.running;
  }

  #isAtRest(state: AppsState, instances: NonNullable<AppFacts['instances']>, nowMs: number): boolean {
    if (!this.#options.isTreeWatched() || this.#dead.size + this.problems.length > 0) return false;
    const isUpdating = appsOf(state).some(({ updates: [update] }) => update?.outcome === 'running');
    // A late pass would let the tree open the door of a failing instance.
    const isFailing = Object.values(instances).some(({ failing }) => failing);
    return !isUpdating && !isFailing && nowMs - this.#schedule.sinceMs >= settleMs;
  }
}
