// What the Lua module stellwerk/apps stores in the schedule, as far as agents read it.

import { isObject, type JsonObject } from '../../base/json.ts';
import type { VolumeIdentity } from '../../lithos/volumes/record.ts';
import type { AppView, JobView, UpdateView } from './api.ts';
import { sandboxOf } from './names.ts';
import type { Release } from './release.ts';

type Table<T> = Readonly<Record<string, T>>;

export interface AppsState {
  readonly apps: Table<AppState>;
  /** The hosts that are set up for apps. `router` is the HTTP port. */
  readonly hosts: Table<{
    readonly id?: string;
    readonly address: string;
    readonly router?: number;
    readonly level?: number;
  }>;
  readonly domain?: string;
  /** Increases when the scheduler needs to know that the hosts have applied a schedule. */
  readonly serial: number;
  /** When the scheduler wants its next round. */
  readonly wake?: number;
}

export interface AppState {
  readonly name: string;
  readonly revision: number;
  readonly release?: number;
  readonly since?: number;
  readonly paused?: NonNullable<AppView['paused']>;
  readonly removing?: true;
  readonly wipe?: true;
  readonly removed?: true;
  readonly releases: readonly KeptRelease[];
  /** The releases in use, by `rNUMBER`. */
  readonly specs: Table<Release>;
  readonly updates: readonly UpdateState[];
  /** By the name of the lithos process. */
  readonly instances: Table<InstanceState>;
  readonly processes: Table<ProcessState>;
  readonly jobs: Table<JobState>;
  readonly doors: Table<number>;
  readonly scaled: Table<{ readonly by: string; readonly manifest?: number }>;
  /** The host of each volume. */
  readonly volumes: Table<string>;
  /** By the name of the volume. Absent until a leader newer than version 0.2.0 has run a round. */
  readonly identities?: Table<VolumeState>;
}

/** `Identity` in apps/volumes.lua describes the fields. */
export interface VolumeState extends VolumeIdentity {
  readonly host: string;
  readonly host_id?: string;
  readonly claim?: 'create' | 'adopt' | 'keep' | 'empty';
  readonly lost?: 'missing' | 'copy' | 'outdated' | 'other' | 'newer';
  readonly rival?: string;
  readonly away?: true;
}

export interface KeptRelease {
  readonly number: number;
  readonly id: string;
  readonly by: string;
  readonly at: number;
  readonly commit?: string;
  readonly note?: string;
  /** IDs, separated by spaces. */
  readonly images: string;
  readonly served?: true;
  readonly outcome?: UpdateView['outcome'];
}

export interface UpdateState
  extends Omit<UpdateView, 'failure' | 'successor'>,
    Partial<Pick<UpdateView, 'failure' | 'successor'>> {
  readonly phase?: 'backing' | 'prepare' | 'first' | 'switch' | 'watch' | 'rest' | 'serve' | 'back';
  /** When the phase began. */
  readonly entered: number;
}

export interface InstanceState {
  readonly kind?: 'job' | 'prepare' | 'run';
  readonly process: string;
  readonly release: number;
  readonly index: number;
  readonly host: string;
  readonly since: number;
  readonly reason: string;
  readonly ready?: true;
  readonly was_ready?: true;
  readonly port?: number;
  readonly detail?: string;
  readonly failing?: number;
  /** Since when it fails its check while others pass. */
  readonly shut?: number;
  readonly lost?: number;
  readonly leaving?: { readonly part: 'doors' | 'routes'; readonly since: number };
  readonly stopping?: object;
  /** It starts when its host has confirmed its volumes. */
  readonly held?: true;
}

export interface ProcessState {
  readonly release: number;
  readonly wanted: number;
  readonly unplaced?: Table<string>;
  readonly lacks_image?: true;
  readonly busy?: true;
}

export interface JobState {
  readonly timer: { readonly at: string; readonly next?: number };
  readonly last?: NonNullable<JobView['last']>;
  readonly failures?: number;
  readonly unplaced?: Table<string>;
}

/** Null: the scheduler does not use stellwerk/apps. */
export function appsStateOf(schedule: JsonObject | undefined): AppsState | null {
  const state = isObject(schedule?.state) ? schedule.state['stellwerk/apps'] : undefined;
  return isObject(state) && isObject(state.apps) && isObject(state.hosts) ? (state as unknown as AppsState) : null;
}

export function appsOf(state: AppsState | null): readonly AppState[] {
  return Object.values(state?.apps ?? {}).filter(({ removed }) => !removed);
}

export function specOf(app: AppState, release: number | undefined): Release | undefined {
  return app.specs[`r${release}`];
}

/** A leader of version 0.2.0 moves and deletes volumes without updating their identities. */
export function identityOf(app: AppState, volume: string): VolumeState | undefined {
  const identity = app.identities?.[volume];
  return identity?.host === app.volumes[volume] ? identity : undefined;
}

export function volumesOf(
  app: AppState,
  { process, release }: Pick<InstanceState, 'process' | 'release'>,
): readonly string[] {
  return specOf(app, release)?.processes[process]?.volumes ?? [];
}

export function containerName(app: string, lithosProcess: string): string {
  return `${sandboxOf(app)}/${lithosProcess}.0`;
}

/** Null: the route answers for all names. */
export function domainOf(state: AppsState, app: string, route: Release['routes'][number]): string | null {
  return route.domain ?? (state.domain === undefined ? null : `${app}.${state.domain}`);
}
