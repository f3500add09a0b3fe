// The reasons for which setup and upgrade refuse a set of hosts before they change any.
import { groupBy } from '../../base/group-by.ts';
import { version } from '../../base/version.ts';
import { versionMismatch } from '../../base/versions.ts';
import type { Place } from './addresses.ts';
import type { Facts } from './facts.ts';
import { isSupported } from './packages.ts';

export interface NamedHost extends Facts, Place {
  /** As on the command line. */
  readonly target: string;
}

export class NothingChanged extends Error {
  constructor(reasons: readonly string[]) {
    super(['nothing was changed.', ...reasons.map((reason) => reason.replace(/^/gm, '  '))].join('\n'));
  }
}

export function refuseIfAny(reasons: readonly string[]): void {
  if (reasons.length > 0) throw new NothingChanged(reasons);
}

export function isMember({ clusterKeys }: Facts): boolean {
  return clusterKeys.length > 0;
}

export function targetsOf(hosts: readonly NamedHost[]): string {
  return hosts.map(({ target }) => target).join(', ');
}

export function hostProblems(hosts: readonly NamedHost[]): readonly string[] {
  return [
    ...hosts.flatMap((host) => systemProblems(host).map((problem) => `${host.target}: ${problem}`)),
    ...duplicates(hosts),
    ...severalClusters(hosts.filter(isMember)),
  ];
}

/** Only `hosts upgrade` works with members of another minor version. */
export function versionProblems(hosts: readonly NamedHost[], own = version): readonly string[] {
  return hosts.filter(isMember).flatMap(({ target, installed }) => {
    const mismatch = versionMismatch(own, installed?.version);
    return mismatch === null ? [] : `${target}: ${mismatch}`;
  });
}

function systemProblems({ system, architecture, format, hasSystemd, installed, machineId }: Facts): readonly string[] {
  if (!hasSystemd) return [`systemd does not run on this host (${system})`];
  if (!isSupported(architecture)) return [`the architecture is ${architecture}; Stellwerk runs on x86-64 and arm64`];
  if (format === null && installed === null)
    return [`${system} has neither apt-get nor dnf. Install nginx and the portable archive there first`];
  return machineId === '' ? ['/etc/machine-id is missing or empty. Run there: systemd-machine-id-setup'] : [];
}

function duplicates(hosts: readonly NamedHost[]): readonly string[] {
  const sameBy = (keyOf: (host: NamedHost) => string) =>
    [...groupBy(hosts, keyOf)].filter(([key, { length }]) => key !== '' && length > 1);
  const twice = sameBy(({ hostname, machineId, ips }) => [hostname, machineId, ...ips].join(' '));
  if (twice.length > 0) return twice.map(([, same]) => `${targetsOf(same)} are the same host. Name it once`);
  return [
    ...sameBy(({ hostname }) => hostname).map(
      ([name, same]) =>
        `${targetsOf(same)} have the same name, ${name}. Give each its own: hostnamectl set-hostname NAME`,
    ),
    ...sameBy(({ machineId }) => machineId).map(
      ([, same]) =>
        `${targetsOf(same)} have the same /etc/machine-id, as copies of one disk do. Run on each new host: rm -f /etc/machine-id /var/lib/dbus/machine-id && systemd-machine-id-setup`,
    ),
  ];
}

/** While the key of a cluster is changed, its hosts have at least one key in common. */
function severalClusters([first, ...others]: readonly NamedHost[]): readonly string[] {
  const foreign = others.filter(({ clusterKeys }) => !clusterKeys.some((key) => first?.clusterKeys.includes(key)));
  return foreign.map(
    ({ target }) =>
      `${target} is in another cluster than ${first?.target}. Name the hosts of one cluster. If one has only missed a change of the keys, run there: mv /etc/verwalter/cluster.key /etc/verwalter/cluster.key.old`,
  );
}
