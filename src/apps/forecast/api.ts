// GET /v1/forecast?host=NAME&event=loss|drain: what the scheduler would do. With `keep-volumes`, a drain moves no data.

/** A client waits this long. The leader continues its work if the client leaves. */
export const forecastTimeoutMs = 50_000;

export interface Scenario {
  readonly host: string;
  readonly event: 'loss' | 'drain';
  readonly keepsVolumes?: boolean;
}

export interface Majority {
  /** The living hosts beside this one. */
  readonly left: number;
  readonly needed: number;
  /** They can elect a leader. */
  readonly remains: boolean;
}

export interface Forecast extends Pick<Scenario, 'host' | 'event'> {
  /** The time of the leader. */
  readonly now: number;
  /** While the host is off, also after a drain. */
  readonly majority: Majority;
  /** Those that have an instance on the host, or would lose one elsewhere. */
  readonly processes: readonly ProcessForecast[];
  /** The jobs and runs on the host, as `APP/NAME.N`. */
  readonly runs: readonly string[];
  /** Those of `stellwerk run` that a drain leaves there. Unlike a job, they need not end by themselves. */
  readonly openRuns: readonly string[];
  /** Those that the host holds. */
  readonly volumes: readonly VolumeForecast[];
  /** Those that the host keeps for other hosts or for another site. */
  readonly copies: readonly CopyForecast[];
  /** By app: why the standby in this site could no longer start. */
  readonly standbys: Readonly<Record<string, string>>;
  /** The apps with an update under way. The forecast takes their new instances to be sound. */
  readonly updating: readonly string[];
  /** What the forecast does not cover, as sentences. */
  readonly gaps: readonly string[];
}

export interface ProcessForecast {
  readonly app: string;
  readonly process: string;
  /** Its instances now, and those of them on the host. */
  readonly before: number;
  readonly onHost: number;
  /** The host of each instance at the end, sorted. */
  readonly hosts: readonly string[];
  /** Those of them that get a new instance. */
  readonly startsOn: readonly string[];
  /** The instances that it loses without a successor. */
  readonly missing: number;
  /** For a while or for good, none of its instances runs. */
  readonly isInterrupted: boolean;
  /** It has no volume, so it could have more instances. */
  readonly mayHaveSeveral: boolean;
  /** What keeps an instance from starting, or on a drained host from leaving. Null: nothing. */
  readonly obstacle: 'majority' | 'volume' | 'files' | 'placement' | null;
  /** By host, for `placement`. */
  readonly reasons: Readonly<Record<string, string>>;
}

export interface VolumeForecast {
  readonly app: string;
  readonly name: string;
  /** The host on which it continues without a further command. */
  readonly to: string | null;
  /** Its folder on the host is missing or outdated already. */
  readonly isLost?: true;
  /** After a loss: the host that `volumes move` would choose. */
  readonly byHand: string | null;
  /** Why the scheduler would refuse to move it. */
  readonly refusal: string | null;
  /** The sound copies on other living hosts. Each has at least the writes up to its time. */
  readonly copies: readonly { readonly host: string; readonly upTo: number }[];
}

export interface CopyForecast {
  readonly app: string;
  readonly name: string;
  /** The site that sends it. Absent: a host of this site does. */
  readonly site?: string;
  /** No other living host of this site has a copy. */
  readonly isOnly: boolean;
  /** The volume is lost already, and no other host has these writes. */
  readonly isLast?: true;
  /** With `site`: the host that gets it next. */
  readonly to?: string | null;
}
