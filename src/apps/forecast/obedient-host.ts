// What a host reports after it has carried out a schedule without any fault.

import { type JsonObject, objectOf } from '../../base/json.ts';
import type { VolumeCopy } from '../../lithos/volumes/record.ts';
import type { LogFacts } from '../model/durability.ts';
import type { AppFacts, InstanceFacts, StoredFacts } from '../model/host-facts.ts';
import { type AppState, type AppsState, appsOf, type InstanceState, volumesOf } from '../model/state.ts';

export interface Applied {
  readonly schedule: JsonObject;
  readonly state: AppsState;
  /** At the start of the forecast. */
  readonly first: AppsState;
  readonly nowMs: number;
}

/** A successor may get the name of an instance that has ended. */
export function isSameInstance(one: InstanceState | undefined, other: InstanceState): boolean {
  return one?.host === other.host && one.since === other.since;
}

export function obeyed(host: string, facts: AppFacts, applied: Applied): AppFacts {
  const { schedule, state, first, nowMs } = applied;
  const roles = objectOf(objectOf(objectOf(schedule.nodes)[host]).roles);
  const instances: Record<string, InstanceFacts> = {};
  const used = new Set<string>();
  for (const app of appsOf(state)) {
    for (const name of Object.keys(objectOf(objectOf(roles[app.name]).processes))) {
      const [key, instance] = [`${app.name}/${name}`, app.instances[name]];
      if (instance === undefined) continue;
      const isOld = isSameInstance(first.apps[app.name]?.instances[name], instance);
      instances[key] = instanceFacts(app, instance, isOld ? (facts.instances?.[key] ?? {}) : null);
      for (const volume of volumesOf(app, instance)) used.add(`${app.name}/${volume}`);
    }
  }
  const volumes: Record<string, VolumeCopy> = {};
  for (const [key, { busy: _, ...copy }] of Object.entries(facts.volumes ?? {}))
    volumes[key] = used.has(key) ? { ...copy, busy: true } : copy;
  const stored: Record<string, StoredFacts> = { ...facts.keeper?.volumes };
  const leases: Record<string, true> = {};
  const logs: Record<string, LogFacts> = { ...facts.logs };
  for (const app of Object.values(state.apps)) {
    for (const [name, identity] of Object.entries(app.identities)) {
      const [key, { id, generation, claim, pending, lease, moving, inspection }] = [`${app.name}/${name}`, identity];
      const report = (more: Partial<StoredFacts>): void => {
        stored[key] = { snapshots: '', ...stored[key], ...more };
      };
      const { log, basis, away } = identity;
      if (log)
        logs[key] = {
          ...logs[key],
          unheard: away && log.epoch,
          sealed: basis?.epoch,
          promoted: basis?.epoch,
          won: basis?.won,
        };
      if (inspection && stored[key]) report({ inspected: inspection.token });
      if (moving?.from === host && moving.phase !== 'promote')
        report({ sent: { token: moving.token, phase: moving.phase, snapshot: 'forecast', used: volumes[key]?.used } });
      if (identity.host !== host) continue;
      if (claim && !pending) volumes[key] = { id, generation, state: 'original', used: nowMs };
      if (lease !== undefined) leases[lease] = true;
    }
  }
  const { serial } = state;
  return {
    ...facts,
    applied: { doors: serial, roles: serial, routes: serial },
    partlyRouted: undefined,
    // A tree or a keeper that does not answer now stays silent.
    instances: facts.instances && instances,
    volumes: facts.volumes && volumes,
    keeper: facts.keeper && { ...facts.keeper, volumes: stored },
    leases,
    logs,
  };
}

/** `known` is null for an instance that only the forecast has started. */
function instanceFacts(app: AppState, instance: InstanceState, known: InstanceFacts | null): InstanceFacts {
  const { kind, process, files } = instance;
  if (kind && known === null) return { result: { ok: true, text: 'ended with code 0' } };
  const isStarting = known === null || !(kind || known.ready || known.ends || known.fatal || known.failing);
  const facts: InstanceFacts = isStarting ? { ready: true, port: app.processes[process]?.port } : known;
  return files ? { ...facts, run: files.run } : facts;
}
