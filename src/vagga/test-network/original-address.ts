import { networkInterfaces } from 'node:os';

// The original vagga exposed the ports of nodes on a gateway that root had to set up. We expose them on loopback and
// need no gateway. Users whose tests connect to the old address can add it to the host.

export const originalAddress = '172.23.255.2';
const interfaceName = 'lo';

export function hasOriginalAddress(): boolean {
  return Object.values(networkInterfaces()).some((all) => all?.some(({ address }) => address === originalAddress));
}

export type Words = readonly [string, ...string[]];

function asRoot(isRoot: boolean, words: Words): Words {
  return isRoot ? words : ['sudo', ...words];
}
const onInterface = [`${originalAddress}/32`, 'dev', interfaceName] as const;

export function createCommands(isRoot: boolean): readonly Words[] {
  return [asRoot(isRoot, ['ip', 'address', 'add', ...onInterface])];
}

export function destroyCommands(isRoot: boolean): readonly Words[] {
  return [asRoot(isRoot, ['ip', 'address', 'del', ...onInterface])];
}
