// Records which machine this host is, and keeps the agent of a copy from acting as the original.
import type { AppsState } from '../../apps/model/state.ts';
import { isWildcard, splitAddr } from '../../base/address.ts';
import { replaceFile } from '../../base/replace-file.ts';
import type { Cluster } from '../../cluster/shell.ts';
import { loadMaster } from '../../lithos/config/master.ts';
import { hardwareAt, hasAddress, presentMachine } from '../../lithos/machine/present.ts';
import { copyAdvice, differenceOf, machineFile, machineText, readMachineRecord } from '../../lithos/machine/record.ts';
import { otherHosts } from '../peers/other-hosts.ts';

function processesDirOf(lithosMaster: string): string | null {
  const loaded = loadMaster(lithosMaster);
  return loaded.kind === 'refused' ? null : loaded.master.processesDir;
}

/** The machine has the recorded id, so its address or its interface may only be late. */
export class UnknownAddress extends Error {}

/** Throws on a copy. Its agent would take the place of the original in gossip, or run the same instances beside it. */
export function refuseCopy(lithosMaster: string, warn: (line: string) => void): void {
  const folder = processesDirOf(lithosMaster);
  const record = folder === null ? null : readMachineRecord(folder, warn);
  if (record === null) return;
  const machine = presentMachine();
  const difference = differenceOf(record, machine);
  const Failure = machine.machineId === record.machineId ? UnknownAddress : Error;
  if (difference !== null) throw new Failure(`${difference}. ${copyAdvice}`);
}

export interface RecorderOptions {
  readonly lithosMaster: string;
  /** The address on which the agent listens. */
  readonly host: string;
  readonly cluster: Pick<Cluster, 'self' | 'members'>;
}

/** Returns what to call in each pass. It writes only when a host or an address has changed. */
export function machineRecorder(
  { lithosMaster, host, cluster }: RecorderOptions,
  warn: (line: string) => void,
): (state: AppsState) => void {
  // An id that changes while the agent runs is not yet that of the host.
  const { machineId } = presentMachine();
  let [written, failure] = ['', ''];
  return (state) => {
    const [{ id, hostname, addr }, members] = [
      cluster.self,
      otherHosts(state, cluster)
        .map((each) => each.addr)
        .sort(),
    ];
    const key = `${addr} ${members}`;
    if (key === written) return;
    const ip = isWildcard(host) ? (splitAddr(addr)?.host ?? '') : host;
    const address = isWildcard(host) && !hasAddress(ip) ? null : ip;
    const text = machineText({
      machineId,
      address,
      hardware: hardwareAt(address),
      host: { id, hostname, addr },
      members,
    });
    try {
      const folder = processesDirOf(lithosMaster);
      if (folder !== null) replaceFile(machineFile(folder), text, { mode: 0o644, durable: true });
      written = key;
    } catch (error) {
      const { message } = error as Error;
      if (message !== failure) warn(`a copy of this disk may not be noticed: ${message}`);
      failure = message;
    }
  };
}
