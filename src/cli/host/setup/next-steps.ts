import type { RouterSettings } from '../../../apps/model/host-settings.ts';
import { joinAddr } from '../../../base/address.ts';
import { tunnelPort } from '../../../lithos/tunnel/api.ts';
import type { Finding } from '../doctor/finding.ts';

/** The cluster as this host sees it. */
export interface ClusterState {
  readonly self: string;
  /** Names of the hosts that are alive, including this one. */
  readonly hosts: readonly string[];
  /** Null: there is none. */
  readonly leader: string | null;
}

export interface Place {
  /** The address of this host in the cluster. */
  readonly address: string;
  readonly port: number;
}

const usualPort = 8379;

/** Agents encrypt their requests to each other at the port plus 2. */
export function portsText(port: number): string {
  return `TCP ${port}, UDP ${port} and TCP ${port + 2}`;
}

const twoHosts = 'With two hosts, losing either one leaves the cluster without a leader, so use at least three.';

/** `setup HOST…` sets it to 1 for the setup on each host. */
export const remoteVariable = 'STELLWERK_SETUP_REMOTE';

export interface Outcome {
  readonly hasJoined: boolean;
  /** The setup runs through ssh. That command describes the cluster and the next steps itself, after the last host. */
  readonly isRemote?: boolean;
  readonly hasTunnel?: true | undefined;
  readonly router: Pick<RouterSettings, 'http' | 'https'> | undefined;
  /** What `stellwerk doctor` would report. */
  readonly problems: readonly Finding[];
}

/** The state of the host and the user's next steps. */
export function nextSteps({ self, hosts, leader }: ClusterState, place: Place, outcome: Outcome): string {
  const cluster = outcome.hasJoined
    ? `${self} has joined: ${hosts.length} hosts.`
    : `The cluster has ${hosts.length} hosts: ${hosts.join(', ')}. The leader is ${leader}.`;
  return [
    ...(hosts.length > 1 && (outcome.hasJoined || !outcome.isRemote) ? [cluster] : []),
    `${self} ${abilities(outcome)}.`,
    ...(hosts.length === 1 && !outcome.isRemote ? firstSteps(place) : []),
    ...(hosts.length === 2 && !outcome.isRemote ? [twoHosts] : []),
    ...(outcome.hasJoined && hosts.length === 2 ? [portsLine(place, outcome)] : []),
    ...outcome.problems.map(({ detail, fix }) => `warning: ${detail}\n  fix: ${fix}`),
    '',
  ].join('\n');
}

function abilities({ router, problems }: Outcome): string {
  if (problems.some(({ feature }) => feature === 'doors')) return 'is in the cluster, but runs no apps';
  return router === undefined
    ? 'runs apps, but has no router'
    : `runs apps, and answers on ports ${router.http} and ${router.https}`;
}

function portsLine({ port }: Place, { hasTunnel }: Outcome): string {
  const ofDoors = hasTunnel ? `UDP ${tunnelPort}` : 'TCP and UDP 20000-24999';
  return `Between the hosts, a firewall must allow ${portsText(port)}; for apps also TCP ${port + 3}, and ${ofDoors}.`;
}

function firstSteps({ address, port }: Place): readonly string[] {
  const target = port === usualPort ? address : joinAddr(address, port);
  return [
    `  next host         stellwerk setup --join ${target}      it asks for the text that "stellwerk hosts invite" prints here`,
    '  who may deploy    stellwerk users add anna anna.pub',
  ];
}

/** The end of a setup through ssh. */
export function remoteNextSteps(
  { hosts, leader }: Omit<ClusterState, 'self'>,
  domain: string | undefined,
): readonly string[] {
  const dns = `Point the DNS name *.${domain} to the hosts.`;
  return [
    hosts.length === 1
      ? `The cluster has one host: ${hosts[0]}.`
      : `The cluster has ${hosts.length} hosts: ${hosts.join(', ')}. The leader is ${leader}.`,
    ...(hosts.length === 2 ? [twoHosts] : []),
    ...(domain === undefined ? [] : [dns]),
    ...(hosts.length === 1 ? [] : ['To route traffic only to healthy hosts: stellwerk ingress --help']),
  ];
}
