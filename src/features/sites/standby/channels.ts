// The connections between the leaders of two sites. They use the port of the links, but the key of the pair.
import type { Duplex } from 'node:stream';
import { encryptedConnector } from '../../../apps/storage/replication/wire.ts';
import { errorText } from '../../../base/error-text.ts';
import type { DirectAccess } from '../../../datacenters/port.ts';
import { relay, relayedStream } from '../../../datacenters/relay.ts';
import type { PeerConnector } from '../../../http/peers/peer-connector.ts';
import type { PeerStream } from '../../../http/peers/peer-streams.ts';
import { directedKey } from './partners.ts';

export interface ChannelOptions {
  readonly access: DirectAccess;
  /** Null: this host leads, or none does. */
  readonly leaderAddr: () => string | null;
  readonly keys: readonly Uint8Array[];
  readonly connector: PeerConnector | undefined;
  /** Destroys the stream unless this host leads. */
  readonly accept: (site: string, stream: Duplex) => void;
}

export interface Channels {
  /** Sets the keys of the pairs in hex, by site. Connections with other keys end. */
  admit(here: string | null, keys: ReadonlyMap<string, string>): void;
  /** Rejects with a clause that says why no host of the site has answered. Null: only the other site dials. */
  dial(site: string): Promise<Duplex | null>;
  readonly peerStream: PeerStream;
}

const relayed = {
  path: '/v1/peer/standby-link',
  summary: 'a connection that another agent has accepted from the other site of a pair',
};
/** A relayed connection begins with the name of its site, padded to this length. */
const nameBytes = 24;
const maxDialled = 8;

export function siteChannels({ access, leaderAddr, keys, connector, accept }: ChannelOptions): Channels {
  let outgoing: ReadonlyMap<string, Buffer> = new Map();

  function take(site: string, socket: Duplex): void {
    const addr = leaderAddr();
    if (addr === null) accept(site, socket);
    else {
      const leader = { addr, keys, connector: encryptedConnector(connector), compress: false };
      relay(socket, leader, { path: relayed.path, preface: Buffer.from(site.padEnd(nameBytes)) });
    }
  }

  return {
    admit(here, secrets) {
      const all = here === null ? [] : [...secrets].map(([site, hex]) => ({ site, hex, here }));
      outgoing = new Map(all.map(({ site, hex, here }) => [site, directedKey(hex, here, site)]));
      access.admit(
        all.map(({ site, hex, here }) => ({
          key: directedKey(hex, site, here),
          dialKey: directedKey(hex, here, site),
          accept: (socket) => take(site, socket),
        })),
      );
    },
    async dial(site) {
      const [key, addrs] = [outgoing.get(site), access.addressesOf(site).slice(0, maxDialled)];
      if (key === undefined || addrs.length === 0) return null;
      const attempts = addrs.map((addr) => access.dial(addr, key));
      const first = await Promise.any(attempts).catch(({ errors }: AggregateError) => {
        throw errors.find((error) => error.isRefused) ?? new Error(`${addrs[0]}: ${errorText(errors[0])}`);
      });
      for (const attempt of attempts)
        attempt.then(
          (socket) => socket === first || socket.destroy(),
          () => {},
        );
      return first;
    },
    peerStream: relayedStream((stream) => {
      stream
        .on('error', () => {})
        .once('readable', () => accept(String(stream.read(nameBytes) ?? '').trimEnd(), stream));
    }, relayed),
  };
}
