import { isIPv4 } from 'node:net';
import { hashText } from '../../base/canonical-json.ts';
import type { Door, DoorTable } from '../../lithos/doors/api.ts';
import { sandboxOf } from '../model/names.ts';
import { type AppState, type AppsState, appsOf, type InstanceState } from '../model/state.ts';

/** Only the agent of a lost host may have ended. Requests that are under way there get this long. */
const resetAfterMs = 1_500;

/** The doors of one host. `dead` has the time at which its gossip has lost other hosts; this needs no leader. */
export function doorTable(
  state: AppsState,
  hostname: string,
  dead: ReadonlyMap<string, number>,
  nowMs: number,
): DoorTable {
  const others = new Map(
    Object.entries(state.hosts).filter(([name, { address }]) => name !== hostname && isIPv4(address)),
  );
  const doors = appsOf(state).flatMap((app) =>
    Object.entries(app.doors).map(([name, port]): Door => {
      const remote: Record<string, number> = {};
      for (const { host } of behindDoor(app, name, dead)) {
        const address = others.get(host)?.address;
        if (address !== undefined) remote[address] = (remote[address] ?? 0) + 1;
      }
      return { port, sandbox: sandboxOf(app.name), name, remote };
    }),
  );
  const used = new Set(doors.flatMap(({ remote }) => Object.keys(remote)));
  const own = state.hosts[hostname]?.address ?? '';
  const table = {
    ...(isIPv4(own) ? { address: own } : {}),
    hosts: [...others.values()].map(({ address }) => address),
    lost: [...others].flatMap(([name, { address }]) =>
      nowMs - (dead.get(name) ?? nowMs) >= resetAfterMs && !used.has(address) ? [address] : [],
    ),
    doors,
  };
  return { version: hashText(JSON.stringify(table)), ...table };
}

function behindDoor(app: AppState, process: string, dead: ReadonlyMap<string, number>): readonly InstanceState[] {
  const all = Object.values(app.instances).filter(
    (each) => each.process === process && !each.kind && each.leaving?.part !== 'doors' && !each.stopping,
  );
  const ready = all.filter((each) => each.ready && each.port && !each.shut && !dead.has(each.host));
  // Containers outlive their agent, and restart without a leader. Trying them is better than refusing.
  return ready.length > 0 ? ready : all.filter((each) => each.was_ready);
}
