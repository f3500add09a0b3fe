import type { Paths } from '../../../src/cli/install/addresses.ts';
import { dependencyPrograms } from '../../../src/cli/install/dependencies.ts';
import { type Packages, packageAt } from '../../../src/cli/install/packages.ts';
import type { NamedHost } from '../../../src/cli/install/refusals.ts';
import type { ClusterStatus } from '../../../src/cli/install/status.ts';

type TestHost = NamedHost & Paths;

/** A fresh Debian `webN` with a public address and all dependencies. */
export function fresh(number: number, changes: Partial<TestHost> = {}): TestHost {
  return {
    ...{ target: `root@web${number}`, hostname: `web${number}`, machineId: `id${number}`, system: 'Debian 13' },
    ...{ architecture: 'amd64', format: 'deb', hasSystemd: true, hasWireguardModule: true, installed: null },
    ...{ programs: dependencyPrograms, clusterKeys: [], hasAddress: false, wantsRouter: true, hostKeys: [] },
    ...{ ips: [`203.0.113.${number}`], sshIps: [`203.0.113.${number}`], toFirst: [], fromFirst: [] },
    ...changes,
  };
}

export function member(number: number, version = '0.3.0', changes: Partial<TestHost> = {}): TestHost {
  return fresh(number, { installed: { version, kind: 'package' }, clusterKeys: ['a'], hasAddress: true, ...changes });
}

export function packagesOf(...names: readonly string[]): Packages {
  return { places: ['/packages'], files: names.flatMap((name) => packageAt(`/packages/${name}`) ?? []) };
}

/** A healthy cluster of `web1` and so on, with these addresses. */
export function clusterAt(ips: readonly string[], changes: Partial<ClusterStatus> = {}): ClusterStatus {
  const state = { liveness: 'alive', reachable: true, version: '0.3.0' } as const;
  const nodes = ips.map((ip, index) => ({ ...state, hostname: `web${index + 1}`, addr: `${ip}:8379` }));
  return { version: '0.3.0', leader: 'web1', nodes, problems: [], apps: [], ...changes };
}
