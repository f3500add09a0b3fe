// Finds the daemons that are systemd services beside the tree. Only these come back by themselves after a kill.
import { dirname, join } from 'node:path';
import { processesOf } from '../instance/cgroup-processes.ts';
import { findHierarchies } from '../instance/cgroups.ts';
import { readIfThere } from '../instance/state-dirs.ts';

const services = {
  tunnel: { unit: 'stellwerk-tunnel.service', program: 'wireguard-go' },
  keeper: { unit: 'stellwerk-keeper.service', program: 'volume-keeper' },
} as const;

let slices: readonly string[] | undefined;

/** The slice of this process in a hierarchy in which systemd tracks processes. Empty if it is no service. */
function ownSlices(): readonly string[] {
  slices ??= findHierarchies(readIfThere('/proc/self/mountinfo') ?? '', readIfThere('/proc/self/cgroup') ?? '')
    .filter(
      ({ own, unified, controllers }) =>
        own.endsWith('/lithos-tree.service') && (unified || controllers.includes('name')),
    )
    .slice(0, 1)
    .map(({ own }) => dirname(own));
  return slices;
}

/** Null if it does not run. */
export function servicePid(name: keyof typeof services): number | null {
  const { unit, program } = services[name];
  const pid = ownSlices()
    .flatMap((slice) => processesOf(join(slice, unit)))
    .find((each) => readIfThere(`/proc/${each}/comm`) === `${program}\n`);
  return pid === undefined ? null : Number(pid);
}
