import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { JsonObject } from '../../base/json.ts';
import { runInput } from '../round/run-input.ts';
import { diffSchedules, type Move } from '../schedule/diff.ts';
import type { Library } from '../scheduler/library.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import { readTree, type SchedulerSources } from '../scheduler/sources.ts';

/** The decision of a second scheduler, which is never applied. */
export interface ShadowStatus {
  /** Hash of its source tree; null if that is unreadable. */
  readonly hash: string | null;
  /** Rounds since its source last changed. */
  readonly rounds: number;
  readonly differing: number;
  readonly failed: number;
  /** Leader rounds that it skipped because it was still busy. */
  readonly skipped: number;
  /** Moves from the leader's schedule to the shadow's, in the last round. */
  readonly last: { readonly moves: readonly Move[] } | { readonly error: string } | null;
}

export interface Shadow {
  /** Returns null if there is no shadow scheduler. */
  status(): ShadowStatus | null;
  /** Reads the folder again. */
  filesChanged(): void;
  /** Called after a round has produced this schedule. */
  roundEnded(input: JsonObject, schedule: { readonly hash: string; readonly data: JsonObject }): void;
}

export interface ShadowOptions {
  readonly configDir: string;
  readonly library: Library;
  readonly runner: Pick<SchedulerRunner, 'run'>;
  readonly strictScheduler: boolean;
  readonly strictSchedule: boolean;
}

const nothing = { rounds: 0, differing: 0, failed: 0, skipped: 0, last: null } as const;

export function openShadow({ configDir, library, runner, strictScheduler, strictSchedule }: ShadowOptions): Shadow {
  const root = join(configDir, 'scheduler', 'v1-shadow');
  let sources: SchedulerSources | null = null;
  let status: ShadowStatus | null = null;
  let busy = false;

  const read = (): void => {
    if (!existsSync(root)) {
      sources = null;
      status = null;
      return;
    }
    try {
      const found = readTree(root, library);
      if (found.hash === sources?.hash) return;
      sources = found;
      status = { hash: found.hash, ...nothing };
    } catch (error) {
      sources = null;
      status = { hash: null, ...nothing, last: { error: (error as Error).message } };
    }
  };

  const run = async (own: SchedulerSources, input: JsonObject, schedule: { hash: string; data: JsonObject }) => {
    const { outcome } = await runInput({ runner, sources: own.files, input, strictScheduler, strictSchedule });
    // Discard the result if the shadow scheduler has changed in the meantime.
    if (sources !== own || status === null) return;
    const differs = outcome.ok && outcome.hash !== schedule.hash;
    status = {
      ...status,
      rounds: status.rounds + 1,
      differing: status.differing + (differs ? 1 : 0),
      failed: status.failed + (outcome.ok ? 0 : 1),
      last: outcome.ok
        ? { moves: differs ? diffSchedules(schedule.data, outcome.data) : [] }
        : { error: outcome.error },
    };
  };

  read();
  return {
    status: () => status,
    filesChanged: read,
    roundEnded(input, schedule) {
      if (sources === null || status === null) return;
      if (busy) {
        status = { ...status, skipped: status.skipped + 1 };
        return;
      }
      busy = true;
      void run(sources, input, schedule).finally(() => {
        busy = false;
      });
    },
  };
}
