import { route } from '../../http/implement.ts';
import { json, problem, type Route } from '../../http/route.ts';
import type { Peers } from '../../verwalter/ports.ts';
import type { RebootMark } from '../drain/model/api.ts';
import type { RecordStore } from '../records/store.ts';
import { removedRecords } from '../removal/records.ts';
import { peersContract as contract } from './contract.ts';
import { drainedRecords } from './records.ts';

export interface DrainOptions {
  readonly records: Pick<RecordStore, 'all' | 'set'>;
  readonly peers: Pick<Peers, 'self' | 'members'>;
  /** The hosts of the schedule. Gossip lacks one that has been down since this agent's start, or since its removal. */
  readonly scheduled?: () => readonly { readonly id: string; readonly hostname: string }[];
  readonly nowMs: () => number;
}

interface HostDrain {
  readonly name: string;
  readonly reason: string;
  readonly reboot: RebootMark | null;
}

/** Hostname and reason of the nodes that schedulers must give no work. */
export function drainedNodes(
  records: DrainOptions['records'],
  peers: DrainOptions['peers'],
): Readonly<Record<string, string>> {
  return Object.fromEntries(drainsOf(records, peers).map(({ name, reason }) => [name, reason]));
}

/** The marks of the nodes that `hosts reboot` has drained, by hostname. */
export function rebootMarks(
  records: DrainOptions['records'],
  peers: DrainOptions['peers'],
): Readonly<Record<string, RebootMark>> {
  const marked = drainsOf(records, peers).flatMap(({ name, reboot }) => (reboot ? [[name, reboot] as const] : []));
  return Object.fromEntries(marked);
}

/**
 * A drain belongs to a machine: it follows a rename, ends with the removal, and does not pass to another machine that has
 * taken the name.
 */
function drainsOf(records: DrainOptions['records'], peers: DrainOptions['peers']): readonly HostDrain[] {
  const drains = drainedRecords.all(records);
  if (drains.size === 0) return [];
  const [removed, members] = [removedRecords.all(records), peers.members()];
  const living = [peers.self, ...members.filter(({ liveness }) => liveness !== 'dead')];
  const found = [...drains].flatMap(([id, { hostname, reason, reboot }]): readonly HostDrain[] => {
    const name = [peers.self, ...members].find((each) => each.id === id)?.hostname ?? hostname;
    const named = living.filter((each) => each.hostname === name);
    const isTaken = named.length > 0 && !named.some((each) => each.id === id);
    return name === null || removed.has(id) || isTaken ? [] : [{ name, reason, reboot }];
  });
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Takes nodes out of service and returns them to it. The next scheduler round moves their work. */
export function drainRoutes({ records, peers, scheduled = () => [], nowMs }: DrainOptions): readonly Route[] {
  return [
    route(contract, 'GET /v1/drained', ({ query }) =>
      json((query.reboots ? rebootMarks : drainedNodes)(records, peers)),
    ),
    route(contract, 'POST /v1/drain', async ({ body: { node, reason, reboot, undo }, principal }) => {
      const heard = [peers.self, ...peers.members()];
      const all = [
        ...heard,
        ...scheduled().filter((host) => !heard.some(({ hostname }) => hostname === host.hostname)),
      ];
      const found = all.find(({ id, hostname }) => id === node || hostname === node);
      if (found === undefined) {
        return problem(404, `no host is called ${node}; there are ${all.map(({ hostname }) => hostname).join(', ')}`);
      }
      const { id, hostname } = found;
      // Draining a drained node again keeps its reason and its mark.
      const kept = reason === undefined ? drainsOf(records, peers).find(({ name }) => name === hostname) : undefined;
      const why = { reason: reason ?? kept?.reason ?? '', reboot: reboot ?? kept?.reboot ?? null };
      const value = undo ? null : { hostname, ...why, at: nowMs(), by: principal };
      const untold = await records.set(drainedRecords.change(id, value));
      return json({ node: hostname, drained: value !== null, untold });
    }),
  ];
}
