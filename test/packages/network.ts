import { execFileSync } from 'node:child_process';
import type { Booted } from './booted.ts';

/**
 * Connects machines by a bridge in a network namespace, so that this host's network is not affected. Machine N gets the
 * address 10.78.0.N on eth0. The interfaces disappear with the machines.
 */
export function connectMachines(name: string, machines: readonly Booted[]): { remove(): void } {
  const ip = (...words: readonly string[]): void => void execFileSync('ip', words);
  ip('netns', 'add', name);
  ip('-n', name, 'link', 'add', 'bridge', 'type', 'bridge');
  ip('-n', name, 'link', 'set', 'bridge', 'up');
  for (const [index, { pid }] of machines.entries()) {
    const end = `machine${index + 1}`;
    const inside = (...words: readonly string[]): void =>
      void execFileSync('nsenter', [`--target=${pid}`, '--net', 'ip', ...words]);
    ip('-n', name, 'link', 'add', end, 'type', 'veth', 'peer', 'name', 'eth0', 'netns', String(pid));
    ip('-n', name, 'link', 'set', end, 'master', 'bridge', 'up');
    inside('address', 'add', `10.78.0.${index + 1}/24`, 'dev', 'eth0');
    inside('link', 'set', 'eth0', 'up');
  }
  return { remove: () => ip('netns', 'del', name) };
}
