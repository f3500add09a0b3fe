// Measures this host's share of the load of the processes that follow a target. Without such processes it does nothing.
import { scrapedGroups, scrapedPrefix } from '../../../cantal/scraped.ts';
import type { OwnMetric } from '../../../native/scanner.ts';
import type { Autoscale, MetricTarget } from '../../model/autoscale.ts';
import type { ProcessLoad } from '../../model/host-facts.ts';
import { type AppsState, appsOf, specOf } from '../../model/state.ts';
import type { LocalInstance } from '../containers.ts';
import { LoadSeries } from './series.ts';

export interface LoadSources {
  readonly locals: readonly Pick<LocalInstance, 'app' | 'name' | 'instance'>[];
  /** Null: this host has no router, or cannot read its log. */
  readonly requests: (app: string, process: string, fromMs: number, toMs: number) => number | null;
  /** The total of an instance. */
  readonly cpuMicros: (app: string, name: string) => number | undefined;
  readonly scraped: readonly OwnMetric[];
}

type Kind = 'requests' | 'cpu' | 'metric';
type Local = LoadSources['locals'][number];

interface Watched {
  readonly app: string;
  readonly process: string;
  readonly targets: Autoscale;
  readonly series: Partial<Record<Kind, LoadSeries>>;
  adds: boolean;
}

/** The last value of a counter. */
interface Reading {
  readonly atMs: number;
  readonly total: number;
  readonly rate: number | null;
}

/** A program needs more CPU while it starts, and counting that would start further instances. */
const warmUpMs = 10_000;
/** nginx buffers its log for 200 ms. */
const logDelayMs = 300;
/** A scraped counter keeps its value between two scrapes. After this time it has really stood still. */
const stillMs = 12_000;
/** Of the load for one instance, for all hosts together. */
const negligibleShare = 0.05;

export class LoadMeter {
  #watched: ReadonlyMap<string, Watched> = new Map();
  #hostCount = 1;
  #lastMs: number | null = null;
  #readySince: ReadonlyMap<string, number> = new Map();
  #readings = new Map<string, Reading>();
  #earlier: ReadonlyMap<string, Reading> = new Map();

  follow(state: AppsState | null): void {
    const watched = new Map<string, Watched>();
    for (const app of appsOf(state)) {
      for (const [process, { autoscale: targets }] of Object.entries(specOf(app, app.release)?.processes ?? {})) {
        if (targets === undefined || !(targets.requests || targets.cpu || targets.metric)) continue;
        const key = `${app.name}/${process}`;
        const known = this.#watched.get(key);
        const source = (each?: Autoscale): string => JSON.stringify({ ...each?.metric, target: 0 });
        const { metric, ...others } = known?.series ?? {};
        const series = { ...others, ...(metric && source(known?.targets) === source(targets) && { metric }) };
        watched.set(key, { app: app.name, process, targets, series, adds: known?.adds ?? false });
      }
    }
    this.#watched = watched;
    this.#hostCount = Math.max(1, Object.keys(state?.hosts ?? {}).length);
    if (watched.size === 0) this.#lastMs = null;
  }

  get isIdle(): boolean {
    return this.#watched.size === 0;
  }

  /** By `APP/PROCESS`. */
  facts(): Readonly<Record<string, ProcessLoad>> | undefined {
    const entries = [...this.#watched].map(([key, { targets, series, adds }]) => {
      const loads = Object.entries(series).filter(([kind, { reported }]) => reported && targets[kind as Kind]);
      const load = Object.fromEntries(loads.map(([kind, { reported }]) => [kind, reported]));
      return [key, { ...load, ...(adds && { adds }) }];
    });
    return this.isIdle ? undefined : Object.fromEntries(entries);
  }

  /** Must be called after each scan. Returns whether the facts have changed. */
  sample(sources: LoadSources, nowMs: number): boolean {
    const lastMs = this.#lastMs;
    this.#lastMs = nowMs;
    // The figures of a clock that was set back would stay for as long as it needs to catch up.
    if (lastMs !== null && nowMs < lastMs)
      this.#watched = new Map([...this.#watched].map(([key, each]) => [key, { ...each, series: {} }]));
    if (lastMs === null || nowMs <= lastMs) return false;
    const ready = sources.locals.filter(
      ({ instance }) => instance.ready && !(instance.kind || instance.stopping || instance.asleep),
    );
    this.#readySince = new Map(ready.map((each) => [keyOf(each), this.#readySince.get(keyOf(each)) ?? nowMs]));
    [this.#earlier, this.#readings] = [this.#readings, new Map()];
    let hasChanged = false;
    for (const watched of this.#watched.values()) {
      const { app, process, targets, series } = watched;
      const add = (kind: Kind, target: number, values: readonly (number | null)[], fromMs = lastMs, toMs = nowMs) => {
        const known = values.filter((each) => each !== null);
        const isHighest = kind === 'metric' && !watched.adds;
        const value = known.reduce((all, each) => (isHighest ? Math.max(all, each) : all + each), 0);
        const negligible = (negligibleShare * target) / this.#hostCount;
        series[kind] ??= new LoadSeries(kind === 'requests');
        if (series[kind].add({ fromMs, toMs, value }, known.length < values.length, negligible)) hasChanged = true;
      };
      const instancesOf = (name: string): readonly Local[] =>
        ready.filter((each) => each.app.name === app && each.instance.process === name);
      const [fromMs, toMs] = [wholeSecond(lastMs), wholeSecond(nowMs)];
      if (targets.requests && toMs > fromMs) {
        const count = sources.requests(app, process, fromMs, toMs);
        add('requests', targets.requests, [count === null ? null : (count * 1000) / (toMs - fromMs)], fromMs, toMs);
      }
      if (targets.cpu) {
        const cores = instancesOf(process).map((each) => this.#cores(each, sources, nowMs));
        add('cpu', targets.cpu, cores);
      }
      if (targets.metric) {
        const { metric } = targets;
        const offering = instancesOf(metric.process ?? process);
        const values = offering.map((each) => this.#value(watched, metric, each, sources.scraped, nowMs));
        add('metric', metric.target, values);
      }
    }
    return hasChanged;
  }

  #isNew(local: Local, nowMs: number): boolean {
    return nowMs - (this.#readySince.get(keyOf(local)) ?? nowMs) < warmUpMs;
  }

  #cores(local: Local, { cpuMicros }: LoadSources, nowMs: number): number | null {
    const micros = cpuMicros(local.app.name, local.name);
    const rate = micros === undefined ? null : this.#rate(keyOf(local), micros / 1e6, nowMs, 0);
    return this.#isNew(local, nowMs) ? 0 : rate;
  }

  #value(
    watched: Watched,
    metric: MetricTarget,
    local: Local,
    all: readonly OwnMetric[],
    nowMs: number,
  ): number | null {
    const { process, index } = local.instance;
    const wanted = Object.entries({ ...metric.labels, app: watched.app, process, index: String(index) });
    const name = scrapedPrefix + metric.name;
    const found = all.filter(
      (each) => each.name === name && wanted.every(([label, value]) => each.labels?.[label] === value),
    );
    const total = found.reduce((sum, { value }) => sum + Number(value), 0);
    const unknown = this.#isNew(local, nowMs) ? 0 : null;
    if (found.length === 0 || !Number.isFinite(total)) return unknown;
    const isCounter = found[0]?.group === scrapedGroups.counter;
    watched.adds = (metric.combine ?? (isCounter ? 'sum' : 'max')) === 'sum';
    if (!isCounter) return Math.max(0, total);
    const key = `${keyOf(local)} ${watched.process} ${name}`;
    return this.#rate(key, total, nowMs, stillMs) ?? (this.#earlier.has(key) ? 0 : unknown);
  }

  /** Per second. An unchanged total keeps the last rate for `patienceMs`. */
  #rate(key: string, total: number, atMs: number, patienceMs: number): number | null {
    const last = this.#earlier.get(key);
    const isSame = last?.total === total && atMs - last.atMs < patienceMs;
    // A lower total follows a restart of the program.
    const rate = last === undefined ? null : (Math.max(0, total - last.total) * 1000) / (atMs - last.atMs);
    const reading = isSame ? last : { atMs, total, rate };
    this.#readings.set(key, reading);
    return reading.rate;
  }
}

function keyOf({ app, name }: Local): string {
  return `${app.name}/${name}`;
}

/** The router counts by seconds. Returns the end of the last one that is complete in its log. */
function wholeSecond(ms: number): number {
  return Math.floor((ms - logDelayMs) / 1000) * 1000;
}
