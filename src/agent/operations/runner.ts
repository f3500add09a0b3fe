// Starts, shows and cancels operations. While this host leads, it runs each one that has not ended.

import pLimit from 'p-limit';
import { errorText } from '../../base/error-text.ts';
import type { RecordStore } from '../records/store.ts';
import { isOn, type OperationView, type StartRefusal } from './api.ts';
import { operationRecords } from './records.ts';
import { claimDistance, jsonOf, Run, type RunOptions } from './run.ts';
import { admit, leastVersionOf, linesFrom, type Operation, operationsIn, type Slots, summaryOf } from './state.ts';

export interface RunnerOptions extends RunOptions {
  readonly records: RunOptions['records'] & Pick<RecordStore, 'all'>;
  readonly warn: (line: string) => void;
}

export interface Runner {
  /** The newest comes first. */
  list(): readonly Operation[];
  /** With the lines from this number on. */
  view(operation: Operation, from: number): OperationView;
  /** Returns the operation to follow, which may be an earlier one. Rejects as a change of the records does. */
  start(wanted: Operation, isSame: (input: unknown) => boolean): Promise<Operation | StartRefusal>;
  cancel(id: string, by: string): Promise<void>;
  /** Call after each change of the leadership or the records. */
  notice(): void;
}

export function operationRunner(options: RunnerOptions): Runner {
  const { records, isLeader, kinds, hostname, warn } = options;
  /** By slot. One that has ended stays for the sake of its lines. */
  const runs = new Map<string, Run>();
  const inTurn = pLimit(1);
  const slots = (): Slots =>
    new Map([...records.all(operationRecords.kind)].map(([slot, each]) => [slot, operationRecords.read(each)]));
  let hasLed = false;

  function notice(): void {
    for (const run of runs.values()) run.notice();
    // A new leader may be among the hosts that have missed a start. If this fails, the periodic comparison finds it.
    if (isLeader() && !hasLed) records.refresh().catch(() => {});
    hasLed = isLeader();
    if (!hasLed) {
      runs.clear();
      return;
    }
    for (const [slot, operation] of slots()) {
      if (operation?.exit !== null) continue;
      // The kind of a newer version waits for a leader that knows it, unless somebody cancels it.
      const load = kinds[operation.kind] ?? (operation.cancelledBy === null ? undefined : unknownKind);
      if (load === undefined) continue;
      if ([...runs].some(([name, run]) => !run.isOver && (name === slot || isOn(run.operation, operation)))) continue;
      const run = new Run(operationRecords.key(slot), operation, options);
      runs.set(slot, run);
      run.complete(load).then(notice, (error) => warn(`${operation.title}: ${errorText(error)}`));
    }
  }

  return {
    notice,
    list: () => operationsIn(slots()),
    view(operation, from) {
      const run = [...runs.values()].find((each) => each.operation.id === operation.id);
      const isHere = operation.exit === null && run?.isOver === false;
      return {
        ...summaryOf(operation),
        ...linesFrom(operation, run?.claim === operation.claim ? run.operation : undefined, from),
        error: operation.error,
        progress: isHere ? run.progress : null,
        runsOn: isHere ? hostname : null,
      };
    },
    start: (wanted, isSame) =>
      inTurn(async () => {
        await records.refresh();
        for (;;) {
          const admission = admit(slots(), wanted, isSame);
          if (!('slot' in admission)) return 'existing' in admission ? admission.existing : admission;
          const key = operationRecords.key(admission.slot);
          const seen = records.get(key);
          await records.advance(
            key,
            (value) => (value === seen ? jsonOf(wanted) : undefined),
            claimDistance,
            leastVersionOf(wanted),
          );
        }
      }),
    async cancel(id, by) {
      const [slot] = [...slots()].find(([, each]) => each?.id === id) ?? [];
      if (slot === undefined) return;
      const written = records.advance(operationRecords.key(slot), (value) => {
        const stored = operationRecords.read(value);
        if (stored?.id !== id || stored.exit !== null) return undefined;
        return jsonOf({ ...stored, cancelledBy: stored.cancelledBy ?? by });
      });
      await written.catch((error: unknown) => {
        // The operation itself may have filled the disk, and only its end makes room.
        const run = runs.get(slot);
        if (run?.operation.id !== id || run.isOver) throw error;
        run.cancel(by);
      });
    },
  };
}

function unknownKind(): Promise<never> {
  return Promise.reject(new Error('the version of the leader does not know this operation, so nothing was undone'));
}
