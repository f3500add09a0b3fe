// Scrubs the pool, and watches the error counters of btrfs, which ordinary reads and writes raise too.
import type { ChildProcess } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { errorText } from '../../../base/error-text.ts';
import { parseJson } from '../../../base/json.ts';
import { replaceFile } from '../../../base/replace-file.ts';
import { parse } from '../../../base/schema.ts';
import { folderNames } from '../../../lithos/volumes/folders.ts';
import { poolFolderOf } from '../../../lithos/volumes/pool.ts';
import { type ErrorCounts, KeeperError, type PoolHealth } from '../model/keeper-api.ts';
import { sysfsOf } from './btrfs.ts';
import type { Context } from './context.ts';
import type { Inspector } from './inspector.ts';
import { poolObstacle } from './pool.ts';
import { run, start } from './programs.ts';
import {
  isScrubDue,
  newErrors,
  parseErrorCounts,
  pauseAfterSearch,
  type ScrubRecord,
  sumOf,
  unexplainedOf,
} from './scrub-plan.ts';
import { scrubRecordSchema } from './stored.ts';

/** Loop devices and most SSDs ignore the priority of requests. This rate reads a terabyte in five hours. */
const scheduledBytesPerSecond = 64 * 2 ** 20;
const retryMs = 3600_000;

/** A scrub would also read the blocks of deleted snapshots. btrfs frees them in the background, after a commit. */
async function freeDeleted(root: string): Promise<void> {
  for (const endMs = performance.now() + 60_000; performance.now() < endMs; await sleep(200)) {
    const deleted = await run('btrfs', 'subvolume', 'list', '-d', root);
    await run('btrfs', 'filesystem', 'sync', root);
    if (deleted === '') return;
  }
}

export class Scrubber {
  readonly #context: Context;
  readonly #inspector: Inspector;
  #record: ScrubRecord | null = null;
  /** Errors whose files have not been searched for yet. */
  #pending: ErrorCounts | undefined;
  #failure: string | undefined;
  #found: ErrorCounts | undefined;
  #scrubbing: Promise<void> | null = null;
  #child: ChildProcess | null = null;
  #searchAtMs = 0;
  #retryAtMs = 0;

  constructor(context: Context, inspector: Inspector) {
    this.#context = context;
    this.#inspector = inspector;
  }

  health(): PoolHealth {
    const { scrubbedAtMs, unexplained } = this.#read();
    const unsearched = unexplainedOf(this.#pending, this.#inspector.hasSeenDamage);
    return { scrubbedAtMs, unexplained, unsearched, found: this.#found, failure: this.#failure };
  }

  /** Searches for the files behind new errors. Call it several times a minute. */
  async watch(): Promise<void> {
    const { host } = this.#context;
    if (poolObstacle(host.root) !== null) return;
    this.#pending = newErrors(this.#read().searched, await this.#counts());
    if (this.#pending === undefined) this.#inspector.hasSeenDamage &&= this.#inspector.hasDamage();
    else if (host.nowMs() >= this.#searchAtMs) await this.#search();
  }

  async scrubIfDue(): Promise<void> {
    const { host } = this.#context;
    if (poolObstacle(host.root) !== null || host.nowMs() < this.#retryAtMs) return;
    if (!isScrubDue(this.#read(), host.nowMs())) return;
    this.#retryAtMs = host.nowMs() + retryMs;
    await this.scrub(scheduledBytesPerSecond);
  }

  /** Joins a scrub that is running, and gives it this rate. 0 is no limit. */
  async scrub(bytesPerSecond = 0): Promise<void> {
    const obstacle = poolObstacle(this.#context.host.root);
    if (obstacle !== null) throw new KeeperError('unsupported', obstacle);
    if (this.#scrubbing === null || bytesPerSecond === 0) this.#limit(bytesPerSecond);
    this.#scrubbing ??= this.#scrub()
      .catch((error: unknown) => {
        this.#failure = errorText(error);
        throw error;
      })
      .finally(() => {
        this.#scrubbing = null;
        this.#limit(0);
      });
    return this.#scrubbing;
  }

  isScrubbing(): boolean {
    return this.#scrubbing !== null;
  }

  stop(): void {
    this.#child?.kill('SIGINT');
  }

  async #scrub(): Promise<void> {
    const { host } = this.#context;
    await freeDeleted(host.root);
    const before = await this.#counts();
    // -c3 is the idle class. -f ignores the status file of a scrub that a power cut has ended.
    const { child, done } = start(
      ['nice', 'btrfs', 'scrub', 'start', '-B', '-f', '-c3', host.root],
      'ignore',
      'btrfs scrub',
    );
    this.#child = child;
    child.stdout?.resume();
    await done.catch((error: unknown) => {
      // It has finished, and has found errors that it cannot correct.
      if (child.exitCode !== 3) throw error;
    });
    const after = await this.#counts();
    this.#found = newErrors(before, after);
    const isClean = this.#found === undefined && child.exitCode === 0;
    if (!isClean || newErrors(this.#read().searched, after) || this.#inspector.hasDamage()) await this.#search();
    const nowMs = host.nowMs();
    this.#write({ ...this.#read(), sinceMs: nowMs, scrubbedAtMs: nowMs, ...(isClean && { unexplained: undefined }) });
    this.#failure = undefined;
    host.log(`the scrub of ${host.root} has found ${isClean ? 'no errors' : 'errors'}`);
  }

  #search(): Promise<void> {
    const [context, inspector] = [this.#context, this.#inspector];
    return context.inTurn('search', async () => {
      const [startMs, before] = [performance.now(), await this.#counts()];
      await inspector.search().finally(() => {
        this.#searchAtMs = context.host.nowMs() + pauseAfterSearch(performance.now() - startMs);
      });
      const record = this.#read();
      const searched = inspector.hasSeenDamage ? await this.#counts() : before;
      const unexplained = unexplainedOf(newErrors(record.searched, searched), inspector.hasSeenDamage);
      this.#write({ ...record, searched, unexplained: sumOf(record.unexplained, unexplained) });
      this.#pending = undefined;
      inspector.hasSeenDamage = inspector.hasDamage();
    });
  }

  async #counts(): Promise<ErrorCounts> {
    return parseErrorCounts(await run('btrfs', 'device', 'stats', this.#context.host.root));
  }

  #limit(bytesPerSecond: number): void {
    try {
      const sysfs = sysfsOf(this.#context.host.root);
      for (const device of sysfs === null ? [] : folderNames(join(sysfs, 'devinfo')))
        writeFileSync(join(sysfs ?? '', 'devinfo', device, 'scrub_speed_max'), String(bytesPerSecond));
    } catch {
      // Linux before 5.14 has no such limit, and sysfs may be read-only.
    }
  }

  #file(): string {
    return join(poolFolderOf(this.#context.host.root), 'scrub.json');
  }

  #read(): ScrubRecord {
    if (this.#record !== null) return this.#record;
    try {
      this.#record = parse(scrubRecordSchema, parseJson(readFileSync(this.#file(), 'utf8')));
    } catch {
      // A new record costs one search, and delays one scrub.
    }
    return this.#record ?? this.#write({ sinceMs: this.#context.host.nowMs(), searched: {} });
  }

  #write(record: ScrubRecord): ScrubRecord {
    this.#record = record;
    try {
      mkdirSync(dirname(this.#file()), { recursive: true, mode: 0o700 });
      replaceFile(this.#file(), `${JSON.stringify(record)}\n`, { durable: true });
    } catch (error) {
      this.#context.host.log(`${this.#file()} cannot be written: ${errorText(error)}`);
    }
    return record;
  }
}
