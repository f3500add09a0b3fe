import type { OwnMetric } from '../../native/scanner.ts';
import { PathCounts } from './path-counts.ts';

/** The label `group` of these metrics. Readers of the group `http` take all of its series. */
export const detailGroup = 'http.detail';
/** The upper bounds of the buckets of response times. */
const boundsMs = [
  2,
  5,
  10,
  20,
  35,
  50,
  75,
  100,
  150,
  250,
  400,
  600,
  1_000,
  1_500,
  2_500,
  5_000,
  10_000,
  30_000,
  Infinity,
];

/** Status classes, response times and paths of one process. It has no series until its first request. */
export class RequestDetails {
  readonly #classes = new Map<number, number>();
  readonly #buckets = boundsMs.map(() => 0);
  readonly #paths = new PathCounts();

  /** `request` is `METHOD PATH`. */
  add(second: number, request: string | null, status: number, timeMs: number): void {
    const digit = Math.floor(status / 100);
    if (digit >= 1 && digit <= 5) this.#classes.set(digit, (this.#classes.get(digit) ?? 0) + 1);
    // The lifetime of a WebSocket is not a response time.
    if (status === 101) return;
    const bucket = boundsMs.findIndex((bound) => timeMs <= bound);
    this.#buckets[bucket] = (this.#buckets[bucket] ?? 0) + 1;
    this.#paths.add(second, request, status, timeMs);
  }

  metrics(own: Readonly<Record<string, string>>): readonly OwnMetric[] {
    if (this.#classes.size === 0) return [];
    const counter = (name: string, labels: Readonly<Record<string, string>>, value: number): OwnMetric => ({
      group: detailGroup,
      kind: 'counter',
      name,
      labels: { ...own, ...labels },
      value,
    });
    let below = 0;
    return [
      ...Array.from(this.#classes, ([digit, count]) => counter('http.responses', { status: `${digit}xx` }, count)),
      ...boundsMs.map((bound, index) => {
        below += this.#buckets[index] ?? 0;
        return counter('http.duration.bucket', { le: bound === Infinity ? '+Inf' : String(bound) }, below);
      }),
      ...this.#paths
        .counts()
        .flatMap(([path, { requests, errors, timeMs }]) => [
          counter('http.path.requests', { path }, requests),
          counter('http.path.time', { path }, timeMs),
          ...(errors > 0 ? [counter('http.path.errors', { path }, errors)] : []),
        ]),
    ];
  }
}
