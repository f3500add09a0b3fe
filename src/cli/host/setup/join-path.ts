import { setTimeout as sleep } from 'node:timers/promises';
import { invitationsContract } from '../../../agent/invitations/contract.ts';
import type { Welcome } from '../../../agent/invitations/welcome.ts';
import { peerLink } from '../../../agent/peers/link.ts';
import { hostOf } from '../../../base/address.ts';
import { errorText } from '../../../base/error-text.ts';
import { askPeer } from '../../../http/peers/ask-peer.ts';
import type { PeerTlsMode } from '../../../http/peers/peer-tls-mode.ts';
import type { JoinPath } from './placement.ts';
import { type Reached, reach } from './reach.ts';

export interface Joined {
  readonly path: JoinPath;
  readonly welcome: Welcome;
  /** "ip:port" at which the joined host accepts requests of agents from here. */
  readonly addr: string;
  /** The joined host is behind a NAT, and was reached from inside it. */
  readonly isInside: boolean;
}

/** Throws if the joined host tells its cluster an address that does not lead to it. */
export async function joinedBy({ addr, ownIp }: Reached, welcome: Welcome): Promise<Joined> {
  const { hosts, join, addresses, seenAs, isBehindNat } = welcome;
  const [name = addr] = hosts;
  const [advertised = addr] = join;
  if (addresses.includes(addr)) {
    const isInside = isBehindNat && addr !== advertised;
    // From inside, the outside address works only if the NAT has a hairpin.
    return {
      path: { name, ownIp, seenAs },
      welcome: isInside ? { ...welcome, join: [addr, ...join] } : welcome,
      addr,
      isInside,
    };
  }
  // The request went through a proxy or a NAT that the other host does not know of.
  const direct = await reach(advertised).catch(() => null);
  if (direct !== null)
    return { path: { name, ownIp: direct.ownIp, seenAs: null }, welcome, addr: advertised, isInside: false };
  throw new Error(
    `${name} answers at ${hostOf(addr)}, but its address in the cluster is ${hostOf(advertised)}, which does not reach it from here. Run on ${name}: stellwerk setup --address ${hostOf(addr)}\nThen run this command again, with the same invitation`,
  );
}

const tries = 3;
const timeoutMs = 10_000;

/** Asks the joined host to connect to this one. Returns why it cannot, or null. */
export async function callBackProblem(
  { addr }: Joined,
  id: string,
  mode: PeerTlsMode,
  keys: readonly Uint8Array[],
): Promise<string | null> {
  const link = peerLink({ mode, keys, cluster: { members: () => [] }, storageDir: null, log: () => {} });
  try {
    for (let tried = 1; ; tried++) {
      const request = { addr, body: { id }, timeoutMs, maxBytes: 16 * 1024 };
      const problem = await askPeer(link.http, invitationsContract, 'POST /v1/peer/call-back', request).then(
        ({ error }) => error,
        errorText,
      );
      if (problem === null || tried === tries) return problem;
      // Gossip may not have told that host the new address yet.
      await sleep(1_000);
    }
  } finally {
    await link.stop();
  }
}
