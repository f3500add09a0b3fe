// Decides which hosts `stellwerk hosts upgrade` changes, and in which order.

import { version as ownVersion } from '../../base/version.ts';
import { compareVersions, isBefore, newest } from '../../base/versions.ts';
import { precedingVersion } from '../../formats/preceding.ts';
import { missingPackageText, type PackageFile, type Packages, packageFor } from './packages.ts';
import { type NamedHost, NothingChanged, refuseIfAny } from './refusals.ts';
import type { Seen } from './setup-plan.ts';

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

/** `readableFrom` is the oldest minor version that can use the stored data. Throws NothingChanged. */
export function planUpgrade<Host extends NamedHost>(
  all: readonly Seen<Host>[],
  packages: Packages,
  mayDowngrade: boolean,
  readableFrom: string = precedingVersion,
): UpgradePlan<Host> {
  const version = newest(packages.files.map((file) => file.version));
  if (version === undefined)
    throw new NothingChanged(
      all.map(({ host }) => `${host.target}: ${missingPackageText(host, ownVersion, packages)}`),
    );
  const results = all.map((seen) => stepOf(seen, { version, readableFrom }, packages, mayDowngrade));
  refuseIfAny(
    results.flatMap((result, index) => (typeof result === 'string' ? `${all[index]?.host.target}: ${result}` : [])),
  );
  return { version, steps: results.flatMap((result) => (typeof result === 'string' ? [] : (result ?? []))) };
}

/** Null: nothing is to do. A text says why the host cannot get the version. */
function stepOf<Host extends NamedHost>(
  { host, status }: Seen<Host>,
  { version, readableFrom }: { readonly version: string; readonly readableFrom: string },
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
  if (isBefore(installed.version, precedingVersion))
    return `it has version ${installed.version}. First upgrade all hosts to ${precedingVersion}.0, with the command of that version`;
  if (isBefore(version, readableFrom))
    return `the stored data of the cluster needs version ${readableFrom} or newer, so it cannot go back to ${version}. See "Go back" in docs/reference/upgrades.md`;
  const file = packageFor(host, version, packages);
  if (file === undefined) return missingPackageText(host, version, packages);
  return { host, from: installed.version, file, isUnfinished: installed.kind === 'unfinished' };
}

export interface Stop {
  readonly version: string;
  /** Includes the host at which the command has stopped, unless it still has its earlier package. */
  readonly changed: readonly Step<NamedHost>[];
  readonly left: readonly Step<NamedHost>[];
  /** As in the status. */
  readonly readableFrom?: string | undefined;
}

/** The state in which a failed upgrade leaves the hosts, and the ways out of it. */
export function stopLines({ version, changed, left, readableFrom = precedingVersion }: Stop): readonly string[] {
  const names = (steps: Stop['left']): string => steps.map(({ host, from }) => `${host.hostname} (${from})`).join(', ');
  const back = changed.filter(({ from }) => from !== version && !isBefore(from, readableFrom));
  const targets = back.map(({ host }) => host.target).join(' ');
  const details = changed.length > 0 ? ' "stellwerk status" on a host has details.' : '';
  return [
    `Changed to ${version}: ${changed.map(({ host }) => host.hostname).join(', ') || 'no host'}.`,
    ...(left.length > 0 ? [`Not changed: ${names(left)}.`] : []),
    `To go on, correct the problem and run the same command again.${details}`,
    ...(back[0] === undefined
      ? []
      : [
          `To go back, while a host with the former version answers: stellwerk hosts upgrade --downgrade --package PACKAGE_OF_${back[0].from} ${targets}`,
        ]),
  ];
}
