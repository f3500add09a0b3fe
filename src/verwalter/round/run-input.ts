import { isObject, type JsonObject } from '../../base/json.ts';
import { type Output, readOutput } from '../../datacenters/report.ts';
import { presentSchedulerInput } from '../../formats/apps-state.ts';
import type { ExceededLimit } from '../../formats/recording.ts';
import { NewerFormat } from '../../formats/table.ts';
import type { SchedulerRun } from '../scheduler/engine.ts';
import { checkOutput } from '../scheduler/output.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import type { SchedulerSources } from '../scheduler/sources.ts';

export interface InputResult {
  readonly input: JsonObject;
  readonly durationMs: number;
  /** The debug log. After a failure it ends with the error and the traceback. */
  readonly log: string;
  readonly outcome:
    | {
        readonly ok: true;
        readonly data: JsonObject;
        readonly hash: string;
        readonly answers: JsonObject;
        readonly datacenters: Output;
        readonly warnings: readonly string[];
      }
    | ({ readonly ok: false } & RoundFailure);
}

export interface RoundFailure {
  readonly error: string;
  readonly limit?: ExceededLimit | undefined;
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

/** Runs the scheduler on a current or recorded input and checks its output. The result has the input as it was stored. */
export async function runInput(parts: InputRun): Promise<InputResult> {
  const { input, hosts = hostsOf(input) } = parts;
  let present: JsonObject;
  try {
    present = presentSchedulerInput(input);
  } catch (error) {
    // A failed round leaves the schedule as it is.
    if (!(error instanceof NewerFormat)) throw error;
    return { input, durationMs: 0, log: error.message, outcome: { ok: false, error: error.message } };
  }
  const run = await parts.runner.run({
    sources: parts.sources,
    input: present,
    seed: typeof input.seed === 'number' ? Math.trunc(input.seed) : 0,
    strict: parts.strictScheduler,
  });
  const done = { input, durationMs: run.durationMs };
  if (!run.ok) {
    const log = `${run.log}\n${run.message}\n${run.traceback}`;
    return { ...done, log, outcome: { ok: false, ...failureOf(run) } };
  }
  const { output: datacenters, problems } = readOutput(run.datacenters);
  const output = checkOutput(run.text ?? '', hosts, {
    warnings: [...run.warnings, ...problems],
    strict: parts.strictSchedule,
  });
  return { ...done, log: run.log, outcome: output.ok ? { ...output, answers: run.answers, datacenters } : output };
}

export function failureOf({ kind, message }: Extract<SchedulerRun, { ok: false }>): RoundFailure {
  return { error: message, ...((kind === 'time' || kind === 'memory') && { limit: kind }) };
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
