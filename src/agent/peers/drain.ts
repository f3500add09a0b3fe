import { isObject } from '../../base/json.ts';
import { presentDrain } from '../../formats/reboot-marks.ts';
import { failable, json, problem, type Route } from '../../http/route.ts';
import type { Peers } from '../../verwalter/ports.ts';
import { isRebootMark, type RebootMark } from '../drain/model/api.ts';
import type { RecordStore } from '../records/store.ts';
import { removedKind } from '../removal/follow.ts';

/** Kind of the shared records for drained nodes: `drained/MACHINE-ID` = `{hostname, reason, reboot, at, by}`. */
export const drainedKind = 'drained';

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
  const drains = records.all(drainedKind);
  if (drains.size === 0) return [];
  const [removed, members] = [records.all(removedKind), peers.members()];
  const living = [peers.self, ...members.filter(({ liveness }) => liveness !== 'dead')];
  const found = [...drains].flatMap(([id, value]): readonly HostDrain[] => {
    const { hostname, reason, reboot } = presentDrain(isObject(value) ? value : {});
    const name = [peers.self, ...members].find((each) => each.id === id)?.hostname ?? hostname;
    const named = living.filter((each) => each.hostname === name);
    const isTaken = named.length > 0 && !named.some((each) => each.id === id);
    if (typeof name !== 'string' || removed.has(id) || isTaken) return [];
    return [{ name, reason: typeof reason === 'string' ? reason : '', reboot: isRebootMark(reboot) ? reboot : null }];
  });
  return found.sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Takes nodes out of service and returns them to it. The next scheduler round moves their work. */
export function drainRoutes({ records, peers, scheduled = () => [], nowMs }: DrainOptions): readonly Route[] {
  return [
    {
      method: 'GET',
      path: '/v1/drained',
      access: 'read',
      summary:
        'The hosts that get no work: {HOSTNAME: reason}; with ?reboots, those of "hosts reboot": {HOSTNAME: {"boot"}}',
      handle: ({ query }) => json((query.has('reboots') ? rebootMarks : drainedNodes)(records, peers)),
    },
    {
      method: 'POST',
      path: '/v1/drain',
      access: 'admin',
      summary:
        '{"node": HOSTNAME or id, "reason"?, "reboot"?} → gives it no more work; {"node", "undo": true} → gives it work again',
      handle: failable(async ({ body, principal }) => {
        const { node, reason, reboot = null, undo } = isObject(body) ? body : {};
        if (typeof node !== 'string') return problem(400, 'node: the hostname or the machine id is missing');
        if (reason !== undefined && typeof reason !== 'string') return problem(400, 'reason: not a text');
        if (reboot !== null && !isRebootMark(reboot)) return problem(400, 'reboot: expected {"boot": a text or null}');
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
        const value = undo === true ? null : { hostname, ...why, at: nowMs(), by: principal };
        const untold = await records.set({ [`${drainedKind}/${id}`]: value });
        return json({ node: hostname, drained: value !== null, untold });
      }),
    },
  ];
}
