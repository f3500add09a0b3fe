// Carries out the scheduler's claims on volumes, and tells it which folders this host has.

import type { TreeClient } from '../../lithos/tree/client.ts';
import type { TreeStatus, VolumeCopies } from '../../lithos/tree/status.ts';
import type { VolumeClaim } from '../../lithos/volumes/identity.ts';
import type { AppFacts } from '../model/host-facts.ts';
import { appOfSandbox, sandboxOf } from '../model/names.ts';
import { type AppState, type AppsState, identityOf, storageOf, volumesOf } from '../model/state.ts';
import type { VolumeState } from '../model/volume-state.ts';
import { forkOf } from './model/diverged.ts';
import type { PromoteRequest } from './model/keeper-api.ts';
import { ownOrders } from './order-plan.ts';

export interface DueClaim extends VolumeClaim {
  readonly app: string;
  readonly volume: string;
}

export function ownIdentities(state: AppsState | null, hostId: string) {
  return Object.values(state?.apps ?? {}).flatMap((app) =>
    Object.keys(app.volumes).flatMap((volume) => {
      const identity: VolumeState | undefined = identityOf(app, volume);
      return identity?.host_id === hostId ? [{ app, volume, identity }] : [];
    }),
  );
}

/** Whether the state has an instance on the host that may have the volume. */
export function isHeld(app: AppState, volume: string, host: string): boolean {
  return Object.values(app.instances).some(
    (each) => each.host === host && !each.held && !each.finished && volumesOf(app, each).includes(volume),
  );
}

/** The claims for the keeper whose former holders have ended. `volume` is `APP/VOLUME`. */
export function duePromotions(
  state: AppsState | null,
  hostId: string,
): readonly (PromoteRequest & { readonly volume: string })[] {
  return ownIdentities(state, hostId).flatMap(({ app, volume, identity }) => {
    const { id, generation, snapshot, pending, host } = identity;
    if (snapshot === undefined || pending || app.wipe || isHeld(app, volume, host)) return [];
    const plain = storageOf(app, volume)?.plain;
    const kept = { ...(plain && { plain }), ...forkOf(identity, hostId) };
    return [{ volume: `${app.name}/${volume}`, id, generation, snapshot, ...kept }];
  });
}

/** The snapshots for which updates wait. `volume` is `APP/VOLUME`. */
export function dueSnapshots(state: AppsState | null, hostId: string) {
  return ownIdentities(state, hostId).flatMap(({ app, volume, identity }) => {
    const { saving, release } = app.updates[0] ?? {};
    const isDue = saving?.volumes.includes(volume) && !identity.lost && !identity.claim;
    return saving && isDue ? [{ volume: `${app.name}/${volume}`, label: saving.label, release: `r${release}` }] : [];
  });
}

/** Whether the keeper is still to remove the folder of an earlier volume of this name. `title` is `APP/VOLUME`. */
function awaitsRemoval(state: AppsState | null, hostId: string, folders: AppFacts['volumes'], title: string): boolean {
  if (folders !== undefined && (folders[title]?.state ?? 'missing') === 'missing') return false;
  return ownOrders(state, hostId).some(
    ({ app, order: { kind, names } }) =>
      kind === 'remove' &&
      Object.keys(names).some(
        (name) => `${app.name}/${name}` === title && (folders?.[title]?.id ?? '') !== identityOf(app, name)?.id,
      ),
  );
}

/** The claims of this host whose former holders have ended. */
export function dueClaims(state: AppsState | null, hostId: string, folders: AppFacts['volumes']): readonly DueClaim[] {
  return ownIdentities(state, hostId).flatMap(({ app, volume, identity: { id, generation, claim, host } }) => {
    if (claim === undefined || claim === 'promote' || app.wipe) return [];
    if (claim !== 'adopt' && isHeld(app, volume, host)) return [];
    if (awaitsRemoval(state, hostId, folders, `${app.name}/${volume}`)) return [];
    const plain = claim === 'create' || claim === 'empty' ? storageOf(app, volume)?.plain : undefined;
    return [
      { app: app.name, volume, id, generation, content: claim === 'adopt' ? 'keep' : claim, ...(plain && { plain }) },
    ];
  });
}

function volumeFacts(copies: VolumeCopies): NonNullable<AppFacts['volumes']> {
  return Object.fromEntries(
    Object.entries(copies).flatMap(([sandbox, byName]) => {
      const app = appOfSandbox(sandbox);
      return app === null ? [] : Object.entries(byName).map(([name, copy]) => [`${app}/${name}`, copy]);
    }),
  );
}

export interface VolumesPass {
  /** Null unless a leader has confirmed it. */
  readonly state: AppsState | null;
  readonly hostId: string;
  /** Of the schedule. */
  readonly hash: string;
  readonly status: TreeStatus;
  readonly nowMs: number;
}

/** No event announces that a disk was mounted or a folder restored. */
const rereadMs = 10_000;

export class HostVolumes {
  #read: { readonly key: string; readonly atMs: number; readonly copies: AppFacts['volumes'] } | null = null;

  /** `copies` is at least as new as the schedule and the status. If it cannot be read, it is the previous value. */
  async pass(
    tree: Pick<TreeClient, 'copies' | 'claimVolume'>,
    { state, hostId, hash, status, nowMs }: VolumesPass,
  ): Promise<{ readonly copies: AppFacts['volumes']; readonly problems: readonly string[] }> {
    const folders = this.#read?.copies;
    const waiting = ownIdentities(state, hostId)
      .flatMap(({ app, volume, identity }) => (identity.claim ? `${app.name}/${volume}` : []))
      .filter((title) => awaitsRemoval(state, hostId, folders, title));
    const problems = waiting.map(
      (title) => `the volume ${title} waits until its host has removed the earlier one of that name`,
    );
    const claims = dueClaims(state, hostId, folders);
    for (const { app, volume, ...claim } of claims) {
      await tree
        .claimVolume(sandboxOf(app), volume, claim)
        .catch((error: Error) => problems.push(`the volume "${volume}" of ${app}: ${error.message}`));
    }
    const key = [hash, ...status.containers.map(({ pid, lastEnd }) => `${pid} ${lastEnd?.atMs}`)].join();
    const isWaiting =
      claims.length + waiting.length > 0 ||
      ownOrders(state, hostId).some(({ entry }) => !entry.silent && entry.failure === undefined) ||
      ownIdentities(state, hostId).some(({ identity }) => identity.lost || identity.snapshot);
    if (isWaiting || key !== this.#read?.key || Math.abs(nowMs - this.#read.atMs) >= rereadMs) {
      try {
        this.#read = { key, atMs: nowMs, copies: volumeFacts(await tree.copies()) };
      } catch (error) {
        problems.push(`volumes: ${(error as Error).message}`);
      }
    }
    return { copies: this.#read?.copies, problems };
  }
}
