import { execFileSync, spawnSync } from 'node:child_process';
import type { Booted } from './booted.ts';

export interface MachineNetwork {
  /** Connects another machine, which gets the address 10.78.0.NUMBER. */
  connect(machine: Pick<Booted, 'pid'>, number: number): void;
  /** Without its cable, a machine keeps its address and routes, and gets no error for a packet. */
  plug(number: number, isPlugged: boolean): void;
  /** For a machine that has stopped. Until the kernel has freed its network, that would still refuse connections. */
  disconnect(number: number): void;
  remove(): void;
}

/**
 * Connects machines by a bridge in a network namespace, so that this host's network is not affected. Machine N gets the
 * address 10.78.0.N on eth0. The interfaces disappear with the machines.
 */
export function connectMachines(name: string, machines: readonly Booted[]): MachineNetwork {
  const ip = (...words: readonly string[]): void => void execFileSync('ip', words);
  let links = 0;
  const ends = new Map<number, string>();
  // The interface may be gone already.
  const disconnect = (number: number): void =>
    void spawnSync('ip', ['-n', name, 'link', 'del', ends.get(number) ?? '']);
  function connect({ pid }: Pick<Booted, 'pid'>, number: number): void {
    if (ends.has(number)) disconnect(number);
    const end = `machine${++links}`;
    ends.set(number, end);
    // A replacement keeps the hardware address, so that the other machines reach it at once.
    const own = ['name', 'eth0', 'address', `02:78:00:00:00:${number.toString(16).padStart(2, '0')}`];
    const inside = (...words: readonly string[]): void =>
      void execFileSync('nsenter', [`--target=${pid}`, '--net', 'ip', ...words]);
    ip('-n', name, 'link', 'add', end, 'type', 'veth', 'peer', ...own, 'netns', String(pid));
    ip('-n', name, 'link', 'set', end, 'master', 'bridge', 'up');
    inside('address', 'add', `10.78.0.${number}/24`, 'dev', 'eth0');
    inside('link', 'set', 'eth0', 'up');
  }
  const plug = (number: number, isPlugged: boolean): void =>
    ip('-n', name, 'link', 'set', ends.get(number) ?? '', ...(isPlugged ? ['master', 'bridge'] : ['nomaster']));
  ip('netns', 'add', name);
  ip('-n', name, 'link', 'add', 'bridge', 'type', 'bridge');
  ip('-n', name, 'link', 'set', 'bridge', 'up');
  for (const [index, machine] of machines.entries()) connect(machine, index + 1);
  return { connect, plug, disconnect, remove: () => ip('netns', 'del', name) };
}
