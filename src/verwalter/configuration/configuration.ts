import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { type Backoff, backoffMs } from '../../base/backoff.ts';
import type { ExceededLimit } from '../../formats/recording.ts';
import { failureOf, type RoundFailure } from '../round/run-input.ts';
import type { Library } from '../scheduler/library.ts';
import type { SchedulerRunner } from '../scheduler/runner.ts';
import { readSources, type SchedulerSources } from '../scheduler/sources.ts';
import { type GoodValues, type Metadata, readMetadata } from './metadata.ts';
import { watchFolders } from './watch.ts';
import { problemText } from './yaml-text.ts';

/** The last valid contents of the configuration folder. */
export interface Configuration {
  /** The last scheduler that loaded, or null if none has. */
  sources(): SchedulerSources | null;
  runtime(): Metadata['data'];
  machine(): Metadata['data'];
  rereadMetadata(): void;
  stop(): void;
}

export interface ConfigurationOptions {
  readonly configDir: string;
  readonly library: Library;
  readonly runner: Pick<SchedulerRunner, 'run'>;
  readonly strictScheduler: boolean;
  readonly setError: (
    kind: 'scheduler_load' | 'runtime' | 'machine',
    text: string | null,
    limit?: ExceededLimit,
  ) => void;
  /** Returns why a new scheduler must not replace the live one, or null if it may. */
  readonly tryOut?: (next: SchedulerSources) => Promise<RoundFailure | null>;
  readonly onChange: (what: 'scheduler' | 'runtime') => void;
  /** Called after a change in the folder, including templates, once everything has been reloaded. */
  readonly onFiles: () => void;
}

/** On a busy host, even a correct scheduler can exceed its time limit. Each attempt adds to the load. */
const retry: Backoff = { firstMs: 10_000, maxMs: 120_000 };

/** Reads the folder now and after every change. An invalid file keeps its previous value. */
export function openConfiguration(options: ConfigurationOptions): Configuration {
  const { configDir, runner, setError } = options;
  let sources: SchedulerSources | null = null;
  let triedSources = '';
  let retryAtMs = Number.POSITIVE_INFINITY;
  let timeouts = { hash: '', count: 0 };
  let runtime: Metadata = { data: {}, problems: [] };
  let machine: Metadata = { data: {}, problems: [] };
  const goodRuntime: GoodValues = new Map();
  const goodMachine: GoodValues = new Map();
  let hasProblems = false;
  let stopped = false;

  const loadSources = async (): Promise<void> => {
    try {
      const read = readSources(configDir, options.library);
      if (read.hash === triedSources && performance.now() < retryAtMs) return;
      retryAtMs = Number.POSITIVE_INFINITY;
      triedSources = read.hash;
      const run = await runner.run({ sources: read.files, seed: 0, strict: options.strictScheduler });
      if (stopped) return;
      const refusal = run.ok ? await refusalOf(read) : failureOf(run);
      if (stopped || triedSources !== read.hash) return;
      const earlier = timeouts.hash === read.hash ? timeouts.count : 0;
      timeouts = { hash: read.hash, count: refusal?.limit === 'time' ? earlier + 1 : 0 };
      if (timeouts.count > 0) {
        const pauseMs = backoffMs(retry, timeouts.count);
        retryAtMs = performance.now() + pauseMs;
        // Only a changed text is logged, so the pause also shows that the attempts go on.
        setError('scheduler_load', `${refusal?.error}; it is tried again after ${pauseMs / 1000} s`, 'time');
      } else if (refusal !== null) setError('scheduler_load', refusal.error, refusal.limit);
      else {
        sources = read;
        setError('scheduler_load', null);
        options.onChange('scheduler');
      }
    } catch (error) {
      triedSources = '';
      setError('scheduler_load', (error as Error).message);
    }
  };

  /** The first scheduler only has to load, because there is no previous one to keep. */
  const refusalOf = async (next: SchedulerSources): Promise<RoundFailure | null> =>
    sources === null || sources.hash === next.hash ? null : ((await options.tryOut?.(next)) ?? null);

  const loadMetadata = (): void => {
    const read = readMetadata(join(configDir, 'runtime'), goodRuntime);
    machine = readMetadata(join(configDir, 'machine'), goodMachine);
    setError('runtime', problemsOf(read));
    setError('machine', problemsOf(machine));
    hasProblems = read.problems.length + machine.problems.length > 0;
    const moved = !isDeepStrictEqual(read.data, runtime.data);
    if (!moved) return;
    runtime = read;
    options.onChange('runtime');
    // A rejected scheduler may work with the new metadata.
    if (sources !== null && triedSources !== sources.hash) triedSources = '';
  };

  loadMetadata();
  void loadSources();
  const stopWatching = watchFolders(
    ['scheduler', 'runtime', 'machine', 'templates', 'sandbox'].map((part) => join(configDir, part)),
    {
      changed() {
        if (stopped) return;
        loadMetadata();
        void loadSources();
        options.onFiles();
      },
      // An error may be due to the moment, such as a lack of memory or time.
      isUnsettled: () => triedSources !== sources?.hash || hasProblems,
    },
  );
  return {
    sources: () => sources,
    runtime: () => runtime.data,
    machine: () => machine.data,
    rereadMetadata: loadMetadata,
    stop() {
      stopped = true;
      stopWatching();
    },
  };
}

function problemsOf({ problems }: Metadata): string | null {
  return problems.length === 0 ? null : problems.map(problemText).join('\n');
}
