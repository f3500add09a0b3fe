import { presentMachine } from '../../lithos/machine/present.ts';
import { copyAdvice, differenceOf, readMachineRecord } from '../../lithos/machine/record.ts';

/** Why a clone of an installed host has no agent. Null: this machine is none. */
export function cloneText(): string | null {
  const record = readMachineRecord('/etc/lithos/processes', () => {});
  const difference = record && differenceOf(record, presentMachine());
  return difference && `no agent runs here: ${difference}. ${copyAdvice}`;
}
