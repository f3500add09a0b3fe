// The built-in rules for the requests of apps. PromQL would read minutes of samples for each idle app, and could not
// keep the usual response time while an app is slow.
import { advice, stellwerk } from '../../base/advice.ts';
import type { SeriesSource } from '../query/source.ts';
import type { BuiltInRule, Match } from './rule.ts';
import { type Interval, noTraffic, type Traffic, trafficAfter } from './traffic.ts';

interface TrafficRule extends BuiltInRule {
  readonly match: (app: string, traffic: Traffic) => Match | null;
}

const rules: readonly TrafficRule[] = [
  {
    name: 'app-errors',
    expr: '# in 5 minutes, at least 10 requests of an app and more than 5 % get a status of 500 or more',
    forMs: 30_000,
    severity: 'error',
    message: '{{ $labels.app }} answers {{ $value | humanizePercentage }} of its requests with a status of 500 or more',
    advice: advice`Read its log: ${stellwerk('logs', '{{ $labels.app }}')}. A move or a restart in the last 5 minutes counts too: ${stellwerk('events', '{{ $labels.app }}')}. If the release that serves now caused it: ${stellwerk('rollback', '{{ $labels.app }}')}`,
    match: (app, { errorShare }) => (errorShare === null ? null : { labels: { app }, value: errorShare }),
  },
  {
    name: 'app-slow',
    expr: '# the requests of an app take 3 times as long as usual, and at least 300 ms longer',
    forMs: 120_000,
    severity: 'warning',
    message: '{{ $labels.app }} needs {{ $value }} ms for a request, more than twice as long as usual',
    advice: 'Compare its response time with its releases, its CPU and the services that it uses.',
    match: (app, { slow }) => (slow === null ? null : { labels: { app }, value: slow.meanMs }),
  },
];

export const trafficRules: readonly BuiltInRule[] = rules.map(({ match: _, ...rule }) => rule);

const fields = { 'http.requests': 'requests', 'http.errors': 'errors', 'http.time': 'timeMs' } as const;

/** A counter of the router for one process. */
interface Counter {
  readonly id: number;
  readonly app: string;
  readonly field: (typeof fields)[keyof typeof fields];
  /** Null: not read yet. */
  value: number | null;
}

/** Both rules are evaluated within this time, and use one reading. */
const sameReadingMs = 1_000;

/** Returns a function that evaluates one of these rules, and returns null for any other expression. */
export function trafficEvaluator(): (expression: string, source: SeriesSource) => readonly Match[] | null {
  const apps = new Map<string, Traffic>();
  let counters: ReadonlyMap<string, Counter> = new Map();
  let [revision, readMs] = [-1, -Infinity];

  function read(source: SeriesSource, nowMs: number): void {
    if (revision !== source.index.revision()) {
      [revision, counters] = [source.index.revision(), countersIn(source, counters)];
      const routed = new Set([...counters.values()].map(({ app }) => app));
      for (const app of apps.keys()) if (!routed.has(app)) apps.delete(app);
    }
    const added = growthOf(counters.values(), source, nowMs);
    for (const app of added.keys()) if (!apps.has(app)) apps.set(app, noTraffic);
    for (const [app, traffic] of apps) {
      const interval = added.get(app) ?? null;
      if (interval !== null || traffic.recent.length > 0) apps.set(app, trafficAfter(traffic, interval, nowMs));
    }
  }

  return (expression, source) => {
    const rule = rules.find(({ expr }) => expr === expression);
    if (rule === undefined) return null;
    const nowMs = source.scanTimes[0] ?? 0;
    if (Math.abs(nowMs - readMs) >= sameReadingMs) {
      readMs = nowMs;
      read(source, nowMs);
    }
    return [...apps].flatMap(([app, traffic]) => rule.match(app, traffic) ?? []);
  };
}

function countersIn({ index }: SeriesSource, before: ReadonlyMap<string, Counter>): ReadonlyMap<string, Counter> {
  const found = new Map<string, Counter>();
  for (const [metric, field] of Object.entries(fields)) {
    for (const id of index.withLabel('metric', metric)) {
      const { group, app, process, pid } = index.labels(id) ?? {};
      // A program can export the same labels, but its series have a pid.
      if (group !== 'http' || app === undefined || pid !== undefined) continue;
      const key = `${id} ${app} ${process} ${field}`;
      found.set(key, before.get(key) ?? { id, app, field, value: null });
    }
  }
  return found;
}

/** Stores the new values in the counters. The result has only the apps that had requests. */
function growthOf(counters: Iterable<Counter>, source: SeriesSource, endMs: number): ReadonlyMap<string, Interval> {
  const added = new Map<string, Interval>();
  for (const counter of counters) {
    const { id, app, field, value: before } = counter;
    // The counters of requests come first.
    if (field !== 'requests' && before !== null && !added.has(app)) continue;
    const tip = source.tip(id);
    if (tip === null) continue;
    counter.value = Number(tip);
    if (before === null || counter.value === before) continue;
    const sum = added.get(app) ?? { endMs, requests: 0, errors: 0, timeMs: 0 };
    added.set(app, { ...sum, [field]: sum[field] + counter.value - (counter.value < before ? 0 : before) });
  }
  return new Map([...added].filter(([, { requests }]) => requests > 0));
}
