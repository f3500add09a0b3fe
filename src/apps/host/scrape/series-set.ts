// Turns the samples of one instance into metrics, and limits their number.
import { groupBy } from '../../../base/group-by.ts';
import { scrapedGroups, scrapedPrefix } from '../../../cantal/scraped.ts';
import type { OwnMetric } from '../../../native/scanner.ts';
import { labelsOf, type Sample } from './text-format.ts';

export const maxSeriesOfInstance = 2_000;
/** A series stays in the history for so long after it has ended, and counts until then. */
const keptMs = 3_600_000;
const maxLabels = 30;
const maxCharacters = 1_000;
/** Labels that mean something to the agent. As in Prometheus, the app's own ones get a prefix. */
const reserved = /^(?:app|process|index|host|group|metric|pid|cgroup|node|__.*)$/;

interface Known {
  readonly metric: Omit<OwnMetric, 'value'>;
  seenMs: number;
}

export class SeriesSet {
  readonly #own: Readonly<Record<string, string>>;
  readonly #known = new Map<string, Known>();

  constructor(own: Readonly<Record<string, string>>) {
    this.#own = own;
  }

  get size(): number {
    return this.#known.size;
  }

  /** Known series stay. Of the new ones, at most `room` are added. */
  take(samples: readonly Sample[], nowMs: number, room: number): { metrics: readonly OwnMetric[]; dropped: number } {
    for (const [series, { seenMs }] of this.#known) if (nowMs - seenMs > keptMs) this.#known.delete(series);
    const fresh = samples.filter(({ series }) => !this.#known.has(series) && series.length <= maxCharacters);
    // A metric with endless labels must not displace the others.
    const bySize = [...groupBy(fresh, ({ name }) => name).values()].sort((a, b) => a.length - b.length).flat();
    for (const sample of bySize.slice(0, Math.max(0, Math.min(room, maxSeriesOfInstance - this.size))))
      this.#add(sample);
    const metrics = samples.flatMap(({ series, value }) => {
      const known = this.#known.get(series);
      if (known === undefined) return [];
      known.seenMs = nowMs;
      return [{ ...known.metric, value }];
    });
    return { metrics, dropped: samples.length - metrics.length };
  }

  #add(written: Sample): void {
    // A part of a string would keep the whole answer in memory.
    const series = Buffer.from(written.series).toString();
    const sample = { ...written, series, name: series.slice(0, written.name.length) };
    const pairs = labelsOf(sample).filter(([, value]) => value !== '');
    if (pairs.length > maxLabels) return;
    const labels = Object.fromEntries(
      pairs.map(([name, value]) => [reserved.test(name) ? `exported_${name}` : name, value.replace(/\p{Cc}/gu, ' ')]),
    );
    const group = sample.isCounter ? scrapedGroups.counter : scrapedGroups.gauge;
    const metric = {
      group,
      name: scrapedPrefix + sample.name,
      kind: 'float',
      labels: { ...labels, ...this.#own },
    } as const;
    this.#known.set(series, { metric, seenMs: 0 });
  }
}
