import { closeSync, existsSync, openSync } from 'node:fs';
import { containerAddon, isFailure, type ListeningSocket } from '../../native/container.ts';
import { nativeFile } from '../../native/load.ts';

/** A knot that can be signalled and waited for. The tree treats started and adopted knots alike. */
export interface Knot {
  readonly pid: number;
  signal(name: KnotSignal): void;
}

/** SIGUSR1 makes the knot reopen its logs. */
export type KnotSignal = 'SIGTERM' | 'SIGKILL' | 'SIGUSR1';

export type Spawned =
  { readonly kind: 'spawned'; readonly knot: Knot } | { readonly kind: 'failed'; readonly message: string };

const signalNumbers = { SIGTERM: 15, SIGKILL: 9, SIGUSR1: 10 } as const;

/** Exit code of a knot that found another one in its state dir (native/knot/supervise.hpp). */
export const alreadyRunning = 75;

export function knotProgram(): string {
  return nativeFile('knot');
}

export function knotMissing(): string | null {
  return existsSync(knotProgram()) ? null : `${knotProgram()} is missing: npm run build makes it`;
}

/**
 * Starts a knot in a new session, so that it outlives this process and gets no terminal signals. Its messages go to
 * `messagesFile` until it has read its plan. `fds` become its descriptors from 3 on. `ended` is called once with the
 * exit code, or with null if a signal killed the knot.
 */
export function startKnot(
  plan: string,
  messagesFile: string,
  fds: readonly number[],
  ended: (exitCode: number | null) => void,
): Spawned {
  const messages = openSync(messagesFile, 'a', 0o640);
  try {
    const child = containerAddon().spawnDetached([knotProgram(), '--plan', plan], [messages, messages, ...fds]);
    if (isFailure(child)) return { kind: 'failed', message: child.message };
    return { kind: 'spawned', knot: watchKnot(child.pid, child.pidfd, ended) };
  } finally {
    closeSync(messages);
  }
}

/**
 * Adopts a knot of an earlier tree and duplicates its listening sockets. The knot is held by a pidfd (pidfd_open(2)),
 * which is safe against pid reuse once `isStill` confirms that it refers to the right process.
 */
export function adoptKnot(
  pid: number,
  isStill: () => boolean,
  ended: () => void,
): { readonly knot: Knot; readonly sockets: readonly ListeningSocket[] } | null {
  const addon = containerAddon();
  const pidfd = addon.pidfdOpen(pid);
  if (isFailure(pidfd)) return null;
  if (!isStill()) {
    addon.closeFd(pidfd);
    return null;
  }
  const sockets = addon.takeSockets(pid, pidfd);
  return { knot: watchKnot(pid, pidfd, ended), sockets: isFailure(sockets) ? [] : sockets };
}

/** Takes ownership of the pidfd. */
function watchKnot(pid: number, pidfd: number, ended: (exitCode: number | null) => void): Knot {
  const addon = containerAddon();
  void addon.waitPidfd(pidfd).then(({ exitCode }) => {
    addon.closeFd(pidfd);
    ended(exitCode);
  });
  return { pid, signal: (name) => void addon.pidfdSendSignal(pidfd, signalNumbers[name]) };
}
