import { join } from 'node:path';
import { replaceFile } from '../../base/replace-file.ts';
import type { DesiredState } from '../instance/desired.ts';
import type { State } from '../supervise/state.ts';
import { encodeJournal, writeJournal } from './journal.ts';
import { type MetricsFile, metricsOf, openMetrics } from './metrics.ts';

/** The files in runtime-dir that follow the state of a tree. Each is replaced only if its content has changed. */
export interface RuntimeFiles {
  writeMetrics(
    state: State,
    desired: DesiredState,
    counts: { readonly restarts: number; readonly orphans: number },
  ): void;
  writeJournal(state: State, restarts: number): void;
}

export function runtimeFiles(runtimeDir: string, metrics: MetricsFile, node: string | null): RuntimeFiles {
  let metricsText = '';
  let journalText = '';
  /** What the files were last made from. A state is replaced at each change, so identity suffices. */
  const sources: Record<'metrics' | 'journal', readonly unknown[]> = { metrics: [], journal: [] };

  function ifChanged(file: keyof typeof sources, inputs: readonly unknown[], write: () => void): void {
    if (inputs.every((input, index) => input === sources[file][index])) return;
    write();
    sources[file] = inputs;
  }

  function writeMetrics(state: State, { instances }: DesiredState, restarts: number, orphans: number): void {
    const totals = {
      sandboxes: new Set(instances.map(({ sandbox }) => sandbox)).size,
      containers: instances.length,
      restarts,
      unknown: orphans + [...state.instances.values()].filter((each) => each.desired === null).length,
    };
    const numbers = metricsOf(state, totals, node);
    metrics.write(numbers);
    const text = openMetrics(numbers);
    if (text === metricsText) return;
    replaceFile(join(runtimeDir, 'metrics.prom'), text, { mode: 0o644, durable: false });
    metricsText = text;
  }

  function writeJournalFile(state: State, restarts: number): void {
    const text = encodeJournal(state, restarts);
    if (text === journalText) return;
    writeJournal(join(runtimeDir, 'journal.json'), text);
    journalText = text;
  }

  return {
    writeMetrics: (state, desired, { restarts, orphans }) =>
      ifChanged('metrics', [state, desired, restarts, orphans], () => writeMetrics(state, desired, restarts, orphans)),
    writeJournal: (state, restarts) => ifChanged('journal', [state, restarts], () => writeJournalFile(state, restarts)),
  };
}
