// Decides which hosts count when the cluster compares their versions.
import { isBefore, minorOf } from '../../base/versions.ts';
import { type HostVersion, lostAfterMs } from '../../client/upgrade-rule.ts';
import type { PeerView } from '../../cluster/views.ts';
import { precedingVersion } from '../../formats/preceding.ts';

export interface VersionFacts {
  readonly self: Pick<HostVersion, 'hostname' | 'version'>;
  readonly peers: readonly Pick<PeerView, 'hostname' | 'version' | 'liveness' | 'silentMs'>[];
  /** The hosts of a schedule that is not converted yet, without those that were removed from the cluster. */
  readonly unconverted: readonly string[];
  /** Since the start of this agent. */
  readonly uptimeMs: number;
}

export function countedHosts({ self, peers, unconverted, uptimeMs }: VersionFacts): readonly HostVersion[] {
  const heard = peers
    .filter(({ liveness, silentMs }) => liveness !== 'dead' || silentMs < lostAfterMs)
    .map(({ hostname, version, liveness }) => ({ hostname, version, isSilent: liveness === 'dead' }));
  // Gossip tells a restarted agent nothing of a host that is down. That host must not miss the conversion by a reboot.
  const names = new Set([self, ...peers].map(({ hostname }) => hostname));
  const unheard = (uptimeMs < lostAfterMs ? unconverted : [])
    .filter((hostname) => !names.has(hostname))
    .map((hostname) => ({ hostname, version: `${precedingVersion}.0`, isSilent: true }));
  return [{ ...self, isSilent: false }, ...heard, ...unheard];
}

/** By hostname. Versions that differ only in their patch number have the same formats and messages. */
export function earlierReleases(hosts: readonly HostVersion[], own: string): Readonly<Record<string, string>> {
  const earlier = hosts.filter(({ version }) => isBefore(version, minorOf(own) ?? '0'));
  return Object.fromEntries(earlier.map(({ hostname, version }) => [hostname, version]));
}
