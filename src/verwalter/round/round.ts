import { isObject, type JsonObject } from '../../base/json.ts';
import { type Output, readOutput } from '../../datacenters/report.ts';
import type { Effect } from '../decide/state.ts';
import type { Member, Peers } from '../ports.ts';
import type { Schedule } from '../schedule/schedule.ts';
import { checkOutput } from '../scheduler/output.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import type { SchedulerSources } from '../scheduler/sources.ts';
import { schedulerInput } from './input.ts';
import type { CollectedMetrics } from './metrics.ts';

/** The data of a round for the status and for `previous` of the next round. */
export interface RoundSummary {
  readonly durationMs: number;
  readonly ok: boolean;
  /** Start time in milliseconds since the epoch. */
  readonly atMs: number;
}

/** One run of the scheduler, from the metrics to the checked schedule. */
export interface RoundResult extends RoundSummary {
  readonly input: JsonObject;
  /** The debug log. After a failure it ends with the error and the traceback. */
  readonly log: string;
  readonly schedulerHash: string;
  readonly outcome:
    | {
        readonly ok: true;
        readonly data: JsonObject;
        readonly hash: string;
        readonly answers: Readonly<Record<string, unknown>>;
        readonly datacenters: Output;
        readonly warnings: readonly string[];
      }
    | { readonly ok: false; readonly error: string };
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
  readonly images?: Readonly<Record<string, readonly string[]>> | undefined;
  readonly hostFacts?: JsonObject | undefined;
  readonly datacenters?: JsonObject | undefined;
  readonly lastKnown: Schedule | null;
  readonly lastRound: RoundSummary | null;
  readonly strictScheduler: boolean;
  readonly strictSchedule: boolean;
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
  const result = await runInput({ ...parts, sources: sources.files, input, hosts });
  return { ...result, atMs, ok: result.outcome.ok, schedulerHash: sources.hash };
}

export interface InputRun {
  readonly runner: Pick<SchedulerRunner, 'run'>;
  readonly sources: SchedulerSources['files'];
  readonly input: JsonObject;
  /** Hosts that the schedule may name; default: the leader and the peers in the input. */
  readonly hosts?: ReadonlySet<string>;
  readonly strictScheduler: boolean;
  readonly strictSchedule: boolean;
}

/** Runs the scheduler on a current or recorded input and checks its output. */
export async function runInput(
  parts: InputRun,
): Promise<Pick<RoundResult, 'input' | 'durationMs' | 'log' | 'outcome'>> {
  const { input, hosts = hostsOf(input) } = parts;
  const run = await parts.runner.run({
    sources: parts.sources,
    input,
    seed: typeof input.seed === 'number' ? Math.trunc(input.seed) : 0,
    strict: parts.strictScheduler,
  });
  const done = { input, durationMs: run.durationMs };
  if (!run.ok) {
    const log = `${run.log}\n${run.message}\n${run.traceback}`;
    return { ...done, log, outcome: { ok: false, error: run.message } };
  }
  const { output: datacenters, problems } = readOutput(run.datacenters);
  const output = checkOutput(run.text ?? '', hosts, {
    warnings: [...run.warnings, ...problems],
    strict: parts.strictSchedule,
  });
  return { ...done, log: run.log, outcome: output.ok ? { ...output, answers: run.answers, datacenters } : output };
}

/** Short names of the leader and its peers in the input. */
export function hostsOf(input: JsonObject): ReadonlySet<string> {
  const hosts = new Set<string>();
  if (typeof input.current_host === 'string') hosts.add(input.current_host);
  for (const peer of Object.values(isObject(input.peers) ? input.peers : {})) {
    if (isObject(peer) && typeof peer.hostname === 'string') hosts.add(peer.hostname);
  }
  return hosts;
}
