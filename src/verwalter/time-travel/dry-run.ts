import type { JsonObject } from '../../base/json.ts';
import type { RecordedRound, RoundHead } from '../recording/recorded-round.ts';
import { hasSchedule, inputToReplay } from '../replay/compare.ts';
import type { RoundResult } from '../round/round.ts';
import { type RoundFailure, runInput } from '../round/run-input.ts';
import { diffSchedules, type Move } from '../schedule/diff.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import type { SchedulerSources } from '../scheduler/sources.ts';

// Tests a new scheduler with recorded rounds of the leader before it decides anything.

export interface DryRunResult {
  /** Number of rounds run. It is lower than requested if time ran out. */
  readonly rounds: number;
  readonly failed: readonly (RoundFailure & { readonly id: number; readonly timestamp: number })[];
  /** Number of rounds whose schedule differs from the recorded one. */
  readonly changedRounds: number;
  /** The moves of the newest round, which would happen if this scheduler went live now. */
  readonly moves: readonly Move[];
}

export interface DryRunOptions {
  /** Newest first, so that the oldest are skipped if time runs out. */
  readonly rounds: AsyncIterable<RecordedRound> | Iterable<RecordedRound>;
  readonly sources: SchedulerSources['files'];
  readonly runner: Pick<SchedulerRunner, 'run'>;
  readonly strictScheduler: boolean;
  readonly strictSchedule: boolean;
  /** Current metadata. A round that fails with the recorded metadata is retried with this. */
  readonly runtime?: JsonObject;
  /** No round begins later than this. */
  readonly budgetMs: number;
  readonly nowMs: () => number;
  /** Ends at the first round that fails. */
  readonly untilFailed?: boolean;
}

export async function dryRun(options: DryRunOptions): Promise<DryRunResult> {
  const started = options.nowMs();
  const failed: DryRunResult['failed'][number][] = [];
  let rounds = 0;
  let changedRounds = 0;
  let moves: readonly Move[] | null = null;
  for await (const round of options.rounds) {
    if (rounds > 0 && options.nowMs() - started > options.budgetMs) break;
    rounds++;
    const outcome = await runRecorded(options, round);
    if (!outcome.ok) {
      const { ok: _, ...failure } = outcome;
      failed.push({ id: round.id, timestamp: round.timestamp, ...failure });
      if (options.untilFailed === true) break;
      continue;
    }
    if (!hasSchedule(round, outcome)) changedRounds++;
    moves ??= diffSchedules(round.output ?? {}, outcome.data);
  }
  return { rounds, failed, changedRounds, moves: moves ?? [] };
}

async function runRecorded(options: DryRunOptions, round: RecordedRound): Promise<RoundResult['outcome']> {
  const { outcome } = await runInput({ ...options, input: inputToReplay(round) });
  if (outcome.ok || options.runtime === undefined) return outcome;
  if (JSON.stringify(options.runtime) === JSON.stringify(round.input.runtime)) return outcome;
  // A new scheduler may depend on metadata that was deployed with it.
  const again = await runInput({ ...options, input: { ...inputToReplay(round), runtime: options.runtime } });
  return again.outcome.ok ? again.outcome : outcome;
}

/** How many recent rounds, and how many recent rounds with changes, a new scheduler must pass. */
const trialRounds = 10;

/** Selects the rounds for the trial. A round that failed when recorded need not succeed now. */
export function trialIds(heads: readonly RoundHead[], sinceMs: number): readonly number[] {
  const good = heads.filter(({ ok, timestamp }) => ok && timestamp >= sinceMs);
  const ids = new Set([...good.slice(-trialRounds), ...good.filter(({ changed }) => changed).slice(-trialRounds)]);
  return [...ids].map(({ id }) => id);
}

export function refusalOf({ failed: [first] }: DryRunResult): RoundFailure | null {
  if (first === undefined) return null;
  const error =
    `${first.error} (in a dry run over the recorded round ${first.id} of ${new Date(first.timestamp).toISOString()}; ` +
    'the previous scheduler stays; `stellwerk verwalter replay` shows it)';
  return { error, limit: first.limit };
}
