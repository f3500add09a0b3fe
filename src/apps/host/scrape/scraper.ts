// Reads the metrics that instances offer. Without such instances it has no timer.
import { type Repeater, repeater } from '../../../base/repeater.ts';
import type { OwnMetric } from '../../../native/scanner.ts';
import { requestText, type ScrapeAddress } from './request.ts';
import { maxSeriesOfInstance, SeriesSet } from './series-set.ts';
import { parseSamples } from './text-format.ts';

export interface ScrapeTarget {
  /** Without the release, so that a later instance with the same index continues the series. */
  readonly labels: { readonly app: string; readonly process: string; readonly index: string };
  readonly release: number;
  /** Null: the instance is not ready. */
  readonly at: ScrapeAddress | { readonly problem: string } | null;
}

export interface ScrapeLimits {
  readonly everyMs: number;
  readonly timeoutMs: number;
  readonly maxSeriesOfHost: number;
}

interface Scrape {
  target: ScrapeTarget;
  readonly series: SeriesSet;
  readonly loop: Repeater;
  metrics: readonly OwnMetric[];
  reason: string | null;
}

export const usualLimits: ScrapeLimits = { everyMs: 5_000, timeoutMs: 4_000, maxSeriesOfHost: 20_000 };
/** An instance is asked less often if reading its answers would take more than this share of the agent's time. */
const maxShareOfTime = 0.01;
const longestPauseMs = 60_000;

export class Scraper {
  readonly #limits: ScrapeLimits;
  readonly #scrapes = new Map<string, Scrape>();

  constructor(limits = usualLimits) {
    this.#limits = limits;
  }

  watch(targets: readonly ScrapeTarget[]): void {
    // During an update, two instances have the same labels. The newest ready one counts.
    const rank = ({ at }: ScrapeTarget) => Number(at !== null);
    const sorted = targets.toSorted((a, b) => rank(a) - rank(b) || a.release - b.release);
    const wanted = new Map(sorted.map((target) => [Object.values(target.labels).join('/'), target]));
    for (const [key, { target, loop }] of this.#scrapes) {
      if (wanted.get(key)?.release === target.release) continue;
      loop.stop();
      this.#scrapes.delete(key);
    }
    for (const [key, target] of wanted) {
      const scrape = this.#scrapes.get(key) ?? this.#create(target);
      const isDue = target.at !== null && (!this.#scrapes.has(key) || scrape.target.at === null);
      this.#scrapes.set(key, scrape);
      scrape.target = target;
      if (isDue) scrape.loop.wake();
    }
  }

  metrics(): readonly OwnMetric[] {
    return [...this.#scrapes.values()].flatMap(({ target, metrics }) => (target.at === null ? [] : metrics));
  }

  #create(target: ScrapeTarget): Scrape {
    const loop = repeater(
      () => this.#scrape(scrape),
      (problem) => this.#note(scrape, [], problem),
    );
    const scrape: Scrape = { target, series: new SeriesSet(target.labels), loop, metrics: [], reason: null };
    return scrape;
  }

  /** Returns the pause until the next time. */
  async #scrape(scrape: Scrape): Promise<number | null> {
    const { at } = scrape.target;
    if (at === null) {
      scrape.metrics = [];
      return null;
    }
    const answer = 'problem' in at ? at : await requestText(at, this.#limits.timeoutMs);
    const [startMs, usage] = [performance.now(), process.cpuUsage()];
    const subject = 'problem' in at ? '' : `GET ${at.path} on port ${at.port} `;
    if (typeof answer === 'string') this.#read(scrape, answer, subject);
    else this.#note(scrape, [], subject + answer.problem);
    // The elapsed time includes waits for a processor on a busy host, and the CPU time includes other threads.
    const { user, system } = process.cpuUsage(usage);
    const costMs = Math.min(performance.now() - startMs, (user + system) / 1000);
    return Math.max(this.#limits.everyMs, Math.min(longestPauseMs, costMs / maxShareOfTime));
  }

  #read(scrape: Scrape, text: string, subject: string): void {
    const samples = parseSamples(text);
    if ('badLine' in samples) {
      this.#note(scrape, [], `${subject}is not in Prometheus' text format (line ${samples.badLine})`);
      return;
    }
    const { maxSeriesOfHost } = this.#limits;
    const room = maxSeriesOfHost - [...this.#scrapes.values()].reduce((sum, { series }) => sum + series.size, 0);
    const { metrics, dropped } = scrape.series.take(samples, performance.now(), room);
    const limits = `${maxSeriesOfInstance} an hour for an instance, ${maxSeriesOfHost} for a host`;
    this.#note(
      scrape,
      metrics,
      dropped === 0 ? null : `${subject}has too many or too long series (limit: ${limits})`,
      dropped,
    );
  }

  /** `dropped` is null if nothing could be read. */
  #note(scrape: Scrape, metrics: readonly OwnMetric[], reason: string | null, dropped: number | null = null): void {
    // The reason is a label, so changing numbers in it would make new series without end.
    if (reason?.replace(/\d+/g, '') !== scrape.reason?.replace(/\d+/g, '')) scrape.reason = reason;
    const { labels } = scrape.target;
    const own = { group: 'scrape', kind: 'integer', labels } as const;
    scrape.metrics = [
      { ...own, name: 'scrape.up', value: Number(dropped !== null) },
      { ...own, name: 'scrape.series', value: metrics.length },
      { ...own, name: 'scrape.dropped', value: dropped ?? 0 },
      ...(scrape.reason === null
        ? []
        : [{ ...own, name: 'scrape.problem', labels: { ...labels, reason: scrape.reason }, value: 1 }]),
      ...metrics,
    ];
  }
}
