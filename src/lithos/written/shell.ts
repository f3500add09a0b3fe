// Gives containers their folders for written files, deletes those that are left over, and enforces the budget.
import { randomBytes } from 'node:crypto';
import { existsSync, mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Space } from '../../base/disk-budget.ts';
import { errorText } from '../../base/error-text.ts';
import { formatBytes } from '../../base/quantities.ts';
import type { DesiredInstance } from '../instance/desired.ts';
import { knotHolds, readIfThere, stateDirOf } from '../instance/state-dirs.ts';
import type { Instance } from '../supervise/state.ts';
import { type Overflow, overflowsKeptMs, type WrittenStatus } from './api.ts';
import { culpritOf, isShort, isWatched, type Measurement, needsMeasuring, sealsAgain } from './budget.ts';
import { canHoldOverlay, measureFolders, removeFolders, roomOf } from './disk.ts';
import { type Choice, choiceIn, isKeptFolder, unkeptName, upperOf, withKeptFolder, wordsOf } from './places.ts';
import { needlessFolders } from './sweep.ts';

export interface WrittenOptions {
  readonly stateDir: string;
  /** Null until the configs are loaded, and on a host without apps. */
  readonly root: () => string | null;
  readonly instances: () => ReadonlyMap<string, Instance>;
  /** Whether the process config of this container names the kept folder, or is refused, so that nobody knows. */
  readonly isWanted: (folder: string, name: string) => boolean;
  readonly nowMs: () => number;
  readonly warn: (message: string) => void;
}

export interface WrittenFiles {
  /** Call before each start. Returns the first further words of the knot's plan. */
  admit(instance: DesiredInstance): readonly string[];
  /** Call when a container has ended, or the configs have changed. */
  invalidate(): void;
  /** Call about once a second. */
  look(): void;
  statusOf(instance: Instance): WrittenStatus | undefined;
  overflows(): readonly Overflow[];
  close(): void;
}

const sweepEveryMs = 3_600_000;
/** While the disk fills faster than this in a look, the next one comes sooner. */
const fastBytes = 4 * 2 ** 20;
const soonMs = 50;

export function writtenFiles(options: WrittenOptions): WrittenFiles {
  const { stateDir, instances, nowMs, warn } = options;
  const choices = new WeakMap<object, Choice | null>();
  /** Kept folders whose containers start with a read-only root while the disk is short. */
  const sealed = new Set<string>();
  let overflows: readonly Overflow[] = [];
  let last: Measurement | null = null;
  let disk: Space | null = null;
  let sweepAtMs = 0;
  let [isSweeping, isMeasuring] = [false, false];
  let timer: NodeJS.Timeout | undefined;

  /** The plan also tells what an earlier tree has chosen. */
  const planFileOf = (name: string): string => join(stateDirOf(stateDir, name), 'plan');
  const readPlan = (name: string): readonly string[] => (readIfThere(planFileOf(name)) ?? '').split('\0');
  const readChoice = (name: string): Choice | null => choiceIn(readPlan(name));

  function choiceOf({ name, knot }: Instance): Choice | null {
    if (knot === null) return null;
    if (!choices.has(knot)) choices.set(knot, readChoice(name));
    return choices.get(knot) ?? null;
  }

  function restingFolder({ knot, desired }: Instance): string | undefined {
    const kept = desired?.written?.kept;
    return knot === null && kept !== undefined && existsSync(kept) ? kept : undefined;
  }

  function isNeeded(folder: string, name: string): boolean {
    const instance = instances().get(name);
    if (isKeptFolder(folder) && options.isWanted(folder, name)) return true;
    if (instance?.knot) return choiceOf(instance)?.folder === folder;
    // A knot that the tree has not adopted yet.
    return readChoice(name)?.folder === folder && knotHolds(stateDirOf(stateDir, name));
  }

  /** A container that has got `keep-files` while it runs keeps what it has written so far. Its overlay follows the rename. */
  function keepRunning(instance: Instance): void {
    const { name, knot, program, desired } = instance;
    const [kept, folder] = [desired?.written?.kept, choiceOf(instance)?.folder];
    if (knot === null || program === null || kept === undefined || folder === undefined) return;
    if (isKeptFolder(folder) || existsSync(kept)) return;
    renameSync(folder, kept);
    choices.set(knot, { folder: kept, isSealed: false });
    writeFileSync(planFileOf(name), withKeptFolder(readPlan(name), kept).join('\0'));
  }

  function sweep(root: string, isDiskShort: boolean): void {
    sweepAtMs = performance.now() + sweepEveryMs;
    for (const instance of instances().values()) keepRunning(instance);
    // With another name, a folder that is half deleted cannot be taken for a kept one.
    const folders = needlessFolders({ root, isNeeded, isShort: isDiskShort, nowMs: nowMs() }).map((folder) => {
      const doomed = unkeptName(folder);
      renameSync(folder, doomed);
      return doomed;
    });
    if (folders.length === 0) return;
    isSweeping = true;
    void removeFolders(folders).then(() => {
      isSweeping = false;
      if (isDiskShort) sweepAtMs = 0;
    });
  }

  async function measure(root: string, before: Space): Promise<void> {
    const users = new Map(
      [...instances().values()].flatMap((each) => {
        const folder = choiceOf(each)?.folder;
        return folder === undefined ? [] : [[folder, each] as const];
      }),
    );
    const { sizes, bytes } = await measureFolders(root, [...users.keys()]);
    const now = roomOf(root);
    const folder = culpritOf(now, sizes, last) ?? '';
    // A container that rests keeps its size, which must not count as growth when it runs again.
    const resting = [...(last?.sizes ?? [])].filter(([each]) => isKeptFolder(each));
    last = { freeBytes: before.freeBytes, sizes: new Map([...resting, ...sizes]) };
    const user = users.get(folder);
    if (user !== undefined) kill(user, folder, bytes.get(folder) ?? 0, now);
  }

  /** Not a stop, because that would wait for open connections while the disk fills. */
  function kill({ name, knot }: Instance, folder: string, bytes: number, now: Space): void {
    const present = instances().get(name);
    if (present?.knot !== knot || present.program === null) return;
    if (
      sealsAgain(
        now,
        folder,
        overflows.some((each) => each.name === name),
      )
    )
      sealed.add(folder);
    warn(`${name}: killed, because its written files take ${formatBytes(bytes)}, and the disk is nearly full`);
    overflows = [
      ...overflows.filter((each) => each.name !== name),
      { name, bytes, isKept: isKeptFolder(folder), atMs: nowMs() },
    ];
    process.kill(present.program.pid, 'SIGKILL');
  }

  function look(): void {
    const root = options.root();
    if (root === null || !existsSync(root)) return;
    const [before, now] = [disk, roomOf(root)];
    disk = now;
    if (!isShort(now)) sealed.clear();
    else if (before !== null && !isShort(before)) sweepAtMs = 0;
    if (!isSweeping && performance.now() >= sweepAtMs) sweep(root, isShort(now));
    if (last !== null) last = isWatched(now) ? { ...last, freeBytes: Math.max(last.freeBytes, now.freeBytes) } : null;
    if (!isMeasuring && needsMeasuring(now, last)) {
      isMeasuring = true;
      void measure(root, now)
        .catch((error: unknown) => warn(errorText(error)))
        .finally(() => {
          isMeasuring = false;
        });
    }
    clearTimeout(timer);
    if (before !== null && before.freeBytes - now.freeBytes >= fastBytes) timer = setTimeout(lookSafely, soonMs);
  }

  function lookSafely(): void {
    try {
      look();
    } catch (error) {
      warn(errorText(error));
    }
  }

  return {
    admit({ name, written }) {
      if (written === undefined) return [];
      const { root, stem, kept, formers = [] } = written;
      const former = formers.find((each) => existsSync(each));
      if (kept !== undefined && former !== undefined && !existsSync(kept)) renameSync(former, kept);
      const folder = kept ?? `${stem}@run-${randomBytes(6).toString('hex')}`;
      try {
        mkdirSync(root, { recursive: true, mode: 0o700 });
        if (!canHoldOverlay(root)) {
          if (kept !== undefined)
            warn(`${name}: keep-files has no effect on the file system of ${root}; the container writes to memory`);
          return [];
        }
        if (kept === undefined && isShort(roomOf(root))) return [];
        mkdirSync(folder, { recursive: true, mode: 0o700 });
      } catch (error) {
        // Without the files that it has kept, the program would look as if it had lost its data.
        if (kept !== undefined && existsSync(kept)) throw error;
        warn(`${errorText(error)}; the container writes to memory`);
        return [];
      }
      return wordsOf({ folder, isSealed: sealed.has(folder) });
    },
    invalidate() {
      sweepAtMs = 0;
    },
    look: lookSafely,
    statusOf(instance) {
      // One that sleeps or waits for its next start still has its files.
      const { folder = restingFolder(instance), isSealed } = choiceOf(instance) ?? {};
      if (folder === undefined) return undefined;
      return { folder: upperOf(folder), isKept: isKeptFolder(folder), ...(isSealed && { isSealed }) };
    },
    overflows() {
      overflows = overflows.filter(({ atMs }) => nowMs() - atMs < overflowsKeptMs);
      return overflows;
    },
    close: () => clearTimeout(timer),
  };
}
