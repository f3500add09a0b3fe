// Sends the logs of this host to one drain. It holds one batch in memory, and all other lines wait in their files.
import { errorText } from '../../base/error-text.ts';
import type { Progress } from './api.ts';
import { type LogFolders, openBacklog } from './reading/backlog.ts';
import { isSelected, type Log } from './reading/entry.ts';
import { blockBytes } from './reading/files.ts';
import type { Moment } from './reading/position.ts';
import type { StoredDrain } from './records.ts';
import { readSaved, writeSaved } from './saved.ts';
import { afterBatch, maxBatchLines, type Sending, type Sink, withLoss } from './sending/step.ts';

export interface SenderOptions {
  readonly drain: Pick<StoredDrain, 'apps' | 'requests' | 'addedAt' | 'selectedAt'>;
  readonly folders: LogFolders;
  /** Has the position. */
  readonly file: string;
  readonly sink: Sink;
  readonly nowMs: () => number;
  /** A clock that is never set. */
  readonly uptimeMs: () => number;
  readonly random: () => number;
  readonly warn: (line: string) => void;
}

export interface Sender {
  /** Looks for new lines, and sends a batch unless the receiver needs a pause. Resolves with whether more can follow at once. */
  round(stopped: AbortSignal): Promise<boolean>;
  /** Counts new lines while a round waits for the receiver. */
  watch(): void;
  progress(): Progress;
  /** Stores the position. */
  close(): void;
}

/** A killed agent repeats the lines of this time. */
const saveMs = 5_000;

export function openSender({ drain, folders, file, sink, nowMs, uptimeMs, random, warn }: SenderOptions): Sender {
  const { addedAt, selectedAt, apps, requests } = drain;
  const selection = { apps, requests };
  const saved = readSaved(file, addedAt, warn);
  const backlog = openBacklog(folders, selection, saved?.logs ?? []);
  let state: Sending = {
    sent: saved?.sent ?? 0,
    loss: saved?.loss ?? null,
    error: null,
    failures: 0,
    maxLines: maxBatchLines,
  };
  let [readError, saveError]: (string | null)[] = [null, null];
  let [sendAtMs, saveAtMs] = [0, 0];
  let [rounds, isSaved] = [0, false];
  /** Until a look has read all logs, because one that becomes readable later must not send its history. */
  let seeksStart = true;

  /** A log that was selected before loses nothing, whatever the times of its lines are. */
  const startOf = (log: Log): number | null => (saved !== null && isSelected(saved.selection, log) ? null : selectedAt);

  function look(moment: Moment): void {
    const { hasChanged, hasOtherFiles, lostLines, gaps, error } = backlog.look(
      moment,
      seeksStart ? startOf : undefined,
    );
    const reason = 'their files were deleted before they could be sent';
    state = { ...state, loss: withLoss(state.loss, { lines: lostLines, gaps, atMs: nowMs(), reason }) };
    readError = error;
    // After a crash, the stored list of files is the only evidence of a loss.
    if (hasOtherFiles) saveAtMs = 0;
    if (hasChanged || (seeksStart && error === null)) isSaved = false;
    seeksStart &&= error !== null;
  }

  async function send(stopped: AbortSignal): Promise<boolean> {
    const batch = backlog.next({ bytes: blockBytes, lines: state.maxLines }, nowMs());
    readError ??= batch.error;
    if (batch.entries.length === 0) {
      state = { ...state, error: null };
      return false;
    }
    const outcome = await sink(batch.entries, stopped);
    const step = afterBatch(state, batch.entries.length, outcome, nowMs(), random());
    state = step.state;
    sendAtMs = uptimeMs() + step.pauseMs;
    if (outcome.kind === 'later' && outcome.mayHaveArrived) {
      batch.doubt();
      isSaved = false;
    }
    if (!step.isFinished) return step.pauseMs === 0;
    batch.finish();
    isSaved = false;
    return batch.isFull;
  }

  function save(): void {
    if (isSaved || rounds === 0) return;
    saveAtMs = uptimeMs() + saveMs;
    const begun = seeksStart ? (saved?.selection ?? { apps: [], requests: false }) : selection;
    try {
      const { sent, loss } = state;
      writeSaved(file, { addedAt, atMs: nowMs(), selection: begun, sent, loss, logs: backlog.positions() });
      [isSaved, saveError] = [true, null];
    } catch (error) {
      saveError = `its position cannot be stored, so a restart repeats lines: ${errorText(error)}`;
    }
  }

  return {
    async round(stopped) {
      rounds += 1;
      // It takes two looks to find a deletion.
      look(rounds <= 2 ? { unwatchedSinceMs: saved?.atMs ?? 0 } : 'usual');
      const hasMore = uptimeMs() >= sendAtMs && (await send(stopped));
      if (uptimeMs() >= saveAtMs) save();
      return hasMore;
    },
    watch() {
      look('sending');
      if (uptimeMs() >= saveAtMs) save();
    },
    progress: () => ({
      sent: state.sent,
      waiting: backlog.waiting(),
      loss: state.loss,
      error: state.error ?? readError ?? saveError ?? null,
    }),
    close() {
      // The next start must know until when the files were watched.
      isSaved = false;
      save();
      backlog.close();
    },
  };
}
