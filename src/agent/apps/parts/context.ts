// What all parts of apps in the agent share.

import type { Absence } from '../../../apps/host/silence/decide.ts';
import type { AppFacts } from '../../../apps/model/host-facts.ts';
import { type HostSettings, hostSettingsOf } from '../../../apps/model/host-settings.ts';
import type { RouterRole } from '../../../apps/model/sites.ts';
import { type AppsState, appsStateOf } from '../../../apps/model/state.ts';
import type { StorageOptions } from '../../../apps/storage/context.ts';
import { isObject } from '../../../base/json.ts';
import type { Remote } from '../../../cantal/remote/remote.ts';
import type { Cantal } from '../../../cantal/shell.ts';
import type { Cluster } from '../../../cluster/shell.ts';
import type { IngressOptions } from '../../../features/ingress/agent.ts';
import type { StandbyOptions } from '../../../features/sites/standby/start.ts';
import type { ContainerStatus } from '../../../lithos/tree/status.ts';
import { nameInSchedule, rolesOfNode } from '../../../verwalter/render/variables.ts';
import type { Verwalter } from '../../../verwalter/verwalter.ts';
import type { Stops } from '../../daemon.ts';
import type { AgentPorts } from '../../options/ports.ts';
import { drainedRecords } from '../../peers/records.ts';
import type { RecordStore } from '../../records/store.ts';
import { removalOf } from '../../removal/follow.ts';
import { removedRecords } from '../../removal/records.ts';
import type { TreeAccess } from '../../tree.ts';
import type { Storage } from './storage.ts';

export interface AppsOptions
  extends StorageOptions,
    AgentPorts,
    Pick<IngressOptions, 'links'>,
    Pick<StandbyOptions, 'sites'> {
  readonly tree: TreeAccess;
  readonly records: RecordStore;
  readonly remote: Remote;
  readonly monitoring: { readonly cantal: Pick<Cantal, 'moment'> };
  readonly neverLeader: boolean;
  /** The address on which the agent listens. */
  readonly host: string;
}

/** The parts need each other in a circle. These lead to those that start later, so no part may call them while it starts. */
export interface LaterParts {
  /** Starts a pass. */
  readonly wake: () => void;
  readonly absences: () => ReadonlyMap<string, Absence>;
  readonly isCleared: () => boolean;
  readonly storage: () => Pick<Storage, 'mayStart' | 'startLog' | 'isFenced'>;
}

export interface AppsContext {
  readonly options: AppsOptions;
  readonly lifetime: Pick<Stops, 'stops' | 'warn'>;
  readonly later: LaterParts;
  readonly settings: () => HostSettings | null;
  readonly state: () => AppsState | null;
  readonly role: () => RouterRole | null;
  /** Whether this host was removed from the cluster. */
  readonly isRemoved: () => boolean;
  readonly isRemovedHost: (id: string) => boolean;
  readonly isDrained: (id: string) => boolean;
  /** Each pass replaces these. */
  readonly seen: { folders: AppFacts['volumes']; containers: readonly ContainerStatus[] };
}

export function appsContext(options: AppsOptions, lifetime: AppsContext['lifetime'], later: LaterParts): AppsContext {
  const { verwalter, cluster: peers, records } = options;
  return {
    options,
    lifetime,
    later,
    settings: () => (options.dryRun ? null : hostSettingsOf(verwalter.metadata().machine)),
    state: () => appsStateOf(verwalter.schedule()?.data),
    role: routerRole(verwalter, peers.self),
    isRemoved: () => removalOf(records, peers) !== null,
    isRemovedHost: (id) => records.get(removedRecords.key(id)) != null,
    isDrained: (id) => records.get(drainedRecords.key(id)) !== null,
    seen: { folders: undefined, containers: [] },
  };
}

/** Returns the same object while the schedule is unchanged. A leader without a router needs it to order certificates. */
function routerRole(verwalter: Verwalter, self: Cluster['self']): () => RouterRole | null {
  let last: { readonly hash?: string; readonly role: RouterRole | null } = { role: null };
  return () => {
    const schedule = verwalter.schedule();
    if (schedule === null || schedule.hash === last.hash) return last.role;
    const { data, hash } = schedule;
    const role =
      appsStateOf(data) &&
      isObject(data.roles) &&
      (rolesOfNode(data, nameInSchedule(data, self)).get('router') ?? data.roles.router);
    last = { hash, role: isObject(role) && isObject(role.sites) ? (role as unknown as RouterRole) : null };
    return last.role;
  };
}
