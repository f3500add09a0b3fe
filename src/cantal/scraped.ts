// How cantal names the metrics that apps offer in Prometheus' text format.
import type { Labels } from './query/dataset.ts';

/** Keeps them apart from the metrics of the host. */
export const scrapedPrefix = 'scraped.';

/** Their values have fractions, which cantal's counters cannot hold. So the label `group` tells the type. */
export const scrapedGroups = { counter: 'scraped.counter', gauge: 'scraped.gauge' } as const;

export function isScraped({ group }: Labels): boolean {
  return group === scrapedGroups.counter || group === scrapedGroups.gauge;
}

/** PromQL uses the app's own name, unless it could be mistaken for a metric of the agent. */
export function promqlNameOf(metric: string): string {
  const own = metric.slice(scrapedPrefix.length);
  return own === 'up' || own.startsWith('cantal_') ? `exported_${own}` : own;
}
