import { presentMachine } from './present.ts';
import { copyAdvice, differenceOf, readMachineRecord } from './record.ts';

/** The cause of a silent agent, if this machine is a clone of an installed host or has lost its address. */
export function machineObstacle(): { readonly detail: string; readonly fix: string } | null {
  const record = readMachineRecord('/etc/lithos/processes', () => {});
  if (record === null) return null;
  const machine = presentMachine();
  const difference = differenceOf(record, machine);
  if (difference !== null) return { detail: difference, fix: copyAdvice };
  if (record.address === null || machine.hasAddress(record.address)) return null;
  return {
    detail: `no interface has the address ${record.address} of this host any more`,
    fix: 'Bring that address back. If the host has a new one, run: stellwerk setup --address IP',
  };
}
