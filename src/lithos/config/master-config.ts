export const logLevels = ['error', 'warn', 'info', 'debug', 'trace'] as const;
export type LogLevel = (typeof logLevels)[number];

export interface LogLimit {
  /** A log of this size is replaced by a new one; null: never. */
  readonly bytes: number | null;
  /** Old ones that are kept. */
  readonly files: number;
}

/** The content of master.yaml with all defaults; every path is absolute. */
export interface MasterConfig {
  /** The file that was read. */
  readonly path: string;
  readonly runtimeDir: string;
  readonly stateDir: string;
  readonly sandboxesDir: string;
  readonly processesDir: string;
  /** Folder below the tree's own cgroup; null: no cgroups, no limits. */
  readonly cgroupName: string | null;
  /** As written; empty means the tree's own list. `name` is the naming hierarchy of v1. */
  readonly cgroupControllers: readonly string[];
  readonly logDir: string;
  readonly logFile: string;
  readonly logLevel: LogLevel;
  /** History of process configs; null: none is kept. */
  readonly configLogDir: string | null;
  readonly limitsRequired: boolean;
  /** As configured, for the plans of containers: what they say must not change. Null: nothing is configured. */
  readonly stdioLogBytes: number | null;
  readonly stdioLogFiles: number;
  /** What holds for each log that others may read and replace too. */
  readonly logLimit: LogLimit;
  /** What holds for the logs of instances, which are a second copy and always have a limit. */
  readonly instanceLogLimit: LogLimit;
  /** Folder whose devices are `/dev` of every container; null: each gets a private one. */
  readonly devfsDir: string | null;
  /** Messages go to syslog(3) instead of files; null: to files. */
  readonly syslog: { readonly facility: number; readonly name: string } | null;
  /** `SANDBOX.log` in it receives what the programs write to stdout and stderr. */
  readonly stdioLogDir: string;
  /** Host uids, besides root and the tree's own, that may use tree.sock. */
  readonly controlUsers: readonly number[];
}
