// `.machine.json` of processes-dir names the machine to which this disk belongs. A copy of the disk has the keys and the
// volumes of the original, so it must not act until `stellwerk setup` has given it an identity.

import { join } from 'node:path';
import { splitAddr } from '../../base/address.ts';
import { isObject, parseJson } from '../../base/json.ts';
import { readStoredFile, textToStore } from '../../formats/stored-file.ts';
import { knownFormat } from '../../formats/table.ts';

export const machineFileName = '.machine.json';

export interface MachineRecord {
  /** The text of /etc/machine-id. */
  readonly machineId: string;
  /** The address of an interface on which the agent listens. Null: it knows only that of a NAT. */
  readonly address: string | null;
  /** The MAC address of that interface, and the UUID of the board. Providers give a copy other ones. */
  readonly hardware: readonly string[];
  /** As the cluster knows the host. */
  readonly host: { readonly id: string; readonly hostname: string; readonly addr: string };
  /** The agents of the other hosts, as `IP:PORT`. */
  readonly members: readonly string[];
}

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
  return textToStore('machine', record);
}

/** Null: no agent has written it yet. */
export function readMachineRecord(processesDir: string, warn: (line: string) => void): MachineRecord | null {
  return readStoredFile(machineFile(processesDir), (bytes) => parseRecord(parseJson(`${bytes}`)), warn);
}

function parseRecord(value: unknown): MachineRecord {
  const { version, machineId, address, hardware, host, members } = isObject(value) ? value : {};
  knownFormat('machine', version);
  const { id, hostname, addr } = isObject(host) ? host : {};
  const areTexts = (list: unknown): boolean => Array.isArray(list) && list.every((each) => typeof each === 'string');
  const isValid =
    [[machineId, address ?? '', id, hostname, addr], hardware, members].every(areTexts) &&
    (members as string[]).every((each) => splitAddr(each) !== null);
  if (!isValid) throw new Error('it is incomplete');
  return value as unknown as MachineRecord;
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
