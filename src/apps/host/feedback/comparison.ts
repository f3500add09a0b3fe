// Keeps the samples of the instances of one process.
import { stickyAddresses } from '../../../lithos/doors/api.ts';
import type { ComparisonFacts, InstanceAnswers } from '../../model/feedback.ts';
import { type Sample, slowMs } from '../../router/samples.ts';

const kept = { samples: 100, ms: 300_000 } as const;
/** A sample needs a connection of its own, so a busy app gives only this many for each instance and second. */
const samplesPerSecond = 5;

export class Comparison {
  readonly #byInstance: Map<string, readonly Sample[]>;
  readonly #sinceMs: number;
  readonly names: readonly string[];

  /** `names` is in the order of `sampled` of the door. Before `sinceMs`, its addresses may have led elsewhere. */
  constructor(names: readonly string[], sinceMs: number) {
    this.names = names;
    this.#sinceMs = sinceMs;
    this.#byInstance = new Map(names.map((name) => [name, []]));
  }

  /** Equally many for each instance. */
  addresses(requestsPerSecond: number): readonly string[] {
    const max = Math.floor(stickyAddresses.length / this.names.length);
    const each = Math.min(max, Math.ceil((stickyAddresses.length * samplesPerSecond) / requestsPerSecond));
    return stickyAddresses.slice(0, Math.max(1, each) * this.names.length);
  }

  add(samples: readonly Sample[], nowMs: number): void {
    const oldestMs = Math.max(this.#sinceMs, nowMs - kept.ms);
    for (const [index, name] of this.names.entries()) {
      const own = samples.filter(({ address }) => stickyAddresses.indexOf(address) % this.names.length === index);
      const all = [...(this.#byInstance.get(name) ?? []), ...own].filter(({ startMs }) => startMs >= oldestMs);
      this.#byInstance.set(name, all.slice(-kept.samples));
    }
  }

  /** Null while the instances are alike, so that they cause no rounds. The scheduler's rule is stricter. */
  facts(): ComparisonFacts | null {
    const entries = [...this.#byInstance].flatMap(([name, all]) => (all[0] ? [[name, summaryOf(all)] as const] : []));
    const all = entries.map(([, each]) => each);
    const minShare = Math.min(...all.map(({ failed, requests }) => failed / requests));
    const minMs = Math.min(...all.map(({ median_ms }) => median_ms));
    const differs = ({ requests, failed, median_ms }: InstanceAnswers): boolean =>
      (failed >= 3 && failed / requests >= Math.max(0.15, 2 * minShare)) || median_ms >= Math.max(slowMs, 3 * minMs);
    return all.some(differs) ? { since: this.#sinceMs, instances: Object.fromEntries(entries) } : null;
  }
}

function summaryOf(samples: readonly Sample[]): InstanceAnswers {
  const times = samples.map(({ timeMs }) => timeMs).sort((a, b) => a - b);
  const failed = samples.filter(({ hasFailed }) => hasFailed).length;
  return { requests: samples.length, failed, median_ms: times[times.length >> 1] ?? 0 };
}
