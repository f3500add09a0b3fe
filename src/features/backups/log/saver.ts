// Saves the log of one history of a volume. Nothing queues here: the keeper has the log, and this has only a position.
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { KeeperError } from '../../../apps/storage/model/keeper-api.ts';
import { errorText } from '../../../base/error-text.ts';
import { parseJson } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { parse } from '../../../base/schema.ts';
import { type BackupContext, inRepository, patienceMs, resticOptions } from '../context.ts';
import type { LogGap, Success } from '../model/api.ts';
import type { LogRecord } from '../records.ts';
import { repositoryId } from '../repository.ts';
import { ResticError } from '../restic.ts';
import { cursorSchema } from '../stored.ts';
import { historyOf, type LogPartHead } from './parts.ts';
import {
  type Cursor,
  cursorAfter,
  type Group,
  groupStep,
  inheritedGap,
  lateAfterMs,
  maxPartBytes,
  nextSaveMs,
  saveEveryMs,
  type Wanted,
} from './state.ts';
import { type Extent, extentOf, saveLogPart, within } from './transfer.ts';

export type Logged = Pick<LogPartHead, 'cluster' | 'subject' | 'volume' | 'log'>;

/** A write may become durable later, without a further change of its file. */
const durableAfterMs = 5_000;
const maxFailureLetters = 1_000;
const newId = (): string => randomBytes(8).toString('hex');

export function failureText({ peers }: BackupContext, error: unknown): string {
  return `on ${peers.self.hostname}: ${errorText(error)}`.slice(0, maxFailureLetters);
}

export class LogSaver {
  readonly history: string;
  readonly #context: BackupContext;
  readonly #logged: Logged;
  /** It is not a shared record, because it must go back with a disk that is reset. */
  readonly #file: string;
  #cursor: Cursor | undefined;
  #group: Group | undefined;
  #wanted: Wanted | undefined;
  #gap: LogGap | undefined;
  #failure: string | undefined;
  /** The `writtenAtMs` up to which all is saved. */
  #savedWriteMs: number | undefined;
  #unsavedSinceMs: number | undefined;
  #lastBackup: string | undefined;
  #dueMs = 0;
  #isSaving = false;

  /** `before` is the last record of the volume. */
  constructor(context: BackupContext, logged: Logged, before: LogRecord | undefined) {
    [this.#context, this.#logged, this.history] = [context, logged, historyOf(logged)];
    this.#file = join(resticOptions(context, 0).workDir, 'logs', encodeURIComponent(logged.subject));
    this.#cursor = this.#storedCursor();
    this.#gap = inheritedGap(before, this.history);
    if (before?.history === this.history) [this.#unsavedSinceMs, this.#failure] = [before.lateSinceMs, before.failure];
  }

  record(nowMs: number): Omit<LogRecord, 'series'> {
    const sinceMs = this.#unsavedSinceMs;
    return {
      generation: this.#logged.volume.generation,
      history: this.history,
      ...(this.#cursor && { savedMs: this.#cursor.atMs, savedEnd: this.#cursor.end }),
      ...(sinceMs !== undefined && nowMs - sinceMs > lateAfterMs && { lateSinceMs: sinceMs }),
      ...(this.#failure !== undefined && { failure: this.#failure }),
      ...(this.#wanted && this.#cursor === undefined && { wanted: this.#wanted }),
      ...(this.#gap && { gap: this.#gap }),
    };
  }

  /** `last` is the last full backup. Returns whether `save` must be called now. */
  look(writtenAtMs: number, last: Success | null, nowMs: number): boolean {
    if (writtenAtMs === this.#savedWriteMs || this.#isSaving) return false;
    this.#unsavedSinceMs ??= nowMs;
    if (this.#cursor === undefined) {
      this.#wanted ??= { afterMs: 0, sinceMs: nowMs };
      const cursor = cursorAfter(last, this.history, this.#wanted.afterMs);
      if (cursor === undefined) return false;
      this.#advance(cursor);
      if (this.#gap) this.#gap = { toMs: cursor.atMs, ...this.#gap };
    }
    // Until the log has caught up with a new full backup, the time before that looks like a gap.
    if (last?.id !== this.#lastBackup) [this.#lastBackup, this.#dueMs] = [last?.id, 0];
    // The second condition concerns a clock that was set back.
    this.#isSaving = nowMs >= this.#dueMs || this.#dueMs > nowMs + saveEveryMs;
    return this.#isSaving;
  }

  /** Saves one part. Returns whether it must be called again for the rest. Never rejects. */
  async save(writtenAtMs: number): Promise<boolean> {
    try {
      // Reading the log is wasted while the repository is away.
      if (this.#failure !== undefined) await inRepository(this.#context, patienceMs.contact, repositoryId);
      const [cursor, atMs] = [this.#cursor, Date.now()];
      const hasMore = cursor !== undefined && (await this.#saveAfter(cursor, atMs));
      [this.#failure, this.#wanted] = [undefined, undefined];
      if (hasMore) return true;
      this.#unsavedSinceMs = undefined;
      if (Math.abs(atMs - writtenAtMs) > durableAfterMs) this.#savedWriteMs = writtenAtMs;
      this.#dueMs = nextSaveMs(atMs, false);
    } catch (error) {
      const { signal, log } = this.#context;
      const failure = failureText(this.#context, error);
      if (signal.aborted) return false;
      if (failure !== this.#failure) log(`backups: the log of ${this.#logged.subject} ${failure}`);
      this.#failure = failure;
      this.#dueMs = nextSaveMs(Date.now(), true);
    }
    this.#isSaving = false;
    return false;
  }

  /** The tags must name the end before the upload begins, and the log may be too large for the memory. */
  async #extentAfter(cursor: Cursor, nowMs: number): Promise<Extent> {
    const { segmentBytes } = this.#logged.log;
    const limits = { segmentBytes, cutFrom: cursor.end + maxPartBytes, maxEnd: cursor.begun?.end };
    try {
      return await extentOf(await this.#send(cursor.end), cursor.end, limits);
    } catch (error) {
      if (!(error instanceof KeeperError && ['missing', 'conflict'].includes(error.code))) throw error;
      await this.#requireSameFolder();
      this.#giveUp(cursor, nowMs);
      throw error;
    }
  }

  /** Returns whether more of the log may follow. */
  async #saveAfter(cursor: Cursor, nowMs: number): Promise<boolean> {
    const { end, isCut } = await this.#extentAfter(cursor, nowMs);
    if (end === cursor.end) return false;
    // Only the last part of a backlog is known to have all commits up to a later time.
    const atMs = cursor.begun?.end === end ? cursor.begun.atMs : isCut ? cursor.atMs : nowMs;
    if (cursor.begun?.end !== end) this.#advance({ ...cursor, begun: { end, atMs } });
    const step = groupStep(this.#group, end);
    const group: Group = (step !== 'begin' && this.#group) || {
      ...this.#group,
      id: newId(),
      from: cursor.end,
      count: 0,
    };
    // The keeper may no longer have the start of the group, so a merge is tried only once.
    if (step === 'merge') this.#group = undefined;
    const from = step === 'merge' ? group.from : cursor.end;
    const times = { atMs, readMs: Date.now() };
    const merged = group.merged !== undefined && { merged: group.merged };
    await this.#upload({ ...this.#logged, from, end, ...times, group: group.id, ...merged });
    this.#advance({ history: this.history, end, atMs });
    this.#group =
      step === 'merge' ? { id: newId(), from: end, count: 0, merged: group.id } : { ...group, count: group.count + 1 };
    return isCut;
  }

  #upload(head: LogPartHead): Promise<void> {
    return inRepository(this.#context, patienceMs.log, async (restic, { cluster }) => {
      if (cluster !== head.cluster) throw new Error('the repository has changed');
      await saveLogPart(restic, head, this.#pieces(head)).catch(async (error: unknown) => {
        // This removes only the locks of programs that have ended.
        if (error instanceof ResticError && error.kind === 'locked') await restic.run(['unlock']);
        throw error;
      });
    });
  }

  async *#pieces({ from, end }: LogPartHead): AsyncGenerator<Buffer> {
    yield* within(await this.#send(from), from, end);
    await this.#requireSameFolder();
  }

  #send(from: number): Promise<AsyncIterable<Buffer>> {
    const { subject, log } = this.#logged;
    return this.#context.keeper.sendLog(subject, { ...log, from });
  }

  /** After a restore, the same positions have other records. */
  async #requireSameFolder(): Promise<void> {
    const { subject, volume } = this.#logged;
    const found = (await this.#context.keeper.list()).volumes[subject]?.live?.identity;
    if (found?.id !== volume.id || found.generation !== volume.generation)
      throw new Error(`the folder of ${subject} was replaced`);
  }

  #giveUp({ atMs }: Cursor, nowMs: number): void {
    // If the full backup after a gap cannot be continued either, that is still the same gap.
    const isSame = this.#gap !== undefined && (this.#gap.toMs ?? atMs) === atMs;
    this.#gap = { fromMs: isSame ? (this.#gap?.fromMs ?? atMs) : atMs };
    this.#wanted = { afterMs: atMs, sinceMs: this.#wanted?.sinceMs ?? nowMs };
    [this.#cursor, this.#group] = [undefined, undefined];
  }

  #advance(cursor: Cursor): void {
    this.#cursor = cursor;
    try {
      mkdirSync(dirname(this.#file), { recursive: true });
      replaceFile(this.#file, JSON.stringify(cursor), { mode: 0o600, durable: true });
    } catch (error) {
      // With an older position, the next agent only saves some parts again.
      this.#context.log(`backups: ${errorText(error)}`);
    }
  }

  /** Without one, the log is saved again from the last full backup. */
  #storedCursor(): Cursor | undefined {
    try {
      const cursor = parse(cursorSchema, parseJson(readFileSync(this.#file, 'utf8')));
      return cursor.history === this.history ? cursor : undefined;
    } catch {
      return undefined;
    }
  }
}
