import type { SeriesSource } from '../../cantal/query/source.ts';
import type { TreeStatus } from '../../lithos/tree/status.ts';
import type { OwnMetric } from '../../native/scanner.ts';
import type { AppFacts } from '../model/host-facts.ts';
import type { AppsState } from '../model/state.ts';
import type { Router } from '../router/api.ts';
import type { LocalInstance } from './containers.ts';
import { LoadMeter, type LoadSources } from './load/meter.ts';
import { ResourceMetrics } from './resource-metrics.ts';
import { Scraper } from './scrape/scraper.ts';
import { scrapeTargets } from './scrape/targets.ts';

export interface MeasurementOptions {
  readonly router: Pick<Router, 'requests'>;
  /** The newest scan, from which the memory and CPU of processes are summed. */
  readonly moment?: () => SeriesSource;
  /** Asks for the next pass. */
  readonly onChange: () => void;
}

/** The metrics of the instances, and the load that follows from them. */
export class Measurements {
  readonly #options: MeasurementOptions;
  readonly #resources = new ResourceMetrics();
  readonly #scraper = new Scraper();
  readonly #load = new LoadMeter();

  constructor(options: MeasurementOptions) {
    this.#options = options;
  }

  follow(state: AppsState | null): void {
    this.#load.follow(state);
  }

  watch(locals: readonly LocalInstance[], status: TreeStatus): void {
    this.#scraper.watch(scrapeTargets(locals, status));
  }

  /** Must be called after each scan. */
  take(locals: readonly LocalInstance[], nowMs: number): readonly OwnMetric[] {
    const { router, moment, onChange } = this.#options;
    const source = locals.length === 0 ? undefined : moment?.();
    const resources = source === undefined ? [] : this.#resources.metrics(locals, source);
    const scraped = this.#scraper.metrics();
    if (!this.#load.isIdle) {
      const sources: LoadSources = {
        locals,
        requests: (...question) => router.requests(...question)?.requests ?? null,
        cpuMicros: (app, name) => this.#resources.cpuMicros(app, name),
        scraped,
      };
      if (this.#load.sample(sources, nowMs)) onChange();
    }
    return [...resources, ...scraped];
  }

  load(): AppFacts['load'] {
    return this.#load.facts();
  }

  stop(): void {
    this.#scraper.watch([]);
  }
}
