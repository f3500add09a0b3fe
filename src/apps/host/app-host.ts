import { splitAddr } from '../../base/address.ts';
import { errorText } from '../../base/error-text.ts';
import type { JsonObject } from '../../base/json.ts';
import type { DoorTable } from '../../lithos/doors/api.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { SyncView } from '../../sync/api.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { Verwalter } from '../../verwalter/verwalter.ts';
import type { AppFacts } from '../model/host-facts.ts';
import { type HostSettings, isFronted } from '../model/host-settings.ts';
import { appOfSandbox, sandboxOf } from '../model/names.ts';
import type { AppState, AppsState } from '../model/state.ts';
import type { Router } from '../router/api.ts';
import { proxiesText } from '../router/proxies.ts';
import { HostVolumes } from '../storage/claims.ts';
import { appliedAfter } from './applied.ts';
import { hostArchitectures } from './architecture.ts';
import { Cleaner, type CleanerOptions } from './cleaner.ts';
import { dueConfirmation } from './confirmation.ts';
import type { DatabaseHooks, LocalInstance } from './containers.ts';
import { hasForgottenRun } from './containers.ts';
import { affectedImages, withDamage } from './damaged-images.ts';
import { DataWatch } from './data-watch.ts';
import { Feedback } from './feedback/feedback.ts';
import { imageFacts } from './images.ts';
import { Instances, knowsInstances, type TreeAnswer } from './instances.ts';
import { LocalSchedule } from './local-schedule.ts';
import { type MeasurementOptions, Measurements } from './measurements.ts';
import { pauseMs, repeatsAfter } from './pacing.ts';
import { publishingFacts } from './port-facts.ts';
import { hasBrokenPath } from './reach-view.ts';
import { RouteProgress } from './route-progress.ts';
import type { Witness } from './silence/witness.ts';
import { tunnelFacts } from './tunnel.ts';
import { WatchedRequests } from './watched-requests.ts';

export interface AppHostOptions extends DatabaseHooks, CleanerOptions, MeasurementOptions {
  readonly peers: Pick<Peers, 'self' | 'members'>;
  readonly verwalter: Pick<Verwalter, 'schedule' | 'status'>;
  /** Whether a change of a container causes a pass. */
  readonly isTreeWatched: () => boolean;
  readonly router: Pick<Router, 'requests' | 'takeAnswers' | 'sample' | 'isServing' | 'appsWithoutFiles' | 'versions'>;
  /** Whether this host was removed from the cluster, or the others refuse its key. */
  readonly isRemoved: () => boolean;
  /** Whether no app can have been taken over by its standby. */
  readonly isCleared: () => boolean;
  /** Whether the copies have accepted the volumes of this host since its boot. */
  readonly mayStart: (state: AppsState) => boolean;
  readonly sync: () => SyncView;
  readonly witness: Pick<Witness, 'absences' | 'observations'>;
}

/** What a pass has found out about healthy instances. */
interface Rest {
  readonly locals: readonly LocalInstance[];
  readonly table: DoorTable | null;
  readonly answer: TreeAnswer;
  readonly instances: NonNullable<AppFacts['instances']> | null;
  /** For how many further passes it may stand. */
  readonly repeats: number;
}

/** Applies the apps' part of the schedule to this host, apart from rendering, and observes the result. */
export class AppHost {
  readonly #options: AppHostOptions;
  readonly #schedule: LocalSchedule;
  readonly #instances: Instances;
  readonly #measurements: Measurements;
  readonly #feedback: Feedback;
  readonly #cleaner: Cleaner;
  readonly #data: DataWatch;
  readonly #volumes = new HostVolumes();
  readonly #routes = new RouteProgress();
  readonly #watched = new WatchedRequests();
  readonly #architectures = hostArchitectures();
  /** As the tree has last reported. A host whose tree is down must not keep the others from the image mode. */
  #isStrict = false;
  #applied: AppFacts['applied'] = { doors: 0, roles: 0, routes: 0 };
  #rest: Rest | null = null;
  table: DoorTable | null = null;
  status: TreeStatus | null = null;
  problems: readonly string[] = [];

  constructor(options: AppHostOptions) {
    this.#options = options;
    this.#schedule = new LocalSchedule(options.peers);
    this.#instances = new Instances(options.tree, options.onChange, options);
    this.#measurements = new Measurements(options);
    this.#feedback = new Feedback(options.router);
    this.#cleaner = new Cleaner(options);
    this.#data = new DataWatch(options.onChange);
  }

  /** Passes must not overlap. `hasNews`: an event has caused this one, and not the end of the pause. */
  async pass(
    settings: HostSettings,
    nowMs: number,
    hasNews: boolean,
  ): Promise<{ readonly facts: AppFacts; readonly pauseMs: number }> {
    const { peers, verwalter, router, tree } = this.#options;
    // Read before the tree is asked, so that its answer is at least as new as the rendered schedule.
    const { hash = '', data = {} } = verwalter.schedule() ?? {};
    const { renderedHash, roles, scheduleStatus } = verwalter.status();
    const isRendered = renderedHash === hash;
    const hasRoutes = isRendered && (settings.router === undefined || router.isServing());
    const withoutFiles = isRendered ? router.appsWithoutFiles() : [];
    this.#follow(data, hash, nowMs, settings);
    const { state, locals } = this.#schedule;
    const serial = state?.serial ?? 0;
    const lagging = this.#routes.see(router.versions(), serial);

    const rest = this.#takeRest(hasNews);
    const answer = await (rest
      ? this.#instances.repeatVerdicts(rest.answer)
      : this.#instances.tendDoors(locals, this.table));
    const { status, problem } = answer;
    const hasDoors = status !== null && status.doors?.version === this.table?.version;
    const hasRoles = isRendered && status !== null;
    this.status = status;
    this.#feedback.route(hasDoors);
    if (status !== null && !rest) this.#measurements.watch(locals, status);
    this.#applied = appliedAfter(this.#applied, { serial, hasDoors, hasRoles, hasRoutes, lagging });

    const confirmed = scheduleStatus === 'ok' ? state : null;
    const isDoubted =
      status?.boot?.isWaiting === true &&
      confirmed !== null &&
      (!this.#options.mayStart(confirmed) || hasForgottenRun(locals, status));
    const confirmation = dueConfirmation(
      {
        isCurrent: isRendered && scheduleStatus === 'ok',
        isRemoved: this.#options.isRemoved(),
        isCleared: this.#options.isCleared() && !isDoubted,
        state,
        roles,
        locals,
      },
      status,
    );
    const unconfirmed = confirmation && (await tree().confirm(confirmation).catch(errorText));
    const uncleaned = confirmed && (await this.#cleaner.pass(confirmed, settings).catch(errorText));
    const volumes = status
      ? await this.#volumes.pass(tree(), { state: confirmed, hostId: peers.self.id, hash, status, nowMs })
      : undefined;
    const instances = status && (rest ? rest.instances : this.#observe(status, isRendered ? roles : [], nowMs));
    const untold =
      !rest && instances && status && (await this.#instances.tellReadiness(instances, locals, status).catch(errorText));
    this.problems = [
      ...[status && problem, unconfirmed, uncleaned, untold, status?.tunnel?.problem],
      ...(volumes?.problems ?? []),
      ...(status?.publishing?.problems ?? []),
    ].filter((text) => typeof text === 'string');

    const facts: AppFacts = {
      ...this.#ownFacts(settings, status, hasDoors),
      problem,
      sightings: this.#options.witness.observations(),
      applied: this.#applied,
      partlyRouted:
        hasDoors && withoutFiles.length > 0
          ? { serial, except: Object.fromEntries(withoutFiles.map((app) => [app, true])) }
          : undefined,
      // A leader of the preceding release would adopt any folder of a host that reports instances without volumes.
      instances: (volumes?.copies && instances) ?? undefined,
      volumes: volumes?.copies,
      requests: this.#watched.count(state, router, hasDoors, Date.now()),
      load: this.#measurements.load(),
      ...this.#feedback.facts,
      ...imageFacts(this.#options.sync()),
      wiped: this.#cleaner.wiped,
    };
    const scheduleAgeMs = nowMs - this.#schedule.sinceMs;
    const hasTrouble = this.#schedule.dead.size + this.problems.length > 0;
    const isTreeWatched = this.#options.isTreeWatched();
    const pause = pauseMs({ state, locals, facts, scheduleAgeMs, isTreeWatched, hasTrouble });
    const isWell = isTreeWatched && hasDoors && !hasTrouble && this.#instances.areHealthy(locals);
    const repeats = isWell ? Math.min(repeatsAfter(pause, status), (rest?.repeats ?? Infinity) - 1) : 0;
    if (repeats > 0) this.#rest = { locals, table: this.table, answer, instances, repeats };
    return { facts, pauseMs: pause };
  }

  /** Null: the instances must be examined. */
  #takeRest(hasNews: boolean): Rest | null {
    const [rest, { locals }] = [this.#rest, this.#schedule];
    this.#rest = null;
    const isSame = !hasNews && rest?.locals === locals && rest.table === this.table;
    return isSame && this.#instances.areHealthy(locals) ? rest : null;
  }

  #observe(status: TreeStatus, roles: ReturnType<Verwalter['status']>['roles'], nowMs: number): Rest['instances'] {
    const [{ state, locals }, { containers }] = [this.#schedule, status];
    if (!knowsInstances(state, containers)) return null;
    const observed = this.#instances.facts(
      locals,
      status,
      new Map(roles.map(({ role, error }) => [role, error])),
      nowMs,
    );
    const affected = affectedImages(this.#options.sync());
    return withDamage(this.#data.complete(observed, locals, containers), locals, containers, affected, nowMs);
  }

  /** Must be called after each scan. */
  metrics(): readonly OwnMetric[] {
    const { state, locals } = this.#schedule;
    const measured = this.#measurements.take(locals, Date.now());
    const isCutOff = (app: AppState): boolean =>
      state !== null && hasBrokenPath(state, app, this.#options.peers.self.hostname, this.status?.paths);
    if (this.#feedback.measure(state, Date.now(), isCutOff)) this.#options.onChange();
    return [...this.#instances.metrics(locals), ...measured];
  }

  stop(): void {
    this.#instances.stop();
    this.#measurements.stop();
    this.#data.stop();
  }

  #follow(data: JsonObject, hash: string, nowMs: number, settings: HostSettings): void {
    const schedule = this.#schedule;
    if (!schedule.follow(data, hash, nowMs, settings, this.#options.witness.absences()) && !this.#feedback.needsDoors)
      return;
    this.#measurements.follow(schedule.state);
    this.table = schedule.doorTable(nowMs, this.#feedback.follow(schedule.state, schedule.dead));
  }

  /** What the host offers, whichever apps it runs. */
  #ownFacts(settings: HostSettings, status: TreeStatus | null, hasDoors: boolean) {
    if (status !== null) this.#isStrict = status.strictPatterns?.includes(sandboxOf('')) ?? true;
    const others = (status?.containers ?? []).filter(({ sandbox }) => appOfSandbox(sandbox) === null);
    return {
      address: splitAddr(this.#options.peers.self.addr)?.host ?? '',
      router: settings.router?.http,
      https: settings.router?.https,
      proxies: settings.router && proxiesText(settings.router.trusted_proxies),
      fronted: isFronted(settings.router) || undefined,
      acme: settings.acme?.url !== undefined || undefined,
      ...this.#architectures,
      strict: this.#isStrict || undefined,
      publishing: publishingFacts(status, settings.router),
      tunnel: settings.tunnel && tunnelFacts(hasDoors ? this.table : null, status?.tunnel),
      sandboxes: Object.fromEntries(others.map(({ sandbox }) => [sandbox, true as const])),
    };
  }
}
