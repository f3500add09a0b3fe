// The programs of a host that the tree guards because all apps depend on them.

export const nginxSandbox = 'stellwerk-router';

export type DaemonName = 'router' | 'tunnel' | 'keeper';

/** `stopped`: by a signal or a debugger. `hung`: it sleeps, and a connection does not wake it. */
export type FreezeKind = 'stopped' | 'hung';

/** An entry of `freezes` in the tree's status. */
export interface Freeze {
  readonly daemon: DaemonName;
  readonly kind: FreezeKind;
  /** When the tree killed it. */
  readonly atMs: number;
}

/** Long enough for a notification, and for the problems that the failed requests cause. */
export const freezesKeptMs = 2 * 60_000;
