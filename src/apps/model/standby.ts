// An app that runs in one site and is kept ready in another. docs/architecture.md describes the protocol.
import type { Cause } from '../../base/codes.ts';
import type { VolumeIdentity } from '../../lithos/volumes/record.ts';
import type { Mark } from './mark.ts';
import type { Gap, VolumeState } from './volume-state.ts';

type Table<T> = Readonly<Record<string, T>>;

export type StandbyRole = 'active' | 'standby';

/** Part of a deployment. */
export interface StandbyWish {
  /** The name of a site, or false. Absent: the app keeps its standby. */
  readonly standby?: string | false;
}

/** What both sites store about their pair, and tell each other. */
export interface PairState {
  /** Tells the app from another one with its name. */
  readonly pair: string;
  readonly role: StandbyRole;
  /** The sites own the epochs in turn, and only the owner of the highest one may run the app. */
  readonly epoch: number;
  /** This standby has given the app up, and has not heard that the other site runs it. A return is never declined. */
  readonly handed?: 'switch' | 'return';
  /** By volume: the snapshots with which the epoch has begun, or is to begin. */
  readonly bases: Table<BaseSnapshot>;
  /** Why the standby could not start the app. */
  readonly obstacle?: string;
  /** The site is active only according to a backup. It keeps the app stopped, and its standby takes nothing from it. */
  readonly recovered?: true;
  /** With `recovered`: the cause is no backup, but a reset to a disk from an earlier epoch or generation of a volume. */
  readonly reset?: true;
  /** This standby has heard of a later state than the active site has, and takes no releases, settings or secrets from it. */
  readonly ahead?: true;
}

/** Within an epoch, these numbers of the active site fall only if it is reset to an earlier disk. */
export interface SeenProgress {
  /** When an operator has last chosen the state of that site, or 0. The other numbers then begin again. */
  readonly resumed: number;
  /** The last revision of the app that its hosts have. */
  readonly settled: number;
  /** The version of the app's stored secrets. */
  readonly secrets: number;
}

export interface PairProgress extends SeenProgress {
  readonly revision: number;
}

/** A pair that the active site has ended before it has heard the other one as its standby. */
export interface EndedPair extends Pick<PairState, 'pair' | 'epoch' | 'bases'> {}

export interface StandbyState extends PairState {
  /** The other one. */
  readonly site: string;
  /** When this site got its role. */
  readonly since: number;
  /** Why it did. Absent: by a deployment. */
  readonly cause?: 'switch' | 'return' | 'takeover';
  /** The other site hears nothing about the app until the hosts have this schedule, which a new leader could lose. */
  readonly mark?: Mark;
  /** The host and the epoch of the leader that has last decided about the role. */
  readonly leader?: string;
  /** The `turn` that a new leader gives the app when the hosts have `mark`. */
  readonly next_turn?: number;
  /** What the standby receives. */
  readonly volumes: Table<PairedVolume>;
  /** Those of the other site that this one has reached. */
  readonly routers?: SiteRouters;
  readonly switching?: SwitchState;
  /** Why the last switch has failed. */
  readonly stayed?: { readonly text: string; readonly cause: Cause; readonly at: number };
  /** Since when this standby has been unable to take the app that it was handed. */
  readonly offered?: number;
  /** The number of the release that serves in the other site, while the standby lacks it. */
  readonly lacks?: number;
  /** `hostname_stems` of the active site. */
  readonly stems?: Table<string>;
  /** By volume, in a standby: the hosts that had it while the site was active. They may return after the next switch. */
  readonly left?: Table<LeftVolume>;
  /** The active site has ended the pair, and would not notice a takeover. */
  readonly ended?: true;
  /** The backup whose recovery has stopped the app. A repeated command must not take its later writes for that backup. */
  readonly backup?: string;
  /** By volume: the generations that were restored while it is `recovered`, until a program runs. */
  readonly restored?: Table<number>;
  /** It has not heard its standby since that recovery. */
  readonly unheard?: true;
  /** These two are as in `SeenProgress`. */
  readonly resumed?: number;
  readonly settled?: number;
  /** The revision that is settled when the hosts have the mark. */
  readonly settling?: { readonly revision: number; readonly mark: Mark };
  /** What this standby has last accepted. */
  readonly seen?: SeenProgress;
}

export interface LeftVolume extends Pick<VolumeState, 'id' | 'formers' | 'forks' | 'missed_copies'> {
  /** Set if its holder was out of reach. A copy in this site may then be all that has the last writes. */
  readonly gap?: Gap;
  /** The id of the host whose folder is a recovered backup that no program has used. */
  readonly unused?: string;
}

export interface PairedVolume extends VolumeIdentity {
  /** The host of the standby that gets the copy. */
  readonly host?: string;
  /** It has one of this generation. */
  readonly current?: true;
  /** The volumes with the same value share a program in the release of the standby. Their copies must have one time. */
  readonly group?: string;
  /** The last time that the active site has continued the volume without its holder. */
  readonly gap?: Gap;
}

export interface BaseSnapshot extends VolumeIdentity {
  readonly snapshot: string;
  /** It has all writes up to this time. */
  readonly up_to: number;
  /** When the epoch began. */
  readonly at: number;
}

export interface SiteRouters {
  readonly addresses: readonly string[];
  readonly http: number;
  readonly https: number;
  /** That of the cluster. */
  readonly domain?: string;
}

export interface SwitchState {
  /** Identifies it in the reports of the holders. */
  readonly token: string;
  readonly by: string;
  /** `copy` and `stop` are those of a move. In `back`, the app waits for the mark, and then starts again. */
  readonly phase: 'copy' | 'stop' | 'back';
  readonly entered: number;
  /** The app stops only when the hosts have this schedule. */
  readonly mark: Mark;
  /** Since when the standby has not been heard, or has had an obstacle. */
  readonly hindered?: number;
}

/** A release that has served in the active site. */
export interface ToldRelease {
  /** Its id in the site to which it was deployed. Each site seals the secrets for its own key, which changes the id. */
  readonly origin: string;
  readonly number: number;
  readonly by: string;
  readonly at: number;
  readonly follows?: number;
}

/** What people have set apart from releases. */
export interface ToldSettings {
  readonly scaled: Table<{
    readonly count: number;
    readonly by: string;
    readonly manifest?: number;
    readonly range?: string;
  }>;
  /** By job. */
  readonly suspended: Table<{ readonly by: string; readonly since: number }>;
  readonly paused?: { readonly message: string; readonly since: number };
  readonly lock?: { readonly by: string; readonly reason: string; readonly since: number };
  readonly history?: string;
  readonly renamed?: Table<string>;
  readonly dropped?: Table<number>;
  readonly stems?: Table<string>;
}

export interface PairReport extends PairState {
  /** The active site lists all volumes of the app, and the standby those that it receives. */
  readonly volumes: Table<PairedVolume>;
  /** Newest first. */
  readonly releases: readonly ToldRelease[];
  /** The numbers of the one that serves or would serve, and of the one to which `rollback` returns. */
  readonly release?: number;
  readonly previous?: number;
  /** By origin: the highest number. A later release with the same content has another signature. */
  readonly distrusted: Table<number>;
  readonly settings: ToldSettings;
  /** Of the active site. */
  readonly progress?: PairProgress;
}

/** A report, with what the agent of the leader knows about it. */
export interface PairFacts extends PairReport {
  /** By origin: the ids of the releases that this standby has fetched. */
  readonly files: Table<string>;
  /** The standby has the present secrets and certificates of this active site. */
  readonly has_credentials?: true;
}

/** `continued`: the app has all data of the standby's copies. `other`: it may lack some. */
export type Unpaired = 'absent' | 'continued' | 'other';

export interface PartnerFacts {
  /** It sends something, its routers answer, or this leader has not listened for long enough. */
  readonly answers?: true;
  /** By app. Empty without a current report. */
  readonly apps: Table<PairFacts>;
  /** The apps of a pair that belong to no pair with this site there. */
  readonly unpaired: Table<Unpaired>;
  /** By app. */
  readonly ended: Table<EndedPair>;
  /** By app: why one of the sites does not accept it. */
  readonly refusals: Table<string>;
  readonly routers?: SiteRouters;
  /** By `APP/VOLUME HOST`, while it does not answer: up to when it has last found the copy on that host complete. */
  readonly up_to?: Table<number>;
}

export interface StandbyFacts {
  /** The name of this site. */
  readonly here: string;
  /** Those that an administrator has accepted, or that have a pair with this one. */
  readonly sites: Table<PartnerFacts>;
  /** Those that an administrator has accepted. */
  readonly accepted: Table<true>;
}

/** How a site appears among the targets of copies. No host can have such a name. */
export function targetOf(site: string): string {
  return `@${site}`;
}

export function siteOfTarget(target: string): string | null {
  return target.startsWith('@') ? target.slice(1) : null;
}

/** Whether a standby must take nothing from this report. The scheduler sets `ahead` only in its next round. */
export function isAhead({ seen, ahead, epoch }: StandbyState, told: PairReport | undefined): boolean {
  const now = told?.progress;
  if (told?.role === 'active' && told.epoch !== epoch) return told.epoch < epoch;
  if (now === undefined || seen === undefined) return ahead === true;
  if (now.resumed !== seen.resumed) return now.resumed < seen.resumed;
  return ahead === true || now.revision < seen.settled || now.secrets < seen.secrets;
}

/** Whether a switch or the role of this site keeps the app stopped. */
export function isHeldBack(standby: StandbyState | undefined): boolean {
  return standby?.role === 'standby' || (standby?.switching?.phase ?? 'copy') !== 'copy';
}
