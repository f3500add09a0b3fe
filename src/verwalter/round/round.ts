import type { JsonObject } from '../../base/json.ts';
import type { Effect } from '../decide/state.ts';
import type { Narrowed } from '../policy.ts';
import type { Member, Peers } from '../ports.ts';
import type { Schedule } from '../schedule/schedule.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import type { SchedulerSources } from '../scheduler/sources.ts';
import { schedulerInput } from './input.ts';
import type { CollectedMetrics } from './metrics.ts';
import { runNarrowed } from './narrow-round.ts';
import { type InputResult, runInput } from './run-input.ts';

/** The data of a round for the status and for `previous` of the next round. */
export interface RoundSummary {
  readonly durationMs: number;
  readonly ok: boolean;
  /** Start time in milliseconds since the epoch. */
  readonly atMs: number;
}

/** One run of the scheduler, from the metrics to the checked schedule. */
export interface RoundResult extends RoundSummary, InputResult {
  readonly schedulerHash: string;
}

export interface RoundParts {
  readonly effect: Extract<Effect, { kind: 'start-round' }>;
  readonly sources: SchedulerSources;
  readonly runner: Pick<SchedulerRunner, 'run'>;
  readonly self: Peers['self'];
  /** As they are after the metrics have arrived. */
  readonly members: readonly Member[];
  readonly metrics: CollectedMetrics;
  readonly runtime: JsonObject;
  readonly drained: Readonly<Record<string, string>>;
  readonly outdated?: Readonly<Record<string, string>> | undefined;
  readonly images?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly hostFacts?: JsonObject | undefined;
  readonly datacenters?: JsonObject | undefined;
  readonly lastKnown: Schedule | null;
  readonly lastRound: RoundSummary | null;
  readonly strictScheduler: boolean;
  readonly strictSchedule: boolean;
  /** Only for the included scheduler. */
  readonly narrow?: ((input: JsonObject) => Narrowed | null) | undefined;
}

export async function performRound(parts: RoundParts): Promise<RoundResult> {
  const { effect, sources, self, members, metrics, lastKnown, lastRound } = parts;
  const atMs = Date.now();
  const input = schedulerInput({
    nowMs: atMs,
    self,
    epoch: effect.epoch,
    reason: effect.reason,
    members,
    parents: effect.parents,
    parentsMeta: effect.parentsMeta,
    actions: effect.actions,
    runtime: parts.runtime,
    drained: parts.drained,
    outdated: parts.outdated,
    images: parts.images,
    hosts: parts.hostFacts,
    datacenters: parts.datacenters,
    metrics: metrics.metrics,
    metricsCollectedAtMs: metrics.collectedAtMs,
    metricsMissing: metrics.missing,
    previous:
      lastKnown === null || lastRound === null
        ? null
        : { hash: lastKnown.hash, timestamp: lastKnown.timestamp, durationMs: Math.round(lastRound.durationMs) },
  });
  const hosts = new Set([self.hostname, ...members.map((member) => member.hostname)]);
  const run = { ...parts, sources: sources.files, input, hosts };
  const result = await (parts.narrow ? runNarrowed(run, parts.narrow(input)) : runInput(run));
  return { ...result, atMs, ok: result.outcome.ok, schedulerHash: sources.hash };
}
