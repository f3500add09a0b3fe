/** The last known workload of a removed node. Only the node itself knows what its folders contain. */
export interface LastWork {
  /** `SANDBOX/PROCESS.N`, from its last report and the schedule; null: neither tells. */
  readonly containers: readonly string[] | null;
  /** Its roles in the current schedule. */
  readonly roles: readonly string[];
  /** Writable folders of its sandboxes, according to the sandbox configs on this agent's host. */
  readonly folders: readonly string[];
  /** The messages of `volume-diverged` in its last report. */
  readonly diverged?: readonly string[];
}

export const dangers = ['alive', 'no-majority'] as const;
/** Why a removal needs an explicit confirmation. */
export type Danger = (typeof dangers)[number];

interface Host {
  readonly id: string;
  readonly hostname: string;
}

/** It has `removed` or `returned`. */
export interface RemovalAnswer {
  readonly removed?: Host;
  readonly returned?: Host;
  /** It was removed earlier. */
  readonly before?: true;
  /** The hosts that learn it later. */
  readonly untold: readonly string[];
  readonly work?: LastWork;
  /** The number of hosts after the removal, and their majority. */
  readonly known?: number;
  readonly needed?: number;
  readonly expectedPeers?: number;
  /** The removed host has volumes, and is not known to be off. */
  readonly isRunning?: true;
  /** The other hosts test the returned one, even if its agent is down. */
  readonly isTested?: true;
}

/** A refusal with the status 409 that `accept` overrides. */
export interface DangerRefusal {
  readonly error: string;
  readonly danger: Danger;
  readonly work?: LastWork;
  /** The host may soon be known to be off, so the request is worth repeating. */
  readonly silent?: boolean;
  readonly isAgentDown?: true;
}
