// Decides for which processes the router of this host compares the instances.
import type { ComparisonFacts } from '../../model/feedback.ts';
import { type AppState, type AppsState, appsOf } from '../../model/state.ts';
import { type Answers, sampleFile } from '../../router/samples.ts';
import { Comparison } from './comparison.ts';

/** Counts fade with this time constant. */
const fadeMs = 60_000;
const minTroubles = { count: 5, share: 0.01 } as const;
const calmMs = 120_000;
/** The tree gets a new door table in much less time, and the log has whole seconds. */
const switchMs = 2_000;

interface Watch {
  readonly app: string;
  readonly process: string;
  readonly door: number;
  /** Empty while the instances cannot be compared. */
  readonly names: readonly string[];
  requests: number;
  troubles: number;
  perSecond: number;
  troubledMs: number;
  comparison: Comparison | null;
}

/** Another host selects its instances by their position, which is certain only while all of them serve. */
function comparable(app: AppState, process: string, dead: ReadonlyMap<string, unknown>): readonly string[] {
  const isSticky = Object.values(app.specs).some(({ router }) => router?.sticky);
  const all = Object.entries(app.instances).filter(([, each]) => each.process === process && !each.kind);
  const isSteady = all.every(
    ([, { ready, port, leaving, failing, asleep, host }]) =>
      ready && port && !leaving && !failing && !asleep && !dead.has(host),
  );
  const isUpdating = app.updates[0]?.outcome === 'running';
  return isSticky || isUpdating || !isSteady || all.length < 2 ? [] : all.map(([name]) => name).sort();
}

export class Sampler {
  #watches = new Map<string, Watch>();
  #lastMs = 0;

  follow(state: AppsState | null, dead: ReadonlyMap<string, unknown>): void {
    const before = this.#watches;
    this.#watches = new Map();
    for (const app of appsOf(state)) {
      for (const [process, door] of Object.entries(app.doors)) {
        if ((app.processes[process]?.wanted ?? 0) < 2) continue;
        const [key, names] = [`${app.name}/${process}`, comparable(app, process, dead)];
        const known = before.get(key) ?? { requests: 0, troubles: 0, perSecond: 0, troubledMs: 0, comparison: null };
        const comparison = known.comparison?.names.join() === names.join() ? known.comparison : null;
        this.#watches.set(key, { ...known, app: app.name, process, door, names, comparison });
      }
    }
  }

  /** Returns whether a comparison has begun or ended. */
  step(take: (app: string, process: string) => Answers | null, nowMs: number): boolean {
    const elapsedMs = Math.max(1, nowMs - this.#lastMs);
    const fading = Math.exp(-elapsedMs / fadeMs);
    this.#lastMs = nowMs;
    let hasChanged = false;
    for (const watch of this.#watches.values()) {
      const { requests = 0, troubles = 0, samples = [] } = take(watch.app, watch.process) ?? {};
      watch.requests = watch.requests * fading + requests;
      watch.troubles = watch.troubles * fading + troubles;
      watch.perSecond = (1000 * requests) / elapsedMs;
      const min = Math.max(minTroubles.count, minTroubles.share * watch.requests);
      if (troubles > 0 && watch.troubles >= min) watch.troubledMs = nowMs;
      const isWanted = watch.names.length > 0 && nowMs - watch.troubledMs < calmMs;
      if (isWanted !== (watch.comparison !== null)) {
        watch.comparison = isWanted ? new Comparison(watch.names, nowMs + switchMs) : null;
        hasChanged = true;
      }
      watch.comparison?.add(samples, nowMs);
    }
    return hasChanged;
  }

  /** The names of the compared instances, by door. */
  doors(): ReadonlyMap<number, readonly string[]> {
    return new Map(
      [...this.#watches.values()].flatMap(({ door, names, comparison }) => (comparison ? [[door, names]] : [])),
    );
  }

  files(): readonly string[] {
    return [...this.#watches.values()].flatMap(
      ({ door, comparison, perSecond }) => comparison?.addresses(perSecond).map((each) => sampleFile(door, each)) ?? [],
    );
  }

  /** By `APP/PROCESS`. */
  facts(): Readonly<Record<string, ComparisonFacts>> | undefined {
    const found = [...this.#watches].flatMap(([key, { comparison }]) => {
      const facts = comparison?.facts();
      return facts ? [[key, facts] as const] : [];
    });
    return found.length === 0 ? undefined : Object.fromEntries(found);
  }
}
