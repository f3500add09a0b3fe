// `.machine.json` of processes-dir names the machine to which this disk belongs. A copy of the disk has the keys and the
// volumes of the original, so it must not act until `stellwerk setup` has given it an identity.

import { join } from 'node:path';
import { splitAddr } from '../../base/address.ts';
import { machineRecordFile } from './stored.ts';

export const machineFileName = '.machine.json';

export type MachineRecord = ReturnType<typeof machineRecordFile.parse>;

/** The machine that runs now. */
export interface Machine {
  readonly machineId: string;
  hasAddress(ip: string): boolean;
  readonly hardware: readonly string[];
}

export function machineFile(processesDir: string): string {
  return join(processesDir, machineFileName);
}

export function machineText(record: MachineRecord): string {
  return machineRecordFile.text(record);
}

/** Null: no agent has written it yet. */
export function readMachineRecord(processesDir: string, warn: (line: string) => void): MachineRecord | null {
  return machineRecordFile.read(machineFile(processesDir), warn);
}

/** Why the machine is not the recorded one, or null. New hardware alone is a repair, and a new address alone a move. */
export function differenceOf(record: MachineRecord | null, machine: Machine): string | null {
  if (record === null) return null;
  const { address, hardware, host } = record;
  const copy = `this machine has a copy of the disk of ${host.hostname}`;
  if (machine.machineId !== record.machineId) return `${copy}: its /etc/machine-id is another one`;
  // Behind a NAT, many machines have the same private address.
  const hasOwnAddress = hardware.length === 0 || splitAddr(host.addr)?.host === address;
  const isInPlace = address === null ? hardware.length === 0 : hasOwnAddress && machine.hasAddress(address);
  const isKnown = isInPlace || hardware.some((each) => machine.hardware.includes(each));
  return isKnown ? null : `${copy}: it has other hardware, and lacks the address ${splitAddr(host.addr)?.host}`;
}

export const copyAdvice = 'To make it a new host, or the replacement of the original, run: stellwerk setup';
