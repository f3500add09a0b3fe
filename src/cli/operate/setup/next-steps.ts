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

/** The user's next steps, with commands that can be pasted unchanged. */
export function nextSteps({ self, hosts, leader }: ClusterState, { address, port }: Place): string {
  const target = port === usualPort ? address : address.includes(':') ? `[${address}]:${port}` : `${address}:${port}`;
  const join = `stellwerk setup --join ${target}`;
  if (hosts.length >= 3)
    return `The cluster has ${hosts.length} hosts: ${hosts.join(', ')}. The leader is ${leader}.\n`;
  const missing = 3 - hosts.length;
  const invite = missing === 1 ? 'stellwerk invite' : `stellwerk invite --hosts ${missing}`;
  const where = missing === 1 ? 'On the next host' : 'On each of the next hosts';
  const steps = [
    ['On this host, print an invitation', invite],
    [`${where}, which asks for it`, join],
    ['Let people use the cluster', 'stellwerk allow NAME'],
  ] as const;
  const width = Math.max(...steps.map(([what]) => what.length)) + 3;
  const first =
    hosts.length === 1
      ? `${self} is the first host of a cluster, at ${address}.`
      : `The cluster has 2 hosts: ${hosts.join(', ')}. The leader is ${leader}.`;
  return [
    first,
    '',
    `Let ${portsText(port)} through the firewalls between the hosts, and TCP ${port + 3} for images. Then:`,
    ...steps.map(([what, command]) => `  ${`${what}:`.padEnd(width)}${command}`),
    '',
    twoHosts,
    '',
  ].join('\n');
}
