import type { Schema } from '../../config/schema.ts';
import { countMoves, type Move, type MoveCounts } from '../schedule/diff.ts';
import { SimulatedLinks } from './links.ts';
import type { Plan, PlanEvent } from './plan.ts';
import { SimulatedSite, type SiteOptions } from './site.ts';

export interface SimulateOptions extends SiteOptions {
  /** Unused if the plan has data centres. */
  readonly nodes: number;
  readonly durationMs: number;
  /** Called after each round. */
  readonly progress?: (done: number, all: number) => void;
}

/** `datacenter` is absent if the plan has none. */
export type Happening = { readonly atMs: number; readonly datacenter?: string } & (
  | { readonly kind: 'event'; readonly event: PlanEvent; readonly ends: boolean }
  | { readonly kind: 'leader'; readonly hostname: string | null }
  | { readonly kind: 'moves'; readonly round: number; readonly moves: readonly Move[] }
  /** The schedule's `changes`. Only with data centres, where many decisions move no instance, and in added simulations. */
  | { readonly kind: 'changes'; readonly round: number; readonly changes: readonly string[] }
  | { readonly kind: 'failed'; readonly round: number; readonly error: string }
);

export interface Simulated {
  readonly rounds: number;
  readonly failed: number;
  /** Number of rounds that changed the schedule. */
  readonly differing: number;
  readonly moves: MoveCounts;
  readonly elections: number;
  readonly schedulerMs: number;
  readonly warnings: readonly string[];
}

/** A simulation of the included scheduler that the caller adds. It plays the plans that have `key`. */
export interface AddedSimulation<Settings = unknown, Result extends Simulated = Simulated> {
  readonly key: string;
  readonly schema: Schema<Settings>;
  /** What its progress counts. */
  readonly unit: string;
  /** `folder` has the files of the plan. It throws before it returns if one of them is wrong. */
  play(options: SimulateOptions, settings: Settings, folder: string): AsyncGenerator<Happening, Result>;
  /** It precedes the summary. */
  resultText(result: Result): string;
}

/** Matches a leader's pause between rounds. A virtual round takes no time. */
const roundMs = 5000;

export function* eventsAt({ events }: Plan, atMs: number, stepMs: number): Generator<Happening> {
  const isNow = (ms: number): boolean => ms > atMs - stepMs && ms <= atMs;
  for (const event of events) {
    if (isNow(event.value.at)) yield { kind: 'event', atMs, event, ends: false };
    if (event.tag !== 'Action' && isNow(event.value.at + event.value.for))
      yield { kind: 'event', atMs, event, ends: true };
  }
}

/** Runs the scheduler through the plan and yields events in order. The same options give the same events. */
export async function* simulate(options: SimulateOptions): AsyncGenerator<Happening, Simulated> {
  const { plan, durationMs, seed } = options;
  const named = [...plan.datacenters].map(([name, { nodes }]) => new SimulatedSite(name, nodes, options));
  const sites = named.length > 0 ? named : [new SimulatedSite(null, options.nodes, options)];
  const links = new SimulatedLinks(plan, sites, seed);
  const rounds = Math.floor(durationMs / roundMs);
  const counts = { started: 0, stopped: 0, moved: 0, changed: 0 };
  const warnings = new Set<string>();
  const failures = new Map<SimulatedSite, string>();
  let [failed, differing, schedulerMs] = [0, 0, 0];

  for (let round = 1; round <= rounds; round++) {
    const atMs = (round - 1) * roundMs;
    yield* eventsAt(plan, atMs, roundMs);
    options.progress?.(round, rounds);
    links.network.runTo(atMs);
    for (const site of sites) {
      const where = site.name === null ? { atMs } : { atMs, datacenter: site.name };
      const leader = site.leader;
      const view = site.advance(atMs - roundMs, atMs);
      if (site.leader !== leader) yield { kind: 'leader', ...where, hostname: site.leader };
      const datacenters = links.input(site, view);
      if (view === null) continue;
      const result = await site.round(view, atMs, { datacenters });
      schedulerMs += result.durationMs;
      if (!result.ok) {
        failed++;
        if (failures.get(site) !== result.error) yield { kind: 'failed', ...where, round, error: result.error };
        failures.set(site, result.error);
        continue;
      }
      failures.delete(site);
      links.publish(site, view, result.datacenters);
      for (const warning of result.warnings) if (warnings.size < 20) warnings.add(warning);
      const { moves } = result;
      if (moves === null) continue;
      differing++;
      const said = site.name === null ? null : site.last?.data.changes;
      if (Array.isArray(said) && said.length > 0) yield { kind: 'changes', ...where, round, changes: said.map(String) };
      const own = countMoves(moves);
      for (const kind of ['started', 'stopped', 'moved', 'changed'] as const) counts[kind] += own[kind];
      if (moves.length > 0) yield { kind: 'moves', ...where, round, moves };
    }
  }
  const asked = new Set(sites.flatMap((site) => [...site.asked]));
  for (const rule of plan.metrics.keys())
    if (!asked.has(rule)) warnings.add(`the plan has metrics of ${rule}, but no schedule asked for such a rule`);
  for (const rule of asked)
    if (!plan.metrics.has(rule)) warnings.add(`the plan has no metrics of ${rule}: the scheduler got none`);
  const elections = sites.reduce((sum, site) => sum + site.elections, 0);
  return { rounds, failed, differing, moves: counts, elections, schedulerMs, warnings: [...warnings] };
}
