import type { AppsState } from '../model/state.ts';
import { appOf } from './pool/context.ts';

/**
 * The part of the state that can give the keeper of a host work. `kept` names its volumes as `APP/VOLUME`. A deployment
 * changes the state in each of its rounds, and each question to the keeper runs several programs.
 */
export function groundsOfStorage(state: AppsState | null, kept: readonly string[]): string {
  if (state === null) return '';
  const owners = new Set(kept.map(appOf));
  const apps = Object.values(state.apps).filter(
    ({ name, volumes, identities, orders = [], standby }) =>
      owners.has(name) ||
      standby !== undefined ||
      Object.keys({ ...volumes, ...identities }).length + orders.length > 0,
  );
  return JSON.stringify([apps, state.hosts, state.removed]);
}
