import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { containerAddon, isFailure } from '../../native/container.ts';
import { nativeFile, packageRoot } from '../../native/load.ts';
import type { TreeLog } from '../logs/tree-log.ts';

type Environment = Readonly<Record<string, string>>;

/** Defers signals until the re-executed program has installed its handlers (native/knot/early_signals.cc). */
function earlySignals(): Environment {
  const file = nativeFile('early-signals.so');
  return existsSync(file) ? { LD_PRELOAD: file } : {};
}

function words(): readonly string[] {
  return [process.execPath, ...process.execArgv, ...process.argv.slice(1)];
}
function assignments(more: Environment): readonly string[] {
  return Object.entries({ ...process.env, ...earlySignals(), ...more }).map(
    ([name, value]) => `${name}=${value ?? ''}`,
  );
}

/**
 * Re-executes this program, which picks up any new version on disk. The pid, the children and the descriptors passed to
 * keepFd are preserved. Returns only on failure, with the error message.
 */
export function startAgain(more: Environment): string {
  return containerAddon().replaceImage(process.execPath, words(), assignments(more)).message;
}

/** Re-executes after a memory fault or an uncaught error, so that a bug cannot stop the supervisor. */
export function watchCrashes(more: Environment, log: TreeLog): void {
  const watched = containerAddon().replaceOnCrash(process.execPath, words(), assignments(more));
  if (isFailure(watched)) log.warn(`crashes end this process: ${watched.message}`);
  const startedMs = Date.now();
  const crashed = (error: unknown): void => {
    log.error(`internal error, restarting: ${error instanceof Error ? (error.stack ?? error.message) : error}`);
    // The delay keeps a crash loop from occupying a core.
    setTimeout(() => log.error(startAgain(more)), Math.max(0, startedMs + minLifeMs - Date.now()));
  };
  process.on('uncaughtException', crashed);
  process.on('unhandledRejection', crashed);
}

const minLifeMs = 1_000;

const program = process.argv[1] ?? process.execPath;
/** Every version has these files, and each installation replaces them. */
function parts(): readonly string[] {
  return [process.execPath, program, join(packageRoot(), 'dist', 'main.js'), nativeFile('container.node')];
}
function identityOf(path: string): string {
  const stats = statSync(path, { throwIfNoEntry: false });
  return stats === undefined ? 'none' : `${stats.dev}:${stats.ino}:${stats.mtimeMs}`;
}
function identities(): string {
  return parts().map(identityOf).join(' ');
}
const atStart = identities();

/** Whether the installed program is complete and differs from the running one. */
export function programChanged(): boolean {
  return identities() !== atStart && parts().every((path) => identityOf(path) !== 'none');
}
