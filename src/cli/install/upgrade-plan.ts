// Decides which hosts `stellwerk hosts upgrade` changes, and in which order.

import { can, levelOfVersion } from '../../base/host-capabilities.ts';
import { compareVersions } from '../../base/versions.ts';
import { missingPackageText, newest, type PackageFile, type Packages, packageFor } from './packages.ts';
import { type NamedHost, NothingChanged, refuseIfAny } from './refusals.ts';
import type { Seen } from './setup-plan.ts';
import type { ClusterStatus } from './status.ts';

export interface Step<Host> {
  readonly host: Host;
  readonly from: string;
  /** Null: the host has the package, but its agent still runs another version. */
  readonly file: PackageFile | null;
  /** An earlier command has stopped in the middle of this host. */
  readonly isUnfinished: boolean;
}

export interface UpgradePlan<Host> {
  readonly version: string;
  readonly steps: readonly Step<Host>[];
}

/** Throws NothingChanged. */
export function planUpgrade<Host extends NamedHost>(
  all: readonly Seen<Host>[],
  packages: Packages,
  mayDowngrade: boolean,
): UpgradePlan<Host> {
  const version = newest(packages.files.map((file) => file.version));
  if (version === undefined)
    throw new NothingChanged(all.map(({ host }) => `${host.target}: ${missingPackageText(host, 'VERSION', packages)}`));
  const results = all.map((seen) => stepOf(seen, version, packages, mayDowngrade));
  refuseIfAny(
    results.flatMap((result, index) => (typeof result === 'string' ? `${all[index]?.host.target}: ${result}` : [])),
  );
  return { version, steps: results.flatMap((result) => (typeof result === 'string' ? [] : (result ?? []))) };
}

/** Null: nothing is to do. A text says why the host cannot get the version. */
function stepOf<Host extends NamedHost>(
  { host, status }: Seen<Host>,
  version: string,
  packages: Packages,
  mayDowngrade: boolean,
): Step<Host> | string | null {
  const { installed } = host;
  if (installed === null) return 'Stellwerk is not installed. "stellwerk setup" adds the host to a cluster';
  if (installed.kind === 'other')
    return 'Stellwerk was not installed from a Debian or RPM package. Replace its files, then restart its services';
  if (installed.kind === 'package' && installed.version === version) {
    const runs = status?.version ?? version;
    return runs === version ? null : { host, from: runs, file: null, isUnfinished: true };
  }
  if (compareVersions(installed.version, version) > 0 && !mayDowngrade)
    return `it has version ${installed.version}, which is newer than ${version}. To go back, add --downgrade`;
  const paired = status?.apps.flatMap(({ name, standby }) => (standby === undefined ? [] : name)) ?? [];
  if (paired.length > 0 && !can(levelOfVersion(version), 'standby'))
    return `version ${version} knows no standbys, so both sites could run ${paired.join(', ')}. First end the pair: see "End it" in docs/reference/standby.md`;
  const file = packageFor(host, version, packages);
  if (file === undefined) return missingPackageText(host, version, packages);
  return { host, from: installed.version, file, isUnfinished: installed.kind === 'unfinished' };
}

export interface Stop {
  readonly version: string;
  /** Includes the host at which the command has stopped, unless it still has its earlier package. */
  readonly changed: readonly Step<NamedHost>[];
  readonly left: readonly Step<NamedHost>[];
}

/** The state in which a failed upgrade leaves the hosts, and the ways out of it. */
export function stopLines({ version, changed, left }: Stop): readonly string[] {
  const names = (steps: Stop['left']): string => steps.map(({ host, from }) => `${host.hostname} (${from})`).join(', ');
  const back = changed.filter(({ from }) => from !== version);
  const targets = back.map(({ host }) => host.target).join(' ');
  const details = changed.length > 0 ? ' "stellwerk status" on a host has details.' : '';
  return [
    `Changed to ${version}: ${changed.map(({ host }) => host.hostname).join(', ') || 'no host'}.`,
    ...(left.length > 0 ? [`Not changed: ${names(left)}.`] : []),
    `To go on, correct the problem and run the same command again.${details}`,
    ...(back[0] === undefined
      ? []
      : [`To go back: stellwerk hosts upgrade --downgrade --package PACKAGE_OF_${back[0].from} ${targets}`]),
  ];
}

/** An older leader takes the restart of an agent for the loss of its host, and nothing can tell it to wait. */
export function leaderNote({ leader, nodes }: Pick<ClusterStatus, 'leader' | 'nodes'>): string | null {
  const version = nodes.find(({ hostname }) => hostname === leader)?.version ?? undefined;
  if (nodes.length < 2 || can(levelOfVersion(version), 'sightings')) return null;
  return `note: the leader has version ${version}. If a busy host needs more than about 6 s to restart its agent, that leader replaces its instances.`;
}
