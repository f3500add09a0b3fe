// Asks hosts of the cluster. A host without an answer never fails the call: its reply says why.
import { errorText } from '../base/error-text.ts';
import type { Member, Peers } from './ports.ts';

type Hosts = Pick<Peers, 'self' | 'members'>;
type Peer = Pick<Member, 'addr' | 'liveness'>;
/** A host name, or a machine. */
type Addressee = string | { readonly id: string };

export interface PeerQuestion<T, M = Member> {
  /** Must have a time limit. It is not called for a host that gossip has declared dead. */
  other(member: M): Promise<T>;
  /** The reason for a host that is dead or unknown. */
  readonly lostText?: string;
}

export interface Question<T> extends PeerQuestion<T> {
  own(): Promise<T>;
}

export type Reply<H, T> =
  | { readonly host: H; readonly silence: null; readonly value: T }
  | { readonly host: H; readonly silence: 'lost' | 'failed'; readonly value?: undefined; readonly reason: string };

/** This host, or a member that is not dead. */
export function livingHost(peers: Hosts, host: Addressee): Peers['self'] | Member | undefined {
  const matches = ({ id, hostname }: Peers['self']): boolean =>
    typeof host === 'string' ? hostname === host : id === host.id;
  return matches(peers.self) ? peers.self : peers.members().find((each) => each.liveness !== 'dead' && matches(each));
}

async function askMember<H, T, M extends Peer>(
  host: H,
  member: M | undefined,
  question: PeerQuestion<T, M>,
): Promise<Reply<H, T>> {
  const { lostText = 'it is lost' } = question;
  if (member === undefined || member.liveness === 'dead') return { host, silence: 'lost', reason: lostText };
  try {
    return { host, silence: null, value: await question.other(member) };
  } catch (error) {
    return { host, silence: 'failed', reason: errorText(error) };
  }
}

export function askHost<H extends Addressee, T>(peers: Hosts, host: H, question: Question<T>): Promise<Reply<H, T>> {
  const found = livingHost(peers, host);
  if (found?.id !== peers.self.id) return askMember(host, found as Member | undefined, question);
  return question.own().then(
    (value) => ({ host, silence: null, value }),
    (error) => ({ host, silence: 'failed', reason: errorText(error) }),
  );
}

/** Asks all at once. The replies have the order of the hosts. */
export function askHosts<H extends Addressee, T>(
  peers: Hosts,
  hosts: readonly H[],
  question: Question<T>,
): Promise<readonly Reply<H, T>[]> {
  return Promise.all(hosts.map((host) => askHost(peers, host, question)));
}

/** The same for a question that this host does not answer. */
export function askMembers<T, M extends Peer>(
  members: readonly M[],
  question: PeerQuestion<T, M>,
): Promise<readonly Reply<M, T>[]> {
  return Promise.all(members.map((member) => askMember(member, member, question)));
}

/** The value, or the reason for its absence. */
export function valueOrReason<T>(reply: Reply<unknown, T>): T | string {
  return reply.silence === null ? reply.value : reply.reason;
}
