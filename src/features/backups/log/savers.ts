// Saves the logs of this host's databases. It waits neither for a leader nor for the other tasks of backups.
import pLimit from 'p-limit';
import { canonicalJson } from '../../../base/canonical-json.ts';
import { scaled } from '../../../base/time-scale.ts';
import { type BackupContext, isRecovering } from '../context.ts';
import { isTaskOf, planTasks, type Task } from '../plan.ts';
import { changeOf, type LogRecord, logRecords, readShared } from '../records.ts';
import { historyOf } from './parts.ts';
import { failureText, LogSaver } from './saver.ts';
import { unseenRecord } from './state.ts';

/** Looking causes no traffic. */
const lookMs = scaled(5_000);
/** Each restic counts towards the memory limit of the agent. */
const maxAtOnce = 2;

export class LogSavers {
  readonly #context: BackupContext;
  readonly #inTurn = pLimit(maxAtOnce);
  /** By `APP/VOLUME`. */
  readonly #savers = new Map<string, LogSaver>();
  /** Since when the keeper has not shown the log of a volume. */
  readonly #unseenSinceMs = new Map<string, number>();

  constructor(context: BackupContext) {
    this.#context = context;
  }

  /** Returns the pause until the next call, or null while backups are off. */
  async look(): Promise<number | null> {
    const context = this.#context;
    const { records, peers, keeper } = context;
    const shared = readShared(records);
    const all = planTasks(shared, context.state(), Date.now());
    const tasks = all.filter((task) => task.keepsLog && isTaskOf(task, { ...peers.self, isLeader: false }));
    for (const known of [this.#savers, this.#unseenSinceMs])
      for (const name of known.keys()) if (!tasks.some((task) => task.name === name)) known.delete(name);
    if (all.length === 0) return null;
    if (tasks.length === 0 || isRecovering(context)) return lookMs;

    const { volumes } = await keeper.list().catch(async (error: unknown) => {
      for (const task of tasks) await this.#reportUnseen(task, error);
      throw error;
    });
    for (const task of tasks) {
      const { name, volume, last, stamp } = task;
      const { identity, log } = volumes[name]?.live ?? {};
      const stored = shared.logs?.get(name);
      const before = stored?.series === stamp.series ? stored : undefined;
      if (!identity || identity.id !== volume?.id || identity.generation !== volume.generation) continue;
      // The schedule of this host may be outdated.
      const mayShare = (before?.generation ?? 0) <= identity.generation;
      if (!log) {
        await this.#reportUnseen(task, new Error('the keeper does not find the log'));
        continue;
      }
      this.#unseenSinceMs.delete(name);
      if (!log.identity) {
        if (before && mayShare) await records.report(changeOf(logRecords, name, null));
        continue;
      }
      const { system, timeline, segmentBytes } = log.identity;
      const logged = {
        cluster: shared.target?.cluster ?? '',
        subject: name,
        volume: { id: volume.id, generation: volume.generation },
        log: { system, timeline, segmentBytes },
      };
      const known = this.#savers.get(name);
      const saver = known?.history === historyOf(logged) ? known : new LogSaver(context, logged, before);
      this.#savers.set(name, saver);
      if (saver.look(log.writtenAtMs, last, Date.now())) void this.#catchUp(name, saver, log.writtenAtMs);
      const record: LogRecord = { series: stamp.series, ...saver.record(Date.now()) };
      if (mayShare && canonicalJson(record) !== canonicalJson(before ?? null))
        await records.report(changeOf(logRecords, name, record));
    }
    return lookMs;
  }

  /** Each part waits for its turn. */
  async #catchUp(name: string, saver: LogSaver, writtenAtMs: number): Promise<void> {
    while (await this.#inTurn(() => this.#savers.get(name) === saver && saver.save(writtenAtMs)));
  }

  /** The database keeps writing without the keeper, so the last record must not pass for the present. */
  async #reportUnseen({ name, volume, stamp }: Task, error: unknown): Promise<void> {
    const { records, signal } = this.#context;
    const before = readShared(records).logs?.get(name);
    if (signal.aborted || before?.series !== stamp.series || before.generation !== volume?.generation) return;
    const sinceMs = this.#unseenSinceMs.get(name) ?? Date.now();
    this.#unseenSinceMs.set(name, sinceMs);
    const record = unseenRecord(before, failureText(this.#context, error), sinceMs, Date.now());
    if (canonicalJson(record) !== canonicalJson(before)) await records.report(changeOf(logRecords, name, record));
  }
}
