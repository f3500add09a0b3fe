// What is known about a host whose agent is silent.

/**
 * - `serving`: its doors answer, so its instances stay.
 * - `running`: only its router answers. Other hosts cannot use its instances, but these may still write.
 * - `absent`: nothing answers.
 */
export type HostPresence = 'serving' | 'running' | 'absent';

/** The result of one host's tests. */
export interface Observation {
  /** Absent: the first test is under way. */
  readonly presence?: HostPresence;
  /** Whether a door leads to an instance there, by its number. Only the leader tests all of them. */
  readonly doors?: Readonly<Record<string, boolean>> | undefined;
}

/** The scheduler's conclusion from the observations of all hosts. */
export interface Silence {
  readonly since: number;
  /** Absent: the hosts have not tested it yet. */
  readonly presence?: HostPresence;
  /** Since when no host has reached it, while others have still to report. */
  readonly doubted?: number;
}

/** Whether the host is known to run, or may still turn out to. */
export function mayRun(host: { readonly silence?: Silence } | undefined): boolean {
  return host?.silence !== undefined && host.silence.presence !== 'absent';
}
