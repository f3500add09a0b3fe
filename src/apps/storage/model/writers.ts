// Finds the volumes to which the programs of a silent host may still write.
import { type AppState, type AppsState, appsOf, identityOf } from '../../model/state.ts';
import type { VolumeState } from '../../model/volume-state.ts';

/** Returns `APP/VOLUME` for each volume that passes the test. */
function volumesWhere(apps: readonly AppState[], test: (identity: VolumeState) => boolean): readonly string[] {
  return apps.flatMap(({ name, identities }) =>
    Object.entries(identities).flatMap(([volume, identity]) => (test(identity) ? `${name}/${volume}` : [])),
  );
}

/** The volumes that have continued elsewhere, although the host has not stopped their programs. */
export function doubledOn(state: AppsState | null, host: string): readonly string[] {
  return volumesWhere(Object.values(state?.apps ?? {}), ({ unstopped }) => unstopped?.[host] !== undefined);
}

/** The volumes of the host whose programs stop when their lease ends. */
export function leasedOn(state: AppsState | null, host: string): readonly string[] {
  return volumesWhere(appsOf(state), (identity) => identity.host === host && identity.lease !== undefined);
}

/** Whether the scheduler has lost a volume with the host, and another host has a copy of it. */
export function hasCopiedVolume(state: AppsState | null, host: string): boolean {
  const isCopied = ({ copies = {} }: VolumeState): boolean => Object.values(copies).some((each) => each !== 'new');
  return volumesWhere(appsOf(state), (each) => each.host === host && each.away === true && isCopied(each)).length > 0;
}

/** Removed apps count too, because only the agent of the host can stop their programs. */
export function mayWriteOn(state: AppsState | null, host: string): boolean {
  const hasVolume = Object.values(state?.apps ?? {}).some(({ volumes }) => Object.values(volumes).includes(host));
  return hasVolume || doubledOn(state, host).length > 0;
}

/** The lost hosts of these volumes that may still write to them, unless the operator confirms that they are off. */
export function unfencedHosts(app: AppState | undefined, names: readonly string[]): readonly string[] {
  const identities = names.flatMap((name) => (app && identityOf(app, name)) ?? []);
  return [...new Set(identities.flatMap(({ away, fallback, host }) => (away && !fallback?.fenced ? host : [])))];
}

/** The hosts of the app's instances, and those that have not stopped the former program of one of its volumes. */
export function placesOf(app: AppState | undefined): readonly string[] {
  const present = Object.values(app?.instances ?? {}).flatMap(({ host, finished }) => (finished ? [] : host));
  const former = Object.values(app?.identities ?? {}).flatMap(({ unstopped = {} }) => Object.keys(unstopped));
  return [...new Set([...present, ...former])].sort();
}
