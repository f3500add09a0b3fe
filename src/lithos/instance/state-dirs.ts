import { mkdirSync, readFileSync, rmdirSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { stripVTControlCharacters } from 'node:util';
import { entriesOf } from '../../base/folder-entries.ts';
import { removeFile, replaceFile } from '../../base/replace-file.ts';
import { containerAddon, isFailure } from '../../native/container.ts';
import type { FoundKnot } from '../supervise/state.ts';
import { readDefinition, writeDefinition } from './definition.ts';
import type { DesiredInstance } from './desired.ts';
import { type KnotStatus, parseKnotStatus } from './knot-status.ts';
import { startTimeOf } from './process-identity.ts';

/** The default kill-timeout, for a knot whose plan cannot be read any more. */
const usualKillTimeoutMs = 5_000;

export function stateDirOf(stateDir: string, name: string): string {
  return join(stateDir, name);
}

/**
 * Writes the knot's input and the files that identify it to the next tree. Removes the status of an earlier run first,
 * so that it is not mistaken for that of this run.
 */
export function writeInstance(
  dir: string,
  instance: DesiredInstance,
  cgroups: readonly string[],
  more: readonly string[] = [],
): string {
  mkdirSync(dir, { recursive: true, mode: 0o755 });
  removeFile(join(dir, 'status'));
  const words = ['state-dir', dir, ...cgroups.flatMap((cgroup) => ['cgroup', cgroup]), ...more, ...instance.planWords];
  const plan = join(dir, 'plan');
  put(plan, words.join('\0'), 0o600);
  put(join(dir, 'instance.json'), instance.instanceJson, 0o644);
  writeDefinition(dir, instance);
  return plan;
}

function put(path: string, text: string, mode: number): void {
  replaceFile(path, text, { mode, durable: false });
}

export function readStatus(dir: string): KnotStatus | null {
  const text = readIfThere(join(dir, 'status'));
  return text === null ? null : parseKnotStatus(text);
}

const lastLines = 10;
const longestLine = 300;

/** Returns the last lines that the program printed in its most recent finished run. */
export function readLastOutput(dir: string): readonly string[] {
  const lines = stripVTControlCharacters(readIfThere(join(dir, 'last-output')) ?? '')
    // biome-ignore lint/suspicious/noControlCharactersInRegex: a terminal would obey them.
    .replace(/[\x00-\x08\x0b-\x1f\x7f]/g, '')
    .split('\n')
    .filter((line) => line.trim() !== '');
  return lines.slice(-lastLines).map((line) => (line.length > longestLine ? `${line.slice(0, longestLine)}…` : line));
}

/** The values of a key in a plan: words are in no fixed order, but keys of this kind take one word each. */
export function planValues(words: readonly string[], key: string): readonly string[] {
  return words.flatMap((word, index) => (word === key && index + 1 < words.length ? [words[index + 1] ?? ''] : []));
}

export function normalExitCodesOf(words: readonly string[]): readonly number[] {
  return planValues(words, 'normal-exit-code').map(Number);
}

/** The folders of the host that a plan mounts for writing: `bind SOURCE TARGET rw`. */
function writableSources(words: readonly string[]): readonly string[] {
  return words.flatMap((word, index) => (word === 'bind' && words[index + 3] === 'rw' ? [words[index + 1] ?? ''] : []));
}

/** The contents of the state dir: running knots, and names without a running knot. */
export interface Found {
  readonly knots: readonly FoundKnot[];
  readonly dead: readonly string[];
  /** Locked by a knot that has not written its status yet. Check again later. */
  readonly unclear: readonly string[];
}

/** `SANDBOX/LEAF` of every state dir, commands included. */
export function instanceNames(stateDir: string): readonly string[] {
  return foldersOf(stateDir).flatMap((sandbox) =>
    foldersOf(join(stateDir, sandbox)).map((leaf) => `${sandbox}/${leaf}`),
  );
}

export function findKnots(stateDir: string): Found {
  const knots: FoundKnot[] = [];
  const dead: string[] = [];
  const unclear: string[] = [];
  for (const name of instanceNames(stateDir)) {
    // Process names have no dots. This excludes commands (`cmd.NAME.PID`), which the tree does not supervise.
    const { sandbox, process, instance } =
      /^(?<sandbox>[^/]+)\/(?<process>[\w-]+)\.(?<instance>\d+)$/.exec(name)?.groups ?? {};
    const knot = process === undefined ? null : findKnot(stateDir, name);
    if (knot !== null && sandbox !== undefined && process !== undefined) {
      knots.push({ name, sandbox, process, instance: Number(instance), ...knot });
    } else if (!knotHolds(join(stateDir, name))) dead.push(name);
    else if (process !== undefined) unclear.push(name);
  }
  return { knots, dead, unclear };
}

/** A knot is alive if the process with its pid has the start time recorded in its status. */
export function findKnot(
  stateDir: string,
  name: string,
): Pick<FoundKnot, 'knot' | 'status' | 'holds' | 'startedWith'> | null {
  const dir = stateDirOf(stateDir, name);
  const status = readStatus(dir);
  if (status === null || status.phase === 'ended' || startTimeOf(status.knotPid) !== status.knotStartTime) return null;
  const words = (readIfThere(join(dir, 'plan')) ?? '').split('\0');
  const killTimeoutMs = Number(planValues(words, 'kill-timeout-ms')[0] ?? usualKillTimeoutMs);
  const holds = writableSources(words);
  return {
    status,
    holds,
    startedWith: holds.length === 0 ? undefined : readDefinition(dir, name)?.volumes,
    knot: {
      pid: status.knotPid,
      instanceJson: readIfThere(join(dir, 'instance.json')) ?? '',
      killTimeoutMs: Number.isFinite(killTimeoutMs) ? killTimeoutMs : usualKillTimeoutMs,
      normalExitCodes: normalExitCodesOf(words),
    },
  };
}

/** Whether any knot, known or not, runs in this folder. A knot holds a flock(2) until it exits. */
export function knotHolds(dir: string): boolean {
  const addon = containerAddon();
  const lock = addon.tryLock(join(dir, 'lock'));
  if (isFailure(lock)) return false;
  if (lock === null) return true;
  addon.closeFd(lock);
  return false;
}

/** Removes the state of an instance, and the folder of its sandbox if that becomes empty. */
export function forgetInstance(stateDir: string, name: string): void {
  const dir = stateDirOf(stateDir, name);
  rmSync(dir, { recursive: true, force: true });
  try {
    rmdirSync(dirname(dir));
  } catch {
    // The sandbox still has other instances.
  }
}

function foldersOf(dir: string): readonly string[] {
  return entriesOf(dir)
    .filter((entry) => entry.isDirectory())
    .map(({ name }) => name)
    .sort();
}

export function readIfThere(path: string): string | null {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return null;
  }
}
